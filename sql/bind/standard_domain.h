/* The domains of information_schema that have a constraint or a default. They
 * look like catalog objects, but are built in, and every database has them. */
#ifndef SQL_BIND_STANDARD_DOMAIN_H
#define SQL_BIND_STANDARD_DOMAIN_H

#include "sql/sql.h"

/* Returns NULL past the end. */
const struct cl_object *sql_standard_domain_at(size_t i);
/* The domain with this type OID or array type OID, or NULL. */
const struct cl_object *sql_standard_domain(uint32_t oid);
/* Resolves the name of any domain of information_schema. Returns false for
 * other names. */
bool sql_standard_domain_find(const struct sql_env *env,
    const struct sql_typename *t, struct sql_declared *out);

#endif
