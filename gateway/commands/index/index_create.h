/* Creates indexes of any kind, including those that the nodes cannot build
 * alone: computed ones and those of exclusion constraints. */
#ifndef GATEWAY_COMMANDS_INDEX_INDEX_CREATE_H
#define GATEWAY_COMMANDS_INDEX_INDEX_CREATE_H

#include "gateway/schema/ddl_int.h"
#include "gateway/session/portal.h"
#include "sql/define/computed.h"

/* As gw_ddl_create_index. The table may have another id afterwards. */
struct err *gw_index_create(struct gw_portal *p, const struct cl_table *t,
    const struct gw_index_def *def, bool *created);
/* Runs a statement that may build indexes. If a build fails on a row version
 * that the block has superseded (gateway/txn/superseded.h), it undoes the
 * statement, rewrites the table with the block's rows, and runs it again. */
struct err *gw_index_command(struct gw_portal *p,
    struct err *(*run)(struct gw_session *, struct gw_portal *));
/* Runs a rewrite that only serves to build indexes. */
struct gw_rewrite;
struct err *gw_index_rewrite(struct gw_portal *p, struct gw_rewrite *r);
/* Adds an EXCLUDE constraint to the table with this OID, and sets *out to the
 * table as it is then. The statement's DDL must be a transaction. */
struct err *gw_exclusion_add(struct gw_portal *p, uint32_t oid,
    const struct sql_constraint *c, const struct cl_table **out);
/* 0A000 or 55000 if the table cannot have exclusion constraints. */
struct err *gw_exclusion_allowed(
    const struct gw_stmt *s, struct arena *a, const struct cl_table *t);

/* As sql_computed_fill, with the privileges of the table's owner. */
struct err *gw_computed_fill(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_computed *c, struct val *row);
/* The same for sql_computed_try_constants, above compatibility level 11. An
 * empty table would otherwise accept an index that fails each INSERT. */
struct err *gw_computed_try(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_index *index);

/* ---- util_index.c ---- */

/* As sql_bind_index, with the storage parameters and for the table's owner. */
struct err *gw_index_bind(struct gw_portal *p, const struct cl_table *t,
    const struct sql_create_index *ci, struct cl_index *x, struct str **parts);

/* ---- ddl_index.c ---- */

/* Chooses the name of a new index, or checks that the given one is free. */
struct err *gw_index_choose_name(struct gw_change *ch, const struct cl_table *t,
    const struct gw_index_def *def, struct str *out);

#endif
