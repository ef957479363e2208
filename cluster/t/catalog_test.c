#include "cluster/catalog.h"

#include <stdio.h>

#include "cluster/catalog_build.h"
#include "cluster/catalog_link.h"
#include "cluster/catalog_rebase.h"
#include "cluster/msg.h"
#include "cluster/t/vec.h"

static size_t
changes_since(const struct cl_catalog *c, uint64_t since,
    const struct cl_object **out, size_t max)
{
	size_t n = 0;

	for (enum cl_kind kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++) {
		const struct cl_object *o;
		size_t at = 0;

		while (n < max &&
		       (o = cl_catalog_next_change(c, kind, since, &at)))
			out[n++] = o;
	}
	return n;
}

static struct cl_object
database(uint32_t id, const char *name, uint64_t version)
{
	struct cl_object o = {
	    .kind = CL_DATABASE, .id = id, .version = version};

	o.u.database = (struct cl_database){id, 10, .name = str_c(name)};
	return o;
}

static struct cl_object
deleted(enum cl_kind kind, uint32_t id, uint64_t version)
{
	return (struct cl_object){
	    .kind = kind, .id = id, .version = version, .deleted = true};
}

/* Applies one object and lets go of the base. */
static struct cl_catalog *
then(struct cl_catalog *base, struct cl_object o)
{
	const struct cl_object *v[] = {&o};
	struct cl_catalog *c = cl_catalog_apply(base, o.version, v, 1);

	cl_catalog_unref(base);
	return c;
}

static void
an_empty_catalog_has_nothing(void)
{
	struct cl_catalog *c = cl_catalog_new();
	size_t at = 0;

	CHECK(cl_catalog_version(c) == 0 && cl_catalog_count(c) == 0);
	CHECK(!cl_find(c, CL_TABLE, 1) && !cl_catalog_cluster(c));
	CHECK(!cl_find_name(c, CL_DATABASE, 0, STR("x")));
	CHECK(!cl_each(c, CL_TABLE, &at));
	CHECK(!cl_each(c, CL_TABLE, &at));
	CHECK(changes_since(c, 0, NULL, 0) == 0);
	cl_catalog_unref(c);
	cl_catalog_unref(NULL);
}

static void
objects_are_found_by_id_and_name(void)
{
	struct cl_catalog *c = cl_catalog_new();
	const struct cl_object *o;
	size_t at = 0;

	c = then(c, database(30, "c", 1));
	c = then(c, database(10, "a", 2));
	c = then(c, database(20, "b", 3));
	CHECK(cl_catalog_version(c) == 3);
	o = cl_find(c, CL_DATABASE, 20);
	MUST(o != NULL);
	CHECK(str_eq(o->u.database.name, STR("b")) && o->version == 3);
	CHECK(cl_find_name(c, CL_DATABASE, 0, STR("b")) == o);
	CHECK(!cl_find_name(c, CL_DATABASE, 1, STR("b")));
	CHECK(!cl_find_name(c, CL_ROLE, 0, STR("b")));
	CHECK(!cl_find(c, CL_ROLE, 20) && !cl_find(c, CL_DATABASE, 21));
	for (uint32_t id = 10; id <= 30; id += 10) {
		o = cl_each(c, CL_DATABASE, &at);
		CHECK(o && o->id == id);
	}
	CHECK(!cl_each(c, CL_DATABASE, &at) && !cl_each(c, CL_DATABASE, &at));
	cl_catalog_unref(c);
}

static void
a_rename_leaves_no_old_name(void)
{
	struct cl_catalog *c = then(cl_catalog_new(), database(1, "old", 1));
	const struct cl_object *o;

	c = then(c, database(1, "new", 2));
	CHECK(!cl_find_name(c, CL_DATABASE, 0, STR("old")));
	o = cl_find_name(c, CL_DATABASE, 0, STR("new"));
	CHECK(o && o->id == 1);
	/* Another takes the old name at once. */
	c = then(c, database(2, "old", 3));
	o = cl_find_name(c, CL_DATABASE, 0, STR("old"));
	CHECK(o && o->id == 2);
	cl_catalog_unref(c);
}

static void
snapshots_do_not_change_when_the_catalog_does(void)
{
	struct cl_catalog *a = then(cl_catalog_new(), database(1, "x", 1));
	struct cl_catalog *held = cl_catalog_ref(a), *b;
	const struct cl_object *o = cl_find(held, CL_DATABASE, 1);

	b = then(a, database(1, "y", 2));
	b = then(b, deleted(CL_DATABASE, 1, 3));
	CHECK(!cl_find(b, CL_DATABASE, 1));
	CHECK(cl_find(held, CL_DATABASE, 1) == o);
	CHECK(str_eq(o->u.database.name, STR("x")));
	CHECK(cl_find_name(held, CL_DATABASE, 0, STR("x")) == o);
	cl_catalog_unref(b);
	CHECK(str_eq(o->u.database.name, STR("x")));
	cl_catalog_unref(held);
}

static void
unchanged_objects_are_shared(void)
{
	struct cl_catalog *a = then(cl_catalog_new(), database(1, "x", 1));
	struct cl_catalog *held = cl_catalog_ref(a);
	struct cl_catalog *b = then(a, database(2, "y", 2));

	CHECK(cl_find(held, CL_DATABASE, 1) == cl_find(b, CL_DATABASE, 1));
	cl_catalog_unref(held);
	CHECK(str_eq(cl_find(b, CL_DATABASE, 1)->u.database.name, STR("x")));
	cl_catalog_unref(b);
}

static void
the_last_of_a_kind_and_id_counts(void)
{
	struct cl_object x = database(1, "a", 5), y = database(1, "b", 5);
	struct cl_object z = database(1, "c", 5);
	const struct cl_object *v[] = {&x, &y, &z};
	struct cl_catalog *none = cl_catalog_new();
	struct cl_catalog *c = cl_catalog_apply(none, 5, v, 3);

	CHECK(cl_catalog_count(c) == 1);
	CHECK(cl_find_name(c, CL_DATABASE, 0, STR("c")) != NULL);
	CHECK(!cl_find_name(c, CL_DATABASE, 0, STR("a")));
	cl_catalog_unref(c);
	cl_catalog_unref(none);
}

static void
changes_name_what_is_newer_deletions_included(void)
{
	struct cl_catalog *c = cl_catalog_new();
	const struct cl_object *out[8];

	c = then(c, database(1, "a", 1));
	c = then(c, database(2, "b", 2));
	c = then(c, deleted(CL_DATABASE, 1, 3));
	c = then(c, database(3, "c", 4));
	CHECK(changes_since(c, 4, out, 8) == 0);
	CHECK(changes_since(c, 2, out, 8) == 2);
	CHECK(out[0]->id == 1 && out[0]->deleted && out[1]->id == 3);
	CHECK(changes_since(c, 1, out, 8) == 3);
	CHECK(changes_since(c, 1, out, 2) == 2);
	CHECK(out[1]->id == 2);
	CHECK(cl_catalog_floor(c) == 1);
	cl_catalog_unref(c);
}

static void
forgotten_deletions_raise_the_floor(void)
{
	struct cl_catalog *c = then(cl_catalog_new(), database(1, "a", 1));
	static const struct cl_object *out[4096];
	size_t n;

	for (uint32_t i = 2; i < 3000; i++) {
		c = then(c, database(i, "x", i * 2));
		c = then(c, deleted(CL_DATABASE, i, i * 2 + 1));
	}
	CHECK(cl_catalog_count(c) <= 1025);
	CHECK(cl_catalog_floor(c) > 1);
	/* From the floor on nothing is missing. */
	n = changes_since(c, cl_catalog_floor(c), out, 4096);
	CHECK(n == (cl_catalog_version(c) - cl_catalog_floor(c)) / 2);
	CHECK(n >= 512);
	CHECK(cl_find(c, CL_DATABASE, 1) != NULL);
	cl_catalog_unref(c);
}

/* Against a plain array, with many snapshots alive at once. */
#define IDS  40
#define HELD 16

struct model {
	char name[IDS][8];
};

static void
check_model(const struct cl_catalog *c, const struct model *m)
{
	size_t at = 0;

	for (uint32_t i = 0; i < IDS; i++) {
		const struct cl_object *o = cl_find(c, CL_DATABASE, i), *n;

		MUST((o != NULL) == (m->name[i][0] != 0));
		if (!o)
			continue;
		MUST(str_eq(o->u.database.name, str_c(m->name[i])));
		n = cl_find_name(c, CL_DATABASE, 0, o->u.database.name);
		MUST(n == o);
		MUST(cl_each(c, CL_DATABASE, &at) == o);
	}
	MUST(!cl_each(c, CL_DATABASE, &at));
}

static void
random_change(struct model *m, struct cl_object *o, uint64_t version)
{
	uint32_t id = (uint32_t)vec_below(IDS);

	if (m->name[id][0] && vec_below(3) == 0) {
		m->name[id][0] = 0;
		*o = deleted(CL_DATABASE, id, version);
		return;
	}
	snprintf(m->name[id], sizeof m->name[id], "%c%u",
	    (int)('a' + vec_below(20)), (unsigned)id);
	*o = database(id, arena_strdup(vec_arena(), m->name[id]), version);
}

static void
random_changes_agree_with_a_model(void)
{
	static struct model models[HELD];
	struct cl_catalog *held[HELD];

	memset(models, 0, sizeof models);
	for (size_t i = 0; i < HELD; i++)
		held[i] = cl_catalog_new();
	for (uint64_t version = 1; version < 3000; version++) {
		size_t from = (size_t)vec_below(HELD);
		size_t to = (size_t)vec_below(HELD);
		struct model m = models[from];
		struct cl_object o;
		const struct cl_object *v[] = {&o};
		struct cl_catalog *c;

		random_change(&m, &o, version);
		c = cl_catalog_apply(held[from], version, v, 1);
		check_model(c, &m);
		cl_catalog_unref(held[to]);
		held[to] = c;
		models[to] = m;
	}
	for (size_t i = 0; i < HELD; i++) {
		check_model(held[i], &models[i]);
		cl_catalog_unref(held[i]);
	}
}

static struct cl_object
sequence(uint32_t id, const char *name, uint64_t version)
{
	struct cl_object o = {
	    .kind = CL_SEQUENCE, .id = id, .version = version};

	o.u.sequence = (struct cl_sequence){.id = id,
	    .schema = 7,
	    .name = str_c(name),
	    .increment = 1,
	    .min = 1,
	    .max = 2,
	    .start = 1,
	    .cache = 1};
	return o;
}

static struct cl_object
table(uint32_t id, const char *name, uint64_t version)
{
	struct cl_object o = {.kind = CL_TABLE, .id = id, .version = version};

	o.u.table = (struct cl_table){.id = id,
	    .schema = 7,
	    .name = str_c(name),
	    .placement = 5,
	    .next_column = 1};
	return o;
}

static struct cl_object
an_index(uint32_t id, uint32_t of, const char *name, uint64_t version)
{
	static const struct cl_index_column by = {.column = 1};
	struct cl_object o = {.kind = CL_INDEX, .id = id, .version = version};

	o.u.index = (struct cl_index){.id = id,
	    .schema = 7,
	    .table = of,
	    .name = str_c(name),
	    .state = CL_INDEX_PUBLIC,
	    .n_columns = 1,
	    .columns = &by};
	return o;
}

static void
indexes_are_found_by_table_and_by_name(void)
{
	struct cl_catalog *c = then(cl_catalog_new(), table(20, "b", 1));
	const struct cl_index *x;
	const struct cl_object *o;
	uint32_t id = 20, placement;
	size_t at = 0;

	c = then(c, an_index(30, 20, "i", 2));
	c = then(c, an_index(31, 21, "j", 3));
	c = then(c, an_index(32, 20, "k", 4));
	c = then(c, an_index(33, 20, "l", 5));
	c = then(c, deleted(CL_INDEX, 32, 6));
	x = cl_index_each(c, 20, &at);
	CHECK(x && x->id == 30);
	x = cl_index_each(c, 20, &at);
	CHECK(x && x->id == 33);
	CHECK(!cl_index_each(c, 20, &at));
	at = 0;
	CHECK(!cl_index_each(c, 22, &at));
	/* In the space of tables' names; no rows are theirs. */
	o = cl_find_relation(c, 7, STR("i"));
	CHECK(
	    o && o->kind == CL_INDEX && cl_catalog_index(c, 30) == &o->u.index);
	CHECK(!cl_find_name(c, CL_TABLE, 7, STR("i")));
	CHECK(!cl_find_relation(c, 7, STR("k")) && !cl_catalog_index(c, 32));
	CHECK(!cl_catalog_rows_of(c, 30, &placement));
	CHECK(!cl_catalog_rows_next(c, &id, &placement));
	cl_catalog_unref(c);
}

static struct cl_object
a_foreign_key(uint32_t id, uint32_t child, uint32_t parent, uint32_t key)
{
	static const uint32_t columns[] = {1};
	struct cl_object o = {.kind = CL_FOREIGN, .id = id, .version = id};

	o.u.foreign = (struct cl_foreign){.id = id,
	    .table = child,
	    .name = STR("f"),
	    .parent = parent,
	    .key = key,
	    .n_columns = 1,
	    .columns = columns,
	    .refs = columns};
	return o;
}

static void
check_foreign_keys(const struct cl_catalog *c, uint32_t t)
{
	const struct cl_object *o;
	size_t at = 0, of = 0, to = 0;
	bool referred = false;

	while ((o = cl_each(c, CL_FOREIGN, &at))) {
		const struct cl_foreign *f = &o->u.foreign;

		if (f->table == t)
			CHECK(cl_foreign_of(c, t, &of) == f);
		if (f->parent == t)
			CHECK(cl_foreign_to(c, t, &to) == f);
		referred |= (f->key ? f->key : f->parent) == t;
	}
	CHECK(!cl_foreign_of(c, t, &of) && !cl_foreign_of(c, t, &of));
	CHECK(!cl_foreign_to(c, t, &to) && !cl_foreign_to(c, t, &to));
	CHECK(cl_is_referred(c, t) == referred);
}

/* Enough tables share a hash chain, at each size of the chains. */
static void
foreign_keys_of_a_table_are_those_that_a_scan_finds(void)
{
	struct cl_catalog *c = cl_catalog_new();

	for (uint32_t id = 1000; id < 1150; id++) {
		c = then(c, id % 5 == 4 ? deleted(CL_FOREIGN, id - 2, id)
					: a_foreign_key(id, 1 + id * 7 % 61,
					      1 + id * id % 67,
					      id % 3 ? 0 : 70 + id % 11));
		for (uint32_t t = 0; t < 85; t++)
			check_foreign_keys(c, t);
	}
	cl_catalog_unref(c);
}

/* A table (a, b, c) with the key (a, b), distributed by `n` columns. */
static struct cl_object
keyed(uint32_t id, uint32_t n, uint32_t schema_version, uint64_t version)
{
	static const struct cl_column columns[] = {
	    {1, {"a", 1}, 23, -1, .flags = CL_COL_NOT_NULL},
	    {2, {"b", 1}, 20, -1, .flags = CL_COL_NOT_NULL},
	    {3, {"c", 1}, 1043, 14, .flags = 0}};
	static const uint32_t key[] = {1, 2};
	struct cl_object o = table(id, "t", version);

	o.u.table.columns = columns;
	o.u.table.n_columns = 3;
	o.u.table.next_column = 4;
	o.u.table.pkey = key;
	o.u.table.n_pkey = 2;
	o.u.table.n_distribute = n;
	o.u.table.version = schema_version;
	return o;
}

static struct cl_object
unique(uint32_t id, uint32_t of, const char *name, uint64_t version)
{
	static const struct cl_index_column by[] = {{.column = 3, .desc = true},
	    {.column = 2}, {.column = 1},
	    {.type = 25, .expr_sql = {"lower(c)", 8}, .expr = {"x", 1}}};
	struct cl_object o = an_index(id, of, name, version);

	o.u.index.columns = by;
	o.u.index.n_columns = 4;
	o.u.index.unique = true;
	return o;
}

static const struct cl_table *
entries_of(const struct cl_catalog *c, uint32_t index)
{
	const struct cl_index *x = cl_catalog_index(c, index);

	MUST(x != NULL);
	CHECK(!x->entries || x->entries->index == x);
	return x->entries;
}

static void
a_unique_index_has_a_table_of_its_entries(void)
{
	struct cl_catalog *c = then(cl_catalog_new(), keyed(20, 1, 7, 1));
	const struct cl_table *t;

	c = then(c, unique(30, 20, "i", 2));
	t = entries_of(c, 30);
	MUST(t != NULL);
	CHECK(t->id == 30 && t->placement == 5 && t->version == 7);
	CHECK(str_eq(t->pkey_name, STR("i")) && str_eq(t->name, STR("t")));
	MUST(t->n_columns == 5 && t->n_pkey == 4);
	CHECK(t->columns[0].id == 1 && t->columns[0].type == 1043);
	CHECK(t->columns[0].typmod == 14);
	CHECK(str_eq(t->columns[3].name, STR("lower(c)")));
	CHECK(t->columns[3].type == 25 && t->columns[4].type == 17);
	/* By (a), so that comes first: the index' third column. */
	CHECK(t->n_distribute == 1 && t->pkey[0] == 3);
	CHECK(t->pkey[1] == 1 && t->pkey[2] == 2 && t->pkey[3] == 4);
	cl_catalog_unref(c);
}

static void
entries_lie_with_their_rows_only_if_the_index_says_where(void)
{
	static const struct cl_index_column c_and_a[] = {
	    {.column = 3}, {.column = 1}};
	static const uint32_t hidden_key[] = {1};
	struct cl_catalog *c = then(cl_catalog_new(), keyed(20, 0, 1, 1));
	struct cl_object o = unique(30, 20, "i", 2), t;

	/* By the whole key (a, b), which the index has. */
	c = then(c, o);
	CHECK(entries_of(c, 30)->n_distribute == 2);
	CHECK(
	    entries_of(c, 30)->pkey[0] == 3 && entries_of(c, 30)->pkey[1] == 2);
	/* And has not: by all of the value. */
	o.u.index.columns = c_and_a;
	o.u.index.n_columns = 2;
	c = then(c, o);
	CHECK(entries_of(c, 30)->n_distribute == 0);
	CHECK(
	    entries_of(c, 30)->pkey[0] == 1 && entries_of(c, 30)->pkey[1] == 2);
	/* By (a), which is all that the index has. */
	c = then(c, keyed(20, 1, 1, 3));
	o.version = 4;
	o.u.index.columns = &c_and_a[1];
	o.u.index.n_columns = 1;
	c = then(c, o);
	CHECK(entries_of(c, 30)->n_distribute == 0);
	/* A hidden key is no column that an index could have. */
	t = keyed(20, 0, 1, 4);
	t.u.table.columns = (const struct cl_column[]){
	    {1, {"__block", 7}, 20, -1, .flags = CL_COL_HIDDEN},
	    {3, {"c", 1}, 25, -1, .flags = 0}};
	t.u.table.n_columns = 2;
	t.u.table.pkey = hidden_key;
	t.u.table.n_pkey = 1;
	c = then(c, t);
	o.u.index.columns = c_and_a;
	c = then(c, o);
	CHECK(entries_of(c, 30)->n_distribute == 0);
	cl_catalog_unref(c);
}

static void
entries_follow_index_and_table(void)
{
	struct cl_catalog *c = then(cl_catalog_new(), keyed(20, 0, 1, 1)), *old;
	struct cl_object o = unique(30, 20, "i", 2);
	const struct cl_object *changed[4];
	uint32_t placement, id = 20;

	c = then(c, an_index(29, 20, "h", 2));
	c = then(c, o);
	old = cl_catalog_ref(c);
	/* Rows are theirs, and nothing finds them by name. */
	CHECK(cl_catalog_rows_of(c, 30, &placement) && placement == 5);
	CHECK(cl_catalog_rows_next(c, &id, &placement) && id == 30);
	CHECK(!cl_catalog_rows_next(c, &id, &placement));
	CHECK(!cl_find(c, CL_TABLE, 30) && !cl_catalog_table(c, 29));
	CHECK(cl_catalog_table(c, 30) == entries_of(c, 30));
	/* The table changes: the index does not, but its entries do. */
	c = then(c, keyed(20, 0, 2, 3));
	CHECK(entries_of(c, 30)->version == 2);
	CHECK(entries_of(old, 30)->version == 1);
	CHECK(changes_since(c, 2, changed, 4) == 1);
	CHECK(changed[0]->kind == CL_TABLE);
	cl_catalog_unref(old);
	CHECK(str_eq(entries_of(c, 30)->name, STR("t")));
	/* What failed, or is nobody's, has none. */
	o.u.index.state = CL_INDEX_FAILED;
	o.version = 4;
	c = then(c, o);
	CHECK(!entries_of(c, 30) && !cl_catalog_rows_of(c, 30, &placement));
	o.u.index.state = CL_INDEX_PUBLIC;
	c = then(c, o);
	CHECK(entries_of(c, 30) != NULL);
	c = then(c, deleted(CL_TABLE, 20, 5));
	CHECK(!entries_of(c, 30) && !cl_catalog_table(c, 30));
	cl_catalog_unref(c);
}

static void
tables_and_sequences_share_their_names(void)
{
	struct cl_catalog *c = then(cl_catalog_new(), table(20, "b", 1));
	const struct cl_object *o;

	c = then(c, sequence(30, "a", 2));
	c = then(c, sequence(31, "c", 3));
	o = cl_find_relation(c, 7, STR("a"));
	CHECK(o && o->kind == CL_SEQUENCE && o->id == 30);
	o = cl_find_relation(c, 7, STR("b"));
	CHECK(o && o->kind == CL_TABLE && o->id == 20);
	CHECK(!cl_find_relation(c, 7, STR("d")));
	CHECK(!cl_find_relation(c, 8, STR("a")));
	/* By kind, only what is of it. */
	CHECK(!cl_find_name(c, CL_TABLE, 7, STR("a")));
	CHECK(!cl_find_name(c, CL_SEQUENCE, 7, STR("b")));
	o = cl_find_name(c, CL_SEQUENCE, 7, STR("c"));
	CHECK(o && o->id == 31);
	cl_catalog_unref(c);
}

static void
rows_are_of_tables_and_sequences(void)
{
	struct cl_catalog *c = then(cl_catalog_new(), table(20, "b", 1));
	uint32_t placement = 0;

	c = then(c, sequence(30, "a", 2));
	c = then(c, database(40, "a", 3));
	CHECK(cl_catalog_rows_of(c, 20, &placement) && placement == 5);
	CHECK(cl_catalog_rows_of(c, 30, &placement) &&
	      placement == CL_PLACEMENT_DEFAULT);
	CHECK(!cl_catalog_rows_of(c, 40, &placement));
	c = then(c, table(35, "c", 3));
	/* Outcomes of transactions are in no catalog, and yet rows. */
	for (uint32_t i = 0, id = 0; i < 4; i++) {
		static const uint32_t ids[] = {CL_TABLE_OUTCOMES, 20, 30, 35};

		CHECK(cl_catalog_rows_next(c, &id, &placement));
		CHECK(id == ids[i] && (placement == 5) == (i % 2 == 1));
		CHECK(i < 3 || !cl_catalog_rows_next(c, &id, &placement));
	}
	c = then(c, deleted(CL_SEQUENCE, 30, 4));
	CHECK(!cl_catalog_rows_of(c, 30, &placement));
	cl_catalog_unref(c);
}

static void
dropped_and_hidden_columns_have_no_name(void)
{
	static const struct cl_column columns[] = {
	    {1, {"k", 1}, 20, -1, .flags = CL_COL_HIDDEN},
	    {2, {"a", 1}, 23, -1, .flags = CL_COL_DROPPED},
	    {3, {"a", 1}, 25, -1, .flags = 0}};
	struct cl_table t = {.columns = columns, .n_columns = 3};

	CHECK(!cl_table_column(&t, STR("k")));
	CHECK(cl_table_column(&t, STR("a")) == &columns[2]);
	CHECK(cl_table_column_id(&t, 1) == &columns[0]);
	CHECK(cl_table_column_id(&t, 2) == &columns[1]);
	CHECK(!cl_table_column_id(&t, 4));
}

static void
a_snapshot_is_built_in_steps(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_catalog *base = then(cl_catalog_new(), database(10, "a", 1));
	struct cl_catalog *c = cl_catalog_derive(base, 3);
	struct cl_object objects[] = {
	    deleted(CL_DATABASE, 10, 2), database(20, "a", 3)};
	struct cl_object_change change;

	for (size_t i = 0; i < 2; i++, arena_reset(a)) {
		cl_change_of(a, &objects[i], &change);
		CHECK(!cl_catalog_add_changes(c, a, &change, 1));
	}
	CHECK(cl_find_name(c, CL_DATABASE, 0, STR("a"))->id == 20);
	CHECK(cl_find_name(base, CL_DATABASE, 0, STR("a"))->id == 10);
	CHECK(cl_catalog_floor(c) == 1 && !cl_find(c, CL_DATABASE, 10));
	change = (struct cl_object_change){.kind = 200, .deleted = 1};
	CHECK(err_is(cl_catalog_add_changes(c, a, &change, 1),
	    ERRCODE_PROTOCOL_VIOLATION));
	change = (struct cl_object_change){.kind = CL_TABLE, .body = STR("\1")};
	CHECK(err_is(
	    cl_catalog_add_changes(c, a, &change, 1), ERRCODE_DATA_CORRUPTED));
	cl_catalog_unref(base);
	cl_catalog_unref(c);
	arena_free(a);
}

/* The schema gets the next two ids for a table and its foreign key. */
static struct cl_catalog *
with_tenant(struct cl_catalog *c, uint32_t schema)
{
	static const struct cl_column column = {1, {"id", 2}, 23, .typmod = -1};
	static const uint32_t key[] = {1};
	struct cl_object t = {.kind = CL_TABLE, .id = schema + 1, .version = 1};
	struct cl_object f = {.kind = CL_FOREIGN, .id = t.id + 1, .version = 1};

	t.u.table = (struct cl_table){t.id, .schema = schema, .name = STR("t"),
	    .pkey_name = STR("t_pkey"), .n_columns = 1, .columns = &column,
	    .n_pkey = 1, .pkey = key, .next_column = 2};
	f.u.foreign = (struct cl_foreign){f.id, t.id, STR("t_fkey"), t.id,
	    .n_columns = 1, .columns = key, .refs = key};
	return then(then(c, t), f);
}

static void
add_id(void *sum, const struct cl_object *o)
{
	*(uint32_t *)sum += o->id;
}

static void
names_in_a_schema_skip_other_schemas(void)
{
	struct cl_catalog *c = cl_catalog_new();
	const uint32_t schema = 20500;
	uint32_t sum = 0;
	size_t at = 0;

	for (uint32_t id = 20000; id < 21000; id += 10)
		c = with_tenant(c, id);
	CHECK(cl_each_with_inner_name(c, schema, STR("t_pkey"), &at) ==
	      cl_find(c, CL_TABLE, schema + 1));
	CHECK(!cl_each_with_inner_name(c, schema, STR("t_pkey"), &at));
	cl_visit_constraint_name(c, schema, STR("t_fkey"), add_id, &sum);
	CHECK(sum == (schema + 1) + (schema + 2));
	cl_catalog_unref(c);
}

/* Applies change number `n` to a table or its unique index. */
static struct cl_catalog *
changed(struct cl_catalog *c, uint32_t n, uint64_t version, unsigned seed)
{
	uint32_t id;
	struct cl_object o;

	seed += n;
	id = 100 + 2 * (rand_r(&seed) % 40);
	o = rand_r(&seed) % 2 ? keyed(id, 1, n, version)
			      : unique(id + 1, id, "i", version);
	if (rand_r(&seed) % 5 == 0)
		o = deleted(o.kind, o.id, version);
	o.stamp = n;
	/* An index goes before its table. */
	if (o.deleted)
		c = then(c, deleted(CL_INDEX, id + 1, version));
	return o.kind == CL_TABLE || cl_find(c, CL_TABLE, id) ? then(c, o) : c;
}

static void
check_rebased(const struct cl_catalog *out, const struct cl_catalog *c,
    const struct cl_catalog *base)
{
	for (uint32_t id = 100; id < 180; id++) {
		enum cl_kind kind = id % 2 ? CL_INDEX : CL_TABLE;
		const struct cl_object *o = cl_find(out, kind, id),
				       *wanted = cl_find(c, kind, id);

		MUST(!o == !wanted);
		if (!o)
			continue;
		CHECK(o->stamp == wanted->stamp);
		if (kind == CL_INDEX)
			CHECK(entries_of(out, id)->version ==
			      cl_catalog_table(c, id - 1)->version);
		if (kind == CL_TABLE && cl_catalog_has_same(base, o))
			CHECK(o == cl_find(base, kind, id));
	}
}

/* Two snapshots get the same changes, and each is ahead in turn. */
static void
a_rebased_snapshot_is_equal_and_shares_its_objects(void)
{
	struct cl_catalog *c = cl_catalog_derive(NULL, 2), *out;
	struct cl_catalog *base = cl_catalog_new();
	unsigned seed = (unsigned)cu_seed(), steps = seed;

	for (uint32_t own = 0, other = 0; own < 600;) {
		for (uint32_t to = own + rand_r(&steps) % 30; own < to;)
			c = changed(c, ++own, 2, seed);
		for (uint32_t to = own + rand_r(&steps) % 30; other + 15 < to;)
			base = changed(base, ++other, 1, seed);
		out = cl_catalog_rebase(c, base, 80);
		check_rebased(out, c, base);
		cl_catalog_unref(c);
		c = out;
	}
	out = cl_catalog_new();
	cl_catalog_unref(base);
	base = cl_catalog_rebase(c, out, 1);
	CHECK(base == c);
	cl_catalog_unref(base);
	cl_catalog_unref(out);
	cl_catalog_unref(c);
}

CU_MAIN("catalog",
    {"a_rebased_snapshot_is_equal_and_shares_its_objects",
	a_rebased_snapshot_is_equal_and_shares_its_objects},
    {"an_empty_catalog_has_nothing", an_empty_catalog_has_nothing},
    {"objects_are_found_by_id_and_name", objects_are_found_by_id_and_name},
    {"a_rename_leaves_no_old_name", a_rename_leaves_no_old_name},
    {"snapshots_do_not_change_when_the_catalog_does",
	snapshots_do_not_change_when_the_catalog_does},
    {"unchanged_objects_are_shared", unchanged_objects_are_shared},
    {"the_last_of_a_kind_and_id_counts", the_last_of_a_kind_and_id_counts},
    {"changes_name_what_is_newer_deletions_included",
	changes_name_what_is_newer_deletions_included},
    {"a_snapshot_is_built_in_steps", a_snapshot_is_built_in_steps},
    {"names_in_a_schema_skip_other_schemas",
	names_in_a_schema_skip_other_schemas},
    {"forgotten_deletions_raise_the_floor",
	forgotten_deletions_raise_the_floor},
    {"random_changes_agree_with_a_model", random_changes_agree_with_a_model},
    {"indexes_are_found_by_table_and_by_name",
	indexes_are_found_by_table_and_by_name},
    {"foreign_keys_of_a_table_are_those_that_a_scan_finds",
	foreign_keys_of_a_table_are_those_that_a_scan_finds},
    {"a_unique_index_has_a_table_of_its_entries",
	a_unique_index_has_a_table_of_its_entries},
    {"entries_lie_with_their_rows_only_if_the_index_says_where",
	entries_lie_with_their_rows_only_if_the_index_says_where},
    {"entries_follow_index_and_table", entries_follow_index_and_table},
    {"tables_and_sequences_share_their_names",
	tables_and_sequences_share_their_names},
    {"rows_are_of_tables_and_sequences", rows_are_of_tables_and_sequences},
    {"dropped_and_hidden_columns_have_no_name",
	dropped_and_hidden_columns_have_no_name})
