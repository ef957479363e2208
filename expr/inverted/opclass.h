/* The operator classes of extensions. A class lets an index method accept a
 * type. For an inverted index, it also defines the terms of a value and the
 * term query of a condition. */
#ifndef EXPR_INVERTED_OPCLASS_H
#define EXPR_INVERTED_OPCLASS_H

#include "expr/expr.h"
#include "expr/inverted/term_set.h"

enum ex_index_method { /* OIDs in pg_am */
	EX_BTREE = 403,
	EX_HASH = 405,
	EX_GIST = 783,
	EX_GIN = 2742,
	EX_BRIN = 3580,
	EX_SPGIST = 4000,
	EX_HNSW = 9001,
	EX_IVFFLAT = 9002
};

/* A Boolean call on an indexed column. All other arguments are constants that
 * are not NULL. */
struct ex_term_condition {
	const struct expr *call;
	uint32_t side;    /* the column is argument 0 or 1 */
	struct val value; /* the other one of these two arguments */
	uint32_t column;  /* its position in the index */
};

struct ex_opclass {
	uint32_t oid;     /* also that of its family */
	const char *name; /* stored in the catalog; unique for the method */
	enum ex_index_method method;
	uint32_t type;
	bool is_default;
	/* It takes the option siglen, which must be a multiple of this. The
	 * option has no effect, because there are no signatures. */
	uint8_t siglen;
	bool uses_icu; /* its terms depend on the version of ICU */
	/* Adds the terms of a value that is not NULL. A gin or gist class
	 * without this function is scalar: the only term is the value's key. */
	void (*terms)(struct ex_term_set *out, struct val v);
	/* Returns a query that every value satisfies for which the call is
	 * true; EX_TERM_ANY for a function that the class does not know. */
	struct ex_term_query (*query)(
	    struct arena *a, const struct ex_term_condition *c);
};

/* Returns the class of an index's column if that has a `terms` function. */
struct cl_index;
const struct ex_opclass *ex_opclass_of(
    const struct cl_index *x, uint32_t column);
/* Whether any column of the index has such a class. */
bool ex_index_has_opclass(const struct cl_index *x);

#endif
