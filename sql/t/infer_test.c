/* Which unique keys ON CONFLICT infers; the answers are a PostgreSQL 15's
 * (EXPLAIN's "Conflict Arbiter Indexes"). */
#include "regress/lib/cu.h"
#include "sql/bind/bind_int.h"
#include "sql/t/fixture.h"

static void
change(struct fixture *f, struct str index, bool constraint,
    enum cl_index_state state)
{
	struct cl_catalog *old = f->catalog;
	struct cl_object o = *cl_find_relation(old, CL_SCHEMA_PUBLIC, index);
	const struct cl_object *v[] = {&o};

	o.u.index.constraint = constraint;
	o.u.index.state = state;
	o.version = ++f->version;
	f->catalog = cl_catalog_apply(old, o.version, v, 1);
	f->env.catalog = f->catalog;
	cl_catalog_unref(old);
}

static void
setup(struct fixture *f)
{
	fixture_init(f);
	fixture_run(f,
	    "CREATE TABLE t (id int PRIMARY KEY, a int, b text, c numeric, "
	    "d date);"
	    "CREATE UNIQUE INDEX ua ON t (a);"
	    "CREATE UNIQUE INDEX ui ON t (b, a);"
	    "CREATE UNIQUE INDEX ui2 ON t (a DESC, b) NULLS NOT DISTINCT;"
	    "CREATE UNIQUE INDEX ul ON t (lower(b));"
	    "CREATE UNIQUE INDEX ue ON t ((a + 1), c);"
	    "CREATE UNIQUE INDEX uc5 ON t (c) WHERE a > 5;"
	    "CREATE UNIQUE INDEX uc6 ON t (c) WHERE a > 6;"
	    "CREATE UNIQUE INDEX ud ON t (d) WHERE b IS NOT NULL AND a > 0;"
	    "CREATE INDEX plain ON t (c);"
	    "CREATE UNIQUE INDEX ck ON t (d, a);");
	change(f, STR("ck"), true, CL_INDEX_PUBLIC);
}

/* The names of what is inferred, "all", or the SQLSTATE; "" when nothing fits.
 */
static const char *
inferred(struct fixture *f, const char *target)
{
	struct sql_bind b = {.arena = f->arena, .env = &f->env};
	struct sql_arbiters on;
	struct sql_stmt *stmts;
	const struct sql_insert *insert;
	struct err *e;
	struct buf out;
	size_t n;

	MUST(!sql_parse(f->arena,
	    str_c(arena_printf(f->arena,
		"INSERT INTO t VALUES (1) ON CONFLICT %s DO NOTHING", target)),
	    &stmts, &n));
	insert = stmts[0].u.insert;
	e = sql_infer(&b,
	    &(struct sql_change){
		.table = cl_catalog_table(f->catalog, fixture_table(f, "t"))},
	    insert, &on);
	if (e)
		return e->sqlstate;
	buf_init(&out, f->arena);
	buf_str(&out, on.all ? STR("all") : on.pkey ? STR("t_pkey") : STR(""));
	for (uint32_t i = 0; i < on.n; i++)
		buf_printf(&out, "%s%.*s", out.len ? ", " : "",
		    STR_FMT(on.indexes[i]->name));
	return buf_cstr(&out);
}

static void
a_target_means_what_postgresql_infers(void)
{
	static const struct {
		const char *target, *want;
	} claims[] = {
	    {"", "all"},
	    {"(id)", "t_pkey"},
	    {"(id) WHERE a > 1", "t_pkey"},
	    {"(id, id)", "t_pkey"},
	    {"(a)", "ua"},
	    {"((a))", "ua"},
	    {"(b)", ""},
	    {"(a, b)", "ui, ui2"},
	    {"(b, a, b)", "ui, ui2"},
	    {"(a, b, id)", ""},
	    {"(lower(b))", "ul"},
	    {"(lower(b), a)", ""},
	    {"((a + 1))", ""},
	    {"((1 + a), c)", ""},
	    {"((a + 1), c)", "ue"},
	    {"(c, (a + 1))", "ue"},
	    {"(c)", ""},
	    {"(c) WHERE a > 5", "uc5"},
	    {"(c) WHERE a > 7", "uc5, uc6"},
	    {"(c) WHERE a > 3", ""},
	    {"(c) WHERE a = 9", "uc5, uc6"},
	    {"(c) WHERE a = 2", ""},
	    {"(c) WHERE a > 5 AND b = 'x'", "uc5"},
	    {"(c) WHERE a > 7 OR b = 'x'", ""},
	    {"(c) WHERE a > 5 AND random() < 2", "uc5"},
	    {"(c) WHERE a > 5 + 1", "uc5, uc6"},
	    {"(d)", ""},
	    {"(d) WHERE b IS NOT NULL", ""},
	    {"(d) WHERE b = 'x' AND a > 0", "ud"},
	    {"(d) WHERE b = 'x' AND a = 1", "ud"},
	    {"(id, a)", ""},
	    {"ON CONSTRAINT t_pkey", "t_pkey"},
	    {"ON CONSTRAINT ck", "ck"},
	    {"ON CONSTRAINT ui", ERRCODE_UNDEFINED_OBJECT},
	    {"ON CONSTRAINT nope", ERRCODE_UNDEFINED_OBJECT},
	    {"(nope)", ERRCODE_UNDEFINED_COLUMN},
	    {"(a) WHERE b", ERRCODE_DATATYPE_MISMATCH},
	    {"(a) WHERE (SELECT true)", ERRCODE_FEATURE_NOT_SUPPORTED},
	};
	struct fixture f;

	setup(&f);
	for (size_t i = 0; i < sizeof claims / sizeof *claims; i++) {
		const char *got = inferred(&f, claims[i].target);

		CHECK_STR(got, claims[i].want);
		if (strcmp(got, claims[i].want) != 0)
			printf("\n%s\n  want %s\n  got  %s\n", claims[i].target,
			    claims[i].want, got);
	}
	fixture_fini(&f);
}

static void
an_index_that_is_being_built_is_not_inferred(void)
{
	struct fixture f;

	setup(&f);
	change(&f, STR("ua"), false, CL_INDEX_BUILDING);
	CHECK_STR(inferred(&f, "(a)"), "");
	fixture_fini(&f);
}

CU_MAIN("infer",
    {"a_target_means_what_postgresql_infers",
	a_target_means_what_postgresql_infers},
    {"an_index_that_is_being_built_is_not_inferred",
	an_index_that_is_being_built_is_not_inferred})
