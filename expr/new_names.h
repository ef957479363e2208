/* The table of built-ins whose names users' objects can have taken first, and
 * the names that each database has left to such objects. The rule that uses
 * both is in sql/bind/new_names.h. Nodes have the table too, because they
 * convert the catalog when they raise the feature level. */
#ifndef EXPR_NEW_NAMES_H
#define EXPR_NEW_NAMES_H

#include "cluster/catalog.h"

enum ex_name_kind {
	EX_NAME_OF_ROUTINE,
	EX_NAME_OF_OPERATOR,
	EX_NAME_OF_TYPE, /* or of a system relation */
	EX_NAME_IMPLIED
};

#define EX_IMPLIED_ARGS_MAX 2

/* In the options of a routine that was created before
 * CL_FEATURE_OVERRIDABLE_NAMES, or at compatibility level 11. */
#define EX_ROUTINE_FORMER_NAMES "former_names"

struct ex_new_name {
	enum ex_name_kind kind;
	uint32_t postgres; /* the first version that has it */
	/* From this feature level on, it takes its name in each database that
	 * has no object of that name. 0: it has always had it. */
	uint32_t level;
	const char *names; /* separated by spaces */
	uint32_t id;       /* of the function; 0: all that have these names */
	uint32_t n_args, args[EX_IMPLIED_ARGS_MAX]; /* for EX_NAME_IMPLIED */
};

/* Returns the entry of a built-in, or NULL. `id` is that of the function or
 * aggregate, also for an operator. The name of an array type finds the entry of
 * its elements. */
const struct ex_new_name *ex_new_name(
    enum ex_name_kind kind, struct str name, uint32_t id);

/* The value of skaidb.overridable_names in a database's settings. */
struct str ex_overridable_names(const struct cl_catalog *c, uint32_t database);
/* False if ALTER SYSTEM has turned skaidb.kept_names off. A raise then lists no
 * name. */
bool ex_keeps_names(const struct cl_catalog *c);
/* Whether the entry's built-in of this name is newer than the database's
 * objects: the database lists the name, or a raise to its level yet may. */
bool ex_is_overridable(const struct cl_catalog *c, uint32_t database,
    const struct ex_new_name *x, struct str name);

/* Whether `o`, which has one of the entry's names, could hide its built-in. */
bool ex_competes(const struct cl_object *o, const struct ex_new_name *x);
/* Returns the entry of a built-in that has taken the name of `o` at some level,
 * or NULL. */
const struct ex_new_name *ex_contested_entry(const struct cl_object *o);
/* Returns the name of `o` if a built-in takes it at a level above `from` and up
 * to `to`; otherwise an empty string. */
struct str ex_contested_name(
    const struct cl_object *o, uint32_t from, uint32_t to);
/* Adds a name to the database's list. Returns false if it is there already. */
bool ex_make_overridable(
    struct arena *a, struct cl_database *db, struct str name);

/* Whether the routine's text keeps the rule of levels 10 and 11, because tables
 * may store its results. The database's list does not count there. */
bool ex_has_former_names(
    const struct cl_catalog *c, const struct cl_routine *r);
/* Whether that rule lets the objects of this role hide the entry's built-in in
 * other roles' routines. */
bool ex_role_had_name(const struct cl_catalog *c, uint32_t role,
    const struct ex_new_name *x, struct str name);
/* If a raise from `from` to `to` ends the time in which any role could take the
 * name of `o`, notes it in the owner. Returns whether it has changed that. */
bool ex_note_name(struct arena *a, struct cl_role *owner,
    const struct cl_object *o, uint32_t from, uint32_t to);

#endif
