/* A foreign key finds parents by the collation of the index that it refers to.
 * Under a nondeterministic one, its keys hold equality keys instead of values.
 */
#ifndef SQL_CONSTRAINT_FOREIGN_LOCALE_H
#define SQL_CONSTRAINT_FOREIGN_LOCALE_H

#include "sql/constraint/foreign.h"

/* The locale by which a pair of columns is compared; empty: by its bytes. */
static inline struct str
sql_foreign_locale(const struct sql_foreign *k, uint32_t pair)
{
	const struct cl_index *x =
	    k->by_value || k->f->period ? NULL : k->key->index;

	for (uint32_t i = 0; x && i < k->key->n_pkey; i++)
		if (k->pair[i] == pair)
			return x->columns[k->key->pkey[i] - 1].locale;
	return STR_NONE;
}

/* The same for finding children. */
static inline struct str
sql_children_locale(const struct sql_foreign *k, uint32_t pair)
{
	return k->loose && pair < k->f->n_columns ? k->loose[pair]
						  : sql_foreign_locale(k, pair);
}

static inline bool
sql_foreign_has_locale(const struct sql_foreign *k)
{
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		if (sql_foreign_locale(k, i).len)
			return true;
	return false;
}

#endif
