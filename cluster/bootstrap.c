/* The catalog of a new cluster. */
#include "cluster/ddl.h"

#include "cluster/acl.h"
#include "cluster/dead_nodes.h"
#include "cluster/postgres_version.h"
#include "cluster/templates.h"

static void
create_cluster(struct cl_ddl *d, const struct cl_bootstrap *how)
{
	struct cl_object o = {.kind = CL_CLUSTER};
	struct cl_object m = {.kind = CL_MEMBER, .id = 1};

	memcpy(o.u.cluster.id, how->cluster, sizeof how->cluster);
	o.u.cluster.slots = how->slots;
	o.u.cluster.replication = how->replication;
	o.u.cluster.level = how->level;
	if (how->min_groups > 1 && how->level >= CL_FEATURE_RANGED_PLACEMENTS)
		o.u.cluster.min_groups = how->min_groups;
	o.u.cluster.ordered =
	    how->ordered && how->level >= CL_FEATURE_ORDERED_SHARDS;
	if (how->level >= (how->postgres == 18 ? CL_FEATURE_POSTGRES_18
					       : CL_FEATURE_POSTGRES_17))
		cl_cluster_set_postgres(&o.u.cluster, how->postgres);
	if (how->level >= CL_FEATURE_SELF_REPAIR)
		o.u.cluster.repair_after_s = CL_REPAIR_AFTER_S;
	if (how->level >= CL_FEATURE_MOCK_SECRET)
		o.u.cluster.mock_secret = how->mock_secret;
	cl_ddl_create(d, &o);
	m.u.member = (struct cl_member){.id = 1,
	    .incarnation = how->incarnation,
	    .alias = how->alias,
	    .addr = how->addr,
	    .zone = how->zone,
	    .level = how->level};
	cl_ddl_create(d, &m);
}

static void
create_placements(struct cl_ddl *d)
{
	static const uint32_t first_member = 1;
	static const struct cl_slot_map slot = {
	    .epoch = 1, .n = 1, .members = {1}};
	struct cl_object catalog = {
	    .kind = CL_PLACEMENT, .id = CL_PLACEMENT_CATALOG};
	struct cl_object deflt = {
	    .kind = CL_PLACEMENT, .id = CL_PLACEMENT_DEFAULT};

	catalog.u.placement = (struct cl_placement){.id = CL_PLACEMENT_CATALOG,
	    .kind = CL_PLACE_PINS,
	    .n_pins = 1,
	    .pins = &first_member,
	    .n_slots = 1,
	    .slots = &slot};
	cl_ddl_create(d, &catalog);
	deflt.u.placement = (struct cl_placement){
	    .id = CL_PLACEMENT_DEFAULT, .kind = CL_PLACE_CLUSTER};
	cl_ddl_create(d, &deflt);
}

static void
create_role(struct cl_ddl *d, uint32_t id, struct str name, struct str verifier)
{
	struct cl_object o = {.kind = CL_ROLE, .id = id};

	o.u.role = (struct cl_role){.id = id,
	    .name = name,
	    .superuser = true,
	    .login = true,
	    .createdb = true,
	    .createrole = true,
	    .verifier = verifier};
	cl_ddl_create(d, &o);
}

void
cl_ddl_create_public(
    struct cl_ddl *d, uint32_t id, uint32_t database, uint32_t level)
{
	struct cl_object o = {.kind = CL_SCHEMA, .id = id};

	o.u.schema = (struct cl_schema){id, database, .name = STR("public")};
	/* A comment would keep the cluster from returning to level 2. */
	if (level >= CL_FEATURE_TEMPLATES)
		o.comment = STR("standard public schema");
	cl_ddl_create(d, &o);
}

static void
create_database(struct cl_ddl *d, const struct cl_database *db, uint32_t public,
    uint32_t level)
{
	struct cl_object o = {.kind = CL_DATABASE, .id = db->id};

	o.u.database = *db;
	cl_ddl_create(d, &o);
	cl_ddl_create_public(d, public, db->id, level);
}

static void
create_template(struct arena *a, struct cl_ddl *d, const struct cl_catalog *c,
    uint32_t id, struct cl_locale locale)
{
	static const struct cl_grant grants[] = {
	    {CL_PUBLIC, CL_ROLE_POSTGRES, CL_CONNECT},
	    {CL_ROLE_POSTGRES, CL_ROLE_POSTGRES,
		CL_CREATE | CL_TEMPORARY | CL_CONNECT}};
	const struct cl_object *cluster = cl_find(c, CL_CLUSTER, 0);
	struct cl_acl acl = cl_acl_copy(a, grants, 2);
	bool sealed = id == CL_DB_TEMPLATE0;
	struct str name = sealed ? STR("template0") : STR("template1");
	struct cl_object o = {.kind = CL_DATABASE, .id = id};
	uint32_t public = CL_SCHEMA_PUBLIC + id;

	if (cl_find_name(c, CL_DATABASE, 0, name))
		return;
	/* The fixed ids may have been used by then, and are never reused. */
	if (cluster && cluster->u.cluster.level >= CL_FEATURE_TEMPLATES) {
		o.id = cl_ddl_ids(d, 2);
		public = o.id + 1;
	}
	o.u.database = (struct cl_database){o.id, CL_ROLE_POSTGRES, name,
	    .no_connections = sealed, .is_template = true,
	    .acl = cl_acl_encode(a, &acl), .locale = locale};
	o.comment = sealed ? STR("unmodifiable empty database")
			   : STR("default template for new databases");
	cl_ddl_create(d, &o);
	cl_ddl_create_public(d, public, o.id, CL_FEATURE_TEMPLATES);
}

static void
create_templates(struct cl_ddl *d, const struct cl_catalog *c, uint32_t level,
    struct cl_locale locale)
{
	struct arena *a;

	if (level < CL_FEATURE_TEMPLATES)
		return;
	a = arena_new(NULL, "templates");
	create_template(a, d, c, CL_DB_TEMPLATE1, locale);
	create_template(a, d, c, CL_DB_TEMPLATE0, locale);
	arena_free(a);
}

void
cl_ddl_create_templates(
    struct cl_ddl *d, const struct cl_catalog *c, uint32_t level)
{
	create_templates(d, c, level, *cl_database_locale(c, CL_DB_POSTGRES));
}

void
cl_catalog_bootstrap(
    struct arena *a, const struct cl_bootstrap *how, struct cl_propose *p)
{
	struct cl_catalog *none = cl_catalog_new();
	struct cl_ddl *d = cl_ddl_new(a, none);
	struct cl_object counter = {.kind = CL_COUNTER};
	uint32_t next = CL_ID_FIRST;
	struct cl_locale locale = {0};
	struct err *e;

	if (how->level >= CL_FEATURE_LOCALES)
		locale = how->locale;
	if (how->level >= CL_FEATURE_TURKIC_CASE)
		locale.turkic = cl_locale_turkic(&locale);
	create_cluster(d, how);
	create_placements(d);
	create_role(d, CL_ROLE_POSTGRES, STR("postgres"), how->verifier);
	create_database(d,
	    &(struct cl_database){CL_DB_POSTGRES, CL_ROLE_POSTGRES,
		.name = STR("postgres"), .locale = locale},
	    CL_SCHEMA_PUBLIC, how->level);
	if (how->user.len && !str_eq(how->user, STR("postgres"))) {
		create_role(d, next, how->user, how->verifier);
		create_database(d,
		    &(struct cl_database){
			next + 1, next, .name = how->user, .locale = locale},
		    next + 2, how->level);
		next += 3;
	}
	if (!str_eq(how->user, STR("template0")) &&
	    !str_eq(how->user, STR("template1")))
		create_templates(d, none, how->level, locale);
	counter.u.counter =
	    (struct cl_counter){next, 2, CL_PLACEMENT_DEFAULT + 1, .lap = 0};
	cl_ddl_create(d, &counter);
	e = cl_ddl_propose(d, p);
	ASSERT(!e);
	cl_catalog_unref(none);
}
