/* A window is as good as a batch that is read at that moment: it has a new
 * `as_of`, its groups have been led here since their rows were read, and it
 * leaves out every row that was written since.
 *
 * A record of the sort has the entry's key without its prefix and then the
 * row's primary key. Its value is a struct origin and then the entry, unless
 * that has only the owner. */
#include "storage/index/unique_sort.h"

#include "base/mutate.h"

struct origin {
	uint16_t pk_len;
	uint16_t entry_slot, row_slot; /* the fields of the two keys */
	uint16_t group;
};

_Static_assert(CL_KEY_MAX <= UINT16_MAX, "pk_len");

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

/* The record's key and value are views of `b`. */
static struct cl_row
encode(const struct st_claim *k, struct buf *b)
{
	const struct origin o = {(uint16_t)k->pk.len,
	    cl_key_slot_of(k->entry_key), cl_key_slot_of(k->key), k->row_slot};
	size_t columns = k->entry_key.len - CL_KEY_PREFIX;
	size_t len = columns + k->pk.len;

	b->len = 0;
	(void)buf_reserve(b, len + sizeof o);
	memcpy(b->p, k->entry_key.p + CL_KEY_PREFIX, columns);
	memcpy(b->p + columns, k->pk.p, k->pk.len);
	memcpy(b->p + len, &o, sizeof o);
	b->len = len + sizeof o;
	if (k->entry.len)
		buf_str(b, k->entry);
	return (struct cl_row){str_of(b->p, len), str_skip(buf_view(b), len)};
}

static struct str
put_key(uint8_t *at, uint32_t table, uint16_t slot, struct str rest)
{
	const uint8_t prefix[CL_KEY_PREFIX] = {(uint8_t)(table >> 24),
	    (uint8_t)(table >> 16), (uint8_t)(table >> 8), (uint8_t)table,
	    (uint8_t)(slot >> 8), (uint8_t)slot};

	memcpy(at, prefix, sizeof prefix);
	memcpy(at + sizeof prefix, rest.p, rest.len);
	return str_of(at, sizeof prefix + rest.len);
}

/* Sets the claim's keys, its entry and `row_slot`. `b` is scratch. */
static void
decode(const struct st_claims *c, struct buf *b, struct cl_row record,
    struct st_claim *k)
{
	struct str columns, pk,
	    entry = str_skip(record.value, sizeof(struct origin));
	struct origin o;
	uint8_t *at;

	memcpy(&o, record.value.p, sizeof o);
	columns = str_of(record.key.p, record.key.len - o.pk_len);
	pk = str_skip(record.key, columns.len);
	if (!entry.len) {
		b->len = 0;
		st_claim_put_entry(b, c->def, pk);
		entry = buf_view(b);
	}
	at = arena_alloc_raw(
	    c->arena, 2 * CL_KEY_PREFIX + record.key.len + entry.len);
	k->entry_key = put_key(at, c->def->entries->id, o.entry_slot, columns);
	at += k->entry_key.len;
	k->entry = str_of(memcpy(at, entry.p, entry.len), entry.len);
	k->key = put_key(at + entry.len, c->table->id, o.row_slot, pk);
	k->pk = str_skip(k->key, CL_KEY_PREFIX);
	k->row_slot = o.group;
}

/* ---- reading ---- */

struct page {
	struct st_claims *c;
	struct st_unique_sort *sort;
	struct buf record;
};

static void
take_ev(void *arg, const struct st_claim *k)
{
	struct page *p = arg;
	struct cl_row r = encode(k, &p->record);

	st_sorting_add(p->sort->sorting, r.key, r.value);
	if (k->stamp > p->sort->newest)
		p->sort->newest = k->stamp;
}

static void
read_job(struct kv *kv, void *arg)
{
	struct page *p = arg;

	buf_init(&p->record, p->c->arena);
	st_claims_collect(kv, p->c);
}

/* A row that is incomplete or has no valid key ends the round. The batch that
 * follows the round waits for that row, or fails the index. */
void
st_unique_sort_read(struct st_unique_sort *s, struct st_claims *c)
{
	struct page p = {c, .sort = s};
	bool ended = true;
	uint32_t n = 0;

	for (uint32_t i = 0; i < c->n_spans; i++) {
		const struct st_round_group *g = &s->groups[c->spans[i].slot];

		c->spans[n] = (struct st_span){
		    .slot = c->spans[i].slot, .after = buf_view(&g->upto)};
		n += !g->end;
	}
	c->n_spans = n;
	c->take = take_ev;
	c->take_arg = &p;
	if (n)
		engine_run_slow(c->node->engine, ENGINE_LANE_POOL, ENGINE_READ,
		    read_job, &p);
	c->take_arg = NULL;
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
	const struct cl_shards *shards; /* of ordered entries, or NULL */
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

/* The list is in key order, so a counting sort by shard is enough. */
static void
sort_by_shard(struct st_claims *c)
{
	uint32_t *next = NEW_N(c->arena, uint32_t, c->placement->n_slots + 1);

	c->sorted = NEW_N(c->arena, struct st_claim *, c->n + 1);
	for (uint32_t i = 0; i < c->n; i++)
		next[c->list[i].slot + 1]++;
	for (uint32_t i = 1; i < c->placement->n_slots; i++)
		next[i] += next[i - 1];
	for (uint32_t i = 0; i < c->n; i++)
		c->sorted[next[c->list[i].slot]++] = &c->list[i];
}

/* Leaves to the sweep what the window cannot load. A proposal must not have a
 * key twice. */
static void
place(const struct window *w, struct st_claim *k)
{
	const struct st_claims *c = w->c;
	uint16_t slot =
	    w->shards ? cl_shards_group(
			    w->shards, str_skip(k->entry_key, CL_KEY_PREFIX))
		      : cl_key_group(c->catalog, c->placement, k->entry_key);

	k->slot = slot < c->placement->n_slots ? slot : 0;
	k->stamp = w->sort->newest;
	k->done = k->left =
	    k->slot != slot || !w->sort->groups[k->row_slot].in ||
	    (k > c->list && str_eq(k[-1].entry_key, k->entry_key)) ||
	    (st_written_has(c->written, c->table->id, k->pk) &&
		!mutate("unique_sorted_unchecked"));
}

/* The records that are sent again may be of several windows. */
static bool
ascends(const struct st_claims *c, struct str key)
{
	const struct st_claim *last = c->n ? &c->list[c->n - 1] : NULL;

	return !last ||
	       str_cmp(str_skip(last->entry_key, CL_KEY_PREFIX), key) < 0;
}

static void
window_job(struct kv *kv, void *arg)
{
	struct window *w = arg;
	struct st_claims *c = w->c;
	struct cur again = cur_of(w->again);
	size_t bytes = 0, left = again.left;
	struct cl_row r;
	struct buf b;

	(void)kv;
	buf_init(&b, c->arena);
	while (c->n < c->rows_max && bytes < w->bytes_max &&
	       next_record(w, &again, &r.key, &r.value) &&
	       (!w->again.len || ascends(c, r.key))) {
		struct st_claim *k = &c->list[c->n++];

		decode(c, &b, r, k);
		place(w, k);
		bytes += k->entry_key.len + k->entry.len + k->key.len;
		left = again.left;
	}
	w->again.len -= left;
	sort_by_shard(c);
}

void
st_unique_sort_window(struct st_unique_sort *s, struct st_claims *c)
{
	struct window w = {c, s, arena_str(c->arena, buf_view(&s->again)),
	    st_claims_bytes_max(c), s->drained,
	    c->def->entries->ordered
		? cl_shards_of(c->catalog, c->def->entries->id)
		: NULL};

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
	bool answered = true;
	struct buf b;

	buf_init(&b, c->arena);
	for (const struct st_claim *k = c->list; k < c->list + c->n; k++) {
		if (k->done && (!k->left || mutate("unique_written_unswept"))) {
			s->groups[k->row_slot].loaded++;
		} else if (!k->unanswered) {
			st_written_add(c->written, k->key);
		} else {
			struct cl_row r = encode(k, &b);

			answered = false;
			buf_lenstr(&s->again, r.key);
			buf_lenstr(&s->again, r.value);
		}
	}
	return answered;
}
