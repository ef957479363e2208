/* The tree of CREATE TRIGGER, and the data of one call of a trigger function.
 */
#ifndef SQL_AST_AST_TRIGGER_H
#define SQL_AST_AST_TRIGGER_H

#include "cluster/catalog.h"
#include "expr/type.h"
#include "sql/ast/ast.h"

struct sql_store;

struct sql_create_trigger {
	const char *name;
	struct sql_name table;
	struct sql_name function;
	uint32_t type; /* CL_TRIGGER_* */
	const char **args;
	uint32_t n_args;
	const char **columns; /* UPDATE OF */
	uint32_t n_columns;
	struct sql_expr *when; /* or NULL */
	struct sql_transition {
		const char *name;
		bool is_new, is_table;
	} * transitions;
	uint32_t n_transitions;
	bool replace;
	bool constraint, deferrable, initially_deferred;
	struct sql_name referenced; /* FROM; its name is NULL if absent */
};

struct sql_trigger_data {
	const struct cl_trigger *trigger; /* name, timing, level, arguments */
	uint32_t event; /* CL_TRIGGER_INSERT, _UPDATE, _DELETE or _TRUNCATE */
	uint32_t relation; /* the OID of the table or view */
	struct str schema, name;
	uint32_t row_type;
	/* Defines the fields of all these rows; NULL for a deferred trigger. */
	const struct cl_catalog *layout;
	struct val old_row, new_row; /* records of row_type; they may be NULL */
	uint32_t system_fields;      /* as of sql_trigger_fields */
	struct str old_id, new_id; /* the bytes of ctid; empty if not needed */
	/* The transition tables, with the visible columns only, or NULL. */
	struct sql_store *old_rows, *new_rows;
	bool batched; /* earlier rows of its statement may be unwritten */
};

#endif
