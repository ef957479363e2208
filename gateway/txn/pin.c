#include "gateway/txn/pin.h"

#include "expr/guarded.h"
#include "expr/table.h"
#include "gateway/worker/route.h"

/* Keys of equal values that are looked at in open tables: every combination of
 * the columns' encodings. */
#define EQUAL_MAX 256u

/* ---- BEGIN ---- */

static const struct gw_pin *
find_pin(const struct gw_pin *items, uint32_t n, struct str column)
{
	for (uint32_t i = 0; i < n; i++)
		if (str_eq(items[i].column, column))
			return &items[i];
	return NULL;
}

/* As it was written, but parameters as their values. */
static const char *
pin_text(struct arena *a, const struct sql_env *env, const struct sql_expr *e,
    struct val v)
{
	struct sql_expr string = {.kind = SQL_E_STRING};
	const struct sql_expr *leaf = e;
	struct buf b;

	while (leaf->kind == SQL_E_CAST)
		leaf = leaf->args[0];
	if (leaf->kind != SQL_E_PARAM)
		return sql_deparse(a, e);
	buf_init(&b, a);
	ex_out_in_message(&b, env->ex, v);
	string.u.text = buf_cstr(&b);
	return sql_deparse(a, &string);
}

struct err *
gw_pins_new(struct arena *a, const struct sql_env *env,
    const struct sql_prepared *begin, const struct val *params,
    const struct gw_pins **out)
{
	const struct sql_transaction *t = &begin->stmt->u.txn;
	struct gw_pins *pins = NEW(a, struct gw_pins);
	struct gw_pin *items = NEW_N(a, struct gw_pin, t->n_pins + 1);
	struct buf text;

	*out = NULL;
	buf_init(&text, a);
	for (uint32_t i = 0; i < t->n_pins; i++) {
		const struct sql_pin *in = &t->pins[i];
		struct str column = str_c(in->column);

		if (find_pin(items, i, column))
			return err_at(
			    ERR(a, ERRCODE_DUPLICATE_COLUMN,
				"column \"%s\" specified more than once",
				in->column),
			    in->position);
		items[i].column = column;
		TRY(sql_pin_value(a, env, begin, i, params, &items[i].value));
		if (items[i].value.null)
			return err_at(ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
					  "a column of PARTITION cannot be "
					  "null"),
			    in->position);
		buf_printf(&text, "%s%s = %s", i ? ", " : "", in->column,
		    pin_text(a, env, in->value, items[i].value));
	}
	pins->n = t->n_pins;
	pins->items = items;
	pins->text = buf_cstr(&text);
	pins->timezone = env->ex->timezone;
	pins->datestyle = env->ex->datestyle;
	pins->dateorder = env->ex->dateorder;
	*out = pins;
	return NULL;
}

const struct gw_pins *
gw_pins_copy(struct arena *a, const struct gw_pins *pins)
{
	struct gw_pins *to = NEW(a, struct gw_pins);
	struct gw_pin *items = NEW_N(a, struct gw_pin, pins->n + 1);

	for (uint32_t i = 0; i < pins->n; i++)
		items[i] = (struct gw_pin){arena_str(a, pins->items[i].column),
		    val_copy(a, pins->items[i].value)};
	*to = *pins;
	to->items = items;
	to->text = arena_strdup(a, pins->text);
	to->timezone = arena_strdup(a, pins->timezone);
	return to;
}

/* ---- errors ---- */

static struct err *
refused(const struct gw_pins *pins, const struct cl_table *t, struct err *e)
{
	e->table = arena_cstr(e->arena, t->name);
	return err_detail(
	    e, "The transaction is pinned to PARTITION (%s).", pins->text);
}

static struct err *
not_so_distributed(
    const struct gw_pins *pins, struct arena *a, const struct cl_table *t)
{
	return err_hint(refused(pins, t,
			    ERR(a, ERRCODE_INVALID_TRANSACTION_STATE,
				"table \"%.*s\" is not distributed by the "
				"columns of the transaction's partition",
				STR_FMT(t->name))),
	    "Use BEGIN ATOMIC without PARTITION to change rows of any table.");
}

/* ---- a table's part of the partition ---- */

struct making {
	struct arena *arena;
	const struct cl_table *t;
	uint32_t n;
	struct sql_key_value *cols;
};

/* Combination i of the columns' values; 0 is that of the literals themselves.
 */
static struct str
combination(const struct making *m, uint32_t i)
{
	struct val pk[CL_KEY_COLUMNS_MAX];
	struct buf b;

	for (uint32_t c = 0; c < m->n; c++) {
		pk[c] = m->cols[c].vals[i % m->cols[c].n];
		i /= m->cols[c].n;
	}
	buf_init(&b, m->arena);
	ex_table_key_prefix(&b, m->t, pk, m->n);
	return buf_view(&b);
}

static struct gw_pinned *
make(const struct making *m)
{
	struct gw_pinned *p = NEW(m->arena, struct gw_pinned);
	struct str *equal;
	uint32_t n = 1;

	for (uint32_t c = 0; c < m->n && n <= EQUAL_MAX; c++)
		n *= m->cols[c].n;
	if (n > EQUAL_MAX)
		n = 1;
	equal = NEW_N(m->arena, struct str, n);
	for (uint32_t i = 0; i < n; i++)
		equal[i] = combination(m, i);
	p->t = m->t;
	p->prefix = equal[0];
	p->equal = equal;
	p->n_equal = n;
	return p;
}

struct err *
gw_pins_table(const struct gw_pins *pins, struct arena *a,
    const struct sql_env *env, const struct cl_table *t, struct gw_pinned **out)
{
	struct making m = {.arena = a, .t = t, .n = cl_table_placing(t)};
	struct ex_env ex = *env->ex;
	struct sql_env at_begin = *env;

	*out = NULL;
	ex.timezone = pins->timezone;
	ex.datestyle = pins->datestyle;
	ex.dateorder = pins->dateorder;
	at_begin.ex = &ex;
	if (!m.n || m.n != pins->n)
		return not_so_distributed(pins, a, t);
	m.cols = NEW_N(a, struct sql_key_value, m.n);
	for (uint32_t i = 0; i < m.n; i++) {
		const struct cl_column *c = cl_table_column_id(t, t->pkey[i]);
		const struct gw_pin *pin =
		    find_pin(pins->items, pins->n, c->name);

		if (!pin)
			return not_so_distributed(pins, a, t);
		m.cols[i].column = c;
		m.cols[i].given = pin->value;
		TRY(sql_key_values(a, &at_begin, t, &m.cols[i]));
		if (!m.cols[i].n)
			return refused(pins, t,
			    ERR(a, ERRCODE_INVALID_TRANSACTION_STATE,
				"the transaction's PARTITION value is not a "
				"possible value of column \"%.*s\" of table "
				"\"%.*s\"",
				STR_FMT(c->name), STR_FMT(t->name)));
	}
	*out = make(&m);
	return NULL;
}

/* ---- proofs ---- */

/* Which of the partition's prefixes the key has; NULL: none. */
static const struct str *
prefix_of(const struct gw_pinned *p, struct str key)
{
	for (uint32_t i = 0; i < p->n_equal; i++)
		if (str_has_prefix(key, p->equal[i]))
			return &p->equal[i];
	return NULL;
}

static bool
has_range(struct arena *a, const struct gw_pinned *p, struct cl_key_range r)
{
	const struct str *prefix = prefix_of(p, r.start);
	struct str after;

	if (!prefix)
		return false;
	after = cl_key_after_prefix(a, *prefix);
	return !after.len || (r.end.len && str_cmp(r.end, after) <= 0);
}

struct err *
gw_pins_reach(const struct gw_pins *pins, struct arena *a,
    const struct gw_pinned *p, const struct sql_bounds *what)
{
	bool within = true;

	for (uint32_t i = 0; i < what->n_keys && within; i++)
		within = prefix_of(p, what->keys[i]) != NULL;
	for (uint32_t i = 0; i < what->n_ranges && within; i++)
		within = has_range(a, p, what->ranges[i]);
	if (within)
		return NULL;
	return err_hint(refused(pins, p->t,
			    ERR(a, ERRCODE_INVALID_TRANSACTION_STATE,
				"the statement may reach rows of table "
				"\"%.*s\" outside the transaction's partition",
				STR_FMT(p->t->name))),
	    "For each such table, add an equality condition on every partition "
	    "column to the WHERE clause.");
}

struct err *
gw_pins_row(const struct gw_pins *pins, struct arena *a,
    const struct gw_pinned *p, struct str key)
{
	if (str_has_prefix(key, p->prefix))
		return NULL;
	return refused(pins, p->t,
	    ERR(a, ERRCODE_INVALID_TRANSACTION_STATE,
		"a row of table \"%.*s\" is outside the transaction's "
		"partition",
		STR_FMT(p->t->name)));
}
