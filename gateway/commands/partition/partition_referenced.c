/* Keeps the foreign keys that refer to a partitioned table valid while its
 * partitions change (doc/internals/foreign-keys.md). */
#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/schema/pending.h"
#include "sql/constraint/foreign_route.h"

#define KEYS_MAX 1024u /* in one batch */

struct referencing {
	uint32_t parent;
	uint32_t *tables, n, cap;
};

/* A writer with an older catalog would still find parents in the partition. */
static struct err *
hold_referencing(struct gw_change *ch, void *arg)
{
	struct referencing *x = arg;
	const struct cl_foreign *f;

	x->n = 0;
	for (size_t at = 0;
	     (f = cl_foreign_to_rows(ch->catalog, x->parent, &at));) {
		struct cl_object o = *cl_find(ch->catalog, CL_TABLE, f->table);

		o.u.table.version++;
		cl_ddl_replace(ch->ddl, &o);
		x->tables = arena_more(
		    ch->arena, x->tables, x->n, &x->cap, sizeof o.id);
		x->tables[x->n++] = o.id;
	}
	ch->nothing = !x->n || mutate("referencing_unheld");
	return NULL;
}

/* A search for the children of all keys of one partition. */
struct search {
	struct gw_portal *p;
	const struct sql_foreign *top,
	    *k; /* to the table, and to the partition */
	const struct cl_table *detached;
	struct sql_source *src;
	struct arena *batch;
};

static struct err *
still_referenced(const struct search *s, const struct sql_row *child)
{
	const struct sql_foreign *k = s->k;
	struct str name =
	    sql_foreign_derived_name(s->batch, s->top, s->detached);
	struct err *e = ERR(s->batch, ERRCODE_FOREIGN_KEY_VIOLATION,
	    "removing partition \"%.*s\" violates foreign key constraint "
	    "\"%.*s\"",
	    STR_FMT(s->detached->name), STR_FMT(name));
	struct val vals[CL_KEY_COLUMNS_MAX];

	for (uint32_t i = 0; i < k->f->n_columns; i++)
		vals[i] = child->vals[k->at[i]];
	return err_detail(e, "%s",
	    sql_referenced_error(s->batch, &s->p->env, k, vals)->detail);
}

static struct err *
check_keys(const struct search *s, const struct str *keys, uint32_t n)
{
	struct sql_children_req req = {.keys = keys};

	for (; n; n -= req.n_keys, req.keys += req.n_keys) {
		struct sql_children *c = NULL;
		struct sql_row child;
		bool found = false;
		struct err *e;

		req.n_keys = sql_children_most(req.keys, n);
		e = sql_children_open(s->k, s->src, s->batch, &req, &c);
		if (!e)
			e = sql_children_next(c, s->batch, &child, &found);
		if (!e && found)
			e = still_referenced(s, &child);
		sql_children_close(c);
		TRY(e);
	}
	return NULL;
}

static struct err *
check_scan(const struct search *s, struct sql_scan *scan)
{
	for (bool more = true; more;) {
		struct str *keys;
		uint32_t n = 0;

		arena_reset(s->batch);
		keys = NEW_N(s->batch, struct str, KEYS_MAX);
		while (more && n < KEYS_MAX) {
			struct sql_row row;

			TRY(s->src->ops->scan_next(
			    scan, s->batch, &row, &more));
			if (more)
				keys[n++] = arena_str(s->batch, row.key);
		}
		TRY(check_keys(s, keys, n));
		TRY(gw_stmt_breathe(&s->p->stmt, s->batch));
	}
	return NULL;
}

/* The role needs no privilege on the referencing table. */
static struct err *
check_unreferenced(struct search s)
{
	struct gw_portal *p = s.p;
	struct arena *a = arena_new(p->arena, "referenced keys");
	const struct sql_scan_req all = {.table = s.k->key};
	const struct gw_stmt before = p->stmt;
	struct sql_scan *scan;
	struct err *e;

	s.batch = arena_new(a, "batch");
	p->stmt.as_role = 0;
	p->stmt.consistency = CL_QUORUM;
	s.src = gw_stmt_source(&p->stmt, p->arena, &p->env);
	e = s.src->ops->scan_open(s.src, a, &all, &scan);
	if (!e) {
		e = check_scan(&s, scan);
		s.src->ops->scan_close(scan);
	}
	p->stmt.as_role = before.as_role;
	p->stmt.consistency = before.consistency;
	e = e ? err_copy(p->arena, e) : NULL;
	arena_free(a);
	return e;
}

struct err *
gw_referenced_detach(struct gw_portal *p, const struct cl_table *parent,
    const struct cl_catalog *before, const struct cl_table *t)
{
	struct referencing x = {.parent = parent->id};
	const struct cl_table **all;
	const struct cl_foreign *f;
	uint32_t n;

	if (!cl_foreign_to_rows(before, parent->id, &(size_t){0}))
		return NULL;
	TRY(gw_change_run(&p->stmt, p->arena, hold_referencing, &x));
	if (!cl_id_is_temp(t->id))
		TRY(gw_await_writes_of(&p->stmt, p->arena, x.tables, x.n));
	all = sql_part_tables(p->arena, before, t, &n);
	for (size_t at = 0;
	     !mutate("referenced_detach_unchecked") &&
	     (f = cl_foreign_to_rows(before, parent->id, &at));) {
		const struct sql_foreign *part;
		struct sql_foreign *k;

		if (f->unenforced)
			continue;
		TRY(sql_foreign_open(p->arena, p->env.ex, before, f, &k));
		for (uint32_t i = 0; !k->child->partitioning.strategy && i < n;
		     i++) {
			TRY(sql_foreign_in_partition(k, all[i], &part));
			TRY(check_unreferenced(
			    (struct search){p, k, part, .detached = t}));
		}
	}
	return NULL;
}

static bool
has_column(const struct sql_foreign *k, struct str name)
{
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		if (str_eq(k->parent->columns[k->ref_at[i]].name, name) ||
		    str_eq(k->child->columns[k->at[i]].name, name))
			return true;
	return false;
}

struct err *
gw_referenced_validate(struct gw_portal *p, uint32_t oid, struct str column)
{
	const struct cl_table *top, **all;
	const struct cl_foreign *f;
	uint32_t n;

	TRY(gw_partition_refresh(p, oid, &top));
	all = sql_part_tables(p->arena, p->env.catalog, top, &n);
	for (uint32_t i = 0; i < n; i++)
		for (size_t at = 0;
		     (f = cl_foreign_to(p->env.catalog, all[i]->id, &at));) {
			struct gw_validate v = {f->id, f->name, &p->env};
			struct sql_foreign *k;

			TRY(sql_foreign_open_in(p->arena, &p->env, f, &k));
			if (k->routes && f->validated && has_column(k, column))
				TRY(gw_ddl_alter_table(&p->stmt, p->arena,
				    f->table,
				    &(struct gw_alteration){
					&gw_alter_validate, &v},
				    1));
		}
	return NULL;
}
