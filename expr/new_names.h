/* The names that the built-ins of feature level 10 have taken, and the roles
 * that used them first (see sql/bind/new_names.h). */
#ifndef EXPR_NEW_NAMES_H
#define EXPR_NEW_NAMES_H

#include "cluster/ddl.h"
#include "expr/func.h"

struct ex_agg;

bool ex_is_new_type(uint32_t type);
bool ex_is_new_function(const struct ex_func *f);
bool ex_is_new_aggregate(const struct ex_agg *g);

/* If raising the cluster to `level` enables the feature, notes in each role
 * which of these names its objects have. */
void ex_new_names_record(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, uint32_t level);
bool ex_role_had_name(const struct cl_role *r, struct str name);

#endif
