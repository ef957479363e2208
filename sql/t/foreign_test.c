/* Foreign keys, where it takes another writer at the right moment, or a limit;
 * what they do otherwise is in regress/sql. */
#include "cluster/key.h"
#include "regress/lib/cu.h"
#include "sql/constraint/position.h"
#include "sql/exec/exec_int.h"
#include "sql/t/fixture.h"

/* Parents 1 and 2, children of the first, and somebody else who runs a text
 * before the n-th call of the source. */
struct family {
	struct fixture f;
	const struct cl_foreign *key;
	const char *text;
	uint32_t calls;
};

static void
family_init(struct family *m, uint32_t children, enum cl_action action)
{
	struct fixture *f = &m->f;

	fixture_init(f);
	fixture_run(f, "CREATE TABLE p (id int PRIMARY KEY);"
		       "CREATE TABLE c (id int PRIMARY KEY, p int, n int);"
		       "INSERT INTO p VALUES (1), (2)");
	fixture_run(
	    f, arena_printf(f->arena,
		   "INSERT INTO c SELECT g, 1, 0 FROM generate_series(1, %u) g",
		   children));
	m->key = fixture_refer(f, "c", "p", "p", action);
	f->mem.before_arg = m;
}

static void
other_runs(struct family *m)
{
	CHECK(strstr(fixture_run(&m->f, m->text), "ERROR") == NULL);
}

static void
before_write(struct memsource *mem, void *arg)
{
	struct family *m = arg;

	if (--m->calls)
		mem->before_write = before_write;
	else
		other_runs(m);
}

static void
before_read(struct memsource *mem, void *arg)
{
	struct family *m = arg;

	if (--m->calls)
		return;
	mem->before_read = NULL;
	other_runs(m);
}

static bool
says(const char *got, const char *start)
{
	return str_has_prefix(str_c(got), str_c(start));
}

/* ---- races ---- */

/* Two batches, of which `lost` is judged again. */
static void
update_loses(uint32_t lost, uint32_t orphan)
{
	struct family m;

	family_init(&m, SQL_WRITE_BATCH + 2, CL_NO_ACTION);
	m.text = arena_printf(m.f.arena, "UPDATE c SET n = 1 WHERE id = %u",
	    SQL_WRITE_BATCH + lost - 1);
	m.calls = lost;
	m.f.mem.before_write = before_write;
	CHECK(says(fixture_run(&m.f,
		       arena_printf(m.f.arena,
			   "UPDATE c SET p = CASE id WHEN %u THEN 9 ELSE 2 END",
			   orphan)),
	    "ERROR 23503"));
	CHECK(m.calls == 0);
	fixture_fini(&m.f);
}

static void
an_orphan_is_found_whichever_batch_is_judged_again(void)
{
	for (uint32_t lost = 1; lost <= 2; lost++) {
		update_loses(lost, 1);
		update_loses(lost, SQL_WRITE_BATCH + 2);
	}
}

static void
a_row_that_is_judged_again_needs_only_its_new_parent(void)
{
	for (uint32_t rows = 1; rows < 2 * SQL_WRITE_BATCH;
	     rows += SQL_WRITE_BATCH) {
		struct family m;

		family_init(&m, rows, CL_NO_ACTION);
		fixture_run(
		    &m.f, arena_printf(m.f.arena,
			      "UPDATE c SET n = 7 WHERE id = %u", rows));
		m.text = "UPDATE c SET n = 0 WHERE n = 7";
		m.calls = 1 + rows / SQL_WRITE_BATCH;
		m.f.mem.before_write = before_write;
		CHECK(says(
		    fixture_run(&m.f, "UPDATE c SET p = 2 + n"), "UPDATE"));
		fixture_fini(&m.f);
	}
}

/* With the text run before each of its reads in turn. */
static void
validate_by(const char *index, const char *text, bool orphan)
{
	bool ran = true;

	for (uint32_t call = 1; ran; call++) {
		struct sql_foreign *k;
		struct family m;
		struct err *e;

		family_init(&m, 2, CL_CASCADE);
		fixture_run(&m.f, index);
		if (orphan) {
			fixture_run(
			    &m.f, "CREATE TABLE q (id int PRIMARY KEY)");
			m.key = fixture_refer(&m.f, "c", "p", "q", CL_CASCADE);
		}
		MUST(!sql_foreign_open(
		    m.f.arena, &m.f.ex, m.f.catalog, m.key, &k));
		m.text = text;
		m.calls = call;
		m.f.mem.before_read = before_read;
		e = sql_foreign_validate(
		    m.f.arena, &m.f.env, k, &m.f.mem.source, NULL);
		CHECK(orphan ? e && err_is(e, ERRCODE_FOREIGN_KEY_VIOLATION)
			     : !e);
		ran = m.calls == 0;
		fixture_fini(&m.f);
	}
}

static void
validate_meets(const char *text, bool orphan)
{
	validate_by("", text, orphan);
	validate_by("CREATE INDEX i ON c (p)", text, orphan);
}

static void
validate_finds_orphans_and_no_others_whoever_writes(void)
{
	validate_meets("DELETE FROM p WHERE id = 1", false);
	validate_meets("UPDATE p SET id = 3 WHERE id = 1", false);
	validate_meets("UPDATE c SET p = NULL; DELETE FROM p", false);
	validate_meets(
	    "UPDATE c SET id = -id, p = 2; DELETE FROM p WHERE id = 1", false);
	validate_meets("UPDATE c SET n = 1", true);
	validate_meets("DELETE FROM c WHERE id = 1", true);
}

/* The children fill several batches. The first orphan has the greater value. */
static void
validate_with(const char *index, bool merges, bool orphans)
{
	struct sql_foreign *k;
	struct fixture f;
	struct err *e;

	fixture_init(&f);
	fixture_run(&f, "CREATE TABLE p (id int PRIMARY KEY);"
			"CREATE TABLE c (id int PRIMARY KEY, p int);"
			"INSERT INTO p SELECT generate_series(0, 2499);"
			"INSERT INTO c SELECT g, g % 2500 "
			"FROM generate_series(1, 7500) g");
	if (orphans)
		fixture_run(&f, "INSERT INTO c VALUES (7501, 7), "
				"(7502, 2500), (7503, -1)");
	fixture_run(&f, index);
	const struct cl_foreign *key =
	    fixture_refer(&f, "c", "p", "p", CL_NO_ACTION);

	MUST(!sql_foreign_open(f.arena, &f.ex, f.catalog, key, &k));
	memsource_count_reset(&f.mem);
	e = sql_foreign_validate(f.arena, &f.env, k, &f.mem.source, NULL);
	if (orphans) {
		CHECK(e && strstr(e->detail, "(p)=(2500)"));
		/* The search reads each orphan's parent, and the orphan. */
		CHECK(f.mem.keys_got == 2502 + 2 * 2);
	} else {
		CHECK(!e && f.mem.keys_got == 2500 && f.mem.scans == 1);
		CHECK((f.mem.last_index != 0) == merges);
	}
	fixture_fini(&f);
}

static void
validate_reads_each_parent_once(void)
{
	for (int orphans = 0; orphans <= 1; orphans++) {
		validate_with("", false, orphans);
		validate_with("CREATE INDEX i ON c (p)", true, orphans);
		validate_with("CREATE INDEX i ON c (p DESC)", true, orphans);
		validate_with("CREATE INDEX i ON c (p, id)", false, orphans);
	}
}

struct stop {
	struct sql_position position;
	struct arena *arena;
};

static struct err *
stop_here(struct sql_position *p, struct arena *a, struct str key, uint32_t n)
{
	(void)n;
	p->start =
	    cl_key_after(CONTAINER(p, struct stop, position)->arena, key);
	return ERR(a, ERRCODE_QUERY_CANCELED, "stopped");
}

/* The orphan has the first primary key, and the last value. */
static void
validate_continues_at_its_position(void)
{
	struct sql_foreign *k;
	struct fixture f;
	uint32_t runs = 0;
	struct err *e;

	fixture_init(&f);
	fixture_run(&f, "CREATE TABLE p (id int PRIMARY KEY);"
			"CREATE TABLE c (id int PRIMARY KEY, p int);"
			"CREATE INDEX i ON c (p);"
			"INSERT INTO p SELECT generate_series(1, 2500);"
			"INSERT INTO c SELECT -g, g "
			"FROM generate_series(1, 2501) g");
	const struct cl_foreign *key =
	    fixture_refer(&f, "c", "p", "p", CL_NO_ACTION);
	struct stop at = {{.passed = stop_here}, f.arena};

	MUST(!sql_foreign_open(f.arena, &f.ex, f.catalog, key, &k));
	memsource_count_reset(&f.mem);
	do
		e = sql_foreign_validate(
		    f.arena, &f.env, k, &f.mem.source, &at.position);
	while (err_is(e, ERRCODE_QUERY_CANCELED) && ++runs < 10);
	CHECK(runs == 2 && f.mem.keys_got == 2501 + 2);
	CHECK(err_is(e, ERRCODE_FOREIGN_KEY_VIOLATION));
	fixture_fini(&f);
}

/* ---- limits ---- */

/* A row that is its own child each time that it has followed itself. */
static const char *
endless_cascade(struct fixture *f)
{
	fixture_run(f, "CREATE TABLE t (a int, b int, PRIMARY KEY (a, b));"
		       "INSERT INTO t VALUES (1, 2)");
	fixture_refer(f, "t", "b,a", "t", CL_CASCADE);
	return fixture_run(f, "UPDATE t SET a = b, b = a");
}

static void
an_endless_cascade_ends_with_time_or_memory(void)
{
	struct fixture f;

	fixture_init(&f);
	f.mem.fail_check = ERR(f.arena, ERRCODE_QUERY_CANCELED, "too late");
	CHECK(says(endless_cascade(&f), "ERROR 57014"));
	fixture_fini(&f);

	fixture_init(&f);
	f.env.memory_max = 1u << 20;
	CHECK(says(endless_cascade(&f), "ERROR 53200"));
	fixture_fini(&f);
}

CU_MAIN("foreign",
    {"an_orphan_is_found_whichever_batch_is_judged_again",
	an_orphan_is_found_whichever_batch_is_judged_again},
    {"a_row_that_is_judged_again_needs_only_its_new_parent",
	a_row_that_is_judged_again_needs_only_its_new_parent},
    {"validate_finds_orphans_and_no_others_whoever_writes",
	validate_finds_orphans_and_no_others_whoever_writes},
    {"validate_reads_each_parent_once", validate_reads_each_parent_once},
    {"validate_continues_at_its_position", validate_continues_at_its_position},
    {"an_endless_cascade_ends_with_time_or_memory",
	an_endless_cascade_ends_with_time_or_memory})
