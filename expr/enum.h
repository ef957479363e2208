/* Enums.  A value is the rank of its label: bytes that sort in the order of the
 * labels.  No rank ends with a zero byte, so between any two there is room for
 * another, and adding a label changes no stored value and moves no key. */
#ifndef EXPR_ENUM_H
#define EXPR_ENUM_H

#include "cluster/catalog.h"
#include "expr/user_type.h"

/* The rank of label i in a new enum with n labels. */
struct str ex_enum_rank(struct arena *a, uint32_t i, uint32_t n);
/* A rank above `low` and below `high`; an empty one is no bound. */
struct str ex_enum_rank_between(
    struct arena *a, struct str low, struct str high);

/* A hook that knows only the labels of enums, for the messages of nodes. */
struct ex_user_types ex_enum_labels_of(const struct cl_catalog *c);

#endif
