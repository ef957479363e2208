/* The search takes a few seeks for each table and index. Its position is the
 * file (1) and a key. All keys here are in their stored form (kv.c). */
#include "storage/repair/misplaced.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/object_ids.h"
#include "cluster/shard_walk.h"
#include "storage/engine/damage.h"
#include "storage/engine/kv.h"
#include "storage/member/join.h"
#include "storage/repair/corrupt.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"

#define SEEKS_MAX    1000u
#define SUSPECTS_MAX 16u

/* ---- the keys that can exist ---- */

static const struct cl_placement *
placement_of(const struct cl_catalog *c, uint32_t table)
{
	uint32_t placement;

	return st_slice_owner(c, table, &placement) == ST_OWNER_KNOWN
		   ? cl_catalog_placement(c, placement)
		   : NULL;
}

bool
st_group_of_stored(
    const struct cl_catalog *c, struct str key, struct st_gid *gid)
{
	const struct cl_placement *p = placement_of(c, cl_key_table(key));
	const struct cl_shards *shards = cl_shards_of(c, cl_key_table(key));
	uint32_t table;
	uint16_t slot, group;
	struct str pk;

	if (mutate("corrupt_key_trusted"))
		return st_slice_group_of(c, key, gid);
	if (!p || !p->n_slots || !cl_key_split(key, &table, &slot, &pk) ||
	    cl_key_is_interleaved(key) != p->ranged)
		return false;
	if (!cl_rows_are_ordered(c, table))
		group = cl_slot_group(p, slot);
	else if (str_cmp(pk, ST_CHUNKS_END) < 0)
		group = shards->list[st_stored_shard_at(shards, pk)].group;
	else
		return false;
	if (group >= p->n_slots)
		return false;
	*gid = (struct st_gid){p->id, group, p->slots[group].epoch};
	return true;
}

struct search {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	enum kv_file file;
	struct str from, next; /* `next` is empty at the file's end */
	struct cl_row suspects[SUSPECTS_MAX];
	uint32_t n;
};

static struct str
bound(const struct search *s, uint32_t id, uint32_t slot, struct str rest)
{
	return st_key_of(s->arena, id, (uint16_t)slot, rest);
}

/* No key that kv.c stores under the id reaches this one. */
static struct str
end_of_id(const struct search *s, uint32_t id)
{
	return bound(s, id, CL_SLOT_INTERLEAVED + 1, STR_NONE);
}

/* A table keeps the layout of its keys as long as it has its id. All records
 * of a dropped id are left to purge.c, because a backup may still read them. */
static struct cl_key_range
possible_keys(const struct search *s, uint32_t id)
{
	const struct cl_catalog *c = s->catalog;
	const struct cl_index *index = cl_catalog_index(c, id);
	struct cl_key_range keys = {
	    bound(s, id, 0, STR_NONE), end_of_id(s, id)};
	const struct cl_placement *p = NULL;
	uint32_t placement;
	bool known = index != NULL;

	if (s->file == KV_ROWS)
		known = st_slice_owner(c, id, &placement) == ST_OWNER_KNOWN;
	if (known)
		p = placement_of(c, s->file == KV_ROWS ? id : index->table);
	else if (id < CL_ID_FIRST || !cl_id_is_assigned(c, id))
		keys.end = keys.start;
	if (!p || !p->n_slots)
		return keys;
	if (p->ranged)
		keys.start = bound(s, id, CL_SLOT_INTERLEAVED, STR_NONE);
	else
		keys.end = bound(s, id, p->n_slots, STR_NONE);
	if (s->file == KV_ROWS && cl_rows_are_ordered(c, id))
		keys.end = bound(s, id, CL_SLOT_INTERLEAVED, ST_CHUNKS_END);
	return keys;
}

static bool
is_within(struct cl_key_range keys, struct str key)
{
	return str_cmp(keys.start, key) <= 0 && str_cmp(key, keys.end) < 0;
}

/* ---- searching and removing ---- */

/* A row that matches its checksum was written under its key, whatever the
 * catalog says. Its table is then newer than the catalog. */
static void
search_job(struct kv *kv, void *arg)
{
	struct search *s = arg;
	struct kv_cur *c = kv_open_stored(kv, s->file);
	struct str k, v;
	bool more = kv_seek(c, s->from, &k, &v);

	s->n = 0;
	for (uint32_t i = 0; more && i < SEEKS_MAX && s->n < SUSPECTS_MAX;
	     i++) {
		struct cl_key_range keys = possible_keys(s, cl_key_table(k));
		struct str end = end_of_id(s, cl_key_table(k));

		if (is_within(keys, k)) {
			more = kv_seek(c, keys.end, &k, &v);
		} else if (s->file == KV_ROWS && str_cmp(k, end) < 0 &&
			   kv_checksum_matches(k, v)) {
			more = kv_seek(c, end, &k, &v);
		} else {
			s->suspects[s->n++] = (struct cl_row){
			    arena_str(s->arena, k), arena_str(s->arena, v)};
			more = kv_next(c, &k, &v);
		}
	}
	s->next = more ? arena_str(s->arena, k) : STR_NONE;
	kv_close(c);
}

/* The catalog assigns an id before anything is written under it. So only a
 * catalog that is newer than the search proves that an id was unused. */
static bool
confirm(struct st_node *n, struct search *s)
{
	const uint32_t suspects = s->n;

	if (suspects && st_catalog_fresh(n, s->arena, true))
		return false;
	s->catalog = st_catalog_pin(n, s->arena);
	s->n = 0;
	for (uint32_t i = 0; i < suspects; i++) {
		const struct cl_row r = s->suspects[i];

		if (!is_within(possible_keys(s, cl_key_table(r.key)), r.key))
			s->suspects[s->n++] = r;
	}
	return true;
}

struct saving {
	struct engine_damage *damage;
	const struct search *search;
	struct err *error;
};

static void
save_job(void *arg)
{
	struct saving *j = arg;
	const struct search *s = j->search;

	for (uint32_t i = 0; i < s->n && !j->error; i++)
		j->error = j->damage->save_row(j->damage, s->arena,
		    s->suspects[i].key, s->suspects[i].value);
}

/* Index entries can be derived again, and an engine in memory has no files. */
static bool
save(struct st_node *n, const struct search *s)
{
	struct saving *j;

	if (s->file != KV_ROWS || !n->engine->damage ||
	    mutate("misplaced_row_unsaved"))
		return true;
	j = NEW(s->arena, struct saving);
	*j = (struct saving){n->engine->damage, s, NULL};
	fiber_compute(n->world, save_job, j);
	if (j->error)
		LOG(n->world, LOG_ERROR, "scrub", "misplaced",
		    "id=%u: could not save a row with a damaged key: %s",
		    cl_key_table(s->suspects->key), j->error->message);
	return !j->error;
}

/* A new table may have taken the id and written the key by now. */
static void
remove_job(struct kv *kv, void *arg)
{
	const struct search *s = arg;

	for (uint32_t i = 0; i < s->n; i++)
		kv_del_stored(
		    kv, s->file, s->suspects[i].key, s->suspects[i].value);
}

/* If one byte of the table's id has changed, the checksum tells which. */
static void
blame_origin(struct st_node *n, const struct search *s, struct cl_row row)
{
	struct str key = arena_str(s->arena, row.key);
	uint8_t *bytes = (uint8_t *)(uintptr_t)key.p;
	struct st_group *g = NULL;
	struct st_gid gid;

	for (uint32_t i = 0; key.len >= CL_KEY_PREFIX && i < 4 * 256; i++) {
		memcpy(bytes, row.key.p, sizeof(uint32_t));
		bytes[i / 256] = (uint8_t)i;
		if (!placement_of(s->catalog, cl_key_table(key)) ||
		    !kv_checksum_matches(key, row.value))
			continue;
		if (cl_key_is_interleaved(key))
			memcpy(bytes + sizeof(uint32_t), row.value.p,
			    sizeof(uint16_t));
		if (st_group_of_stored(s->catalog, key, &gid) &&
		    st_catalog_is_member(n, gid))
			g = st_group_exactly(n, gid);
		break;
	}
	if (g && st_group_loaded(g) && !g->ended)
		st_corrupt_found(g);
}

static bool
remove_some(struct st_node *n, struct search *s, bool blames)
{
	s->catalog = st_catalog_pin(n, s->arena);
	engine_run(n->engine, ENGINE_LANE_POOL, ENGINE_READ, search_job, s);
	if (!confirm(n, s))
		return false;
	if (!s->n)
		return true;
	CODE_PROBE("misplaced_row_blocks_snapshot", blames);
	for (uint32_t i = 0; blames && i < s->n; i++)
		blame_origin(n, s, s->suspects[i]);
	if (!save(n, s) || engine_run(n->engine, ST_LANE_META, ENGINE_WRITE,
			       remove_job, s) != ENGINE_OK)
		return false;
	metric_inc(M_NODE_SCRUB_DIFFERENCES);
	LOG(n->world, LOG_ERROR, "scrub", "misplaced", "id=%u count=%u: %s",
	    cl_key_table(s->suspects->key), s->n,
	    s->file == KV_ROWS ? "moved rows with damaged keys to misplaced/"
			       : "removed index entries with damaged keys");
	return true;
}

bool
st_misplaced_step(struct st_node *n, struct buf *position, uint64_t *saved)
{
	struct st_scratch *scratch = st_scratch_new(n, "misplaced");
	struct cur at = cur_of(buf_view(position));
	struct search s = {.arena = scratch->arena, .file = KV_ROWS};
	bool ok;

	if (at.left && cur_u8(&at) == KV_INDEX)
		s.file = KV_INDEX;
	s.from =
	    at.left ? arena_str(s.arena, str_of(at.p, at.left)) : STR("\0");
	ok = remove_some(n, &s, false);
	if (ok)
		position->len = 0;
	if (ok && s.file == KV_ROWS)
		*saved += s.n;
	if (ok && (s.next.len || s.file == KV_ROWS)) {
		buf_u8(position, (uint8_t)(s.next.len ? s.file : KV_INDEX));
		buf_str(position, s.next);
	}
	st_scratch_free(scratch);
	return ok;
}

/* The snapshot is retried, so one finding is enough. Tables may lie between the
 * unassigned ids. */
void
st_misplaced_unblock(struct st_node *n)
{
	struct search s = {.file = KV_ROWS};
	struct cl_id_range unassigned = {.first = CL_ID_TEMP};
	struct st_scratch *scratch;

	if (!st_catalog_has_level(n, CL_FEATURE_VALUE_CHECK) ||
	    n->state != ST_NODE_SERVING || mutate("misplaced_row_awaited"))
		return;
	scratch = st_scratch_new(n, "misplaced");
	s.arena = scratch->arena;
	(void)cl_ids_next_unassigned(n->catalog.snap, 0, &unassigned);
	s.from = bound(&s, unassigned.first, 0, STR_NONE);
	while (remove_some(n, &s, !mutate("missing_row_copied")) && !s.n &&
	       s.next.len && n->state == ST_NODE_SERVING)
		s.from = s.next;
	st_scratch_free(scratch);
}
