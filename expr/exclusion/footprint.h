/* The entry rows of exclusion constraints (doc/internals/exclusion.md).
 *
 * The primary key of an entry alone decides which other entries it conflicts
 * with. It has three columns:
 *
 *   bucket     bigint: a hash of the values that are compared with =
 *   footprint  bytea: see below
 *   owner      bytea: the primary key of the row
 *
 * Format 1 of a footprint (golden vectors in expr/t/exclusion_test.c):
 *
 *   format (1) count (1) interval... test...
 *   interval  operator (1) class (1) lower (8) upper (8), as in box.h
 *   test      operator (1), and an operand with its length
 *
 * Intervals are approximate, and only guide the search. There is one exact test
 * for each column. The operand of = and <> is the value's key encoding. That of
 * && and -|- is an ascending list of bounds, each with its length, which sort
 * bytewise by the position that they mark between values. */
#ifndef EXPR_EXCLUSION_FOOTPRINT_H
#define EXPR_EXCLUSION_FOOTPRINT_H

#include "cluster/catalog.h"
#include "expr/val.h"

#define EX_FOOTPRINT_FORMAT   1u
#define EX_FOOTPRINT_HEAD     2u
#define EX_FOOTPRINT_INTERVAL 18u

enum ex_exclusion_op { /* numbers are on disk */
	EX_EXCLUDE_NONE = 0,
	EX_EXCLUDE_EQUAL = 1,
	EX_EXCLUDE_UNEQUAL = 2,
	EX_EXCLUDE_OVERLAP = 3,
	EX_EXCLUDE_ADJACENT = 4
};

/* The last byte of a bound. No key begins with EX_ABOVE_ALL. */
enum { EX_BEFORE_VALUE = 1, EX_AFTER_VALUE = 2, EX_ABOVE_ALL = 0xff };

/* Whether the table holds the entries of an exclusion constraint. */
static inline bool
ex_is_exclusion(const struct cl_table *t)
{
	return t->index && t->index->exclusion;
}

/* Returns EX_EXCLUDE_NONE if footprints lack the operator for that type. */
enum ex_exclusion_op ex_exclusion_op(struct str name, uint32_t type);
/* Returns the three columns of a row's entry. `vals` are the index's columns,
 * and none is NULL. Returns NULL if the row cannot conflict with any other. */
struct val *ex_footprint_entry(struct arena *a, const struct cl_index *x,
    const struct val *vals, struct str pk);

/* ---- search.c ---- */
/* The start of an entry's key that holds its bucket. */
struct str ex_footprint_bucket(struct str key);
/* Decodes the index's columns from the key of a temporal index's entry. Returns
 * false if it is malformed. */
bool ex_footprint_values(struct arena *a, const struct cl_index *x,
    struct str key, struct val *vals);

#endif
