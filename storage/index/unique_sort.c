/* A window is as good as a batch that is read at that moment: it has a new
 * `as_of`, its groups have been led here since their rows were read, and it
 * leaves out every row that was written since.
 *
 * A record of the sort has the entry's key without its prefix and then the
 * row's primary key. Its value is a struct origin and then the entry. */
#include "storage/index/unique_sort.h"

#include "base/mutate.h"

struct origin {
	cl_stamp stamp;
	uint32_t entry_key_len;
	uint16_t entry_slot, row_slot; /* the fields of the two keys */
	uint64_t group;
};

static const struct st_group *
group_of(const struct st_claims *c, uint16_t slot)
{
	return st_group_find(c->node, c->placement->id, slot);
}

struct st_unique_sort *
st_unique_sort_new(struct arena *parent, const struct st_claims *c)
{
	struct arena *a = arena_new(parent, "sorted backfill");
	struct st_unique_sort *s = NEW(a, struct st_unique_sort);
	const struct st_span *end = c->spans + c->n_spans;

	*s = (struct st_unique_sort){.arena = a,
	    .sorting = st_sorting_new(c->node, a, c->table->id),
	    .table_version = c->table->version,
	    .groups = NEW_N(a, struct st_round_group, c->placement->n_slots),
	    .n_groups = c->placement->n_slots};
	buf_init(&s->again, a);
	for (const struct st_span *x = c->spans; x < end; x++) {
		struct st_round_group *g = &s->groups[x->slot];

		g->in = true;
		g->ballot = group_of(c, x->slot)->raft->term;
		g->slots = cl_group_span(c->placement, x->slot);
		buf_init(&g->upto, a);
		buf_str(&g->upto, x->after);
	}
	/* The watch misses the applies that are already in the engine. */
	for (const struct st_span *x = c->spans; x < end; x++)
		st_lane_await(
		    c->node, st_group_lane((struct st_gid){c->placement->id,
				 x->slot, c->placement->slots[x->slot].epoch}));
	return s;
}

/* A loaded entry stays valid, so a sweep depends on no term. */
static bool
stays(const struct st_unique_sort *s, const struct st_claims *c,
    const struct st_span *x)
{
	const struct st_round_group *g = &s->groups[x->slot];

	if (s->phase == ST_ROUND_SWEEPING)
		return g->in && cl_key_cmp(x->after, buf_view(&g->upto)) < 0;
	return g->in && c->loads && c->table->version == s->table_version &&
	       st_group_leads(group_of(c, x->slot), &g->ballot) &&
	       (c->table->ordered ||
		   cl_group_span(c->placement, x->slot).last == g->slots.last);
}

bool
st_unique_sort_select(struct st_unique_sort *s, struct st_claims *c)
{
	uint32_t kept = 0, next = 0;

	for (uint32_t i = 0; i < c->n_spans; i++)
		if (c->spans[i].slot < s->n_groups && stays(s, c, &c->spans[i]))
			c->spans[kept++] = c->spans[i];
	c->n_spans = kept;
	for (uint32_t i = 0; i < s->n_groups; i++) {
		struct st_round_group *g = &s->groups[i];

		g->in = next < kept && c->spans[next].slot == i;
		if (g->in && s->phase == ST_ROUND_SWEEPING)
			c->spans[next].loaded = buf_view(&g->upto);
		next += g->in;
	}
	c->written = s->sorting->written;
	return kept > 0;
}

/* ---- records ---- */

static void
encode(const struct st_claim *k, struct buf *key, struct buf *value)
{
	const struct origin o = {k->stamp,
	    (uint32_t)(k->entry_key.len - CL_KEY_PREFIX),
	    cl_key_slot_of(k->entry_key), cl_key_slot_of(k->key), k->row_slot};

	key->len = value->len = 0;
	buf_str(key, str_skip(k->entry_key, CL_KEY_PREFIX));
	buf_str(key, k->pk);
	buf_put(value, &o, sizeof o);
	buf_str(value, k->entry);
}

static struct st_claim
decode(struct st_claims *c, struct buf *b, struct str key, struct str value)
{
	struct st_claim k;
	struct origin o;
	struct str all;
	size_t row_at;

	memcpy(&o, value.p, sizeof o);
	b->len = 0;
	cl_key_prefix(b, c->def->entries->id, o.entry_slot);
	buf_put(b, key.p, o.entry_key_len);
	row_at = b->len;
	cl_key_prefix(b, c->table->id, o.row_slot);
	buf_str(b, str_skip(key, o.entry_key_len));
	buf_str(b, str_skip(value, sizeof o));
	all = arena_str(c->arena, buf_view(b));
	k = (struct st_claim){.stamp = o.stamp,
	    .row_slot = (uint16_t)o.group,
	    .entry_key = str_of(all.p, row_at),
	    .key = str_of(
		all.p + row_at, CL_KEY_PREFIX + key.len - o.entry_key_len)};
	k.pk = str_skip(k.key, CL_KEY_PREFIX);
	k.entry = str_skip(all, row_at + k.key.len);
	k.slot = cl_key_group(c->catalog, c->placement, k.entry_key);
	return k;
}

/* ---- reading ---- */

struct page {
	struct st_claims *c;
	struct st_sorting *sorting;
};

static void
read_job(struct kv *kv, void *arg)
{
	const struct page *p = arg;
	struct st_claims *c = p->c;
	struct buf key, value;

	st_claims_collect(kv, c);
	buf_init(&key, c->arena);
	buf_init(&value, c->arena);
	for (uint32_t i = 0; i < c->n; i++) {
		encode(&c->list[i], &key, &value);
		st_sorting_add(p->sorting, buf_view(&key), buf_view(&value));
	}
}

/* A row that is incomplete or has no valid key ends the round. The batch that
 * follows the round waits for that row, or fails the index. */
void
st_unique_sort_read(struct st_unique_sort *s, struct st_claims *c)
{
	struct page p = {c, s->sorting};
	bool ended = true;
	uint32_t n = 0;

	for (uint32_t i = 0; i < c->n_spans; i++) {
		const struct st_round_group *g = &s->groups[c->spans[i].slot];

		c->spans[n] = (struct st_span){
		    .slot = c->spans[i].slot, .after = buf_view(&g->upto)};
		n += !g->end;
	}
	c->n_spans = n;
	c->list = NEW_N(c->arena, struct st_claim, c->rows_max);
	if (n)
		engine_run_slow(c->node->engine, ENGINE_LANE_POOL, ENGINE_READ,
		    read_job, &p);
	for (const struct st_span *x = c->spans; x < c->spans + n; x++) {
		struct st_round_group *g = &s->groups[x->slot];

		g->read += x->n;
		g->end = x->end;
		ended &= x->end;
		if (!x->upto.len)
			continue;
		buf_set(&g->upto, x->upto);
	}
	if (ended || c->why.len || c->incomplete.key.len || !s->sorting->room ||
	    s->sorting->error)
		s->phase = ST_ROUND_LOADING;
}

/* ---- loading ---- */

struct window {
	struct st_claims *c;
	struct st_unique_sort *sort;
	struct str again; /* in place of the sort's records */
	size_t bytes_max;
	bool drained;
};

static bool
next_record(
    struct window *w, struct cur *again, struct str *key, struct str *value)
{
	if (!w->again.len) {
		w->drained = !st_sorting_next(w->sort->sorting, key, value);
		return !w->drained;
	}
	*key = cur_lenstr(again);
	*value = cur_lenstr(again);
	return cur_ok(again);
}

static void
window_job(struct kv *kv, void *arg)
{
	struct window *w = arg;
	struct st_claims *c = w->c;
	struct cur again = cur_of(w->again);
	struct str key, value;
	size_t bytes = 0;
	struct buf b;

	(void)kv;
	buf_init(&b, c->arena);
	while (c->n < c->rows_max && bytes < w->bytes_max &&
	       next_record(w, &again, &key, &value)) {
		struct st_claim *k = &c->list[c->n++];

		*k = decode(c, &b, key, value);
		bytes += b.len;
		k->done = k->left =
		    !w->sort->groups[k->row_slot].in ||
		    k->slot >= c->placement->n_slots ||
		    (st_written_has(c->written, c->table->id, k->pk) &&
			!mutate("unique_sorted_unchecked"));
	}
	w->again.len -= cur_ok(&again) ? again.left : 0;
	st_claims_sort(c);
	/* A proposal must not have a key twice. */
	for (uint32_t i = 1; i < c->n; i++)
		if (str_eq(
			c->sorted[i - 1]->entry_key, c->sorted[i]->entry_key))
			c->sorted[i]->done = c->sorted[i]->left = true;
}

void
st_unique_sort_window(struct st_unique_sort *s, struct st_claims *c)
{
	struct window w = {c, s, arena_str(c->arena, buf_view(&s->again)),
	    st_claims_bytes_max(c), s->drained};

	c->list = NEW_N(c->arena, struct st_claim, c->rows_max);
	engine_run_slow(
	    c->node->engine, ENGINE_LANE_POOL, ENGINE_READ, window_job, &w);
	s->drained = w.drained;
	s->again.len -= w.again.len;
	if (w.again.len)
		memmove(s->again.p, s->again.p + w.again.len, s->again.len);
}

bool
st_unique_sort_settle(struct st_unique_sort *s, const struct st_claims *c)
{
	struct buf key, value;
	bool answered = true;

	buf_init(&key, c->arena);
	buf_init(&value, c->arena);
	for (const struct st_claim *k = c->list; k < c->list + c->n; k++) {
		if (k->done && (!k->left || mutate("unique_written_unswept"))) {
			s->groups[k->row_slot].loaded++;
		} else if (!k->unanswered) {
			st_written_add(c->written, k->key);
		} else {
			answered = false;
			encode(k, &key, &value);
			buf_lenstr(&s->again, buf_view(&key));
			buf_lenstr(&s->again, buf_view(&value));
		}
	}
	return answered;
}
