/* A hash table that numbers tuples of values from 0, in the order of their
 * arrival. Tuples are equal if their key forms are, so NULL equals NULL. */
#ifndef EXPR_PUSHDOWN_KEYMAP_H
#define EXPR_PUSHDOWN_KEYMAP_H

#include "expr/type.h"

#define EX_KEYMAP_NONE UINT32_MAX

struct ex_keymap;

/* The types must have key forms. `expected` tuples fit without growth. */
struct ex_keymap *ex_keymap_new(
    struct arena *a, const uint32_t *types, uint32_t n, uint32_t expected);
/* Returns a view for lookups by another thread. Neither map may change again.
 */
struct ex_keymap *ex_keymap_share(
    struct arena *a, const struct ex_keymap *from);
/* Returns the tuple's number, or EX_KEYMAP_NONE. Allocates only in `scratch`.
 */
uint32_t ex_keymap_find(
    struct ex_keymap *m, struct arena *scratch, const struct val *keys);
/* Returns the tuple's number, after adding the tuple if it is new. */
uint32_t ex_keymap_add(struct ex_keymap *m, const struct val *keys);

/* Whether values of the type are equal exactly if their bytes are. */
bool ex_is_bytewise(uint32_t type);

#endif
