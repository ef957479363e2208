#include "gateway/txn/truncated.h"

#include "base/mutate.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/lock/uses.h"
#include "gateway/txn/reads_schema.h"

/* Returns the generation that the transaction read first. */
static uint32_t
first_generation(struct gw_overlay *o, const struct cl_table *t)
{
	struct gw_tables_read *read = gw_overlay_tables_read(o);
	struct gw_table_read now = {cl_table_oid(t), cl_table_generation(t)};

	for (uint32_t i = read->n; i-- > 0;)
		if (read->items[i].oid == now.oid)
			return read->items[i].generation;
	read->items = arena_more(
	    gw_overlay_arena(o), read->items, read->n, &read->cap, sizeof now);
	read->items[read->n++] = now;
	return now.generation;
}

struct err *
gw_truncated_check(const struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, const struct cl_table *t)
{
	if (s->snapshot && (s->snapshot->lasting || s->snapshot->past))
		return NULL;
	if (t->index)
		t = cl_catalog_table(s->catalog, t->index->table);
	/* REFRESH replaces the rows of a materialized view in one step. An
	 * older generation is that of an open cursor. No other session can
	 * truncate a temporary table. */
	if (!t || t->query || cl_id_is_temp(t->id) ||
	    first_generation(o, t) >= cl_table_generation(t) ||
	    gw_is_own_change(s, a, t->id) ||
	    gw_uses_overtaken(s, cl_table_oid(t)) ||
	    !gw_has_level(s, CL_FEATURE_CATALOG_FRESHNESS) ||
	    mutate("truncation_unnoticed"))
		return NULL;
	return err_hint(ERR(a, ERRCODE_SERIALIZATION_FAILURE,
			    "table \"%.*s\" was truncated or rewritten after "
			    "the transaction read it",
			    STR_FMT(t->name)),
	    "Retry the transaction. LOCK TABLE makes TRUNCATE wait.");
}
