/* A statement that rules have rewritten into several, or into none
 * (doc/internals/rules.md). Each of them is prepared by itself. They run in one
 * portal, with one snapshot, and each sees the writes of those before it. */
#ifndef SQL_PRODUCTS_H
#define SQL_PRODUCTS_H

#include "sql/bind/modify/rule.h"

struct sql_exec;
struct sql_node;

struct sql_prepared_products {
	struct sql_prepared *items;
	uint32_t n;
	/* The products that give the command tag's count, and the result rows.
	 * Each may be NULL. */
	const struct sql_prepared *counted, *shown;
};

/* Describes p, whose parameters are settled, as the whole of `prepared`, which
 * has an item for each product. `target` is the need of the named relation,
 * or NULL for a system view. */
void sql_combine_products(struct arena *a, const struct sql_env *env,
    const struct sql_products *all, struct sql_prepared *prepared,
    const struct sql_need *target, struct sql_prepared *p);
/* The root of such a statement. It runs all products at the first pull. */
struct sql_node *sql_products_node(
    struct sql_exec *x, const struct sql_prepared *p);

#endif
