#include "expr/seq_row.h"

#include "expr/type.h"

int64_t
ex_seq_step(const struct cl_sequence *q, int64_t v, uint64_t n)
{
	return (int64_t)((uint64_t)v + n * (uint64_t)q->increment);
}

uint64_t
ex_seq_steps_left(const struct cl_sequence *q, int64_t v)
{
	if (q->increment > 0)
		return v >= q->max ? 0
				   : ((uint64_t)q->max - (uint64_t)v) /
					 (uint64_t)q->increment;
	return v <= q->min ? 0
			   : ((uint64_t)v - (uint64_t)q->min) /
				 (0 - (uint64_t)q->increment);
}

uint64_t
ex_seq_take(const struct cl_sequence *q, struct ex_seq_state *s, uint64_t want,
    int64_t *first)
{
	uint64_t more;

	ASSERT(want > 0);
	*first = s->last;
	if (s->called) {
		if (ex_seq_steps_left(q, s->last))
			*first = ex_seq_step(q, s->last, 1);
		else if (q->cycle)
			*first = q->increment > 0 ? q->min : q->max;
		else
			return 0;
	}
	more = ex_seq_steps_left(q, *first);
	if (more > want - 1)
		more = want - 1;
	*s = (struct ex_seq_state){ex_seq_step(q, *first, more), true};
	return more + 1;
}

static const struct cl_column row_columns[] = {
    {.id = 1, .type = EX_INT8, .typmod = -1, .flags = CL_COL_NOT_NULL},
    {.id = 2, .type = EX_INT8, .typmod = -1},
    {.id = 3, .type = EX_BOOL, .typmod = -1}};
static const uint32_t row_key[] = {1};
const uint32_t ex_seq_columns[EX_SEQ_COLUMNS] = {1, 2, 3};

struct cl_table
ex_seq_table(const struct cl_sequence *q)
{
	return (struct cl_table){.id = q->id,
	    .name = q->name,
	    .placement = CL_PLACEMENT_DEFAULT,
	    .n_columns = EX_SEQ_COLUMNS,
	    .columns = row_columns,
	    .n_pkey = 1,
	    .pkey = row_key,
	    .next_column = EX_SEQ_COLUMNS + 1};
}

void
ex_seq_vals(uint32_t id, struct ex_seq_state s, struct val vals[EX_SEQ_COLUMNS])
{
	vals[0] = val_int(EX_INT8, id);
	vals[1] = val_int(EX_INT8, s.last);
	vals[2] = val_bool(s.called);
}

struct ex_seq_state
ex_seq_state_of(const struct val vals[EX_SEQ_COLUMNS])
{
	return (struct ex_seq_state){vals[1].u.i, vals[2].u.b};
}
