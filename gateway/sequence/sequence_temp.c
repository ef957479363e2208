/* Temporary sequences: their values are in the session's memory. */
#include "gateway/sequence/sequence_int.h"
#include "gateway/txn/temp.h"

/* The caller has found the sequence in the session's catalog. */
static const struct cl_sequence *
definition(struct gw_stmt *s, uint32_t id)
{
	const struct cl_sequence *q =
	    cl_catalog_sequence(gw_temp_newest(s), id);

	ASSERT(q && cl_id_is_temp(id));
	return q;
}

struct gw_seq_value
gw_sequence_temp_get(struct gw_stmt *s, uint32_t id)
{
	const struct gw_temp_value *v =
	    gw_temp_value(s->temp, definition(s, id));

	return (struct gw_seq_value){v->last, v->called};
}

void
gw_sequence_temp_set(struct gw_stmt *s, uint32_t id, struct gw_seq_value to)
{
	*gw_temp_value(s->temp, definition(s, id)) =
	    (struct gw_temp_value){to.last, to.called};
}

struct err *
gw_sequence_temp_draw(
    struct gw_stmt *s, struct arena *a, uint32_t id, struct gw_draw *out)
{
	const struct cl_sequence *q = definition(s, id);
	struct gw_seq_value v = gw_sequence_temp_get(s, id);

	if (!gw_sequence_take(q, &v, (uint64_t)q->cache, out))
		return gw_sequence_limit(a, q);
	gw_sequence_temp_set(s, id, v);
	return NULL;
}
