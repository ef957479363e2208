/* Index access methods and their operator classes, with PostgreSQL's names and
 * OIDs.  A class decides which types a method accepts. It does not change the
 * order of an index, which is always that of the type's stored keys. */
#ifndef SQL_CONSTRAINT_OPCLASS_H
#define SQL_CONSTRAINT_OPCLASS_H

#include "cluster/catalog.h"

struct sql_index_method {
	uint32_t oid;
	const char *name;
	bool ordered; /* it also supports unique indexes */
	bool multicolumn;
	bool include;
	const char *extension; /* that has to be installed; or NULL */
};

struct sql_opclass {
	uint32_t oid;
	const char *name;
	uint32_t method; /* OID */
	uint32_t type;   /* may be polymorphic */
	bool is_default;
	uint32_t family;
	const char *family_name;
	uint8_t siglen;                       /* as in struct ex_opclass */
	const struct ex_extension *extension; /* or NULL */
};

/* An empty name means btree. Returns NULL if there is no such method. */
const struct sql_index_method *sql_index_method(struct str name);
/* Returns the n-th method, or NULL past the end. */
const struct sql_index_method *sql_index_method_at(size_t n);
/* Returns the n-th class, or NULL past the end. These functions also find the
 * classes of extensions that are not installed. */
const struct sql_opclass *sql_opclass_at(size_t n);
/* Returns NULL if the method has no class of that name. The type only chooses
 * between the variants of an extension. */
const struct sql_opclass *sql_opclass_named(
    const struct sql_index_method *m, struct str name, uint32_t type);
/* Returns NULL if the type has no default class for the method. */
const struct sql_opclass *sql_default_opclass(
    const struct sql_index_method *m, uint32_t type);

/* Checks the class of a column; `name` may be NULL for the default one. *stored
 * becomes the value of cl_index_column.opclass. 42704, 42804. */
struct sql_name;
struct err *sql_check_opclass(struct arena *a, const struct sql_index_method *m,
    const struct sql_name *name, uint32_t type, struct str *stored);
/* Returns the 42704 for a missing class, or a missing default if name is NULL.
 */
struct err *sql_no_opclass(struct arena *a, const struct sql_index_method *m,
    const struct sql_name *name, uint32_t type);

#endif
