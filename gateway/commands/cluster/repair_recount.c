#include "gateway/commands/cluster/repair_recount.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/chunk.h"
#include "cluster/shard_walk.h"
#include "expr/shard_bound.h"
#include "gateway/commands/cluster/repair_pages.h"
#include "gateway/kv/holds.h"
#include "gateway/session/context.h"
#include "gateway/task/phase.h"

#define TIES_MAX 100u /* that one statement reports */

/* Wrong rows are kept by their keys or slots, because they may pass to other
 * groups before those are compared. */
struct finding {
	struct cl_wrong_rows rows;
	bool settled; /* all its rows were rebuilt, wherever they go now */
	/* The groups that have been told, each with its last departure. */
	struct map *compared;
	/* Their slots, which stay repaired when those groups split later. Only
	 * the first n_spans have a span yet. */
	struct repaired_group {
		struct cl_group_at at;
		struct cl_span span;
	} * repaired;
	uint32_t n_spans, n_repaired, cap;
};

struct node {
	uint32_t member;
	struct buf position;
	bool done;
	uint32_t misplaced;     /* rows that it has moved to files */
	struct gw_kept history; /* that its recount needs, if any */
	struct finding *findings;
	uint32_t n, cap;
};

struct gw_recounts {
	struct arena *arena;
	struct map *nodes; /* by member */
	struct gw_worker *worker;
	struct cl_wrong_rows tied[TIES_MAX];
	uint32_t n_tied;
	bool more_tied;
};

struct gw_recounts *
gw_recounts_new(struct arena *a)
{
	struct gw_recounts *r = NEW(a, struct gw_recounts);

	r->arena = a;
	r->nodes = map_new(a);
	return r;
}

static bool
is_known(const struct node *n, const struct cl_wrong_rows *w)
{
	const struct cl_wrong_rows *last =
	    n->n ? &n->findings[n->n - 1].rows : NULL;

	return last && last->table == w->table && last->range == w->range &&
	       str_eq(last->end, w->end);
}

static struct node *
node_of(struct gw_recounts *r, uint32_t member)
{
	struct node *n = map_get(r->nodes, MAP_KEY(&member));

	if (n)
		return n;
	n = NEW(r->arena, struct node);
	n->member = member;
	buf_init(&n->position, r->arena);
	arena_cleanup(r->arena, gw_hold_drop_ev, &n->history);
	map_put(r->nodes, MAP_KEY(&member), n);
	return n;
}

void
gw_recounts_note(struct gw_recounts *r, uint32_t member, struct cl_wrong_rows w)
{
	struct node *n = node_of(r, member);

	if (is_known(n, &w))
		return;
	w.start = arena_str(r->arena, w.start);
	w.end = arena_str(r->arena, w.end);
	n->findings = arena_more(
	    r->arena, n->findings, n->n, &n->cap, sizeof *n->findings);
	n->findings[n->n++] =
	    (struct finding){.rows = w, .compared = map_new(r->arena)};
}

static void
keep_history(struct gw_recounts *r, struct node *n, cl_stamp from)
{
	if (!from) {
		gw_hold_drop(&n->history);
	} else if (!list_linked(&n->history.link)) {
		n->history.stamp = from;
		gw_hold_keep_now(r->worker, &n->history);
	}
}

static void
note_tie(struct gw_recounts *r, struct cl_wrong_rows row)
{
	if (cl_is_chunk(row.start))
		row.start = cl_chunk_owner(row.start);
	for (uint32_t i = 0; i < r->n_tied; i++)
		if (r->tied[i].table == row.table &&
		    str_eq(r->tied[i].start, row.start))
			return;
	r->more_tied |= r->n_tied == TIES_MAX;
	if (r->n_tied < TIES_MAX)
		r->tied[r->n_tied++] = (struct cl_wrong_rows){
		    row.table, .start = arena_str(r->arena, row.start)};
}

static struct err *
accept(void *arg, struct arena *a, struct gw_unit *u,
    const struct cl_task_paged *page)
{
	struct gw_recounts *r = arg;
	struct arena *scratch = arena_new(a, "findings");
	const struct cl_recounted *found;
	struct node *n = u->tag;
	void *msg;

	TRY(cl_msg_decode(scratch, CL_MSG_RECOUNTED, page->output, &msg));
	found = msg;
	for (uint32_t i = 0; i < found->n_tied; i++)
		note_tie(r, found->tied[i]);
	for (uint32_t i = 0; i < found->n_wrong; i++)
		gw_recounts_note(r, n->member, found->wrong[i]);
	buf_set(&n->position, page->position);
	n->done = page->done;
	n->misplaced += (uint32_t)found->misplaced;
	arena_free(scratch);
	keep_history(r, n, page->exact_from);
	return NULL;
}

struct err *
gw_repair_skip_unreachable(void *arg, struct gw_unit *u, struct err *e)
{
	(void)arg;
	(void)u;
	return err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ? NULL : e;
}

struct err *
gw_recounts_run(struct gw_recounts *r, struct gw_task *t, struct arena *a,
    const struct map *verified)
{
	const struct gw_phase_def def = {.name = "checking rows and indexes",
	    .kind = CL_PAGE_RECOUNT,
	    .patience_us = GW_REPAIR_PATIENCE_US,
	    .arg = r,
	    .accept = accept,
	    .failed = gw_repair_skip_unreachable};
	const struct cl_catalog *c =
	    gw_catalog_retain_now(t->stmt->worker->catalog, a);
	struct gw_phase *p = gw_phase_new(t, a, &def);
	const struct cl_object *o;
	struct err *e;
	void *node;

	r->worker = t->stmt->worker;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		struct node *n = map_get(r->nodes, MAP_KEY(&o->id));
		struct gw_unit *u;

		if ((n && n->done) || o->u.member.witness ||
		    !map_get(verified, MAP_KEY(&o->id)))
			continue;
		n = node_of(r, o->id);
		u = gw_phase_add_node(p, o->id);
		u->tag = n;
		u->position = buf_view(&n->position);
	}
	e = gw_phase_run(p);
	for (size_t at = 0; map_next(r->nodes, &at, NULL, &node);)
		keep_history(r, node, 0);
	return e;
}

static bool
owns_some(
    const struct cl_catalog *c, struct cl_group_at at, const struct finding *f)
{
	const struct cl_wrong_rows *w = &f->rows;
	const struct cl_placement *p = cl_catalog_placement(c, at.placement);
	struct cl_shard_walk walk = {
	    .shards = cl_shards_of(c, w->table), .left = {w->start, w->end}};
	uint32_t placement;
	struct cl_span span, own;
	struct cl_shard_run run;

	/* The catalog does not list the tables of its own group. */
	if (!cl_catalog_rows_of(c, w->table, &placement))
		return w->table < CL_ID_FIRST &&
		       at.placement == CL_PLACEMENT_CATALOG &&
		       !mutate("catalog_rows_unrepaired");
	if (placement != at.placement)
		return false;
	if (!cl_rows_are_ordered(c, w->table)) {
		span = cl_range_span(w->range);
		own = cl_group_span(p, at.slot);
		for (uint32_t i = 0; i < f->n_spans; i++)
			if (cl_span_covers(f->repaired[i].span, own))
				return false;
		return own.first <= own.last && own.first <= span.last &&
		       span.first <= own.last;
	}
	while (cl_shard_walk_next(&walk, UINT32_MAX, &run))
		if (run.group == at.slot)
			return true;
	return false;
}

static const uint32_t *
last_departure(const struct cl_catalog *c, struct cl_group_at at)
{
	return &cl_catalog_placement(c, at.placement)->slots[at.slot].sent;
}

/* A shard that leaves before its replica is rebuilt keeps its wrong rows, and
 * may come back. So a comparison counts only until the next departure. */
static bool
concerns(
    const struct finding *f, const struct cl_catalog *c, struct cl_group_at at)
{
	const uint32_t key[] = {at.placement, at.slot};
	const uint32_t *told = map_get(f->compared, str_of(key, sizeof key));

	if (f->settled || !owns_some(c, at, f) ||
	    mutate("wrong_rows_forgotten"))
		return false;
	if (!told || *told == *last_departure(c, at))
		return !told;
	CODE_PROBE("wrong_rows_return", true);
	return !mutate("returned_rows_trusted");
}

static bool
is_rebuilt(const struct finding *f, const struct cl_catalog *c)
{
	struct cl_shard_walk walk = {.shards = cl_shards_of(c, f->rows.table),
	    .left = {f->rows.start, f->rows.end}};
	struct cl_group_at at = {0};
	struct cl_shard_run run;

	if (!cl_rows_are_ordered(c, f->rows.table) ||
	    !cl_catalog_rows_of(c, f->rows.table, &at.placement))
		return false;
	while (cl_shard_walk_next(&walk, UINT32_MAX, &run)) {
		at.slot = run.group;
		if (concerns(f, c, at))
			return false;
	}
	return true;
}

/* A group may have split before its replica was rebuilt. So only the slots that
 * it has afterwards count as repaired. */
static void
note_spans(struct finding *f, const struct cl_catalog *c)
{
	for (; f->n_spans < f->n_repaired; f->n_spans++) {
		struct repaired_group *g = &f->repaired[f->n_spans];
		const struct cl_placement *p =
		    cl_catalog_placement(c, g->at.placement);

		g->span = p && g->at.slot < p->n_slots
			      ? cl_group_span(p, g->at.slot)
			      : CL_SPAN_NONE;
	}
}

void
gw_recounts_settle(struct gw_recounts *r, const struct cl_catalog *c)
{
	void *v;

	for (size_t k = 0; map_next(r->nodes, &k, NULL, &v);) {
		struct node *n = v;

		for (uint32_t i = 0; i < n->n; i++) {
			note_spans(&n->findings[i], c);
			n->findings[i].settled = is_rebuilt(&n->findings[i], c);
		}
	}
}

void
gw_recounts_list(const struct gw_recounts *r, struct arena *a,
    const struct cl_catalog *c, struct cl_repair *m)
{
	const struct cl_group_at at = m->groups[0];
	const struct cl_slot_map *map =
	    &cl_catalog_placement(c, at.placement)->slots[at.slot];

	m->recounts = NEW_N(a, struct cl_recount, map->n + 1);
	for (m->n_recounts = 0; m->n_recounts < map->n; m->n_recounts++) {
		struct cl_recount *x = &m->recounts[m->n_recounts];
		const struct node *n =
		    map_get(r->nodes, MAP_KEY(&map->members[m->n_recounts]));

		x->member = map->members[m->n_recounts];
		x->done = n && n->done;
		for (uint32_t i = 0; n && i < n->n && !x->wrong; i++)
			x->wrong = concerns(&n->findings[i], c, at);
	}
}

void
gw_recounts_used(
    struct gw_recounts *r, const struct cl_catalog *c, struct cl_group_at at)
{
	const uint32_t key[] = {at.placement, at.slot};
	void *v;

	for (size_t k = 0; map_next(r->nodes, &k, NULL, &v);) {
		struct node *n = v;

		for (uint32_t i = 0; i < n->n; i++) {
			struct finding *f = &n->findings[i];

			if (!concerns(f, c, at))
				continue;
			map_put(f->compared, str_of(key, sizeof key),
			    arena_dup(r->arena, last_departure(c, at),
				sizeof(uint32_t)));
			f->repaired = arena_more(r->arena, f->repaired,
			    f->n_repaired, &f->cap, sizeof *f->repaired);
			f->repaired[f->n_repaired++].at = at;
		}
	}
}

static uint32_t
warn_of_misplaced(const struct gw_recounts *r, struct gw_session *s)
{
	uint32_t total = 0;
	void *v;

	for (size_t at = 0; map_next(r->nodes, &at, NULL, &v);) {
		const struct node *n = v;

		total += n->misplaced;
		if (n->misplaced)
			gw_session_warn(s, r->arena, ERRCODE_DATA_CORRUPTED,
			    "node %u had rows whose damaged keys fit no table, "
			    "and has moved %u to \"misplaced\" in its data "
			    "directory",
			    n->member, n->misplaced);
	}
	return total;
}

uint32_t
gw_recounts_warn(const struct gw_recounts *r, struct gw_session *s,
    const struct cl_catalog *c)
{
	for (uint32_t i = 0; i < r->n_tied; i++) {
		const struct cl_table *t =
		    cl_catalog_table(c, r->tied[i].table);
		struct buf row;

		buf_init(&row, r->arena);
		if (t && t->index) {
			buf_printf(&row, "an index entry of table \"%.*s\"",
			    STR_FMT(t->name));
		} else if (t) {
			buf_printf(&row, "row (");
			ex_shard_bound_text(&row, r->arena, &ex_env_default, c,
			    t, r->tied[i].start);
			buf_printf(
			    &row, ") of table \"%.*s\"", STR_FMT(t->name));
		} else {
			buf_printf(
			    &row, "a row of relation %u", r->tied[i].table);
		}
		gw_session_warn(s, r->arena, ERRCODE_DATA_CORRUPTED,
		    "replicas disagree on %s, and no majority or checksum "
		    "decides; "
		    "both values stay until it is written again",
		    buf_cstr(&row));
	}
	if (r->more_tied)
		gw_session_warn(s, r->arena, ERRCODE_DATA_CORRUPTED,
		    "replicas disagree on more than these %u rows; write them "
		    "again, and repeat REPAIR CLUSTER to list the others",
		    TIES_MAX);
	return r->n_tied + warn_of_misplaced(r, s);
}
