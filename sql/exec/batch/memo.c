#include "sql/exec/batch/memo.h"

#include "sql/exec/batch/batch_int.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/methods.h"

struct generation {
	struct arena *arena; /* NULL: it is empty */
	struct map *results;
};

struct sql_memo {
	struct sql_exec *home;
	struct generation young, old;
	size_t bytes_max; /* of a generation */
	uint64_t batch;   /* whose trials used it last */
	bool enabled;
};

struct sql_memo *
sql_memo_new(struct sql_exec *home)
{
	struct sql_memo *m = NEW(home->arena, struct sql_memo);

	m->home = home;
	m->bytes_max = sql_batch_memory(home);
	m->enabled = !(home->env->disabled & SQL_METHOD_MEMOIZE);
	return m;
}

struct str
sql_memo_key(struct arena *a, const struct val *vals, uint32_t n)
{
	struct buf key;

	buf_init(&key, a);
	buf_u8(&key, 0);
	sql_row_pack(&key, vals, n);
	return buf_view(&key);
}

static void
age_beyond(struct sql_memo *m, size_t bytes)
{
	if (!m->young.arena || arena_bytes(m->young.arena) <= bytes)
		return;
	arena_free(m->old.arena);
	m->old = m->young;
	m->young = (struct generation){0};
}

static const struct val *
find(const struct generation *g, struct str key)
{
	return g->arena ? map_get(g->results, key) : NULL;
}

const struct val *
sql_memo_get(struct sql_memo *m, const struct sql_exec *x, struct str key)
{
	const struct val *v;

	if (x->trial && m->batch != x->trial->batch) {
		m->batch = x->trial->batch;
		age_beyond(m, m->enabled ? m->bytes_max / 2 : 0);
	}
	v = find(&m->young, key);
	if (v || (x->trial && !m->enabled))
		return v;
	v = find(&m->old, key);
	if (v && x->trial)
		sql_memo_put(m, x, key, *v);
	return v;
}

void
sql_memo_put(
    struct sql_memo *m, const struct sql_exec *x, struct str key, struct val v)
{
	struct generation *g = &m->young;

	if (!x->trial && !m->enabled)
		return;
	if (key.len + sql_row_bytes(&v, 1) > m->bytes_max) {
		if (x->trial)
			x->trial->full = true;
		return;
	}
	if (!x->trial)
		age_beyond(m, m->bytes_max / 2);
	if (!g->arena) {
		g->arena = arena_new(m->home->work, "subquery results");
		g->results = map_new(g->arena);
	}
	map_put(g->results, key, sql_row_copy(g->arena, &v, 1));
	if (x->trial && arena_bytes(g->arena) > m->bytes_max)
		x->trial->full = true;
}
