/* Routines, triggers, policies and partitions: their bytes and their lookups.
 */
#include "cluster/catalog.h"
#include "cluster/t/vec.h"

static const struct cl_stored_sql one = {.text = STR("1")};
static const struct cl_routine_arg args[] = {
    {STR("a"), 23, CL_ARG_IN, &one}, {STR(""), 25, CL_ARG_OUT, NULL}};
static const struct str words[] = {STR("x"), STR("")};
static const uint32_t ids[] = {3};
static const struct cl_column inherited = {1, STR("c"), 23, .inherited = true};
static const struct cl_check own_check = {
    STR("k"), {.text = STR("1")}, .no_inherit = true};
static const struct cl_index_column keys[] = {{.column = 2, .type = 23},
    {.type = 25, .expr_sql = STR("x"), .expr = STR("y")}};

#define ONE "0131 00 00 00 00 00"

static const struct sample {
	struct cl_object o;
	const char *hex;
} samples[] = {
    {{.kind = CL_ROUTINE,
	 .u.routine = {.schema = 7,
	     .owner = 10,
	     .name = STR("f"),
	     .form = CL_FUNCTION,
	     .language = CL_LANGUAGE_SQL,
	     .volatility = CL_STABLE,
	     .n_args = 2,
	     .args = args,
	     .returns = 25,
	     .body = {.text = STR("1")},
	     .strict = true}},
	"81 07 0a 0166 66 73 73 02 0161 17 69 01" ONE "00 19 6f 00 19" ONE
	"4f 00 00"},
    {{.kind = CL_TRIGGER,
	 .u.trigger = {.relation = 20,
	     .name = STR("t"),
	     .routine = 21,
	     .type = CL_TRIGGER_ROW | CL_TRIGGER_UPDATE,
	     .n_args = 2,
	     .args = words,
	     .n_columns = 1,
	     .columns = ids,
	     .when = &one}},
	"81 14 0174 15 11 02 0178 00  59 00 01 03  5a 00" ONE "00"},
    {{.kind = CL_OPERATOR,
	 .u.op = {.schema = 7,
	     .owner = 10,
	     .name = STR("~"),
	     .args = {23, 25},
	     .result = 16,
	     .function.routine = 9,
	     .commutator = 2,
	     .negator = 3,
	     .restriction = 101,
	     .join = 105,
	     .merges = true}},
	"01 07 0a 017e 17 19 10  09 00 00  02 03 65 69 02"},
    {{.kind = CL_CAST,
	 .u.cast = {.database = 5,
	     .source = 23,
	     .target = 25,
	     .context = 'a',
	     .method = 'f',
	     .function = {0, 77, 8}}},
	"01 05 17 19 61 66  00 4d 08"},
    {{.kind = CL_EVENT_TRIGGER,
	 .u.event_trigger = {.database = 5,
	     .owner = 10,
	     .name = STR("e"),
	     .event = CL_SQL_DROP,
	     .routine = 9,
	     .enabled = 'A',
	     .n_tags = 1,
	     .tags = &STR("X")}},
	"01 05 0a 0165 02 09 41  01 0158"},
    {{.kind = CL_COLLATION,
	 .u.collation = {1, 7, 10, STR("c"), true, true, false, STR("de"),
	     STR(""), STR("1")}},
	"01 07 0a 0163 03 026465 00 0131"},
    {{.kind = CL_TS_DICTIONARY,
	 .u.ts_dictionary = {1, 7, 10, STR("d"), CL_TS_UNACCENT, 9,
	     STR("a=b\0")}},
	"01 07 0a 0164 03 09 04613d6200"},
    {{.kind = CL_TS_CONFIG,
	 .u.ts_config = {1, 7, 10, STR("c"), 9, 1,
	     &(const struct cl_ts_mapping){2, 20}}},
	"01 07 0a 0163 09  01 02 14"},
    {{.kind = CL_PUBLICATION,
	 .u.publication = {5, 10, STR("p"), CL_PUBLISH_DELETE, false, true}},
	"01 05 0a 0170 04 02"},
    {{.kind = CL_PUBLICATION_TABLE,
	 .u.entry = {9, 20, STR("20"), 1, ids, &one, 1, ids}},
	"01 09 14  01 03  01 03  01" ONE},
    {{.kind = CL_PUBLICATION_SCHEMA,
	 .u.entry = {.publication = 9, .target = 7}},
	"01 09 07 00 00 00"},
    {{.kind = CL_SUBSCRIPTION,
	 .u.subscription = {5, 10, STR("s"), 2, true, false, false, true, false,
	     false, STR("c"), STR("l"), STR("on"), 6, 1, &STR("p"), 4, 1,
	     &(const struct cl_subscribed){20, 3, true}}},
	"01 05 0a 0173 0200000000000000 09 0163 016c 026f6e 06  01 0170  04 01 "
	"14 03 01"},
    {{.kind = CL_SUBSCRIPTION,
	 .u.subscription = {5, 10, STR("s"), 2, .only_local = true}},
	"01 05 0a 0173 0200000000000000 10 00 00 00 00  00  00 00"},
    {{.kind = CL_SUBSCRIPTION,
	 .u.subscription = {5, 10, STR("s"), 2, .run_as_owner = true}},
	"01 05 0a 0173 0200000000000000 20 00 00 00 00  00  00 00"},
    {{.kind = CL_COUNTER, .u.counter = {3, 2, 1, .notified = 5}},
	"81 03 02 01  d601 00 0a 00"},
    {{.kind = CL_REPLICATION_SLOT,
	 .u.slot = {5, STR("s"), 2, STR("p"), true, 9, STR("x")}},
	"01 05 0173 0200000000000000 0170 01 09 0178"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"), .next_column = 1, .generation = 20}},
	"81 00 00 00 0174 00 00 00 00 00 00 00 01  9801 00 14 00"},
    {{.kind = CL_POLICY,
	 .u.policy = {.table = 20,
	     .name = STR("p"),
	     .command = '*',
	     .n_roles = 1,
	     .roles = ids,
	     .visible = &one}},
	"81 14 0170 2a  63 00 01 03  64 00" ONE "00"},
    {{.kind = CL_RULE,
	 .u.rule = {.relation = 20,
	     .name = STR("r"),
	     .event = CL_TRIGGER_INSERT,
	     .enabled = 'A',
	     .instead = true,
	     .definition = {.text = STR("1")}}},
	"01 14 0172 04 41 01" ONE},
    {{.kind = CL_STATISTICS,
	 .u.statistics = {.schema = 7,
	     .owner = 10,
	     .name = STR("s"),
	     .table = 20,
	     .kinds = CL_STATISTICS_COMMON,
	     .target = 6,
	     .keys = {.n_columns = 2,
		 .columns = keys,
		 .n_inputs = 1,
		 .inputs = ids}}},
	"01 07 0a 0173 14 04 06  02 02 17 00 00 00  00 19 00 0178 0179  01 03 "
	"00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"),
	     .next_column = 1,
	     .row_security = true,
	     .partitioning = {.parent = 20, .bound = &one}}},
	"81 00 00 00 0174 00 00 00 00 00 00 00 01  66 00  6c 00 14  6d 00" ONE
	"00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"),
	     .next_column = 2,
	     .n_columns = 1,
	     .columns = &inherited,
	     .n_checks = 1,
	     .checks = &own_check,
	     .was_inherited = true,
	     .n_parents = 1,
	     .parents = ids}},
	"83 000000 0174 00000000 01 01 0163 17 01 0000 0000 02 000000000001 "
	"016b" ONE "00 8d0100 8e0100 8f0100 9001 00 01 03 00"},
};
#define N_SAMPLES (sizeof samples / sizeof *samples)

static struct arena *arena;

static void
objects_match_their_vectors(void)
{
	for (const struct sample *s = samples; s < samples + N_SAMPLES; s++) {
		struct cl_object back;
		struct buf b;

		arena = vec_arena();
		buf_init(&b, arena);
		cl_object_encode(&b, &s->o);
		GOLDEN(&b, s->hex);
		MUST(!cl_object_decode(
		    arena, s->o.kind, 1, vec_unhex(s->hex), &back));
		CHECK(cl_object_level(&back) ==
		      (back.kind == CL_COUNTER   ? CL_FEATURE_STORED_SERIAL
			  : back.kind == CL_RULE ? CL_FEATURE_RULES
			  : back.kind >= CL_STATISTICS ||
				  (back.kind == CL_TABLE &&
				      (back.u.table.n_parents ||
					  back.u.table.generation))
			      ? CL_LEVEL_9
			      : CL_FEATURE_ROUTINES));
		vec_hostile_object(s->o.kind, vec_unhex(s->hex));
	}
}

static const struct cl_object *
routine(uint32_t id, uint32_t schema, const char *name, uint32_t n_args)
{
	struct cl_object *o = arena_dup(arena, &samples[0].o, sizeof *o);

	o->id = o->u.routine.id = id;
	o->u.routine.schema = schema;
	o->u.routine.name = str_c(name);
	o->u.routine.n_args = n_args;
	cl_routine_sign(arena, &o->u.routine);
	return o;
}

static uint32_t
sum_of_ids(const struct cl_catalog *c, uint32_t schema, const char *name)
{
	const struct cl_routine *r;
	uint32_t sum = 0;

	for (size_t at = 0; (r = cl_routine_each(c, schema, str_c(name), &at));)
		sum += r->id;
	return sum;
}

static void
overloads_are_found_by_schema_and_name(void)
{
	struct cl_catalog *empty = cl_catalog_new(), *c;
	const struct cl_object *all[5];

	arena = vec_arena();
	all[0] = routine(1, 7, "f", 0);
	all[1] = routine(2, 7, "f", 2);
	all[2] = routine(4, 7, "fa", 0);
	all[3] = routine(8, 8, "f", 0);
	all[4] = routine(16, 7, "e", 1);
	c = cl_catalog_apply(empty, 1, all, 5);
	CHECK(sum_of_ids(c, 7, "f") == 3);
	CHECK(sum_of_ids(c, 7, "fa") == 4);
	CHECK(sum_of_ids(c, 7, "e") == 16);
	CHECK(sum_of_ids(c, 8, "f") == 8);
	CHECK(sum_of_ids(c, 8, "g") == 0);
	CHECK(sum_of_ids(empty, 7, "f") == 0);
	cl_catalog_unref(c);
	cl_catalog_unref(empty);
}

CU_MAIN("routine", {"objects_match_their_vectors", objects_match_their_vectors},
    {"overloads_are_found_by_schema_and_name",
	overloads_are_found_by_schema_and_name})
