/* The schema changes of table inheritance (doc/internals/partitioning.md). */
#ifndef GATEWAY_COMMANDS_INHERIT_INHERIT_H
#define GATEWAY_COMMANDS_INHERIT_INHERIT_H

#include "gateway/commands/partition/partition.h"

/* ---- inherit_create.c ---- */

/* Holds the tables of INHERITS, and sets def->parents. May yield. */
struct err *gw_inherit_parents(struct gw_portal *p,
    const struct sql_create_table *ct, struct gw_table_def *def);
/* Merges def->columns with those of the parents. *columns is the new list, and
 * (*moved)[i] is the new position of column i. */
struct err *gw_inherit_columns(struct gw_portal *p,
    const struct sql_create_table *ct, struct gw_table_def *def,
    struct cl_column **columns, uint32_t **moved);
/* Merges def->checks with those of the parents, if there are any. */
struct err *gw_inherit_checks(struct gw_portal *p, struct gw_table_def *def);
/* Merges two checks of one name with a notice. 42710 or 42P17 if they differ.
 */
struct err *gw_merge_check(struct gw_portal *p, const struct cl_table *t,
    const struct cl_check *old, const struct cl_check *added);
/* 42P17 if `own` is weaker than `wanted`. `noun` and `table` name its table. */
struct err *gw_check_can_merge(struct arena *a, const struct cl_check *wanted,
    const struct cl_check *own, const char *noun, struct str table);
/* The value of cl_check.no_inherit for a check as it is written. */
bool gw_is_no_inherit(
    const struct gw_portal *p, const struct sql_constraint *c);

/* ---- inherit_link.c ---- */

gw_alter_binder gw_alter_inherit, gw_alter_no_inherit;
/* Checks that a table may get a child, and holds it against other schema
 * changes. Updates *parent and the portal's snapshot. */
struct err *gw_inherit_hold(
    struct gw_portal *p, const struct cl_table **parent, bool temporary_child);
/* Appends an OID to a list of parents; 42P07 if it is there already. */
struct err *gw_inherit_append(struct arena *a, const struct cl_table *parent,
    const uint32_t **oids, uint32_t *n);
/* Makes the columns and checks of t local that none of its parents has. */
void gw_inherit_release(
    struct arena *a, const struct cl_catalog *c, struct cl_table *t);
/* Restarts a statement that began before t had children or parents. */
struct err *gw_inherit_check_known(
    struct gw_change *ch, const struct cl_table *t);

/* ---- inherit_alter.c ---- */

/* As gw_partition_alter and gw_partition_rename, for a parent or a child. */
struct err *gw_inherit_alter(struct gw_alter_run *x);
struct err *gw_inherit_rename(
    struct gw_alter_run *x, struct err *(*rename)(struct gw_alter_run *x));

/* ---- commands/partition/partition_attach.c ---- */

/* 42804 unless t has the columns and the inheritable checks of `parent`. */
struct err *gw_check_child(
    struct gw_edit *e, const struct cl_table *parent, const struct cl_table *t);
/* Whether two checks are the same expression over the rows of t. */
bool gw_same_condition(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_check *x,
    const struct cl_check *y);

#endif
