/* intarray: integer arrays as lists and sets, and Boolean queries over them. */
#ifndef EXPR_EXTENSION_INTARRAY_INTARRAY_H
#define EXPR_EXTENSION_INTARRAY_INTARRAY_H

#include "expr/array/array.h"
#include "expr/extension/extension.h"
#include "expr/inverted/opclass.h"

struct ia_list {
	int32_t *items;
	uint32_t n;
	struct ex_dims dims; /* of the array that it was read from */
};

/* The list must be in ascending order. */
bool ex_intarray_has(const struct ia_list *sorted, int32_t item);
/* Adds the stored index term of an element: its four bytes, big-endian. */
void ex_intarray_add_term(struct ex_term_set *s, int32_t item);

/* ---- query_int.c ---- */

extern const struct ex_type ex_type_def_query_int;
bool ex_intarray_matches(
    struct arena *a, const struct ia_list *sorted, struct val query);
struct ex_term_query ex_intarray_term_query(
    struct arena *a, struct val query, uint32_t column);

#endif
