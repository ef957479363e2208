#include "storage/rows/index.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/msg.h"
#include "cluster/row.h"
#include "expr/index_cover.h"
#include "expr/index_libraries.h"
#include "storage/engine/kv.h"
#include "storage/rows/chunks.h"
#include "storage/rows/culprit.h"
#include "storage/rows/derive_cache.h"
#include "storage/rows/folded.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/index_terms.h"
#include "storage/rows/slice.h"

/* Entries that one job removes at most. */
#define CLEAR_ENTRIES 1000u
/* The changes that go to the sandbox together. */
#define BATCH_CHANGES 256u
#define BATCH_BYTES   (256u << 10)

/* ---- records ---- */

void
st_index_value_put(struct buf *b, size_t columns)
{
	buf_u8(b, ST_INDEX_FORMAT);
	buf_varint(b, columns);
}

bool
st_index_value_get(struct str key, struct str value, size_t *columns)
{
	struct cur c = cur_of(value);
	unsigned format = cur_u8(&c);

	*columns = cur_varint(&c);
	return cur_ok(&c) && (!c.left || *c.p == CL_ROW_FORMAT) &&
	       format == ST_INDEX_FORMAT && key.len >= CL_KEY_PREFIX &&
	       *columns <= key.len - CL_KEY_PREFIX;
}

struct str
st_index_value_projection(struct str value)
{
	struct cur c = cur_of(value);

	(void)cur_u8(&c);
	(void)cur_varint(&c);
	return str_of(c.p, c.left);
}

bool
st_index_entry_pk(const struct cl_index *def, struct str key, struct str value,
    struct str *pk)
{
	size_t columns;

	if (def->inverted)
		return st_terms_entry_pk(key, pk);
	if (!st_index_value_get(key, value, &columns))
		return false;
	*pk = str_skip(key, CL_KEY_PREFIX + columns);
	return true;
}

bool
st_index_entry_is_in(const struct cl_extent *e, const struct cl_index *def,
    struct str key, struct str value)
{
	struct str pk;

	if (!cl_key_is_ordered(key))
		return cl_span_has(e->slots, cl_key_slot_of(key)) ||
		       st_extent_is_ordered(e); /* its slot is corrupt */
	if (st_index_entry_pk(def, key, value, &pk))
		return cl_extent_has(e, CL_SLOT_ORDERED, pk);
	return !st_span_is_empty(e->slots) || !st_terms_is_bucket(def, key);
}

void
st_index_record_put(struct buf *b, const struct st_index_record *r)
{
	buf_u8(b, ST_INDEX_FORMAT);
	buf_u8(b, (uint8_t)r->state);
	buf_lenstr(b, r->upto);
	buf_lenstr(b, r->text);
}

bool
st_index_record_get(struct str bytes, struct st_index_record *r)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c), state = cur_u8(&c);

	*r = (struct st_index_record){.state = ST_INDEX_NONE};
	if (format != ST_INDEX_FORMAT || state < ST_INDEX_CLEAR ||
	    state > ST_INDEX_FAILED)
		return false;
	r->state = (enum st_index_state)state;
	r->upto = cur_lenstr(&c);
	r->text = cur_lenstr(&c);
	return cur_done(&c);
}

void
st_index_read(struct kv *kv, struct arena *a, uint32_t index, uint16_t slot,
    struct st_index_record *r)
{
	struct buf key;
	struct str v;

	*r = (struct st_index_record){.state = ST_INDEX_NONE};
	buf_init(&key, a);
	st_key_index(&key, index, slot);
	if (!kv_get(kv, KV_META, buf_view(&key), &v) ||
	    !st_index_record_get(arena_str(a, v), r))
		*r = (struct st_index_record){.state = ST_INDEX_NONE};
}

void
st_index_write(struct kv *kv, struct arena *a, uint32_t index, uint16_t slot,
    const struct st_index_record *r)
{
	struct buf key, value;

	buf_init(&key, a);
	buf_init(&value, a);
	st_key_index(&key, index, slot);
	st_index_record_put(&value, r);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
}

static struct str
strays_key(struct arena *a, uint32_t index)
{
	struct buf b;

	buf_init(&b, a);
	st_key_index(&b, index, UINT16_MAX);
	return buf_view(&b);
}

bool
st_index_has_strays(struct kv *kv, struct arena *a, uint32_t index)
{
	struct str value;

	return kv_get(kv, KV_META, strays_key(a, index), &value);
}

void
st_index_note_strays(
    struct kv *kv, struct arena *a, const struct cl_catalog *c, uint32_t index)
{
	static const uint8_t value[] = {ST_INDEX_FORMAT};
	const struct cl_index *def = cl_catalog_index(c, index);
	const struct cl_table *t = def ? cl_catalog_table(c, def->table) : NULL;

	if (t && t->ordered && !st_index_has_strays(kv, a, index) &&
	    !mutate("stray_entries_unnoted"))
		kv_put(kv, KV_META, strays_key(a, index),
		    str_of(value, sizeof value));
}

/* A backfill that the target has begun only adds those entries again. */
bool
st_index_pass_on(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    const struct cl_index *def, struct st_gid source, uint16_t target)
{
	struct cl_extent owned = st_extent_of(
	    c, (struct st_gid){source.placement, target, 0}, def->table);
	struct st_index_record from, to;

	st_index_read(kv, a, def->id, source.slot, &from);
	st_index_read(kv, a, def->id, target, &to);
	if (from.state < ST_INDEX_WHOLE)
		return false;
	if (from.state == ST_INDEX_FAILED ||
	    ((to.state == ST_INDEX_NONE || to.state == ST_INDEX_FAILED) &&
		st_extent_is_empty(&owned)))
		st_index_write(kv, a, def->id, target, &from);
	return true;
}

/* ---- keeping ---- */

static void
open_one(struct st_indexes *x, const struct cl_table *t,
    const struct cl_index *def, struct st_index *out)
{
	*out = (struct st_index){.def = def,
	    .table = t,
	    .computed = st_index_is_computed(def),
	    .collated = st_index_is_collated(def)};
	out->broken = ex_index_open(x->arena, t, def, &out->keys);
	if (!out->broken && !def->inverted)
		out->broken = ex_index_check_libraries(x->arena, def);
}

void
st_indexes_open(struct st_indexes *x, struct arena *a,
    const struct cl_catalog *c, uint32_t table, uint16_t slot)
{
	const struct cl_index *def;
	const struct cl_table *t;
	size_t at = 0;
	uint32_t cap = 0;

	*x = (struct st_indexes){.catalog = c, .arena = a, .slot = slot};
	while ((def = cl_index_each(c, table, &at)) != NULL) {
		t = cl_catalog_table(c, table);
		if (!t || def->state == CL_INDEX_FAILED)
			continue;
		if (x->n == cap) {
			cap = cap ? cap * 2 : 4;
			x->list = arena_grow(a, x->list, x->n * sizeof *x->list,
			    cap * sizeof *x->list);
		}
		open_one(x, t, def, &x->list[x->n++]);
	}
	if (x->n)
		x->row = arena_new(a, "index row");
}

static struct st_derived
input_of(struct str key, struct str row)
{
	return (struct st_derived){
	    .pk = str_skip(key, CL_KEY_PREFIX), .row = row, .done = !row.len};
}

/* An entry of an index that is not inverted. */
struct entry {
	struct str key; /* whole; empty: the row has none */
	size_t columns;
	struct str projection;
};

static struct entry
derived_entry(struct st_indexes *x, const struct st_index *i, struct str key,
    const struct st_derived *d)
{
	struct str entry_key;

	if (d->error || !d->key.len)
		return (struct entry){.columns = 0};
	entry_key = st_key_of(x->row, i->def->id, cl_key_slot_of(key), d->key);
	return (struct entry){entry_key, d->key.len - d->pk.len,
	    ex_index_projection(x->row, i->def, d->row)};
}

static struct err *
entry_of(struct st_indexes *x, const struct st_index *i, struct str key,
    struct str value, struct entry *out)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct st_derived d = input_of(key, value);
	struct buf b;
	bool has;

	*out = (struct entry){.columns = 0};
	if (i->broken || !value.len)
		return i->broken;
	if (i->collated && st_collation_cost(x->catalog, key, value))
		(void)st_derive_cache_get(x->precomputed, x->row, i->def, &d);
	if (i->computed || d.done) {
		st_derive(x->row, i->table, i->def, &d, 1);
		*out = derived_entry(x, i, key, &d);
		return d.error;
	}
	buf_init(&b, x->row);
	cl_key_prefix(&b, i->def->id, cl_key_slot_of(key));
	TRY(ex_index_row_key(x->row, i->keys, pk, value, &b, &has));
	if (has)
		*out =
		    (struct entry){buf_view(&b), b.len - CL_KEY_PREFIX - pk.len,
			ex_index_projection(x->row, i->def, value)};
	return NULL;
}

static struct str
entry_value(struct st_indexes *x, struct entry e)
{
	struct buf b;

	buf_init(&b, x->row);
	st_index_value_put(&b, e.columns);
	buf_str(&b, e.projection);
	return buf_view(&b);
}

struct err *
st_index_entry(struct st_indexes *x, const struct st_index *i, struct str key,
    struct str row, struct str *entry, struct str *value)
{
	struct entry e;

	TRY(entry_of(x, i, key, row, &e));
	*entry = e.key;
	*value = entry_value(x, e);
	return NULL;
}

struct str
st_index_failure(struct arena *a, const struct err *e)
{
	return str_c(arena_printf(a, "%s %s", e->sqlstate, e->message));
}

static bool
is_fault(const struct err *e)
{
	return e && st_is_fault(str_c(e->sqlstate));
}

void
st_index_fail(struct st_indexes *x, struct st_index *i, struct kv *kv,
    const struct err *e)
{
	struct st_index_record was;

	if (i->faulted || (i->failure.len && !is_fault(e)))
		return;
	st_index_read(kv, x->row, i->def->id, x->slot, &was);
	if (x->budget && was.state != ST_INDEX_FAILED)
		x->budget->failed = true;
	i->failure = st_index_failure(x->arena, e);
	i->faulted = is_fault(e);
	st_index_note_strays(kv, x->row, x->catalog, i->def->id);
	st_index_write(kv, x->row, i->def->id, x->slot,
	    &(struct st_index_record){ST_INDEX_FAILED, .text = i->failure});
	if (!i->faulted)
		return;
	metric_inc(M_NODE_INDEX_FAULTS);
	st_culprit_note(kv->world, M_NODE_INDEX_FAULT_TIME, x->catalog,
	    i->table, i->def->name);
	LOG(NULL, LOG_ERROR, "index", "fault",
	    "index=%u name=\"%.*s\" slot=%u why=\"%.*s\"", i->def->id,
	    STR_FMT(i->def->name), x->slot, STR_FMT(i->failure));
}

/* An old row with an ordinary error has no entry, because it always had that
 * error. After a fault it may have one that cannot be found. */
static void
note_errors(struct st_indexes *x, struct st_index *i, struct kv *kv,
    const struct err *of_old, const struct err *of_new)
{
	if (is_fault(of_old))
		st_index_fail(x, i, kv, of_old);
	if (of_new)
		st_index_fail(x, i, kv, of_new);
}

static void
replace_entry(struct st_indexes *x, struct st_index *i, struct entry old,
    struct entry new, cl_stamp replacing)
{
	bool stays = old.key.len && str_eq(old.key, new.key);

	if (stays && (str_eq(old.projection, new.projection) ||
			 mutate("local_projection_kept")))
		return;
	if (stays || mutate("index_old_key_kept"))
		old.key = STR_NONE;
	old.projection = STR_NONE;
	if (old.key.len && replacing)
		st_index_writes_retire(&i->writes, x->arena, old.key,
		    entry_value(x, old), replacing);
	else if (old.key.len)
		st_index_writes_add(&i->writes, x->arena, old.key, STR_NONE);
	if (new.key.len)
		st_index_writes_add(
		    &i->writes, x->arena, new.key, entry_value(x, new));
}

static void
change_one(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct str key, struct str was, struct str is)
{
	struct entry old, new;
	struct err *of_old = entry_of(x, i, key, was, &old);

	note_errors(x, i, kv, of_old, entry_of(x, i, key, is, &new));
	replace_entry(x, i, old, new, x->replacing);
}

/* ---- computed indexes ---- */

struct change {
	struct str key;
	cl_stamp replacing;
};

struct st_index_batch {
	struct arena *arena;
	struct change *changes;
	struct st_derived *rows; /* the old and the new one of each change */
	uint32_t n, cap_changes, cap_rows;
	size_t bytes;
};

/* An old row that exceeds a limit now may have had its terms stored. */
static void
find_old_terms(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct str key, struct st_derived *old)
{
	struct str row;

	if (st_terms_were_waived(x, i, kv, key)) {
		st_terms_waive(x->row, i->def, old);
		return;
	}
	/* A row of st_index_change_derived may still have its pointers. */
	if (st_chunks_for_index(kv, x->row, i->def, cl_key_slot_of(key),
		&(struct cl_row){old->pk, old->row}, &row) ||
	    !row.len)
		return;
	*old = input_of(key, row);
	st_derive_as(x->row, i->table, i->def, old, 1, true);
}

static void
finish_change(struct st_indexes *x, struct st_index *i, struct kv *kv,
    const struct change *c, struct st_derived *old, struct st_derived *new)
{
	st_terms_waive(i->batch->arena, i->def, new);
	if (i->looks_ahead) {
		map_put(i->known, c->key, new);
		i->faulted = is_fault(new->error);
		return;
	}
	arena_reset(x->row);
	if (i->def->inverted && st_is_over_limit(old->error))
		find_old_terms(x, i, kv, c->key, old);
	note_errors(x, i, kv, old->error, new->error);
	if (i->faulted)
		return;
	if (!i->def->inverted)
		replace_entry(x, i, derived_entry(x, i, c->key, old),
		    derived_entry(x, i, c->key, new), c->replacing);
	else if (!new->error)
		st_terms_change(
		    x, i, kv, c->key, &old->postings, &new->postings);
}

static bool
is_maintained(const struct st_index *i, const struct kv *kv)
{
	return !i->faulted && i->upkeep != ST_UPKEEP_NONE && !kv_failed(kv);
}

static void
finish_batch(struct st_indexes *x, struct st_index *i, struct kv *kv)
{
	struct st_index_batch *b = i->batch;

	for (uint32_t k = 0; k < b->n && is_maintained(i, kv); k++) {
		struct st_derived *old = &b->rows[2 * k], *new = old + 1;
		uint32_t left = 2 * (b->n - k);

		st_derive(b->arena, i->table, i->def, old, left);
		if (!is_fault(old->error) || st_is_over_limit(old->error))
			st_derive(b->arena, i->table, i->def, new, left - 1);
		finish_change(x, i, kv, &b->changes[k], old, new);
	}
	if (i->loaded)
		st_index_writes_flush(&i->writes, i->loaded);
	if (!i->looks_ahead)
		arena_free(b->arena);
	i->batch = NULL;
}

static bool
has_faulted(const struct st_index_record *r)
{
	return r->state == ST_INDEX_FAILED && st_is_fault(r->text);
}

static void
begin_batch(struct st_indexes *x, struct st_index *i, struct kv *kv)
{
	struct arena *a = arena_new(x->arena, "index changes");
	struct st_index_record r;

	st_index_read(kv, a, i->def->id, x->slot, &r);
	i->faulted = has_faulted(&r);
	i->batch = NEW(a, struct st_index_batch);
	i->batch->arena = a;
}

bool
st_index_same_inputs(struct st_indexes *x, const struct st_index *i,
    struct str key, struct str was, struct str is)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct val *before, *after;

	return was.len && is.len &&
	       !ex_index_read(x->row, i->keys, pk, was, &before) &&
	       !ex_index_read(x->row, i->keys, pk, is, &after) &&
	       ex_index_same_inputs(i->keys, before, after) &&
	       str_eq(ex_index_projection(x->row, i->def, was),
		   ex_index_projection(x->row, i->def, is));
}

static struct st_derived
batch_row(const struct st_indexes *x, const struct st_index *i, struct str key,
    struct str row)
{
	struct st_derived input = input_of(key, row);
	const struct st_derived *d;

	if (i->collated)
		(void)st_collation_cost(x->catalog, key, row); /* notes it */
	if (input.done || st_derive_cache_get(x->precomputed, i->batch->arena,
			      i->def, &input)) {
		/* find_old_terms and derived_entry need the row. */
		if (input.error || i->def->covering)
			input.row = arena_str(i->batch->arena, row);
		return input;
	}
	d = i->known ? map_get(i->known, key) : NULL;
	return d && str_eq(d->row, row)
		   ? *d
		   : input_of(key, arena_str(i->batch->arena, row));
}

static void
add_to_batch(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct str key, struct str was, struct str is)
{
	struct st_index_batch *b;

	if (!is_maintained(i, kv) || (!was.len && !is.len) ||
	    st_index_same_inputs(x, i, key, was, is) ||
	    (i->def->inverted && !st_terms_wanted(x, i, kv, key)))
		return;
	if (!i->batch)
		begin_batch(x, i, kv);
	b = i->batch;
	b->changes = arena_more(
	    b->arena, b->changes, b->n, &b->cap_changes, sizeof *b->changes);
	b->rows = arena_more(
	    b->arena, b->rows, b->n, &b->cap_rows, 2 * sizeof *b->rows);
	key = arena_str(b->arena, key);
	b->changes[b->n] = (struct change){key, x->replacing};
	b->rows[2 * b->n] = batch_row(x, i, key, was);
	b->rows[2 * b->n + 1] = batch_row(x, i, key, is);
	b->bytes += was.len + is.len;
	if (++b->n == BATCH_CHANGES || b->bytes >= BATCH_BYTES)
		finish_batch(x, i, kv);
}

/* ---- changes ---- */

void
st_indexes_change(struct st_indexes *x, struct kv *kv, struct str key,
    struct str was, struct str is)
{
	for (uint32_t i = 0; i < x->n && !kv_failed(kv); i++) {
		struct st_index *index = &x->list[i];

		arena_reset(x->row);
		/* A deletion fails too: the old entry cannot be found. */
		if (index->broken)
			st_index_fail(x, index, kv, index->broken);
		else if (index->computed)
			add_to_batch(x, index, kv, key, was, is);
		else
			change_one(x, index, kv, key, was, is);
	}
}

static void
complete(struct st_indexes *x, struct st_index *i, struct st_derived *d)
{
	struct arena *a = i->batch->arena;
	struct buf key;
	bool has;

	if (d->done || st_derive_cache_get(x->precomputed, a, i->def, d))
		return;
	if (i->computed) {
		st_derive(a, i->table, i->def, d, 1);
		return;
	}
	buf_init(&key, a);
	d->error = ex_index_row_key(a, i->keys, d->pk, d->row, &key, &has);
	d->key = !d->error && has ? buf_view(&key) : STR_NONE;
}

void
st_index_change_derived(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct str key, struct st_derived *old, struct st_derived *new)
{
	ASSERT(!i->broken && !i->looks_ahead);
	/* The batch may have an earlier change of this row. */
	if (i->batch)
		finish_batch(x, i, kv);
	if (!is_maintained(i, kv) ||
	    (i->def->inverted && !st_terms_wanted(x, i, kv, key)))
		return;
	begin_batch(x, i, kv);
	if (!i->faulted) {
		complete(x, i, old);
		complete(x, i, new);
		finish_change(
		    x, i, kv, &(struct change){key, x->replacing}, old, new);
	}
	finish_batch(x, i, kv);
}

static void
flush_all(struct st_indexes *x, struct kv *kv, struct st_entry_rows *rows,
    bool of_changes)
{
	for (uint32_t k = 0; k < x->n; k++) {
		struct st_index *i = &x->list[k];

		if (i->batch)
			finish_batch(x, i, kv);
		if (i->looks_ahead)
			continue;
		i->writes.of_changes = of_changes;
		if (i->collated)
			st_costly_text_store(kv, x->catalog, i->def->table);
		if (st_index_may_fold(i->def))
			st_fold_flush(kv, x->arena, i->def->id, &i->writes,
			    rows, of_changes);
		else
			st_index_writes_flush(&i->writes, kv);
	}
}

void
st_indexes_flush(struct st_indexes *x, struct kv *kv)
{
	flush_all(x, kv, NULL, false);
}

void
st_indexes_flush_with(
    struct st_indexes *x, struct kv *kv, struct st_entry_rows *rows)
{
	flush_all(x, kv, rows, true);
}

/* A bulk load sorts its entries itself. */
static void
add_entry(
    struct st_indexes *x, struct st_index *i, struct str key, struct str value)
{
	if (i->loaded)
		kv_put(i->loaded, KV_INDEX, key, value);
	else
		st_index_writes_add(&i->writes, x->arena, key, value);
}

struct err *
st_index_add(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct str key, struct str value)
{
	struct entry entry;

	arena_reset(x->row);
	if (i->computed && !i->broken) {
		add_to_batch(x, i, kv, key, STR_NONE, value);
		return NULL;
	}
	TRY(entry_of(x, i, key, value, &entry));
	if (entry.key.len)
		add_entry(x, i, entry.key, entry_value(x, entry));
	return NULL;
}

struct err *
st_index_load(struct st_indexes *x, struct st_index *i, struct kv *kv,
    struct kv *entries, struct str key, struct str value)
{
	if (!ex_index_is_search(i->def)) {
		i->loaded = entries;
		TRY(st_index_add(x, i, kv, key, value));
		st_index_writes_flush(&i->writes, entries);
	} else if (i->upkeep != ST_UPKEEP_NONE) {
		i->upkeep = ST_UPKEEP_NONE;
		st_index_write(kv, x->row, i->def->id, x->slot,
		    &(struct st_index_record){.state = ST_INDEX_FILL});
	}
	return NULL;
}

/* ---- looking ---- */

/* Computes a row's entry if that is cheap. */
static bool
plain_entry(struct st_indexes *x, const struct st_index *i, struct str key,
    struct str row, struct entry *out)
{
	arena_reset(x->row);
	return !i->computed && !st_chunks_indexed(i->def, row) &&
	       !entry_of(x, i, key, row, out);
}

static bool
has_entry(struct st_indexes *x, const struct st_index *i, struct kv *kv,
    struct entry entry)
{
	struct str value = entry_value(x, entry), stored;

	return kv_get(kv, KV_INDEX, entry.key, &stored)
		   ? str_eq(stored, value)
		   : st_fold_implies(kv, x->row, i->def, entry.key, value);
}

bool
st_index_has_row(struct st_indexes *x, const struct st_index *i, struct kv *kv,
    struct str key, struct str row)
{
	struct entry entry;

	return plain_entry(x, i, key, row, &entry) &&
	       (!entry.key.len || has_entry(x, i, kv, entry));
}

/* Whether a stored row leads to this entry of the only index in `x`. */
static bool
has_its_row(
    struct st_indexes *x, struct kv *kv, struct str key, struct str value)
{
	const struct st_index *i = x->list;
	struct cl_row_head h;
	struct entry entry;
	struct str pk, row;
	struct str row_key;

	if (i->computed || !st_index_entry_pk(i->def, key, value, &pk))
		return false;
	row_key = st_key_of(x->arena, i->def->table, cl_key_slot_of(key), pk);
	return kv_get(kv, KV_ROWS, row_key, &row) && cl_row_head(row, &h) &&
	       !(h.flags & CL_ROW_TOMBSTONE) &&
	       plain_entry(x, i, row_key, row, &entry) &&
	       str_eq(entry.key, key);
}

struct look {
	struct kv *kv;
	struct st_indexes indexes;
	const struct st_index *i;
	uint64_t entries; /* that rows have */
	bool missing;
};

static void
look_at_row(struct look *l, struct str key, struct str value)
{
	struct entry entry;
	struct cl_row_head h;

	if (l->missing || !cl_row_head(value, &h) ||
	    (h.flags & CL_ROW_TOMBSTONE))
		return;
	arena_reset(l->indexes.row);
	/* A whole index has a key for each of its rows. */
	if (entry_of(&l->indexes, l->i, key, value, &entry)) {
		l->missing = true;
		return;
	}
	if (!entry.key.len)
		return;
	l->entries++;
	l->missing |= !has_entry(&l->indexes, l->i, l->kv, entry);
}

static void
look_at_stored(struct look *l, struct str key, struct str value)
{
	struct arena *a;

	if (!cl_row_is_large(value)) {
		look_at_row(l, key, value);
		return;
	}
	a = arena_new(l->indexes.arena, "large values");
	if (!st_chunks_for_index(l->kv, a, l->i->def, cl_key_slot_of(key),
		&(struct cl_row){str_skip(key, CL_KEY_PREFIX), value}, &value))
		look_at_row(l, key, value);
	arena_free(a);
}

static uint64_t
count_entries(struct kv *kv, struct arena *a, const struct cl_index *def,
    const struct cl_extent *e)
{
	struct kv_cur *c = st_index_cursor(kv, def);
	struct buf prefix;
	struct str k, v;
	uint64_t n = 0;

	buf_init(&prefix, a);
	cl_key_prefix(&prefix, def->id, st_span_prefix(e->slots));
	for (bool more = kv_seek(c, buf_view(&prefix), &k, &v);
	     more && cl_key_is_under(k, buf_view(&prefix));
	     more = kv_next(c, &k, &v))
		n += !st_entry_is_filler(v) &&
		     st_index_entry_is_in(e, def, k, v);
	kv_close(c);
	return n;
}

static bool
entries_are_right(struct look *l, struct st_slice *s)
{
	const struct cl_index *def = l->i->def;
	struct str k, v;

	for (bool more = st_slice_seek_rows(s, def->table, STR_NONE, &k, &v);
	     more && !l->missing; more = st_slice_next(s, &k, &v))
		look_at_stored(l, k, v);
	return !l->missing &&
	       count_entries(l->kv, s->arena, def, &s->extent) == l->entries;
}

bool
st_index_right(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    const struct cl_index *def, struct st_gid gid)
{
	struct look l = {.kv = kv};
	struct cl_extent extent = st_extent_of(c, gid, def->table);
	struct st_index_record r;
	struct st_slice rows;
	bool right;

	st_index_read(kv, a, def->id, gid.slot, &r);
	if (r.state != ST_INDEX_WHOLE)
		return def->state != CL_INDEX_PUBLIC || !has_faulted(&r);
	if (st_extent_is_empty(&extent))
		return true;
	st_indexes_open(&l.indexes, a, c, def->table, gid.slot);
	for (uint32_t i = 0; i < l.indexes.n; i++)
		if (l.indexes.list[i].def->id == def->id)
			l.i = &l.indexes.list[i];
	if (!l.i)
		return true; /* it failed, and goes */
	st_slice_open(&rows, kv, a, c, gid);
	right = def->inverted ? st_terms_right(kv, l.i, &rows)
			      : entries_are_right(&l, &rows);
	st_slice_close(&rows);
	return right;
}

void
st_index_forget(struct kv *kv, struct arena *a, uint32_t index, uint16_t slot,
    struct cl_span span)
{
	struct buf b;

	buf_init(&b, a);
	st_key_index(&b, index, slot);
	kv_del(kv, KV_META, buf_view(&b));
	if (st_span_prefix(span) & CL_SLOT_INTERLEAVED)
		return;
	b.len = 0;
	cl_key_prefix(&b, index, slot);
	kv_del_range(
	    kv, KV_INDEX, buf_view(&b), cl_key_after_prefix(a, buf_view(&b)));
}

bool
st_index_may_clear(const struct cl_extent *e)
{
	const struct cl_shards *m = e->shards;

	for (const struct cl_shard *s = m->list; s < m->list + m->n; s++)
		if (s->group == e->group && s->goes_to != s->group &&
		    !mutate("frozen_entries_cleared"))
			return false;
	return true;
}

/* Unless `kept` is NULL, it has that index, and entries of stored rows stay. */
static bool
clear_entries(struct kv *kv, struct arena *a, const struct cl_index *def,
    const struct cl_extent *e, struct st_indexes *kept, struct str *at)
{
	struct kv_cur *c = st_index_cursor(kv, def);
	uint32_t visited = 0, skipped = 0;
	bool has_buckets =
	    ex_index_is_search(def) && st_span_is_empty(e->slots);
	bool folded = st_is_folded(kv, a, def);
	struct st_index_writes removed = {.n = 0};
	struct str prefix, k, v;
	struct buf from;
	bool more;

	buf_init(&from, a);
	cl_key_prefix(&from, def->id, st_span_prefix(e->slots));
	buf_str(&from, *at);
	prefix = str_of(from.p, CL_KEY_PREFIX);
	for (more =
		 !st_extent_is_empty(e) && kv_seek(c, buf_view(&from), &k, &v);
	     more && cl_key_is_under(k, prefix); more = kv_next(c, &k, &v)) {
		if (visited == CLEAR_ENTRIES || skipped == ST_SLICE_SKIPS)
			break;
		if (!st_index_entry_is_in(e, def, k, v)) {
			skipped++;
			continue;
		}
		visited++;
		if ((folded && st_entry_is_filler(v)) ||
		    (kept && has_its_row(kept, kv, k, v)))
			continue;
		if (has_buckets)
			st_terms_remove(
			    kv, a, def, e->shards, &(struct cl_row){k, v});
		else if (folded)
			st_index_writes_add(&removed, a, k, STR_NONE);
		else
			kv_del(kv, KV_INDEX, arena_str(a, k));
	}
	more = more && cl_key_is_under(k, prefix);
	if (more)
		*at = arena_str(a, str_skip(k, CL_KEY_PREFIX));
	kv_close(c);
	st_fold_flush(kv, a, def->id, &removed, NULL, false);
	if (!more && has_buckets)
		st_terms_recount(kv, a, def, e);
	return more;
}

bool
st_index_clear(struct kv *kv, struct arena *a, const struct cl_index *def,
    const struct cl_extent *e, struct str *at)
{
	return clear_entries(kv, a, def, e, NULL, at);
}

bool
st_index_clear_strays(struct kv *kv, struct arena *a,
    const struct cl_catalog *c, const struct cl_index *def,
    const struct cl_extent *e, struct str *at)
{
	const struct cl_table *t = cl_catalog_table(c, def->table);
	struct st_index i;
	struct st_indexes x = {.catalog = c, .arena = a, .n = 1, .list = &i};

	if (!t || def->state == CL_INDEX_FAILED)
		return st_index_clear(kv, a, def, e, at);
	x.row = arena_new(a, "index row");
	open_one(&x, t, def, &i);
	return clear_entries(kv, a, def, e, &x, at);
}
