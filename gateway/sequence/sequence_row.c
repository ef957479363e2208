#include "expr/table.h"
#include "gateway/sequence/sequence_int.h"

static const struct cl_column row_columns[] = {
    {.id = 1, .type = EX_INT8, .typmod = -1, .flags = CL_COL_NOT_NULL},
    {.id = 2, .type = EX_INT8, .typmod = -1},
    {.id = 3, .type = EX_BOOL, .typmod = -1}};
static const uint32_t row_key[] = {1};
const uint32_t gw_seq_columns[GW_SEQ_COLUMNS] = {1, 2, 3};

struct err *
gw_sequence_row(
    struct arena *a, const struct cl_sequence *q, struct gw_seq_row *out)
{
	struct val id = val_int(EX_INT8, q->id);
	struct buf key;

	*out = (struct gw_seq_row){.table = {.id = q->id,
				       .name = q->name,
				       .placement = CL_PLACEMENT_DEFAULT,
				       .n_columns = GW_SEQ_COLUMNS,
				       .columns = row_columns,
				       .n_pkey = 1,
				       .pkey = row_key,
				       .next_column = GW_SEQ_COLUMNS + 1}};
	buf_init(&key, a);
	TRY(ex_table_key(a, &out->table, &id, &key));
	out->key = buf_view(&key);
	return NULL;
}

void
gw_sequence_vals(const struct gw_seq_row *r, struct gw_seq_value v,
    struct val vals[GW_SEQ_COLUMNS])
{
	vals[0] = val_int(EX_INT8, r->table.id);
	vals[1] = val_int(EX_INT8, v.last);
	vals[2] = val_bool(v.called);
}

struct gw_seq_value
gw_sequence_value(const struct val vals[GW_SEQ_COLUMNS])
{
	return (struct gw_seq_value){vals[1].u.i, vals[2].u.b};
}
