/* Access control lists: their stored form, and the rules of GRANT and REVOKE.
 */
#include "cluster/privilege.h"

#include "cluster/acl_index.h"
#include "cluster/roles.h"
#include "cluster/t/vec.h"

#define OWNER 20000u
#define ANN   20001u
#define BO    20002u
#define DB    20010u

static const struct cl_grant entries[] = {{OWNER, OWNER, CL_SELECT | CL_INSERT},
    {ANN, OWNER, CL_SELECT | CL_GRANT_OPTION(CL_SELECT)},
    {CL_PUBLIC, ANN, CL_SELECT}};
#define STORED                                                                 \
	"\x01\x00"                                                             \
	"\x20\x4e\0\0\x20\x4e\0\0\x03\0\0\0"                                   \
	"\x21\x4e\0\0\x20\x4e\0\0\x02\0\x02\0"                                 \
	"\0\0\0\0\x21\x4e\0\0\x02\0\0\0"

/* Three roles, and a database that OWNER owns. */
static struct cl_catalog *
catalog(struct arena *a)
{
	const struct cl_object objects[] = {
	    {.kind = CL_ROLE, .id = OWNER, .u.role = {OWNER, .name = STR("o")}},
	    {.kind = CL_ROLE, .id = ANN, .u.role = {ANN, .name = STR("ann")}},
	    {.kind = CL_ROLE, .id = BO, .u.role = {BO, .name = STR("bo")}},
	    {.kind = CL_DATABASE,
		.id = DB,
		.u.database = {DB, OWNER, .name = STR("d")}}};
	const struct cl_object *all[] = {
	    &objects[0], &objects[1], &objects[2], &objects[3]};
	struct cl_catalog *empty = cl_catalog_new();
	struct cl_catalog *c = cl_catalog_apply(empty, 1, all, 4);

	cl_catalog_unref(empty);
	cl_catalog_keep(c, a);
	return c;
}

static void
the_stored_forms_do_not_change(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_acl acl = cl_acl_copy(a, entries, 3);
	struct cl_acl read = cl_acl_decode(a, STR(STORED));
	struct cl_default_acl d = {DB, 7, CL_ACL_RELATION, STR(STORED)};
	struct str defaults = cl_defaults_put(a, STR_NONE, &d);

	CHECK(str_eq(cl_acl_encode(a, &acl), STR(STORED)));
	CHECK(cl_acl_valid(STR(STORED)) && cl_acl_equal(&acl, &read));
	CHECK(str_eq(defaults, STR("\x01\x2a\x4e\0\0\x07\0\0\0r\x26" STORED)));
	CHECK(cl_defaults_valid(defaults));
	CHECK(str_eq(cl_defaults_find(defaults, &d), STR(STORED)));
	d.acl = STR_NONE;
	CHECK(!cl_defaults_put(a, defaults, &d).len);
	arena_free(a);
}

static void
the_owner_s_entry_implies_maintain_unless_it_is_marked(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_grant g = {OWNER, OWNER, cl_acl_privileges(CL_ACL_RELATION)};
	struct cl_acl acl = {&g, 1, 1};
	struct str stored = cl_acl_encode(a, &acl);

	CHECK(cl_acl_owner_maintains(stored, OWNER));
	cl_grant_show_maintain(&g, false);
	stored = cl_acl_encode(a, &acl);
	CHECK(str_eq(stored, STR("\1\0\x20\x4e\0\0\x20\x4e\0\0\x7f\x80\0\0")));
	CHECK(cl_acl_valid(stored) && !cl_acl_owner_maintains(stored, OWNER));
	arena_free(a);
}

static void
a_damaged_list_grants_nothing(void)
{
	struct arena *a = arena_new(NULL, "test");
	const struct str damaged[] = {STR("\x02\x00"), STR(STORED "\0"),
	    STR("\x01"), str_of(STORED, sizeof STORED - 2)};
	struct cl_securable s = {
	    {catalog(a), DB, OWNER}, CL_ACL_RELATION, .stored = STR(STORED)};

	CHECK(cl_securable_rights(&s, BO) == CL_SELECT);
	for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++) {
		s.stored = damaged[i];
		CHECK(!cl_acl_valid(s.stored));
		CHECK(!cl_securable_rights(&s, BO));
	}
	arena_free(a);
}

static void
a_schema_of_an_earlier_release_keeps_its_meaning(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_object o = {.kind = CL_SCHEMA,
	    .u.schema = {.database = DB, .name = STR("s"), .owner = ANN}};
	struct cl_catalog *c = catalog(a);
	struct cl_securable s;

	CHECK(cl_securable_of(c, &o, &s));
	CHECK(cl_securable_rights(&s, ANN) & CL_CREATE);
	CHECK(cl_securable_rights(&s, OWNER) == (CL_USAGE | CL_CREATE));
	CHECK(cl_securable_rights(&s, BO) == CL_USAGE);
	s.stored = CL_ACL_MARKED_DEFAULT;
	CHECK(cl_securable_rights(&s, ANN) & CL_CREATE);
	CHECK(!cl_securable_rights(&s, OWNER) && !cl_securable_rights(&s, BO));
	arena_free(a);
}

static void
a_long_chain_of_grants_is_revoked_and_the_size_is_limited(void)
{
	const uint32_t rights = CL_SELECT | CL_GRANT_OPTION(CL_SELECT);
	struct arena *a = arena_new(NULL, "test");
	const struct cl_acl_context x = {catalog(a), DB, OWNER};
	struct cl_acl chain = {0}, acl;

	for (uint32_t i = 0; i < 300; i++)
		cl_acl_add(a, &chain,
		    (struct cl_grant){OWNER + i + 1, OWNER + i, rights});
	acl = cl_acl_copy(a, chain.items, chain.n);
	CHECK(err_is(
	    cl_acl_grant(a, &x, &acl, (struct cl_grant){ANN, BO, rights}),
	    ERRCODE_INVALID_GRANT_OPERATION));
	CHECK(err_is(cl_acl_revoke(a, &x, &acl, chain.items[0], false),
	    ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST));
	CHECK(!cl_acl_revoke(a, &x, &chain, chain.items[0], true) && !chain.n);
	for (uint32_t i = 1; i <= CL_ACL_ENTRIES_OLD_MAX; i++)
		CHECK(!cl_acl_grant(a, &x, &chain,
		    (struct cl_grant){OWNER + i, OWNER, CL_SELECT}));
	CHECK(cl_acl_valid(cl_acl_encode(a, &chain)));
	CHECK(err_is(cl_acl_grant(a, &x, &chain,
			 (struct cl_grant){CL_PUBLIC, OWNER, CL_SELECT}),
	    ERRCODE_PROGRAM_LIMIT_EXCEEDED));
	arena_free(a);
}

/* Releases before level 11 take such a list for a damaged one. */
static void
a_long_list_needs_level_11_and_is_indexed(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct cl_grant *items = NEW_N(a, struct cl_grant, CL_ACL_ENTRIES_MAX);
	struct cl_acl acl = {items, CL_ACL_ENTRIES_MAX, CL_ACL_ENTRIES_MAX};
	struct cl_object schema = {.kind = CL_SCHEMA,
	    .id = DB + 1,
	    .u.schema = {DB + 1, DB, STR("s"), BO}};
	const struct cl_object *o = &schema;
	struct cl_securable indexed, plain;
	struct cl_catalog *c;

	for (uint32_t i = 0; i < acl.n; i++)
		items[i] = (struct cl_grant){2 * OWNER + i, BO, CL_USAGE};
	items[7] = (struct cl_grant){CL_ROLE_DATABASE_OWNER, BO, CL_CREATE};
	items[9].grantee = ANN;
	schema.u.schema.acl = cl_acl_encode(a, &acl);
	CHECK(cl_object_level(o) == CL_FEATURE_MANY_GRANTS);
	c = cl_catalog_apply(catalog(a), 2, &o, 1);
	cl_catalog_keep(c, a);
	CHECK(cl_securable_of(c, cl_find(c, CL_SCHEMA, o->id), &indexed));
	CHECK(cl_securable_of(c, o, &plain));
	CHECK(cl_acl_index_of(&indexed, indexed.stored) != NULL);
	CHECK(!cl_acl_index_of(&plain, plain.stored));
	CHECK(cl_securable_rights(&indexed, ANN) == CL_USAGE);
	CHECK(cl_securable_rights(&indexed, OWNER) == CL_CREATE);
	CHECK(!cl_securable_rights(&indexed, CL_PUBLIC));
	CHECK(cl_securable_rights(&indexed, BO) ==
	      cl_securable_rights(&plain, BO));
	acl.n = CL_ACL_ENTRIES_OLD_MAX;
	schema.u.schema.acl = cl_acl_encode(a, &acl);
	CHECK(cl_object_level(o) < CL_FEATURE_MANY_GRANTS);
	arena_free(a);
}

CU_MAIN("acl",
    {"a_long_list_needs_level_11_and_is_indexed",
	a_long_list_needs_level_11_and_is_indexed},
    {"the_stored_forms_do_not_change", the_stored_forms_do_not_change},
    {"the_owner_s_entry_implies_maintain_unless_it_is_marked",
	the_owner_s_entry_implies_maintain_unless_it_is_marked},
    {"a_damaged_list_grants_nothing", a_damaged_list_grants_nothing},
    {"a_schema_of_an_earlier_release_keeps_its_meaning",
	a_schema_of_an_earlier_release_keeps_its_meaning},
    {"a_long_chain_of_grants_is_revoked_and_the_size_is_limited",
	a_long_chain_of_grants_is_revoked_and_the_size_is_limited})
