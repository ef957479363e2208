#include "gateway/schema/version.h"

#include "cluster/catalog_kind.h"
#include "cluster/options.h"
#include "cluster/postgres_version.h"
#include "gateway/schema/ddl_settings.h"
#include "sql/bind/system.h"
#include "upgrade/catalog/reach.h"

uint32_t
gw_version_named(struct str value)
{
	uint64_t version;

	return value.len == 2 && str_u64(value, &version) &&
		       cl_is_postgres_version((int64_t)version)
		   ? (uint32_t)version
		   : 0;
}

/* 0: the database follows the cluster. */
static uint32_t
own_version(struct arena *a, const struct cl_catalog *c, uint32_t database)
{
	struct str list =
	    gw_defaults_of(a, c, (struct gw_defaults_key){database, 0});
	struct str name, value;

	while (cl_options_next(&list, &name, &value))
		if (str_eq(name, STR(CL_VERSION_SETTING)))
			return gw_version_named(value);
	return 0;
}

uint32_t
gw_database_version(
    struct arena *a, const struct cl_catalog *c, uint32_t database)
{
	const uint32_t own = own_version(a, c, database);

	return own ? own : cl_cluster_postgres(cl_catalog_cluster(c));
}

/* ---- what needs version 18 ---- */

static const char *
feature_of_table(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_foreign *k;
	const struct cl_index *x;

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].is_virtual &&
		    cl_column_is_visible(&t->columns[i]))
			return "a virtual generated column";
	for (uint32_t i = 0; i < t->n_checks; i++)
		if (t->checks[i].unenforced)
			return "a constraint that is NOT ENFORCED";
	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));)
		if (x->temporal)
			return "a key with WITHOUT OVERLAPS";
	for (size_t at = 0; (k = cl_foreign_of(c, t->id, &at));)
		if (k->unenforced)
			return "a constraint that is NOT ENFORCED";
	return NULL;
}

static struct err *
with_hint(struct err *e)
{
	return err_hint(e, "Set " CL_VERSION_SETTING " to 18 for the database, "
			   "and connect again.");
}

struct err *
gw_need_18(struct arena *a, const struct sql_env *env, const char *feature)
{
	return env->postgres >= 18
		   ? NULL
		   : with_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			 "%s needs PostgreSQL version 18", feature));
}

struct err *
gw_check_table_version(
    struct arena *a, const struct sql_env *env, const struct cl_table *t)
{
	const char *feature =
	    env->postgres < 18 ? feature_of_table(env->catalog, t) : NULL;

	return feature ? with_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			     "table \"%.*s\" has %s, which needs PostgreSQL "
			     "version 18",
			     STR_FMT(t->name), feature))
		       : NULL;
}

/* ---- going back ---- */

/* Sets *database if it returns a feature. */
static const char *
feature_of(
    const struct cl_catalog *c, const struct cl_object *o, uint32_t *database)
{
	if (o->kind == CL_TABLE) {
		*database = o->u.table.database;
		return o->unnamed ? NULL : feature_of_table(c, &o->u.table);
	}
	*database = o->u.publication.database;
	return o->u.publication.generated ? "publish_generated_columns" : NULL;
}

/* `database` 0 stands for all that follow the cluster. */
static struct err *
check_kind(struct arena *a, const struct cl_catalog *c, enum cl_kind kind,
    uint32_t database)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, kind, &at));) {
		uint32_t in;
		const char *feature = feature_of(c, o, &in);
		const struct cl_object *db =
		    feature ? cl_find(c, CL_DATABASE, in) : NULL;

		if (db && (database ? in == database : !own_version(a, c, in)))
			return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "%s \"%.*s\" of database \"%.*s\" has %s, which "
			    "needs PostgreSQL version 18",
			    cl_kind_name(kind), STR_FMT(cl_object_label(o)),
			    STR_FMT(db->u.database.name), feature);
	}
	return NULL;
}

struct err *
gw_check_database_version(struct arena *a, const struct cl_catalog *c,
    uint32_t database, uint32_t version)
{
	if (version >= 18)
		return NULL;
	TRY(check_kind(a, c, CL_TABLE, database));
	return check_kind(a, c, CL_PUBLICATION, database);
}

struct err *
gw_check_cluster_version(
    struct arena *a, const struct cl_catalog *c, uint32_t version)
{
	return gw_check_database_version(a, c, 0, version);
}

/* ---- names that change their meaning ---- */

void
gw_warn_of_stored_results(const struct gw_stmt *s, struct arena *a,
    const struct cl_catalog *c, const struct ex_reach *reach, uint32_t database)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_TABLE, &at));) {
		const struct cl_table *t = &o->u.table;
		const struct cl_object *db =
		    cl_find(c, CL_DATABASE, t->database);
		struct err *e;

		if (o->unnamed || !db || !ex_reach_results(reach, o->id) ||
		    (database ? db->id != database
			      : own_version(a, c, db->id) != 0))
			continue;
		e = ERR(a, ERRCODE_WARNING,
		    "table \"%.*s.%.*s\" may store results of a function "
		    "whose meaning changes; run REINDEX (VERIFY) on it",
		    STR_FMT(sql_schema_name(c, t->schema)), STR_FMT(t->name));
		if (!database)
			err_detail(e, "The table is in database \"%.*s\".",
			    STR_FMT(db->u.database.name));
		gw_stmt_notice(s, ERR_WARNING, e);
	}
}

void
gw_warn_of_version(const struct gw_stmt *s, struct arena *a,
    const struct cl_catalog *c, uint32_t database, uint32_t version)
{
	const uint32_t now = database
				 ? gw_database_version(a, c, database)
				 : cl_cluster_postgres(cl_catalog_cluster(c));

	if (now != version)
		gw_warn_of_stored_results(
		    s, a, c, ex_reach_of_version(a, c, now, version), database);
}
