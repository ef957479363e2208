/* Binds partitioned tables: their partitions, tableoid and the partition
 * constraint. The last two are calls that search for the row's partition. */
#include "cluster/oid.h"
#include "sql/partition/cache.h"
#include "sql/partition/tree.h"

struct sql_part_call {
	struct ex_func func;
	const struct sql_part_node *node;
	uint32_t partition; /* of a constraint: the id that is to be found */
	uint32_t width;     /* of the layout */
	bool *reads;        /* which of its columns are the arguments */
};

struct err *
sql_part_expand(struct sql_bind *b, struct sql_rel *r)
{
	const struct cl_table *t;

	if (r->kind != SQL_REL_TABLE ||
	    (!r->table->partitioning.strategy &&
		!cl_has_inheritors(b->env->catalog, r->table)))
		return NULL;
	/* Stored SQL may know the columns by former names. */
	t = cl_catalog_table(b->env->catalog, r->table->id);
	if (!t->partitioning.strategy) {
		t = sql_hierarchy_of(b->arena, t);
		r->table = sql_hierarchy_of(b->arena, r->table);
	}
	sql_note_read_table(b, r);
	return sql_part_cached(b->arena, b->env, t, &r->partitions);
}

static struct err *
run_call(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	const struct sql_part_call *call =
	    (const struct sql_part_call *)(const void *)ctx->call->u.func;
	struct val *row = NEW_N(ctx->arena, struct val, call->width);
	const struct sql_part_node *found;
	struct ex_ctx inner = *ctx;

	for (uint32_t i = call->width; i-- > 0;)
		if (call->reads[i])
			row[i] = args[--n];
	inner.row = row;
	inner.n_row = call->width;
	if (call->partition) {
		TRY(sql_part_child(&inner, call->node, &found));
		*out = val_bool(found && found->table->id == call->partition);
		return NULL;
	}
	TRY(sql_part_descend(&inner, call->node, &found));
	*out = val_int(EX_OID, cl_table_oid(found->table));
	return NULL;
}

static void
mark_keys(const struct sql_part_node *node, bool *reads)
{
	for (uint32_t i = 0; i < node->key.n; i++)
		sql_mark_columns(node->key.values[i], reads);
	for (uint32_t i = 0; i < node->n_children; i++)
		mark_keys(node->children[i], reads);
}

/* The function is stable, so that it is not sent to the nodes. */
static struct sql_part_call *
call_new(struct arena *a, const struct sql_part_node *node,
    const struct cl_table *layout, uint32_t partition)
{
	struct sql_part_call *call = NEW(a, struct sql_part_call);

	call->func =
	    (struct ex_func){.name = partition ? "in_partition" : "tableoid",
		.ret = partition ? EX_BOOL : EX_OID,
		.n_args = 1,
		.variadic = true,
		.args = {EX_ANY},
		.volatility = EX_STABLE,
		.fn = run_call,
		.wants_call = true};
	call->node = node;
	call->partition = partition;
	call->width = layout->n_columns;
	call->reads = NEW_N(a, bool, layout->n_columns);
	mark_keys(node, call->reads);
	return call;
}

struct err *
sql_part_tableoid(struct sql_bind *b, struct sql_query *q, struct sql_rel *r,
    struct expr **out)
{
	const struct cl_table *t =
	    cl_catalog_table(b->env->catalog, r->table->id);
	struct expr **args = NEW_N(b->arena, struct expr *, t->n_columns);
	struct sql_part_node *root;
	uint32_t n = 0;

	if (cl_is_hierarchy(r->table))
		return sql_unsupported_at(b->arena, 0,
		    "references to tableoid in policies of inheritance "
		    "parents");
	if (r->partitions) {
		root = arena_dup(b->arena, r->partitions, sizeof *root);
		r->partitions = root;
	} else {
		const struct sql_part_node *loaded;

		TRY(sql_part_load(b->arena, b->env, t, &loaded));
		root = arena_dup(b->arena, loaded, sizeof *root);
	}
	/* Two mentions must be equal expressions, for GROUP BY. */
	if (!root->tableoid)
		root->tableoid = call_new(b->arena, root, t, 0);
	for (uint32_t i = 0; i < t->n_columns; i++)
		for (uint32_t k = 0; k < r->n_cols; k++)
			if (root->tableoid->reads[i] &&
			    r->cols[k].id == t->columns[i].id)
				args[n++] = sql_rel_expr(b, q, r, k, 0);
	*out = ex_call(b->arena, &root->tableoid->func, args, n);
	return NULL;
}

struct err *
sql_part_constraint(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct expr **out)
{
	const struct cl_table *parent;

	*out = NULL;
	for (const struct cl_table *part = t;
	     (parent = sql_part_parent(env->catalog, part)); part = parent) {
		struct expr **args = NEW_N(a, struct expr *, t->n_columns);
		const struct sql_part_call *call;
		struct sql_part_node *level;
		uint32_t n = 0;

		TRY(sql_part_load_level(a, env, parent, t, part, &level));
		call = call_new(a, level, t, part->id);
		for (uint32_t i = 0; i < t->n_columns; i++)
			if (call->reads[i])
				args[n++] = ex_column(a, i, t->columns[i].type,
				    t->columns[i].typmod);
		*out = sql_both(a, ex_call(a, &call->func, args, n), *out);
	}
	return NULL;
}

bool
sql_part_is_interval(const struct expr *level)
{
	const struct sql_part_call *call =
	    (const struct sql_part_call *)(const void *)level->u.func;
	const struct sql_part_node *node = call->node;

	ASSERT(level->node == EX_CALL && level->u.func->fn == run_call);
	if (node->key.strategy != 'r' || node->key.n != 1 ||
	    !node->key.columns[0])
		return false;
	for (uint32_t i = 0; i < node->n_bounded; i++)
		if (node->children[i]->table->id == call->partition)
			return true;
	return false;
}
