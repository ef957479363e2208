/* hstore: a map from text to text or NULL. The pairs are sorted by the length
 * of their keys, and then by the keys' bytes.
 *
 * A value is one byte string, which is also its row form and the body of its
 * key. Format 1 (golden vectors in expr/t/extension_test.c):
 *
 *   format (1)  all keys and values in turn  0 (1)  number of pairs (4)
 *   for each key and each value: 2 * the offset of its end, + 1 if NULL (4)
 *
 * Numbers are big-endian. Thus the order of the bytes is PostgreSQL's order of
 * the values, and a key is found by binary search. */
#ifndef EXPR_EXTENSION_HSTORE_HSTORE_H
#define EXPR_EXTENSION_HSTORE_HSTORE_H

#include "expr/extension/extension.h"
#include "expr/inverted/opclass.h"

struct hs_pair {
	struct str key;
	struct val value; /* text */
};

/* ---- hstore_value.c ---- */

/* A value being read. Its pairs point into the value's bytes. */
struct hs_map {
	uint32_t n;
	struct str text, ends;
};
struct hs_map ex_hstore_open(struct val v);
struct hs_pair ex_hstore_at(const struct hs_map *m, uint32_t i);
/* Leaves *value as it is if the key is missing. */
bool ex_hstore_find(const struct hs_map *m, struct str key, struct val *value);
bool ex_hstore_is_valid(struct str bytes);

/* A value being built. Start with only the arena set. The texts are not copied
 * before ex_hstore_finish. Of pairs with the same key, the first one stays. */
struct hs_builder {
	struct arena *arena;
	struct hs_pair *pairs;
	uint32_t n, cap;
};
void ex_hstore_add(struct hs_builder *b, struct str key, struct val value);
void ex_hstore_add_all(struct hs_builder *b, struct val v);
/* 54000 if the value would be too large. */
struct err *ex_hstore_finish(struct hs_builder *b, struct val *out);
/* Returns the error for a NULL key. */
struct err *ex_hstore_null_key(struct arena *a);

/* ---- hstore_index.c ---- */

enum {
	HS_FN_EXISTS = 2021010,
	HS_FN_EXISTS_ANY = 2021011,
	HS_FN_EXISTS_ALL = 2021012,
	HS_FN_CONTAINS = 2021013,
	HS_FN_CONTAINED = 2021014
};
void ex_hstore_terms(struct ex_term_set *out, struct val v);
struct ex_term_query ex_hstore_query(
    struct arena *a, const struct ex_term_condition *c);

extern const struct ex_type ex_type_def_hstore;
extern const struct ex_funcs ex_funcs_hstore_convert;

#endif
