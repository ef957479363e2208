/* Items: values of any type inside an array, a record or a range.
 *
 *   item   varint 0 for NULL; else varint (length + 1) and the row form
 *
 * The container knows the item's type.  The row form of a type that is not
 * `by_value` must be the bytes of u.s, so that reading allocates nothing. */
#ifndef EXPR_ARRAY_ITEM_H
#define EXPR_ARRAY_ITEM_H

#include "expr/type.h"

/* How deep arrays and records may nest. */
#define EX_NESTING_MAX 24

void ex_item_put(struct buf *b, struct val v);
/* Reads an item that is known to be well-formed; *v points into the bytes. */
void ex_item_get(struct cur *c, uint32_t type, struct val *v);
void ex_item_skip(struct cur *c);
/* Reads an item from untrusted bytes; false if it is malformed. */
bool ex_item_check(
    struct cur *c, struct arena *a, uint32_t type, struct val *v);

/* How many levels of arrays and records v consists of; 0 for other values. */
uint8_t ex_item_depth(struct val v);
/* Refuses a container of this size and depth: 54001 if it nests too deeply,
 * 54000 if it or its text form would be too large. */
struct err *ex_item_room(struct arena *a, size_t size, unsigned depth);

/* The same limits, without the error. */
bool ex_item_fits(size_t size, unsigned depth);

/* Whether an item's text is empty or has a comma, quote, backslash, white space
 * or one of the container's two brackets. */
bool ex_item_needs_quotes(struct str text, const char brackets[2]);
/* Puts b's bytes from offset `at` on in double quotes. A quote inside is
 * doubled if `doubled`, else it gets a backslash, as a backslash does. */
void ex_item_quote(struct buf *b, size_t at, bool doubled);

/* A total order on values of one type, with NULL last. A type that has no SQL
 * order is ordered by its bytes. */
int ex_item_cmp(struct val x, struct val y);
/* ex_item_cmp as a comparator for sorting an array of values. */
int ex_item_order(const void *x, const void *y);
/* The ascending key that sorts as ex_item_cmp does, and its reader. */
void ex_item_key_put(struct buf *b, struct val v);
bool ex_item_key_get(
    struct cur *c, struct arena *a, uint32_t type, struct val *v);
/* A number inside such a key. */
void ex_item_key_number(struct buf *b, int64_t v);
bool ex_item_key_read_number(struct cur *c, int64_t *v);
/* Ends a list of item keys and sorts before any of them. */
#define EX_ITEM_KEY_END 0x01

/* The binary wire form of an item: a 32-bit length (-1 for NULL) and bytes. */
void ex_item_send(struct buf *b, struct val v);
struct err *ex_item_recv(struct arena *a, struct cur *c, uint32_t type,
    int32_t typmod, struct val *out);
/* 42804 if the type that a client sent is not the expected one. `column` is the
 * number of a record's field, or 0 for an array's elements. As in PostgreSQL,
 * only built-in types are compared, since other OIDs vary between databases. */
struct err *ex_item_recv_type(
    struct arena *a, uint32_t given, uint32_t expected, uint32_t column);

/* The entry of a type named in untrusted bytes; NULL if no value has it. */
const struct ex_type *ex_item_type(uint64_t oid);

#endif
