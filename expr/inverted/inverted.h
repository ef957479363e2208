/* Inverted indexes: the postings of a row, and the term query of a condition
 * (doc/internals/indexes.md). */
#ifndef EXPR_INVERTED_INVERTED_H
#define EXPR_INVERTED_INVERTED_H

#include "expr/index.h"
#include "expr/inverted/terms.h"

/* A row with more terms has only the posting EX_POSTING_ALWAYS, which makes it
 * a candidate of every query. This bounds the engine transaction of a write. */
#define EX_POSTINGS_MAX   100000u
#define EX_POSTING_ALWAYS 0xfcu

struct ex_posting {
	/* order_str compares the first field. */
	struct str key; /* as ex_term_key makes it */
	/* Of the term and its column; 0 unless it is a search index. */
	uint32_t count, length;
	struct str code; /* of a vector index (extension/vector/code.h) */
};

struct ex_postings {
	struct ex_posting *list; /* in the order of their keys */
	uint32_t n;
	bool in; /* the index has the row, even if that has no terms */
	uint32_t lengths[CL_INDEX_COLUMNS_MAX];
};

/* Whether the index keeps counts and lengths for ranking. */
static inline bool
ex_index_is_search(const struct cl_index *x)
{
	return str_eq(x->method, STR("search"));
}

/* Computes a row's postings from the values of ex_index_inputs, in `a`. Fails
 * as an expression or the predicate does, unless ex_gist_tolerates that. */
struct err *ex_postings_of(struct arena *a, const struct ex_index *x,
    const struct val *inputs, struct ex_postings *out);
/* Gives a row without postings the single posting EX_POSTING_ALWAYS. */
void ex_postings_always(struct arena *a, struct ex_postings *out);
/* Adds the row to the counts of a request for statistics (request.h). */
struct ex_term_request;
void ex_postings_tally(struct arena *scratch, const struct ex_postings *row,
    const struct ex_term_request *r, uint64_t *counts, uint32_t n_counts);

/* Makes a gin index inverted if all its columns have terms, and records this
 * build's libraries in an inverted index whose terms may depend on them. For an
 * index without entries, from CL_FEATURE_INVERTED_INDEXES on. */
void ex_inverted_define(
    struct arena *a, const struct cl_table *t, struct cl_index *x);
/* Whether this build makes the same terms as the one that defined the index. */
bool ex_inverted_is_current(struct arena *scratch, const struct cl_index *x);

/* Returns the query that every row satisfies for which the condition is true.
 * It may exceed the limits of terms.h. columns[i] is column i of the index over
 * the condition's row, or NULL. */
struct ex_term_query ex_inverted_query(struct arena *a,
    const struct cl_index *index, const struct expr *const *columns,
    const struct expr *condition);
/* Returns the compiled query of e if that calls `func` (expr/search/search.h)
 * on columns of the index, else NULL. */
const struct ex_search *ex_inverted_search(struct arena *a,
    const struct cl_index *index, const struct expr *const *columns,
    const struct expr *e, uint32_t func);

#endif
