/* What conditions say of the columns of a key: values, bounds, NULL. */
#include <math.h>

#include "base/mutate.h"
#include "expr/array/array.h"
#include "expr/geometry/shape.h"
#include "expr/op.h"
#include "expr/quantifier.h"
#include "expr/scalar/integer.h"
#include "expr/scalar/oid.h"
#include "expr/text/order_key.h"
#include "sql/bind/new_refusal.h"
#include "sql/plan/plan_int.h"

const char *
sql_op_name(const struct ex_func *f)
{
	const struct ex_op *op = f->n_args == 2 ? ex_op_of(f) : NULL;

	/* Comparisons of shapes have a tolerance, and follow from no order. */
	if (op && ex_is_shape(op->left) &&
	    (sql_is_comparison(op->name) || strcmp(op->name, "<>") == 0))
		return NULL;
	return op ? op->name : NULL;
}

/* ---- recognising columns ---- */

const struct expr *
sql_behind_cast(const struct expr *e)
{
	const struct ex_func *f;

	if (e->n_args != 1 ||
	    !ex_relabel_keeps_order(e->args[0]->type, e->type))
		return NULL;
	if (e->node == EX_TYPMOD && e->typmod < 0)
		return e->args[0];
	if (e->node == EX_CALL &&
	    ex_find_cast(e->args[0]->type, e->type, EX_IMPLICIT, &f) &&
	    f == e->u.func)
		return e->args[0];
	return NULL;
}

struct expr *
sql_sorted_value(struct expr *e)
{
	if (!sql_behind_cast(e))
		return e;
	if (e->node == EX_TYPMOD)
		return e->type == EX_BPCHAR ? e : e->args[0];
	return e->type == EX_INT4 || e->type == EX_INT8 ||
		       e->type == EX_NUMERIC || e->type == EX_TEXT
		   ? e->args[0]
		   : e;
}

bool
sql_key_is(
    const struct sql_key *k, const struct sql_key_col *c, const struct expr *e)
{
	if (!c->col)
		return c->tree && ex_equal(c->tree, e);
	if (e->node != EX_COLUMN)
		return false;
	for (uint32_t i = 0; i < k->rel->n_cols; i++)
		if (k->rel->cols[i].pos == e->u.col + 1 &&
		    k->rel->cols[i].id == c->col->id)
			return true;
	return false;
}

static struct sql_key_col *
key_col(const struct sql_key *k, const struct expr *e)
{
	const struct expr *inner = sql_behind_cast(e);

	for (uint32_t i = 0; i < k->n; i++)
		if (sql_key_is(k, &k->cols[i], e) ||
		    (inner && sql_key_is(k, &k->cols[i], inner))) {
			k->cols[i].eq_expr = e;
			return &k->cols[i];
		}
	return NULL;
}

bool
sql_key_orders_by(
    const struct sql_key *k, const struct sql_key_col *c, const struct expr *e)
{
	struct expr *operand;
	struct str locale;

	if (!c->order_locale.len)
		return sql_key_is(k, c, e);
	operand = ex_order_key_operand(e, &locale);
	return operand && str_eq(locale, c->order_locale) &&
	       (sql_key_is(k, c, operand) ||
		   sql_key_is(k, c, sql_sorted_value(operand)));
}

/* The column that a range of e bounds. */
static struct sql_key_col *
range_col(const struct sql_key *k, const struct expr *e)
{
	struct sql_key_col *c = key_col(k, e);

	if (c && !c->order_locale.len)
		return c;
	for (c = k->cols; c < k->cols + k->n; c++)
		if (c->order_locale.len && sql_key_orders_by(k, c, e)) {
			if (!c->has_eq)
				c->eq_expr = e;
			return c;
		}
	return NULL;
}

/* Values of several types, as they were stored. */
static bool
is_open(const struct sql_key *k, const struct sql_key_col *c)
{
	return k->t->open && c->col && !(c->col->flags & CL_COL_HIDDEN);
}

static bool
has_one_type(const struct sql_key *k, const struct sql_key_col *c)
{
	return !is_open(k, c) ||
	       (c->type != EX_UNKNOWN && !(c->col->flags & CL_COL_MIXED) &&
		   !mutate("open_or_is_no_list"));
}

/* A lookup in a mixed primary key may find more than its condition does
 * (finds_equal_numbers), so no other key must gain on it. */
bool
sql_key_has_single_types(const struct sql_key *k)
{
	for (uint32_t i = 0; k->t->open && i < k->t->n_pkey; i++)
		if (cl_table_column_id(k->t, k->t->pkey[i])->flags &
		    CL_COL_MIXED)
			return false;
	for (uint32_t i = 0; k->t->open && i < k->n; i++)
		if (!has_one_type(k, &k->cols[i]))
			return false;
	return true;
}

/* ---- equality ---- */

/* Programs of release 0.5.0 rely on a lookup in a mixed primary key to find 1.0
 * by 1. Every other comparison of a mixed column is one of texts. */
static bool
finds_equal_numbers(struct sql_exec *x, const struct cl_table *t, uint32_t id)
{
	return cl_table_in_key(t, id) &&
	       sql_session_is_for_11(x->arena, x->env);
}

/* Numbers and texts have their own probes. Any other value, such as a date
 * beside a timestamp, is converted to the only type that the column has. That
 * includes char(n), whose keys are not those of texts. */
static bool
needs_probes(const struct sql_key *k, const struct sql_key_col *c)
{
	const struct ex_type *t = ex_type(c->type);

	return is_open(k, c) &&
	       (c->type == EX_UNKNOWN || t->category == 'N' ||
		   (t->category == 'S' && c->type != EX_BPCHAR));
}

/* The values of a column that equal one of vs. False: cannot tell. */
static bool
eq_values(struct sql_key *k, struct sql_key_col *c, const struct val *vs,
    uint32_t n, bool as_text, struct val *eq, uint32_t *n_eq)
{
	*n_eq = 0;
	for (uint32_t i = 0; i < n; i++) {
		struct sql_local_times local;
		enum sql_fit f;

		if (vs[i].null)
			continue;
		if (needs_probes(k, c)) {
			*n_eq += sql_probes(
			    k->x, c->col, vs[i], as_text, &eq[*n_eq]);
			continue;
		}
		f = sql_fit(k->x, vs[i], c->type, &eq[*n_eq]);
		if (f != SQL_FIT_UNKNOWN) {
			*n_eq += f == SQL_FIT_EXACT;
			continue;
		}
		if (!sql_local_times(k->x, vs[i], c->type, &local))
			return false;
		for (uint32_t at = 0; at < local.n_equal; at++)
			eq[(*n_eq)++] = local.equal[at];
	}
	return true;
}

/* About what a value of a list takes as a key, if that has no long column. */
#define LISTED_KEY_BYTES 128u

/* Each value makes a key, with a copy of the other columns. So a huge list must
 * be shorter than the table, and its keys must fit into a quarter of the
 * memory.
 */
static bool
is_too_long(
    const struct sql_key *k, const struct sql_key_col *c, uint32_t values)
{
	size_t memory =
	    k->x->env->memory_max ? k->x->env->memory_max : SQL_MEMORY_DEFAULT;

	if (values <= SQL_POINTS_MAX)
		return false;
	for (uint32_t i = 0; i < (k->index ? k->index->n_columns : k->n); i++)
		if (&k->cols[i] != c && val_has_bytes(k->cols[i].type) &&
		    k->cols[i].type != EX_UUID)
			return true;
	return k->t->open || mutate("huge_list_is_no_key") ||
	       values > memory / 4 / LISTED_KEY_BYTES ||
	       values > sql_table_rows(k->x, k->t);
}

/* Returns the most values of the column that equal one constant. */
static uint32_t
equals_max(const struct sql_key *k, const struct sql_key_col *c)
{
	if (is_open(k, c))
		return SQL_PROBES_MAX;
	return c->type == EX_TIMESTAMP || c->type == EX_DATE
		   ? SQL_LOCAL_TIMES_MAX
		   : 1;
}

/* A number is compared with a float as a float, so that many keys can equal
 * one value. The probes find only one of them. */
static bool
has_inexact_probe(const struct sql_key *k, const struct sql_key_col *c,
    const struct val *vs, uint32_t n)
{
	if (!is_open(k, c) || !has_one_type(k, c))
		return false;
	for (uint32_t i = 0; i < n; i++)
		if (!vs[i].null &&
		    (vs[i].type == EX_FLOAT4 || vs[i].type == EX_FLOAT8) &&
		    (c->type == EX_NUMERIC ||
			(ex_is_integer(c->type) && fabs(vs[i].u.d) >= 0x1p53)))
			return true;
	return false;
}

/* Programs of release 0.5.0 rely on a lookup for = and IN, unless it stands in
 * an arm of an OR. The conjuncts of an arm name no relations. */
static bool
is_lookup_of_11(const struct sql_key *k, const struct sql_conj *conj)
{
	return conj->rels &&
	       (conj->e->node == EX_CALL || conj->e->node == EX_IN) &&
	       sql_session_is_for_11(k->x->arena, k->x->env);
}

static void
note_eq(struct sql_key *k, struct sql_key_col *c, const struct val *vs,
    uint32_t n, struct sql_conj *conj)
{
	/* The key 1 of type numeric may be shown as 1.0, so a filter remains.
	 */
	bool as_text = is_open(k, c) && c->col->flags & CL_COL_MIXED &&
		       !finds_equal_numbers(k->x, k->t, c->col->id);
	uint32_t per = equals_max(k, c), n_eq;
	struct val *eq;

	if (is_too_long(k, c, n) ||
	    (has_inexact_probe(k, c, vs, n) && !is_lookup_of_11(k, conj)))
		return;
	eq = NEW_N(k->x->arena, struct val, n * per + 1);
	if (!eq_values(k, c, vs, n, as_text, eq, &n_eq))
		return;
	/* Two conditions on one column: the shorter list leads, the other
	 * stays a filter. */
	if (c->has_eq && c->n_eq <= n_eq)
		return;
	if (n_eq == 0)
		k->empty = true;
	c->has_eq = true;
	c->eq = eq;
	c->n_eq = n_eq;
	c->eq_conj = conj;
	c->eq_loose = as_text;
}

static bool
note_in(struct sql_key *k, struct sql_conj *conj)
{
	const struct expr *e = conj->e;
	struct sql_key_col *c;
	struct val *vs;

	if (e->node != EX_IN || !(c = key_col(k, e->args[0])))
		return false;
	if (is_too_long(k, c, e->n_args - 1))
		return false;
	vs = NEW_N(k->x->arena, struct val, e->n_args);
	for (uint32_t i = 1; i < e->n_args; i++) {
		if (e->args[i]->node != EX_CONST)
			return false;
		vs[i - 1] = e->args[i]->u.con;
	}
	note_eq(k, c, vs, e->n_args - 1, conj);
	return true;
}

/* Folding turns `column = ANY (constants)` into IN, unless the types differ or
 * the array is huge. EXPLAIN's stand-ins have a negative position. */
static bool
note_any(struct sql_key *k, struct sql_conj *conj)
{
	const struct expr *e = conj->e, *array, *test;
	struct sql_key_col *c;
	const struct val *vs;
	const char *op;
	uint32_t n;

	if (e->node != EX_ANY_OF || mutate("any_is_no_list"))
		return false;
	array = e->args[1];
	test = e->args[2];
	op = test->node == EX_CALL ? sql_op_name(test->u.func) : NULL;
	if (!op || strcmp(op, "=") != 0 || !ex_is_constant_array(array) ||
	    array->position < 0 ||
	    !ex_are_quantified(test->args[0], test->args[1]))
		return false;
	c = key_col(k, e->args[0]);
	if (!c || !sql_key_has_single_types(k) || ex_type_is_record(c->type) ||
	    is_too_long(k, c, ex_array_open(array->u.con).n))
		return false;
	vs = ex_array_values(k->x->arena, array->u.con, &n);
	note_eq(k, c, vs, n, conj);
	return true;
}

/* Reads `column = constant`, either way round. */
static struct sql_key_col *
read_equality(const struct sql_key *k, const struct expr *e, struct val *v)
{
	struct sql_key_col *c;
	const char *op;
	bool first;

	if (e->node != EX_CALL || e->n_args != 2)
		return NULL;
	first = e->args[0]->node == EX_CONST;
	if (e->args[!first]->node != EX_CONST ||
	    !(c = key_col(k, e->args[first])))
		return NULL;
	*v = e->args[!first]->u.con;
	op = sql_op_name(e->u.func);
	return op && strcmp(op, "=") == 0 ? c : NULL;
}

/* x = 1 OR x = 2 is x IN (1, 2). */
static bool
note_equalities(struct sql_key *k, struct sql_conj *conj)
{
	const struct expr *e = conj->e;
	struct sql_key_col *c;
	struct val first, *vs;

	if (e->node != EX_OR || !(c = read_equality(k, e->args[0], &first)) ||
	    !sql_key_has_single_types(k))
		return false;
	vs = NEW_N(k->x->arena, struct val, e->n_args);
	for (uint32_t i = 0; i < e->n_args; i++)
		if (read_equality(k, e->args[i], &vs[i]) != c)
			return false;
	note_eq(k, c, vs, e->n_args, conj);
	return true;
}

/* x IS NULL finds what equals NULL among keys; a primary key has none. */
static bool
note_null(struct sql_key *k, struct sql_conj *conj)
{
	struct sql_key_col *c;

	if (conj->e->node == EX_IS_NOT_NULL && !k->t->open &&
	    ((c = key_col(k, conj->e->args[0])) ||
		(c = range_col(k, conj->e->args[0]))))
		c->not_null = true;
	if (conj->e->node != EX_IS_NULL)
		return false;
	c = key_col(k, conj->e->args[0]);
	if (!c || !c->nullable || c->has_eq)
		return true;
	c->has_eq = true;
	c->eq = NEW(k->x->arena, struct val);
	*c->eq = val_null(c->type);
	c->n_eq = 1;
	c->eq_conj = conj;
	return true;
}

/* A condition that is a column, or the contrary of one. */
static bool
note_bool(struct sql_key *k, struct sql_conj *conj)
{
	const struct expr *e = conj->e;
	bool is = true;
	struct sql_key_col *c = key_col(k, e);
	struct val v;

	if (!c && (e->node == EX_NOT || e->node == EX_IS_FALSE ||
		      e->node == EX_IS_TRUE)) {
		is = e->node == EX_IS_TRUE;
		c = key_col(k, e->args[0]);
	}
	if (!c || c->type != EX_BOOL || k->t->open)
		return false;
	v = val_bool(is);
	note_eq(k, c, &v, 1, conj);
	return true;
}

/* ---- ranges ---- */

static struct val
in_order(const struct sql_key *k, const struct sql_key_col *c, struct val v)
{
	return c->order_locale.len && v.type != EX_BYTEA &&
		       ex_index_order_key(k->x->arena, c->order_locale, v, &v)
		   ? val_copy(k->x->arena, v)
		   : v;
}

static int
compare(const struct sql_key *k, const struct sql_key_col *c, struct val x,
    struct val y)
{
	return ex_type(x.type)->cmp(in_order(k, c, x), in_order(k, c, y));
}

/* Turns an order key into the value that the index makes it from. */
static bool
from_order_key(
    const struct sql_key *k, const struct sql_key_col *c, struct val *v)
{
	struct val key = *v, again;

	v->u.s = ex_order_key_text(key.u.s);
	return ex_index_order_key(k->x->arena, c->order_locale, *v, &again) &&
	       str_eq(again.u.s, key.u.s);
}

/* Of two bounds on one side the narrower is used; the other remains a filter.
 */
static void
set_lower(const struct sql_key *k, struct sql_key_col *c, struct val v,
    bool incl, bool loose, struct sql_conj *conj)
{
	int order = c->lo_conj ? compare(k, c, v, c->lo) : 1;

	if (order < 0 || (order == 0 && incl))
		return;
	c->has_lo = true;
	c->lo = v;
	c->lo_incl = incl;
	c->lo_loose = loose;
	c->lo_conj = conj;
}

static void
set_upper(const struct sql_key *k, struct sql_key_col *c, struct val v,
    bool incl, bool loose, struct sql_conj *conj)
{
	int order = c->hi_conj ? compare(k, c, v, c->hi) : -1;

	if (order > 0 || (order == 0 && incl))
		return;
	c->has_hi = true;
	c->hi = v;
	c->hi_incl = incl;
	c->hi_loose = loose;
	c->hi_conj = conj;
}

static bool
has_plain_order(uint32_t type)
{
	return ex_is_integer(type) || type == EX_NUMERIC || type == EX_FLOAT4 ||
	       type == EX_FLOAT8 || type == EX_TEXT || type == EX_VARCHAR ||
	       type == EX_UUID || type == EX_DATE || type == EX_TIMESTAMP ||
	       type == EX_TIMESTAMPTZ;
}

/* The bound applies to the keys of one type. The catalog may not know of the
 * others yet, so those are read too, and the condition remains a filter. */
static void
note_open_bound(struct sql_key *k, struct sql_key_col *c, const char *op,
    struct val v, struct sql_conj *conj)
{
	struct val out;

	if (is_open(k, c) && sql_key_has_single_types(k) &&
	    has_plain_order(c->type) &&
	    sql_fit(k->x, v, c->type, &out) == SQL_FIT_EXACT &&
	    !mutate("open_range_is_no_key"))
		(op[0] == '>' ? set_lower : set_upper)(
		    k, c, out, op[1] == '=', true, conj);
}

static void
note_bound(struct sql_key *k, struct sql_key_col *c, const char *op,
    struct val v, struct sql_conj *conj)
{
	bool lower = op[0] == '>', incl = op[1] == '=', loose = false;
	struct sql_local_times local;
	struct val out;

	if (k->t->open) {
		note_open_bound(k, c, op, v, conj);
		return;
	}
	switch (sql_fit(k->x, v, c->type, &out)) {
	case SQL_FIT_EXACT:
		break;
	case SQL_FIT_BELOW: /* c > v is c > out; c < v is c <= out */
		incl = !lower;
		break;
	case SQL_FIT_ABOVE: /* c > v is c >= out; c < v is c < out */
		incl = lower;
		break;
	case SQL_FIT_UNKNOWN:
		if (!sql_local_times(k->x, v, c->type, &local))
			return;
		out = lower ? local.first : local.last;
		incl = loose = true;
		break;
	default:
		return;
	}
	if (!c->order_locale.len || from_order_key(k, c, &out))
		(lower ? set_lower : set_upper)(k, c, out, incl, loose, conj);
}

/* ---- patterns ---- */

#define FUNC_TEXTLIKE      850u
#define FUNC_TEXTREGEXEQ   1420000u
#define FUNC_STARTS_WITH   3696u
#define PATTERN_PREFIX_MAX 256u

static void
like_prefix(struct str pattern, struct buf *out)
{
	for (size_t i = 0; i < pattern.len; i++) {
		if (pattern.p[i] == '%' || pattern.p[i] == '_' ||
		    (pattern.p[i] == '\\' && ++i == pattern.len))
			return;
		buf_u8(out, (uint8_t)pattern.p[i]);
	}
}

/* Only ^ followed by ASCII characters without a special meaning. */
static void
regex_prefix(struct str pattern, struct buf *out)
{
	size_t end = 1;

	if (!str_has_prefix(pattern, STR("^")) ||
	    memchr(pattern.p, '|', pattern.len))
		return;
	while (end < pattern.len && pattern.p[end] >= ' ' &&
	       pattern.p[end] <= '~' &&
	       !strchr("\\^$.[]()*+?{}", pattern.p[end]))
		end++;
	/* A quantifier may make the last character optional, even from behind a
	 * comment in parentheses. */
	if (end > 1 && end < pattern.len && strchr("*?{(", pattern.p[end]))
		end--;
	buf_put(out, pattern.p + 1, end - 1);
}

/* Texts with a prefix form a range, since keys order them by bytes. */
bool
sql_pattern_range(
    struct arena *a, const struct expr *e, struct val *lo, struct val *hi)
{
	struct str prefix;
	struct buf b;

	if (e->args[1]->node != EX_CONST || e->args[1]->u.con.null)
		return false;
	buf_init(&b, a);
	if (e->u.func->id == FUNC_TEXTLIKE)
		like_prefix(e->args[1]->u.con.u.s, &b);
	else if (ex_plain_id(e->u.func) == FUNC_TEXTREGEXEQ)
		regex_prefix(e->args[1]->u.con.u.s, &b);
	else if (e->u.func->id == FUNC_STARTS_WITH)
		buf_str(&b, e->args[1]->u.con.u.s);
	if (!b.len)
		return false;
	prefix = str_of(
	    b.p, b.len < PATTERN_PREFIX_MAX ? b.len : PATTERN_PREFIX_MAX);
	*lo = val_str(EX_TEXT, prefix);
	*hi = val_str(EX_TEXT, cl_key_after_prefix(a, prefix));
	return true;
}

static void
note_pattern(struct sql_key *k, struct sql_key_col *c, struct sql_conj *conj)
{
	struct val lo, hi;

	if (k->t->open || (c->type != EX_TEXT && c->type != EX_VARCHAR) ||
	    !sql_pattern_range(k->x->arena, conj->e, &lo, &hi))
		return;
	if (c->order_locale.len &&
	    !ex_order_key_range(
		k->x->arena, c->order_locale, lo.u.s, &lo.u.s, &hi.u.s))
		return;
	lo.type = hi.type = c->order_locale.len ? EX_BYTEA : c->type;
	set_lower(k, c, lo, true, true, conj);
	if (hi.u.s.len)
		set_upper(k, c, hi, false, true, conj);
}

/* ---- comparisons ---- */

static const char *
swapped(const char *op)
{
	return op[0] == '<'   ? (op[1] == '=' ? ">=" : ">")
	       : op[0] == '>' ? (op[1] == '=' ? "<=" : "<")
			      : op;
}

bool
sql_is_comparison(const char *op)
{
	return op &&
	       (!strcmp(op, "=") || !strcmp(op, "<") || !strcmp(op, "<=") ||
		   !strcmp(op, ">") || !strcmp(op, ">="));
}

static void
note_call(struct sql_key *k, struct sql_conj *conj)
{
	const struct expr *e = conj->e, *con;
	struct sql_key_col *c;
	const char *op;
	bool first;

	if (e->node != EX_CALL || e->n_args != 2)
		return;
	first = e->args[1]->node != EX_CONST;
	con = e->args[!first];
	if (con->node != EX_CONST)
		return;
	op = sql_op_name(e->u.func);
	c = (sql_is_comparison(op) && op[0] != '=' ? range_col : key_col)(
	    k, e->args[first]);
	if (con->u.con.null && sql_is_comparison(op))
		k->empty = true; /* never true */
	if (!c || con->u.con.null)
		return;
	if (!sql_is_comparison(op))
		note_pattern(k, c, conj);
	else if (op[0] == '=')
		note_eq(k, c, &con->u.con, 1, conj);
	else
		note_bound(k, c, first ? swapped(op) : op, con->u.con, conj);
}

void
sql_key_note(struct sql_key *k, struct sql_conj *conj)
{
	const struct expr *e = conj->e;

	if (e->node == EX_CONST) {
		if (e->u.con.null || !e->u.con.u.b)
			k->empty = true;
		return;
	}
	if (!note_in(k, conj) && !note_null(k, conj) && !note_bool(k, conj) &&
	    !note_equalities(k, conj) && !note_any(k, conj))
		note_call(k, conj);
}

void
sql_key_note_lookup(struct sql_key *k, const struct sql_lookup *lookup)
{
	struct sql_key_col *c;

	for (uint32_t i = 0; i < lookup->n_exprs; i++) {
		c = key_col(k, lookup->exprs[i]);
		if (!c || (c->has_eq && c->n_eq <= lookup->n_values))
			continue;
		c->has_eq = c->looked_up = true;
		c->eq = NULL;
		c->eq_conj = NULL;
		c->n_eq = 1;
	}
	c = lookup->range && !k->t->open ? range_col(k, lookup->range) : NULL;
	if (!c || c->has_eq)
		return;
	c->looked_up = true;
	c->has_lo |= lookup->lower;
	c->has_hi |= lookup->upper;
	c->lo_conj = c->hi_conj = NULL;
}

/* ---- rows that are judged again ---- */

/* The column that e holds equal to constants, by = or IN; or NULL. */
static struct expr *
equated(const struct expr *e)
{
	const char *op = e->node == EX_CALL ? sql_op_name(e->u.func) : NULL;
	uint32_t at;

	if (e->node != EX_IN && !(op && strcmp(op, "=") == 0))
		return NULL;
	at = op && e->args[0]->node == EX_CONST;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (e->args[i]->node != (i == at ? EX_COLUMN : EX_CONST))
			return NULL;
	return e->args[at];
}

/* With finds_equal_numbers 9 finds 9.0, which it does not equal as text. A
 * row's key never changes, so all that is left to ask is whether an outer join
 * has dropped the row since. */
struct expr *
sql_retest(struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	struct sql_conjs conjs = {0};
	struct expr **es;

	if (!e)
		return NULL;
	sql_split_and(x, q, sql_fold_condition(x, e), &conjs);
	es = NEW_N(x->arena, struct expr *, conjs.n);
	for (uint32_t i = 0; i < conjs.n; i++) {
		struct expr *c = equated(conjs.items[i].e);
		const struct sql_rel_col *col;
		const struct sql_rel *r;

		es[i] = conjs.items[i].e;
		if (c && sql_query_column(q, c->u.col, &r, &col) &&
		    col->mixed && r->kind == SQL_REL_TABLE &&
		    finds_equal_numbers(x, r->table, col->id))
			es[i] = ex_op(x->arena, EX_IS_NOT_NULL, EX_BOOL,
			    arena_dup(x->arena, &c, sizeof c), 1);
	}
	return sql_join_and(x, es, conjs.n);
}
