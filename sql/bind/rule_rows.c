#include "sql/bind/rule_rows.h"

#include "sql/access/need.h"
#include "sql/bind/locale.h"
#include "sql/rewrite/stored_target.h"
#include "sql/rewrite/target.h"

struct sql_rule_rows *
sql_rule_rows_new(struct sql_bind *b, const struct cl_object *relation)
{
	struct sql_rule_rows *rows = NEW(b->arena, struct sql_rule_rows);

	rows->relation = relation;
	rows->table = relation->kind == CL_TABLE
			  ? &relation->u.table
			  : sql_view_as_table(b->arena, &relation->u.view);
	for (int side = 0; side < SQL_RULE_SIDES; side++)
		rows->read[side] = sql_need_new(
		    b->arena, b->env->catalog, relation->kind, relation->id);
	return rows;
}

static struct expr *
column_value(struct sql_bind *b, const struct sql_rule_rows *rows,
    const struct sql_rel_col *col, struct expr *value)
{
	struct arena *a = b->arena;

	if (!value)
		value = ex_const(a, val_null(col->type));
	else if (rows->joined)
		value = sql_substitute(a, value, rows->joined);
	value = arena_dup(a, sql_shareable(a, value), sizeof *value);
	value->collation =
	    sql_type_collation(b->env, col->type, col->collation);
	return value;
}

static struct sql_item *
add_item(struct sql_bind *b, struct sql_query *q,
    const struct sql_rule_rows *rows, enum sql_rule_side side)
{
	const struct cl_table *t = rows->table;
	struct sql_rel *r =
	    sql_rel_table(b, t, side == SQL_OLD ? "old" : "new");
	struct sql_item *it = NEW(b->arena, struct sql_item);
	struct expr *const *values = rows->values[side];
	uint32_t k = 0;

	r->kind = SQL_REL_QUERY;
	r->table = NULL;
	r->need = rows->read[side];
	*it = (struct sql_item){.name = r->name,
	    .rel = r,
	    .cols = NEW_N(b->arena, struct sql_item_col, r->n_cols + 1),
	    .n_cols = r->n_cols,
	    .of_rule = true};
	for (uint32_t i = 0; i < t->n_columns; i++) {
		if (!sql_column_visible(&t->columns[i]))
			continue;
		it->cols[k] = (struct sql_item_col){r->cols[k].name, r, k,
		    column_value(
			b, rows, &r->cols[k], values ? values[i] : NULL)};
		k++;
	}
	sql_stored_target_item(b, t->id, it);
	sql_item_add(b, q, it);
	return it;
}

struct err *
sql_bind_rule_condition(struct sql_bind *b, const struct sql_rule_rows *rows,
    const struct sql_expr *where, struct expr **out)
{
	struct sql_scope scope = {.query = NEW(b->arena, struct sql_query)};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = "WHERE"};

	ASSERT(!rows->joined);
	for (enum sql_rule_side side = 0; side < SQL_RULE_SIDES; side++)
		if (rows->values[side])
			(void)add_item(b, scope.query, rows, side);
	TRY(sql_bind_expr(&c, where, out));
	return sql_coerce_bool(b, *out, "WHERE", out);
}

void
sql_join_rule_rows(
    struct sql_bind *b, struct sql_query *q, struct sql_rule_rows *rows)
{
	struct sql_rel *r = rows->query
				? sql_rel_query(b, rows->query,
				      arena_cstr(b->arena, rows->table->name))
				: NULL;

	rows->joined = NEW_N(b->arena, struct expr *, r ? r->n_cols + 1 : 1);
	if (r) {
		r->of_rule = true;
		sql_rel_append(b, q, r);
		sql_from_append(b, q, sql_leaf_of(b, r));
		for (uint32_t i = 0; i < r->n_cols; i++)
			rows->joined[i] = sql_rel_expr(b, q, r, i, 0);
	}
	/* An action names the two rows only with their qualifiers. */
	for (enum sql_rule_side side = 0; side < SQL_RULE_SIDES; side++)
		add_item(b, q, rows, side)->covered = true;
	q->n_rule_items = SQL_RULE_SIDES;
}
