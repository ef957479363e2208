/* Names of collations, text search configurations and dictionaries. Each object
 * is identified by its kind and OID, and is built in, a member of an extension,
 * or in the catalog. */
#ifndef SQL_BIND_TEXT_OBJECT_H
#define SQL_BIND_TEXT_OBJECT_H

#include "cluster/catalog_text.h"
#include "sql/sql.h"

/* Returns the OID of the object with this name in a schema, or 0. */
uint32_t sql_text_object_in(const struct sql_env *env, enum cl_kind kind,
    uint32_t schema, struct str name);
/* Resolves a name by the search path, or by the notes of stored SQL. 42704. */
struct err *sql_text_object_find(struct arena *a, const struct sql_env *env,
    enum cl_kind kind, const struct sql_name *name, uint32_t *oid);

struct sql_text_object {
	const char *name; /* NULL: there is no such object */
	uint32_t schema;
	bool visible; /* its bare name finds it */
};
struct sql_text_object sql_text_object(struct arena *a,
    const struct sql_env *env, enum cl_kind kind, uint32_t oid);
/* Returns the name as the session has to write it, or NULL. */
const char *sql_text_object_name(struct arena *a, const struct sql_env *env,
    enum cl_kind kind, uint32_t oid);
/* Returns the extension unaccent, or NULL if it is not installed. */
const struct cl_object *sql_unaccent_extension(const struct sql_env *env);

/* ---- collations, by their numbers (expr/text/collation.h) ---- */

uint32_t sql_collation_number(const struct cl_catalog *c, uint32_t oid);
/* Describes a built-in collation too. The name is empty if there is none. */
struct cl_collation sql_collation(
    struct arena *a, const struct cl_catalog *c, uint32_t number);
/* The bare name, for messages. */
const char *sql_collation_label(
    struct arena *a, const struct cl_catalog *c, uint32_t number);
/* The name as the session has to write it. */
const char *sql_collation_name(
    struct arena *a, const struct sql_env *env, uint32_t number);
/* The same for a name in the stored SQL that `stored` binds. */
const char *sql_stored_collation_name(
    struct arena *a, const struct sql_env *stored, const struct sql_name *name);
/* The ICU locale by which a language's collation maps case. */
struct str sql_collation_case(const struct cl_collation *c);
/* The name of its order, in a database with locale l. */
struct str sql_collation_order(
    const struct cl_locale *l, const struct cl_collation *c);
/* The version of this process's rules for that; empty if it orders bytes. */
struct err *sql_collation_version(struct arena *a, const struct cl_locale *l,
    const struct cl_collation *c, struct str *out);
/* The locale of a nondeterministic collation, in `a`; empty for any other. */
struct str sql_equality_locale(
    struct arena *a, const struct cl_catalog *c, uint32_t number);

#endif
