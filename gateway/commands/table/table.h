/* The commands on tables, and the clauses that CREATE and ALTER share. */
#ifndef GATEWAY_COMMANDS_TABLE_TABLE_H
#define GATEWAY_COMMANDS_TABLE_TABLE_H

#include "gateway/commands/command.h"
#include "gateway/schema/ddl.h"

gw_command gw_util_table, gw_util_alter, gw_util_rename, gw_util_truncate;

/* WITH (...) and TABLESPACE of an index, or of a key. */
struct err *gw_check_index(
    struct arena *a, const struct sql_options *o, const char *tablespace);
/* What follows the columns of UNIQUE and PRIMARY KEY. */
struct err *gw_check_key(struct arena *a, const struct sql_constraint *c);
/* UNIQUE as written, for one column that it stands with, or (NULL) for those
 * that it names. */
struct err *gw_unique_read(struct arena *a, const struct sql_constraint *c,
    const char *column, struct gw_unique_def *out);
/* Adds u to t->uniques, which `list` is, unless it says what another or the
 * primary key says: then only its name is taken over. */
void gw_uniques_add(struct gw_table_def *t, struct gw_unique_def *list,
    const struct gw_unique_def *u);
/* FOREIGN KEY as written; `made`: the table that is being made, or NULL. */
struct gw_made_name {
	const char *name;
	uint32_t schema;
};
struct err *gw_foreign_read(struct gw_portal *p, const struct sql_constraint *c,
    const char *column, const struct gw_made_name *made,
    struct gw_foreign_def *out);
/* Whether `n`, which has the name of `made`, would find it if it existed. */
bool gw_names_new_relation(struct gw_portal *p, const struct sql_name *n,
    const struct gw_made_name *made);

/* The integer type that serial and its like stand for, or NULL. */
const struct ex_type *gw_serial_type(const struct sql_typename *t);

#endif
