#include "gateway/commands/cluster/repair_pages.h"

#include "gateway/worker/worker.h"

struct node {
	const struct cl_member *member;
	struct gw_peer *peer;
	struct gw_call call;
	struct cl_pages_check request;
	const struct cl_pages_checked *damaged;
	const char *failure;
	bool finished;
};

struct check {
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct cond wake;
	struct node *nodes;
	uint32_t n_nodes;
};

const struct cl_catalog *
gw_repair_catalog(struct gw_stmt *s, struct arena *a)
{
	struct cl_catalog *c =
	    cl_catalog_ref(gw_catalog_now(s->worker->catalog));

	cl_catalog_keep(c, a);
	return c;
}

static struct str
key_of(const struct cl_member *m)
{
	return str_of(&m->id, sizeof m->id);
}

static uint32_t
replicas_of(const struct cl_catalog *c, uint32_t member)
{
	const struct cl_object *o;
	uint32_t n = 0;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++)
			n += !o->u.placement.retired &&
			     cl_slot_has(&o->u.placement.slots[i], member);
	return n;
}

static void
begin_step(struct check *c, struct node *n)
{
	n->call = (struct gw_call){.arena = c->arena, .wake = &c->wake};
	gw_call_begin(n->peer, &n->call, CL_MSG_PAGES_CHECK, &n->request);
}

static void
end_step(struct check *c, struct node *n)
{
	enum gw_result result = gw_call_wait(&n->call, c->stmt->deadline_us);
	const struct cl_pages_checked *out = n->call.reply;

	n->finished = true;
	if (result != GW_OK || n->call.reply_kind != CL_MSG_PAGES_CHECKED) {
		n->failure = result == GW_FAILED ? arena_cstr(c->arena,
						       n->call.failure->message)
						 : "it does not answer";
		return;
	}
	n->damaged = out->damage.len ? out : NULL;
	if (n->damaged)
		return;
	n->request.position = out->position;
	n->finished = !out->position.len;
}

static void
check_all(struct check *c)
{
	for (bool more = true; more;) {
		more = false;
		for (uint32_t i = 0; i < c->n_nodes; i++)
			if (!c->nodes[i].finished)
				begin_step(c, &c->nodes[i]);
		for (uint32_t i = 0; i < c->n_nodes; i++) {
			if (!c->nodes[i].finished)
				end_step(c, &c->nodes[i]);
			more |= !c->nodes[i].finished;
		}
		if (more)
			gw_stmt_progress(c->stmt);
	}
}

static struct err *
damage_error(const struct check *c, const char *outcome)
{
	struct buf b;

	buf_init(&b, c->arena);
	for (uint32_t i = 0; i < c->n_nodes; i++)
		if (c->nodes[i].damaged)
			buf_printf(&b, "%sNode \"%.*s\": %.*s.",
			    b.len ? "\n" : "",
			    STR_FMT(c->nodes[i].member->alias),
			    STR_FMT(c->nodes[i].damaged->damage));
	return err_detail(ERR(c->arena, ERRCODE_DATA_CORRUPTED,
			      "found a damaged file; %s", outcome),
	    "%s", buf_cstr(&b));
}

static struct err *
not_rebuilt(const struct check *c, struct str why)
{
	return err_hint(
	    damage_error(
		c, arena_printf(c->arena,
		       "the node is not rebuilt because %.*s", STR_FMT(why))),
	    "Follow the manual's recovery procedure for a damaged file.");
}

static void
warn(struct gw_stmt *s, struct err *e)
{
	e->severity = ERR_WARNING;
	if (s->ops->notice)
		s->ops->notice(s->ops->notice_arg, e);
}

/* The node checks the same pages again, and restarts instead of answering. */
static struct err *
rebuild(struct check *c, struct node *n, struct gw_page_repair *r)
{
	struct gw_catalog *now = c->stmt->worker->catalog;

	if (!n->damaged->obstacle.len) {
		n->request.rebuild = 1;
		begin_step(c, n);
		end_step(c, n);
	}
	if (!n->damaged) {
		r->skipped = "A checkpoint interrupted the check of the pages.";
		return NULL;
	}
	if (n->damaged->obstacle.len)
		return not_rebuilt(c, n->damaged->obstacle);
	warn(c->stmt, damage_error(c, "rebuilding the node"));
	while (cl_find(gw_catalog_now(now), CL_MEMBER, n->member->id))
		if (!gw_catalog_wait(
			now, gw_catalog_version(now) + 1, c->stmt->deadline_us))
			return err_hint(
			    damage_error(
				c, "the node has not been rebuilt yet"),
			    "Wait until SHOW CLUSTER lists no moves, and run "
			    "REPAIR CLUSTER again.");
	gw_stmt_progress(c->stmt);
	r->rebuilt += replicas_of(c->catalog, n->member->id);
	return NULL;
}

struct err *
gw_repair_pages(struct gw_stmt *s, struct arena *a, struct gw_page_repair *r)
{
	struct check c = {
	    .stmt = s, .arena = a, .catalog = gw_repair_catalog(s, a)};
	struct node *damaged = NULL;
	const struct cl_object *o;
	uint32_t capacity = 0;
	size_t at = 0;

	r->skipped = NULL;
	if (!gw_has_level(s, CL_FEATURE_DAMAGE_REPAIR))
		return NULL;
	cond_init(&c.wake, s->worker->world);
	while ((o = cl_each(c.catalog, CL_MEMBER, &at))) {
		if (map_get(r->verified, key_of(&o->u.member)))
			continue;
		c.nodes = arena_more(
		    a, c.nodes, c.n_nodes, &capacity, sizeof *c.nodes);
		c.nodes[c.n_nodes++] = (struct node){.member = &o->u.member,
		    .peer =
			gw_peers_member(s->worker->peers, c.catalog, o->id)};
	}
	check_all(&c);
	for (uint32_t i = 0; i < c.n_nodes; i++) {
		struct node *n = &c.nodes[i];

		/* A rebuild would read the other node's damaged page. */
		if (n->damaged && damaged)
			return not_rebuilt(
			    &c, STR("another one is damaged too"));
		if (n->damaged)
			damaged = n;
		else if (!n->failure)
			map_put(r->verified, key_of(n->member), r);
		else if (replicas_of(c.catalog, n->member->id))
			r->skipped = arena_printf(a,
			    "The pages of node \"%.*s\" were not checked: %s.",
			    STR_FMT(n->member->alias), n->failure);
	}
	return damaged ? rebuild(&c, damaged, r) : NULL;
}
