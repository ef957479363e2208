/* The built-in extensions. Installing one only makes its functions visible in a
 * schema. In expr/ they are named "extension.function". */
#ifndef SQL_BIND_EXTENSION_H
#define SQL_BIND_EXTENSION_H

#include "expr/func.h"
#include "sql/sql.h"

struct sql_extension_def {
	const char *name, *version, *comment;
	bool always; /* installed in every database, in pg_catalog */
};

/* Both return NULL if there is no such extension. */
const struct sql_extension_def *sql_extension_at(size_t n);
const struct sql_extension_def *sql_extension_named(struct str name);
/* Returns the extension that a function belongs to, or NULL. */
const struct sql_extension_def *sql_extension_of(const struct ex_func *f);
/* Returns the catalog object of the extension in the database, or NULL. */
const struct cl_object *sql_extension_installed(
    const struct sql_env *env, const struct sql_extension_def *x);
/* Whether an unqualified name finds the functions of an installed extension. */
bool sql_extension_visible(
    const struct sql_env *env, const struct cl_object *extension);

/* The views and functions of pg_stat_statements are always in pg_catalog.
 * Returns whether the name is one of theirs in the extension's schema. */
bool sql_extension_aliases(
    const struct sql_env *env, const struct sql_name *name);

/* What the name in a call means, if that is a function of an extension. */
struct sql_extension_call {
	const struct cl_object *extension; /* NULL: it is not */
	struct str function;               /* its name in expr/ */
};
/* A recording environment notes the extension. 0A000 for a function that the
 * extension has only in PostgreSQL. */
struct err *sql_extension_call(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, struct sql_extension_call *out);

#endif
