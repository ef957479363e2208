/* Part of pgparse.c: the clauses of declarative partitioning. */

static struct sql_partition_by *
partition_by(struct conv *c, const PartitionSpec *q)
{
	struct sql_partition_by *s = NEW(c->arena, struct sql_partition_by);
	const ListCell *lc;

	s->strategy = q->strategy == PARTITION_STRATEGY_LIST    ? "list"
		      : q->strategy == PARTITION_STRATEGY_RANGE ? "range"
								: "hash";
	s->elements = NEW_N(c->arena, struct sql_index_elem,
	    (size_t)list_length(q->partParams));
	foreach(lc, q->partParams)
	{
		const PartitionElem *from = lfirst_node(PartitionElem, lc);
		struct sql_index_elem *e = &s->elements[s->n++];

		e->column = dup(c, from->name);
		e->position = at(c, from->location);
		defer_expr(c, from->expr, &e->expr);
		if (from->collation)
			e->collation = name_ptr(c, from->collation, -1);
		if (from->opclass)
			e->opclass = name_ptr(c, from->opclass, -1);
	}
	return s;
}

static struct sql_partition_of *
partition_of(struct conv *c, const RangeVar *table, const PartitionBoundSpec *q)
{
	struct sql_partition_of *s = NEW(c->arena, struct sql_partition_of);

	s->table = relation(c, table);
	if (!q)
		return s;
	s->values.strategy = q->is_default ? 0 : q->strategy;
	s->values.position = at(c, q->location);
	s->values.in = exprs(c, q->listdatums);
	s->values.from = exprs(c, q->lowerdatums);
	s->values.to = exprs(c, q->upperdatums);
	s->values.modulus = q->modulus;
	s->values.remainder = q->remainder;
	return s;
}

static struct sql_partition_of *
partition_cmd(struct conv *c, const AlterTableCmd *cmd)
{
	const PartitionCmd *q = castNode(PartitionCmd, cmd->def);
	struct sql_partition_of *s = partition_of(c, q->name, q->bound);

	s->concurrently = q->concurrent;
	s->finalize = cmd->subtype == AT_DetachPartitionFinalize;
	return s;
}

/* Which of the relations are written with ONLY. */
static const bool *
only_flags(struct conv *c, const List *relations)
{
	bool *only = NEW_N(c->arena, bool, (size_t)list_length(relations) + 1);
	const ListCell *lc;
	size_t i = 0;

	foreach(lc, relations) only[i++] = !lfirst_node(RangeVar, lc)->inh;
	return only;
}
