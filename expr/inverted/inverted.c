#include "expr/inverted/inverted.h"

#include "base/order.h"

#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/extension/extension.h"
#include "expr/extension/vector/code.h"
#include "expr/func.h"
#include "expr/index_libraries.h"
#include "expr/inverted/classes.h"
#include "expr/inverted/gin.h"
#include "expr/inverted/gist.h"
#include "expr/inverted/opclass.h"
#include "expr/inverted/request.h"
#include "expr/op.h"
#include "expr/quantifier.h"
#include "expr/search/search.h"
#include "expr/text/collation.h"

/* Each value of a list gets a query of its own. */
#define LIST_MAX 65536u

#define FUNC_TEXT_ILIKE 1633u

/* ---- postings ---- */

/* Shortening changes the order of long terms, and may make two equal. */
static void
sort_again(struct ex_postings *p)
{
	uint32_t n = p->n;

	guard_sort(p->list, n, sizeof *p->list, order_str);
	p->n = 0;
	for (uint32_t i = 0; i < n; i++)
		if (!i || order_str(&p->list[p->n - 1], &p->list[i]) != 0)
			p->list[p->n++] = p->list[i];
}

static void
list_postings(struct arena *a, const struct cl_index *index,
    const struct ex_terms *terms, struct ex_postings *out)
{
	bool ranks = ex_index_is_search(index), shortened = false;
	struct buf key;

	buf_init(&key, a);
	for (uint32_t c = 0; c < index->n_columns; c++)
		for (uint32_t i = 0; i < terms[c].n; i++) {
			const struct ex_term *t = &terms[c].list[i];

			key.len = 0;
			ex_term_key(&key, &(struct ex_term_query){
					      EX_TERM_IS, c, .term = t->bytes});
			shortened |= t->bytes.len > EX_TERM_BYTES_MAX;
			out->list[out->n++] = (struct ex_posting){
			    arena_str(a, buf_view(&key)), ranks ? t->count : 0,
			    out->lengths[c], STR_NONE};
		}
	if (shortened)
		sort_again(out);
}

void
ex_postings_always(struct arena *a, struct ex_postings *out)
{
	static const uint8_t always[] = {EX_POSTING_ALWAYS};

	out->in = true;
	out->list = NEW(a, struct ex_posting);
	out->list[out->n++].key = str_of(always, sizeof always);
}

/* Computes the terms of row[i], which is not NULL, in a gin or gist index. */
static struct err *
column_terms(struct arena *a, const struct cl_index *index,
    const struct val *row, uint32_t i, struct ex_terms *out)
{
	const struct ex_opclass *class = ex_opclass_of(index, i);

	if (class) {
		struct ex_term_set set = ex_term_set_new(a);

		class->terms(&set, row[i]);
		*out = ex_term_set_distinct(&set);
		return NULL;
	}
	if (!ex_index_is_gist(index) && ex_gin_has_terms(&index->columns[i]))
		return ex_gin_terms(a, &index->columns[i], row[i], out);
	*out = ex_gist_terms(a, index, row, i);
	return NULL;
}

static struct err *
find_postings(struct arena *a, const struct ex_index *x,
    const struct val *inputs, struct ex_postings *out)
{
	const struct cl_index *index = ex_index_definition(x);
	struct ex_terms terms[CL_INDEX_COLUMNS_MAX];
	struct val v[CL_INDEX_COLUMNS_MAX];
	enum ex_vec_metric metric;
	uint64_t n = 0;
	struct err *e;

	*out = (struct ex_postings){.n = 0};
	e = ex_index_values(a, x, inputs, v, &out->in);
	if (ex_gist_tolerates(index, e)) {
		ex_postings_always(a, out);
		return NULL;
	}
	TRY(e);
	if (out->in && ex_code_metric(index, &metric)) {
		out->list = NEW(a, struct ex_posting);
		out->list[out->n++] = (struct ex_posting){
		    CL_CODE_HEAD, .code = ex_code_of(a, v[0])};
		return NULL;
	}
	for (uint32_t i = 0; out->in && i < index->n_columns; i++) {
		const struct cl_index_column *c = &index->columns[i];

		terms[i] = (struct ex_terms){.n = 0};
		if (ex_index_is_search(index)) {
			TRY(ex_search_terms(a, c->analyzer, v[i], &terms[i]));
			out->lengths[i] = terms[i].length;
		} else if (!v[i].null) {
			TRY(column_terms(a, index, v, i, &terms[i]));
		}
		n += terms[i].n;
	}
	if (n > EX_POSTINGS_MAX) {
		ex_postings_always(a, out);
	} else if (n) {
		out->list = NEW_N(a, struct ex_posting, n);
		list_postings(a, index, terms, out);
	}
	return NULL;
}

struct analysis {
	struct arena *arena;
	const struct ex_index *x;
	const struct val *inputs;
	struct ex_postings *out;
};

static struct err *
analyze(void *arg)
{
	const struct analysis *n = arg;

	return find_postings(n->arena, n->x, n->inputs, n->out);
}

struct err *
ex_postings_of(struct arena *a, const struct ex_index *x,
    const struct val *inputs, struct ex_postings *out)
{
	return guard_run_ambient(
	    a, analyze, &(struct analysis){a, x, inputs, out});
}

static bool
has_key_prefix(const struct ex_postings *row, struct str prefix)
{
	uint32_t at = order_rank(
	    &prefix, row->list, row->n, sizeof *row->list, order_str);

	return at < row->n && str_has_prefix(row->list[at].key, prefix);
}

void
ex_postings_tally(struct arena *scratch, const struct ex_postings *row,
    const struct ex_term_request *r, uint64_t *counts, uint32_t n_counts)
{
	struct buf key;

	buf_init(&key, scratch);
	for (uint32_t i = 0; row->in && i < n_counts; i++) {
		if (r->kind == EX_TERM_TOTALS) {
			counts[i] += i ? row->lengths[i - 1] : 1;
			continue;
		}
		key.len = 0;
		ex_term_key(&key, &r->query.args[i]);
		counts[i] += has_key_prefix(row, buf_view(&key));
	}
}

/* ---- the definition ---- */

void
ex_inverted_define(
    struct arena *a, const struct cl_table *t, struct cl_index *x)
{
	bool gin = str_eq(x->method, STR("gin"));
	bool computes = ex_index_is_search(x) || x->where.len;
	enum ex_vec_metric metric;

	if (ex_code_metric(x, &metric)) {
		x->inverted = true;
		x->term_libraries = ex_index_libraries(a, x);
		return;
	}
	if (gin)
		x->inverted = !t->open;
	for (uint32_t i = 0; gin && i < x->n_columns; i++) {
		x->inverted =
		    x->inverted &&
		    (ex_gin_has_terms(&x->columns[i]) || ex_opclass_of(x, i) ||
			ex_gist_is_scalar(x->columns[i].type));
		computes |= !x->columns[i].column;
	}
	x->term_libraries =
	    x->inverted && computes
		? ex_library_versions(a, EX_LIBRARY_ICU | EX_LIBRARY_STEMMER)
	    : gin && x->inverted ? ex_index_libraries(a, x)
				 : STR_NONE;
}

bool
ex_inverted_is_current(struct arena *scratch, const struct cl_index *x)
{
	return !ex_index_check_libraries(scratch, x);
}

/* ---- conditions ---- */

struct indexed {
	struct arena *arena;
	const struct cl_index *index;
	const struct expr *const *columns;
};

static bool
is_column(const struct indexed *x, uint32_t i, const struct expr *e)
{
	return i < x->index->n_columns && x->columns[i] &&
	       ex_equal(x->columns[i], e);
}

const struct ex_search *
ex_inverted_search(struct arena *a, const struct cl_index *index,
    const struct expr *const *columns, const struct expr *e, uint32_t func)
{
	const struct indexed x = {a, index, columns};
	const struct ex_search *s = ex_search_of_call(a, e, func);

	if (!s || s->index != index->id || e->n_args != s->n_fields + 1)
		return NULL;
	for (uint32_t i = 0; i < s->n_fields; i++) {
		const struct expr *field = e->args[1 + i];

		/* A cast of a string type to text keeps the words. */
		if (field->node == EX_CALL && field->n_args == 1 &&
		    field->type == EX_TEXT &&
		    ex_search_is_text(field->args[0]->type))
			field = field->args[0];
		if (!is_column(&x, s->fields[i].column, field))
			return NULL;
	}
	return s;
}

/* Removes the casts that keep the bytes. */
static const struct expr *
as_stored(const struct expr *e)
{
	while (e->node == EX_TYPMOD && e->typmod < 0 &&
	       (e->type == EX_TEXT || e->type == EX_VARCHAR ||
		   e->type == EX_CUBE || e->type == EX_INET))
		e = e->args[0];
	return e;
}

static struct ex_term_query
query_of_class(const struct indexed *x, const struct ex_opclass *class,
    const struct ex_term_condition *c)
{
	const struct ex_term_query any = {.op = EX_TERM_ANY};
	const struct expr *call = c->call, *e = call->args[c->side];

	/* The class allows for the case mapping of a collated ILIKE. */
	if (call->u.func->id == FUNC_TEXT_ILIKE && ex_is_collated_fold(e))
		e = e->args[0];
	if (!call->u.func->strict ||
	    !ex_equal(as_stored(x->columns[c->column]), as_stored(e)))
		return any;
	for (uint32_t i = 2; i < call->n_args; i++)
		if (call->args[i]->node != EX_CONST ||
		    call->args[i]->u.con.null)
			return any;
	return c->value.null ? (struct ex_term_query){.op = EX_TERM_NONE}
			     : class->query(x->arena, c);
}

/* The query of a call on column i of a gin or gist index. */
static struct ex_term_query
query_of_column(const struct indexed *x, const struct expr *call, uint32_t i)
{
	const struct ex_term_query any = {.op = EX_TERM_ANY};
	const struct ex_opclass *class = ex_opclass_of(x->index, i);
	uint32_t side = call->args[0]->node == EX_CONST;
	const struct expr *e = call->args[side], *value = call->args[!side];
	const struct ex_op *op;

	if (value->node != EX_CONST || !x->columns[i])
		return any;
	if (class && e->type == EX_FLOAT8)
		return ex_distance_query(x->arena, call, x->columns[i], i);
	if (class)
		return query_of_class(x, class,
		    &(struct ex_term_condition){call, side, value->u.con, i});
	/* varchar is compared as text. */
	if (x->index->columns[i].type == EX_VARCHAR)
		e = as_stored(e);
	if (call->n_args != 2 || !is_column(x, i, e))
		return any;
	if (!ex_index_is_gist(x->index) &&
	    ex_gin_has_terms(&x->index->columns[i]))
		return ex_gin_query(x->arena, x->index, i, call, side);
	op = ex_op_of(call->u.func);
	return op ? ex_gist_query(
			x->arena, x->index, i, op->name, value->u.con, side)
		  : any;
}

static struct ex_term_query
query_of_call(const struct indexed *x, const struct expr *e)
{
	struct ex_term_query q = {.op = EX_TERM_ANY};
	const struct ex_search *s;

	if (ex_index_is_search(x->index)) {
		s = ex_inverted_search(
		    x->arena, x->index, x->columns, e, EX_FN_SEARCH_MATCH);
		return s ? ex_search_term_query(x->arena, s) : q;
	}
	for (uint32_t i = 0;
	     e->n_args >= 2 && i < x->index->n_columns && q.op == EX_TERM_ANY;
	     i++)
		q = query_of_column(x, e, i);
	return q;
}

/* `column IN (constants)` */
static struct ex_term_query
query_of_list(const struct indexed *x, const struct expr *e)
{
	struct expr *pair[2] = {e->args[0]}, *test;
	uint32_t type = pair[0]->type;
	struct ex_term_query *args;
	const struct ex_func *equal;
	bool indexed = pair[0]->node == EX_CONST;

	for (uint32_t i = 0; i < x->index->n_columns; i++)
		indexed |= x->columns[i] && ex_equal(as_stored(x->columns[i]),
						as_stored(pair[0]));
	if (!indexed || ex_find_op(x->arena, STR("="), type, type, &equal))
		return (struct ex_term_query){.op = EX_TERM_ANY};
	args = NEW_N(x->arena, struct ex_term_query, e->n_args);
	test = ex_call(x->arena, equal, pair, 2);
	for (uint32_t i = 1; i < e->n_args; i++) {
		pair[1] = e->args[i];
		args[i - 1] = query_of_call(x, test);
	}
	return ex_term_combine(EX_TERM_OR, args, e->n_args - 1);
}

/* `column op ANY (constants)` */
static struct ex_term_query
query_of_any(const struct indexed *x, const struct expr *e)
{
	const struct ex_term_query any = {.op = EX_TERM_ANY};
	struct expr test = *e->args[2], *pair[3] = {e->args[0], e->args[1]};
	struct ex_term_query *args;
	struct ex_array array;
	uint32_t n = 0;
	struct val v;

	if (test.node != EX_CALL || test.n_args < 2 || test.n_args > 3 ||
	    !ex_is_constant_array(pair[1]) ||
	    !ex_are_quantified(
		as_stored(test.args[0]), as_stored(test.args[1])))
		return any;
	array = ex_array_open(pair[1]->u.con);
	if (array.n > LIST_MAX)
		return any;
	args = NEW_N(x->arena, struct ex_term_query, array.n + 1);
	pair[2] = test.args[test.n_args - 1]; /* a threshold, if any */
	test.args = pair;
	while (ex_array_next(&array, &v)) {
		pair[1] = ex_const(x->arena, v);
		args[n++] = query_of_call(x, &test);
	}
	return ex_term_combine(EX_TERM_OR, args, n);
}

static struct ex_term_query
query_of(const struct indexed *x, const struct expr *e, uint32_t depth)
{
	struct ex_term_query *args;

	if (e->node == EX_CALL)
		return query_of_call(x, e);
	if (e->node == EX_ANY_OF && !ex_index_is_search(x->index))
		return query_of_any(x, e);
	if (e->node == EX_IN && e->n_args <= LIST_MAX &&
	    !ex_index_is_search(x->index))
		return query_of_list(x, e);
	if ((e->node != EX_AND && e->node != EX_OR && e->node != EX_IS_TRUE) ||
	    depth == EX_TERM_DEPTH_MAX)
		return (struct ex_term_query){.op = EX_TERM_ANY};
	args = NEW_N(x->arena, struct ex_term_query, e->n_args + 1);
	for (uint32_t i = 0; i < e->n_args; i++)
		args[i] = query_of(x, e->args[i], depth + 1);
	if (e->node == EX_AND && ex_index_is_gist(x->index))
		ex_gist_narrow(x->arena, x->index, args, e->n_args);
	return ex_term_combine(
	    e->node == EX_OR ? EX_TERM_OR : EX_TERM_AND, args, e->n_args);
}

struct ex_term_query
ex_inverted_query(struct arena *a, const struct cl_index *index,
    const struct expr *const *columns, const struct expr *condition)
{
	const struct indexed x = {a, index, columns};
	struct ex_term_query q = {.op = EX_TERM_ANY};
	enum ex_vec_metric metric;

	if (!ex_code_metric(index, &metric))
		q = query_of(&x, condition, 0);
	return q;
}
