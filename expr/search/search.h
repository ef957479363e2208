/* Search queries in their compiled form, and BM25 ranking.
 *
 * The binder turns match(), match_phrase(), match_prefix() and search() into
 * skaidb.search_match(query, text...), and score() into
 * skaidb.search_score(query, text...). `query` is a bytea that names the
 * analyzers and, for a score, holds the statistics of the whole table. It is
 * followed by one argument for each of its fields. Format 1, in varints and
 * strings with a length (golden vectors in expr/t/search_test.c):
 *
 *   format (1) form index text
 *   n_fields { name analyzer column boost }
 *   n_leaves { field prefix (0, 1) term }
 *   n_nodes { op occur count operand }
 *   has_statistics (0, 1) [ { average of field } { weight of leaf } ]
 *
 * Averages and weights are little-endian IEEE 754 doubles.
 */
#ifndef EXPR_SEARCH_SEARCH_H
#define EXPR_SEARCH_SEARCH_H

#include "expr/expr.h"
#include "expr/inverted/terms.h"

#define EX_FN_SEARCH_COMPILE   1710001u
#define EX_FN_SEARCH_MATCH     1710002u
#define EX_FN_SEARCH_SCORE     1710003u
#define EX_FN_SEARCH_HIGHLIGHT 1710004u

#define EX_SEARCH_TEXT_MAX   16384u /* bytes of a query's text */
#define EX_SEARCH_FIELDS_MAX 32u
#define EX_SEARCH_LEAVES_MAX 512u
#define EX_SEARCH_NODES_MAX  1024u
#define EX_SEARCH_DEPTH_MAX  24u
#define EX_SEARCH_BOOST_UNIT 1000u
#define EX_SEARCH_BOOST_MAX  1000000000u

enum ex_search_form { /* numbers travel */
	EX_SEARCH_MATCH,
	EX_SEARCH_MATCH_PHRASE,
	EX_SEARCH_MATCH_PREFIX,
	EX_SEARCH_SYNTAX /* search() */
};

struct ex_analyzer;

struct ex_search_field {
	struct str name;
	const struct ex_analyzer *analyzer;
	uint32_t column; /* its position among the columns of the index */
	uint32_t boost;  /* in thousandths */
	uint64_t words;  /* statistics: the sum of its lengths over all rows */
	double average;  /* length; derived from the statistics */
};

/* A term, or the beginning of terms, in one field. Leaves are distinct. */
struct ex_search_leaf {
	uint32_t field;
	bool prefix;
	struct str term;
	uint64_t rows; /* statistics: rows that have it; 0 for a prefix */
	double weight; /* derived from the boost and the statistics */
};

enum ex_search_op {       /* numbers travel */
	EX_SEARCH_LEAF,   /* operand: the leaf */
	EX_SEARCH_PHRASE, /* `count` LEAF nodes of one field follow */
	EX_SEARCH_GROUP   /* `count` subtrees follow */
};

/* A group matches if all MUST members do and no MUST_NOT member does. Without
 * a MUST member, one of its SHOULD members, if it has any, must match too. An
 * empty group matches nothing. */
enum ex_search_occur { EX_SEARCH_SHOULD, EX_SEARCH_MUST, EX_SEARCH_MUST_NOT };

/* Nodes are stored parents first. */
struct ex_search_node {
	enum ex_search_op op;
	enum ex_search_occur occur;
	uint32_t count; /* LEAF in a phrase: its distance from the first word */
	uint32_t operand;
	uint32_t end; /* derived: the first node after its subtree */
};

struct ex_search {
	enum ex_search_form form;
	uint32_t index;  /* the search index that the fields are of; 0: none */
	struct str text; /* as the user wrote it */
	struct ex_search_field *fields;
	struct ex_search_leaf *leaves;
	struct ex_search_node *nodes; /* none: not compiled yet */
	uint32_t n_fields, n_leaves, n_nodes;
	bool has_phrases; /* so that index entries alone cannot decide it */
	bool has_statistics;
	uint64_t rows; /* statistics: of the table */
};

/* ---- indexes ---- */

/* Computes the terms of a value, in `a`. NULL, and a value that is not text,
 * has none. 0A000 for an analyzer that this build does not know. */
struct err *ex_search_terms(
    struct arena *a, struct str analyzer, struct val v, struct ex_terms *out);
/* Whether a search index accepts columns of this type. */
bool ex_search_is_text(uint32_t type);

/* ---- queries ---- */

/* Returns the name of the SQL function, such as "match_phrase". */
const char *ex_search_form_name(enum ex_search_form form);
/* Fills in the leaves and nodes of s, whose form, fields and text are set.
 * 42601 for bad syntax, 42703 for an unknown field, 54000 or 54001 beyond the
 * limits above. */
struct err *ex_search_compile(struct arena *a, struct ex_search *s);
struct str ex_search_encode(struct arena *a, const struct ex_search *s);
/* Safe on any bytes: 0A000 for an unknown format or analyzer, else 22P03. The
 * result points into `bytes`. */
struct err *ex_search_decode(
    struct arena *a, struct str bytes, struct ex_search **out);
/* Returns the compiled query of e if that is a call of `func` (MATCH or SCORE)
 * with a constant query, else NULL. Field i is e->args[1 + i]. */
const struct ex_search *ex_search_of_call(
    struct arena *a, const struct expr *e, uint32_t func);
/* Returns a condition on the entries of s->index that every match satisfies. */
struct ex_term_query ex_search_term_query(
    struct arena *a, const struct ex_search *s);
/* Whether x and y differ in their statistics at most. */
bool ex_search_same(const struct ex_search *x, const struct ex_search *y);

/* ---- ranking ---- */

/* Derives the averages and weights from the statistics. Only they are encoded.
 */
void ex_search_weigh(struct ex_search *s);

/* What one row has of a leaf. */
struct ex_search_hit {
	uint32_t count;  /* occurrences; 0: none. Of a prefix: 0 or more */
	uint32_t length; /* ex_terms.length of the field, if count > 0 */
};

/* Returns whether a row with these hits, one for each leaf, matches, and sets
 * *score to what skaidb.search_score gives for it, bit for bit. `phrases` says
 * for each PHRASE node whether the row has it; it may be NULL unless
 * s->has_phrases. */
bool ex_search_rank(const struct ex_search *s, const struct ex_search_hit *hits,
    const bool *phrases, double *score);

#endif
