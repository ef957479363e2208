#include "gateway/commands/cluster/repair_pages.h"

#include "gateway/task/phase.h"
#include "gateway/worker/worker.h"

struct node {
	const struct cl_member *member;
	struct buf position;
	bool rebuilds;
	const struct cl_pages_checked *damaged;
	const char *failure;
};

struct check {
	struct gw_task *task;
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct node *nodes;
	uint32_t n_nodes;
};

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

static uint16_t
request(void *arg, struct arena *a, struct gw_unit *u, const void **msg)
{
	const struct node *n = u->tag;
	const struct cl_pages_check m = {buf_view(&n->position), n->rebuilds};

	(void)arg;
	*msg = arena_dup(a, &m, sizeof m);
	return CL_MSG_PAGES_CHECK;
}

static void
translate(
    void *arg, struct gw_unit *u, const void *msg, struct cl_task_paged *page)
{
	const struct cl_pages_checked *in = msg;
	struct arena *a = ((struct check *)arg)->arena;
	struct node *n = u->tag;

	page->done = !in->position.len || n->rebuilds;
	n->damaged = NULL;
	if (in->damage.len) {
		n->damaged = arena_dup(a,
		    &(struct cl_pages_checked){
			.damage = arena_str(a, in->damage),
			.obstacle = arena_str(a, in->obstacle)},
		    sizeof *in);
		return;
	}
	buf_set(&n->position, in->position);
}

static struct err *
failed(void *arg, struct gw_unit *u, struct err *e)
{
	struct node *n = u->tag;

	(void)arg;
	n->failure = err_is(e, ERRCODE_CANNOT_CONNECT_NOW)
			 ? "it does not answer"
			 : e->message;
	return NULL;
}

static struct err *
check_nodes(struct check *c, struct node *nodes, uint32_t n)
{
	const struct gw_phase_def def = {.name = "verifying pages",
	    .patience_us = GW_REPAIR_PATIENCE_US,
	    .arg = c,
	    .failed = failed,
	    .request = request,
	    .translate = translate,
	    .reply = CL_MSG_PAGES_CHECKED};
	struct gw_phase *p = gw_phase_new(c->task, c->arena, &def);

	for (uint32_t i = 0; i < n; i++)
		gw_phase_add_node(p, nodes[i].member->id)->tag = &nodes[i];
	return gw_phase_run(p);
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

/* The node checks the same pages again, and restarts instead of answering. */
static struct err *
rebuild(struct check *c, struct node *n, struct gw_page_repair *r)
{
	struct gw_catalog *now = c->stmt->worker->catalog;

	if (!n->damaged->obstacle.len) {
		n->rebuilds = true;
		TRY(check_nodes(c, n, 1));
	}
	if (!n->damaged) {
		r->skipped = "A checkpoint interrupted the check of the pages.";
		return NULL;
	}
	if (n->damaged->obstacle.len)
		return not_rebuilt(c, n->damaged->obstacle);
	gw_stmt_notice(
	    c->stmt, ERR_WARNING, damage_error(c, "rebuilding the node"));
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
gw_repair_pages(struct gw_task *t, struct arena *a, struct gw_page_repair *r)
{
	struct gw_stmt *s = t->stmt;
	struct check c = {
	    t, s, a, .catalog = gw_catalog_retain_now(s->worker->catalog, a)};
	struct node *damaged = NULL;
	const struct cl_object *o;
	uint32_t capacity = 0;
	size_t at = 0;

	r->skipped = NULL;
	if (!gw_has_level(s, CL_FEATURE_DAMAGE_REPAIR))
		return NULL;
	while ((o = cl_each(c.catalog, CL_MEMBER, &at))) {
		if (map_get(r->verified, key_of(&o->u.member)))
			continue;
		c.nodes = arena_more(
		    a, c.nodes, c.n_nodes, &capacity, sizeof *c.nodes);
		c.nodes[c.n_nodes] = (struct node){.member = &o->u.member};
		buf_init(&c.nodes[c.n_nodes++].position, a);
	}
	TRY(check_nodes(&c, c.nodes, c.n_nodes));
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
