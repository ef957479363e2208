#include "expr/outcome_row.h"

#include "cluster/row.h"

static const struct cl_column columns[] = {
    {.id = 1, .type = EX_UUID, .typmod = -1, .flags = CL_COL_NOT_NULL},
    {.id = 2, .type = EX_BOOL, .typmod = -1}};
static const uint32_t key_columns[] = {1};

const struct cl_table ex_outcomes = {.id = CL_TABLE_OUTCOMES,
    .name = {"outcomes", 8},
    .placement = CL_PLACEMENT_DEFAULT,
    .n_columns = 2,
    .columns = columns,
    .n_pkey = 1,
    .pkey = key_columns,
    .next_column = 3};

struct err *
ex_outcome_key(struct arena *a, const uint8_t id[16], struct str *out)
{
	struct val v = val_str(EX_UUID, arena_str(a, str_of(id, 16)));
	struct buf b;

	buf_init(&b, a);
	TRY(ex_table_key(a, &ex_outcomes, &v, &b));
	*out = buf_view(&b);
	return NULL;
}

struct err *
ex_outcome_row(struct arena *a, const uint8_t id[16], struct val committed,
    struct buf *out)
{
	struct val vals[2] = {val_str(EX_UUID, str_of(id, 16)), committed};

	return ex_table_row(a, &ex_outcomes, vals, SIZE_MAX, out);
}

bool
ex_outcome_id(struct arena *a, struct str key, uint8_t id[16])
{
	struct buf row;
	struct val v;

	buf_init(&row, a);
	cl_row_begin(&row, 0);
	if (ex_table_read(
		a, &ex_outcomes, key, buf_view(&row), key_columns, 1, &v) ||
	    v.null || v.u.s.len != 16)
		return false;
	memcpy(id, v.u.s.p, 16);
	return true;
}
