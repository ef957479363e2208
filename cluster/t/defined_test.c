/* Views, types and tables of format 3 as bytes. */
#include "cluster/definition.h"
#include "cluster/t/vec.h"

static const struct cl_seen_column seen[] = {{3, STR("a")}};
static const struct cl_reference table_name[] = {
    {CL_TABLE, 20, 7, STR("s"), STR("t"), 1, seen}};
static const struct cl_reference type_name[] = {
    {CL_TYPE, 0x10000015, 7, {NULL, 0}, STR("e"), 0, NULL}};
static const struct cl_reference constant[] = {
    {CL_CONSTANT, 20, 2205, {NULL, 0}, STR("t"), 0, NULL}};
static const struct cl_column plain[] = {
    {.id = 1, .name = STR("a"), .type = 23, .typmod = -1}};
static const struct cl_column declared[] = {{.id = 1,
    .name = STR("a"),
    .type = 25,
    .typmod = -1,
    .default_sql = STR("x"),
    .domain = 0x60000016,
    .collation = 5,
    .n_default_types = 1,
    .default_types = type_name}};
static const struct cl_column named[] = {{.id = 1,
    .name = STR("a"),
    .type = 19,
    .typmod = -1,
    .default_collation = true}};
static const struct cl_column changed[] = {
    {.id = 1, .name = STR("a"), .type = 23, .typmod = -1, .layouts = STR("l")}};
static const struct cl_check unfenced[] = {
    {STR("c"), {.text = STR("v"), .timezone = STR("Z")}, .unfenced = true}};
static const struct cl_label labels[] = {
    {STR("x"), STR("\x01"), 0}, {STR("y"), STR("\x01\x80"), 0}};
static const struct cl_check checks[] = {
    {STR("c"), {.text = STR("v"), .timezone = STR("Z")}, .validated = true}};
static const struct cl_index_column collated[] = {
    {.column = 1, .order_locale = STR("de")}};
static const struct cl_index_column written[] = {
    {.column = 1, .expr_sql = STR("a"), .default_collation = true}};
static const struct cl_stored_sql formula = {.text = STR("b")};
static const struct cl_column added[] = {{.id = 1,
					     .name = STR("a"),
					     .type = 23,
					     .typmod = -1,
					     .generated = &formula},
    {.id = 2,
	.name = STR("b"),
	.type = 23,
	.typmod = -1,
	.missing = STR("\x02\x07")}};
static const struct cl_index_column sampled[] = {
    {.column = 1, .statistics = 101}};

#define PLAIN  "01 0161 17 00 00 00  00 00 00"
#define CHECKS "01 0163 0176 00 015a 00 00 00 01"

static const struct sample {
	struct cl_object o;
	const char *hex;
} samples[] = {
    {{.kind = CL_VIEW,
	 .u.view = {0, 7, 10, STR("v"), 1, plain,
	     .definition = {STR("q"), 1, table_name, STR("UTC"), 1, 2, -1}}},
	"01 07 0a 0176 01" PLAIN
	"0171 01 08 14 07 0173 0174 01 03 0161 03555443 01 02 01"},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("e"), CL_ENUM, 2, .labels = labels}},
	"01 07 0a 0165 01 02 0178 0101 0179 020180"},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("c"), CL_COMPOSITE, .n_fields = 1,
	     .fields = plain}},
	"01 07 0a 0163 02 01" PLAIN},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("r"), CL_RANGE,
	     .base = {.type = 23, .typmod = -1}, .multirange = STR("m")}},
	"01 07 0a 0172 04 00 00 17 00 00 00 00 00 00 016d"},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("d"), CL_DOMAIN,
	     .base = {.type = 23, .typmod = -1, .flags = CL_COL_NOT_NULL},
	     .n_checks = 1, .checks = checks}},
	"01 07 0a 0164 06 00 00 17 00 01 00 00 00 00" CHECKS},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("d"), CL_DOMAIN,
	     .base = {.type = 19, .typmod = -1, .default_collation = true},
	     .exact = true}},
	"81 07 0a 0164 06 00 00 13 00 00 00 00 00 00 00  ea01 00  eb01 00  00"},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("c"), CL_COMPOSITE, .n_fields = 1,
	     .fields = named}},
	"81 07 0a 0163 02 01 01 0161 13 00 00 00  00 00 00  ec01 00  00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"),
	     .n_columns = 1,
	     .columns = declared,
	     .next_column = 2,
	     .row_type = 9,
	     .n_checks = 1,
	     .checks = checks}},
	"03 00 00 00 0174 00 00 00 00 01 01 0161 19 00 00 0178 00 00 02 00"
	"09 9680808006 05 01 0d 9580808001 07 00 0165 00" CHECKS},
    {{.kind = CL_VIEW,
	 .u.view = {0, 7, 10, STR("v"), 1, plain,
	     .definition = {STR("q"), 1, constant, STR("Z"), 0, 0, 0}}},
	"01 07 0a 0176 01" PLAIN "0171 01 00 14 9d11 00 0174 00 015a 00 00 00"},
    {{.kind = CL_PENDING, .u.record.body = STR("ab")}, "01 026162"},
    {{.kind = CL_EXTENSION, .u.extension = {0, 5, 7, STR("x"), 0}},
	"01 05 07 0178"},
    /* Optional fields. */
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"),
	     .n_columns = 1,
	     .columns = changed,
	     .next_column = 2}},
	"81 00 00 00 0174 00 00 00 00 01 01 0161 17 00 00 00 00 00 02"
	"c102 00 016c  00"},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("d"), CL_DOMAIN,
	     .base = {.type = 23, .typmod = -1}, .n_checks = 1,
	     .checks = unfenced}},
	"81 07 0a 0164 06 00 00 17 00 00 00 00 00 00"
	"01 0163 0176 00 015a 00 00 00 00  c202 00  00"},
    {{.kind = CL_EXTENSION, .u.extension = {0, 5, 7, STR("x"), 10}},
	"81 05 07 0178  8a01 00 0a  00"},
    {{.kind = CL_SEQUENCE,
	 .u.sequence = {0, 7, 10, STR("s"), 20, 1, 1, 10, 1, 1, 1,
	     .unlogged = true}},
	"81 07 0a 0173 14 02 02 14 02 02 02 00 00 00  71 00  00"},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("r"), CL_RANGE,
	     .base = {.type = 23, .typmod = -1}, .multirange = STR("m"),
	     .subtype_diff = 219}},
	"81 07 0a 0172 04 00 00 17 00 00 00 00 00 00 016d  72 00 db01  00"},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("r"), CL_RANGE,
	     .base = {.type = 23, .typmod = -1}, .multirange = STR("m")},
	 .type_comments =
	     (const struct str[]){{"a", 1}, {"b", 1}, {"c", 1}, {"d", 1}}},
	"81 07 0a 0172 04 00 00 17 00 00 00 00 00 00 016d"
	"79 00 0161  7a 00 0162  7b 00 0163  7c 00 0164  00"},
    {{.kind = CL_TRIGGER,
	 .u.trigger = {.relation = 20,
	     .name = STR("t"),
	     .routine = 21,
	     .type = CL_TRIGGER_ROW | CL_TRIGGER_UPDATE,
	     .constraint_comment = STR("c")}},
	"81 14 0174 15 11 00  78 00 0163  00"},
    {{.kind = CL_TRIGGER,
	 .u.trigger = {.relation = 20,
	     .name = STR("t"),
	     .routine = 21,
	     .type = CL_TRIGGER_ROW | CL_TRIGGER_UPDATE,
	     .extension = 22}},
	"81 14 0174 15 11 00  9301 00 16  00"},
    {{.kind = CL_EXTENSION,
	 .u.extension = {0, 5, 7, STR("x"), .prerequisite = 22}},
	"81 05 07 0178  9401 00 16  00"},
    {{.kind = CL_EXTENSION,
	 .u.extension = {0, 5, 7, STR("x"),
	     .acls = STR("\1\0\0\0\0\7\0\0\0f\2\1\0")}},
	"81 05 07 0178  d701 00 0d 01 00000000 07000000 66 020100  00"},
    {{.kind = CL_EXTENSION,
	 .u.extension = {0, 5, 7, STR("x"), .version = STR("1"),
	     .relocatable = true, .n_required = 2, .n_unmovable = 1,
	     .required = (const uint32_t[]){22, 23},
	     .unmovable = (const uint32_t[]){23}, .config = STR("9=c\0"),
	     .initial_acls = STR("\1\11\0\0\0\2\0\0\0c\2\1\0")}},
	"81 05 07 0178  9902 00 0131  9a02 00  9b02 00 02 16 17  9c02 00 01 17"
	"9d02 00 04 393d6300  9e02 00 0d 01 09000000 02000000 63 020100  00"},
    {{.kind = CL_SCHEMA, .u.schema = {0, 5, STR("s")}, .extension = 22},
	"81 05 0173  9802 00 16  00"},
    {{.kind = CL_FOREIGN,
	 .u.foreign = {.table = 7,
	     .name = STR("f"),
	     .parent = 7,
	     .n_columns = 1,
	     .columns = (const uint32_t[]){2},
	     .refs = (const uint32_t[]){1},
	     .by_columns = true}},
	"81 07 0166 07 00 01 02 01 01 00 00 00 00 00  de01 00  00"},
    {{.kind = CL_FOREIGN,
	 .u.foreign = {.table = 7,
	     .name = STR("f"),
	     .parent = 7,
	     .n_columns = 1,
	     .columns = (const uint32_t[]){2},
	     .refs = (const uint32_t[]){1},
	     .unenforced = true,
	     .period = true}},
	"81 07 0166 07 00 01 02 01 01 00 00 00 00 00  d002 00  d302 00  00"},
    {{.kind = CL_INDEX,
	 .u.index = {.table = 7,
	     .state = CL_INDEX_PUBLIC,
	     .n_columns = 1,
	     .columns = sampled,
	     .temporal = 'p'}},
	"81 00 07 00 02 00 01 01 00 00 00 00 00 00 00 00  9501 00 65  d102 00 "
	"70  00"},
    {{.kind = CL_INDEX,
	 .u.index = {.table = 7,
	     .state = CL_INDEX_PUBLIC,
	     .n_columns = 1,
	     .columns = sampled}},
	"81 00 07 00 02 00 01 01 00 00 00 00 00 00 00 00  9501 00 65  00"},
    {{.kind = CL_INDEX,
	 .u.index = {.table = 7,
	     .state = CL_INDEX_PUBLIC,
	     .n_columns = 1,
	     .columns = sampled,
	     .precedes_pkey = true}},
	"81 00 07 00 02 00 01 01 00 00 00 00 00 00 00 00  9501 00 65  e401 00  "
	"00"},
    {{.kind = CL_INDEX,
	 .u.index = {.table = 7,
	     .state = CL_INDEX_PUBLIC,
	     .n_columns = 1,
	     .columns = sampled,
	     .n_include = 1,
	     .include = (const uint32_t[]){3},
	     .covering = true}},
	"81 00 07 00 02 00 01 01 00 00 00 00 00 00 00 00  16 00 0103  9501 00 "
	"65  ca02 00  00"},
    {{.kind = CL_INDEX,
	 .u.index = {.table = 7,
	     .state = CL_INDEX_PUBLIC,
	     .n_columns = 1,
	     .columns = collated,
	     .sorts_pkey = true,
	     .portable_values = true}},
	"81 00 07 00 02 00 01 01 00 00 00 00 00 00 00 00  c301 00 026465  c401 "
	"00  c501 00  00"},
    {{.kind = CL_INDEX,
	 .u.index = {.table = 7,
	     .state = CL_INDEX_PUBLIC,
	     .n_columns = 1,
	     .columns = written}},
	"81 00 07 00 02 00 01 01 00 00 0161 00 00 00 00 00  e901 00  00"},
    {{.kind = CL_COLLATION, .u.collation = {.name = STR("c"), .builtin = true}},
	"81 00 00 0163 00 00 00 00  c701 00  00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"),
	     .n_columns = 1,
	     .columns = &added[1],
	     .next_column = 3,
	     .partitioning.icu_version = 72}},
	"81 00 00 00 0174 00 00 00 00 01 02 0162 17 00 00 00 00 00 03  "
	"03 00 020207  c601 00 48  00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"),
	     .n_columns = 1,
	     .columns = &added[1],
	     .next_column = 3,
	     .partitioning.detach_pending = true}},
	"81 00 00 00 0174 00 00 00 00 01 02 0162 17 00 00 00 00 00 03  "
	"03 00 020207  b602 00  00"},
    {{.kind = CL_DATABASE,
	 .u.database = {0, 10, STR("d"),
	     .locale = {CL_PROVIDER_ICU, STR("a"), STR("b"), STR("c"), STR("1"),
		 0}}},
	"81 0a 0164  be01 00 01  bf01 00 0161  c001 00 0162  c101 00 0163  "
	"c201 00 0131  00"},
    {{.kind = CL_DATABASE,
	 .u.database = {0, 10, STR("d"), .locale.turkic = CL_TURKIC_SEARCH}},
	"81 0a 0164  e201 00 02  00"},
    {{.kind = CL_DATABASE,
	 .u.database = {0, 10, STR("d"), .locale.libc_order = true}},
	"81 0a 0164  e301 00  00"},
    {{.kind = CL_SCHEMA,
	 .u.schema = {0, 5, STR("s"), .owner = 10},
	 .comment = STR("c"),
	 .unnamed = true},
	"81 05 0173  01 00 0163  02 00  1f 00 0a  00"},
    {{.kind = CL_SCHEMA, .u.schema = {0, 5, STR("s"), .unbound = true}},
	"81 05 0173  e001 00  00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"),
	     .n_columns = 2,
	     .columns = added,
	     .next_column = 3,
	     .oid = 9,
	     .n_pkey_include = 1,
	     .pkey_include = &added[1].id}},
	"81 00 00 00 0174 00 00 00 00 02 01 0161 17 00 00 00 02 0162 17 00 00 "
	"00"
	"00 00 03  03 01 020207  04 00 0162 00 00 00 00 00  0b 00 09  0e 00 01 "
	"02"
	"00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"),
	     .next_column = 1,
	     .unverified = CL_RESULT_INDEXES,
	     .outdated = CL_RESULT_PARTITIONS,
	     .pkey_alias = STR("k")}},
	"81 00 00 00 0174 00 00 00 00 00 00 00 01  d901 00 01  da01 00 08  "
	"db01 00 016b  00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"), .next_column = 1, .load_key = 3}},
	"81 00 00 00 0174 00 00 00 00 00 00 00 01  d902 00 03  00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"), .next_column = 1, .origin = 3}},
	"81 00 00 00 0174 00 00 00 00 00 00 00 01  da02 00 03  00"},
    {{.kind = CL_CLUSTER,
	 .u.cluster = {.level = 12,
	     .slots = 1,
	     .replication = 1,
	     .site = {CL_SITE_PROMOTING, 2, 3, 4, 5, true, true, true, 6, 7,
		 STR("w"), STR("0123456789abcdef"), .moves = STR("\0\0\0\1"),
		 .outcome = STR("55000x")}}},
	"81 00 00 00 00000000000000000000000000 01 01 0c  dc02 00 03  "
	"dd02 00 02  de02 00 06  df02 00 08  e002 00 0a  e102 00  e202 00  "
	"e302 00  e402 00 06  e502 00 07  e602 00 0177  e702 00 "
	"1030313233343536373839616263646566  e902 00 0400000001  ea02 00 "
	"06353530303078  00"},
};
#define N_SAMPLES (sizeof samples / sizeof *samples)

static struct arena *arena;

static struct buf
encoded(const struct cl_object *o)
{
	struct buf b;

	buf_init(&b, arena);
	cl_object_encode(&b, o);
	return b;
}

static uint32_t
level_of(const struct cl_object *o)
{
	if (o->kind == CL_TABLE && o->u.table.n_columns &&
	    o->u.table.columns->layouts.len)
		return CL_FEATURE_STORED_LAYOUTS;
	if (o->kind == CL_TYPE && o->u.type.n_checks &&
	    o->u.type.checks->unfenced)
		return CL_FEATURE_UNFENCED_CHECKS;
	if ((o->kind == CL_FOREIGN && o->u.foreign.period) ||
	    (o->kind == CL_INDEX && o->u.index.temporal))
		return CL_FEATURE_POSTGRES_18;
	if (o->kind == CL_INDEX && o->u.index.covering)
		return CL_FEATURE_COVERING_INDEXES;
	if ((o->kind == CL_SCHEMA && o->u.schema.unbound) ||
	    (o->kind == CL_INDEX && o->u.index.precedes_pkey))
		return CL_FEATURE_BOUND_DEFINITIONS;
	if (o->kind == CL_INDEX && o->u.index.columns[0].default_collation)
		return CL_FEATURE_WRITTEN_KEYS;
	if (o->kind == CL_TYPE &&
	    (o->u.type.exact ||
		(o->u.type.n_fields && o->u.type.fields->default_collation)))
		return CL_FEATURE_EXACT_TYPES;
	if (o->kind == CL_TABLE && o->u.table.partitioning.detach_pending)
		return CL_FEATURE_PENDING_DETACH;
	if ((o->kind == CL_TABLE && o->u.table.origin) ||
	    (o->kind == CL_CLUSTER && o->u.cluster.site.era))
		return CL_FEATURE_STANDBY;
	if (o->kind == CL_TABLE && o->u.table.load_key)
		return CL_FEATURE_LOAD_KEYS;
	if (o->kind == CL_TABLE && o->u.table.unverified)
		return CL_FEATURE_CONVERSION;
	if (o->extension ||
	    (o->kind == CL_EXTENSION && o->u.extension.version.len))
		return CL_FEATURE_SQL_EXTENSIONS;
	if (o->kind == CL_EXTENSION && o->u.extension.acls.len)
		return CL_FEATURE_EXTENSION_ACLS;
	if (o->kind == CL_FOREIGN && o->u.foreign.by_columns)
		return CL_FEATURE_LOOSE_FOREIGN_KEYS;
	if (o->kind == CL_DATABASE && o->u.database.locale.turkic)
		return CL_FEATURE_TURKIC_CASE;
	if (o->kind == CL_DATABASE && o->u.database.locale.libc_order)
		return CL_FEATURE_LIBC_ORDER;
	if ((o->kind == CL_DATABASE && o->u.database.locale.provider) ||
	    (o->kind == CL_COLLATION && o->u.collation.builtin) ||
	    (o->kind == CL_TABLE && o->u.table.partitioning.icu_version) ||
	    (o->kind == CL_INDEX && o->u.index.sorts_pkey))
		return CL_FEATURE_LOCALES;
	if ((o->kind == CL_SEQUENCE && o->u.sequence.unlogged) ||
	    (o->kind == CL_TRIGGER && o->u.trigger.constraint_comment.len) ||
	    (o->kind == CL_TRIGGER && o->u.trigger.extension) ||
	    (o->kind == CL_EXTENSION && o->u.extension.prerequisite) ||
	    (o->kind == CL_INDEX && o->u.index.columns[0].statistics) ||
	    o->type_comments ||
	    (o->kind == CL_EXTENSION && o->u.extension.owner) ||
	    (o->kind == CL_TYPE && o->u.type.subtype_diff))
		return CL_LEVEL_9;
	return CL_FEATURE_OPTIONAL_FIELDS;
}

static void
objects_have_their_vectors_and_come_back(void)
{
	for (const struct sample *s = samples; s < samples + N_SAMPLES; s++) {
		struct cl_object back;
		struct buf b;

		arena = vec_arena();
		b = encoded(&s->o);
		GOLDEN(&b, s->hex);
		MUST(!cl_object_decode(
		    arena, s->o.kind, 1, vec_unhex(s->hex), &back));
		b = encoded(&back);
		GOLDEN(&b, s->hex);
		CHECK(cl_object_level(&back) == level_of(&s->o));
	}
}

static bool
is_refused(enum cl_kind kind, const char *hex)
{
	struct cl_object o;

	return err_is(cl_object_decode(arena, kind, 1, vec_unhex(hex), &o),
	    ERRCODE_DATA_CORRUPTED);
}

static void
unsound_objects_are_refused(void)
{
	arena = vec_arena();
	/* Ranks that fall, a rank that ends with zero, an unknown form. */
	CHECK(is_refused(CL_TYPE, "01 07 0a 0165 01 02 0178 0102 0179 0101"));
	CHECK(is_refused(CL_TYPE, "01 07 0a 0165 01 01 0178 020100"));
	CHECK(is_refused(CL_TYPE, "01 07 0a 0165 03 00"));
	/* Format 3 for a table that needs only format 1. */
	CHECK(is_refused(
	    CL_TABLE, "03 00 00 00 0174 00 00 00 00 00 00 00 01 00 00 00"));
	/* Optional fields: none, a zero, out of order, of another kind. */
	CHECK(is_refused(CL_SCHEMA, "81 05 0173 00"));
	CHECK(is_refused(CL_SCHEMA, "81 05 0173 1f 00 00 00"));
	CHECK(is_refused(CL_SCHEMA, "81 05 0173 02 00 01 00 0163 00"));
	CHECK(is_refused(CL_SCHEMA, "81 05 0173 0b 00 09 00"));
	/* ON COMMIT of a permanent table. */
	CHECK(is_refused(CL_TABLE, "01 00 00 00 0174 04 00 00 00 00 00 00 01"));
}

static void
damaged_objects_are_refused_or_encode_the_same(void)
{
	for (const struct sample *s = samples; s < samples + N_SAMPLES; s++) {
		arena = vec_arena();
		vec_hostile_object(s->o.kind, vec_unhex(s->hex));
	}
}

CU_MAIN("defined",
    {"objects_have_their_vectors_and_come_back",
	objects_have_their_vectors_and_come_back},
    {"unsound_objects_are_refused", unsound_objects_are_refused},
    {"damaged_objects_are_refused_or_encode_the_same",
	damaged_objects_are_refused_or_encode_the_same})
