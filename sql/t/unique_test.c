/* Entries of unique indexes: what a change of a row does to them, and that
 * values stay unique by it. */
#include "sql/constraint/unique.h"

#include "cluster/feature.h"
#include "expr/table.h"
#include "regress/lib/cu.h"
#include "sql/constraint/backfilled.h"
#include "sql/t/fixture.h"

static uint64_t state;

static uint32_t
below(uint32_t n)
{
	uint64_t z = state += 0x9e3779b97f4a7c15u;

	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
	z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
	return (uint32_t)((z ^ (z >> 31)) % n);
}

struct bench {
	struct fixture f;
	struct arena *a;
	const struct cl_table *t;
	struct sql_unique *u;
};

/* Table t with these indexes, ready to be written to. */
static void
setup(struct bench *b, const char *indexes)
{
	fixture_init(&b->f);
	fixture_run(&b->f, "CREATE TABLE t (id int PRIMARY KEY, a int, b text, "
			   "c numeric)");
	fixture_run(&b->f, indexes);
	b->a = b->f.arena;
	b->t = cl_catalog_table(b->f.catalog, fixture_table(&b->f, "t"));
	MUST(!sql_unique_open(b->a, b->f.catalog, b->t, &b->u));
}

static const struct cl_table *
entries(struct bench *b, const char *index)
{
	const struct cl_object *o =
	    cl_find_relation(b->f.catalog, CL_SCHEMA_PUBLIC, str_c(index));

	MUST(o && o->kind == CL_INDEX && o->u.index.entries);
	return o->u.index.entries;
}

/* A row; a below 0 and b NULL are NULL. */
static struct sql_unique_row
row_of(struct bench *b, int id, int a, const char *text)
{
	struct val *vals = NEW_N(b->a, struct val, 4);
	struct buf key;

	vals[0] = val_int(EX_INT4, id);
	vals[1] = a < 0 ? val_null(EX_INT4) : val_int(EX_INT4, a);
	vals[2] = text ? val_str(EX_TEXT, str_c(text)) : val_null(EX_TEXT);
	vals[3] = val_null(EX_NUMERIC);
	buf_init(&key, b->a);
	MUST(!ex_table_key(b->a, b->t, vals, &key));
	return (struct sql_unique_row){.vals = vals, .key = buf_view(&key)};
}

static const struct sql_unique_row none;

/* "-i +j =k": given back, taken, passed on, by index. */
static const char *
changes(struct bench *b, struct sql_unique_row was, struct sql_unique_row is)
{
	struct sql_writes w = {NULL, 0, 0};
	struct buf out;

	buf_init(&out, b->a);
	MUST(!sql_unique_writes(b->u, b->a, &was, &is, &w));
	for (uint32_t i = 0; i < w.n; i++) {
		const struct sql_write *x = &w.items[i];

		CHECK((x->kind == SQL_DELETE) == !x->vals);
		CHECK(!x->stamp || sql_unique_is_guard(x));
		buf_printf(&out, "%s%c%.*s", i ? " " : "",
		    sql_unique_is_guard(x)  ? '?'
		    : x->kind == SQL_DELETE ? '-'
		    : x->kind == SQL_INSERT ? '+'
					    : '=',
		    STR_FMT(x->table->index->name));
	}
	return buf_cstr(&out);
}

static void
a_row_brings_its_entries_and_takes_them_along(void)
{
	struct bench b;

	setup(&b, "CREATE UNIQUE INDEX i ON t (a);"
		  "CREATE INDEX other ON t (a, b);"
		  "CREATE UNIQUE INDEX j ON t (lower(b), id)");
	CHECK_STR(changes(&b, none, row_of(&b, 1, 5, "X")), "+i +j");
	CHECK_STR(changes(&b, row_of(&b, 1, 5, "X"), none), "-i -j");
	/* NULLs are many. */
	CHECK_STR(changes(&b, none, row_of(&b, 1, -1, "X")), "+j");
	CHECK_STR(changes(&b, row_of(&b, 1, -1, NULL), none), "");
	/* What stays the same is not written. */
	CHECK_STR(
	    changes(&b, row_of(&b, 1, 5, "X"), row_of(&b, 1, 5, "x")), "");
	CHECK_STR(changes(&b, row_of(&b, 1, 5, "X"), row_of(&b, 1, 6, "Y")),
	    "-i -j +i +j");
	CHECK_STR(
	    changes(&b, row_of(&b, 1, 5, "X"), row_of(&b, 1, -1, "X")), "-i");
	/* Another primary key: the value is the same row's. */
	CHECK_STR(changes(&b, row_of(&b, 1, 5, "X"), row_of(&b, 2, 5, "X")),
	    "=i -j +j");
	fixture_fini(&b.f);
}

static void
a_table_without_unique_indexes_costs_nothing(void)
{
	struct bench b;

	setup(&b, "CREATE INDEX i ON t (a)");
	CHECK(!b.u);
	fixture_fini(&b.f);
}

/* The row whose value an entry has. */
static bool
owner_of(struct bench *b, const struct sql_write *w, struct str *owner)
{
	struct sql_source *src = &b->f.mem.source;
	uint32_t column = w->table->n_columns;
	struct sql_get_req what = {
	    .table = w->table, .columns = &column, .n_columns = 1};
	struct sql_row row = {.vals = NULL};
	bool found;

	MUST(!src->ops->get(src, b->a, &what, &w->key, 1, &row, &found));
	*owner = found ? row.vals[0].u.s : STR_NONE;
	return found;
}

static void
write_all(struct bench *b, struct sql_writes *w)
{
	struct sql_source *s = &b->f.mem.source;

	MUST(!s->ops->finish(s, b->a, w->items, w->n));
	for (uint32_t i = 0; i < w->n; i++)
		CHECK(w->items[i].result == SQL_WRITE_DONE);
}

static void
a_duplicate_is_named_and_has_an_owner(void)
{
	struct bench b;
	struct sql_unique_row row;
	struct sql_writes w = {NULL, 0, 0}, again = {NULL, 0, 0};
	struct sql_source *src;
	struct str owner;
	struct err *e;

	setup(&b, "CREATE UNIQUE INDEX i ON t (b DESC, (a + 1)) NULLS NOT "
		  "DISTINCT");
	src = &b.f.mem.source;
	row = row_of(&b, 1, 5, NULL);
	MUST(!sql_unique_writes(b.u, b.a, &none, &row, &w));
	MUST(w.n == 1);
	CHECK(!owner_of(&b, &w.items[0], &owner));
	write_all(&b, &w);
	CHECK(owner_of(&b, &w.items[0], &owner) && str_eq(owner, row.key));
	row = row_of(&b, 2, 5, NULL);
	MUST(!sql_unique_writes(b.u, b.a, &none, &row, &again));
	MUST(!src->ops->finish(src, b.a, again.items, again.n));
	CHECK(again.items[0].result == SQL_WRITE_EXISTS);
	e = sql_unique_error(
	    b.a, &b.f.env, again.items[0].table, again.items[0].vals);
	CHECK(err_is(e, ERRCODE_UNIQUE_VIOLATION));
	CHECK_STR(
	    e->message, "duplicate key value violates unique constraint \"i\"");
	CHECK_STR(e->detail, "Key (b, (a + 1))=(null, 6) already exists.");
	CHECK_STR(e->schema, "public");
	CHECK_STR(e->table, "t");
	CHECK_STR(e->constraint, "i");
	fixture_fini(&b.f);
}

static void
what_a_build_has_not_reached_is_not_given_back(void)
{
	struct bench b;
	struct sql_unique_row rows[3], is;
	struct sql_writes w = {NULL, 0, 0};
	struct sql_source *src;

	setup(&b, "CREATE UNIQUE INDEX i ON t (a)");
	src = &b.f.mem.source;
	rows[0] = row_of(&b, 1, 5, NULL);
	rows[1] = row_of(&b, 2, 5, NULL);
	rows[2] = row_of(&b, 3, 6, NULL);
	MUST(!sql_unique_held(b.u, src, b.a, rows, 3));
	CHECK(!rows[0].held);

	MUST(!sql_unique_writes(b.u, b.a, &none, &rows[0], &w));
	write_all(&b, &w);
	((struct cl_index *)(uintptr_t)entries(&b, "i")->index)->state =
	    CL_INDEX_BUILDING;
	MUST(!sql_unique_held(b.u, src, b.a, rows, 3));
	CHECK(rows[0].held[0] == SQL_HELD);
	CHECK(rows[1].held[0] == SQL_HELD_BY_OTHER);
	CHECK(rows[2].held[0] == SQL_HELD_BY_NONE);
	CHECK(rows[1].seen[0] && !rows[2].seen[0]);

	/* To another value: only the first one has something to give back. */
	is = row_of(&b, 1, 9, NULL);
	CHECK_STR(changes(&b, rows[0], is), "-i +i");
	is = row_of(&b, 2, 9, NULL);
	CHECK_STR(changes(&b, rows[1], is), "?i +i");
	is = row_of(&b, 3, 9, NULL);
	CHECK_STR(changes(&b, rows[2], is), "?i +i");
	CHECK_STR(changes(&b, rows[2], none), "?i");
	/* As before: who has no entry gets one, if nobody has it. */
	CHECK_STR(changes(&b, rows[0], rows[0]), "");
	CHECK_STR(changes(&b, rows[1], rows[1]), "");
	CHECK_STR(changes(&b, rows[2], rows[2]), "+i");
	/* To another place: it must have one there. */
	CHECK_STR(changes(&b, rows[0], row_of(&b, 4, 5, NULL)), "=i");
	CHECK_STR(changes(&b, rows[1], row_of(&b, 4, 5, NULL)), "?i +i");
	fixture_fini(&b.f);
}

static uint8_t draw;

static void
fixed_draw(void *arg, void *p, size_t n)
{
	(void)arg;
	memset(p, draw, n);
}

/* The changes of a row that has no entry yet, at this feature level. */
static const char *
changes_at(struct bench *b, uint32_t level, struct sql_unique_row was,
    struct sql_unique_row is)
{
	const struct cl_object cluster = {.kind = CL_CLUSTER,
	    .u.cluster = {.slots = 1, .replication = 1, .level = level}};
	const struct cl_object *list = &cluster;
	struct cl_catalog *c =
	    cl_catalog_apply(b->f.catalog, b->f.version + 1, &list, 1);
	struct sql_env env = b->f.env;

	env.catalog = c;
	MUST(!sql_unique_held_for(
	    b->u, &env, &b->f.mem.source, b->a, &was, &is, 1));
	cl_catalog_unref(c);
	return changes(b, was, is);
}

static void
only_an_unchanged_entry_is_left_to_the_backfill(void)
{
	const uint32_t level = CL_FEATURE_TASKS;
	struct sql_unique_row row, wide, outside;
	struct bench b;

	setup(&b, "CREATE UNIQUE INDEX i ON t (b) WHERE a > 0");
	((struct cl_index *)(uintptr_t)entries(&b, "i")->index)->state =
	    CL_INDEX_BUILDING;
	b.f.ex.random = fixed_draw;
	row = row_of(&b, 1, 5, "x");
	outside = row_of(&b, 1, 0, "x");
	wide = row_of(&b, 1, 5, arena_printf(b.a, "%065d", 0));

	draw = 1;
	CHECK_STR(changes_at(&b, level, row, row), "");
	CHECK_STR(changes_at(&b, level, row, row_of(&b, 1, 5, "y")), "?i +i");
	CHECK_STR(changes_at(&b, level, row, row_of(&b, 2, 5, "x")), "?i +i");
	CHECK_STR(changes_at(&b, level, row, none), "?i");
	CHECK_STR(changes_at(&b, level, row, outside), "?i");
	CHECK_STR(changes_at(&b, level, outside, row), "+i");
	CHECK_STR(changes_at(&b, level, wide, wide), "");
	CHECK_STR(changes_at(&b, level - 1, row, row), "+i");
	draw = 0;
	CHECK_STR(changes_at(&b, level, row, row), "+i");
	fixture_fini(&b.f);
}

/* ---- random changes ---- */

#define ROWS 12

static const char *const texts[] = {NULL, "x", "X", "y", "z"};

/* Rows as a model has them: by id, `there` or not. */
struct mine {
	bool there;
	int a;
	const char *b;
};

/* What the three indexes below say, by other means. */
static bool
differs(const char *x, const char *y)
{
	return !x || !y || strcmp(x, y) != 0;
}

static bool
clash(const struct mine *x, const struct mine *y)
{
	bool both_null = !x->b && !y->b;

	if (x->a >= 0 && x->a == y->a)
		return true;
	if (x->a > 3 && y->a > 3 && x->b && y->b && strcasecmp(x->b, y->b) == 0)
		return true;
	return x->a / 3 == y->a / 3 && (x->a < 0) == (y->a < 0) &&
	       (both_null || !differs(x->b, y->b));
}

static size_t
entries_wanted(const struct mine *rows)
{
	size_t n = 0;

	for (int i = 0; i < ROWS; i++) {
		n += rows[i].there;                               /* k */
		n += rows[i].there && rows[i].a >= 0;             /* i */
		n += rows[i].there && rows[i].a > 3 && rows[i].b; /* j */
	}
	return n;
}

/* Whether an entry that the row needs is another's; what is given back in the
 * same change is free. */
static bool
is_taken(struct bench *b, const struct sql_writes *w)
{
	bool taken = false;

	for (uint32_t i = 0; i < w->n; i++) {
		struct str owner;
		bool found = owner_of(b, &w->items[i], &owner);

		CHECK(found || w->items[i].kind == SQL_INSERT);
		taken |= found && w->items[i].kind == SQL_INSERT;
	}
	return taken;
}

static bool
would_clash(const struct mine *rows, int self, int to, const struct mine *next)
{
	for (int i = 0; i < ROWS; i++)
		if (i != self && i != to && rows[i].there &&
		    clash(&rows[i], next))
			return true;
	return false;
}

/* Row `id` changes, comes, goes, or gets another id. */
static void
step(struct bench *b, struct mine *rows)
{
	int id = (int)below(ROWS), to = below(4) ? id : (int)below(ROWS);
	struct mine next = {below(4) > 0, (int)below(9) - 1, texts[below(5)]};
	struct sql_unique_row was = none, is = none;
	struct sql_writes w = {NULL, 0, 0};
	bool wanted;

	if (to != id && (!rows[id].there || rows[to].there))
		return;
	if (rows[id].there)
		was = row_of(b, id, rows[id].a, rows[id].b);
	if (next.there)
		is = row_of(b, to, next.a, next.b);
	MUST(!sql_unique_writes(b->u, b->a, &was, &is, &w));
	wanted = next.there && would_clash(rows, id, to, &next);
	CHECK(is_taken(b, &w) == wanted);
	if (wanted)
		return;
	write_all(b, &w);
	rows[id].there = false;
	rows[to] = next;
}

static void
values_stay_unique_whatever_rows_do(void)
{
	for (uint64_t seed = 0; seed < 30; seed++) {
		struct mine rows[ROWS] = {{false, 0, NULL}};
		struct bench b;

		state = cu_seed() + seed;
		setup(&b, "CREATE UNIQUE INDEX i ON t (a DESC);"
			  "CREATE UNIQUE INDEX j ON t (lower(b)) WHERE a > 3;"
			  "CREATE UNIQUE INDEX k ON t ((a / 3), b) NULLS NOT "
			  "DISTINCT");
		for (int i = 0; i < 300; i++) {
			step(&b, rows);
			CHECK(
			    memsource_rows(&b.f.mem, entries(&b, "i")->id) +
				memsource_rows(&b.f.mem, entries(&b, "j")->id) +
				memsource_rows(
				    &b.f.mem, entries(&b, "k")->id) ==
			    entries_wanted(rows));
		}
		fixture_fini(&b.f);
	}
}

CU_MAIN("unique",
    {"a_row_brings_its_entries_and_takes_them_along",
	a_row_brings_its_entries_and_takes_them_along},
    {"a_table_without_unique_indexes_costs_nothing",
	a_table_without_unique_indexes_costs_nothing},
    {"a_duplicate_is_named_and_has_an_owner",
	a_duplicate_is_named_and_has_an_owner},
    {"what_a_build_has_not_reached_is_not_given_back",
	what_a_build_has_not_reached_is_not_given_back},
    {"only_an_unchanged_entry_is_left_to_the_backfill",
	only_an_unchanged_entry_is_left_to_the_backfill},
    {"values_stay_unique_whatever_rows_do",
	values_stay_unique_whatever_rows_do})
