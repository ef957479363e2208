/* What a gateway asks of an inverted index in SCAN_TERMS.
 *
 * Format 1 (golden vectors in expr/t/inverted_test.c), with varints:
 *
 *   format (1) kind (1) from_rows (1) query
 *   query:  op (1); for IS, PREFIX, NEAREST and regions: column, term with its
 *           length;
 *           for AND and OR: n { query }; for SOME: n least { query }
 *
 * A page of statistics has rows with an empty key. The value of each is a list
 * of varints, and the gateway adds the lists up. */
#ifndef EXPR_INVERTED_REQUEST_H
#define EXPR_INVERTED_REQUEST_H

#include "base/err.h"
#include "expr/inverted/terms.h"

/* A longer term is stored as its first EX_TERM_KEPT bytes and a hash. */
#define EX_TERM_BYTES_MAX 48u
#define EX_TERM_KEPT      40u

enum ex_term_request_kind { /* numbers travel */
	/* Rows that do not satisfy the query may be omitted. */
	EX_TERM_CANDIDATES = 1,
	/* The number of rows, then the sum of the lengths of each column. */
	EX_TERM_TOTALS = 2,
	/* The query is an OR of terms and prefixes: the rows that have each. */
	EX_TERM_ROWS = 3
};

struct ex_term_request {
	enum ex_term_request_kind kind;
	bool from_rows; /* the entries are not to be used */
	struct ex_term_query query;
};

/* Returns the AND or OR of n queries without its ANY and NONE parts. It keeps
 * and changes `args`. */
struct ex_term_query ex_term_combine(
    enum ex_term_op op, struct ex_term_query *args, uint32_t n);
/* Returns a query that holds if at least `least` of the n queries do. It keeps
 * and changes `args`, of which it may omit the last ones. */
struct ex_term_query ex_term_some(
    uint32_t least, struct ex_term_query *args, uint32_t n);
/* Returns a query within the limits of terms.h that follows from q. */
struct ex_term_query ex_term_limit(
    struct arena *a, const struct ex_term_query *q);
/* Returns *n such queries, of which a row that satisfies q satisfies one. They
 * keep the long ORs that ex_term_limit gives up. */
struct ex_term_query *ex_term_divide(
    struct arena *a, const struct ex_term_query *q, uint32_t *n);

/* The query must be within the limits. */
void ex_term_request_encode(struct buf *b, const struct ex_term_request *r);
/* Safe on any bytes: 0A000 for an unknown format, else 08P01. The result points
 * into them. */
struct err *ex_term_request_decode(
    struct arena *a, struct str bytes, struct ex_term_request *out);

/* Appends the bytes with which the keys of a term's postings begin; for
 * EX_TERM_PREFIX, those of all terms that have the prefix. They are the column,
 * the term with 0 and 1 escaped as 1 1 and 1 2, and for EX_TERM_IS a 0. */
void ex_term_key(struct buf *b, const struct ex_term_query *leaf);
/* Reads the rest of a term from such a key, and its final 0. */
struct str ex_term_unescape(struct cur *key, uint8_t room[EX_TERM_BYTES_MAX]);

#endif
