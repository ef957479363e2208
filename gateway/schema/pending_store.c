/* How holds change the stored catalog, which is the one that nodes use.  An
 * object that a transaction creates is stored at once without a name, if nodes
 * need it.  A table that it changes is stored with the columns of both the old
 * and the new definition.  Everything else is stored when it is published. */
#include "gateway/lock/registration.h"
#include "gateway/schema/pending_change.h"
#include "gateway/worker/worker.h"

static void
put(struct cl_ddl *d, const struct cl_object *o)
{
	if (cl_ddl_find(d, o->kind, o->id))
		cl_ddl_replace(d, o);
	else
		cl_ddl_create(d, o);
}

static void
drop(struct cl_ddl *d, enum cl_kind kind, uint32_t id)
{
	if (cl_ddl_find(d, kind, id))
		cl_ddl_drop(d, kind, id);
}

static struct cl_object
decoded(struct arena *a, const struct cl_hold *h, struct str image)
{
	struct cl_object o = {0};
	struct err *e = cl_object_decode(a, h->kind, h->id, image, &o);

	ASSERT(!e);
	return o;
}

/* ---- while the transaction runs ---- */

/* A dropped column stays as it is stored: other sessions still read it, and its
 * indexes still exist. Both lists are ordered by id. */
static void
keep_dropped_columns(
    struct arena *a, struct cl_table *t, const struct cl_table *stored)
{
	struct cl_column *all =
	    NEW_N(a, struct cl_column, t->n_columns + stored->n_columns + 1);
	uint32_t n = 0, k = 0;

	for (uint32_t i = 0; i <= t->n_columns; i++) {
		uint32_t id =
		    i < t->n_columns ? t->columns[i].id : t->next_column;

		while (k < stored->n_columns && stored->columns[k].id < id)
			all[n++] = stored->columns[k++];
		if (i == t->n_columns)
			break;
		all[n++] = t->columns[i];
		if (k == stored->n_columns || stored->columns[k].id != id)
			continue;
		if (t->columns[i].flags & CL_COL_DROPPED)
			all[n - 1] = stored->columns[k];
		k++;
	}
	t->columns = all;
	t->n_columns = n;
}

/* Gives an earlier definition what has changed for good since. */
static void
go_back(struct cl_table *t, const struct cl_table *stored)
{
	t->placement = stored->placement;
	t->goes_to = stored->goes_to;
	t->next_column = stored->next_column;
	t->version = stored->version + 1;
}

static void
store_table(struct cl_ddl *d, struct arena *a, const struct cl_hold *h,
    const struct cl_object *stored, bool is_undo)
{
	struct cl_object o = h->dropped ? *stored : decoded(a, h, h->after);
	struct cl_table *t = &o.u.table;

	keep_dropped_columns(a, t, &stored->u.table);
	if (is_undo)
		go_back(t, &stored->u.table);
	/* Nodes stop the writers of other sessions by the version. */
	if (!h->created && !h->exposed &&
	    t->version == decoded(a, h, h->before).u.table.version)
		t->version++;
	o.unnamed = stored->unnamed;
	t->name = stored->u.table.name;
	t->schema = stored->u.table.schema;
	cl_ddl_replace(d, &o);
}

/* Stores the committed definition again, if the hold has replaced it. */
static void
restore_table(struct cl_ddl *d, struct arena *a, const struct cl_hold *h)
{
	const struct cl_object *stored = cl_ddl_find(d, h->kind, h->id);
	struct cl_object o;

	if (!stored || !h->before.len || h->passive)
		return;
	o = decoded(a, h, h->before);
	go_back(&o.u.table, &stored->u.table);
	cl_ddl_replace(d, &o);
}

void
gw_hold_store(
    struct cl_ddl *d, struct arena *a, const struct cl_hold *h, bool is_undo)
{
	const struct cl_object *stored = cl_ddl_find(d, h->kind, h->id);
	struct cl_object o = cl_hold_object(a, h);
	struct cl_hold old;

	if (h->passive && cl_hold_read(a, cl_ddl_find(d, CL_HOLD, h->id), &old))
		restore_table(d, a, &old);
	put(d, &o);
	if (h->passive)
		return;
	if (stored && h->kind == CL_TABLE) {
		store_table(d, a, h, stored, is_undo);
		return;
	}
	if (!h->created || h->dropped || !cl_kind_reaches_nodes(h->kind))
		return;
	/* The catalog leader owns the state of a stored index. */
	if (h->kind == CL_INDEX && (stored || is_undo))
		return;
	o = decoded(a, h, h->after);
	o.unnamed = true;
	put(d, &o);
}

static void
release(struct cl_ddl *d, struct arena *a, const struct cl_hold *h)
{
	cl_ddl_drop(d, CL_HOLD, h->id);
	if (h->created)
		drop(d, h->kind, h->id);
	else
		restore_table(d, a, h);
}

struct cutting {
	struct gw_pending *pending;
	uint32_t mark;
	struct arena *arena; /* keeps the catalogs of the last attempt */
	struct cl_catalog *from, *to;
};

static struct cl_catalog *
kept(struct arena *a, struct cl_catalog *c)
{
	cl_catalog_keep(cl_catalog_ref(c), a);
	return c;
}

static struct err *
undo_one(struct gw_change *ch, const struct gw_undo *u, uint32_t txn)
{
	const struct cl_object old = {
	    .kind = CL_HOLD, .id = u->id, .u.record = {u->id, u->hold}};
	struct cl_hold h;

	if (!cl_hold_read(ch->own, cl_find(ch->catalog, CL_HOLD, u->id), &h) ||
	    h.txn != txn)
		return gw_pending_lost(ch->arena);
	if (cl_hold_read(ch->own, &old, &h))
		gw_hold_store(ch->ddl, ch->own, &h, true);
	else
		release(ch->ddl, ch->own, &h);
	return NULL;
}

/* The first entry of an object after the mark has its state at the mark. */
static struct err *
decide_cut(struct gw_change *ch, void *arg)
{
	struct cutting *c = arg;
	const struct gw_pending *p = c->pending;
	struct map *done = map_new(ch->own);

	ch->unchecked = true;
	for (uint32_t i = c->mark; i < p->n_undo; i++) {
		if (map_get(done, MAP_KEY(&p->undo[i].id)))
			continue;
		map_put(done, MAP_KEY(&p->undo[i].id), done);
		TRY(undo_one(ch, &p->undo[i], p->view->txn));
	}
	c->from = kept(c->arena, ch->catalog);
	c->to = kept(c->arena, cl_ddl_outcome(ch->ddl));
	return NULL;
}

struct err *
gw_pending_undo(
    struct gw_stmt *s, struct arena *a, struct gw_pending *p, uint32_t mark)
{
	struct cutting c = {.pending = p, .mark = mark, .arena = a};

	TRY(gw_change_run(s, a, decide_cut, &c));
	gw_pending_follow(p, c.from, c.to);
	return NULL;
}

/* ---- when it ends ---- */

static struct gw_stmt
without_view(const struct gw_stmt *s)
{
	struct gw_stmt own = *s;

	own.view = NULL;
	own.pending = NULL;
	own.temp = NULL;
	own.settle = NULL;
	return own;
}

static struct err *
decide_announce(struct gw_change *ch, void *arg)
{
	const struct gw_pending *p = arg;
	struct cl_pending record;
	struct cl_object o;

	ch->unchecked = true;
	if (!cl_pending_find(ch->catalog, p->outcome, &record)) {
		if (p->view->txn)
			return gw_pending_lost(ch->arena);
		record = (struct cl_pending){
		    .id = cl_ddl_ids(ch->ddl, 1), .database = p->database};
		memcpy(record.outcome, p->outcome, sizeof record.outcome);
	}
	record.concurrent = true;
	o = cl_pending_object(ch->own, &record);
	put(ch->ddl, &o);
	return NULL;
}

struct err *
gw_pending_announce(struct gw_stmt *s, struct arena *a)
{
	struct gw_pending *p = s->pending;
	struct gw_stmt own = without_view(s);

	if (p->announced)
		return NULL;
	TRY(gw_pending_identify(p, s, a, s->locks, p->outcome));
	p->proposed = true;
	TRY(gw_change_run(&own, a, decide_announce, p));
	TRY(gw_registration_await(s, a));
	p->announced = true;
	return gw_stmt_check(s, a);
}

static struct err *
decide_committing(struct gw_change *ch, void *arg)
{
	const struct gw_pending *p = arg;
	struct cl_pending record;
	struct cl_object o;

	ch->unchecked = true;
	if (!cl_pending_find(ch->catalog, p->outcome, &record))
		return gw_pending_lost(ch->arena);
	record.committing = true;
	o = cl_pending_object(ch->own, &record);
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_pending_seal(struct gw_stmt *s, struct arena *a)
{
	struct gw_stmt own = without_view(s);

	return gw_change_run(&own, a, decide_committing, s->pending);
}

/* Objects may exchange names, so all give theirs up before any takes one. */
static void
publish(struct gw_change *ch, const struct cl_hold *holds, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_hold *h = &holds[i];
		const struct cl_object *stored =
		    cl_find(ch->catalog, h->kind, h->id);
		struct cl_object o;

		cl_ddl_drop(ch->ddl, CL_HOLD, h->id);
		if (h->dropped) {
			drop(ch->ddl, h->kind, h->id);
		} else if (stored && !stored->unnamed) {
			o = *stored;
			o.unnamed = true;
			cl_ddl_replace(ch->ddl, &o);
		}
	}
	for (uint32_t i = 0; i < n; i++) {
		struct cl_object *o = cl_hold_image(
		    ch->own, ch->catalog, &holds[i], holds[i].after);

		if (!o)
			continue;
		if (o->kind == CL_INDEX)
			o->u.index.entries_supplied = false;
		put(ch->ddl, o);
	}
}

struct finishing {
	const uint8_t *outcome;
	bool committed, found;
};

/* An undo is proposed even if it finds no record: it takes its turn, so a
 * change of the transaction that is still on its way cannot apply after it. */
static struct err *
decide_finish(struct gw_change *ch, void *arg)
{
	struct finishing *f = arg;
	struct cl_hold *holds = NULL, h;
	const struct cl_object *o;
	struct cl_pending record;
	uint32_t n = 0, cap = 0;
	size_t at = 0;

	ch->unchecked = true;
	f->found = cl_pending_find(ch->catalog, f->outcome, &record);
	ch->nothing = !f->found && f->committed;
	if (!f->found)
		return NULL;
	while ((o = cl_each(ch->catalog, CL_HOLD, &at))) {
		if (!cl_hold_read(ch->own, o, &h) || h.txn != record.id)
			continue;
		holds = arena_more(ch->own, holds, n, &cap, sizeof *holds);
		holds[n++] = h;
	}
	cl_ddl_drop(ch->ddl, CL_PENDING, record.id);
	if (f->committed)
		publish(ch, holds, n);
	for (uint32_t i = 0; i < n && !f->committed; i++)
		release(ch->ddl, ch->own, &holds[i]);
	return NULL;
}

struct err *
gw_pending_finish(struct gw_stmt *s, struct arena *a, const uint8_t outcome[16],
    bool committed, bool *found)
{
	struct finishing f = {.outcome = outcome, .committed = committed};
	struct gw_stmt own = without_view(s);
	struct err *e = gw_change_run(&own, a, decide_finish, &f);

	*found = f.found;
	return e;
}
