/* The loop of a phase. A unit is routed, waits in the queue of its node, and
 * then has an attempt in flight. After a page it goes to the head of the queue,
 * so a node finishes the units that it has begun. */
#include "base/map.h"
#include "base/mutate.h"
#include "gateway/kv/propose.h"
#include "gateway/task/phase_int.h"

#define PER_NODE        2u
#define ANSWER_US       UINT64_C(60000000)
#define DOUBLINGS_MAX   10u
#define PATIENCE_MAX_US UINT64_C(900000000)
#define TICK_US         UINT64_C(250000)
#define BATCH_UNITS     64u
#define BATCH_ANSWER_US UINT64_C(2000000)

struct node {
	struct list queue;
	uint32_t member;
	uint32_t in_flight;
};

struct attempt {
	struct list link;
	struct arena *arena;
	struct unit *unit; /* NULL: it is for `batch` */
	struct list batch; /* of units, in the order of their pages */
	struct node *node;
	struct gw_call call;
	uint64_t until_us;
};

static uint64_t
now_us(const struct gw_phase *p)
{
	return world_mono_us(p->worker->world);
}

struct gw_phase *
gw_phase_new(struct gw_task *t, struct arena *a, const struct gw_phase_def *def)
{
	struct gw_phase *p = NEW(a, struct gw_phase);

	ASSERT(def->request || gw_has_level(t->stmt, CL_FEATURE_TASKS));
	*p = (struct gw_phase){.task = t,
	    .worker = t->stmt->worker,
	    .arena = a,
	    .def = def,
	    .nodes = map_new(a),
	    .shunned = map_new(a)};
	list_init(&p->fresh);
	list_init(&p->waiting);
	list_init(&p->attempts);
	cond_init(&p->wake, p->worker->world);
	t->info.phase = str_c(def->name);
	t->info.units = t->info.units_done = 0;
	return p;
}

/* ---- failures ---- */

static struct err *
fail(struct gw_phase *p, struct unit *u, struct err *e)
{
	p->task->info.units_done++;
	return p->def->failed ? p->def->failed(p->def->arg, &u->shown, e) : e;
}

static uint64_t
patience_us(const struct gw_phase *p)
{
	uint64_t least = p->def->patience_us
			     ? p->def->patience_us
			     : p->worker->conf->statement_timeout_us;
	uint64_t run = now_us(p) - p->begun_us;

	if (run > PATIENCE_MAX_US)
		run = PATIENCE_MAX_US;
	return run > least ? run : least;
}

static struct err *
retry(struct gw_phase *p, struct unit *u, bool at_once, const char *why)
{
	struct gw_stmt *s = p->task->stmt;

	p->task->info.retries++;
	if (!u->failures++)
		u->give_up_us = now_us(p) + patience_us(p);
	if (at_once || gw_unit_skips(p, u, u->group)) {
		list_push(&p->fresh, &u->link);
		return NULL;
	}
	if (now_us(p) >= u->give_up_us)
		return fail(p, u,
		    gw_stmt_unreached(s, p->arena,
			gw_stmt_at_node(p->arena, u->shown.member, why)));
	u->retry_us = gw_stmt_retry_at(
	    s, u->aim.rounds ? gw_aim_pace(&u->aim) : u->failures);
	list_push(&p->waiting, &u->link);
	return NULL;
}

struct err *
gw_phase_resume(struct gw_phase *p, struct gw_unit *shown)
{
	struct unit *u = CONTAINER(shown, struct unit, shown);

	p->task->info.units_done--;
	u->failures = 0;
	(void)gw_unit_missed(p, u, false);
	return retry(p, u, true, NULL);
}

static struct err *
rows_purged(struct gw_phase *p)
{
	return ERR(p->arena, ERRCODE_UNDEFINED_TABLE,
	    "the rows of a dropped table have been removed");
}

static struct err *
take_refusal(
    struct gw_phase *p, struct unit *u, const struct cl_task_paged *page)
{
	enum cl_refusal why = u->shown.refusal = page->reason;

	/* Only replicas that all its groups have in common can stand in for a
	 * leader that lacks the history. */
	if (why == CL_REFUSE_TOO_OLD || why == CL_REFUSE_DROPPED) {
		if (gw_unit_scatter(p, u))
			return retry(p, u, true, NULL);
		return fail(p, u,
		    why == CL_REFUSE_DROPPED
			? rows_purged(p)
			: err_detail(ERR(p->arena, ERRCODE_SNAPSHOT_TOO_OLD,
					 "snapshot too old"),
			      "A node has removed row versions that the "
			      "statement needs, as it does when its disk is "
			      "nearly full."));
	}
	if (why == CL_REFUSE_EPOCH || why == CL_REFUSE_CATALOG ||
	    why == CL_REFUSE_LEFT)
		gw_catalog_refresh(p->worker->catalog);
	return retry(p, u, gw_unit_heard(p, u, page), gw_refusal_text(why));
}

static struct err *
error_of(struct arena *a, const struct cl_fail *f)
{
	struct err *e =
	    ERR(a, arena_cstr(a, f->sqlstate), "%.*s", STR_FMT(f->message));

	if (f->detail.len)
		err_detail(e, "%.*s", STR_FMT(f->detail));
	return f->hint.len ? err_hint(e, "%.*s", STR_FMT(f->hint)) : e;
}

static struct err *
take_failure(struct gw_phase *p, struct unit *u, const struct gw_call *call)
{
	const char *why = call->why ? call->why : "an unexpected reply";

	u->shown.refusal = CL_REFUSE_NONE;
	u->repeated |=
	    call->result != GW_NOT_SENT && !mutate("task_repeat_unmarked");
	if (call->result == GW_FAILED) {
		struct err *e = error_of(call->arena, call->failure);

		if (!err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
			return fail(p, u, err_copy(p->arena, e));
		why = e->message;
	}
	return retry(
	    p, u, gw_unit_missed(p, u, call->result != GW_FAILED), why);
}

/* ---- replies ---- */

static struct err *
take_page(struct gw_phase *p, struct attempt *x, struct unit *u,
    const struct cl_task_paged *in)
{
	struct cl_task_info *info = &p->task->info;
	struct cl_task_paged page = *in;

	u->shown.batched = false;
	(void)gw_unit_heard(p, u, &page);
	if (p->def->admits &&
	    !p->def->admits(p->def->arg, x->arena, &u->shown, &page)) {
		u->repeated = true;
		u->failures = 0;
		return retry(p, u, true, NULL);
	}
	u->failures = u->timeouts = 0;
	u->shown.refusal = CL_REFUSE_NONE;
	buf_set(&u->position, page.position);
	u->shown.position = buf_view(&u->position);
	info->rows += page.rows;
	info->bytes += page.bytes;
	info->units_done += page.done != 0;
	if (!page.done)
		list_push(x->node->queue.next, &u->link);
	return p->def->accept
		   ? p->def->accept(p->def->arg, p->arena, &u->shown, &page)
		   : NULL;
}

static struct err *
take_reply(struct gw_phase *p, struct attempt *x)
{
	const struct gw_phase_def *def = p->def;
	struct cl_task_paged page = {.reason = CL_REFUSE_NONE};

	if (x->call.result != GW_OK ||
	    x->call.reply_kind !=
		(def->request ? def->reply : CL_MSG_TASK_PAGED))
		return take_failure(p, x->unit, &x->call);
	if (def->request)
		def->translate(def->arg, &x->unit->shown, x->call.reply, &page);
	else
		page = *(const struct cl_task_paged *)x->call.reply;
	return page.reason ? take_refusal(p, x->unit, &page)
			   : take_page(p, x, x->unit, &page);
}

/* A batch has no failures of its own. If it has brought no page, its units go
 * on one by one, and meet the reason there. */
static struct err *
take_batch(struct gw_phase *p, struct attempt *x)
{
	const struct cl_task_paged *in = x->call.reply;
	bool answered =
	    x->call.result == GW_OK && x->call.reply_kind == CL_MSG_TASK_PAGED;
	struct cur pages = cur_of(answered ? in->output : STR_NONE);
	bool any = false;
	void *page;

	while (pages.left && !list_empty(&x->batch) &&
	       !cl_msg_decode(
		   x->arena, CL_MSG_TASK_PAGED, cur_lenstr(&pages), &page) &&
	       !((const struct cl_task_paged *)page)->reason) {
		any = true;
		TRY(take_page(p, x,
		    LIST_ENTRY(list_pop(&x->batch), struct unit, link), page));
	}
	while (!list_empty(&x->batch)) {
		struct unit *u = LIST_ENTRY(x->batch.prev, struct unit, link);

		list_del(&u->link);
		u->shown.batched = any;
		if (!mutate("batch_rest_dropped"))
			list_push(x->node->queue.next, &u->link);
		else
			p->task->info.units_done++;
	}
	return NULL;
}

static void
end_attempt(struct attempt *x)
{
	x->node->in_flight--;
	list_del(&x->link);
	arena_free(x->arena);
}

static struct err *
give_up(struct gw_phase *p, struct unit *u)
{
	u->repeated = true;
	return fail(p, u,
	    ERR(p->arena, GW_PAGE_UNANSWERED,
		"node %u did not finish its part in time", u->shown.member));
}

/* A slow page is no failure: it does not use up the unit's patience. */
static struct err *
take_replies(struct gw_phase *p)
{
	LIST_FOREACH_SAFE(at, &p->attempts)
	{
		struct attempt *x = LIST_ENTRY(at, struct attempt, link);
		bool late =
		    x->call.state != GW_CALL_DONE && now_us(p) >= x->until_us;
		struct err *e;

		if (late)
			gw_call_abandon(&x->call, "it does not answer");
		if (late && x->unit) {
			x->unit->timeouts += x->unit->timeouts < DOUBLINGS_MAX;
			x->unit->failures = 0;
		}
		if (x->call.state != GW_CALL_DONE)
			continue;
		if (!x->unit)
			e = take_batch(p, x);
		else
			e = late && p->def->gives_up ? give_up(p, x->unit)
						     : take_reply(p, x);
		end_attempt(x);
		TRY(e);
	}
	return NULL;
}

/* ---- requests ---- */

static const struct cl_task_page *
page_request(struct gw_phase *p, struct arena *a, const struct unit *u)
{
	struct cl_task_page *m = NEW(a, struct cl_task_page);

	*m = (struct cl_task_page){.task = p->task->info.id,
	    .attempt = ++p->task->attempts,
	    .kind = (uint8_t)p->def->kind,
	    .flags = (uint8_t)((p->def->urgent ? CL_PAGE_URGENT : 0) |
			       (u->repeated ? CL_PAGE_REPEATED : 0)),
	    .args = arena_str(a, p->def->args),
	    .input = arena_str(a, u->shown.input),
	    .position = arena_str(a, u->shown.position)};
	if (u->kind == UNIT_ROWS)
		m->scan = gw_unit_scan(p, a, u);
	return m;
}

static void
abandon_ev(void *arg)
{
	gw_call_abandon(arg, "the task has ended");
}

/* The catalog may have changed while a unit was in the queue. Returns NULL if
 * the first one has therefore to be routed again. */
static struct unit *
take_first(struct gw_phase *p, struct node *node)
{
	struct unit *u = LIST_ENTRY(list_pop(&node->queue), struct unit, link);

	if (gw_unit_route(p, u) == UNIT_ROUTED &&
	    u->shown.member == node->member)
		return u;
	list_push(&p->fresh, &u->link);
	return NULL;
}

static bool
next_is_batched(const struct node *node)
{
	return !list_empty(&node->queue) &&
	       LIST_ENTRY(node->queue.next, struct unit, link)->shown.batched;
}

/* Moves `u` and the units that follow it in the queue to x->batch. */
static const struct cl_task_page *
batch_request(struct gw_phase *p, struct attempt *x, struct unit *u)
{
	struct cl_task_page *m = NEW(x->arena, struct cl_task_page);
	struct buf input, page;

	buf_init(&input, x->arena);
	buf_init(&page, x->arena);
	for (uint32_t n = 1; u; n++) {
		page.len = 0;
		cl_msg_encode(
		    &page, CL_MSG_TASK_PAGE, page_request(p, x->arena, u));
		buf_lenstr(&input, buf_view(&page));
		list_push(&x->batch, &u->link);
		u = n < BATCH_UNITS && input.len < CL_EXPR_MAX / 4 &&
			    next_is_batched(x->node)
			? take_first(p, x->node)
			: NULL;
	}
	*m = (struct cl_task_page){.task = p->task->info.id,
	    .attempt = ++p->task->attempts,
	    .kind = CL_PAGE_BATCH,
	    .flags = p->def->urgent ? CL_PAGE_URGENT : 0,
	    .input = buf_view(&input)};
	return m;
}

static void
send_page(struct gw_phase *p, struct node *node, struct unit *u)
{
	const struct gw_phase_def *def = p->def;
	struct arena *a = arena_new(p->arena, "page");
	struct attempt *x = NEW(a, struct attempt);
	uint64_t answer_us = def->answer_us ? def->answer_us : ANSWER_US;
	bool batches = u->shown.batched && next_is_batched(node) &&
		       gw_has_level(p->task->stmt, CL_FEATURE_PAGE_BATCHES);
	uint16_t kind = CL_MSG_TASK_PAGE;
	const void *msg;

	if (batches && answer_us > BATCH_ANSWER_US)
		answer_us = BATCH_ANSWER_US;
	*x = (struct attempt){.arena = a,
	    .unit = batches ? NULL : u,
	    .node = node,
	    .call = {.arena = a, .wake = &p->wake},
	    .until_us = u->kind == UNIT_NODE
			    ? WORLD_FOREVER
			    : now_us(p) + (answer_us << u->timeouts)};
	list_init(&x->batch);
	if (def->request)
		kind = def->request(def->arg, a, &u->shown, &msg);
	else
		msg = batches ? batch_request(p, x, u) : page_request(p, a, u);
	list_push(&p->attempts, &x->link);
	node->in_flight++;
	arena_cleanup(a, abandon_ev, &x->call);
	gw_call_begin(gw_peers_member(p->worker->peers,
			  gw_catalog_now(p->worker->catalog), node->member),
	    &x->call, kind, msg);
}

static struct node *
node_of(struct gw_phase *p, uint32_t member)
{
	struct node *node = map_get(p->nodes, MAP_KEY(&member));

	if (!node) {
		node = NEW(p->arena, struct node);
		node->member = member;
		list_init(&node->queue);
		map_put(p->nodes, MAP_KEY(&member), node);
	}
	return node;
}

/* Whether the table may be newer than the gateway's catalog. */
static bool
needs_confirmation(const struct gw_phase *p, const struct unit *u)
{
	const struct cl_catalog *c = gw_catalog_now(p->worker->catalog);
	uint32_t placement;

	return u->kind == UNIT_ROWS && !p->confirmed &&
	       u->rows.table.placement != CL_PLACEMENT_CATALOG &&
	       (u->rows.table.id < CL_ID_FIRST ||
		   !cl_catalog_rows_of(c, u->rows.table.id, &placement));
}

static struct err *
route(struct gw_phase *p, struct unit *u)
{
	struct gw_catalog *catalog = p->worker->catalog;

	if (needs_confirmation(p, u) &&
	    !(p->confirmed =
		    gw_catalog_confirm(catalog, p->task->stmt->deadline_us)))
		return retry(p, u, false, "the catalog leader does not answer");
	switch (gw_unit_route(p, u)) {
	case UNIT_ROUTED:
		list_push(&node_of(p, u->shown.member)->queue, &u->link);
		return NULL;
	case UNIT_EMPTY:
		p->task->info.units_done++;
		return NULL;
	case UNIT_UNKNOWN:
		break;
	}
	if (u->kind == UNIT_ROWS &&
	    cl_placement_gone(gw_catalog_now(catalog), u->rows.table.placement))
		return fail(p, u, rows_purged(p));
	gw_catalog_refresh(catalog);
	return retry(
	    p, u, false, "the catalog no longer has its node or group");
}

static void
fill_node(struct gw_phase *p, struct node *node)
{
	uint32_t most = p->def->per_node ? p->def->per_node : PER_NODE;

	while (node->in_flight < most && !list_empty(&node->queue)) {
		struct unit *u = take_first(p, node);

		if (u)
			send_page(p, node, u);
	}
}

static struct err *
send_pages(struct gw_phase *p)
{
	size_t at = 0;
	void *node;

	LIST_FOREACH_SAFE(link, &p->waiting)
	{
		if (LIST_ENTRY(link, struct unit, link)->retry_us > now_us(p))
			continue;
		list_del(link);
		list_push(&p->fresh, link);
	}
	while (!list_empty(&p->fresh)) {
		TRY(route(
		    p, LIST_ENTRY(list_pop(&p->fresh), struct unit, link)));
		TRY(gw_stmt_breathe(p->task->stmt, p->arena));
	}
	while (map_next(p->nodes, &at, NULL, &node))
		fill_node(p, node);
	return NULL;
}

/* ---- checkpoints ---- */

static uint32_t
save_units(const struct list *units, struct buf *out)
{
	uint32_t n = 0;

	LIST_FOREACH(at, units)
	{
		gw_unit_save(LIST_ENTRY(at, struct unit, link), out);
		n++;
	}
	return n;
}

void
gw_phase_save(const struct gw_phase *p, struct buf *out)
{
	uint32_t n = save_units(&p->fresh, out);
	void *node;

	n += save_units(&p->waiting, out);
	for (size_t at = 0; map_next(p->nodes, &at, NULL, &node);)
		n += save_units(&((struct node *)node)->queue, out);
	LIST_FOREACH(at, &p->attempts)
	{
		const struct attempt *x = LIST_ENTRY(at, struct attempt, link);

		if (x->unit && !mutate("task_saved_without_attempts"))
			gw_unit_save(x->unit, out);
		n += x->unit ? 1 : save_units(&x->batch, out);
	}
	ASSERT(n == p->task->info.units - p->task->info.units_done);
}

/* ---- the loop ---- */

static void
await_news(struct gw_phase *p)
{
	uint64_t until_us = p->task->stmt->end_us;

	if (p->def->tick && now_us(p) + TICK_US < until_us)
		until_us = now_us(p) + TICK_US;
	LIST_FOREACH(at, &p->attempts)
	{
		const struct attempt *x = LIST_ENTRY(at, struct attempt, link);

		if (x->call.state == GW_CALL_DONE)
			return;
		if (x->until_us < until_us)
			until_us = x->until_us;
	}
	LIST_FOREACH(at, &p->waiting)
	{
		const struct unit *u = LIST_ENTRY(at, struct unit, link);

		if (u->retry_us < until_us)
			until_us = u->retry_us;
	}
	(void)cond_wait(&p->wake, until_us);
}

/* The scratch arena stays if it holds the error. */
static struct err *
tick(struct gw_phase *p)
{
	struct arena *scratch = arena_new(p->arena, "tick");

	TRY(p->def->tick(p->def->arg, scratch));
	arena_free(scratch);
	return NULL;
}

static struct err *
run(struct gw_phase *p)
{
	const struct cl_task_info *info = &p->task->info;

	while (info->units_done < info->units) {
		TRY(send_pages(p));
		if (p->def->tick)
			TRY(tick(p));
		if (list_empty(&p->fresh) && info->units_done < info->units)
			await_news(p);
		TRY(gw_stmt_breathe(p->task->stmt, p->arena));
		TRY(take_replies(p));
	}
	return NULL;
}

struct err *
gw_phase_run(struct gw_phase *p)
{
	struct err *e;

	p->begun_us = now_us(p);
	e = run(p);
	while (!list_empty(&p->attempts))
		end_attempt(LIST_ENTRY(p->attempts.next, struct attempt, link));
	gw_stmt_progress(p->task->stmt);
	return e;
}
