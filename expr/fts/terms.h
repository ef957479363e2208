/* tsvector and tsquery as an inverted index sees them. */
#ifndef EXPR_FTS_TERMS_H
#define EXPR_FTS_TERMS_H

#include "expr/inverted/terms.h"
#include "expr/val.h"

/* The functions of the operator @@. */
#define EX_FN_TS_MATCH_VQ 3634u /* tsvector @@ tsquery */
#define EX_FN_TS_MATCH_QV 3635u /* tsquery @@ tsvector */

/* The lexemes of a tsvector that is not NULL. They point into its bytes. */
struct ex_terms ex_tsvector_terms(struct arena *a, struct val vector);

/* A condition on index column `column` that every tsvector satisfies which
 * matches the tsquery (not NULL). It is within the limits of a term query, and
 * its terms point into the query's bytes. */
struct ex_term_query ex_tsquery_terms(
    struct arena *a, struct val query, uint32_t column);

#endif
