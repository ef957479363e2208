/* Binds joins: their conditions and the columns that they show. */
#include "sql/bind/bind_int.h"
#include "sql/bind/collate.h"
#include "sql/bind/column_use.h"
#include "sql/bind/stored.h"
#include "sql/bind/value.h"
#include "sql/routine/domains.h"

/* A join whose two sides are bound. */
struct joining {
	struct sql_bind *b;
	struct sql_query *q;
	const struct sql_from *f;
	uint32_t first, middle; /* where the items of each side begin */
	const struct sql_item *side[2];
	bool *merged[2]; /* by column of each side */
	struct sql_item *item;
};

static bool
may_be_null(const struct sql_from *f, int side)
{
	return f->u.join.join == SQL_JOIN_FULL ||
	       f->u.join.join == (side ? SQL_JOIN_LEFT : SQL_JOIN_RIGHT);
}

static struct err *
bind_side(struct sql_bind *b, struct sql_scope *s, const struct sql_from *f,
    int side, struct sql_join_node **out)
{
	struct sql_restriction outer_join = {
	    b->nest.restriction, "within an outer join"};
	struct err *e;

	if (may_be_null(f, side))
		b->nest.restriction = &outer_join;
	e = sql_bind_from_item(
	    b, s, side ? f->u.join.right : f->u.join.left, out);
	b->nest.restriction = outer_join.up;
	return e;
}

/* ---- USING and NATURAL ---- */

static struct err *
using_column(struct joining *j, int side, const char *name, struct expr **out)
{
	const struct sql_item *it = j->side[side];
	const char *which = side ? "right" : "left";

	*out = NULL;
	for (uint32_t i = 0; i < it->n_cols; i++) {
		if (strcmp(it->cols[i].name, name) != 0)
			continue;
		if (*out)
			return ERR(j->b->arena, ERRCODE_AMBIGUOUS_COLUMN,
			    "common column name \"%s\" appears more than once "
			    "in %s table",
			    name, which);
		sql_note_named_column(j->b->env, &it->cols[i]);
		*out = sql_item_expr(j->b, j->q, &it->cols[i], 0);
		j->merged[side][i] = true;
	}
	if (*out)
		return NULL;
	return ERR(j->b->arena, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%s\" specified in USING clause does not exist in %s "
	    "table",
	    name, which);
}

/* The one column that the join shows for two. */
static struct err *
merged_column(struct joining *j, struct expr *const given[2], struct expr **out)
{
	struct expr **pair = arena_dup(j->b->arena, given, 2 * sizeof *given);
	uint32_t type;
	bool right;

	TRY(sql_common(j->b, pair, 2, "JOIN/USING", &type));
	right = j->f->u.join.join == SQL_JOIN_RIGHT ||
		(j->f->u.join.join == SQL_JOIN_INNER && pair[0] != given[0] &&
		    pair[1] == given[1]);
	if (j->f->u.join.join == SQL_JOIN_FULL)
		*out = ex_op(j->b->arena, EX_COALESCE, type, pair, 2);
	else
		*out = arena_dup(j->b->arena, pair[right], sizeof **out);
	TRY(sql_common_collation(j->b, pair, 2, &(*out)->collation));
	(*out)->typmod = sql_common_typmod(j->b, pair, 2);
	if (pair[0]->domain != pair[1]->domain && !sql_mixes_domains(j->b))
		(*out)->domain =
		    sql_common_domain(j->b, pair[0]->domain, pair[1]->domain);
	else if (given[0]->domain != given[1]->domain)
		*out = sql_with_domain(j->b, *out, sql_shared_array(pair, 2));
	return NULL;
}

static struct err *
join_using(
    struct joining *j, struct sql_scope *s, const char *name, struct expr **on)
{
	struct sql_ectx c = {.b = j->b, .scope = s, .clause = "JOIN/USING"};
	struct sql_item_col *col = &j->item->cols[j->item->n_cols];
	struct sql_expr at = {.position = 0};
	struct expr *pair[2], *equal;

	for (uint32_t i = 0; i < j->item->n_cols; i++)
		if (strcmp(j->item->cols[i].name, name) == 0)
			return ERR(j->b->arena, ERRCODE_DUPLICATE_COLUMN,
			    "column name \"%s\" appears more than once in "
			    "USING "
			    "clause",
			    name);
	TRY(using_column(j, 0, name, &pair[0]));
	TRY(using_column(j, 1, name, &pair[1]));
	/* A column of several types compares with any other as text. */
	if (!sql_is_mixed(j->q, pair[0]) && !sql_is_mixed(j->q, pair[1]))
		TRY(merged_column(j, pair, &col->merged));
	TRY(sql_bind_op(&c, &at, "=", pair, 2, &equal));
	if (!col->merged && j->f->u.join.join != SQL_JOIN_FULL)
		col->merged = pair[j->f->u.join.join == SQL_JOIN_RIGHT];
	if (!col->merged)
		TRY(merged_column(j, equal->args, &col->merged));
	col->name = name;
	j->item->n_cols++;
	*on = sql_both(j->b->arena, *on, equal);
	return NULL;
}

static bool
has_column(const struct sql_item *it, const char *name)
{
	for (uint32_t i = 0; i < it->n_cols; i++)
		if (strcmp(it->cols[i].name, name) == 0)
			return true;
	return false;
}

/* ---- the join ---- */

static struct err *
bind_condition(struct joining *j, const struct sql_scope *s, struct expr **on)
{
	struct sql_scope own = {
	    .outer = s->outer, .query = j->q, .first = j->first};
	struct sql_ectx c = {
	    .b = j->b, .scope = &own, .clause = "JOIN conditions"};
	const struct sql_from *f = j->f;

	for (uint32_t i = 0; f->u.join.natural && i < j->side[0]->n_cols; i++)
		if (has_column(j->side[1], j->side[0]->cols[i].name))
			TRY(join_using(j, &own, j->side[0]->cols[i].name, on));
	for (uint32_t i = 0; i < f->u.join.n_using; i++)
		TRY(join_using(j, &own, f->u.join.using_columns[i], on));
	if (!f->u.join.on)
		return NULL;
	TRY(sql_bind_expr(&c, f->u.join.on, on));
	return sql_coerce_bool(j->b, *on, "JOIN/ON", on);
}

/* USING (a, b) AS name: a name for the merged columns alone. */
static struct err *
add_using_alias(struct joining *j)
{
	struct sql_item *it = arena_dup(j->b->arena, j->item, sizeof *it);

	it->name = j->f->u.join.using_alias;
	it->cols = arena_dup(
	    j->b->arena, it->cols, (it->n_cols + 1) * sizeof *it->cols);
	sql_item_add(j->b, j->q, it);
	return sql_check_item_names(j->b, j->q, j->first, j->q->items.n - 1);
}

static struct err *
add_item(struct joining *j)
{
	const struct sql_alias *alias = &j->f->alias;
	struct sql_item *it = j->item;

	if (j->f->u.join.using_alias)
		TRY(add_using_alias(j));
	for (int side = 0; side < 2; side++)
		for (uint32_t i = 0; i < j->side[side]->n_cols; i++)
			if (!j->merged[side][i])
				it->cols[it->n_cols++] = j->side[side]->cols[i];
	if (alias->n_columns > it->n_cols)
		return ERR(j->b->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
		    "join expression \"%s\" has %u columns available but %u "
		    "columns specified",
		    alias->name, it->n_cols, alias->n_columns);
	it->name = alias->name;
	/* Aliases go by position, so dropping a column would shift them. */
	for (uint32_t i = 0; i < alias->n_columns; i++) {
		struct sql_item_col *c = &it->cols[i];

		c->name = alias->columns[i];
		if (c->rel)
			sql_note_rel_column(j->b->env, c->rel, c->col);
	}
	for (uint32_t i = j->first; i < j->q->items.n; i++) {
		struct sql_item *part = j->q->items.list[i];

		part->covered = true;
		part->renamed |= alias->name != NULL;
		part->nullable |= may_be_null(j->f, i >= j->middle);
		part->no_lateral = false;
	}
	sql_item_add(j->b, j->q, it);
	return NULL;
}

static struct err *
bind_sides(struct joining *j, struct sql_scope *s, struct sql_join_node *n)
{
	struct sql_items *items = &j->q->items;
	uint32_t n_cols = 0;

	j->first = items->n;
	TRY(bind_side(j->b, s, j->f, 0, &n->left));
	j->middle = items->n;
	for (uint32_t i = j->first; i < j->middle; i++)
		items->list[i]->no_lateral = may_be_null(j->f, 0);
	TRY(bind_side(j->b, s, j->f, 1, &n->right));
	j->side[0] = items->list[j->middle - 1];
	j->side[1] = items->list[items->n - 1];
	for (int side = 0; side < 2; side++) {
		j->merged[side] =
		    NEW_N(j->b->arena, bool, j->side[side]->n_cols + 1);
		n_cols += j->side[side]->n_cols;
	}
	j->item = NEW(j->b->arena, struct sql_item);
	j->item->cols = NEW_N(j->b->arena, struct sql_item_col, n_cols + 1);
	j->item->first_rel = j->side[0]->first_rel;
	j->item->n_rels = j->q->n_rels - j->item->first_rel;
	return sql_check_item_names(j->b, j->q, j->first, j->middle);
}

struct err *
sql_bind_join(struct sql_bind *b, struct sql_scope *s, const struct sql_from *f,
    struct sql_join_node **out)
{
	struct sql_join_node *n = NEW(b->arena, struct sql_join_node), *left;
	struct joining j = {.b = b, .q = s->query, .f = f};

	TRY(sql_check_stack(b->arena, f->position));
	TRY(bind_sides(&j, s, n));
	TRY(bind_condition(&j, s, &n->on));
	TRY(add_item(&j));
	n->kind = f->u.join.join == SQL_JOIN_INNER  ? SQL_FROM_INNER
		  : f->u.join.join == SQL_JOIN_FULL ? SQL_FROM_FULL
						    : SQL_FROM_LEFT;
	if (f->u.join.join == SQL_JOIN_RIGHT) {
		left = n->left;
		n->left = n->right;
		n->right = left;
	}
	*out = n;
	return NULL;
}
