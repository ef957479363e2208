/* The conversion of a row in a table rewrite, which gateways and nodes share
 * (doc/internals/table-rewrite.md).
 *
 * Format 1 (golden vector in expr/t/change_test.c), with varints for numbers,
 * and ex_encode with a length for expressions, where empty means none:
 *
 *   format (1) from to row_max
 *   n_columns { id type generated (1) expression } n_checks { expression } */
#ifndef EXPR_PUSHDOWN_CONVERSION_H
#define EXPR_PUSHDOWN_CONVERSION_H

#include "cluster/catalog.h"
#include "expr/expr.h"

struct ex_new_column {
	uint32_t id, type;
	uint32_t domain; /* to check the value against, or 0 */
	/* Reads the old row, or if `generated` these columns. NULL: the value
	 * stays, and is NULL for a column that the old table lacks. */
	const struct expr *e;
	bool generated;
};

struct ex_conversion {
	uint32_t from, to; /* ids of tables */
	uint64_t row_max;  /* of the stored row */
	/* The columns of `from`, and then added ones. None: no value changes.
	 */
	struct ex_new_column *columns;
	uint32_t n_columns;
	/* By check of `to`, over its row; NULL: it is not evaluated. */
	const struct expr **checks;
	uint32_t n_checks;
};

/* Returns false if a node could not compute the columns or checks. */
bool ex_conversion_encode(struct buf *b, const struct ex_conversion *c);
/* Safe on any bytes. Fails as ex_decode does. */
struct err *ex_conversion_decode(
    struct arena *a, struct str bytes, struct ex_conversion **out);

struct ex_converter {
	const struct ex_conversion *def;
	const struct cl_catalog *catalog;
	const struct ex_env *env;
	const struct cl_table *from, *to;
	uint32_t *reads, n_reads; /* the ids of the columns that it needs */
	bool adds_hidden_key;     /* the caller has to set that */
	uint32_t key_at[CL_KEY_COLUMNS_MAX]; /* positions in `to` */
	struct ex_index **indexes;           /* all of `to` */
	uint32_t n_indexes;

	uint32_t *origin; /* of each column of `to` */
};

/* The catalog has both tables. 08P01 if the conversion does not fit them. */
struct err *ex_converter_open(struct arena *a, const struct cl_catalog *c,
    const struct ex_env *env, const struct ex_conversion *def,
    struct ex_converter *out);

/* The three steps for a row, with results and errors in `a`. The first computes
 * the new values from the stored ones of c->reads. */
struct err *ex_convert_values(const struct ex_converter *c, struct arena *a,
    const struct val *stored, struct val **row);
/* Enforces NOT NULL and the checks. */
struct err *ex_convert_check(
    const struct ex_converter *c, struct arena *a, const struct val *row);
/* Makes the primary key and the row value, in which large values are whole. It
 * fails if the row has no key in an index. */
struct err *ex_convert_encode(const struct ex_converter *c, struct arena *a,
    const struct val *row, struct str *key, struct str *value);

/* Adds the names of the new table and its schema to an error. */
struct err *ex_converter_name_table(
    const struct ex_converter *c, struct arena *a, struct err *e);

#endif
