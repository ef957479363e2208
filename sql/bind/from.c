/* Binds FROM: the list, and its tables and subqueries. */
#include "sql/bind/bind_int.h"
#include "sql/bind/collate.h"
#include "sql/bind/column_use.h"
#include "sql/bind/from_sample.h"
#include "sql/bind/large_object.h"
#include "sql/bind/locale.h"
#include "sql/bind/privilege.h"
#include "sql/bind/stored.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/view.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/policy.h"
#include "sql/rewrite/target.h"

/* ---- relations ---- */

static struct sql_rel_col
column_of(struct sql_bind *b, const struct cl_column *c)
{
	return (struct sql_rel_col){
	    .name = arena_cstr(b->arena, c->name),
	    .type = c->type == EX_UNKNOWN ? EX_TEXT : c->type,
	    .typmod = c->typmod,
	    .domain = c->domain,
	    .collation = sql_column_collation(c),
	    .id = c->id,
	    /* What nobody wrote compares with anything, too. */
	    .mixed = c->flags & CL_COL_MIXED || c->type == EX_UNKNOWN,
	    .virtual = c->is_virtual ? c : NULL,
	};
}

/* Stored SQL cannot name the columns that its table has gained since, but they
 * are part of the whole row. */
static void
add_later_columns(struct sql_bind *b, struct sql_rel *r)
{
	const struct cl_table *now =
	    cl_catalog_table(b->env->catalog, r->table->id);
	/* A write through a view treats the view below it as a table. */
	const struct cl_object *view =
	    now ? NULL : cl_find(b->env->catalog, CL_VIEW, r->table->id);

	if (view)
		now = sql_view_as_table(b->arena, &view->u.view);
	for (uint32_t i = 0; now && i < r->table->n_columns; i++) {
		const struct cl_column *seen = &r->table->columns[i];
		const struct cl_column *c = cl_table_column_id(now, seen->id);

		if (seen->flags & CL_COL_HIDDEN && c && sql_column_visible(c)) {
			r->cols[r->n_cols++] = column_of(b, c);
			r->n_later++;
		}
	}
}

struct sql_rel *
sql_rel_table(struct sql_bind *b, const struct cl_table *t, const char *alias)
{
	struct sql_rel *r = NEW(b->arena, struct sql_rel);
	const struct cl_object *schema =
	    cl_find(b->env->catalog, CL_SCHEMA, t->schema);

	r->kind = SQL_REL_TABLE;
	r->table = t;
	if (!t->open && t->id)
		r->row_type =
		    EX_USER_TYPE(EX_KIND_TABLE_ROW, cl_table_row_type(t));
	r->aliased = alias != NULL;
	r->name = alias ? alias : arena_cstr(b->arena, t->name);
	if (!alias && schema)
		r->schema = arena_cstr(b->arena, schema->u.schema.name);
	r->cols = NEW_N(b->arena, struct sql_rel_col, t->n_columns + 1);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		if (!sql_column_visible(c))
			continue;
		r->cols[r->n_cols++] = column_of(b, c);
	}
	if (b->env->stored && r->row_type)
		add_later_columns(b, r);
	return r;
}

static struct sql_rel *
rel_virtual(struct sql_bind *b, const struct sql_virtual *v, const char *alias)
{
	struct sql_rel *r = NEW(b->arena, struct sql_rel);

	r->kind = SQL_REL_VIRTUAL;
	r->virtual = v;
	r->aliased = alias != NULL;
	r->name = alias ? alias : v->name;
	r->schema = alias ? NULL : v->schema;
	r->n_cols = v->n_columns;
	r->cols = NEW_N(b->arena, struct sql_rel_col, v->n_columns + 1);
	for (uint32_t i = 0; i < v->n_columns; i++)
		r->cols[i] = (struct sql_rel_col){.name = v->columns[i].name,
		    .type = v->columns[i].type,
		    .typmod = -1,
		    .id = i};
	return r;
}

struct sql_rel_col
sql_column_like(const char *name, const struct expr *e, uint32_t index)
{
	return (struct sql_rel_col){.name = name,
	    .type = e->type,
	    .typmod = e->typmod,
	    .shape = e->shape,
	    .collation = sql_implicit_collation(e->collation),
	    .domain = e->domain,
	    .id = index};
}

struct sql_rel *
sql_rel_query(struct sql_bind *b, struct sql_query *q, const char *name)
{
	struct sql_rel *r = NEW(b->arena, struct sql_rel);

	r->kind = SQL_REL_QUERY;
	r->query = q;
	r->name = name;
	r->aliased = true;
	r->cols = NEW_N(b->arena, struct sql_rel_col, q->n_visible + 1);
	r->n_cols = q->n_visible;
	for (uint32_t i = 0; i < q->n_visible; i++)
		r->cols[i] =
		    sql_column_like(q->outs[i].name, q->outs[i].expr, i);
	return r;
}

void
sql_rel_append(struct sql_bind *b, struct sql_query *q, struct sql_rel *r)
{
	struct sql_rel **more =
	    NEW_N(b->arena, struct sql_rel *, q->n_rels + 1);

	ASSERT(q->n_rels < SQL_RELS_MAX);
	if (q->n_rels)
		memcpy(more, q->rels, q->n_rels * sizeof *more);
	more[q->n_rels++] = r;
	q->rels = more;
}

static struct err *
add_named(
    struct sql_bind *b, struct sql_query *q, struct sql_rel *r, int position)
{
	if (q->n_rels == SQL_RELS_MAX)
		return err_at(ERR(b->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				  "too many tables in one query (limit %d)",
				  SQL_RELS_MAX),
		    position);
	sql_rel_append(b, q, r);
	sql_item_of_rel(b, q);
	return NULL;
}

/* Tables of one name in different schemas may both stand without an alias. */
static bool
names_clash(const struct sql_item *x, const struct sql_item *y)
{
	if (!x->name || !y->name || x->renamed || y->renamed ||
	    strcmp(x->name, y->name) != 0)
		return false;
	return !x->rel || !y->rel || !x->rel->schema || !y->rel->schema ||
	       strcmp(x->rel->schema, y->rel->schema) == 0;
}

struct err *
sql_check_item_names(struct sql_bind *b, const struct sql_query *q,
    uint32_t first, uint32_t middle)
{
	for (uint32_t i = first; i < middle; i++)
		for (uint32_t k = middle; k < q->items.n; k++)
			if (names_clash(q->items.list[i], q->items.list[k]))
				return ERR(b->arena, ERRCODE_DUPLICATE_ALIAS,
				    "table name \"%s\" specified more than "
				    "once",
				    q->items.list[k]->name);
	return NULL;
}

static struct err *
sql_rel_add(
    struct sql_bind *b, struct sql_query *q, struct sql_rel *r, int position)
{
	TRY(add_named(b, q, r, position));
	return sql_check_item_names(b, q, 0, q->items.n - 1);
}

struct sql_join_node *
sql_leaf_of(struct sql_bind *b, struct sql_rel *r)
{
	struct sql_join_node *leaf = NEW(b->arena, struct sql_join_node);

	leaf->kind = SQL_FROM_REL;
	leaf->rel = r;
	return leaf;
}

void
sql_from_append(
    struct sql_bind *b, struct sql_query *q, struct sql_join_node *item)
{
	const struct sql_join_node join = {
	    .kind = SQL_FROM_INNER, .left = q->from, .right = item};

	q->from = q->from ? arena_dup(b->arena, &join, sizeof join) : item;
}

struct err *
sql_wrap_query(struct sql_bind *b, struct sql_query **wrapped)
{
	struct sql_query *inner = *wrapped,
			 *q = NEW(b->arena, struct sql_query);
	struct sql_rel *r = sql_rel_query(b, inner, "*SELECT*");

	q->kind = SQL_SELECT_PLAIN;
	sql_rel_append(b, q, r);
	q->from = sql_leaf_of(b, r);
	q->n_outs = q->n_visible = r->n_cols;
	q->outs = NEW_N(b->arena, struct sql_out, r->n_cols + 1);
	for (uint32_t i = 0; i < r->n_cols; i++)
		q->outs[i] =
		    (struct sql_out){.expr = sql_rel_expr(b, q, r, i,
					 sql_leftmost(inner->outs[i].expr)),
			.name = r->cols[i].name,
			.position = inner->outs[i].position};
	*wrapped = q;
	return sql_query_bound(b, q);
}

/* ---- items ---- */

static struct err *
bind_subquery(struct sql_bind *b, struct sql_scope *s, const struct sql_from *f,
    struct sql_rel **out)
{
	/* In a rule's action, OLD and NEW are in sight without LATERAL. */
	const bool lateral = f->lateral || s->query->n_rule_items;
	struct sql_ectx place = {
	    .scope = s, .clause = "FROM clause of their own query level"};
	struct sql_scope view = {.outer = s->outer,
	    .query = s->query,
	    .hidden = !lateral,
	    .lateral = true};
	struct sql_query *q;

	if (lateral)
		view.exit = sql_boundary_open(b, &place);
	TRY(sql_bind_select(b, &view, f->u.subquery, &q));
	if (f->one_column && q->n_visible != 1)
		return err_at(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
				  "subquery must return only one column"),
		    f->position);
	*out = sql_rel_query(b, q, "unnamed_subquery");
	if (!lateral)
		return NULL;
	sql_boundary_close(b);
	if (view.exit->n_captures)
		(*out)->lateral = view.exit;
	return NULL;
}

void
sql_note_read_table(struct sql_bind *b, struct sql_rel *r)
{
	if (!b->nest.found.tables)
		b->nest.found.tables = map_new(b->arena);
	map_put(b->nest.found.tables, MAP_KEY(&r->table->id), r);
}

static struct err *
bind_table(struct sql_bind *b, const struct sql_from *f, struct sql_rel **out)
{
	const struct sql_name *name = &f->u.table.name;
	const struct sql_virtual *v;
	const struct cl_table *t;

	TRY(sql_find_cte(b, name, out));
	if (*out)
		return NULL;
	v = sql_find_virtual(b->arena, b->env, name);
	if (name->catalog &&
	    !str_eq(b->env->ex->database, str_c(name->catalog)))
		v = NULL;
	if (v && v->restricted)
		sql_bind_need(b, CL_VIEW, 0, 0)->system = v;
	if (v && (v->query || sql_lo_query(b->env, v->oid)))
		return sql_bind_system_view(b, v, out);
	if (v) {
		*out = rel_virtual(b, v, f->alias.name);
		return NULL;
	}
	TRY(sql_bind_view(b, name, out));
	if (*out)
		return NULL;
	TRY(sql_find_table(b->arena, b->env, name, &t));
	*out = sql_rel_table(b, t, f->alias.name);
	(*out)->need = sql_bind_need(b, CL_TABLE, t->id, CL_SELECT);
	(*out)->in_from = true;
	sql_note_read_table(b, *out);
	return NULL;
}

/* FROM t AS a (x, y). */
static struct err *
apply_alias(
    struct sql_bind *b, struct sql_rel *r, const struct sql_alias *written)
{
	const struct sql_alias left = sql_remaining_alias(b, r, *written),
			       *al = &left;
	/* Earlier releases would shift the aliases if a column were dropped. */
	const bool depends =
	    al->n_columns && b->env->stored && b->env->stored->uses &&
	    !cl_has_level(b->env->catalog, CL_FEATURE_BOUND_DEFINITIONS);

	if (al->name)
		r->name = al->name;
	if (al->n_columns > r->n_cols)
		return ERR(b->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
		    "table \"%s\" has %u columns available but %u columns "
		    "specified",
		    r->name, r->n_cols, al->n_columns);
	for (uint32_t i = 0; i < al->n_columns; i++) {
		r->cols[i].name = al->columns[i];
		if (depends)
			sql_note_rel_column(b->env, r, i);
	}
	return NULL;
}

struct err *
sql_bind_from_item(struct sql_bind *b, struct sql_scope *s,
    const struct sql_from *f, struct sql_join_node **out)
{
	struct sql_rel *r;

	switch (f->kind) {
	case SQL_FROM_TABLE:
		TRY(bind_table(b, f, &r));
		r->schema =
		    sql_stored_schema(b->env, &f->u.table.name, r->schema);
		TRY(sql_secure_rel(b, s->query, r));
		break;
	case SQL_FROM_SUBQUERY:
		TRY(bind_subquery(b, s, f, &r));
		break;
	case SQL_FROM_FUNCTION:
		TRY(sql_bind_from_function(b, s, f, &r));
		break;
	default:
		return sql_bind_join(b, s, f, out);
	}
	if (f->kind == SQL_FROM_TABLE && !f->u.table.only)
		TRY(sql_part_expand(b, r));
	TRY(apply_alias(b, r, &f->alias));
	*out = sql_leaf_of(b, r);
	TRY(add_named(b, s->query, r, f->position));
	if (f->kind == SQL_FROM_SUBQUERY && !f->alias.name)
		s->query->items.list[s->query->items.n - 1]->renamed = true;
	return f->kind == SQL_FROM_TABLE && f->u.table.sample
		   ? sql_bind_sample(b, s, f, r)
		   : NULL;
}

struct err *
sql_bind_from(struct sql_bind *b, struct sql_scope *s,
    struct sql_from *const *from, uint32_t n)
{
	struct sql_query *q = s->query;
	uint32_t n_targets = q->items.n;

	/* FROM may not read the target of UPDATE or DELETE. */
	for (uint32_t i = 0; i < n_targets; i++)
		q->items.list[i]->no_lateral = !q->items.list[i]->of_rule;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t middle = q->items.n;
		struct sql_join_node *item;

		TRY(sql_bind_from_item(b, s, from[i], &item));
		TRY(sql_check_item_names(b, q, 0, middle));
		sql_from_append(b, q, item);
	}
	return NULL;
}

struct err *
sql_query_of_table(struct sql_bind *b, const struct cl_table *t,
    const char *alias, struct sql_query **out)
{
	struct sql_query *q = NEW(b->arena, struct sql_query);
	struct sql_rel *r = sql_rel_table(b, t, alias);
	uint32_t k = 0;

	q->kind = SQL_SELECT_PLAIN;
	q->width = t->n_columns;
	r->unstored = true;
	TRY(sql_rel_add(b, q, r, 0));
	r->used = NEW_N(b->arena, uint32_t, r->n_cols + 1);
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i])) {
			r->used[k] = k;
			r->cols[k++].pos = i + 1;
		}
	r->n_used = r->used_cap = k;
	q->from = NEW(b->arena, struct sql_join_node);
	q->from->kind = SQL_FROM_REL;
	q->from->rel = r;
	*out = q;
	return NULL;
}
