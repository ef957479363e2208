/* Finds the leaves and phrases of a query in the text of one row. */
#ifndef EXPR_SEARCH_SEARCH_ROW_H
#define EXPR_SEARCH_SEARCH_ROW_H

#include "expr/search/analyzer.h"
#include "expr/search/search.h"

/* A query that is ready for any number of rows. */
struct ex_matcher {
	const struct ex_search *query;
	/* Chains of leaves by their first byte: 1 + index, or 0 at the end. */
	uint16_t first[256], *next;
	struct ex_sieve sieve;
};

struct ex_occurrence {
	/* order_u32 compares the first field. */
	uint32_t position, start, end; /* as in struct ex_token */
};

/* The occurrences of one leaf, in order. */
struct ex_occurrences {
	struct ex_occurrence *list;
	uint32_t n, cap;
};

struct ex_matching {
	const struct ex_ctx *ctx;
	const struct ex_matcher *matcher;
	struct ex_search_hit *hits;         /* by leaf */
	struct ex_occurrences *occurrences; /* by leaf; NULL: not kept */
	struct ex_work work;
};

/* Decodes a compiled query. The matcher lives in `a` and points into `bytes`.
 */
struct err *ex_matcher_open(
    struct arena *a, struct str bytes, struct ex_matcher **out);
/* Starts on a row. Occurrences are kept if asked for, or if phrases need them.
 */
struct ex_matching ex_matching_begin(
    const struct ex_ctx *ctx, const struct ex_matcher *m, bool occurrences);
/* Notes the leaves in the value of a field. 42804 unless it is NULL or text. */
struct err *ex_matching_read(
    struct ex_matching *m, uint32_t field, struct val v);
/* Advances *i, an index into the occurrences of the first word of the phrase at
 * `node`, to where the phrase begins next. Sets *found accordingly. */
struct err *ex_matching_phrase(
    struct ex_matching *m, uint32_t node, uint32_t *i, bool *found);
/* Returns the occurrence at that position, or NULL. */
const struct ex_occurrence *ex_occurrence_at(
    const struct ex_occurrences *o, uint32_t position);

/* A part of the text that highlight() marks. */
struct ex_mark {
	uint32_t start, end; /* bytes */
	uint32_t kind;       /* the same for marks of the same term */
};

struct ex_marks {
	struct ex_mark *list;
	uint32_t n, cap;
};

struct ex_snippet_style {
	uint32_t length; /* in characters of the text; at least 1 */
	struct str open, close;
};

/* Adds the words of a field that the query asks for. */
struct err *ex_marks_add(const struct ex_ctx *ctx, const struct ex_matcher *m,
    uint32_t field, struct val text, struct ex_marks *marks);
/* Cuts out the passage with the best marks, escapes it for HTML and adds the
 * tags. It reorders the marks. */
struct err *ex_snippet(const struct ex_ctx *ctx, struct str text,
    struct ex_marks *marks, const struct ex_snippet_style *style,
    struct str *out);

#endif
