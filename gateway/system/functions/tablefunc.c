/* The functions of the extension tablefunc. As in PostgreSQL, names, categories
 * and keys are compared as text. */
#include "base/guard.h"
#include "base/map.h"
#include "expr/guarded.h"
#include "expr/input.h"
#include "expr/record/record.h"
#include "expr/scalar/random.h"
#include "gateway/system/functions/query_text.h"
#include "gateway/system/relation.h"

#define FN_QUOTE_LITERAL 1283

/* ---- a result, which is complete before its first row is returned ---- */

struct result {
	struct arena *arena;
	const struct ex_env *env;
	const char *function;
	const struct ex_shape *shape;
	bool is_record; /* the caller defines the columns */
	struct val **rows;
	uint32_t n, cap, next;
};

static struct err *
open_result(const struct ex_ctx *ctx, const char *function, void **state)
{
	const struct ex_func *f = ctx->call->u.func;
	struct result *r = *state = NEW(ctx->arena, struct result);

	*r = (struct result){ctx->arena, ctx->env, function,
	    f->columns.n ? &f->columns : ctx->call->shape,
	    .is_record = !f->columns.n};
	if (r->shape)
		return NULL;
	return ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "function returning record called in context that cannot accept "
	    "type record");
}

static struct val *
add_row(struct result *r)
{
	struct val *row = NEW_N(r->arena, struct val, r->shape->n);

	for (uint32_t i = 0; i < r->shape->n; i++)
		row[i] = val_null(r->shape->fields[i].type);
	r->rows =
	    arena_more(r->arena, r->rows, r->n, &r->cap, sizeof(struct val *));
	return r->rows[r->n++] = row;
}

SET_NEXT(result_next)
{
	struct result *r = state;

	if ((*done = r->next == r->n))
		return NULL;
	if (r->is_record)
		return ex_record_make(ctx->arena, EX_RECORD, NULL,
		    r->rows[r->next++], r->shape->n, out);
	memcpy(out, r->rows[r->next++], r->shape->n * sizeof *out);
	return NULL;
}

/* The text of NULL has no pointer. */
static struct err *
text_of(const struct result *r, struct arena *a, struct val v, struct str *out)
{
	struct buf b;

	*out = STR_NONE;
	if (v.null)
		return NULL;
	buf_init(&b, a);
	TRY(ex_output(&b, a, r->env, v, false));
	*out = b.len ? buf_view(&b) : STR("");
	return NULL;
}

/* Sets column i of the newest row. As an assignment, it does not truncate. */
static struct err *
set_text(struct result *r, struct arena *a, uint32_t i, struct str text)
{
	const struct ex_field *f = &r->shape->fields[i];
	struct val v = val_null(f->type);

	if (text.p)
		TRY(ex_in_field(a, r->env, f, EX_FORMER_ALL, text, &v));
	r->rows[r->n - 1][i] = val_copy(r->arena, v);
	return arena_check(r->arena);
}

static struct err *
set_value(struct result *r, struct arena *a, uint32_t i, struct val v)
{
	struct str text;

	TRY(text_of(r, a, v, &text));
	return set_text(r, a, i, text);
}

static struct err *
bad_result(const struct result *r, struct arena *a)
{
	return ERR(a, ERRCODE_DATATYPE_MISMATCH, "invalid %s return type",
	    r->function);
}

static struct err *
check_width(const struct result *r, struct arena *a, uint32_t wanted)
{
	if (r->shape->n == wanted)
		return NULL;
	return err_detail(bad_result(r, a),
	    "Return row must have %u columns, not %u.", wanted, r->shape->n);
}

/* Column i of the result must have the type of the query's column. */
static struct err *
check_type(const struct result *r, struct arena *a, uint32_t i,
    const struct sql_column_out *from, const char *what)
{
	const struct ex_field *to = &r->shape->fields[i];

	if (to->type == from->type &&
	    (to->typmod < 0 || to->typmod == from->typmod))
		return NULL;
	return err_detail(bad_result(r, a),
	    "Source %s type %s does not match return type %s in column %u.",
	    what, ex_type_format(a, from->type, from->typmod),
	    ex_type_format(a, to->type, to->typmod), i + 1);
}

/* ---- crosstab ---- */

struct pivot {
	struct result *result;
	struct map
	    *categories; /* their positions; NULL: values fill from the left */
	struct str name; /* of the newest row */
	uint32_t filled;
};

static struct err *
bad_query(struct arena *a, const char *which, const char *columns)
{
	return err_detail(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			      "invalid crosstab %s query", which),
	    "The query must return %s.", columns);
}

static struct err *
add_category(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *row)
{
	struct pivot *p = arg;
	uint32_t *position = NEW(p->result->arena, uint32_t);
	struct str name;

	if (plan->n_columns != 1)
		return bad_query(a, "categories", "one column");
	if (row->null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "crosstab category value must not be null");
	TRY(text_of(p->result, a, *row, &name));
	if (map_get(p->categories, name))
		return ERR(
		    a, ERRCODE_DUPLICATE_OBJECT, "duplicate category name");
	*position = (uint32_t)map_count(p->categories);
	map_put(p->categories, name, position);
	return arena_check(p->result->arena);
}

static struct err *
check_source(const struct pivot *p, struct arena *a, const struct gw_plan *plan)
{
	const struct result *r = p->result;

	if (p->categories ? plan->n_columns < 3 : plan->n_columns != 3)
		return bad_query(a, "source data",
		    arena_printf(a,
			"%s3 columns: row_name, category, and value",
			p->categories ? "at least " : ""));
	if (r->shape->n < 2)
		return err_detail(bad_result(r, a),
		    "Return row must have at least two columns.");
	if (p->categories && !map_count(p->categories))
		return ERR(a, ERRCODE_CARDINALITY_VIOLATION,
		    "crosstab categories query must return at least one row");
	if (p->categories)
		return check_width(r, a,
		    plan->n_columns - 2 + (uint32_t)map_count(p->categories));
	TRY(check_type(r, a, 0, &plan->columns[0], "row_name"));
	for (uint32_t i = 1; i < r->shape->n; i++)
		TRY(check_type(r, a, i, &plan->columns[2], "value"));
	return NULL;
}

/* A source row has a name, any extra columns, a category and a value. */
static struct err *
add_value(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *row)
{
	struct pivot *p = arg;
	struct result *r = p->result;
	uint32_t leading = plan->n_columns - 2;
	const uint32_t *position = &p->filled;
	struct str text;

	if (!r->n)
		TRY(check_source(p, a, plan));
	TRY(text_of(r, a, row[0], &text));
	if (!r->n || !text.p != !p->name.p || !str_eq(text, p->name)) {
		add_row(r);
		p->name = text.len ? arena_str(r->arena, text) : text;
		p->filled = 0;
		for (uint32_t i = 0; i < leading; i++)
			TRY(set_value(r, a, i, row[i]));
	}
	if (p->categories) {
		TRY(text_of(r, a, row[leading], &text));
		position = text.p ? map_get(p->categories, text) : NULL;
	}
	if (!position || leading + *position >= r->shape->n)
		return NULL;
	TRY(set_value(r, a, leading + *position, row[leading + 1]));
	p->filled++;
	return NULL;
}

/* A second argument that is an integer is obsolete. */
SET_OPEN(crosstab_open)
{
	struct pivot p = {0};

	TRY(open_result(ctx, "crosstab", state));
	p.result = *state;
	if (n > 1 && args[1].type == EX_TEXT) {
		p.categories = map_new(ctx->arena);
		TRY(gw_query_text_run(
		    ctx, &(struct gw_query_text){
			     .text = args[1].u.s, .sink = {add_category, &p}}));
	}
	return gw_query_text_run(
	    ctx, &(struct gw_query_text){
		     .text = args[0].u.s, .sink = {add_value, &p}});
}

/* ---- connectby ---- */

struct vertex {
	struct str key, parent_key, branch;
	const struct vertex *parent;
	struct vertex *next; /* to be visited */
	int32_t level;
};

struct walk {
	struct result *result;
	const struct val *names; /* of the table, the key and the parent key */
	const char *order;       /* an ORDER BY clause, or NULL */
	struct str delimiter;    /* no pointer: the result has no branch */
	struct vertex *at;
	struct vertex **link; /* where the next child of `at` is put */
};

static struct err *
check_tree_result(const struct walk *w, struct arena *a)
{
	const struct result *r = w->result;
	const char *wrong = NULL;

	TRY(check_width(
	    r, a, 3u + (w->delimiter.p != NULL) + (w->order != NULL)));
	if (r->shape->fields[2].type != EX_INT4)
		wrong = "depth must be type integer";
	else if (w->delimiter.p && r->shape->fields[3].type != EX_TEXT)
		wrong = "branch must be type text";
	else if (w->order && r->shape->fields[r->shape->n - 1].type != EX_INT4)
		wrong = "serial must be type integer";
	return wrong ? err_detail(bad_result(r, a), "Return column %s.", wrong)
		     : NULL;
}

static struct err *
add_child(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *row)
{
	struct walk *w = arg;
	struct result *r = w->result;
	struct vertex *v = NEW(r->arena, struct vertex);

	if (plan->n_columns < 2)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid connectby source data query");
	TRY(check_type(r, a, 0, &plan->columns[0], "key"));
	TRY(check_type(r, a, 1, &plan->columns[1], "parent key"));
	*v = (struct vertex){
	    .parent = w->at, .next = *w->link, .level = w->at->level + 1};
	TRY(text_of(r, r->arena, row[0], &v->key));
	TRY(text_of(r, r->arena, row[1], &v->parent_key));
	for (const struct vertex *up = w->at; up; up = up->parent)
		if (str_eq(up->key, v->key))
			return ERR(a, ERRCODE_INVALID_RECURSION,
			    "infinite recursion detected");
	if (w->delimiter.p)
		v->branch = str_c(arena_printf(r->arena, "%.*s%.*s%.*s",
		    STR_FMT(w->at->branch), STR_FMT(w->delimiter),
		    STR_FMT(v->key)));
	*w->link = v;
	w->link = &v->next;
	return arena_check(r->arena);
}

/* Puts the children of w->at before the other vertices that wait. */
static struct err *
find_children(const struct ex_ctx *ctx, struct walk *w)
{
	struct str key = w->names[1].u.s, parent = w->names[2].u.s;
	struct val text = val_str(EX_TEXT, w->at->key),
		   literal = val_null(EX_TEXT);
	struct gw_query_text q = {.sink = {add_child, w}};

	TRY(ex_func(FN_QUOTE_LITERAL)->fn(ctx, &text, 1, &literal));
	q.text = str_c(arena_printf(ctx->arena,
	    "SELECT %.*s, %.*s FROM %.*s WHERE %.*s = %.*s AND %.*s <> %.*s%s",
	    STR_FMT(key), STR_FMT(parent), STR_FMT(w->names[0].u.s),
	    STR_FMT(parent), STR_FMT(literal.u.s), STR_FMT(key),
	    STR_FMT(parent), w->order ? w->order : ""));
	w->link = &w->at->next;
	return gw_query_text_run(ctx, &q);
}

static struct err *
add_vertex(const struct walk *w)
{
	struct result *r = w->result;
	struct val *row = add_row(r);

	ex_set_int(&row[2], w->at->level);
	if (w->delimiter.p)
		ex_set_str(&row[3], w->at->branch);
	if (w->order)
		ex_set_int(&row[r->shape->n - 1], r->n);
	TRY(set_text(r, r->arena, 0, w->at->key));
	return set_text(r, r->arena, 1, w->at->parent_key);
}

/* (table, key, parent key [, order], start, depth [, delimiter]) */
SET_OPEN(connectby_open)
{
	uint32_t start = args[4].type == EX_TEXT ? 4 : 3;
	int64_t depth = args[start + 1].u.i;
	struct str key = args[start].u.s.len ? args[start].u.s : STR("");
	struct vertex root = {.key = key, .branch = key};
	struct walk w = {.names = args, .at = &root};

	TRY(open_result(ctx, "connectby", state));
	w.result = *state;
	if (start == 4)
		w.order = arena_printf(
		    ctx->arena, " ORDER BY %.*s", STR_FMT(args[3].u.s));
	if (n > start + 2)
		w.delimiter = args[n - 1].u.s.len ? args[n - 1].u.s : STR("");
	TRY(check_tree_result(&w, ctx->arena));
	for (; w.at; w.at = w.at->next) {
		guard_poll();
		TRY(add_vertex(&w));
		if (depth <= 0 || w.at->level < depth)
			TRY(find_children(ctx, &w));
	}
	return NULL;
}

/* ---- normal_rand ---- */

struct sample {
	int64_t left;
	double mean, deviation;
};

SET_OPEN(sample_open)
{
	struct sample *s = *state = NEW(ctx->arena, struct sample);

	UNUSED(n);
	*s = (struct sample){args[0].u.i, args[1].u.d, args[2].u.d};
	return s->left >= 0 ? NULL
			    : ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
				  "number of rows cannot be negative");
}

SET_NEXT(sample_next)
{
	struct sample *s = state;
	double z;

	if ((*done = !s->left))
		return NULL;
	s->left--;
	TRY(ex_random_normal(ctx, &z));
	ex_set_double(out, s->mean + s->deviation * z);
	return NULL;
}

static const struct ex_set crosstab = {crosstab_open, result_next, NULL};
static const struct ex_set connectby = {connectby_open, result_next, NULL};
static const struct ex_set samples = {sample_open, sample_next, NULL};

#define T EX_TEXT
#define QUERIES(id, name, rows, ...)                                           \
	FN_HEAD(id, "tablefunc." name, EX_RECORD, __VA_ARGS__),                \
	    .set = &(rows), .strict = true, .volatility = EX_VOLATILE,         \
	    .properties = EX_RUNS_QUERY
#define CATEGORY(i)                                                            \
	{                                                                      \
		"category_" #i, T, -1                                          \
	}
#define TWO_CATEGORIES {"row_name", T, -1}, CATEGORY(1), CATEGORY(2)

static const struct ex_func funcs[] = {
    {FN_HEAD(2160200, "tablefunc.normal_rand", EX_FLOAT8, EX_INT4, EX_FLOAT8,
	 EX_FLOAT8),
	.set = &samples, .strict = true, .volatility = EX_VOLATILE,
	.properties = EX_NO_EFFECT},
    {QUERIES(2160201, "crosstab", crosstab, T)},
    {QUERIES(2160202, "crosstab", crosstab, T, EX_INT4)},
    {QUERIES(2160203, "crosstab", crosstab, T, T)},
    {QUERIES(2160204, "crosstab2", crosstab, T), FN_COLUMNS(TWO_CATEGORIES)},
    {QUERIES(2160205, "crosstab3", crosstab, T),
	FN_COLUMNS(TWO_CATEGORIES, CATEGORY(3))},
    {QUERIES(2160206, "crosstab4", crosstab, T),
	FN_COLUMNS(TWO_CATEGORIES, CATEGORY(3), CATEGORY(4))},
    {QUERIES(2160207, "connectby", connectby, T, T, T, T, EX_INT4)},
    {QUERIES(2160208, "connectby", connectby, T, T, T, T, EX_INT4, T)},
    {QUERIES(2160209, "connectby", connectby, T, T, T, T, T, EX_INT4)},
    {QUERIES(2160210, "connectby", connectby, T, T, T, T, T, EX_INT4, T)},
};
GW_FUNCTIONS(tablefunc);
