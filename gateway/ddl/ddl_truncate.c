/* TRUNCATE outside of transaction blocks: each table goes on under a new id,
 * and so do its indexes; the names, and what refers to them, follow.  Rows,
 * entries and messages name what they belong to by id, and ids are never used
 * again: so whoever is still at work on the old rows cannot touch the new
 * table, and the nodes sweep those rows as they do those of a dropped one. */
#include "gateway/ddl/ddl_int.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "gateway/ddl/depend.h"
#include "gateway/kv/propose.h"
#include "gateway/worker/access.h"
#include "gateway/worker/worker.h"

/* ---- which tables ---- */

struct listing {
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct gw_truncated *out;
	uint32_t cap;
};

static bool
is_listed(const struct gw_truncated *l, uint32_t id)
{
	for (uint32_t i = 0; i < l->n; i++)
		if (l->tables[i]->id == id)
			return true;
	return false;
}

static struct err *
list(struct listing *l, const struct cl_table *t)
{
	struct gw_truncated *out = l->out;

	TRY(gw_may_use(l->stmt, l->arena, t));
	if (is_listed(out, t->id))
		return NULL;
	out->tables = arena_more(l->arena, out->tables, out->n, &l->cap,
	    sizeof(const struct cl_table *));
	out->tables[out->n++] = t;
	return NULL;
}

static struct err *
list_named(struct listing *l, const struct gw_truncate *t)
{
	struct sql_env env = *t->env;

	env.catalog = l->catalog;
	for (uint32_t i = 0; i < t->tables->n; i++) {
		const struct sql_name *name = &t->tables->items[i];
		const struct cl_object *o;
		struct err *e = sql_find_relation(l->arena, &env, name, &o);

		if (e) {
			e->position = 0;
			return e;
		}
		if (o->kind != CL_TABLE)
			return ERR(l->arena, ERRCODE_WRONG_OBJECT_TYPE,
			    "\"%s\" is not a table", name->name);
		TRY(list(l, &o->u.table));
	}
	return NULL;
}

static struct err *
referenced(struct arena *a, struct str child, struct str parent)
{
	return err_hint(
	    err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			   "cannot truncate a table referenced in a foreign "
			   "key constraint"),
		"Table \"%.*s\" references \"%.*s\".", STR_FMT(child),
		STR_FMT(parent)),
	    "Truncate table \"%.*s\" at the same time, or use TRUNCATE ... "
	    "CASCADE.",
	    STR_FMT(child));
}

static void
notice(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct err *e = ERR(a, ERRCODE_SUCCESSFUL_COMPLETION,
	    "truncate cascades to table \"%.*s\"", STR_FMT(t->name));

	e->severity = ERR_NOTICE;
	if (s->ops->notice)
		s->ops->notice(s->ops->notice_arg, e);
}

struct err *
gw_truncate_list(struct gw_stmt *s, struct arena *a, const struct cl_catalog *c,
    const struct gw_truncate *t, struct gw_truncated *out)
{
	struct listing l = {s, a, c, out, 0};

	*out = (struct gw_truncated){.tables = NULL};
	TRY(list_named(&l, t));
	/* The list grows by those that refer to what is in it. */
	for (uint32_t i = 0; i < out->n; i++) {
		const struct cl_table *parent = out->tables[i];
		const struct cl_foreign *f;
		size_t at = 0;

		while ((f = cl_foreign_to(c, parent->id, &at))) {
			const struct cl_table *child =
			    cl_catalog_table(c, f->table);

			if (!child || is_listed(out, child->id))
				continue;
			if (!t->cascade)
				return referenced(a, child->name, parent->name);
			if (!t->told)
				notice(s, a, child);
			TRY(list(&l, child));
		}
	}
	return NULL;
}

/* ---- new ids ---- */

struct moving {
	struct gw_change *ch;
	const struct gw_truncated *list;
	struct map *ids;                 /* old -> new */
	const struct cl_sequence **seqs; /* that begin anew */
	uint32_t n_seqs;
	struct gw_dependencies dependencies;
};

/* The new id of what goes on under one, else its own. */
static uint32_t
id_now(const struct moving *m, uint32_t id)
{
	const uint32_t *to = map_get(m->ids, MAP_KEY(&id));

	return to ? *to : id;
}

/* With as many ids behind it as its kind has. */
static void
take_id(struct moving *m, uint32_t id, uint32_t n)
{
	uint32_t *to = NEW(m->ch->own, uint32_t);

	*to = cl_ddl_ids_in(m->ch->ddl, id, n);
	map_put(m->ids, MAP_KEY(&id), to);
}

/* One that is being built is looked for by its id, and one that failed is
 * about to be dropped by it. */
static struct err *
check_index(
    struct moving *m, const struct cl_table *t, const struct cl_index *x)
{
	if (x->state == CL_INDEX_PUBLIC)
		return NULL;
	return err_hint(ERR(m->ch->arena, ERRCODE_OBJECT_IN_USE,
			    "cannot TRUNCATE \"%.*s\" because index \"%.*s\" "
			    "of it is being built",
			    STR_FMT(t->name), STR_FMT(x->name)),
	    "Wait until it is, or drop it.");
}

static struct err *
take_ids(struct moving *m)
{
	const struct cl_catalog *c = m->ch->catalog;

	for (uint32_t i = 0; i < m->list->n; i++) {
		const struct cl_table *t = m->list->tables[i];
		const struct cl_index *x;
		size_t at = 0;

		TRY(gw_place_check(m->ch, t));
		take_id(m, t->id, GW_TABLE_IDS);
		while ((x = cl_index_each(c, t->id, &at))) {
			TRY(check_index(m, t, x));
			take_id(m, x->id, GW_INDEX_IDS(x));
		}
	}
	return NULL;
}

/* A sequence that nobody has drawn from is one under a new id. */
static void
restart_sequences(struct moving *m)
{
	const struct cl_object *o;
	uint32_t cap = 0;
	size_t at = 0;

	while ((o = cl_each(m->ch->catalog, CL_SEQUENCE, &at))) {
		if (!o->u.sequence.table ||
		    !is_listed(m->list, o->u.sequence.table))
			continue;
		take_id(m, o->id, 1);
		m->seqs = arena_more(m->ch->own, m->seqs, m->n_seqs, &cap,
		    sizeof(const struct cl_sequence *));
		m->seqs[m->n_seqs++] = &o->u.sequence;
	}
}

/* ---- what has them, or refers to them ---- */

/* Under its new id, if it has one. */
static void
put(struct moving *m, struct cl_object *o)
{
	uint32_t old = o->id;

	o->id = id_now(m, old);
	if (o->id == old) {
		cl_ddl_replace(m->ch->ddl, o);
		return;
	}
	cl_ddl_drop(m->ch->ddl, o->kind, old);
	cl_ddl_create(m->ch->ddl, o);
}

/* Defaults name the sequences that they draw from by id. */
static bool
renumber_default(struct moving *m, struct cl_column *c)
{
	bool changed = false;

	for (uint32_t k = 0; k < m->n_seqs; k++) {
		uint32_t id = m->seqs[k]->id;

		if (!sql_default_needs(c->default_sql, id))
			continue;
		c->default_sql = sql_default_renumber(
		    m->ch->own, c->default_sql, id, id_now(m, id));
		changed = true;
	}
	return changed;
}

/* This and the next two return whether they changed anything. */
static bool
put_defaults(struct moving *m, struct cl_table *t)
{
	struct cl_column *columns =
	    arena_dup(m->ch->own, t->columns, t->n_columns * sizeof *columns);
	bool changed = false;

	for (uint32_t i = 0; i < t->n_columns; i++)
		changed |= renumber_default(m, &columns[i]);
	t->columns = columns;
	return changed;
}

static bool
renumber_references(struct moving *m, struct cl_stored_sql *s)
{
	struct cl_reference *list = arena_dup(
	    m->ch->own, s->references, s->n_references * sizeof *list);
	bool changed = false;

	for (uint32_t i = 0; i < s->n_references; i++) {
		changed |= id_now(m, list[i].id) != list[i].id;
		list[i].id = id_now(m, list[i].id);
	}
	s->references = list;
	return changed;
}

static bool
renumber_checks(struct moving *m, const struct cl_check **checks, uint32_t n)
{
	struct cl_check *list =
	    arena_dup(m->ch->own, *checks, n * sizeof *list);
	bool changed = false;

	for (uint32_t i = 0; i < n; i++)
		changed |= renumber_references(m, &list[i].condition);
	*checks = list;
	return changed;
}

/* Values and definitions that have a table's row type name it by OID. */
static void
keep_row_type(struct moving *m, struct cl_table *t)
{
	const struct gw_dependencies *all = &m->dependencies;

	for (uint32_t i = gw_dependencies_on(all, t->id);
	     i < all->n && all->items[i].on->id == t->id; i++)
		if (all->items[i].type &&
		    (cl_id_is_temp(t->id) ||
			cl_catalog_cluster(m->ch->catalog)->level >=
			    CL_LEVEL_QUERY))
			t->row_type = cl_table_row_type(t);
}

static void
put_views_and_types(struct moving *m)
{
	const struct cl_object *old;
	size_t at = 0;

	while ((old = cl_each(m->ch->catalog, CL_VIEW, &at))) {
		struct cl_object o = *old;

		if (renumber_references(m, &o.u.view.definition))
			put(m, &o);
	}
	for (at = 0; (old = cl_each(m->ch->catalog, CL_TYPE, &at));) {
		struct cl_object o = *old;
		bool drawn = renumber_default(m, &o.u.type.base);

		if (renumber_checks(m, &o.u.type.checks, o.u.type.n_checks) ||
		    drawn)
			put(m, &o);
	}
}

static void
put_tables(struct moving *m)
{
	const struct cl_object *old;
	size_t at = 0;

	while ((old = cl_each(m->ch->catalog, CL_TABLE, &at))) {
		struct cl_object o = *old;
		bool drawn = m->n_seqs && put_defaults(m, &o.u.table);

		if (id_now(m, o.id) != o.id)
			keep_row_type(m, &o.u.table);
		if (renumber_checks(m, &o.u.table.checks, o.u.table.n_checks) ||
		    drawn || id_now(m, o.id) != o.id)
			put(m, &o);
	}
}

/* There is no row that an index would lack: it is as if made with its table. */
static void
put_indexes(struct moving *m)
{
	const struct cl_index *x;

	for (uint32_t i = 0; i < m->list->n; i++) {
		uint32_t table = m->list->tables[i]->id;
		size_t at = 0;

		while ((x = cl_index_each(m->ch->catalog, table, &at))) {
			struct cl_object o =
			    *cl_find(m->ch->catalog, CL_INDEX, x->id);

			o.u.index.table = id_now(m, table);
			o.u.index.version = 0;
			put(m, &o);
		}
	}
}

static void
put_sequences(struct moving *m)
{
	const struct cl_object *old;
	size_t at = 0;

	while ((old = cl_each(m->ch->catalog, CL_SEQUENCE, &at))) {
		struct cl_object o = *old;
		struct cl_sequence *q = &o.u.sequence;

		if (id_now(m, q->table) == q->table)
			continue;
		q->table = id_now(m, q->table);
		if (id_now(m, o.id) != o.id)
			q->first = q->start;
		put(m, &o);
	}
}

static void
put_foreigns(struct moving *m)
{
	const struct cl_object *old;
	size_t at = 0;

	while ((old = cl_each(m->ch->catalog, CL_FOREIGN, &at))) {
		struct cl_object o = *old;
		struct cl_foreign *f = &o.u.foreign;

		f->table = id_now(m, f->table);
		f->parent = id_now(m, f->parent);
		f->key = id_now(m, f->key);
		f->index = id_now(m, f->index);
		if (f->table != old->u.foreign.table ||
		    f->parent != old->u.foreign.parent)
			put(m, &o);
	}
}

/* ---- the statement ---- */

struct truncation {
	struct gw_truncate what;
	uint32_t *ids; /* the tables' new ones */
	uint32_t n;
};

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct truncation *x = arg;
	struct gw_truncated list;
	struct moving m = {.ch = ch, .list = &list, .ids = map_new(ch->own)};

	TRY(gw_truncate_list(
	    ch->stmt, ch->arena, ch->catalog, &x->what, &list));
	x->what.told = true;
	TRY(take_ids(&m));
	if (x->what.restart)
		restart_sequences(&m);
	m.dependencies = gw_dependencies_of(ch->own, ch->catalog);
	put_tables(&m);
	put_views_and_types(&m);
	put_indexes(&m);
	put_sequences(&m);
	put_foreigns(&m);
	x->ids = NEW_N(ch->arena, uint32_t, list.n + 1);
	x->n = list.n;
	for (uint32_t i = 0; i < list.n; i++)
		x->ids[i] = id_now(&m, list.tables[i]->id);
	return NULL;
}

/* ---- who has not heard of it ---- */

/* A node that has yet to hear of the new tables would take writes to the old
 * ones, and nobody would find them again.  So each group is told, before the
 * statement ends, by a proposal that changes nothing but leaves the tables'
 * schema versions in its log: who leads the group now has to know them, and who
 * leads it later finds that its catalog lacks them (storage/elect.c). */
struct telling {
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct cl_catalog *catalog;
	const struct cl_table **tables; /* that are still there */
	uint32_t n;
};

static struct cl_cond
condition(struct arena *a, enum cl_cond_kind kind, const struct cl_table *t,
    uint32_t slot)
{
	struct buf key;

	buf_init(&key, a);
	if (kind == CL_COND_SCHEMA)
		buf_be32(&key, t->id);
	else
		cl_key_prefix(&key, t->id, (uint16_t)slot);
	return (struct cl_cond){(uint8_t)kind, buf_view(&key),
	    kind == CL_COND_SCHEMA ? t->version : 0};
}

/* No row has an empty key.  That such a one is absent is asked for so that a
 * leader who does not know the table waits for news of it. */
static void
tell_slot(const struct telling *x, const struct cl_table *first, uint32_t slot,
    struct cl_propose *m)
{
	struct cl_cond *conds = NEW_N(x->arena, struct cl_cond, x->n + 1);

	*m = (struct cl_propose){.placement = first->placement,
	    .slot = (uint16_t)slot,
	    .conds = conds};
	conds[m->n_conds++] = condition(x->arena, CL_COND_ABSENT, first, slot);
	for (uint32_t i = 0; i < x->n; i++)
		if (x->tables[i]->placement == first->placement)
			conds[m->n_conds++] = condition(
			    x->arena, CL_COND_SCHEMA, x->tables[i], slot);
}

/* *again: a table was changed meanwhile. */
static struct err *
tell_placement(
    const struct telling *x, const struct cl_table *first, bool *again)
{
	uint32_t n =
	    cl_catalog_placement(x->catalog, first->placement)->n_slots;
	struct gw_proposal *ps = NEW_N(x->arena, struct gw_proposal, n);

	for (uint32_t i = 0; i < n; i++)
		tell_slot(x, first, i, &ps[i].msg);
	gw_propose_run(x->stmt, x->arena, ps, n);
	for (uint32_t i = 0; i < n; i++)
		if (ps[i].err && ps[i].outcome != GW_END_STALE)
			return ps[i].err;
	for (uint32_t i = 0; i < n; i++)
		*again |= ps[i].outcome == GW_END_STALE;
	x->stmt->stale = false;
	return NULL;
}

static bool
is_first_of_placement(const struct telling *x, uint32_t i)
{
	for (uint32_t k = 0; k < i; k++)
		if (x->tables[k]->placement == x->tables[i]->placement)
			return false;
	return true;
}

static struct err *
tell_once(struct telling *x, const uint32_t *ids, uint32_t n, bool *again)
{
	*again = false;
	x->n = 0;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_table *t = cl_catalog_table(x->catalog, ids[i]);

		if (t)
			x->tables[x->n++] = t;
	}
	for (uint32_t i = 0; i < x->n; i++)
		if (is_first_of_placement(x, i))
			TRY(tell_placement(x, x->tables[i], again));
	return NULL;
}

struct err *
gw_tell_groups(
    struct gw_stmt *s, struct arena *a, const uint32_t *ids, uint32_t n)
{
	struct err *e = NULL;
	bool again = true;

	while (again && !e) {
		struct cl_catalog *held =
		    cl_catalog_ref(gw_catalog_now(s->worker->catalog));
		struct telling x = {
		    .stmt = s, .arena = arena_new(a, "news"), .catalog = held};

		cl_catalog_keep(held, x.arena);
		x.tables = NEW_N(x.arena, const struct cl_table *, n + 1);
		e = tell_once(&x, ids, n, &again);
		if (e)
			e = err_copy(a, e);
		arena_free(x.arena);
	}
	return e;
}

struct err *
gw_await_old_writes(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	struct err *e = gw_tell_groups(s, a, &id, 1);

	if (!e || !err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN))
		return e;
	TRY(gw_stmt_check(s, a));
	return gw_stmt_unreached(
	    s, a, "a group did not confirm the new constraint");
}

struct err *
gw_ddl_truncate(struct gw_stmt *s, struct arena *a, const struct gw_truncate *t)
{
	struct truncation x = {.what = *t};
	struct err *e;

	TRY(gw_change_run(s, a, decide, &x));
	if (mutate("truncate_untold"))
		return NULL;
	e = gw_tell_groups(s, a, x.ids, x.n);
	if (!e)
		return NULL;
	return err_hint(
	    err_detail(
		ERR(a, ERRCODE_STATEMENT_COMPLETION_UNKNOWN,
		    "the tables are empty, but not every node could be told"),
		"What others write to them meanwhile may be lost: %s.",
		e->detail ? e->detail : e->message),
	    "Run the statement again.");
}
