/* Names of columns and relations. */
#include "cluster/feature.h"
#include "expr/scalar/system_types.h"
#include "sql/bind/column_use.h"
#include "sql/bind/extension.h"
#include "sql/bind/locale.h"
#include "sql/bind/privilege.h"
#include "sql/bind/routine.h"
#include "sql/bind/row_sides.h"
#include "sql/bind/stored.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/system_column.h"
#include "sql/bind/trace.h"
#include "sql/bind/virtual_column.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/value_types.h"
#include "sql/routine/resolve.h"

bool
sql_can_sort(uint32_t type)
{
	const struct ex_type *t = ex_type(type);

	return type == EX_UNKNOWN || (t && t->cmp);
}

struct err *
sql_unsupported_at(struct arena *a, int position, const char *features)
{
	return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "%s are not supported", features),
	    position);
}

/* The position of column `col` of r in the base row. */
static uint32_t
rel_use(
    struct sql_bind *b, struct sql_query *q, struct sql_rel *r, uint32_t col)
{
	struct sql_rel_col *c = &r->cols[col];

	if (!r->table || !cl_is_system_column(c->id))
		sql_note_rel_column(b->env, r, col);
	if (c->pos)
		return c->pos - 1;
	r->used = arena_more(
	    b->arena, r->used, r->n_used, &r->used_cap, sizeof *r->used);
	r->used[r->n_used++] = col;
	c->pos = ++q->width;
	return c->pos - 1;
}

struct expr *
sql_rel_expr(struct sql_bind *b, struct sql_query *q, struct sql_rel *r,
    uint32_t col, int position)
{
	const bool is_virtual = r->table && r->cols[col].virtual;
	struct expr *e = is_virtual
			     ? sql_virtual_column_expr(b, q, r, col)
			     : ex_column(b->arena, rel_use(b, q, r, col),
				   r->cols[col].type, r->cols[col].typmod);

	if (is_virtual)
		sql_note_rel_column(b->env, r, col);
	/* A view's columns have ids from 1, and a query's from 0. */
	sql_need_column(r->need, r->cols[col].id + !r->table, CL_SELECT);
	if (r->kind == SQL_REL_VIRTUAL && r->virtual->secret &&
	    !strcmp(r->virtual->columns[col].name, r->virtual->secret))
		sql_bind_need(b, CL_VIEW, 0, 0)->system = r->virtual;
	e->shape = r->cols[col].shape;
	e->collation =
	    sql_type_collation(b->env, e->type, r->cols[col].collation);
	e->domain = r->cols[col].domain;
	e->position = position;
	return e;
}

bool
sql_query_column(const struct sql_query *q, uint32_t pos,
    const struct sql_rel **rel, const struct sql_rel_col **col)
{
	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];

		for (uint32_t k = 0; k <= r->n_cols; k++) {
			const struct sql_rel_col *c =
			    k < r->n_cols ? &r->cols[k] : &r->mark;

			if (c->pos != pos + 1)
				continue;
			*rel = r;
			*col = c;
			return true;
		}
	}
	return false;
}

bool
sql_is_mixed(const struct sql_query *q, const struct expr *e)
{
	const struct sql_rel_col *col;
	const struct sql_rel *r;

	return e->node == EX_COLUMN &&
	       sql_query_column(q, e->u.col, &r, &col) && col->mixed;
}

/* ---- items ---- */

void
sql_item_add(struct sql_bind *b, struct sql_query *q, struct sql_item *it)
{
	struct sql_items *items = &q->items;

	items->list = arena_more(
	    b->arena, items->list, items->n, &items->cap, sizeof *items->list);
	items->list[items->n++] = it;
}

struct sql_item *
sql_item_of_rel(struct sql_bind *b, struct sql_query *q)
{
	struct sql_rel *r = q->rels[q->n_rels - 1];
	struct sql_item *it = NEW(b->arena, struct sql_item);

	*it = (struct sql_item){.name = r->name,
	    .rel = r,
	    .cols = NEW_N(b->arena, struct sql_item_col, r->n_cols + 1),
	    .n_cols = r->n_cols - r->n_later,
	    .first_rel = q->n_rels - 1,
	    .n_rels = 1};
	for (uint32_t i = 0; i < r->n_cols; i++)
		it->cols[i] =
		    (struct sql_item_col){r->cols[i].name, r, i, NULL};
	sql_item_add(b, q, it);
	return it;
}

struct expr *
sql_item_expr(struct sql_bind *b, struct sql_query *q,
    const struct sql_item_col *col, int position)
{
	struct expr *e;

	if (!col->merged)
		return sql_rel_expr(b, q, col->rel, col->col, position);
	if (col->rel)
		sql_need_column(col->rel->need, col->col + 1, CL_SELECT);
	e = arena_dup(b->arena, col->merged, sizeof *e);
	e->position = position;
	return e;
}

/* The columns of SEARCH and CYCLE are no part of `*` in the recursive term. */
static bool
in_star(const struct sql_item_col *col)
{
	return !col->rel || col->rel->kind != SQL_REL_WORKING ||
	       col->col < col->rel->with->n_shown;
}

static bool
is_open_table(const struct sql_rel *r)
{
	return r->kind == SQL_REL_TABLE && r->table->open;
}

static bool
has_open_table(const struct sql_query *q, const struct sql_item *it)
{
	for (uint32_t i = 0; i < it->n_rels; i++)
		if (is_open_table(q->rels[it->first_rel + i]))
			return true;
	return false;
}

/* ---- lookup ---- */

/* What a name stands for. */
struct found {
	const struct sql_scope *scope;
	const struct sql_item *item;
	const struct sql_item_col *col;
};

static struct err *
check_lateral(struct arena *a, const struct found *f, int position)
{
	struct err *e;

	if (!f->item || !f->scope->lateral || !f->item->no_lateral)
		return NULL;
	e = ERR(a, ERRCODE_INVALID_COLUMN_REFERENCE,
	    "invalid reference to FROM-clause entry for table \"%s\"",
	    f->item->name ? f->item->name : "unnamed_join");
	return err_at(err_detail(e, "The combining JOIN type must be INNER or "
				    "LEFT for a LATERAL reference."),
	    position);
}

/* Sets f->col if the item has the column; 42702 if f->col is set already. */
static struct err *
find_in_item(struct arena *a, const struct sql_item *it, const char *name,
    int position, struct found *f)
{
	for (uint32_t k = 0; k < it->n_cols; k++) {
		if (strcmp(it->cols[k].name, name) != 0)
			continue;
		if (f->col)
			return err_at(
			    ERR(a, ERRCODE_AMBIGUOUS_COLUMN,
				"column reference \"%s\" is ambiguous", name),
			    position);
		f->item = it;
		f->col = &it->cols[k];
	}
	return NULL;
}

/* Finds an unqualified column. *open: an open table is in sight. */
static struct err *
find_column(struct sql_ectx *c, const char *name, int position, struct found *f,
    bool *open)
{
	for (const struct sql_scope *s = c->scope; s && !f->col; s = s->outer) {
		const struct sql_items *items = &s->query->items;

		f->scope = s;
		for (uint32_t i = s->first; !s->hidden && i < items->n; i++) {
			const struct sql_item *it = items->list[i];

			if (it->covered)
				continue;
			*open = *open || has_open_table(s->query, it);
			TRY(find_in_item(c->b->arena, it, name, position, f));
		}
	}
	return check_lateral(c->b->arena, f, position);
}

static bool
item_is(const struct sql_item *it, const char *schema, const char *name)
{
	if (!it->name || it->renamed || strcmp(it->name, name) != 0 ||
	    (it->side && schema))
		return false;
	return !schema || (it->rel && it->rel->schema &&
			      strcmp(it->rel->schema, schema) == 0);
}

static struct err *
search_item(struct sql_ectx *c, const char *schema, const char *name,
    int position, struct found *f)
{
	for (const struct sql_scope *s = c->scope; s && !f->item;
	     s = s->outer) {
		const struct sql_items *items = &s->query->items;

		f->scope = s;
		for (uint32_t i = s->first; !s->hidden && i < items->n; i++) {
			if (!item_is(items->list[i], schema, name))
				continue;
			if (f->item)
				return err_at(
				    ERR(c->b->arena, ERRCODE_AMBIGUOUS_ALIAS,
					"table reference \"%s\" is ambiguous",
					name),
				    position);
			f->item = items->list[i];
		}
	}
	return NULL;
}

/* In stored SQL, the relation may have moved to another schema since, or its
 * schema may have another name. */
static struct err *
find_item(struct sql_ectx *c, const char *schema, const char *name,
    int position, struct found *f)
{
	const struct sql_stored_names *stored = c->b->env->stored;

	TRY(search_item(c, schema, name, position, f));
	if (!f->item && schema && stored && !stored->recording)
		TRY(search_item(c, "", name, position, f));
	if (!f->item && schema && stored && !stored->recording)
		TRY(search_item(c, NULL, name, position, f));
	return check_lateral(c->b->arena, f, position);
}

bool
sql_scope_has(const struct sql_scope *s, const char *name)
{
	for (uint32_t i = 0; i < s->query->items.n; i++) {
		const struct sql_item *it = s->query->items.list[i];

		for (uint32_t k = 0; !it->covered && k < it->n_cols; k++)
			if (strcmp(it->cols[k].name, name) == 0)
				return true;
	}
	return false;
}

/* ---- references ---- */

static struct err *
no_columns(struct sql_ectx *c, int position)
{
	return err_at(
	    ERR(c->b->arena, c->no_columns_state, "%s", c->no_columns),
	    position);
}

/* Makes e, which is over the base row of f's scope, readable at c. */
static struct err *
bring_in(struct sql_ectx *c, const struct found *f, struct expr *e,
    struct expr **out)
{
	const struct sql_scope *s = f->scope;

	TRY(sql_mark_row_side(c->b, f->item, &e));
	if (s == c->scope && c->no_columns)
		return no_columns(c, e->position);
	*out = s == c->scope ? e : sql_capture(c->b, s->exit, e);
	return NULL;
}

static struct err *
found_column(
    struct sql_ectx *c, const struct found *f, int position, struct expr **out)
{
	sql_trace_column(c->b, position, f->scope->query, f->item, f->col);
	sql_note_named_column(c->b->env, f->col);
	return bring_in(
	    c, f, sql_item_expr(c->b, f->scope->query, f->col, position), out);
}

/* What an open table says of a column it never saw: a NULL that takes its type
 * from what it meets. */
static struct expr *
unseen(struct arena *a, int position)
{
	struct expr *e = ex_const(a, val_null(EX_UNKNOWN));

	e->position = position;
	return e;
}

/* Returns a condition that is true where the item has a row. */
struct expr *
sql_item_has_row(
    struct sql_bind *b, struct sql_query *q, const struct sql_item *it)
{
	struct expr **marks = NEW_N(b->arena, struct expr *, it->n_rels);

	for (uint32_t i = 0; i < it->n_rels; i++) {
		struct sql_rel_col *mark = &q->rels[it->first_rel + i]->mark;

		if (!mark->pos)
			*mark = (struct sql_rel_col){.name = "*",
			    .type = EX_BOOL,
			    .typmod = -1,
			    .pos = ++q->width};
		marks[i] = ex_column(b->arena, mark->pos - 1, EX_BOOL, -1);
	}
	return it->n_rels == 1
		   ? marks[0]
		   : ex_op(b->arena, EX_OR, EX_BOOL, marks, it->n_rels);
}

/* The whole row of a function that returns single values is that value. */
static bool
is_scalar_function(const struct sql_rel *r)
{
	return r && r->kind == SQL_REL_FUNCTION && r->n_cols == 1 &&
	       !r->calls[0].shape;
}

/* A view may see fewer columns than the row type has by now. */
static uint32_t
row_type_of(struct sql_bind *b, const struct sql_item *it, uint32_t n)
{
	uint32_t type = sql_rel_row_type(it->rel);
	struct ex_user_type t;

	if (ex_user_type(b->arena, type, &t) && t.shape.n == n)
		return type;
	return EX_RECORD;
}

/* A row of a named type follows that type, and so depends on no column. */
static struct expr *
row_field(struct sql_bind *b, const struct found *f, uint32_t i, bool named,
    int position)
{
	struct sql_stored_names *s = named ? b->env->stored : NULL;
	struct sql_column_uses *uses = s ? s->uses : NULL;
	struct expr *e;

	if (uses)
		s->uses = NULL;
	e = sql_item_expr(b, f->scope->query, &f->item->cols[i], position);
	if (uses)
		s->uses = uses;
	return e;
}

static struct err *
whole_row(
    struct sql_ectx *c, const struct found *f, int position, struct expr **out)
{
	struct sql_bind *b = c->b;
	const struct sql_item *it = f->item;
	struct sql_query *q = f->scope->query;
	uint32_t n = it->n_cols + (it->rel ? it->rel->n_later : 0);
	struct expr **fields = NEW_N(b->arena, struct expr *, n + 1);
	const char **names = NEW_N(b->arena, const char *, n + 1);
	struct expr **args = NEW_N(b->arena, struct expr *, 2), *row;
	uint32_t type = row_type_of(b, it, n);

	sql_trace_column(b, position, q, it, NULL);
	for (uint32_t i = 0; i < n; i++) {
		fields[i] = row_field(b, f, i, type != EX_RECORD, position);
		names[i] = it->cols[i].name;
	}
	if (!n && it->rel)
		sql_need_column(it->rel->need, 0, CL_SELECT);
	if (is_scalar_function(it->rel))
		return bring_in(c, f, fields[0], out);
	TRY(sql_make_record(b, type, fields, names, n, position, &row));
	/* Another text that gets this value has its own names for the fields.
	 */
	if (sql_sees_names(b, type, row->shape))
		row->shape = NULL;
	if (it->nullable) {
		args[0] = sql_item_has_row(b, q, it);
		args[1] = row;
		row = ex_op(b->arena, EX_CASE, row->type, args, 2);
		row->shape = args[1]->shape;
		row->position = position;
	}
	return bring_in(c, f, row, out);
}

static struct err *
system_column(struct sql_ectx *c, const struct found *f, const char *name,
    int position, struct expr **out)
{
	struct sql_bind *b = c->b;
	struct expr **args = NEW_N(b->arena, struct expr *, 2), *e;
	uint32_t id = sql_system_column_id(f->item->rel, name);

	if (id) {
		TRY(sql_system_expr(
		    b, f->scope->query, f->item->rel, id, position, &e));
		return bring_in(c, f, e, out);
	}
	/* The others are computed, and NULL where an outer join found no row.
	 */
	TRY(sql_system_column(b, f->item->rel, name, position, &e));
	if (f->item->rel->table && f->item->rel->table->partitioning.strategy)
		TRY(sql_part_tableoid(b, f->scope->query, f->item->rel, &e));
	e->position = position;
	sql_need_column(f->item->rel->need, 0, CL_SELECT);
	if (f->item->nullable) {
		args[0] = sql_item_has_row(b, f->scope->query, f->item);
		args[1] = e;
		e = ex_op(b->arena, EX_CASE, e->type, args, 2);
		e->position = position;
	}
	return bring_in(c, f, e, out);
}

/* Finds the item that has a system column of this name. */
static struct err *
find_system_column(
    struct sql_ectx *c, const char *name, int position, struct found *f)
{
	for (const struct sql_scope *s = c->scope; s && !f->item;
	     s = s->outer) {
		const struct sql_items *items = &s->query->items;

		f->scope = s;
		for (uint32_t i = s->first; !s->hidden && i < items->n; i++) {
			if (items->list[i]->covered ||
			    !sql_has_system_column(items->list[i]->rel, name))
				continue;
			if (f->item)
				return err_at(
				    ERR(c->b->arena, ERRCODE_AMBIGUOUS_COLUMN,
					"column reference \"%s\" is ambiguous",
					name),
				    position);
			f->item = items->list[i];
		}
	}
	return NULL;
}

/* Whether f is a system column that an outer subquery passes on, and that a
 * nearer table's system column hides. A table's own column of such a name is
 * never hidden. */
static bool
is_shadowed(struct sql_ectx *c, const char *name, const struct found *f)
{
	const struct sql_rel *r = f->col->rel;
	struct found nearer = {0};
	uint32_t type;

	if (f->scope == c->scope || !r || r->table)
		return false;
	type = r->cols[f->col->col].type;
	if ((type != EX_TID && type != EX_XID) ||
	    find_system_column(c, name, 0, &nearer) || !nearer.item)
		return false;
	for (const struct sql_scope *s = c->scope; s != f->scope; s = s->outer)
		if (s == nearer.scope)
			return true;
	return false;
}

static bool
is_system_user(const char *name)
{
	return strcmp(name, "system_user") == 0;
}

static struct err *
bind_system_user(struct sql_bind *b, int position, struct expr **out)
{
	const struct ex_func *f;

	TRY(sql_stored_need_level(
	    b->arena, b->env, CL_FEATURE_GRAMMAR_17, position));
	TRY(ex_find_func(b->arena, STR("system_user"), NULL, 0, &f));
	return sql_make_call(b, f, NULL, 0, position, out);
}

static struct err *
bare_column(struct sql_ectx *c, const char *name, bool wants_row, int position,
    struct expr **out)
{
	struct found f = {0};
	bool open = false;

	TRY(find_column(c, name, position, &f, &open));
	if (f.col && !is_shadowed(c, name, &f))
		return found_column(c, &f, position, out);
	f = (struct found){0};
	TRY(find_system_column(c, name, position, &f));
	if (f.item)
		return system_column(c, &f, name, position, out);
	TRY(find_item(c, NULL, name, position, &f));
	/* An open table may yet get a column of its own name. */
	if (f.item && (wants_row || !has_open_table(f.scope->query, f.item)))
		return whole_row(c, &f, position, out);
	/* Unlike in PostgreSQL 17, a column of this name comes first. */
	if (!open && is_system_user(name))
		return bind_system_user(c->b, position, out);
	if (!open)
		return sql_missing_column(c, NULL, name, position);
	*out = sql_bind_types_column(c, name);
	if (!*out)
		*out = unseen(c->b->arena, position);
	return NULL;
}

/* A stored expression over one table may have been copied from another table,
 * whose name it still has. */
static const struct sql_item *
own_row(const struct sql_ectx *c)
{
	const struct sql_stored_names *stored = c->b->env->stored;
	const struct sql_item *it;

	if (!stored || stored->recording || !c->scope || c->scope->outer ||
	    c->scope->query->items.n != 1)
		return NULL;
	it = c->scope->query->items.list[0];
	return it->rel->unstored ? it : NULL;
}

/* Finds the item that the first n parts of a column reference name. */
static struct err *
named_item(
    struct sql_ectx *c, const struct sql_expr *e, uint32_t n, struct found *f)
{
	const char *const *p = (const char *const *)e->u.column.parts;

	if (n > 3)
		return err_at(
		    ERR(c->b->arena, ERRCODE_SYNTAX_ERROR,
			"improper qualified name (too many dotted names): "
			"%s.%s.%s.%s.%s",
			p[0], p[1], p[2], p[3], e->u.column.n > 4 ? p[4] : "*"),
		    e->position);
	TRY(find_item(c, n > 1 ? p[n - 2] : NULL, p[n - 1], e->position, f));
	if (!f->item)
		f->item = own_row(c);
	return f->item ? NULL : sql_missing_item(c, p[n - 1], e->position);
}

/* t.f is f(t) if t has no column f. */
static struct err *
row_function(struct sql_ectx *c, const struct found *f,
    const struct sql_expr *e, struct expr **out)
{
	const char *name = e->u.column.parts[e->u.column.n - 1];
	struct expr **row = NEW(c->b->arena, struct expr *);
	struct sql_call call = {.name = {.name = name}};
	struct sql_expr as_call = {
	    .kind = SQL_E_CALL, .position = e->position, .u.call = &call};
	const struct ex_func *func;

	TRY(whole_row(c, f, e->position, row));
	TRY(sql_bind_routine_call(c, &as_call, row, 1, out));
	if (*out)
		return NULL;
	if (sql_find_function(c->b->arena, c->b->env, NULL,
		&(struct ex_call_form){
		    .name = str_c(name), .types = &(*row)->type, .n = 1},
		&func) ||
	    func->set || func->volatility == EX_VOLATILE)
		return sql_missing_column(c, f->item->name, name, e->position);
	TRY(sql_member_use(
	    c->b->arena, c->b->env, sql_extension_of(func), NULL));
	return sql_make_call(c->b, func, row, 1, e->position, out);
}

/* Binds e if it means a PL/pgSQL variable; otherwise *out is NULL. */
static struct err *
variable(struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	const char *const *parts = (const char *const *)e->u.column.parts;
	uint32_t n = e->u.column.n;
	struct found f = {0};
	bool open = false;

	*out = NULL;
	if (c->b->env->body)
		e = sql_body_argument(c->b, e);
	if (!e->u.column.variable)
		return NULL;
	if (n == 1 && !e->u.column.star)
		TRY(find_column(c, parts[0], e->position, &f, &open));
	if (f.col || n > 2)
		return sql_bind_variable(c->b, e, f.col != NULL, out);
	TRY(search_item(c, NULL, parts[0], e->position, &f));
	if (f.item && sql_row_side_yields(c->b, f.item))
		f.item = NULL;
	if (f.item && n == 2)
		TRY(find_in_item(
		    c->b->arena, f.item, parts[1], e->position, &f));
	return sql_bind_variable(c->b, e, f.item && (n == 1 || f.col), out);
}

struct err *
sql_scope_column(
    struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	uint32_t n = e->u.column.n;
	const char *name = n ? e->u.column.parts[n - 1] : NULL;
	struct found f = {0};

	TRY(variable(c, e, out));
	if (*out)
		return NULL;
	if (c->no_columns && !c->scope && !(n == 1 && is_system_user(name)))
		return no_columns(c, e->position);
	if (!name)
		return err_at(
		    ERR(c->b->arena, ERRCODE_SYNTAX_ERROR,
			"row expansion via \"*\" is not supported here"),
		    e->position);
	if (n == 1 && !e->u.column.star)
		return bare_column(c, name, false, e->position, out);
	TRY(named_item(c, e, e->u.column.star ? n : n - 1, &f));
	if (e->u.column.star)
		return whole_row(c, &f, e->position, out);
	TRY(find_in_item(c->b->arena, f.item, name, e->position, &f));
	if (f.col)
		return found_column(c, &f, e->position, out);
	if (sql_has_system_column(f.item->rel, name))
		return system_column(c, &f, name, e->position, out);
	if (!has_open_table(f.scope->query, f.item))
		return row_function(c, &f, e, out);
	*out = unseen(c->b->arena, e->position);
	return NULL;
}

bool
sql_is_row_argument(const struct sql_expr *call, const struct sql_expr *arg)
{
	static const char *const names[] = {"to_json", "to_jsonb",
	    "row_to_json", "json_agg", "jsonb_agg", "array_agg"};

	if (call->kind != SQL_E_CALL ||
	    call->u.call->form != SQL_CALL_FUNCTION ||
	    arg->kind != SQL_E_COLUMN || arg->u.column.n != 1 ||
	    arg->u.column.star)
		return false;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcmp(call->u.call->name.name, names[i]) == 0)
			return true;
	return false;
}

struct err *
sql_bind_row_argument(
    struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	TRY(variable(c, e, out));
	if (*out)
		return NULL;
	if (c->no_columns && !c->scope)
		return no_columns(c, e->position);
	return bare_column(c, e->u.column.parts[0], true, e->position, out);
}

/* ---- stars ---- */

struct outs {
	struct sql_out **items;
	uint32_t *n, *cap;
};

static struct err *
star_item(struct sql_ectx *c, struct found f, int position, struct outs to)
{
	for (uint32_t i = 0; i < f.item->n_cols; i++) {
		struct sql_out o = {
		    .name = f.item->cols[i].name, .position = position};

		f.col = &f.item->cols[i];
		if (!in_star(f.col))
			continue;
		TRY(found_column(c, &f, position, &o.expr));
		if (f.col->rel && !f.col->merged)
			sql_note_origin(
			    f.col->rel, &f.col->rel->cols[f.col->col], &o);
		*to.items = arena_more(
		    c->b->arena, *to.items, *to.n, to.cap, sizeof **to.items);
		(*to.items)[(*to.n)++] = o;
	}
	return NULL;
}

struct err *
sql_scope_star(struct sql_ectx *c, const struct sql_expr *e,
    struct sql_out **outs, uint32_t *n, uint32_t *cap)
{
	struct outs to = {outs, n, cap};
	struct found f = {0};
	struct expr *record;

	TRY(variable(c, e, &record));
	if (record)
		return sql_expand_variable(c, e, outs, n, cap);
	if (c->no_columns && !c->scope)
		return no_columns(c, e->position);
	if (e->u.column.n) {
		TRY(named_item(c, e, e->u.column.n, &f));
		return star_item(c, f, e->position, to);
	}
	if (!c->scope ||
	    c->scope->query->items.n == c->scope->query->n_rule_items)
		return err_at(ERR(c->b->arena, ERRCODE_SYNTAX_ERROR,
				  "SELECT * with no tables specified is not "
				  "valid"),
		    e->position);
	f.scope = c->scope;
	for (uint32_t i = 0; i < f.scope->query->items.n; i++) {
		f.item = f.scope->query->items.list[i];
		if (!f.item->covered)
			TRY(star_item(c, f, e->position, to));
	}
	return NULL;
}
