/* Checks the bound of a new partition against those of its siblings. */
#include "gateway/commands/partition/partition.h"
#include "sql/partition/show.h"

#define BAD_BOUND ERRCODE_INVALID_OBJECT_DEFINITION

struct candidate {
	struct arena *arena;
	const struct sql_env *env;
	const struct sql_part_node *parent;
	struct str name;
	const struct sql_for_values *written;
	const struct sql_part_bound *bound;
};

static struct err *
overlap(const struct candidate *c, uint32_t child, int position)
{
	return err_at(ERR(c->arena, BAD_BOUND,
			  "partition \"%.*s\" would overlap partition \"%.*s\"",
			  STR_FMT(c->name),
			  STR_FMT(c->parent->children[child]->table->name)),
	    position);
}

static struct err *
check_list(const struct candidate *c)
{
	for (uint32_t i = 0; i < c->bound->n; i++) {
		uint32_t child = sql_part_find(
		    c->arena, c->parent, &c->bound->from[i].order);

		if (child < c->parent->n_bounded)
			return overlap(
			    c, child, c->written->in.items[i]->position);
	}
	return NULL;
}

static struct err *
check_range(const struct candidate *c)
{
	const struct sql_part_bound *b = c->bound;
	int from = c->written->from.items[0]->position;

	if (sql_part_compare_ends(b->from, b->to, b->n) >= 0)
		return err_at(
		    err_detail(ERR(c->arena, BAD_BOUND,
				   "empty range bound specified for partition "
				   "\"%.*s\"",
				   STR_FMT(c->name)),
			"Specified lower bound %s is greater than or equal to "
			"upper bound %s.",
			sql_part_datums_text(c->arena, c->env, b->from, b->n),
			sql_part_datums_text(c->arena, c->env, b->to, b->n)),
		    from);
	for (uint32_t i = 0; i < c->parent->n_bounded; i++) {
		const struct sql_part_bound *o = &c->parent->children[i]->bound;

		if (sql_part_compare_ends(b->from, o->to, b->n) < 0 &&
		    sql_part_compare_ends(o->from, b->to, b->n) < 0)
			return overlap(c, i,
			    sql_part_compare_ends(b->from, o->from, b->n) < 0
				? c->written->to.items[0]->position
				: from);
	}
	return NULL;
}

static struct err *
check_hash(const struct candidate *c)
{
	const struct sql_part_bound *b = c->bound;

	for (uint32_t i = 0; i < c->parent->n_bounded; i++) {
		const struct sql_part_node *o = c->parent->children[i];
		bool larger = b->modulus > o->bound.modulus;

		if (larger ? b->modulus % o->bound.modulus
			   : o->bound.modulus % b->modulus)
			return err_detail(
			    ERR(c->arena, BAD_BOUND,
				"every hash partition modulus must be a factor "
				"of the next larger modulus"),
			    "The new modulus %u is not %s %u, the modulus of "
			    "existing partition \"%.*s\".",
			    b->modulus, larger ? "divisible by" : "a factor of",
			    o->bound.modulus, STR_FMT(o->table->name));
	}
	for (uint32_t i = 0; i < c->parent->n_bounded; i++) {
		const struct sql_part_bound *o = &c->parent->children[i]->bound;
		uint32_t least =
		    b->modulus < o->modulus ? b->modulus : o->modulus;

		if (b->remainder % least == o->remainder % least)
			return overlap(c, i, c->written->position);
	}
	return NULL;
}

struct err *
gw_partition_check_bound(struct arena *a, const struct sql_env *env,
    const struct sql_part_node *parent, struct str name,
    const struct sql_for_values *written, const struct sql_part_bound *bound)
{
	const struct candidate c = {a, env, parent, name, written, bound};

	if (bound->strategy == 'l')
		return check_list(&c);
	if (bound->strategy)
		return bound->strategy == 'r' ? check_range(&c)
					      : check_hash(&c);
	if (parent->n_bounded == parent->n_children)
		return NULL;
	return err_at(
	    ERR(a, BAD_BOUND,
		"partition \"%.*s\" conflicts with existing default partition "
		"\"%.*s\"",
		STR_FMT(name),
		STR_FMT(parent->children[parent->n_bounded]->table->name)),
	    written->position);
}

bool
gw_partition_bounds_overlap(const struct sql_part_node *node)
{
	for (uint32_t i = 1; i < node->n_values; i++)
		if (node->values[i].child != node->values[i - 1].child &&
		    !sql_part_compare(
			node->values[i].order, node->values[i - 1].order))
			return true;
	for (uint32_t i = 0; node->key.strategy == 'r' && i < node->n_bounded;
	     i++) {
		const struct sql_part_bound *b = &node->children[i]->bound;

		if (sql_part_compare_ends(b->from, b->to, b->n) >= 0 ||
		    (i && sql_part_compare_ends(node->children[i - 1]->bound.to,
			      b->from, b->n) > 0))
			return true;
	}
	return false;
}
