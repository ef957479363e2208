/* Values on their way into columns: assignment, defaults, RETURNING. */
#include "expr/extension/extension.h"
#include "sql/bind/change.h"

#include "cluster/level.h"
#include "expr/scalar/identity.h"
#include "sql/bind/check.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/modify/exact_cast.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/privilege.h"
#include "sql/bind/row_sides.h"
#include "sql/bind/system_column.h"
#include "sql/bind/user_cast.h"
#include "sql/define/column_expr.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/target.h"

/* ---- open tables ---- */

static bool
is_null_const(const struct expr *e)
{
	return e->node == EX_CONST && e->u.con.null;
}

static void
note_new(struct sql_bind *b, const struct cl_table *t, const char *name,
    uint32_t type)
{
	for (uint32_t i = 0; i < b->n_new; i++)
		if (b->new_columns[i].table == t->id &&
		    (b->new_columns[i].type == type || t->series.window_us) &&
		    strcmp(b->new_columns[i].name, name) == 0)
			return;
	b->new_columns = arena_more(b->arena, b->new_columns, b->n_new,
	    &b->new_cap, sizeof *b->new_columns);
	b->new_columns[b->n_new++] = (struct sql_new_column){t->id, name, type};
}

uint32_t
sql_open_type(uint32_t type)
{
	switch (type) {
	case EX_INT2:
	case EX_INT4:
	case EX_OID:
	case EX_REGCLASS:
		return EX_INT8;
	case EX_VARCHAR:
	case EX_NAME:
	case EX_CHAR:
	case EX_UNKNOWN:
		return EX_TEXT;
	default:
		return type;
	}
}

/* It is refused before the table gets a column of that type. */
static struct err *
check_open_type(struct arena *a, const struct cl_table *t, uint32_t type)
{
	if (!ex_is_extension_type(type) && !cl_is_late_type(type))
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "a value of type %s cannot be stored in open table \"%.*s\"",
	    ex_type_format(a, type, -1), STR_FMT(t->name));
}

/* A new column of a time-series table has one type for the whole statement. */
static uint32_t
new_column_type(const struct sql_bind *b, const struct cl_table *t,
    const char *name, uint32_t type)
{
	if (!t->series.window_us)
		return sql_open_type(type);
	for (uint32_t i = 0; i < b->n_new; i++)
		if (b->new_columns[i].table == t->id &&
		    strcmp(b->new_columns[i].name, name) == 0)
			return b->new_columns[i].type;
	return sql_series_column_type(type);
}

struct err *
sql_assign_new(struct sql_bind *b, const struct cl_table *t, const char *name,
    struct expr **e)
{
	uint32_t type = new_column_type(b, t, name, (*e)->type);

	/* A NULL needs no column to be read as NULL. */
	if (is_null_const(*e))
		return NULL;
	*e = sql_require_exact_cast(b, t, str_c(name), type, *e);
	TRY(sql_coerce(b, *e, type, -1, EX_ASSIGNMENT, e));
	TRY(check_open_type(b->arena, t, type));
	note_new(b, t, name, (*e)->type);
	return NULL;
}

static struct err *
assign_open(struct sql_bind *b, const struct cl_table *t,
    const struct cl_column *col, struct expr *e, struct expr **out)
{
	bool mixed = col->flags & CL_COL_MIXED;
	/* A key column that nobody wrote yet has no type of its own. */
	uint32_t type = mixed || col->type == EX_UNKNOWN ? EX_TEXT : col->type;

	*out = e;
	if (is_null_const(e)) {
		*out = ex_const(b->arena, val_null(EX_TEXT));
		return NULL;
	}
	/* A literal or parameter without a type takes the column's, unless the
	 * literal does not look like one. */
	if (e->type == EX_UNKNOWN && ex_type(type) &&
	    (e->node == EX_PARAM || !ex_coerce(b->arena, b->env->ex, e, type,
					-1, EX_ASSIGNMENT, out)))
		TRY(sql_coerce(b, e, type, -1, EX_ASSIGNMENT, out));
	else
		TRY(sql_coerce(
		    b, e, sql_open_type(e->type), -1, EX_ASSIGNMENT, out));
	TRY(check_open_type(b->arena, t, (*out)->type));
	if (!mixed && (*out)->type != col->type)
		note_new(b, t, arena_cstr(b->arena, col->name), (*out)->type);
	return NULL;
}

/* ---- assignment ---- */

struct err *
sql_assign(struct sql_bind *b, const struct cl_table *t, uint32_t index,
    struct expr *e, struct expr **out)
{
	const struct cl_column *col = &t->columns[index];
	struct err *r;

	TRY(sql_series_assign_time(b, t, col, &e));
	/* A column of a time-series table keeps its first type. */
	if (t->open && !(col->flags & CL_COL_HIDDEN) &&
	    (!t->series.window_us || col->type == EX_UNKNOWN))
		return assign_open(b, t, col, e, out);
	sql_domain_input(b, e, col->domain);
	if (e->type == EX_UNKNOWN || e->type == col->type ||
	    sql_can_cast(b->env, e->type, col->type, EX_ASSIGNMENT))
		return sql_coerce(b,
		    sql_require_exact_cast(b, t, col->name, col->type, e),
		    col->type, col->typmod, EX_ASSIGNMENT, out);
	r = ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
	    "column \"%.*s\" is of type %s but expression is of type %s",
	    STR_FMT(col->name), ex_type_format(b->arena, col->type, -1),
	    ex_type_format(b->arena, e->type, -1));
	err_hint(r, "You will need to rewrite or cast the expression.");
	return err_at(r, sql_leftmost(e));
}

struct err *
sql_bind_default(struct sql_bind *b, const struct cl_table *t, uint32_t index,
    struct expr **out)
{
	const struct cl_column *c = sql_part_identity(b, t, &t->columns[index]);

	if (!c)
		c = &t->columns[index];
	TRY(sql_default_bind(b, t->schema, c, out));
	if (*out && c->flags & (CL_COL_ALWAYS | CL_COL_IDENTITY))
		ex_draw_for_identity(b->arena, *out);
	return *out ? sql_assign(b, t, index, *out, out) : NULL;
}

/* ---- errors ---- */

/* Other kinds of node may leave an argument out. */
static bool
is_not_constant_ev(const struct expr *e, void *arg)
{
	(void)arg;
	if (e->node != EX_CALL)
		return e->node != EX_CONST && e->node != EX_TYPMOD;
	return e->u.func->stored || e->u.func->volatility != EX_IMMUTABLE ||
	       e->u.func->properties & EX_BY_HOST;
}

void
sql_note_bad_constant(struct sql_bind *b, const struct expr *e)
{
	struct ex_ctx ctx = {.env = b->env->ex};
	struct err *failure;
	struct val v;

	if (b->bad_constant || e->node == EX_CONST ||
	    ex_any_node(e, is_not_constant_ev, NULL))
		return;
	ctx.arena = arena_new(b->arena, "constant");
	failure = ex_eval(&ctx, e, &v);
	if (failure && str_has_prefix(str_c(failure->sqlstate), STR("22")))
		b->bad_constant = err_copy(b->arena, failure);
	arena_free(ctx.arena);
}

struct err *
sql_no_such_column(struct sql_bind *b, const struct cl_table *t,
    const char *name, int position)
{
	return err_at(ERR(b->arena, ERRCODE_UNDEFINED_COLUMN,
			  "column \"%s\" of relation \"%.*s\" does not exist",
			  name, STR_FMT(t->name)),
	    position);
}

/* ---- RETURNING ---- */

struct err *
sql_bind_returning_over(struct sql_bind *b, struct sql_change *ch,
    struct sql_query *q, const struct sql_targets *t)
{
	struct sql_scope scope = {.query = q};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = "RETURNING"};
	const uint32_t n_items = q->items.n;

	if (t->n == 0)
		return NULL;
	TRY(sql_add_row_sides(
	    b, q, q->items.list[q->merge ? n_items - 1 : 0], t));
	TRY(sql_bind_targets(&c, t, &ch->returning, &ch->n_returning));
	q->items.n = n_items;
	if (!ch->n_returning)
		return err_at(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
				  "RETURNING must have at least one column"),
		    sql_expr_position(t->items[0].expr));
	for (uint32_t i = 0; i < ch->n_returning; i++)
		TRY(sql_settle_text(
		    b, ch->returning[i].expr, &ch->returning[i].expr));
	return NULL;
}

struct err *
sql_bind_returning(struct sql_bind *b, struct sql_change *ch, const char *alias,
    const struct sql_targets *t)
{
	struct sql_query *q = NULL;

	if (!t->n)
		return NULL;
	TRY(sql_target_query(b, ch, alias, &q));
	TRY(sql_bind_returning_over(b, ch, q, t));
	ch->system = sql_system_places_of(b, q);
	return NULL;
}
