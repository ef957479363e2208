/* The version of PostgreSQL that a database shows, and what needs version 18.
 * An older pg_dump would describe such an object wrongly. */
#ifndef GATEWAY_SCHEMA_VERSION_H
#define GATEWAY_SCHEMA_VERSION_H

#include "gateway/worker/stmt.h"
#include "sql/sql.h"

struct ex_reach;

/* The version that a value of the setting names, or 0. */
uint32_t gw_version_named(struct str value);
/* That of new sessions. */
uint32_t gw_database_version(
    struct arena *a, const struct cl_catalog *c, uint32_t database);

/* 0A000 unless the session sees version 18. */
struct err *gw_need_18(
    struct arena *a, const struct sql_env *env, const char *feature);
/* The same if the table has such a feature; for what a dump reads. */
struct err *gw_check_table_version(
    struct arena *a, const struct sql_env *env, const struct cl_table *t);
/* 55000 if the database has an object that the version cannot show. */
struct err *gw_check_database_version(struct arena *a,
    const struct cl_catalog *c, uint32_t database, uint32_t version);
/* The same for the databases that follow the cluster's version. */
struct err *gw_check_cluster_version(
    struct arena *a, const struct cl_catalog *c, uint32_t version);

/* Warns of each table of the database whose stored results `reach` marks.
 * `database` 0 stands for all that follow the cluster's version. */
void gw_warn_of_stored_results(const struct gw_stmt *s, struct arena *a,
    const struct cl_catalog *c, const struct ex_reach *reach,
    uint32_t database);
/* The same for the names that get another meaning under `version`. */
void gw_warn_of_version(const struct gw_stmt *s, struct arena *a,
    const struct cl_catalog *c, uint32_t database, uint32_t version);

#endif
