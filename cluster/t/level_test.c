#include "cluster/level.h"

#include "cluster/t/vec.h"

#define INT4       23u
#define INT4_ARRAY 1007u

static uint32_t
level_of(const char *hex)
{
	return cl_expr_level(vec_unhex(hex));
}

static void
an_expression_needs_the_level_of_its_newest_part(void)
{
	(void)vec_arena();
	/* int4pl(column 0, NULL), and the text constant "ab". */
	CHECK(level_of("01041700b101020217000001170001") == 1);
	CHECK(level_of("0101190000026162") == 1);
	CHECK(cl_expr_level(STR_NONE) == 1);
	/* A new function, type, node kind and format. */
	CHECK(level_of("01041700c0b9550102170000") == CL_FEATURE_TYPES);
	CHECK(level_of("010810000102ef070000") == CL_FEATURE_TYPES);
	CHECK(level_of("011717000102170000") == CL_FEATURE_TYPES);
	CHECK(level_of("0202170000") == CL_FEATURE_TYPES);
}

static void
a_table_needs_the_level_of_its_column_types(void)
{
	struct cl_column columns[] = {
	    {.id = 1, .type = INT4}, {.id = 2, .type = INT4_ARRAY}};
	struct cl_object o = {.kind = CL_TABLE};

	o.u.table.columns = columns;
	o.u.table.n_columns = 1;
	CHECK(cl_object_level(&o) == 1);
	o.u.table.n_columns = 2;
	CHECK(cl_object_level(&o) == CL_FEATURE_TYPES);
	columns[1].type = CL_ID_FIRST;
	CHECK(cl_object_level(&o) == CL_FEATURE_TYPES);
}

static void
an_index_needs_the_level_of_its_expressions(void)
{
	struct cl_index_column column = {.column = 1, .type = INT4};
	struct cl_object o = {.kind = CL_INDEX};

	(void)vec_arena();
	o.u.index.columns = &column;
	o.u.index.n_columns = 1;
	CHECK(cl_object_level(&o) == 1);
	o.u.index.where = vec_unhex("011717000102170000");
	CHECK(cl_object_level(&o) == CL_FEATURE_TYPES);
	column.expr = o.u.index.where;
	o.u.index.where = STR_NONE;
	CHECK(cl_object_level(&o) == CL_FEATURE_TYPES);
}

static void
text_search_and_new_functions_need_the_content_level(void)
{
	struct cl_column column = {.id = 1, .type = 3643}; /* tsvector[] */
	struct cl_object table = {.kind = CL_TABLE}, domain = {.kind = CL_TYPE};

	(void)vec_arena();
	table.u.table.columns = &column;
	table.u.table.n_columns = 1;
	domain.u.type.base = column;
	CHECK(cl_object_level(&table) == CL_FEATURE_TEXT_SEARCH);
	CHECK(cl_object_level(&domain) == CL_FEATURE_TEXT_SEARCH);
	domain.u.type.base.type = 1790; /* refcursor */
	CHECK(cl_object_level(&domain) == CL_FEATURE_ROUTINES);
	/* length() of a tsvector column, and a call of function 1700000. */
	CHECK(cl_expr_level(vec_unhex("01041700ff1c01029e1c0000")) ==
	      CL_FEATURE_TEXT_SEARCH);
	CHECK(cl_expr_level(vec_unhex("01041700a0e16700")) ==
	      CL_FEATURE_TEXT_SEARCH);
	CHECK(cl_expr_level(vec_unhex("010417009fe16700")) == CL_FEATURE_TYPES);
}

static void
check_level_in_range(struct str bytes)
{
	uint32_t level = cl_expr_level(bytes);

	CHECK(level == 1 || level == CL_FEATURE_TYPES ||
	      level == CL_FEATURE_TEXT_SEARCH || level == CL_FEATURE_ROUTINES ||
	      level == CL_LEVEL_9);
}

static void
damaged_expressions_have_a_level(void)
{
	(void)vec_arena();
	vec_hostile(
	    vec_unhex("01041700b101020217000001170001"), check_level_in_range);
}

CU_MAIN("level",
    {"an_expression_needs_the_level_of_its_newest_part",
	an_expression_needs_the_level_of_its_newest_part},
    {"a_table_needs_the_level_of_its_column_types",
	a_table_needs_the_level_of_its_column_types},
    {"an_index_needs_the_level_of_its_expressions",
	an_index_needs_the_level_of_its_expressions},
    {"text_search_and_new_functions_need_the_content_level",
	text_search_and_new_functions_need_the_content_level},
    {"damaged_expressions_have_a_level", damaged_expressions_have_a_level})
