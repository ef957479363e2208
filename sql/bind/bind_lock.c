/* FOR UPDATE, FOR SHARE: whose rows a query locks. */
#include "sql/bind/bind_int.h"
#include "sql/bind/large_object.h"
#include "sql/bind/privilege.h"
#include "sql/rewrite/policy.h"

static const enum sql_row_lock locks[] = {
    [SQL_LOCK_KEY_SHARE] = SQL_ROW_KEY_SHARE,
    [SQL_LOCK_SHARE] = SQL_ROW_SHARE,
    [SQL_LOCK_NO_KEY_UPDATE] = SQL_ROW_NO_KEY_UPDATE,
    [SQL_LOCK_UPDATE] = SQL_ROW_UPDATE,
};

/* Rows that are made of several are nobody's to lock. */
static struct err *
check_query(struct sql_bind *b, const struct sql_query *q, const char *name)
{
	const char *with = q->distinct || q->n_distinct_on ? "DISTINCT clause"
			   : q->n_groups || q->n_sets      ? "GROUP BY clause"
			   : q->having                     ? "HAVING clause"
			   : q->grouped ? "aggregate functions"
			   : q->windows ? "window functions"
			   : q->returns_sets
			       ? "set-returning functions in the target list"
			       : NULL;

	if (q->kind != SQL_SELECT_PLAIN)
		with = q->kind == SQL_SELECT_VALUES ? NULL
						    : "UNION/INTERSECT/EXCEPT";
	if (with)
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not allowed with %s", name, with);
	return NULL;
}

static bool
is_below(const struct sql_join_node *j, const struct sql_rel *r)
{
	if (j->kind == SQL_FROM_REL)
		return j->rel == r;
	return is_below(j->left, r) || is_below(j->right, r);
}

/* Whether an outer join may find nothing there. */
static bool
is_nullable(const struct sql_join_node *j, const struct sql_rel *r)
{
	if (j->kind == SQL_FROM_REL)
		return false;
	if (j->kind != SQL_FROM_INNER &&
	    is_below(j->kind == SQL_FROM_FULL ? j : j->right, r))
		return true;
	return is_nullable(j->left, r) || is_nullable(j->right, r);
}

static struct err *
no_rows_of_its_own(
    struct sql_bind *b, const struct sql_rel *r, const char *name, int position)
{
	const char *what = r->cte                       ? "a WITH query"
			   : r->kind == SQL_REL_VIRTUAL ? "a virtual table"
							: "a function";

	return err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "%s cannot be applied to %s", name, what),
	    position);
}

static struct err *lock_all(
    struct sql_bind *b, struct sql_query *q, const struct sql_locking *l);

bool
sql_query_locks(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];

		if (r->lock || (r->query && sql_query_locks(r->query)))
			return true;
	}
	return false;
}

static void
lock_table(struct sql_rel *r, const struct sql_locking *l)
{
	enum sql_row_lock lock = locks[l->strength];
	enum sql_row_wait wait = l->wait == SQL_LOCK_NOWAIT ? SQL_ROW_NOWAIT
				 : l->wait == SQL_LOCK_SKIP ? SQL_ROW_SKIP
							    : SQL_ROW_WAIT;

	r->lock = lock > r->lock ? lock : r->lock;
	r->lock_wait = wait > r->lock_wait ? wait : r->lock_wait;
}

/* Of a subquery all that it reads, but for WITH. `at`: it is named, there. */
static struct err *
lock_rel(struct sql_bind *b, struct sql_query *q, const struct sql_locking *l,
    struct sql_rel *r, const struct sql_name *at)
{
	const char *name = sql_lock_name(l->strength);
	bool table = r->kind == SQL_REL_TABLE;

	if (r->cte || r->of_rule || (!table && r->kind != SQL_REL_QUERY))
		return at ? no_rows_of_its_own(b, r, name, at->position) : NULL;
	/* Every role may read pg_largeobject_metadata. */
	if (table && sql_schema_is_hidden(
			 cl_find(b->env->catalog, CL_SCHEMA, r->table->schema)))
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot lock rows in the catalogs of large objects");
	if (table && r->table->series.window_us)
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not supported for time-series table \"%.*s\"", name,
		    STR_FMT(r->table->name));
	if (table && r->table->query)
		return ERR(b->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot lock rows in materialized view \"%.*s\"",
		    STR_FMT(r->table->name));
	if (r->need)
		r->need->privileges |= CL_UPDATE;
	TRY(sql_secure_locked(b, q, r));
	if (table && !b->locks)
		b->locks = name;
	if (table)
		lock_table(r, l);
	else
		TRY(lock_all(b, r->query, l));
	/* PostgreSQL's planner says this one, and has no position. */
	if (is_nullable(q->from, r) && (table || sql_query_locks(r->query)))
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s cannot be applied to the nullable side of an outer "
		    "join",
		    name);
	return NULL;
}

static struct err *
lock_all(struct sql_bind *b, struct sql_query *q, const struct sql_locking *l)
{
	TRY(check_query(b, q, sql_lock_name(l->strength)));
	for (uint32_t i = 0; i < q->n_rels; i++)
		TRY(lock_rel(b, q, l, q->rels[i], NULL));
	return NULL;
}

static struct err *
lock_named(struct sql_bind *b, struct sql_query *q, const struct sql_locking *l,
    const struct sql_name *of)
{
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (strcmp(q->rels[i]->name, of->name) == 0)
			return lock_rel(b, q, l, q->rels[i], of);
	return err_at(ERR(b->arena, ERRCODE_UNDEFINED_TABLE,
			  "relation \"%s\" in %s clause not found in FROM "
			  "clause",
			  of->name, sql_lock_name(l->strength)),
	    of->position);
}

struct err *
sql_bind_locking(
    struct sql_bind *b, const struct sql_select *s, struct sql_query *q)
{
	for (uint32_t i = 0; i < s->n_locking; i++) {
		const struct sql_locking *l = &s->locking[i];

		q->locking = true;
		if (!l->of.n)
			TRY(lock_all(b, q, l));
		else
			TRY(check_query(b, q, sql_lock_name(l->strength)));
		for (uint32_t k = 0; k < l->of.n; k++)
			TRY(lock_named(b, q, l, &l->of.items[k]));
	}
	return NULL;
}

/* ---- places ---- */

static void
note_rel(struct sql_bind *b, const struct sql_rel *r, struct sql_out *base)
{
	for (uint32_t k = 0; k < r->n_used; k++) {
		const struct sql_rel_col *c = &r->cols[r->used[k]];

		base[c->pos - 1].expr =
		    ex_column(b->arena, c->pos - 1, c->type, c->typmod);
	}
	if (r->mark.pos)
		base[r->mark.pos - 1].expr =
		    ex_column(b->arena, r->mark.pos - 1, EX_BOOL, -1);
	if (!r->lock)
		return;
	base[r->lock_pos].expr = ex_column(b->arena, r->lock_pos, EX_BYTEA, -1);
	base[r->lock_pos + 1].expr =
	    ex_column(b->arena, r->lock_pos + 1, EX_INT8, -1);
}

void
sql_lock_places(struct sql_bind *b, struct sql_query *q)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < q->n_rels; i++)
		n += q->rels[i]->lock != SQL_ROW_FREE;
	if (n == 0)
		return;
	q->n_locked = n;
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lock) {
			q->rels[i]->lock_pos = q->width;
			q->width += 2;
		}
	q->outs = arena_grow(b->arena, q->outs, q->n_outs * sizeof *q->outs,
	    (q->n_outs + q->width) * sizeof *q->outs);
	for (uint32_t i = 0; i < q->n_rels; i++)
		note_rel(b, q->rels[i], &q->outs[q->n_outs]);
	q->n_outs += q->width;
}
