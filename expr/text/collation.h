/* Collations. The default one orders text by its bytes and knows the case of
 * ASCII letters only. The others come from ICU. All are deterministic: texts
 * are equal only if their bytes are.
 *
 * A collation's number spells its name, so it needs no catalog and means the
 * same in every version. Catalogs store it (golden values in t/text_test.c):
 *
 *   bits 29-30  style of the name    bits 25-28  script
 *   bits 15-24  region               bits 0-14   language */
#ifndef EXPR_TEXT_COLLATION_H
#define EXPR_TEXT_COLLATION_H

#include "expr/func.h"

#define EX_COLLATION_DEFAULT 0u

/* Looks up a name such as "C", "de-AT-x-icu" or "en_US.utf8". */
bool ex_collation_find(struct str name, uint32_t *out);
/* NULL if the number is not that of a collation. */
const char *ex_collation_name(struct arena *a, uint32_t collation);
bool ex_collation_orders_bytes(uint32_t collation);
/* Whether case and character classes follow Unicode. */
bool ex_collation_knows_unicode(uint32_t collation);
/* A string type, or an array of one. */
bool ex_type_is_collatable(uint32_t type);

/* (value, collation) gives a value of the same type whose byte order is the
 * collation's order; (key) gives the original value back. Keys depend on the
 * version of ICU, so they are neither stored nor sent to nodes. */
#define EX_FN_COLLATION_KEY   1420210u
#define EX_FN_COLLATION_VALUE 1420211u
/* (text, collation) */
#define EX_FN_COLLATED_LOWER   1420212u
#define EX_FN_COLLATED_UPPER   1420213u
#define EX_FN_COLLATED_INITCAP 1420214u
/* As lower(), but any string type keeps its type and its trailing blanks. */
#define EX_FN_COLLATED_FOLD 1420215u
#define EX_FN_COLLATION_FOR 3162u /* the binder computes it */

/* The variant of a function on regular expressions for the collations that
 * know Unicode; NULL for any other function. */
const struct ex_func *ex_unicode_variant(const struct ex_func *f);

/* Closes the thread's collators. */
void ex_collations_fini(void);

#endif
