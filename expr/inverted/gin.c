#include "expr/inverted/gin.h"

#include <xxhash.h>

#include "expr/array/array.h"
#include "expr/fts/terms.h"
#include "expr/func.h"
#include "expr/inverted/request.h"
#include "expr/inverted/term_set.h"
#include "expr/json/json_lex.h"
#include "expr/json/jsonpath.h"

enum operator_function {
	ARRAY_OVERLAP = 2747,
	ARRAY_CONTAINS = 2748,
	ARRAY_CONTAINED = 2749,
	JSONB_PATH_EXISTS = 4010,
	JSONB_PATH_MATCH = 4011,
	JSONB_CONTAINS = 4046,
	JSONB_EXISTS = 4047,
	JSONB_EXISTS_ANY = 4048,
	JSONB_EXISTS_ALL = 4049,
	JSONB_CONTAINED = 4050
};

static const struct ex_term_query any = {.op = EX_TERM_ANY};
static const struct ex_term_query none = {.op = EX_TERM_NONE};

/* ---- arrays ---- */

/* Returns whether the array has a NULL, which no operator finds. */
static bool
add_elements(struct ex_term_set *g, struct val array)
{
	struct ex_array r = ex_array_open(array);
	bool nulls = false;
	struct val v;

	while (ex_array_next(&r, &v)) {
		nulls |= v.null;
		if (v.null)
			continue;
		ex_key_put(&g->term, CL_TAG_NONE, CL_KEY_ASC, v);
		ex_term_set_add(g);
	}
	return nulls;
}

static struct ex_term_query
array_query(struct ex_term_set *g, uint32_t func, uint32_t side,
    struct val array, uint32_t column)
{
	bool nulls = add_elements(g, array);

	if (func == ARRAY_OVERLAP)
		return ex_term_set_query(g, EX_TERM_OR, column);
	if ((func == ARRAY_CONTAINS) == (side == 0))
		return nulls ? none : ex_term_set_query(g, EX_TERM_AND, column);
	/* A contained array has one of the elements, or is empty. */
	ex_term_set_add(g);
	return ex_term_set_query(g, EX_TERM_OR, column);
}

/* ---- jsonb ---- */

struct level {
	uint64_t path; /* the hash of the keys that lead to the container */
	bool object;
};

struct json_walk {
	struct ex_term_set *out;
	bool names; /* add the terms for ? */
	struct level *levels;
	uint32_t depth, cap;
	uint64_t path; /* of the next value */
};

static void
add_name(struct ex_term_set *g, struct str name)
{
	buf_u8(&g->term, 'K');
	buf_str(&g->term, name);
	ex_term_set_add(g);
}

static void
json_open(void *arg, bool object)
{
	struct json_walk *w = arg;

	w->levels = arena_more(
	    w->out->arena, w->levels, w->depth, &w->cap, sizeof *w->levels);
	w->levels[w->depth++] = (struct level){w->path, object};
}

static void
json_close(void *arg)
{
	struct json_walk *w = arg;

	w->path = w->levels[--w->depth].path;
}

static void
json_key(void *arg, struct str key)
{
	struct json_walk *w = arg;

	w->path =
	    XXH3_64bits_withSeed(key.p, key.len, w->levels[w->depth - 1].path);
	if (w->names && w->depth == 1)
		add_name(w->out, key);
}

/* The canonical text of a number has no exponent. */
static struct str
without_scale(struct str number)
{
	if (!memchr(number.p, '.', number.len))
		return number;
	while (number.p[number.len - 1] == '0')
		number.len--;
	number.len -= number.p[number.len - 1] == '.';
	return number;
}

static struct err *
json_scalar(void *arg, enum js_tok tok, struct str value)
{
	struct json_walk *w = arg;
	char kind = tok == JS_STRING ? 's' : tok == JS_NUMBER ? 'n' : 'w';

	if (w->names && tok == JS_STRING &&
	    (!w->depth || (w->depth == 1 && !w->levels[0].object)))
		add_name(w->out, value);
	if (tok == JS_NUMBER)
		value = without_scale(value);
	else if (tok != JS_STRING)
		value = tok == JS_NULL   ? STR("null")
			: tok == JS_TRUE ? STR("true")
					 : STR("false");
	buf_u8(&w->out->term, 'P');
	buf_be64(&w->out->term,
	    XXH3_64bits_withSeed(value.p, value.len, w->path ^ (uint8_t)kind));
	ex_term_set_add(w->out);
	return NULL;
}

/* `path` is the hash of the keys that lead to the value; 0 for a document. */
static struct err *
add_json(struct ex_term_set *g, struct str text, bool names, uint64_t path)
{
	struct json_walk w = {.out = g, .names = names, .path = path};
	const struct js_sink sink = {
	    json_open, json_close, json_key, json_scalar, &w};

	return js_parse(g->arena, text, true, &sink);
}

static bool
has_names(const struct cl_index_column *c)
{
	return !str_eq(c->opclass, STR("jsonb_path_ops"));
}

static struct ex_term_query
names_query(struct ex_term_set *g, uint32_t func, struct val v, uint32_t column)
{
	if (func == JSONB_EXISTS) {
		add_name(g, v.u.s);
	} else {
		for (struct ex_array r = ex_array_open(v);
		     ex_array_next(&r, &v);)
			if (!v.null)
				add_name(g, v.u.s);
	}
	return ex_term_set_query(
	    g, func == JSONB_EXISTS_ANY ? EX_TERM_OR : EX_TERM_AND, column);
}

/* ---- SQL/JSON paths ---- */

/* A place in the documents. Terms ignore arrays, so only keys move it. */
struct place {
	struct arena *arena;
	uint32_t column, depth;
	uint64_t path;
	bool lost; /* a wildcard or a method has left the known keys */
};

static struct ex_term_query predicate_query(
    struct place at, const struct jp_node *n);

static struct ex_term_query
pair_query(struct arena *a, enum ex_term_op op, struct ex_term_query x,
    struct ex_term_query y)
{
	const struct ex_term_query both[2] = {x, y};

	return ex_term_combine(op, arena_dup(a, both, sizeof both), 2);
}

/* Moves *at along a path, and returns what the filters on the way require. */
static struct ex_term_query
follow(struct place *at, const struct jp_node *n)
{
	struct ex_term_query q = any;

	at->lost = n->kind != JP_ROOT && n->kind != JP_CURRENT;
	if (n->kind == JP_ROOT)
		at->path = 0;
	while (!at->lost && (n = n->next)) {
		if (n->kind == JP_MEMBER)
			at->path = XXH3_64bits_withSeed(
			    n->text.p, n->text.len, at->path);
		else if (n->kind == JP_FILTER)
			q = pair_query(at->arena, EX_TERM_AND, q,
			    predicate_query(*at, n->left));
		else
			at->lost =
			    n->kind != JP_ELEMENTS && n->kind != JP_ANY_ELEMENT;
	}
	return q;
}

static struct ex_term_query
equality_query(
    struct place at, const struct jp_node *path, const struct jp_node *value)
{
	struct ex_term_set g = ex_term_set_new(at.arena);
	struct ex_term_query q = follow(&at, path);

	if (at.lost || value->kind != JP_LITERAL || value->next ||
	    add_json(&g, value->text, false, at.path))
		return q;
	return pair_query(at.arena, EX_TERM_AND, q,
	    ex_term_set_query(&g, EX_TERM_AND, at.column));
}

/* Returns what a document has if the predicate is true at this place. */
static struct ex_term_query
predicate_query(struct place at, const struct jp_node *n)
{
	if (n->next || ++at.depth == EX_TERM_DEPTH_MAX)
		return any;
	switch (n->kind) {
	case JP_AND:
	case JP_OR:
		return pair_query(at.arena,
		    n->kind == JP_OR ? EX_TERM_OR : EX_TERM_AND,
		    predicate_query(at, n->left),
		    predicate_query(at, n->right));
	case JP_EXISTS:
		return follow(&at, n->left);
	case JP_EQ:
		return n->left->kind == JP_LITERAL
			   ? equality_query(at, n->right, n->left)
			   : equality_query(at, n->left, n->right);
	default:
		return any;
	}
}

static struct ex_term_query
jsonpath_query(struct arena *a, uint32_t func, struct str text, uint32_t column)
{
	struct place root = {.arena = a, .column = column};
	struct jp_path path;

	if (ex_jsonpath_parse(a, text, &path))
		return any;
	return func == JSONB_PATH_MATCH ? predicate_query(root, path.root)
					: follow(&root, path.root);
}

/* ---- all classes ---- */

bool
ex_gin_has_terms(const struct cl_index_column *c)
{
	const struct ex_type *elem = ex_type(ex_type_elem(c->type));

	return c->type == EX_JSONB || c->type == EX_TSVECTOR ||
	       (ex_type_elem(c->type) && elem && elem->key_enc &&
		   ex_type_array(ex_type_elem(c->type)) == c->type &&
		   !ex_type_is_record(ex_type_elem(c->type)));
}

struct err *
ex_gin_terms(struct arena *a, const struct cl_index_column *c, struct val v,
    struct ex_terms *out)
{
	struct ex_term_set g = ex_term_set_new(a);

	if (c->type == EX_TSVECTOR) {
		*out = ex_tsvector_terms(a, v);
		return NULL;
	}
	if (c->type == EX_JSONB)
		TRY(add_json(&g, v.u.s, has_names(c), 0));
	else if (!add_elements(&g, v) && !g.n)
		ex_term_set_add(&g);
	*out = ex_term_set_distinct(&g);
	return NULL;
}

struct ex_term_query
ex_gin_query(struct arena *a, const struct cl_index *index, uint32_t column,
    const struct expr *call, uint32_t side)
{
	const struct cl_index_column *c = &index->columns[column];
	struct val v = call->args[!side]->u.con;
	uint32_t func = ex_plain_id(call->u.func);
	struct ex_term_set g = ex_term_set_new(a);

	if (v.null)
		return call->u.func->strict ? none : any;
	switch (func) {
	case EX_FN_TS_MATCH_VQ:
	case EX_FN_TS_MATCH_QV:
		return ex_tsquery_terms(a, v, column);
	case ARRAY_OVERLAP:
	case ARRAY_CONTAINS:
	case ARRAY_CONTAINED:
		return v.type == c->type
			   ? array_query(&g, func, side, v, column)
			   : any;
	case JSONB_CONTAINS:
	case JSONB_CONTAINED:
		if ((func == JSONB_CONTAINS) != (side == 0) ||
		    add_json(&g, v.u.s, false, 0))
			return any;
		return ex_term_set_query(&g, EX_TERM_AND, column);
	case JSONB_PATH_EXISTS:
	case JSONB_PATH_MATCH:
		return side ? any : jsonpath_query(a, func, v.u.s, column);
	case JSONB_EXISTS:
	case JSONB_EXISTS_ANY:
	case JSONB_EXISTS_ALL:
		return !side && has_names(c) ? names_query(&g, func, v, column)
					     : any;
	default:
		return any;
	}
}
