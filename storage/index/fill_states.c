/* Reads how far an index is backfilled in each group (fill.h). */
#include "storage/index/fill.h"

struct states_job {
	struct arena *arena; /* a root */
	uint32_t index;
	enum st_index_state *states;
	uint32_t n;
	struct str text;
};

static void
states_job(struct kv *kv, void *arg)
{
	struct states_job *j = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct buf from;
	struct str k, v;
	bool more;

	memset(j->states, 0, j->n * sizeof *j->states);
	j->text = STR_NONE;
	buf_init(&from, j->arena);
	st_key_index(&from, j->index, 0);
	from.len -= 2; /* of all slots */
	for (more = kv_seek(c, buf_view(&from), &k, &v);
	     more && str_has_prefix(k, buf_view(&from));
	     more = kv_next(c, &k, &v)) {
		struct cur at = cur_of(str_skip(k, from.len));
		struct st_index_record r;
		uint16_t slot = cur_be16(&at);

		if (!cur_done(&at) || slot >= j->n ||
		    !st_index_record_get(v, &r))
			continue;
		j->states[slot] = r.state;
		if (r.state == ST_INDEX_FAILED && !j->text.len)
			j->text = arena_str(j->arena, r.text);
	}
	kv_close(c);
}

void
st_fill_states(struct st_node *n, struct arena *a, uint32_t index,
    enum st_index_state *states, uint32_t n_slots, struct str *text)
{
	struct st_scratch *s = st_scratch_new(n, "index states");
	struct states_job j = {.arena = s->arena, .index = index, .n = n_slots};

	j.states = NEW_N(s->arena, enum st_index_state, n_slots + 1);
	engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ, states_job, &j);
	memcpy(states, j.states, n_slots * sizeof *states);
	*text = arena_str(a, j.text);
	st_scratch_free(s);
}
