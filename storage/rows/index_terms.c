#include "storage/rows/index_terms.h"

#include "base/mutate.h"
#include "storage/engine/kv.h"
#include "storage/rows/chunks.h"

/* ---- keys and values ---- */

static struct str
entry_key(struct buf *b, const struct cl_index *def, struct str row_key,
    struct str head)
{
	b->len = 0;
	cl_key_prefix(b, def->id, cl_key_slot_of(row_key));
	buf_str(b, head);
	buf_str(b, str_skip(row_key, CL_KEY_PREFIX));
	return buf_view(b);
}

static struct str
row_entry_key(struct buf *b, const struct cl_index *def, struct str row_key)
{
	static const uint8_t head[] = {ST_TERMS_ROW};

	return entry_key(b, def, row_key, str_of(head, sizeof head));
}

static struct str
slot_key(struct buf *b, const struct cl_index *def, struct str row_key,
    enum st_terms_kind kind)
{
	b->len = 0;
	cl_key_prefix(b, def->id, cl_key_slot_of(row_key));
	buf_u8(b, (uint8_t)kind);
	if (cl_key_is_ordered(row_key))
		buf_str(b, str_skip(row_key, CL_KEY_PREFIX));
	else
		buf_be16(b, cl_key_slot_of(row_key));
	return buf_view(b);
}

struct str
st_terms_posting_value(struct buf *b, const struct ex_posting *p)
{
	b->len = 0;
	buf_u8(b, ST_INDEX_FORMAT);
	if (p->count) {
		buf_varint(b, p->count);
		buf_varint(b, p->length);
	}
	buf_str(b, p->code);
	return buf_view(b);
}

static struct str
sums_value(
    struct buf *b, const struct cl_index *def, const struct st_terms_sums *s)
{
	b->len = 0;
	buf_u8(b, ST_INDEX_FORMAT);
	for (uint32_t i = 0; i <= def->n_columns; i++)
		buf_varint(b, s->n[i]);
	return buf_view(b);
}

struct str
st_terms_row_value(
    struct buf *b, const struct cl_index *def, const struct ex_postings *p)
{
	struct st_terms_sums s = {{1}};

	for (uint32_t i = 0; i < def->n_columns; i++)
		s.n[1 + i] = p->lengths[i];
	return sums_value(b, def, &s);
}

void
st_terms_sums_add(struct st_terms_sums *to, struct str value, int sign)
{
	struct cur c = cur_of(value);

	if (cur_u8(&c) != ST_INDEX_FORMAT)
		return;
	for (uint32_t i = 0; c.left && i <= CL_INDEX_COLUMNS_MAX; i++)
		to->n[i] += (uint64_t)(int64_t)sign * cur_varint(&c);
}

bool
st_terms_is_kind(struct str key, enum st_terms_kind kind)
{
	return key.len > CL_KEY_PREFIX && (uint8_t)key.p[CL_KEY_PREFIX] == kind;
}

bool
st_terms_entry_pk(struct str key, struct str *pk)
{
	struct cur c = cur_of(str_skip(key, CL_KEY_PREFIX));
	uint8_t kind = cur_u8(&c);

	while (kind < EX_POSTING_ALWAYS && cur_u8(&c))
		continue;
	*pk = cur_bytes(&c, c.left);
	return cur_ok(&c) && kind != ST_TERMS_SUMS &&
	       (kind != ST_TERMS_UNRELIABLE || cl_key_is_ordered(key));
}

/* ---- the sums of an ordered table ---- */

static void
measure_entry(uint64_t *sums, struct str key, struct str value)
{
	struct cur c = cur_of(value);

	/* A damaged key may lie among those of chunks, which have no bucket. */
	if (!cl_key_is_ordered(key) || cur_u8(&c) != ST_INDEX_FORMAT ||
	    str_has_prefix(str_skip(key, CL_KEY_PREFIX + 1), CL_CHUNKS_FROM))
		return;
	for (uint32_t i = 0; c.left && i < ST_BUCKET_SUMS; i++)
		sums[i] += cur_varint(&c);
}

static struct str
ordered_prefix(struct arena *a, uint32_t index, enum st_terms_kind kind)
{
	struct buf b;

	buf_init(&b, a);
	cl_key_prefix(&b, index, CL_SLOT_ORDERED);
	buf_u8(&b, (uint8_t)kind);
	return buf_view(&b);
}

struct st_buckets
st_terms_buckets(struct kv *kv, struct arena *a, const struct cl_index *def,
    const struct cl_shards *shards)
{
	static const struct st_bucket_kind entries = {
	    KV_INDEX, KV_INDEX, false, measure_entry};

	return (struct st_buckets){kv, a, &entries,
	    ordered_prefix(a, def->id, ST_TERMS_ROW),
	    ordered_prefix(a, def->id, ST_TERMS_SUMS), 1 + def->n_columns,
	    shards, ST_BUCKET_WEIGHT};
}

bool
st_terms_is_bucket(const struct cl_index *def, struct str key)
{
	return ex_index_is_search(def) && cl_key_is_ordered(key) &&
	       st_terms_is_kind(key, ST_TERMS_SUMS) &&
	       key.len > CL_KEY_PREFIX + 1 &&
	       str_cmp(str_skip(key, CL_KEY_PREFIX + 1), CL_CHUNKS_FROM) <= 0;
}

void
st_terms_sums_of(struct kv *kv, struct arena *a, const struct cl_index *def,
    struct cl_key_range rows, struct st_terms_sums *to)
{
	struct st_buckets b = st_terms_buckets(kv, a, def, NULL);

	st_buckets_sum(&b, st_stored_range(a, rows, false), to->n);
}

static void
change_bucket(struct st_buckets b, struct str row_entry,
    const struct st_terms_sums *delta)
{
	struct str pk = str_skip(row_entry, b.item_prefix.len);

	if (!str_has_prefix(pk, CL_CHUNKS_FROM))
		st_buckets_change(
		    &b, &(struct st_bucket_change){pk, delta->n}, 1);
}

void
st_terms_remove(struct kv *kv, struct arena *a, const struct cl_index *def,
    const struct cl_shards *shards, const struct cl_row *entry)
{
	struct str key = arena_str(a, entry->key);
	struct st_terms_sums delta = {{0}};

	st_terms_sums_add(&delta, entry->value, -1);
	kv_del(kv, KV_INDEX, key);
	if (st_terms_is_kind(key, ST_TERMS_ROW))
		change_bucket(
		    st_terms_buckets(kv, a, def, shards), key, &delta);
}

void
st_terms_recount(struct kv *kv, struct arena *a, const struct cl_index *def,
    const struct cl_extent *e)
{
	struct st_buckets b = st_terms_buckets(kv, a, def, NULL);
	struct str from = STR_NONE;
	int64_t budget = INT64_MAX / 2;

	(void)st_buckets_recount(&b, e, &from, &budget);
}

/* ---- a row's postings ---- */

void
st_terms_waive(struct arena *a, const struct cl_index *x, struct st_derived *d)
{
	if (!x->inverted || !st_is_over_limit(d->error))
		return;
	d->error = NULL;
	d->postings = (struct ex_postings){.n = 0};
	ex_postings_always(a, &d->postings);
}

bool
st_terms_were_waived(
    struct st_indexes *x, struct st_index *i, struct kv *kv, struct str key)
{
	static const uint8_t head[] = {EX_POSTING_ALWAYS};
	struct str value;
	struct buf b;

	/* This job may have added the row. */
	st_index_writes_flush(&i->writes, kv);
	buf_init(&b, x->row);
	return kv_get(kv, KV_INDEX,
	    entry_key(&b, i->def, key, str_of(head, sizeof head)), &value);
}

struct err *
st_terms_of_row(struct kv *kv, struct arena *a, const struct cl_table *t,
    const struct cl_index *x, struct str key, struct str row,
    struct ex_postings *out)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct cl_row_head h;
	struct st_derived d = {.pk = pk};

	*out = (struct ex_postings){.n = 0};
	if (!cl_row_head(row, &h) || (h.flags & CL_ROW_TOMBSTONE) ||
	    cl_is_chunk(pk))
		return NULL;
	TRY(st_chunks_for_index(
	    kv, a, x, cl_key_slot_of(key), &(struct cl_row){pk, row}, &row));
	if (!row.len)
		return NULL;
	d.row = row;
	st_derive(a, t, x, &d, 1);
	st_terms_waive(a, x, &d);
	*out = d.postings;
	return d.error;
}

/* ---- changes ---- */

struct change {
	struct st_indexes *x;
	struct st_index *i;
	struct kv *kv;
	struct str key; /* of the row */
	struct buf entry, value;
};

static void
queue(struct change *c, const struct ex_posting *p, bool put)
{
	st_index_writes_add(&c->i->writes, c->x->arena,
	    entry_key(&c->entry, c->i->def, c->key, p->key),
	    put ? st_terms_posting_value(&c->value, p) : STR_NONE);
}

static void
queue_difference(struct change *c, const struct ex_postings *old,
    const struct ex_postings *new)
{
	for (uint32_t i = 0, k = 0; i < old->n || k < new->n;) {
		int order = i == old->n ? 1
			    : k == new->n
				? -1
				: str_cmp(old->list[i].key, new->list[k].key);

		if (order < 0 && !mutate("posting_kept"))
			queue(c, &old->list[i], false);
		if (order > 0 ||
		    (!order &&
			(old->list[i].count != new->list[k].count ||
			    old->list[i].length != new->list[k].length ||
			    !str_eq(old->list[i].code, new->list[k].code))))
			queue(c, &new->list[k], true);
		i += order <= 0;
		k += order >= 0;
	}
}

static void
update_sums(struct change *c, struct str value)
{
	const struct cl_index *def = c->i->def;
	struct str key = row_entry_key(&c->entry, def, c->key), old;
	struct st_terms_sums sums = {{0}};

	if (!kv_get_exact(c->kv, KV_INDEX, key, &old) ||
	    mutate("row_summed_twice"))
		old = STR_NONE;
	if (str_eq(old, value))
		return;
	st_terms_sums_add(&sums, old, -1);
	st_terms_sums_add(&sums, value, 1);
	if (value.len)
		kv_put(c->kv, KV_INDEX, key, value);
	else
		kv_del(c->kv, KV_INDEX, key);
	if (cl_key_is_ordered(key)) {
		change_bucket(st_terms_buckets(c->kv, c->x->row, def,
				  cl_shards_of(c->x->catalog, def->table)),
		    key, &sums);
		return;
	}
	key = slot_key(&c->entry, def, c->key, ST_TERMS_SUMS);
	if (kv_get_exact(c->kv, KV_INDEX, key, &old))
		st_terms_sums_add(&sums, old, 1);
	if (sums.n[0])
		kv_put(c->kv, KV_INDEX, key, sums_value(&c->value, def, &sums));
	else
		kv_del(c->kv, KV_INDEX, key);
}

/* While entries are being cleared, one that is added may outlive the sums that
 * count it. The backfill that follows finds the row. */
static void
choose_upkeep(struct st_indexes *x, struct st_index *i, struct kv *kv)
{
	struct st_index_record r = {.state = ST_INDEX_NONE};

	if (ex_index_is_search(i->def) || x->budget)
		st_index_read(kv, x->row, i->def->id, x->slot, &r);
	if (r.state == ST_INDEX_CLEAR)
		i->upkeep = ST_UPKEEP_NONE;
	else if (!ex_inverted_is_current(x->row, i->def))
		i->upkeep = ST_UPKEEP_UNRELIABLE;
	else
		i->upkeep = ST_UPKEEP_ENTRIES;
	if (i->upkeep != ST_UPKEEP_ENTRIES)
		st_index_note_strays(kv, x->row, x->catalog, i->def->id);
}

/* Returns false if the job has no room for so many further postings. */
static bool
spend(struct change *c, uint64_t postings)
{
	struct st_indexes *x = c->x;
	struct st_postings_budget *b = x->budget;

	if (!b)
		return true;
	if (postings <= b->left) {
		b->left -= postings;
		return true;
	}
	b->abandoned = arena_more(
	    x->arena, b->abandoned, b->n, &b->cap, sizeof *b->abandoned);
	b->abandoned[b->n++] = c->i->def->id;
	c->i->writes.n = 0;
	c->i->upkeep = ST_UPKEEP_NONE;
	st_index_note_strays(c->kv, x->row, x->catalog, c->i->def->id);
	st_index_write(c->kv, x->row, c->i->def->id, x->slot,
	    &(struct st_index_record){.state = ST_INDEX_CLEAR});
	return false;
}

bool
st_terms_wanted(
    struct st_indexes *x, struct st_index *i, struct kv *kv, struct str key)
{
	struct buf entry, value;

	if (i->upkeep == ST_UPKEEP_UNKNOWN)
		choose_upkeep(x, i, kv);
	if (i->upkeep != ST_UPKEEP_UNRELIABLE)
		return i->upkeep == ST_UPKEEP_ENTRIES;
	buf_init(&entry, x->row);
	buf_init(&value, x->row);
	st_index_writes_add(&i->writes, x->arena,
	    slot_key(&entry, i->def, key, ST_TERMS_UNRELIABLE),
	    st_terms_posting_value(&value, &(struct ex_posting){.count = 0}));
	return false;
}

void
st_terms_change(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct str key, const struct ex_postings *old,
    const struct ex_postings *new)
{
	struct change c = {.x = x, .i = i, .kv = kv, .key = key};

	buf_init(&c.entry, x->row);
	buf_init(&c.value, x->row);
	if (!spend(&c, (uint64_t)old->n + new->n))
		return;
	queue_difference(&c, old, new);
	if (ex_index_is_search(i->def))
		update_sums(&c, new->in
				    ? st_terms_row_value(&c.value, i->def, new)
				    : STR_NONE);
}

void
st_terms_count_row(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct str key, struct str value)
{
	struct change c = {.x = x, .i = i, .kv = kv, .key = key};

	arena_reset(x->row);
	buf_init(&c.entry, x->row);
	buf_init(&c.value, x->row);
	update_sums(&c, value);
}

/* ---- the check ---- */

struct check {
	struct kv *kv;
	struct arena *row;
	const struct st_index *i;
	int64_t entries; /* that rows have, less those that are stored */
	struct st_terms_sums sums, stored; /* of the rows; in the index */
};

static bool
is_stored(struct check *c, struct str key, struct str value)
{
	struct str v;

	c->entries++;
	return kv_get_exact(c->kv, KV_INDEX, key, &v) && str_eq(v, value);
}

static bool
check_row(struct check *c, struct str key, struct str row)
{
	const struct cl_index *def = c->i->def;
	struct ex_postings p;
	struct buf k, v;

	arena_reset(c->row);
	buf_init(&k, c->row);
	buf_init(&v, c->row);
	if (st_terms_of_row(c->kv, c->row, c->i->table, def, key, row, &p))
		return false;
	for (uint32_t i = 0; i < p.n; i++)
		if (!is_stored(c, entry_key(&k, def, key, p.list[i].key),
			st_terms_posting_value(&v, &p.list[i])))
			return false;
	if (!p.in || !ex_index_is_search(def))
		return true;
	st_terms_sums_add(&c->sums, st_terms_row_value(&v, def, &p), 1);
	return is_stored(c, row_entry_key(&k, def, key), buf_view(&v));
}

bool
st_terms_check_row(struct kv *kv, struct arena *a, const struct st_index *i,
    const struct cl_row *row, uint64_t *entries, struct st_terms_sums *sums)
{
	struct check c = {kv, a, i, .sums = *sums};
	bool right = !i->broken && check_row(&c, row->key, row->value);

	*entries = (uint64_t)c.entries;
	*sums = c.sums;
	return right;
}

bool
st_terms_row_has(struct kv *kv, struct arena *a, const struct st_index *i,
    const struct cl_row *row, struct str entry)
{
	struct ex_postings p;
	struct buf k;

	buf_init(&k, a);
	if (i->broken ||
	    st_terms_of_row(kv, a, i->table, i->def, row->key, row->value, &p))
		return false;
	for (uint32_t n = 0; n < p.n; n++)
		if (str_eq(
			entry_key(&k, i->def, row->key, p.list[n].key), entry))
			return true;
	return p.in && ex_index_is_search(i->def) &&
	       str_eq(row_entry_key(&k, i->def, row->key), entry);
}

void
st_terms_stored_sums(struct kv *kv, struct arena *a, const struct st_index *i,
    const struct cl_extent *e, struct st_terms_sums *to)
{
	struct cl_key_range run;
	struct kv_cur *cur;
	struct buf prefix;
	struct str k, v;

	if (i->table->ordered) {
		for (uint32_t at = 0;
		     cl_shards_next_run(e->shards, e->group, &at, &run);)
			st_terms_sums_of(kv, a, i->def, run, to);
		return;
	}
	buf_init(&prefix, a);
	cl_key_prefix(&prefix, i->def->id, st_span_prefix(e->slots));
	buf_u8(&prefix, ST_TERMS_SUMS);
	cur = kv_open(kv, KV_INDEX);
	for (bool more = kv_seek(cur, buf_view(&prefix), &k, &v);
	     more && cl_key_is_under(k, str_of(prefix.p, CL_KEY_PREFIX));
	     more = kv_next(cur, &k, &v))
		/* Any group removes sums that damage has given the ordered
		 * slot. Their own group must therefore miss them. */
		if (!cl_key_is_ordered(k) &&
		    st_index_entry_is_in(e, i->def, k, v))
			st_terms_sums_add(to, v, 1);
	kv_close(cur);
}

static void
count_entries(struct check *c, struct arena *a, const struct cl_extent *e)
{
	const struct cl_index *def = c->i->def;
	struct kv_cur *cur = kv_open(c->kv, KV_INDEX);
	struct buf prefix;
	struct str k, v;

	buf_init(&prefix, a);
	cl_key_prefix(&prefix, def->id, st_span_prefix(e->slots));
	for (bool more = kv_seek(cur, buf_view(&prefix), &k, &v);
	     more && cl_key_is_under(k, buf_view(&prefix));
	     more = kv_next(cur, &k, &v))
		c->entries -= st_index_entry_is_in(e, def, k, v) &&
			      !st_terms_is_kind(k, ST_TERMS_SUMS);
	kv_close(cur);
	st_terms_stored_sums(c->kv, a, c->i, e, &c->stored);
}

bool
st_terms_right(struct kv *kv, const struct st_index *i, struct st_slice *rows)
{
	struct arena *a = rows->arena;
	struct check c = {kv, arena_new(a, "index row"), i, .entries = 0};
	struct str k, v;

	/* This node would not do better by filling it in again. */
	if (!ex_inverted_is_current(a, i->def))
		return true;
	if (i->broken)
		return false;
	for (bool more =
		 st_slice_seek_rows(rows, i->def->table, STR_NONE, &k, &v);
	     more; more = st_slice_next(rows, &k, &v))
		if (!check_row(&c, k, v))
			return false;
	count_entries(&c, a, &rows->extent);
	return !c.entries && memcmp(&c.sums, &c.stored, sizeof c.sums) == 0;
}
