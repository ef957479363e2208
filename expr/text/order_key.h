/* Order under a deterministic collation.
 *
 * The order key of a text is a value of the same type whose byte order is the
 * collation's order: the sort key with a character for each byte, the
 * character 1, and the text itself. So keys are equal only if the texts are,
 * and a text can be read back from its key. The key of an array or a record has
 * the keys of the texts in it. That of a jsonb orders its strings so too.
 *
 * The sort key is ICU's, or that of the built-in order (libc_order.h). Indexes
 * store keys (golden values in t/locale_test.c), and record the version of ICU
 * if they depend on it (expr/index_libraries.h). */
#ifndef EXPR_TEXT_ORDER_KEY_H
#define EXPR_TEXT_ORDER_KEY_H

#include "expr/func.h"

/* (value, locale, major version of ICU or 0 for the built-in order). A node
 * with another version raises 0A000, so that the gateway does its work. */
#define EX_FN_ORDER_KEY   1063000u
#define EX_FN_ORDER_VALUE 1063001u /* (key) */
/* The same for gateways alone, which need no feature level: (value, number or
 * locale) and (key). */
#define EX_FN_COLLATION_KEY   1420210u
#define EX_FN_COLLATION_VALUE 1420211u
/* (record, locale, layout), for gateways too. The other functions order the
 * names in a record by their bytes. A layout has one of these items for each
 * field, or for the elements of an array. */
#define EX_FN_KEY_WITH_NAMES 2080015u
#define EX_LAYOUT_OTHER      '-' /* it has no names */
#define EX_LAYOUT_BYTES      'b' /* a name in byte order */
#define EX_LAYOUT_LOCALE     'l' /* a name in the locale's order */
#define EX_LAYOUT_OPEN       '(' /* a record: its items follow, and then ... */
#define EX_LAYOUT_CLOSE      ')' /* ... this */

/* Returns the expression for the key of e. */
struct expr *ex_order_key_of(
    struct arena *a, struct expr *e, struct str locale);
/* If e is such an expression for this process's ICU, returns its operand and
 * sets *locale. Otherwise returns NULL. */
struct expr *ex_order_key_operand(const struct expr *e, struct str *locale);

/* Whether an index can hold the keys of this type. */
bool ex_order_key_suits(uint32_t type);
/* Makes the key of such a value. It is valid until the next call or yield. Only
 * a long text takes memory from `a`. It yields only for many combining marks,
 * or to await rules. Returns false if the value is too long for an index, or if
 * ICU rejects the locale. */
bool ex_index_order_key(
    struct arena *a, struct str locale, struct val v, struct val *out);
/* Finds bytes between which lie the keys of all texts with this prefix. `to` is
 * exclusive. Returns false if the prefix does not bound them. */
bool ex_order_key_range(struct arena *a, struct str locale, struct str prefix,
    struct str *from, struct str *to);
/* Removes the trailing blanks of a character(n), which no order counts. */
struct val ex_without_padding(struct val v);
/* Returns the text in a key. */
struct str ex_order_key_text(struct str key);

#endif
