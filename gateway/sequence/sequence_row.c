#include "expr/table.h"
#include "gateway/sequence/sequence_int.h"

struct err *
gw_sequence_row(
    struct arena *a, const struct cl_sequence *q, struct gw_seq_row *out)
{
	struct val id = val_int(EX_INT8, q->id);
	struct buf key;

	*out = (struct gw_seq_row){.table = ex_seq_table(q)};
	buf_init(&key, a);
	TRY(ex_table_key(a, &out->table, &id, &key));
	out->key = buf_view(&key);
	return NULL;
}

void
gw_sequence_vals(const struct gw_seq_row *r, struct gw_seq_value v,
    struct val vals[EX_SEQ_COLUMNS])
{
	ex_seq_vals(r->table.id, (struct ex_seq_state){v.last, v.called}, vals);
}

struct gw_seq_value
gw_sequence_value(const struct val vals[EX_SEQ_COLUMNS])
{
	struct ex_seq_state s = ex_seq_state_of(vals);

	return (struct gw_seq_value){s.last, s.called};
}
