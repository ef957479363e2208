/* The table rewrite: copies a table into a new one with other column types,
 * computed columns or another primary key, and puts the copy in its place.
 * doc/internals/table-rewrite.md describes the protocol.
 *
 *   r = gw_rewrite_new(a, env, table);
 *   gw_rewrite_column(r, &column, value);     any number of these
 *   gw_rewrite_add_key(r, &key);
 *   TRY(gw_rewrite_run(stmt, r, &id));
 *
 * The requests are only recorded; gw_rewrite_run checks and applies them. */
#ifndef GATEWAY_COMMANDS_TABLE_REWRITE_H
#define GATEWAY_COMMANDS_TABLE_REWRITE_H

#include "gateway/schema/ddl.h"
#include "gateway/schema/sharding.h"

struct gw_rewrite;

/* Lives in `a`, as do its errors.  `t` is the table as the transaction sees it
 * now; it must stay valid, and unchanged in the catalog, until the run. */
struct gw_rewrite *gw_rewrite_new(
    struct arena *a, const struct sql_env *env, const struct cl_table *t);
/* Whether anything has been requested. */
bool gw_rewrite_wanted(const struct gw_rewrite *r);

/* Replaces the column with the id of `def`, or appends it if that id is the
 * table's next_column.  `value` has the column's type and typmod, and reads the
 * old row by position in t->columns.  NULL keeps the old value, which is NULL
 * for an appended column. */
void gw_rewrite_column(struct gw_rewrite *r, const struct cl_column *def,
    const struct expr *value);
/* The same for a generated column: `value` reads the new row, by position in
 * the columns of the new definition. */
void gw_rewrite_generated(struct gw_rewrite *r, const struct cl_column *def,
    const struct expr *value);

/* Drops the key by which the rows are stored (cl_table_has_key).  Foreign keys
 * and views that need it are 2BP01, or with `cascade` are dropped with a
 * notice. */
void gw_rewrite_drop_key(struct gw_rewrite *r, bool cascade);
/* Adds a primary key, after the key is dropped and the columns are changed.
 * With `index`, that unique index becomes the key and def->columns is ignored.
 */
void gw_rewrite_add_key(
    struct gw_rewrite *r, const struct gw_unique_def *def, uint32_t index);
void gw_rewrite_sharding(struct gw_rewrite *r, enum gw_sharding sharding);
/* Sets distribute_by; no names: the whole key. */
void gw_rewrite_distribute(
    struct gw_rewrite *r, const struct str *names, uint32_t n);

/* Copies the rows even if nothing else is requested. */
void gw_rewrite_force(struct gw_rewrite *r);
/* The same, for a table that the statement then fills. Readers of its changes
 * get all of its rows again, as after TRUNCATE. */
void gw_rewrite_for_load(struct gw_rewrite *r);
/* As gw_rewrite_force, but 0A000 if a unique index would keep a function's old
 * body. */
void gw_rewrite_reindex(struct gw_rewrite *r);
/* Forces it, and binds the expressions of all indexes again. */
void gw_rewrite_rebind(struct gw_rewrite *r);
/* Whether a rewrite that has changed types needs such a one to follow it. */
bool gw_rewrite_left_stale(const struct gw_rewrite *r);
/* Whether the caller must validate this check after the run, because it has the
 * whole row, whose type gets its new fields only with the swap. */
bool gw_rewrite_postpones(const struct gw_rewrite *r, const struct cl_check *c);

/* Makes the statement's DDL a transaction, and rewrites the table in it.  It
 * rebuilds the indexes, and enforces NOT NULL, domains, checks, unique indexes
 * and foreign keys on the new values.  *id is the table's new id: later changes
 * of the statement must look the table and its indexes up again. */
struct err *gw_rewrite_run(
    struct gw_stmt *s, struct gw_rewrite *r, uint32_t *id);

#endif
