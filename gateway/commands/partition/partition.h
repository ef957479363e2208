/* The schema changes of declarative partitioning
 * (doc/internals/partitioning.md). A statement that changes several tables of a
 * tree changes them one after the other, in one transaction. */
#ifndef GATEWAY_COMMANDS_PARTITION_PARTITION_H
#define GATEWAY_COMMANDS_PARTITION_PARTITION_H

#include "gateway/commands/index/index.h"
#include "gateway/commands/table/alter.h"
#include "sql/partition/tree.h"

/* ---- partition_create.c ---- */

/* For PARTITION OF, replaces *ct by a statement that copies the parent's
 * definition, and sets def->place. Holds the parent, and may yield. */
struct err *gw_partition_expand(struct gw_portal *p,
    const struct sql_create_table **ct, struct gw_table_def *def);
/* Completes a definition with PARTITION BY or PARTITION OF. */
struct err *gw_partition_define(struct gw_portal *p,
    const struct sql_create_table *ct, struct gw_table_def *def);
/* 42P16 for a NO INHERIT check of the partitioned table with this name. */
struct err *gw_partition_check_inherits(
    struct arena *a, struct str table, const struct sql_constraint *c);
/* Whether a new partition may declare `c` for a column that it has inherited.
 */
struct err *gw_partition_check_column(struct gw_portal *p,
    const struct cl_column *inherited, const struct sql_constraint *c);
/* Checks the keys of the new table and attaches it, as far as ct says so. */
struct err *gw_partition_created(
    struct gw_portal *p, const struct sql_create_table *ct, uint32_t id);
/* CREATE INDEX on a partitioned table; as gw_ddl_create_index. */
struct err *gw_partition_create_index(struct gw_portal *p,
    const struct cl_table *t, const struct gw_index_def *def, bool *created);

/* ---- partition_attach.c ---- */

gw_alter_binder gw_alter_attach, gw_alter_detach;
/* Makes the table a partition of x->t. */
struct err *gw_partition_attach(struct gw_alter_run *x,
    const struct cl_table *t, const struct sql_for_values *values);
/* If the keys of a topmost partitioned table follow another version of ICU,
 * checks its bounds and rows, and records the present one. The rest of the
 * statement is then one transaction, and *changed is set. */
struct err *gw_partition_follow_icu(
    struct gw_portal *p, uint32_t oid, bool *changed);
/* 42809 unless both tables are temporary or both are permanent. */
struct err *gw_partition_check_temp(struct arena *a, const char *verb,
    const struct cl_table *parent, bool temporary);
/* The partition of `parent` with this id; 42P01 if it has none. */
struct err *gw_partition_find(struct gw_change *ch,
    const struct cl_table *parent, uint32_t id, const struct cl_table **out);

/* ---- partition_pending.c ---- */

/* Whether this DETACH commits a pending state before it waits. */
bool gw_detach_may_pend(struct gw_alter_run *x);
/* Commits that state for *t, unless it has it already, and waits for the
 * present users of x->t. Updates both tables. */
struct err *gw_detach_pend(struct gw_alter_run *x, const struct cl_table **t);
/* For FINALIZE: waits for the present users of *t, and updates both tables.
 * 55000 if it is a partition of x->t without that state. */
struct err *gw_detach_resume(struct gw_alter_run *x, const struct cl_table **t);
/* 55000 if a pending detach forbids the sub-commands of x. */
struct err *gw_detach_check_alter(struct gw_alter_run *x);

/* ---- partition_overlap.c ---- */

/* 42P17 unless a partition with this bound can be added to `parent`. */
struct err *gw_partition_check_bound(struct arena *a, const struct sql_env *env,
    const struct sql_part_node *parent, struct str name,
    const struct sql_for_values *written, const struct sql_part_bound *bound);
/* Whether the bounds of the node's partitions overlap or are empty, as they can
 * be under another order of text. */
bool gw_partition_bounds_overlap(const struct sql_part_node *node);

/* ---- partition_inherit.c ---- */

/* The table with this OID in the newest snapshot, which the portal gets. */
struct err *gw_partition_refresh(
    struct gw_portal *p, uint32_t oid, const struct cl_table **out);
/* 0A000 if a unique key or an exclusion constraint of t does not include its
 * partition key. */
struct err *gw_partition_check_keys(
    struct gw_portal *p, const struct cl_table *t);
/* Gives a new partition the keys, indexes and foreign keys of its parent. */
struct err *gw_partition_inherit(struct gw_portal *p, uint32_t oid);
/* Passes the constraints and indexes that the table has gained since `before`
 * on to its partitions, unless `only`. */
struct err *gw_partition_propagate(struct gw_portal *p, uint32_t oid,
    const struct cl_catalog *before, bool only);
/* The index or foreign key of t that is attached to the one with this OID. */
const struct cl_index *gw_partition_index(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t oid);
const struct cl_foreign *gw_partition_foreign(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t oid);
/* ALTER INDEX ... ATTACH PARTITION. */
struct err *gw_partition_attach_index(struct gw_portal *p,
    const struct gw_named_index *parent, const struct sql_name *name);

/* ---- partition_referenced.c ---- */

/* Holds the tables whose foreign keys refer to `parent` or to a table above it,
 * and waits for their writes. Then returns 23503 if one of their rows refers to
 * a row of t, which the statement has detached from `parent`. `before` is a
 * snapshot in which t is attached. */
struct err *gw_referenced_detach(struct gw_portal *p,
    const struct cl_table *parent, const struct cl_catalog *before,
    const struct cl_table *t);
/* After ALTER COLUMN TYPE of the partitioned table with this OID: validates the
 * foreign keys on that column that refer to a partitioned table of its tree. */
struct err *gw_referenced_validate(
    struct gw_portal *p, uint32_t oid, struct str column);

/* ---- partition_alter.c ---- */

/* Begins a transaction for the statement, and holds all partitioned tables from
 * t down, so that they keep their partitions. Updates the portal's snapshot. */
struct err *gw_partition_lock(struct gw_portal *p, const struct cl_table *t);
/* Removes keys, checks and foreign keys from the column of an ADD COLUMN. */
void gw_keep_column_properties(struct arena *a, struct sql_alter_cmd *cmd);
/* Runs the sub-commands of x on a partitioned table or a partition. */
struct err *gw_partition_alter(struct gw_alter_run *x);
/* Runs a RENAME COLUMN or RENAME CONSTRAINT on x->t and its descendants. */
struct err *gw_partition_rename(
    struct gw_alter_run *x, struct err *(*rename)(struct gw_alter_run *x));

/* ---- commands/table/util_alter.c, commands/table/util_like.c ---- */

/* Runs the sub-commands of x on x->t alone. */
struct err *gw_alter_run_commands(struct gw_alter_run *x);
/* A key of t as it would be written, without a name. x is its index; NULL
 * stands for the key by which the rows are stored. */
struct sql_constraint gw_key_constraint(
    struct arena *a, const struct cl_table *t, const struct cl_index *x);
/* Whether the index exists only to serve a foreign key, or the order of the
 * primary key. */
bool gw_index_is_implicit(const struct cl_catalog *c, const struct cl_index *x);

#endif
