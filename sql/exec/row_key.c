#include "sql/exec/row_key.h"

#include "expr/record/layout.h"
#include "expr/scalar/tid.h"

struct long_key {
	struct buf *to;
	struct cl_key_order order;
	const struct val *v;
};

static struct err *
put_long_key(void *arg)
{
	const struct long_key *k = arg;

	guard_poll();
	ex_key_put(k->to, CL_TAG_NONE, k->order, *k->v);
	return NULL;
}

static struct err *
put_outdated_key(void *arg)
{
	const struct long_key *k = arg;
	struct arena *a = guard_arena("key");
	struct val v = *k->v;
	struct err *e = ex_blank_dropped(a, &v);

	if (e)
		e = err_copy(k->to->arena, e);
	else
		ex_key_put(k->to, CL_TAG_NONE, k->order, v);
	arena_free(a);
	return e;
}

struct err *
sql_key_put(struct buf *b, struct cl_key_order order, const struct val *v)
{
	if (ex_may_hold_records(v->type) && ex_keys_are_outdated())
		return guard_run_ambient(b->arena, put_outdated_key,
		    &(struct long_key){b, order, v});
	if (sql_row_bytes(v, 1))
		return guard_run_ambient(
		    b->arena, put_long_key, &(struct long_key){b, order, v});
	ex_key_put(b, CL_TAG_NONE, order, *v);
	return NULL;
}

/* All integer widths have one form, so that joins may mix them. */
struct err *
sql_hash_key(struct buf *b, const struct val *vals, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		if (vals[i].type == EX_TID && !vals[i].null)
			TRY(ex_tid_check_known(b->arena, vals[i]));
		TRY(sql_key_put(b, CL_KEY_ASC, &vals[i]));
	}
	return NULL;
}
