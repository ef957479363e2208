/* Makes the output of pg_dump restore into both skaidb and PostgreSQL.
 *
 * PostgreSQL rejects skaidb's table options. For pg_dump they are therefore
 * left out of reloptions and put into an annotation (sql/parse/annotation.h).
 * pg_dump copies only a few texts verbatim into CREATE TABLE; one of them is
 * format_type(atttypid, atttypmod). So the atttypmod of the table's first
 * column names the table, and format_type appends the annotation. For a
 * materialized view, pg_get_viewdef appends it to the query. */
#ifndef GATEWAY_SYSTEM_DUMP_H
#define GATEWAY_SYSTEM_DUMP_H

#include "cluster/catalog.h"

struct gw_session;

/* Whether the client is to be treated as pg_dump, by skaidb.dump_mode. */
bool gw_session_dumps(const struct gw_session *s);
/* The same for pg_dumpall. */
bool gw_session_dumps_roles(const struct gw_session *s);
/* Whether a restore must create t with its primary key: t is open, a
 * time-series table, or too wide for a hidden key. */
bool gw_dump_creates_key(const struct cl_table *t);
/* The atttypmod that pg_dump sees for a column of t. */
int32_t gw_dump_typmod(struct arena *a, const struct cl_catalog *catalog,
    const struct cl_table *t, const struct cl_column *c);
/* The type by which a result column from the table with this OID is described.
 * pg_dump --inserts writes numbers without quotes, and an open table would take
 * their type from the spelling. So pg_dump is told that they are text. */
uint32_t gw_dump_result_type(const struct gw_session *s,
    const struct cl_catalog *catalog, uint32_t table, uint32_t type);
/* Adds the annotation of materialized view t to its query, which ends with a
 * semicolon. */
struct str gw_dump_query(struct arena *a, const struct cl_catalog *catalog,
    const struct cl_table *t, struct str query);
/* For ex_names.dumped_type: the type of the column that has such an atttypmod,
 * with the annotation; NULL if there is none. */
const char *gw_dump_type(void *session, struct arena *a, int32_t typmod);

#endif
