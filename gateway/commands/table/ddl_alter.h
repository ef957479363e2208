/* The sub-commands of ALTER TABLE: what each needs to know.  How they are made
 * is in ddl_int.h (gw_alter_op); a new one is such an op, declared here, and an
 * entry in util_alter.c. */
#ifndef GATEWAY_COMMANDS_TABLE_DDL_ALTER_H
#define GATEWAY_COMMANDS_TABLE_DDL_ALTER_H

#include "gateway/schema/ddl.h"

/* The names of a constraint that is added: it may have another one while what
 * the statement drops is still there. */
struct gw_added_name {
	struct str begun, wanted;
};

/* ADD UNIQUE, and ADD PRIMARY KEY of a table without one. */
struct gw_add_unique {
	struct gw_unique_def def;
	/* Once begun. */
	struct gw_added_name name;
	uint32_t schema, table, index;
	uint32_t n_nullable; /* columns that could be NULL before */
	uint32_t nullable[CL_KEY_COLUMNS_MAX];
};
extern const struct gw_alter_op gw_alter_add_unique;
struct err *gw_second_key(
    struct arena *a, const struct cl_table *t); /* 42P16 */

/* ADD UNIQUE or PRIMARY KEY USING INDEX: one that may be a constraint's. */
struct gw_use_index {
	uint32_t index;
	struct str name; /* of the constraint */
	bool primary;
	bool deferrable, initially_deferred;
};
extern const struct gw_alter_op gw_alter_use_index;

/* DROP CONSTRAINT of a UNIQUE one. */
struct gw_drop_unique {
	uint32_t index;
	struct str name; /* for messages */
	bool if_exists;
	bool cascade;
	struct err **notice;       /* what went by that */
	const struct sql_env *env; /* needed for a temporal primary key */
};
struct gw_change;
/* Drops the views whose GROUP BY relies on that key; 2BP01 without CASCADE. */
struct err *gw_drop_grouping_views(struct gw_change *ch,
    const struct cl_table *t, const struct gw_drop_unique *d,
    struct err **notice);
extern const struct gw_alter_op gw_alter_drop_unique;
/* Does one of these drop the index? */
bool gw_alter_drops(
    const struct gw_alteration *list, uint32_t n, const struct cl_index *i);
struct err *gw_no_constraint(
    struct arena *a, const struct cl_table *t, struct str name); /* 42704 */

/* ADD FOREIGN KEY. Its rows are looked at before it ends, unless NOT VALID. */
struct gw_add_foreign {
	struct gw_foreign_def def;
	const struct sql_env *env;
	/* Once begun. */
	struct gw_added_name name;
	uint32_t id, index;
};
extern const struct gw_alter_op gw_alter_add_foreign;
/* The same onto a key that the statement adds: writers find parents only by an
 * index that is filled in. */
extern const struct gw_alter_op gw_alter_add_foreign_late;

/* VALIDATE CONSTRAINT. */
struct gw_validate {
	uint32_t id;
	struct str name; /* for messages */
	const struct sql_env *env;
};
extern const struct gw_alter_op gw_alter_validate;

/* DROP CONSTRAINT of a foreign key. */
struct gw_drop_foreign {
	uint32_t id;
	struct str name; /* for messages */
	bool if_exists;
};
extern const struct gw_alter_op gw_alter_drop_foreign;

/* RENAME CONSTRAINT of one. */
struct gw_rename_foreign {
	uint32_t id;
	struct str name;
};
extern const struct gw_alter_op gw_alter_rename_foreign;

/* RENAME CONSTRAINT of the primary key. */
struct gw_rename_key {
	struct str name;
};
extern const struct gw_alter_op gw_alter_rename_key;

/* ---- ddl_check.c ---- */

/* ADD CHECK, VALIDATE, DROP and RENAME of a check of the table. */
struct gw_alter_check {
	uint32_t table;
	struct cl_check check; /* of one that exists only the name counts */
	struct str name;   /* ADD: as given, or empty. RENAME: the new one */
	struct str column; /* ADD: the only one that it uses, or empty */
	bool not_valid;
	const struct sql_env *env;
	struct gw_added_name added;
};
extern const struct gw_alter_op gw_alter_add_check, gw_alter_validate_check,
    gw_alter_drop_check, gw_alter_rename_check;

#endif
