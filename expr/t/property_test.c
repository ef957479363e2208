/* Holds the built-in functions to the properties that they declare. */
#include "expr/property.h"

#include <stdio.h>

#include "expr/op.h"
#include "expr/search/search.h"
#include "expr/text/collation.h"
#include "regress/lib/cu.h"

/* The values of a type are those of these texts that its input accepts. */
static const char *const edges[] = {"", " ", "a", "a.b", "\xc3\x9f\xc4\xb0",
    "%_", "%\\", "t", "0", "1", "-1", "101", "-32768", "2147483647",
    "-2147483648", "9223372036854775807", "-9223372036854775808", "1e308",
    "1e-320", "1e1000", "NaN", "infinity", "-infinity", "4714-11-24 BC",
    "294276-12-31 23:59:59", "5874897-12-31", "24:00-15:59", "178000000 years",
    "-178000000 years", "null", "\"\\ud800\"", "[]", "[1,null,[{}]]",
    "{\"a\":{\"\":1e1000}}", "{}", "{1}", "{NULL}", "{1,NULL}", "{{1,2},{3,4}}",
    "[-5:-5]={1}", "empty", "(,)", "[1,2]", "[-infinity,infinity]",
    "{(,1),(5,)}", "(0,1)", "(NaN,1e308)", "(1e308,1e308),(-1e308,-1e308)",
    "(1,2,3)", "<(1e308,1e308),1e308>", "<(0,0),0>", "((0,0),(1,1),(1e-300,0))",
    "0.0.0.0/0", "::1", "ff:ff:ff:ff:ff:ff", "FFFFFFFF/FFFFFFFF",
    "ffffffff-ffff-ffff-ffff-ffffffffffff", "a=>NULL", "a:16383A b",
    "!a <-> b:*", "english", "{}/1", "{1:3e38}/1000000000", "POINT EMPTY",
    "POINT(1 2)", "LINESTRING(-1e308 0 1 2,1e308 NaN 3 4)",
    "GEOMETRYCOLLECTION(POLYGON EMPTY,CIRCULARSTRING(0 0,1 1,0 0))",
    "BOX(0 0,1e308 1)", "BOX3D(0 0 0,1 1 1e308)"};
#define N_EDGES (sizeof edges / sizeof *edges)

/* What the polymorphic types stand for. */
static const struct family {
	const char *element, *range, *multirange;
} families[] = {{"int4", "int4range", "int4multirange"},
    {"numeric", "numrange", "nummultirange"},
    {"date", "daterange", "datemultirange"}, {"text", NULL, NULL},
    {"json", NULL, NULL}};

/* Returns 0 if the family has no such type. */
static uint32_t
actual_type(uint32_t declared, const struct family *family)
{
	const char *name = declared == EX_ANYRANGE        ? family->range
			   : declared == EX_ANYMULTIRANGE ? family->multirange
							  : family->element;
	const struct ex_type *t = name ? ex_type_by_name(str_c(name)) : NULL;

	if (!ex_type_is_polymorphic(declared))
		return declared;
	return !t ? 0 : declared == EX_ANYARRAY ? t->array : t->oid;
}

struct trial {
	struct arena *arena;
	struct expr *call;
	struct expr *values[EX_ARGS_MAX][N_EDGES + 1]; /* NULL ends each list */
	unsigned calls, failures;
};

/* Tries every combination of values for the arguments from `at` on. */
static void
try_values(struct trial *t, uint32_t at)
{
	struct ex_ctx ctx = {.arena = t->arena, .env = &ex_env_default};
	struct val out;
	struct err *e;

	if (at < t->call->n_args) {
		for (size_t i = 0; (t->call->args[at] = t->values[at][i]); i++)
			try_values(t, at + 1);
		return;
	}
	if (!ex_tree_is(t->call, EX_SAFE | EX_LENGTH_LIMIT))
		return;
	t->calls++;
	e = ex_eval(&ctx, t->call, &out);
	if (e && !t->failures++)
		fprintf(stderr, "%s: %s\n", t->call->u.func->name, e->message);
}

/* Returns the number of calls. */
static unsigned
try_function(const struct ex_func *f, const struct family *family)
{
	struct trial t = {.arena = arena_new(NULL, "trial")};
	struct expr *args[EX_ARGS_MAX];

	t.call = &(struct expr){.node = EX_CALL,
	    .type = actual_type(f->ret, family),
	    .typmod = -1,
	    .u.func = f,
	    .n_args = f->n_args,
	    .args = args};
	for (uint32_t k = 0; k < f->n_args; k++) {
		uint32_t type = actual_type(f->args[k], family), n = 0;
		struct val v;

		for (size_t i = 0; type && i < N_EDGES; i++)
			if ((type != EX_REGCONFIG || edges[i][0] == 'e') &&
			    !ex_in(t.arena, &ex_env_default, type, -1,
				str_c(edges[i]), &v))
				t.values[k][n++] = ex_const(t.arena, v);
	}
	try_values(&t, 0);
	CHECK(!t.failures);
	arena_free(t.arena);
	return t.calls;
}

/* Only a session can call these, or make their first argument. */
static bool
needs_catalog(const struct ex_func *f)
{
	return f->args[0] == EX_ANYENUM || f->id == EX_FN_SEARCH_MATCH ||
	       (strstr(f->name, "to_tsvector") && f->args[0] != EX_REGCONFIG) ||
	       strcmp(f->name, "aclitemeq") == 0;
}

static void
infallible_functions_accept_edge_arguments(void)
{
	const struct ex_func *f;

	for (size_t i = 0; (f = ex_func_at(i)); i++) {
		size_t n = ex_type_is_polymorphic(f->args[0])
			       ? sizeof families / sizeof *families
			       : 1;
		unsigned calls = 0;

		if (!(f->properties &
			(EX_SAFE | EX_LENGTH_LIMIT | EX_CHECKS_LIKE)) ||
		    needs_catalog(f))
			continue;
		for (size_t k = 0; k < n; k++)
			calls += try_function(f, &families[k]);
		if (!calls)
			fprintf(stderr, "%s needs edge values\n", f->name);
		CHECK(calls > 0);
	}
	ex_collations_fini();
}

/* doc/manual/row-security.md promises this. */
static void
only_tests_and_implicit_casts_are_leakproof(void)
{
	const struct ex_func *f, *cast;

	for (size_t i = 0; (f = ex_func_at(i)); i++) {
		if (!(f->properties & EX_LEAKPROOF) ||
		    f->id == EX_FN_SEARCH_MATCH)
			continue;
		CHECK(f->n_args == 1 ? ex_find_cast(f->args[0], f->ret,
					   EX_IMPLICIT, &cast) &&
					   cast == f
				     : ex_op_of(f) && f->ret == EX_BOOL &&
					   f->args[0] != EX_RECORD);
	}
}

CU_MAIN("property",
    {"infallible_functions_accept_edge_arguments",
	infallible_functions_accept_edge_arguments},
    {"only_tests_and_implicit_casts_are_leakproof",
	only_tests_and_implicit_casts_are_leakproof})
