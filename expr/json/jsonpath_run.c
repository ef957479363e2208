/* Evaluation of SQL/JSON paths, depth first. Each node hands its items to the
 * node that follows it, and the last one adds them to a sink. */
#include <math.h>

#include "base/fiber.h"
#include "base/guard.h"
#include "expr/func.h"
#include "expr/json/json_int.h"
#include "expr/json/jsonb.h"
#include "expr/json/jsonpath.h"
#include "expr/numeric/numeric.h"
#include "expr/text/are.h"

/* Frames are larger in some builds than JP_DEPTH_MAX allows for. */
#define STACK_RESERVE   (32u << 10)
#define STEPS_PER_CHECK 64
#define ID_STRIDE       10000000000 /* between the ids of unrelated objects */

enum truth { IS_FALSE, IS_TRUE, IS_UNKNOWN };

struct sink {
	struct jp_items items;
	bool any; /* one item is enough */
};

struct run {
	const struct ex_ctx *ctx;
	struct arena *arena;
	const struct jp_query *q;
	bool lax;
	bool lenient; /* a missing member or element is no error */
	bool fatal;   /* the error is not about the document: never silenced */
	struct jp_item current; /* @ */
	int64_t size;           /* of the array that `last` refers to */
	int64_t objects;        /* ids given to objects that keyvalue() made */
	int depth;
	uint32_t steps;
	struct ex_work work;
};

/* One application of a node to an item. */
struct step {
	struct run *r;
	const struct jp_node *n;
	struct sink *sink;
};

static struct err *apply(const struct step *s, struct jp_item v, bool unwrap);

static struct err *
fatal(struct run *r, struct err *err)
{
	r->fatal |= err != NULL;
	return err;
}

static struct err *
spend(struct run *r)
{
	guard_poll();
	if (r->depth > JP_DEPTH_MAX || fiber_stack_left() < STACK_RESERVE)
		return fatal(r, ERR(r->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
				    "stack depth limit exceeded"));
	if (++r->steps % STEPS_PER_CHECK)
		return NULL;
	TRY(fatal(r, arena_check(r->arena)));
	return fatal(r, ex_work_check(r->ctx, &r->work, "jsonpath"));
}

static struct jp_item
item(struct str json)
{
	return (struct jp_item){json, NULL};
}

static enum json_kind
kind_of(struct jp_item v)
{
	return v.moment ? JSON_BAD : json_kind(v.json);
}

static struct jp_item
number(struct run *r, struct str packed)
{
	struct buf b;

	buf_init(&b, r->arena);
	num_text(&b, packed);
	return item(buf_view(&b));
}

static bool
is_full(const struct sink *sink)
{
	return sink->any && sink->items.n;
}

static struct err *
add(struct run *r, struct jp_items *l, struct jp_item v)
{
	l->p = arena_more(r->arena, l->p, l->n, &l->cap, sizeof v);
	l->p[l->n++] = v;
	return spend(r);
}

/* Hands a result of s->n on. */
static struct err *
emit(const struct step *s, struct jp_item v)
{
	struct step next = {s->r, s->n->next, s->sink};

	return next.n ? apply(&next, v, s->r->lax)
		      : add(s->r, &s->sink->items, v);
}

/* Hands on each part of a container, or with `again` applies s->n to it. */
static struct err *
each_part(const struct step *s, struct jp_item v, bool again)
{
	struct json_iter it = json_iter(v.json);
	struct str key, part;

	while (!is_full(s->sink) && json_next(&it, &key, &part))
		TRY(again ? apply(s, item(part), false) : emit(s, item(part)));
	return NULL;
}

/* The items of an operand. In lax mode `unwrap` replaces arrays among them by
 * their elements. */
static struct err *
collect(
    struct run *r, const struct jp_node *n, bool unwrap, struct jp_items *out)
{
	struct sink sink = {0};
	struct step s = {r, n, &sink};

	*out = sink.items;
	TRY(apply(&s, r->current, r->lax));
	for (uint32_t i = 0; i < sink.items.n; i++) {
		struct jp_item v = sink.items.p[i];
		struct json_iter it = json_iter(v.json);
		struct str key, part;

		if (!unwrap || !r->lax || kind_of(v) != JSON_ARRAY)
			TRY(add(r, out, v));
		else
			while (json_next(&it, &key, &part))
				TRY(add(r, out, item(part)));
	}
	return NULL;
}

/* ---- predicates ---- */

static struct err *
order_of(struct run *r, struct jp_item x, struct jp_item y, int *out)
{
	const struct jp_moment *pair[2] = {x.moment, y.moment};

	if (x.moment)
		return fatal(
		    r, ex_jsonpath_moment_cmp(r->arena,
			   r->q->uses_zone ? r->ctx->env : NULL, pair, out));
	*out = jsonb_cmp(x.json, y.json);
	return NULL;
}

static struct err *
compare(
    const struct step *s, struct jp_item x, struct jp_item y, enum truth *out)
{
	/* For each operator: whether it holds for less, equal and greater. */
	static const bool holds[][3] = {[JP_EQ] = {0, 1, 0},
	    [JP_NE] = {1, 0, 1},
	    [JP_LT] = {1, 0, 0},
	    [JP_LE] = {1, 1, 0},
	    [JP_GT] = {0, 0, 1},
	    [JP_GE] = {0, 1, 1}};
	enum json_kind k = kind_of(x);
	int order;

	if (k != kind_of(y)) {
		if (k == JSON_NULL || kind_of(y) == JSON_NULL)
			*out = s->n->kind == JP_NE ? IS_TRUE : IS_FALSE;
		return NULL;
	}
	if (k == JSON_OBJECT || k == JSON_ARRAY || !x.moment != !y.moment ||
	    (x.moment && x.moment->has_date != y.moment->has_date))
		return NULL;
	TRY(order_of(s->r, x, y, &order));
	*out =
	    holds[s->n->kind][(order >= 0) + (order > 0)] ? IS_TRUE : IS_FALSE;
	return NULL;
}

static struct err *
test_pair(
    const struct step *s, struct jp_item x, struct jp_item y, enum truth *out)
{
	struct run *r = s->r;
	struct str text, prefix;
	bool yes;

	*out = IS_UNKNOWN;
	TRY(spend(r));
	if (s->n->kind < JP_STARTS_WITH)
		return compare(s, x, y, out);
	if (kind_of(x) != JSON_STRING || kind_of(y) != JSON_STRING)
		return NULL;
	TRY(ex_json_unquote(r->arena, x.json, &text));
	TRY(ex_json_unquote(r->arena, y.json, &prefix));
	yes = str_has_prefix(text, prefix);
	if (s->n->kind == JP_LIKE_REGEX)
		TRY(fatal(
		    r, ex_are_test(r->ctx, s->n->text,
			   ex_jsonpath_regex_flags(s->n) |
			       (ex_call_is_utf8(r->ctx) ? EX_ARE_UTF8 : 0),
			   text, &yes)));
	*out = yes ? IS_TRUE : IS_FALSE;
	return NULL;
}

/* True if any pair of items is. A pair that is unknown takes precedence in
 * strict mode, and gives way in lax mode. */
static struct err *
test_pairs(struct run *r, const struct jp_node *n, enum truth *out)
{
	enum truth decides = r->lax ? IS_TRUE : IS_UNKNOWN, t;
	struct step s = {r, n, NULL};
	struct jp_items left, right = {0};

	TRY(collect(r, n->left, true, &left));
	if (n->right)
		TRY(collect(r, n->right, n->kind != JP_STARTS_WITH, &right));
	*out = IS_FALSE;
	for (uint32_t i = 0; i < left.n; i++) {
		for (uint32_t j = 0; j < (n->right ? right.n : 1); j++) {
			TRY(test_pair(&s, left.p[i],
			    n->right ? right.p[j] : left.p[i], &t));
			if (t != IS_FALSE)
				*out = t;
			if (t == decides)
				return NULL;
		}
	}
	return NULL;
}

static struct err *test(
    struct run *r, const struct jp_node *n, enum truth *out);

static struct err *
test_kind(struct run *r, const struct jp_node *n, enum truth *out)
{
	enum truth decides = n->kind == JP_OR ? IS_TRUE : IS_FALSE, right;
	struct sink sink = {.any = r->lax};
	struct step s = {r, n->left, &sink};

	switch (n->kind) {
	case JP_OR:
	case JP_AND:
		TRY(test(r, n->left, out));
		if (*out == decides)
			return NULL;
		TRY(test(r, n->right, &right));
		if (right == decides || right == IS_UNKNOWN)
			*out = right;
		return NULL;
	case JP_NOT:
		TRY(test(r, n->left, out));
		if (*out != IS_UNKNOWN)
			*out = *out == IS_TRUE ? IS_FALSE : IS_TRUE;
		return NULL;
	case JP_IS_UNKNOWN:
		TRY(test(r, n->left, out));
		*out = *out == IS_UNKNOWN ? IS_TRUE : IS_FALSE;
		return NULL;
	case JP_EXISTS:
		TRY(apply(&s, r->current, r->lax));
		*out = sink.items.n ? IS_TRUE : IS_FALSE;
		return NULL;
	default:
		return test_pairs(r, n, out);
	}
}

/* An error about the document makes a predicate unknown. Only its truth
 * outlives a predicate, so a filter's memory does not grow with the items. */
static struct err *
test(struct run *r, const struct jp_node *n, enum truth *out)
{
	struct arena *outer = r->arena;
	struct err *err;

	r->arena = arena_new(outer, "jsonpath predicate");
	r->depth++;
	err = spend(r);
	if (!err)
		err = test_kind(r, n, out);
	r->depth--;
	if (err)
		*out = IS_UNKNOWN;
	err = err && r->fatal ? err_copy(outer, err) : NULL;
	arena_free(r->arena);
	r->arena = outer;
	return err;
}

static struct err *
predicate(const struct step *s)
{
	static const char *const names[] = {"false", "true", "null"};
	enum truth t;

	TRY(test(s->r, s->n, &t));
	return emit(s, item(str_c(names[t])));
}

static struct err *
filter(const struct step *s, struct jp_item v)
{
	struct jp_item outer = s->r->current;
	enum truth t;

	s->r->current = v;
	TRY(test(s->r, s->n->left, &t));
	s->r->current = outer;
	return t == IS_TRUE ? emit(s, v) : NULL;
}

/* ---- arithmetic ---- */

static struct err *
single_number(const struct step *s, const struct jp_items *l, const char *side,
    struct str *out)
{
	if (l->n == 1 && kind_of(l->p[0]) == JSON_NUMBER)
		return num_parse(s->r->arena, l->p[0].json, out);
	return ERR(s->r->arena, ERRCODE_SINGLETON_SQL_JSON_ITEM_REQUIRED,
	    "%s operand of jsonpath operator %s is not a single numeric value",
	    side, ex_jsonpath_name(s->n->kind));
}

static struct err *
binary(const struct step *s)
{
	static struct err *(*const operations[])(struct arena * a, struct str x,
	    struct str y,
	    struct str * out) = {num_add, num_sub, num_mul, num_div, num_mod};
	struct jp_items left, right;
	struct str x = STR_NONE, y = STR_NONE;

	TRY(collect(s->r, s->n->left, true, &left));
	TRY(collect(s->r, s->n->right, true, &right));
	TRY(single_number(s, &left, "left", &x));
	TRY(single_number(s, &right, "right", &y));
	TRY(operations[s->n->kind - JP_ADD](s->r->arena, x, y, &x));
	return emit(s, number(s->r, x));
}

static struct err *
unary(const struct step *s)
{
	struct arena *a = s->r->arena;
	struct jp_items l;
	struct str x;

	TRY(collect(s->r, s->n->left, true, &l));
	for (uint32_t i = 0; i < l.n && !is_full(s->sink); i++) {
		if (kind_of(l.p[i]) == JSON_NUMBER) {
			TRY(num_parse(a, l.p[i].json, &x));
			TRY(emit(s,
			    number(s->r,
				s->n->kind == JP_MINUS ? num_neg(a, x) : x)));
		} else if (!s->sink->any || s->n->next) {
			return ERR(a, ERRCODE_SQL_JSON_NUMBER_NOT_FOUND,
			    "operand of unary jsonpath operator %s is not a "
			    "numeric value",
			    ex_jsonpath_name(s->n->kind));
		}
	}
	return NULL;
}

/* ---- accessors ---- */

static struct err *
misapplied(const struct step *s, const char *sqlstate, const char *accessor)
{
	if (s->r->lenient)
		return NULL;
	return ERR(s->r->arena, sqlstate,
	    "jsonpath %s accessor can only be applied to an %s", accessor,
	    strstr(accessor, "array") ? "array" : "object");
}

static struct err *
member(const struct step *s, struct jp_item v)
{
	struct str part;

	if (kind_of(v) != JSON_OBJECT)
		return misapplied(
		    s, ERRCODE_SQL_JSON_MEMBER_NOT_FOUND, "member");
	TRY(ex_json_member(s->r->arena, v.json, s->n->text, &part));
	if (part.p)
		return emit(s, item(part));
	if (s->r->lenient)
		return NULL;
	return ERR(s->r->arena, ERRCODE_SQL_JSON_MEMBER_NOT_FOUND,
	    "JSON object does not contain key \"%.*s\"", STR_FMT(s->n->text));
}

static struct err *
variable(const struct step *s)
{
	struct run *r = s->r;
	struct str v;

	for (uint32_t i = 0; i < r->q->n_passed; i++)
		if (str_eq(r->q->passed[i].name, s->n->text))
			return emit(s, r->q->passed[i].item);
	TRY(ex_json_member(r->arena, r->q->variables, s->n->text, &v));
	if (v.p)
		return emit(s, item(v));
	return fatal(r, ERR(r->arena, ERRCODE_UNDEFINED_OBJECT,
			    "could not find jsonpath variable \"%.*s\"",
			    STR_FMT(s->n->text)));
}

static struct err *
bad_subscript(struct run *r, const char *why)
{
	return ERR(r->arena, ERRCODE_INVALID_SQL_JSON_SUBSCRIPT,
	    "jsonpath array subscript is %s", why);
}

static struct err *
subscript(struct run *r, const struct jp_node *n, int64_t size, int64_t *out)
{
	int64_t outer = r->size;
	struct jp_items l;
	struct err *err;
	struct str x;

	r->size = size;
	err = collect(r, n, false, &l);
	r->size = outer;
	TRY(err);
	if (l.n != 1 || kind_of(l.p[0]) != JSON_NUMBER)
		return bad_subscript(r, "not a single numeric value");
	TRY(num_parse(r->arena, l.p[0].json, &x));
	TRY(num_trunc(r->arena, x, 0, &x));
	return num_to_int(r->arena, x, EX_INT4, out)
		   ? bad_subscript(r, "out of integer range")
		   : NULL;
}

static struct err *
slice(const struct step *s, struct jp_item v, int64_t from, int64_t to)
{
	struct json_iter it = json_iter(v.json);
	struct str key, part;

	if (kind_of(v) != JSON_ARRAY)
		return from <= 0 && to >= 0 ? emit(s, v) : NULL;
	for (int64_t i = 0;
	     i <= to && !is_full(s->sink) && json_next(&it, &key, &part); i++)
		if (i >= from)
			TRY(emit(s, item(part)));
	return NULL;
}

/* Lax mode treats any other item as an array of one element. */
static struct err *
elements(const struct step *s, struct jp_item v)
{
	bool array = kind_of(v) == JSON_ARRAY;
	int64_t size = array ? ex_json_length(v.json) : 1, from = 0, to;

	if (!array && !s->r->lax)
		return misapplied(s, ERRCODE_SQL_JSON_ARRAY_NOT_FOUND, "array");
	for (uint32_t i = 0; i < s->n->n && !is_full(s->sink); i++) {
		const struct jp_subscript *range = &s->n->subscripts[i];

		TRY(subscript(s->r, range->from, size, &from));
		to = from;
		if (range->to)
			TRY(subscript(s->r, range->to, size, &to));
		if (!s->r->lenient && (from < 0 || from > to || to >= size))
			return bad_subscript(s->r, "out of bounds");
		TRY(slice(s, v, from, to));
	}
	return NULL;
}

static struct err *
any_element(const struct step *s, struct jp_item v)
{
	if (kind_of(v) == JSON_ARRAY)
		return each_part(s, v, false);
	return s->r->lax ? emit(s, v)
			 : misapplied(s, ERRCODE_SQL_JSON_ARRAY_NOT_FOUND,
			       "wildcard array");
}

/* .**{last} means the scalars below the item. */
static struct err *
descend(const struct step *s, struct jp_item v, uint32_t level)
{
	struct json_iter it = json_iter(v.json);
	struct str key, part;
	struct err *err = spend(s->r);

	if (!err && (level >= s->n->first ||
			(s->n->first == JP_LAST && s->n->last == JP_LAST &&
			    level && !ex_json_is_container(v.json))))
		err = emit(s, v);
	s->r->depth++;
	while (!err && level < s->n->last && !is_full(s->sink) &&
	       json_next(&it, &key, &part))
		err = descend(s, item(part), level + 1);
	s->r->depth--;
	return err;
}

static struct err *
descendants(const struct step *s, struct jp_item v)
{
	bool outer = s->r->lenient;
	struct err *err;

	s->r->lenient = true;
	err = descend(s, v, 0);
	s->r->lenient = outer;
	return err;
}

/* ---- methods ---- */

static struct err *
needs(const struct step *s, const char *sqlstate, const char *what)
{
	return ERR(s->r->arena, sqlstate,
	    "jsonpath item method .%s() can only be applied to %s",
	    ex_jsonpath_name(s->n->kind), what);
}

static struct err *
type_name(const struct step *s, struct jp_item v)
{
	return emit(s, item(str_c(arena_printf(s->r->arena, "\"%s\"",
			   v.moment ? ex_jsonpath_moment_type(v.moment)
				    : ex_json_kind_name(kind_of(v))))));
}

static struct err *
emit_int(const struct step *s, int64_t i)
{
	return emit(s, number(s->r, num_of_i64(s->r->arena, i)));
}

static struct err *
size_of(const struct step *s, struct jp_item v)
{
	if (kind_of(v) == JSON_ARRAY)
		return emit_int(s, ex_json_length(v.json));
	if (s->r->lax)
		return emit_int(s, 1);
	return s->r->lenient
		   ? NULL
		   : needs(s, ERRCODE_SQL_JSON_ARRAY_NOT_FOUND, "an array");
}

static struct err *
rounded(const struct step *s, struct jp_item v)
{
	struct arena *a = s->r->arena;
	struct str x;

	if (kind_of(v) != JSON_NUMBER)
		return needs(
		    s, ERRCODE_NON_NUMERIC_SQL_JSON_ITEM, "a numeric value");
	TRY(num_parse(a, v.json, &x));
	if (s->n->kind == JP_ABS)
		x = num_abs(a, x);
	else
		TRY((s->n->kind == JP_FLOOR ? num_floor : num_ceil)(a, x, &x));
	return emit(s, number(s->r, x));
}

static struct err *
to_double(const struct step *s, struct jp_item v)
{
	bool string = kind_of(v) == JSON_STRING;
	struct arena *a = s->r->arena;
	struct str text = v.json;
	struct val d;

	if (string)
		TRY(ex_json_unquote(a, v.json, &text));
	else if (kind_of(v) != JSON_NUMBER)
		return needs(s, ERRCODE_NON_NUMERIC_SQL_JSON_ITEM,
		    "a string or numeric value");
	if (!ex_in(a, &ex_env_default, EX_FLOAT8, -1, text, &d) &&
	    isfinite(d.u.d))
		return emit(
		    s, string ? number(s->r, num_of_double(a, d.u.d)) : v);
	return ERR(a, ERRCODE_NON_NUMERIC_SQL_JSON_ITEM,
	    "%s argument of jsonpath item method .double() is %s",
	    string ? "string" : "numeric",
	    string ? "not a valid representation of a double precision number"
		   : "out of range for type double precision");
}

/* An object of the document is identified by its offset in the text. */
static int64_t
object_id(struct run *r, struct str object)
{
	const struct str within[2] = {r->q->target, r->q->variables};

	for (int i = 0; i < 2; i++) {
		uintptr_t at = (uintptr_t)object.p - (uintptr_t)within[i].p;

		if (at < within[i].len)
			return i * ID_STRIDE + (int64_t)at;
	}
	return (2 + r->objects++ % (INT64_MAX / ID_STRIDE - 2)) * ID_STRIDE;
}

static struct err *
keyvalue(const struct step *s, struct jp_item v)
{
	struct json_iter it = json_iter(v.json);
	struct str key, part;
	long long id;

	if (kind_of(v) != JSON_OBJECT)
		return needs(s, ERRCODE_SQL_JSON_OBJECT_NOT_FOUND, "an object");
	id = object_id(s->r, v.json);
	while (!is_full(s->sink) && json_next(&it, &key, &part))
		TRY(emit(
		    s, item(str_c(arena_printf(s->r->arena,
			   "{\"id\": %lld, \"key\": %.*s, \"value\": %.*s}", id,
			   STR_FMT(key), STR_FMT(part))))));
	return NULL;
}

static struct err *
to_moment(const struct step *s, struct jp_item v)
{
	struct str text;
	struct err *err;

	if (kind_of(v) != JSON_STRING)
		return needs(s,
		    ERRCODE_INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION,
		    "a string");
	TRY(ex_json_unquote(s->r->arena, v.json, &text));
	/* Indexes of earlier releases hold results of the immutable functions
	 * of the locale C, so there .datetime() still reads no zone's name. */
	if (s->n->kind == JP_DATETIME &&
	    (s->n->text.p ||
		!(s->r->q->uses_zone || ex_call_is_utf8(s->r->ctx))))
		err = ex_jsonpath_moment(s->r->arena, text, s->n->text, &v);
	else
		err = ex_jsonpath_moment_as(s->r->arena,
		    s->r->q->uses_zone ? s->r->ctx->env : NULL, s->n, text, &v);
	if (!err)
		ex_jsonpath_warn_of_precision(
		    s->r->arena, s->r->ctx->env, s->n);
	if (err && err_is(err, ERRCODE_FEATURE_NOT_SUPPORTED))
		return fatal(s->r, err);
	return err ? err : emit(s, v);
}

static struct err *
converted(const struct step *s, struct jp_item v)
{
	struct err *err = ex_jsonpath_convert(s->r->arena, s->n, &v);

	if (err && !err_is(err, ERRCODE_NON_NUMERIC_SQL_JSON_ITEM))
		return fatal(s->r, err);
	return err ? err : emit(s, v);
}

/* ---- dispatch ---- */

static struct err *
apply_kind(const struct step *s, struct jp_item v)
{
	switch (s->n->kind) {
	case JP_PLUS:
	case JP_MINUS:
		return unary(s);
	case JP_LITERAL:
		return emit(s, item(s->n->text));
	case JP_VARIABLE:
		return variable(s);
	case JP_ROOT:
		return emit(s, item(s->r->q->target));
	case JP_CURRENT:
		return emit(s, s->r->current);
	case JP_LAST_INDEX:
		return emit_int(s, s->r->size - 1);
	case JP_MEMBER:
		return member(s, v);
	case JP_ANY_MEMBER:
		return kind_of(v) == JSON_OBJECT
			   ? each_part(s, v, false)
			   : misapplied(s, ERRCODE_SQL_JSON_OBJECT_NOT_FOUND,
				 "wildcard member");
	case JP_ELEMENTS:
		return elements(s, v);
	case JP_ANY_ELEMENT:
		return any_element(s, v);
	case JP_DESCENDANTS:
		return descendants(s, v);
	case JP_FILTER:
		return filter(s, v);
	case JP_TYPE:
		return type_name(s, v);
	case JP_SIZE:
		return size_of(s, v);
	case JP_ABS:
	case JP_FLOOR:
	case JP_CEILING:
		return rounded(s, v);
	case JP_DOUBLE:
		return to_double(s, v);
	case JP_KEYVALUE:
		return keyvalue(s, v);
	default:
		if (s->n->kind >= JP_BIGINT)
			return converted(s, v);
		if (s->n->kind >= JP_DATETIME)
			return to_moment(s, v);
		return s->n->kind <= JP_EXISTS ? predicate(s) : binary(s);
	}
}

/* With `unwrap`, a node that does not work on arrays applies to each element.
 */
static struct err *
apply(const struct step *s, struct jp_item v, bool unwrap)
{
	enum jp_kind k = s->n->kind;
	struct err *err;

	TRY(spend(s->r));
	unwrap &=
	    kind_of(v) == JSON_ARRAY && (k == JP_MEMBER || k == JP_ANY_MEMBER ||
					    k == JP_FILTER || k >= JP_ABS);
	s->r->depth++;
	err = unwrap ? each_part(s, v, true) : apply_kind(s, v);
	s->r->depth--;
	return err;
}

struct err *
ex_jsonpath_run(const struct ex_ctx *ctx, struct jp_query *q)
{
	bool lax = !q->path->strict;
	struct run r = {.ctx = ctx,
	    .arena = ctx->arena,
	    .q = q,
	    .lax = lax,
	    .lenient = lax,
	    .current = item(q->target)};
	/* Strict mode must see every error, so it never stops early. */
	struct sink sink = {.any = q->any && lax};
	struct step s = {&r, q->path->root, &sink};
	struct err *err;

	if (json_kind(q->variables) != JSON_OBJECT)
		return err_detail(ERR(r.arena, ERRCODE_INVALID_PARAMETER_VALUE,
				      "\"vars\" argument is not an object"),
		    "Jsonpath parameters should be encoded as key-value pairs "
		    "of \"vars\" object.");
	err = apply(&s, r.current, lax);
	q->found = sink.items;
	q->failed = err != NULL;
	return q->silent && !r.fatal ? NULL : err;
}
