/* The stored form of what feature level 4 adds, and role membership. */
#include "cluster/role_set.h"
#include "cluster/t/vec.h"

static const struct cl_membership two[] = {
    {.role = 7, .grantor = 10}, {.role = 9, .grantor = 11, .admin = true}};
static const struct cl_column column[] = {
    {.id = 1, .name = STR("a"), .type = 23, .typmod = -1, .acl = STR("C")}};

static const struct sample {
	struct cl_object o;
	const char *hex;
} samples[] = {
    {{.kind = CL_ROLE,
	 .u.role = {.name = STR("r"),
	     .noinherit = true,
	     .replication = true,
	     .bypassrls = true,
	     .connection_limit = 4,
	     .expires = true,
	     .valid_until = -2,
	     .n_member_of = 2,
	     .member_of = two,
	     .default_acl = STR("A")}},
	"81 0172 00 00  2c00 2d00 2e00 2f00 04 3000 3100 03"
	"3200 02 070a00 090b01  3300 0141  00"},
    {{.kind = CL_DATABASE,
	 .u.database = {.owner = 10,
	     .name = STR("d"),
	     .connection_limit = 1,
	     .no_connections = true,
	     .acl = STR("A")}},
	"81 0a 0164  3400 01 3500 3600 0141  00"},
    {{.kind = CL_SCHEMA, .u.schema = {0, 5, STR("s"), .acl = STR("A")}},
	"81 05 0173  3700 0141  00"},
    {{.kind = CL_TABLE,
	 .u.table = {.name = STR("t"),
	     .n_columns = 1,
	     .columns = column,
	     .next_column = 2,
	     .acl = STR("A")}},
	"81 00 00 00 0174 00 00 00 00 01 01 0161 17 00 00 00 00 00 02"
	"3800 0141  3a00 0143  00"},
    {{.kind = CL_VIEW,
	 .u.view = {0, 7, 10, STR("v"), .definition = {STR("q")},
	     .acl = STR("A")}},
	"81 07 0a 0176 00  0171 00 00 00 00 00  3900 0141  00"},
    {{.kind = CL_SEQUENCE,
	 .u.sequence = {.name = STR("s"),
	     .type = 21,
	     .increment = 1,
	     .min = 1,
	     .max = 2,
	     .start = 1,
	     .cache = 1,
	     .first = 1,
	     .acl = STR("A")}},
	"81 00 00 0173 15 02 02 04 02 02 02 00 00 00  3b00 0141  00"},
    {{.kind = CL_TYPE,
	 .u.type = {0, 7, 10, STR("e"), CL_ENUM, .acl = STR("A")}},
	"81 07 0a 0165 01 00  3c00 0141  00"},
};

static void
fields_have_golden_encodings_and_need_level_4(void)
{
	for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
		const struct sample *s = &samples[i];
		struct arena *a = vec_arena();
		struct cl_object back;
		struct buf b;

		buf_init(&b, a);
		cl_object_encode(&b, &s->o);
		GOLDEN(&b, s->hex);
		MUST(!cl_object_decode(
		    a, s->o.kind, 1, vec_unhex(s->hex), &back));
		buf_init(&b, a);
		cl_object_encode(&b, &back);
		GOLDEN(&b, s->hex);
		CHECK(cl_object_level(&back) == CL_FEATURE_PRIVILEGES);
	}
}

static void
options_of_version_17_need_level_10(void)
{
	static const struct cl_membership grants[] = {
	    {.role = 7, .grantor = 10, .no_set = true},
	    {.role = 7, .grantor = 11, .inherit = CL_INHERIT_NEVER}};
	const struct cl_object role = {.kind = CL_ROLE,
	    .u.role = {
		.name = STR("r"), .n_member_of = 2, .member_of = grants}};
	const char *hex = "81 0172 00 00  3200 02 070a02 070b08  00";
	struct arena *a = vec_arena();
	struct cl_object back;
	struct buf b;

	buf_init(&b, a);
	cl_object_encode(&b, &role);
	GOLDEN(&b, hex);
	MUST(!cl_object_decode(a, CL_ROLE, 1, vec_unhex(hex), &back));
	CHECK(back.u.role.member_of[0].no_set);
	CHECK(back.u.role.member_of[1].inherit == CL_INHERIT_NEVER);
	CHECK(cl_object_level(&back) == CL_FEATURE_POSTGRES_17);
}

static void
malformed_memberships_are_refused(void)
{
	/* None, out of order, repeated, an unknown flag, too few. */
	static const char *const bad[] = {"81 0172 00 00 3200 00 00",
	    "81 0172 00 00 3200 02 090a00 070a00 00",
	    "81 0172 00 00 3200 02 070a00 070a00 00",
	    "81 0172 00 00 3200 01 070a10 00",
	    "81 0172 00 00 3200 7f 070a00 00"};
	struct cl_object o;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		struct arena *a = vec_arena();

		CHECK(cl_object_decode(a, CL_ROLE, 1, vec_unhex(bad[i]), &o) !=
		      NULL);
	}
}

#define CHAIN 300u
#define LAST  (CL_ID_FIRST + CHAIN - 1)

/* Each role belongs to the next two, so the number of paths is exponential.
 * The last one belongs to pg_monitor, and the first one does not inherit. */
static void
membership_is_transitive(void)
{
	struct arena *a = vec_arena();
	const struct cl_object *all[CHAIN];
	struct cl_catalog *none = cl_catalog_new(), *c;

	for (uint32_t i = 0; i < CHAIN; i++) {
		struct cl_object *o = NEW(a, struct cl_object);
		struct cl_membership *m = NEW_N(a, struct cl_membership, 2);
		uint32_t id = CL_ID_FIRST + i;

		m[0].role = id == LAST ? CL_ROLE_MONITOR : id + 1;
		m[0].admin = id == LAST;
		m[1].role = id + 2;
		*o = (struct cl_object){.kind = CL_ROLE,
		    .id = id,
		    .u.role = {.name = str_c(arena_printf(a, "r%u", i)),
			.noinherit = !i,
			.n_member_of = 2,
			.member_of = m}};
		all[i] = o;
	}
	c = cl_catalog_apply(none, 1, all, CHAIN);
	CHECK(cl_role_is_member(c, CL_ID_FIRST, CL_ROLE_READ_ALL_STATS));
	CHECK(cl_role_is_admin(c, CL_ID_FIRST, CL_ROLE_MONITOR));
	CHECK(!cl_role_is_admin(c, CL_ID_FIRST, LAST));
	CHECK(!cl_role_may_monitor(c, CL_ID_FIRST));
	CHECK(cl_role_may_monitor(c, CL_ID_FIRST + 1));
	CHECK(!cl_role_is_member(c, LAST, CL_ID_FIRST));
	CHECK(!cl_role_is_member(c, LAST, LAST + 2));
	CHECK(!cl_role_has_privileges_of(c, LAST + 2, LAST + 2));
	cl_role_sets_fini();
	cl_catalog_unref(c);
	cl_catalog_unref(none);
}

CU_MAIN("roles",
    {"fields_have_golden_encodings_and_need_level_4",
	fields_have_golden_encodings_and_need_level_4},
    {"options_of_version_17_need_level_10",
	options_of_version_17_need_level_10},
    {"malformed_memberships_are_refused", malformed_memberships_are_refused},
    {"membership_is_transitive", membership_is_transitive})
