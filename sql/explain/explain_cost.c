#include "sql/explain/explain_cost.h"

#include <math.h>

#define ROW_COST 0.1 /* of a step that was not priced */
/* PostgreSQL charges this for a row of a sequential scan. Programs such as
 * postgres_fdw weigh the printed costs against their own. */
#define PRINTED_UNIT 0.01
#define PRINTED_MAX  1e18

static void
derive(struct sql_node *n)
{
	const struct sql_node *const inputs[] = {n->left, n->right};
	struct sql_node_estimate sum = {0}, *own = &n->estimate;

	for (int i = 0; i < 2; i++) {
		if (!inputs[i])
			continue;
		sum.total += inputs[i]->estimate.total;
		sum.rows += inputs[i]->estimate.rows;
		sum.width += inputs[i]->estimate.width;
	}
	if (!own->width)
		own->width = sum.width;
	if (n->left)
		own->startup = fmax(own->startup, n->left->estimate.startup);
	if (own->total > 0)
		return;
	if (!(own->rows > 0))
		own->rows = fmax(sum.rows, 1);
	own->total = fmax(sum.total + (n->title ? ROW_COST * sum.rows : 0), 1);
}

struct err *
sql_explain_estimate(struct arena *a, struct sql_node *plan)
{
	TRY(sql_check_stack(a, 0));
	for (struct sql_node *n = plan; n; n = n->sibling) {
		struct sql_node **chain;
		size_t length = 0;

		/* A chain of right children may list thousands of partitions,
		 * which is too deep for recursion. */
		for (struct sql_node *r = n; r; r = r->right)
			length++;
		chain = NEW_N(a, struct sql_node *, length);
		for (size_t i = 0; i < length; i++)
			chain[i] = i ? chain[i - 1]->right : n;
		while (length-- > 0) {
			struct sql_node *r = chain[length];

			TRY(sql_explain_estimate(a, r->left));
			if (r != n)
				TRY(sql_explain_estimate(a, r->sibling));
			derive(r);
		}
	}
	return NULL;
}

struct sql_node_estimate
sql_explain_costs(const struct sql_node *n)
{
	struct sql_node_estimate e = n->estimate;

	e.total = fmin(e.total * PRINTED_UNIT, PRINTED_MAX);
	e.startup = fmin(e.startup * PRINTED_UNIT, e.total);
	e.rows = fmin(fmax(round(e.rows), 1), PRINTED_MAX);
	return e;
}
