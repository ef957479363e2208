/* Label paths (ltree), and the two kinds of pattern for them.
 *
 * A value of each type is its canonical text. The dot sorts before every
 * character of a label, so byte order is the depth-first order of the tree.
 * Stored bytes are not validated again, and all functions are safe on any. */
#ifndef EXPR_EXTENSION_LTREE_LTREE_H
#define EXPR_EXTENSION_LTREE_LTREE_H

#include "expr/extension/extension.h"
#include "expr/inverted/opclass.h"

#define LT_LEVELS_MAX 65535u

/* The labels point into the text of the path. */
struct lt_path {
	struct str *labels;
	uint32_t n;
};

/* A pattern for one label. */
struct lt_word {
	struct str text;
	bool by_parts; /* %: compares the parts between underscores */
	bool any_case; /* @ */
	bool prefix;   /* * */
};

/* An item of an lquery. Without words it matches any label. */
struct lt_level {
	struct lt_word *words;
	uint32_t n, cap;
	uint32_t low, high; /* the number of labels */
	bool negated, counted;
};

/* A node of an ltxtquery. Its last or only operand is the node before it. */
struct lt_node {
	char op; /* '!', '&' or '|'; 0 for a word */
	uint32_t left;
	struct lt_word word;
};

struct lt_pattern {
	struct lt_level *levels; /* of an lquery; or else: */
	struct lt_node *nodes;   /* in postfix order */
	uint32_t n, cap;
};

/* The id of a function that tests a path is LT_ID(test, form). */
enum lt_test {
	LT_ANCESTOR,
	LT_DESCENDANT,
	LT_LQUERY,
	LT_LQUERIES,
	LT_LTXTQUERY
};
enum lt_form { LT_PATH, LT_PATH_RIGHT, LT_ARRAY, LT_ARRAY_RIGHT, LT_FIRST };
#define LT_ID(test, form) (2030100u + 10u * (test) + (form))
#define LT_FN_EQUAL       2030150u

/* ---- ltree_text.c ---- */

extern const struct ex_funcs ex_ltree_types;
/* Parses an lquery or an ltxtquery. The result points into v. */
struct err *ex_ltree_parse(
    struct arena *a, struct val v, struct lt_pattern *out);

/* ---- ltree_match.c ---- */

extern const struct ex_funcs ex_ltree_tests;
struct lt_path ex_ltree_split(struct arena *a, struct str text);
/* Returns the elements of an array, or else v alone. Fails if the array has
 * NULLs or several dimensions. */
struct err *ex_ltree_values(
    struct arena *a, const struct val *v, const struct val **out, uint32_t *n);

/* ---- ltree_index.c ---- */

void ex_ltree_terms(struct ex_term_set *out, struct val v);
struct ex_term_query ex_ltree_query(
    struct arena *a, const struct ex_term_condition *c);

#endif
