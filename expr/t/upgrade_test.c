/* Conversions of catalogs that only earlier releases can produce. */
#include "regress/lib/cu.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/convert.h"

#define TABLES 1500u

static const struct cl_column column = {
    .id = 1, .name = {"k", 1}, .type = 23, .typmod = -1};
static const struct cl_stored_sql key = {.text = {"ROW(k)", 6}};

/* Table i is partitioned, and called "t<i>". The first one's key is "t1". */
static struct cl_catalog *
catalog_of_level_10(struct arena *a)
{
	struct cl_object *all = NEW_N(a, struct cl_object, TABLES + 2);
	const struct cl_object **list =
	    NEW_N(a, const struct cl_object *, TABLES + 2);
	struct cl_catalog *empty = cl_catalog_new(), *c;

	for (uint32_t i = 0; i < TABLES; i++)
		all[i] = (struct cl_object){.kind = CL_TABLE,
		    .id = CL_ID_FIRST + i,
		    .u.table = {.id = CL_ID_FIRST + i,
			.schema = CL_SCHEMA_PUBLIC,
			.name = str_c(arena_printf(a, "t%u", i)),
			.pkey_name =
			    i ? str_c(arena_printf(a, "k%u", i)) : STR("t1"),
			.n_columns = 1,
			.columns = &column,
			.next_column = 2,
			.n_pkey = 1,
			.pkey = &column.id,
			.partitioning = {.strategy = 'r', .key = &key}}};
	all[TABLES] = (struct cl_object){.kind = CL_CLUSTER,
	    .u.cluster = {
		.slots = 256, .replication = 1, .level = CL_LEVEL_10}};
	all[TABLES + 1] = (struct cl_object){.kind = CL_COUNTER,
	    .u.counter = {CL_ID_FIRST + TABLES, 2, 2, .lap = 0}};
	for (uint32_t i = 0; i < TABLES + 2; i++)
		list[i] = &all[i];
	c = cl_catalog_apply(empty, 1, list, TABLES + 2);
	cl_catalog_unref(empty);
	cl_catalog_keep(c, a);
	return c;
}

static void
every_table_gets_an_icu_version_and_a_free_key_name(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_ddl *d = cl_ddl_new(a, catalog_of_level_10(a));
	struct cl_catalog *c;

	CHECK(ex_raise_level(a, d, CL_FEATURE_CONVERSION, STR("s")));
	c = cl_ddl_outcome(d);
	CHECK(ex_converted_level(c) == CL_FEATURE_CONVERSION);
	for (uint32_t i = 0; i < TABLES; i++) {
		const struct cl_table *t = cl_catalog_table(c, CL_ID_FIRST + i);

		CHECK(t->partitioning.icu_version && !t->unverified);
		CHECK(!cl_find_relation(c, t->schema, t->pkey_name));
		CHECK(str_eq(t->pkey_alias, i ? STR("") : STR("t1")));
	}
	CHECK(!ex_raise_level(
	    a, cl_ddl_new(a, c), CL_FEATURE_CONVERSION, STR("s")));
	arena_free(a);
}

static void
only_a_handler_counts_as_catching(void)
{
	CHECK(
	    !ex_text_depends_on_level(STR("raise exception 'x'; exceptions")));
	CHECK(ex_text_depends_on_level(STR("x; EXCEPTION /* c */ WHEN")));
	CHECK(ex_text_depends_on_level(STR("raise; exception when others")));
	CHECK(ex_text_depends_on_level(STR("pg_input_is_valid(t, 'int')")));
}

CU_MAIN("upgrade",
    {"every_table_gets_an_icu_version_and_a_free_key_name",
	every_table_gets_an_icu_version_and_a_free_key_name},
    {"only_a_handler_counts_as_catching", only_a_handler_counts_as_catching})
