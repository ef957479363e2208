#include "gateway/kv/trace.h"

#include "base/buf.h"
#include "base/world.h"
#include "gateway/kv/propose.h"

struct line {
	/* Only compared, because the call may be gone. NULL once it is
	 * described. */
	const struct gw_call *call;
	const char *request, *outcome;
	const char *where; /* NULL: only the node is known */
	uint32_t node;
	bool ended;
	uint64_t begun_us, ended_us;
};

struct gw_trace {
	struct gw_call_observer observer;
	struct arena *arena; /* of the lines */
	struct world *world;
	const struct fiber *fiber;
	struct str session;
	uint16_t awaited; /* see gw_trace_await */
	uint32_t sequence;
	struct line lines[GW_TRACE_MAX];
	uint32_t n;
	uint64_t more;
	enum gw_trace_limit limit;
};

static void
stop_observing(void *trace)
{
	list_del(&((struct gw_trace *)trace)->observer.link);
}

struct gw_trace *
gw_trace_new(struct arena *a, struct world *w)
{
	struct gw_trace *t = NEW(a, struct gw_trace);

	t->arena = arena_new(a, "trace");
	t->world = w;
	arena_cleanup(a, stop_observing, t);
	return t;
}

static const char *
kind_text(struct arena *a, uint16_t kind)
{
	switch (kind) {
	case CL_MSG_PROPOSE:
		return "propose to";
	case CL_MSG_CHANGE_ROW:
		return "change the row at";
	case CL_MSG_DRAW:
		return "ask for the sequence at";
	case CL_MSG_READ:
	case CL_MSG_READ_AS:
		return "read from";
	case CL_MSG_SCAN:
		return "scan at";
	case CL_MSG_SCAN_MORE:
		return "more of scan at";
	case CL_MSG_SCAN_INDEX:
		return "scan by index at";
	case CL_MSG_SCAN_AMONG:
		return "scan ranges at";
	case CL_MSG_SCAN_PLAN:
		return "scan with pushdown at";
	case CL_MSG_SCAN_TERMS:
		return "scan by inverted index at";
	case CL_MSG_READ_WITHIN:
		return "look again at";
	case CL_MSG_LOCK:
	case CL_MSG_LOCK_ALL:
		return "lock at";
	case CL_MSG_CONFLICTS_GET:
		return "check exclusion at";
	case CL_MSG_WATCH:
		return "watch parent keys at";
	case CL_MSG_KEY_LEASE:
		return "lease parent keys at";
	case CL_MSG_TXN_OPEN:
		return "open a transaction at";
	case CL_MSG_PREPARE:
		return "prepare at";
	case CL_MSG_COMMIT:
	case CL_MSG_TXN_COMMIT:
		return "commit by";
	case CL_MSG_OBJECTS_LOCK:
		return "ask the lock manager at";
	case CL_MSG_RELAY_SEND:
		return "notify gateways through";
	default:
		return arena_printf(a, "send %s to", cl_msg_name(kind));
	}
}

static void
put_where(struct buf *b, const struct gw_span *s)
{
	if (s->node)
		buf_printf(b, "node %u", s->node);
	else
		buf_printf(b, "no node");
	if (s->n_slots != 1)
		buf_printf(b, " %u slots", s->n_slots);
	else if (s->placement == CL_PLACEMENT_CATALOG)
		buf_printf(b, " catalog");
	else
		buf_printf(b, " slot %u", s->slot);
	if (s->placement != CL_PLACEMENT_CATALOG &&
	    s->placement != CL_PLACEMENT_DEFAULT)
		buf_printf(b, " of placement %u", s->placement);
}

static void
put_refused(struct buf *b, uint8_t reason, uint32_t leader)
{
	buf_printf(
	    b, "refused, it %s", gw_refusal_text((enum cl_refusal)reason));
	if (leader)
		buf_printf(b, " (node %u leads)", leader);
}

static void
put_proposed(struct buf *b, const struct cl_proposed *m)
{
	switch ((enum cl_outcome)m->outcome) {
	case CL_APPLIED:
		buf_printf(b, "applied");
		break;
	case CL_FALSE:
		buf_printf(b, "condition false");
		break;
	case CL_REFUSED:
		put_refused(b, m->reason, m->leader);
		break;
	case CL_UNKNOWN:
		buf_printf(b, "unknown, it lost the group");
		break;
	default:
		buf_printf(b, "answered with an unknown outcome");
	}
}

static void
put_rows(struct buf *b, uint32_t n)
{
	buf_printf(b, n == 1 ? "%u row" : "%u rows", n);
}

static uint32_t
one_leader(const struct cl_group_at *at, uint32_t n)
{
	return n == 1 ? at[0].leader : 0;
}

static void
put_answer(struct buf *b, const struct gw_call *c)
{
	const struct cl_rows *rows = c->reply;
	const struct cl_page *page = c->reply;

	switch (c->reply_kind) {
	case CL_MSG_ROWS:
		if (rows->reason)
			put_refused(b, rows->reason,
			    one_leader(rows->elsewhere, rows->n_elsewhere));
		else
			put_rows(b, rows->n_rows);
		break;
	case CL_MSG_PAGE:
		if (page->reason)
			put_refused(b, page->reason,
			    one_leader(page->elsewhere, page->n_elsewhere));
		else if (page->count)
			buf_printf(
			    b, "%llu counted", (unsigned long long)page->count);
		else
			put_rows(b, page->n_rows);
		break;
	default:
		buf_printf(b, "sent a reply of an unexpected type");
	}
}

static void
put_outcome(struct buf *b, const struct gw_span *s)
{
	const struct gw_call *c = s->call;
	const char *why = c->why ? c->why : "given up";

	switch (c->result) {
	case GW_OK:
		if (s->answer)
			put_proposed(b, s->answer);
		else if (s->n_slots)
			put_answer(b, c);
		else
			buf_printf(b, "answered");
		break;
	case GW_NOT_SENT:
		buf_printf(b, "not sent, %s", why);
		break;
	case GW_UNKNOWN:
		buf_printf(b, "no answer, %s", why);
		break;
	case GW_FAILED:
		buf_printf(b, "failed, %s", why);
		break;
	}
}

/* Returns NULL if the request is only counted. */
static struct line *
add_line(struct gw_trace *t, const struct gw_call *c, uint32_t node,
    uint64_t begun_us)
{
	if (t->n == GW_TRACE_MAX) {
		t->more++;
		return NULL;
	}
	t->lines[t->n] = (struct line){.call = c,
	    .request = kind_text(t->arena, c->kind),
	    .outcome = "no answer yet",
	    .node = node,
	    .begun_us = begun_us};
	return &t->lines[t->n++];
}

static struct line *
find_line(struct gw_trace *t, const struct gw_call *c)
{
	for (uint32_t i = t->n; i-- > 0;)
		if (t->lines[i].call == c)
			return &t->lines[i];
	return NULL;
}

static void
end_line(struct gw_trace *t, struct line *l, const struct gw_span *span)
{
	struct buf b;

	buf_init(&b, t->arena);
	put_outcome(&b, span);
	l->outcome = buf_cstr(&b);
	if (!l->ended)
		l->ended_us = world_mono_us(t->world);
	l->ended = true;
}

/* Whether another fiber sends the request on the statement's behalf. */
static bool
is_delegated(const struct gw_trace *t, const struct gw_call *c)
{
	const struct cl_objects_lock *locks = c->msg;
	const struct cl_relay_send *letter = c->msg;
	const struct cl_draw *draw = c->msg;
	struct cur key;

	switch (c->kind) {
	case CL_MSG_OBJECTS_LOCK:
		return str_eq(locks->session, t->session) &&
		       (locks->n_wanted || locks->n_released);
	case CL_MSG_RELAY_SEND:
		return t->awaited && letter->kind == t->awaited;
	case CL_MSG_DRAW:
		key = cur_of(draw->key);
		return t->awaited == CL_MSG_DRAW &&
		       cur_be32(&key) == t->sequence;
	default:
		return false;
	}
}

static void
call_begun(struct gw_call_observer *o, const struct gw_call *c, uint32_t member)
{
	struct gw_trace *t = CONTAINER(o, struct gw_trace, observer);
	struct line *earlier = find_line(t, c);

	if (earlier)
		earlier->call = NULL;
	if (fiber_self() == t->fiber || is_delegated(t, c))
		(void)add_line(t, c, member, world_mono_us(t->world));
}

static void
call_ended(struct gw_call_observer *o, const struct gw_call *c)
{
	struct gw_trace *t = CONTAINER(o, struct gw_trace, observer);
	struct line *l = find_line(t, c);

	if (l)
		end_line(t, l, &(struct gw_span){.call = c});
}

void
gw_trace_start(struct gw_trace *t, struct gw_peers *ps, struct str session)
{
	t->observer.begun = call_begun;
	t->observer.ended = call_ended;
	t->fiber = fiber_self();
	t->session = session;
	gw_peers_observe(ps, &t->observer);
}

bool
gw_trace_started(const struct gw_trace *t)
{
	return t && list_linked(&t->observer.link);
}

void
gw_trace_await(struct gw_trace *t, uint16_t kind, uint32_t sequence)
{
	if (!t)
		return;
	t->awaited = kind;
	t->sequence = sequence;
}

/* A request has no line yet if it found no node, or if a load's fiber sent it.
 */
void
gw_trace_add(struct gw_trace *t, const struct gw_span *span)
{
	struct line *l;
	struct buf b;

	if (!t)
		return;
	ASSERT(span->call->state == GW_CALL_DONE);
	l = span->call->on ? find_line(t, span->call) : NULL;
	if (!l && t->more && gw_trace_started(t) && fiber_self() == t->fiber)
		return; /* it has been counted */
	if (!l && !(l = add_line(t, span->call, span->node, span->begun_us)))
		return;
	end_line(t, l, span);
	buf_init(&b, t->arena);
	put_where(&b, span);
	l->where = buf_cstr(&b);
	l->call = NULL;
}

static const char *
line_text(const struct gw_trace *t, const struct line *l)
{
	unsigned long long us =
	    (l->ended ? l->ended_us : world_mono_us(t->world)) - l->begun_us;
	const char *where = l->where;

	if (t->limit != GW_TRACE_ALL || (!where && !l->node))
		where = "a node";
	else if (!where)
		where = arena_printf(t->arena, "node %u", l->node);
	return arena_printf(t->arena, "trace: %s %s: %s in %llu.%llu ms",
	    l->request, where, l->outcome, us / 1000, us % 1000 / 100);
}

void
gw_trace_restrict(struct gw_trace *t, enum gw_trace_limit limit)
{
	if (limit > t->limit)
		t->limit = limit;
}

static struct err *
notice(struct arena *a, const char *text)
{
	struct err *e = ERR(a, ERRCODE_SUCCESSFUL_COMPLETION, "%s", text);

	e->severity = ERR_NOTICE;
	return e;
}

void
gw_trace_tell(
    struct gw_trace *t, void (*say)(void *arg, struct err *e), void *arg)
{
	if (!t)
		return;
	stop_observing(t);
	if (t->limit == GW_TRACE_NOTHING) {
		say(arg, notice(t->arena,
			     "trace: not shown, because the statement uses "
			     "rows that the current role cannot read"));
		t->n = 0;
		t->more = 0;
	}
	for (uint32_t i = 0; i < t->n; i++)
		say(arg, notice(t->arena, line_text(t, &t->lines[i])));
	t->limit = GW_TRACE_ALL;
	if (t->more)
		say(arg, notice(t->arena,
			     arena_printf(t->arena, "trace: ... and %llu more",
				 (unsigned long long)t->more)));
	arena_reset(t->arena);
	t->n = 0;
	t->more = 0;
}
