/* The names that the built-ins of feature level 10 have taken, those that are
 * reserved for PostgreSQL's built-ins, and the roles that used them first (see
 * sql/bind/new_names.h). */
#ifndef EXPR_NEW_NAMES_H
#define EXPR_NEW_NAMES_H

#include "cluster/ddl.h"
#include "expr/func.h"

struct ex_agg;

bool ex_is_new_type(uint32_t type);
bool ex_is_new_function(const struct ex_func *f);
bool ex_is_new_aggregate(const struct ex_agg *g);

/* A built-in object of PostgreSQL that skaidb lacks. */
#define EX_RESERVED_ARGS_MAX 8
#define EX_RESERVED_TYPE     UINT32_MAX
struct ex_reserved {
	const char *name;
	uint32_t n; /* arguments; EX_RESERVED_TYPE for a type or relation */
	uint16_t args[EX_RESERVED_ARGS_MAX];
};
/* Returns the entries with this name, and their number in *n. */
const struct ex_reserved *ex_reserved_named(struct str name, size_t *n);

/* If `level` takes the object's name, notes that name in its owner. */
void ex_new_name_record(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, const struct cl_object *of, uint32_t level);
/* Whether the role had the name when feature level `level` took it. */
bool ex_role_had_name(const struct cl_role *r, struct str name, uint32_t level);
/* Whether the object has such a name of its owner. */
bool ex_has_kept_name(const struct cl_catalog *c, const struct cl_object *o);

#endif
