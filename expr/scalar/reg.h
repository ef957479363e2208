/* The reg* types other than regclass: OIDs that are read and written as names.
 * Rows and keys hold the number. */
#ifndef EXPR_SCALAR_REG_H
#define EXPR_SCALAR_REG_H

#include "expr/func.h"

struct cl_catalog;
struct sql_stored_names;

/* The session's view of regcollation, regconfig and regdictionary. */
struct ex_text_objects {
	struct err *(*find)(const struct ex_env *env, struct arena *a,
	    uint32_t reg, struct str text, uint32_t *oid);
	/* Quoted and qualified as needed; NULL if there is no such object. */
	const char *(*name)(const struct ex_env *env, struct arena *a,
	    uint32_t reg, uint32_t oid);
	/* The catalog, which is valid until the fiber yields. */
	const struct cl_catalog *(*catalog)(
	    const struct ex_env *env, uint32_t *database);
};

/* What these types need from the parser and the catalog.  Each function gets
 * the `arg` of struct ex_env. */
struct ex_names {
	/* Splits "name" or "schema.name" into identifiers; *schema is NULL if
	 * there is none.  42602; 3F000 for an unknown schema. */
	struct err *(*split)(void *arg, struct arena *a, struct str text,
	    const char **schema, const char **name);
	/* The OID of the type, role or schema that the text of a regtype,
	 * regrole or regnamespace names.  May wait. */
	struct err *(*find)(void *arg, struct arena *a, uint32_t reg,
	    struct str text, uint32_t *id);
	/* The name of a role, a schema, or the row type of a system relation;
	 * empty if there is none. */
	struct str (*name)(void *arg, uint32_t reg, uint32_t id);
	/* format_type for a typmod below -1, which only pg_dump gets to see
	 * (gateway/system/dump.h); NULL if it means nothing. */
	const char *(*dumped_type)(void *arg, struct arena *a, int32_t typmod);
	/* The id of the function outside pg_catalog that a name with these
	 * argument types (NULL: any) finds. Returns how many it finds. */
	unsigned (*in_schemas)(void *arg, struct arena *a, const char *schema,
	    const char *name, const uint32_t *types, uint32_t n, uint32_t *id);
	/* Sends a NOTICE to the client; may be NULL. */
	void (*notice)(void *arg, struct err *e);
	/* A stored routine or an operator as its reg* type shows it, or NULL.
	 */
	const char *(*routine_name)(
	    void *arg, struct arena *a, uint32_t reg, uint32_t id);
	/* As in_schemas, for the operators of all schemas. */
	unsigned (*operators)(void *arg, struct arena *a, const char *schema,
	    const char *name, const uint32_t *types, uint32_t *id);
	/* User-defined collations and text search objects; may be NULL. */
	const struct ex_text_objects *text_objects;
	/* The bytes of a database's changes between two of the cluster's LSNs.
	 * May wait, and may be NULL. */
	uint64_t (*lsn_bytes)(const struct ex_env *env, struct arena *a,
	    uint32_t database, uint64_t lower, uint64_t upper);
	/* The same for LSNs that are not live. Returns false unless the session
	 * recognizes both. May be NULL. */
	bool (*copied_lsn_bytes)(const struct ex_env *env, struct arena *a,
	    uint64_t lower, uint64_t upper, uint64_t *bytes);
	/* For literals in stored SQL; they get `label_arg`, if that is set. See
	 * sql_stored_recall, sql_stored_remember and sql_written_fields. */
	bool (*recall)(struct sql_stored_names *s, uint32_t reg,
	    struct str text, uint32_t *id);
	void (*remember)(struct sql_stored_names *s, uint32_t reg,
	    struct str text, uint32_t id);
	const bool *(*written_fields)(struct arena *a,
	    struct sql_stored_names *s, uint32_t type, uint32_t *n);
	/* Whether the unqualified input of this reg* type finds a stored
	 * routine instead of the built-in function or aggregate. */
	bool (*is_overridden)(void *arg, uint32_t reg, uint32_t id);
};

/* regproc, regprocedure, regoper and regoperator.  The writer appends nothing
 * if no routine has the OID. */
struct err *ex_routine_find(struct arena *a, const struct ex_env *env,
    uint32_t reg, struct str text, uint32_t *id);
void ex_routine_put(struct buf *b, uint32_t reg, uint32_t id);

/* An operator's OID is this plus the id of its function. */
#define EX_OPERATOR_BASE 2000000u
/* The OID of the collation with this number (text/collation.h). */
uint32_t ex_collation_oid(uint32_t number);
/* The reverse; false unless the OID is in the range of built-in collations. */
bool ex_builtin_collation(uint32_t oid, uint32_t *number);
/* The n-th cast that has a table line, for pg_cast; NULL past the end. */
const struct ex_cast *ex_cast_at(size_t n);

/* Whether the OID is that of a type that exists. */
bool ex_type_exists(struct arena *a, uint32_t oid);

/* Adapts the result e of looking up a name, which may be NULL. Version 17
 * reports the object as missing, and not its schema. */
struct err *ex_reg_error(struct arena *a, const struct ex_env *env,
    uint32_t reg, struct str text, struct err *e);

#endif
