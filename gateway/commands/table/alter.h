/* One run of ALTER TABLE, and the sub-commands on columns.
 *
 * commands/table/util_alter.c takes the sub-commands in PostgreSQL's passes.
 * Each one either edits the table at once, joins a list of constraint changes,
 * or joins a table rewrite. The list and the rewrite run before a sub-command
 * that must see their result. A statement of several steps is one transaction.
 */
#ifndef GATEWAY_COMMANDS_TABLE_ALTER_H
#define GATEWAY_COMMANDS_TABLE_ALTER_H

#include "gateway/commands/create.h"
#include "gateway/commands/table/rewrite.h"
#include "gateway/schema/ddl_int.h"

struct gw_alter_run {
	struct gw_portal *p;
	struct arena *a;
	const struct cl_table *t; /* as the steps so far have left it */
	const struct sql_alter_table *stmt;
	/* The statement's sub-commands, then the constraints of added columns.
	 */
	const struct sql_alter_cmd **cmds;
	uint32_t n_cmds, cmds_cap;
	/* Changes that have yet to run. */
	struct gw_rewrite *rewrite;
	uint32_t rewrite_reasons; /* for table_rewrite triggers */
	struct gw_alteration *list;
	uint32_t n, cap;
	struct err *cascaded; /* a notice, sent when the list has run */
	bool below;           /* the statement names an ancestor of the table */
};

typedef struct err *gw_alter_binder(
    struct gw_alter_run *x, const struct sql_alter_cmd *cmd);

/* ---- alter_run.c ---- */

/* Sets x->t and the portal's snapshot to the newest ones. */
struct err *gw_alter_refresh(struct gw_alter_run *x, uint32_t table);
/* Makes the rest of the statement one transaction. */
struct err *gw_alter_atomic(struct gw_alter_run *x);
/* Runs the rewrite and the list, and updates x->t and the portal's snapshot. */
struct err *gw_alter_flush(struct gw_alter_run *x);
/* Makes x->rewrite available. This may run the list and update x->t. */
struct err *gw_alter_rewrite(struct gw_alter_run *x);
void gw_alter_append(struct gw_alter_run *x, const struct sql_alter_cmd *cmd);

/* One try of a catalog change that edits the table. */
struct gw_edit {
	struct gw_alter_run *run;
	const struct sql_alter_cmd *cmd;
	void *arg;
	struct arena *a;
	struct gw_change *ch;
	struct sql_env env; /* with ch->catalog */
	/* Copies of the newest definition. `columns` has room for one more. */
	struct cl_table *table;
	struct cl_column *columns;
	struct cl_column *column; /* see gw_alter_edit_column */
	bool unchanged;           /* nothing is to be written */
	bool cosmetic;            /* writers need not learn of the change */
	struct err *notice;       /* sent if the try succeeds */
};
typedef struct err *gw_editor(struct gw_edit *e);
/* Runs what is waiting, then `edit` once for each try, and updates x->t. */
struct err *gw_alter_edit(struct gw_alter_run *x,
    const struct sql_alter_cmd *cmd, gw_editor *edit, void *arg);
/* The same with e->column set to the column that cmd names; 42703. */
struct err *gw_alter_edit_column(struct gw_alter_run *x,
    const struct sql_alter_cmd *cmd, gw_editor *edit, void *arg);
/* Ends an edit without a change, and with the message as a notice. */
struct err *gw_edit_skip(
    struct gw_edit *e, const char *sqlstate, const struct err *why);
/* 42701 if a column or a system column has the name. */
struct err *gw_edit_claim_name(struct gw_edit *e, const char *name);

/* 'column "c" of relation "t" ' followed by `what`. */
struct err *gw_column_error(struct arena *a, const char *sqlstate,
    struct str relation, const char *column, const char *what);
/* 42703, or 0A000 'cannot <verb> system column'. */
struct err *gw_column_missing(
    struct arena *a, struct str relation, const char *column, const char *verb);
bool gw_is_system_column(const char *name);
/* 0A000 if a table stores values of the relation's row type. */
struct err *gw_row_type_unstored(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o);

static inline bool
gw_is_identity(const struct cl_column *c)
{
	return c->flags & (CL_COL_ALWAYS | CL_COL_IDENTITY);
}

/* ---- alter_add.c ---- */

gw_alter_binder gw_alter_add_column, gw_alter_set_expression;

/* ---- alter_column.c ---- */

gw_alter_binder gw_alter_drop_column, gw_alter_default,
    gw_alter_drop_expression;
/* Makes the change depend on the sequences that the default draws from. */
void gw_edit_need_sequences(struct gw_edit *e, const struct cl_column *c);

/* ---- alter_identity.c ---- */

gw_alter_binder gw_alter_add_identity, gw_alter_set_identity,
    gw_alter_drop_identity;
/* Creates the sequence of a serial or identity column, and sets the column's
 * default. An empty name is made up. */
struct err *gw_edit_add_sequence(
    struct gw_edit *e, struct cl_column *c, const struct cl_sequence *def);
/* The sequence of an identity column, or NULL. */
const struct cl_sequence *gw_identity_sequence(
    const struct cl_catalog *c, uint32_t table, uint32_t column);

/* ---- alter_type.c ---- */

/* Handles all ALTER COLUMN TYPE sub-commands, which read the same old rows. */
struct err *gw_alter_column_types(struct gw_alter_run *x);
/* 0A000 if something needs the type of the column or field at `position`. */
struct err *gw_check_type_users(struct arena *a, const struct sql_env *env,
    const struct cl_object *of, uint32_t position);

/* ---- alter_rename.c ---- */

/* RENAME COLUMN of a table or view, and RENAME ATTRIBUTE. */
struct err *gw_rename_column(struct gw_portal *p);

/* ---- alter_attribute.c ---- */

/* ALTER TYPE ... ADD, DROP and ALTER ATTRIBUTE. */
struct err *gw_alter_attributes(struct gw_portal *p);

/* 42P16 if the column would put the table or type `owner` inside itself. */
struct err *gw_check_not_recursive(struct arena *a,
    const struct cl_catalog *catalog, uint32_t owner,
    const struct cl_column *c);
/* Finds the composite type that the statement may alter. */
struct err *gw_find_composite(struct gw_portal *p, const struct sql_name *n,
    const struct cl_object **out);

/* ---- alter_reshape.c ---- */

/* Plans the rewrites for a table or composite type `o` whose columns become
 * those of `after`. *out is NULL if no table stores its values. `stale` gets
 * other indexes that build such values. 0A000 if an object cannot follow. */
struct gw_reshaping;
struct err *gw_reshape_plan(struct gw_change *ch, const struct sql_env *env,
    const struct cl_object *o, const struct cl_table *after,
    struct gw_stale *stale, struct gw_reshaping **out);
/* Rewrites the tables whose indexes a change has left stale (stale_index.h). */
struct err *gw_stale_rebuild(struct gw_portal *p, const struct gw_stale *stale);
/* gw_ddl_drop, for objects that can take a column along. */
struct err *gw_drop_and_rebuild(struct gw_portal *p, struct gw_drop drop);
/* That error. */
struct err *gw_fields_in_use(struct gw_change *ch, const struct cl_object *o,
    const struct cl_object *user);
/* Runs them, after that change and in its transaction. */
struct err *gw_reshape_run(struct gw_portal *p, struct gw_reshaping *r);
/* Call it after fields of the table or type have got other types. 0A000 if a
 * stored definition has a row that no longer fits them. */
struct err *gw_check_row_constants(
    struct gw_portal *p, enum cl_kind kind, uint32_t id);

/* ---- alter_storage.c ---- */

/* Sub-commands that only the catalog views reflect. */
gw_alter_binder gw_alter_column_storage, gw_alter_table_storage;
/* Whether the option is one of PostgreSQL's storage parameters for tables. */
bool gw_is_storage_parameter(const struct sql_option *o);
/* Checks the storage parameters among the options, and sets them in *list. */
struct err *gw_storage_parameters(
    struct arena *a, const struct sql_options *options, struct str *list);
/* The value of cl_column.compression for a method, which may be NULL. */
struct err *gw_compression_of(
    struct arena *a, const char *method, struct cl_column *c);
/* The same for cl_column.storage. */
struct err *gw_storage_of(
    struct arena *a, const char *mode, struct cl_column *c);

#endif
