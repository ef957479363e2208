#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/engine/packs_int.h"

#define MARKER_BYTES 6u
#define ID_BYTES     4u
/* A job lists the packs that it changes once it has failed so often. */
#define FAILURES_BEFORE_REMEDY 1u

struct st_packs *
st_packs_new(struct arena *a)
{
	struct st_packs *p = NEW(a, struct st_packs);

	pthread_mutex_init(&p->lock, NULL);
	list_init(&p->committing);
	return p;
}

void
st_packs_configure(struct st_packs *p, uint32_t records)
{
	atomic_store(&p->run_min, records);
}

/* ---- ids that may have packs ---- */

static uint32_t
hint_of(unsigned file, const char *id)
{
	return ((uint32_t)(uint8_t)id[2] << 8 | (uint8_t)id[3]) * 2 + file % 2;
}

static void
add_hint(struct st_packs *p, uint32_t hint)
{
	atomic_fetch_or(&p->hints[hint / 64], UINT64_C(1) << hint % 64);
}

bool
st_id_may_have_packs(const struct st_packs *p, enum kv_file f, struct str key)
{
	uint32_t hint = hint_of(f, key.p);

	return atomic_load(&p->hints[hint / 64]) >> hint % 64 & 1;
}

static void
load_hints(struct st_packer *x)
{
	static const char prefix[] = {ST_PACK_MARKER};
	struct kv_cur *c = x->engine->open(x->kv, KV_META);
	struct str k, v;

	for (bool more = c->ops->seek(c, str_of(prefix, 1), &k, &v);
	     more && k.p[0] == ST_PACK_MARKER; more = c->ops->next(c, &k, &v))
		if (k.len == MARKER_BYTES && !mutate("packs_forgotten"))
			add_hint(x->packs, hint_of((uint8_t)k.p[1], k.p + 2));
	c->ops->close(c);
	if (!kv_failed(x->kv))
		atomic_store(&x->packs->has_hints, true);
}

static struct str
marker_key(char *room, enum kv_file f, struct str key)
{
	room[0] = ST_PACK_MARKER;
	room[1] = (char)f;
	memcpy(room + 2, key.p, ID_BYTES);
	return str_of(room, MARKER_BYTES);
}

/* Whether the first record from `key` on begins with `prefix`. A get would
 * invalidate the value of the job's previous one. */
static bool
is_next(struct st_packer *x, enum kv_file f, struct str key, struct str prefix)
{
	struct kv_cur *c = x->engine->open(x->kv, f);
	struct str k, v;
	bool found = c->ops->seek(c, key, &k, &v) && str_has_prefix(k, prefix);

	c->ops->close(c);
	return found;
}

static void
forget_clear_ranges(struct st_packer *x)
{
	for (uint32_t i = 0; i < CLEAR_SETS; i++)
		for (uint32_t k = 0; k < CLEAR_WAYS; k++)
			x->clear[i][k].from_len = 0;
}

void
st_announce_pack(struct st_packer *x, struct packed_file *pf, struct str key)
{
	char room[MARKER_BYTES];
	struct str marker = marker_key(room, pf->file, key);

	if (!mutate("pack_in_clear_range"))
		forget_clear_ranges(x);
	if (pf->marked && pf->marked == cl_key_table(key))
		return;
	pf->marked = cl_key_table(key);
	add_hint(x->packs, hint_of(pf->file, key.p));
	if (!is_next(x, KV_META, marker, marker))
		x->engine->put(x->kv, KV_META, marker, STR_NONE);
}

/* A purge goes upwards in slices, so only its last one walks over all the
 * deleted keys. The span keeps a concurrent job from adding a pack. */
void
st_retire_marker(
    struct st_packer *x, struct packed_file *pf, struct str key, struct str end)
{
	char room[MARKER_BYTES], highest[ID_BYTES + 2];
	struct str id = str_of(key.p, ID_BYTES);
	struct str marker = marker_key(room, pf->file, key);

	if ((str_has_prefix(end, id) && is_next(x, pf->file, end, id)) ||
	    !is_next(x, KV_META, marker, marker) ||
	    is_next(x, pf->file, id, id))
		return;
	memcpy(highest, id.p, id.len);
	memset(highest + id.len, 0xff, sizeof highest - id.len);
	st_span_add(x, pf->file, false, id, str_of(highest, sizeof highest));
	x->engine->del(x->kv, KV_META, marker);
	pf->marked = 0;
}

/* ---- keys that no pack covers ----
 *
 * The search for a pack walks over the deleted keys that follow, which can be
 * many at the end of a table or of a queue, and over the keys that its snapshot
 * lacks. So a thread remembers what such searches have found. Only a new pack
 * can cover those keys later, and another job's only in a later snapshot. */

static struct clear_range *
set_of(struct st_packer *x, enum kv_file f, struct str key)
{
	return x->clear[hint_of(f, key.p) % CLEAR_SETS];
}

static bool
has_key(const struct clear_range *r, enum kv_file f, struct str key)
{
	struct str from = str_of(r->from, r->from_len);

	return r->from_len && r->file == f &&
	       memcmp(r->from, key.p, ID_BYTES) == 0 &&
	       str_cmp(from, key) <= 0 &&
	       !(r->is_cut && str_has_prefix(key, from)) &&
	       str_cmp(key, str_of(r->to, r->to_len)) < r->has_end;
}

bool
st_key_may_be_packed(struct st_packer *x, enum kv_file f, struct str key)
{
	struct clear_range *set;
	uint64_t packed_at;

	if (!cl_key_is_interleaved(key) ||
	    !st_id_may_have_packs(x->packs, f, key))
		return false;
	set = set_of(x, f, key);
	packed_at = atomic_load(&x->packs->packed_at[st_id_class(key.p)]);
	for (struct clear_range *r = set; r < set + CLEAR_WAYS; r++) {
		if (r->begun < packed_at && (r->attempt != x->attempt ||
						mutate("own_search_forgotten")))
			r->from_len = 0;
		if (has_key(r, f, key)) {
			if (r->uses < UINT8_MAX)
				r->uses++;
			return false;
		}
	}
	return true;
}

void
st_note_clear(struct st_packer *x, enum kv_file f, struct str key,
    struct str end, bool has_end)
{
	struct clear_range *set = set_of(x, f, key), *least = set;
	size_t kept = end.len < CLEAR_KEY_BYTES ? end.len : CLEAR_KEY_BYTES;
	bool is_cut = key.len > CLEAR_KEY_BYTES;

	if (kv_failed(x->kv))
		return;
	if (is_cut)
		key.len = CLEAR_KEY_BYTES;
	for (struct clear_range *r = set; r < set + CLEAR_WAYS; r++) {
		r->uses = r->from_len && r->uses ? (uint8_t)(r->uses - 1) : 0;
		if (r->uses < least->uses || !r->from_len)
			least = r;
	}
	*least = (struct clear_range){.from_len = (uint8_t)key.len,
	    .to_len = (uint8_t)kept,
	    .file = (uint8_t)f,
	    .has_end = has_end,
	    .is_cut = is_cut,
	    .begun = x->begun,
	    .attempt = x->attempt};
	memcpy(least->from, key.p, key.len);
	memcpy(least->to, end.p, kept);
}

/* ---- attempts ---- */

struct st_packer *
st_packer_new(struct arena *a, struct st_packs *p, const struct kv_ops *engine)
{
	struct st_packer *x;

	if (!p)
		return NULL;
	x = NEW(a, struct st_packer);
	x->packs = p;
	x->engine = engine;
	return x;
}

void
st_packer_prepare(struct st_packer *x)
{
	if (x)
		x->begun = atomic_load(&x->packs->clock);
}

/* Most jobs use no pack, so this leaves the large arrays alone. */
static void
reset_file(struct packed_file *pf, enum kv_file f)
{
	pf->file = f;
	pf->in_run = pf->keeps_packs = false;
	pf->pause = pf->backoff = pf->marked = 0;
	pf->reader.cursor = pf->writer.cursor = NULL;
	pf->reader.is_pack = pf->writer.is_pack = false;
	pf->draft.kind = DRAFT_NONE;
	pf->found = pf->draft.from = pf->draft.to = pf->draft.bytes =
	    (struct buf){.len = 0};
}

void
st_packer_begin(struct st_packer *x, struct kv *kv)
{
	kv->packer = x;
	if (!x)
		return;
	kv->ops = &st_packed_ops;
	x->kv = kv;
	x->attempt++;
	x->records_packed = x->packs_changed = x->n_spans = 0;
	x->encoded = (struct buf){.len = 0};
	x->idle = NULL;
	for (enum kv_file f = 0; f < PACKED_FILES; f++)
		reset_file(&x->files[f], f);
	if (!atomic_load(&x->packs->has_hints))
		load_hints(x);
}

void
kv_expect_run(struct kv *kv, enum kv_file f, uint32_t n)
{
	struct st_packer *x = kv->packer;
	uint32_t least = x ? atomic_load(&x->packs->run_min) : 0;

	ASSERT(f < PACKED_FILES);
	if (least)
		x->files[f].in_run =
		    n >= least && !atomic_load(&x->packs->losers);
}

void
st_packer_keep_packs(struct kv *kv, enum kv_file f)
{
	kv_expect_run(kv, f, UINT32_MAX);
	if (kv->packer)
		kv->packer->files[f].keeps_packs = true;
}

void
st_note_edit(struct st_packer *x, enum kv_file f, struct str key)
{
	if (!x->edits)
		atomic_fetch_add(&x->packs->editors, 1);
	x->edits = true;
	if (x->failures < FAILURES_BEFORE_REMEDY || x->is_remedy)
		return;
	if (!x->met_arena) {
		x->met_arena = arena_new(NULL, "changed packs");
		buf_init(&x->met, x->met_arena);
	}
	buf_u8(&x->met, (uint8_t)f);
	buf_lenstr(&x->met, key);
}

void
st_packer_finish(struct st_packer *x)
{
	if (!x || x->kv->aborted)
		return;
	for (enum kv_file f = 0; f < PACKED_FILES; f++)
		st_draft_flush(x, &x->files[f]);
	if (!x->n_spans || x->kv->failed || st_spans_validate(x))
		return;
	x->kv->failed = true;
	if (!x->has_lost && !x->is_remedy) {
		x->has_lost = true;
		atomic_fetch_add(&x->packs->losers, 1);
	}
}

void
st_packer_end(struct st_packer *x, bool committed)
{
	if (!x)
		return;
	if (x->validated)
		st_spans_publish(x);
	if (committed && (x->records_packed || x->packs_changed)) {
		metric_add(M_ENGINE_RECORDS_PACKED, x->records_packed);
		metric_add(M_ENGINE_PACKS_CHANGED, x->packs_changed);
	}
	x->failures += !committed;
	if (!x->edits)
		return;
	/* The packs that it has split are back. */
	if (!committed && !mutate("rolled_back_split_trusted"))
		forget_clear_ranges(x);
	atomic_fetch_sub(&x->packs->editors, 1);
	x->edits = false;
}

/* ---- jobs that keep failing ---- */

static void
unpack_job(struct kv *kv, void *arg)
{
	struct st_packer *x = arg;
	struct cur c = cur_of(str_skip(buf_view(&x->met), x->remedied));
	enum kv_file f = cur_u8(&c);

	(void)kv;
	st_unpack(x, f, cur_lenstr(&c));
	x->remedied = x->met.len - c.left;
}

bool
st_packer_next_remedy(struct st_packer *x, struct engine_job *job)
{
	if (!x || !x->met_arena)
		return false;
	x->is_remedy = x->remedied < x->met.len;
	if (!x->is_remedy)
		x->met.len = x->remedied = 0;
	*job = (struct engine_job){
	    .kind = ENGINE_WRITE, .run = unpack_job, .arg = x};
	CODE_PROBE("contended_pack_unpacked", x->is_remedy);
	return x->is_remedy;
}

bool
st_packer_may_be_blocked(const struct st_packer *x)
{
	return x && atomic_load(&x->packs->editors) > 0;
}

void
st_packer_job_done(struct st_packer *x)
{
	if (!x)
		return;
	if (x->has_lost)
		atomic_fetch_sub(&x->packs->losers, 1);
	if (x->met_arena)
		arena_free(x->met_arena);
	x->met_arena = NULL;
	x->has_lost = false;
	x->failures = 0;
}
