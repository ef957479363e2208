#include "cluster/journal.h"

#include "base/mutate.h"
#include <zstd.h>
#include <zstd_errors.h>

#include "cluster/feature.h"
#include "cluster/publication.h"
#include "cluster/row.h"

#define FORMAT     1u
#define STANDALONE 1u
#define VARINT_MAX 10u  /* bytes */
#define ZSTD_LEVEL (-1) /* it removes repetitions, and no more */

/* ---- which databases have one ---- */

static const struct cl_replication_slot *
next_slot(const struct cl_catalog *c, uint32_t database, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_each(c, CL_REPLICATION_SLOT, at)))
		if (o->u.slot.database == database &&
		    !cl_slot_loss(c, &o->u.slot).len)
			return &o->u.slot;
	return NULL;
}

bool
cl_journal_is_on(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_replication_slot *s;

	for (size_t at = 0; (s = next_slot(c, database, &at));)
		if (s->journaled)
			return true;
	return false;
}

bool
cl_journal_covers(const struct cl_catalog *c, const struct cl_table *t)
{
	return cl_journal_is_on(c, t->database) && cl_is_publishable(c, t);
}

static uint32_t
newest_fence(const struct cl_catalog *c, uint32_t database, uint32_t below,
    bool journaled)
{
	const struct cl_replication_slot *s;
	uint32_t newest = 0;

	for (size_t at = 0; (s = next_slot(c, database, &at));) {
		uint32_t fence = journaled ? s->fence : s->net_fence;

		if (fence > newest && fence < below)
			newest = fence;
	}
	return newest;
}

uint32_t
cl_journal_fence(const struct cl_catalog *c, uint32_t database, uint32_t below)
{
	return newest_fence(c, database, below, true);
}

/* A table without a name is a rewrite's copy, or is being created. Slots wait
 * for those transactions instead. */
static uint32_t
table_fence(
    const struct cl_catalog *c, uint32_t table, uint32_t below, bool journaled)
{
	const struct cl_object *o;

	if (!cl_kind_count(c, CL_REPLICATION_SLOT))
		return 0;
	o = cl_find(c, CL_TABLE, table);
	return o && !o->unnamed && cl_is_publishable(c, &o->u.table)
		   ? newest_fence(c, o->u.table.database, below, journaled)
		   : 0;
}

uint32_t
cl_journal_fence_of(const struct cl_catalog *c, uint32_t table, uint32_t below)
{
	return table_fence(c, table, below, true);
}

uint32_t
cl_net_fence_of(const struct cl_catalog *c, uint32_t table, uint32_t below)
{
	return table_fence(c, table, below, false);
}

bool
cl_journal_is_missing(const struct cl_catalog *c, uint32_t database, bool soon)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	const struct cl_replication_slot *s;

	for (size_t at = 0; (s = next_slot(c, database, &at));)
		if (!s->journal_from &&
		    (!s->unfinished || (soon && !s->journaled) ||
			(s->net_fence && !mutate("net_slot_binds_late"))))
			return true;
	return cluster && cluster->level < CL_FEATURE_JOURNAL;
}

/* Level 10 stored no mark. But level 9 had no wal2json, and a slot that is
 * younger than its fence was created when the journal existed. */
bool
cl_slot_omits_values(uint32_t id, const struct cl_replication_slot *s)
{
	return s->omits_values || (s->fence && s->fence < id) ||
	       str_eq(s->plugin, STR("wal2json"));
}

static bool
has_row_filter(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_object *pub;
	struct cl_coverage how;

	for (size_t at = 0; (pub = cl_each(c, CL_PUBLICATION, &at));)
		if (cl_publishes(c, pub, t, &how) && how.entry &&
		    how.entry->filter)
			return true;
	return false;
}

bool
cl_journal_needs_values(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_REPLICATION_SLOT, &at));)
		if (o->u.slot.database == t->database && o->u.slot.journaled &&
		    !cl_slot_omits_values(o->id, &o->u.slot))
			return has_row_filter(c, t);
	return false;
}

bool
cl_slots_cover(const struct cl_catalog *c, const struct cl_table *t)
{
	size_t at = 0;

	return next_slot(c, t->database, &at) && cl_is_publishable(c, t);
}

/* ---- pieces ---- */

static void
put_bound(struct buf *b, uint32_t database, cl_stamp time)
{
	buf_str(b, CL_JOURNAL_FROM);
	buf_be32(b, database);
	buf_be64(b, time);
}

void
cl_journal_key_put(struct buf *b, const struct cl_journal_key *k)
{
	put_bound(b, k->database, k->time);
	buf_be64(b, k->writer);
	buf_be32(b, k->number);
	buf_be16(b, k->size);
	buf_be16(b, k->nonce);
}

bool
cl_journal_key_get(struct str pk, struct cl_journal_key *out)
{
	struct cur in = cur_of(pk);
	struct str mark = cur_bytes(&in, 1);

	out->database = cur_be32(&in);
	out->time = cur_be64(&in);
	out->writer = cur_be64(&in);
	out->number = cur_be32(&in);
	out->size = cur_be16(&in);
	out->nonce = cur_be16(&in);
	return cur_done(&in) && str_eq(mark, CL_JOURNAL_FROM);
}

struct str
cl_journal_bound(struct arena *a, uint32_t database, cl_stamp time)
{
	struct buf b;

	buf_init(&b, a);
	put_bound(&b, database, time);
	return buf_view(&b);
}

/* Returns an empty string unless it saves an eighth. */
static struct str
compress(struct arena *a, struct str bytes)
{
	size_t room = bytes.len - bytes.len / 8;
	char *frame = arena_alloc_raw(a, room);
	size_t n = ZSTD_compress(frame, room, bytes.p, bytes.len, ZSTD_LEVEL);

	return ZSTD_isError(n) ? STR_NONE : str_of(frame, n);
}

void
cl_journal_piece_put(struct buf *row, struct str bytes)
{
	struct str frame = bytes.len < CL_JOURNAL_COMPRESS_MIN
			       ? STR_NONE
			       : compress(row->arena, bytes);

	ASSERT(bytes.len <= CL_JOURNAL_PIECE_MAX);
	cl_row_begin(row, 0);
	if (frame.len)
		cl_row_col(
		    row, CL_JOURNAL_COMPRESSED_COLUMN, CL_TAG_BYTEA, frame);
	else
		cl_row_col(row, CL_JOURNAL_PLAIN_COLUMN, CL_TAG_BYTEA, bytes);
}

struct err *
cl_journal_malformed(struct arena *a)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED,
	    "a record of the replication journal is malformed or incomplete");
}

static struct err *
decompress(struct arena *a, struct str frame, struct str *bytes)
{
	/* The values for an unknown size and a bad frame are above the limit.
	 */
	unsigned long long size = ZSTD_getFrameContentSize(frame.p, frame.len);
	char *plain;
	size_t n;

	if (size > CL_JOURNAL_PIECE_MAX)
		return cl_journal_malformed(a);
	plain = arena_alloc_raw(a, size);
	n = ZSTD_decompress(plain, size, frame.p, frame.len);
	if (ZSTD_getErrorCode(n) == ZSTD_error_memory_allocation)
		return ERR(a, ERRCODE_OUT_OF_MEMORY, "out of memory");
	if (n != size)
		return cl_journal_malformed(a);
	*bytes = str_of(plain, n);
	return NULL;
}

struct err *
cl_journal_piece_get(struct arena *a, struct str row, struct str *bytes)
{
	struct cl_row_cur it;
	struct cl_row_col col;

	if (!cl_row_open(row, &it) || !cl_row_next(&it, &col) ||
	    col.tag != CL_TAG_BYTEA)
		return cl_journal_malformed(a);
	if (col.id == CL_JOURNAL_COMPRESSED_COLUMN)
		return decompress(a, col.v, bytes);
	*bytes = col.v;
	return col.id == CL_JOURNAL_PLAIN_COLUMN ? NULL
						 : cl_journal_malformed(a);
}

/* ---- records ---- */

void
cl_journal_head_put(struct buf *b, const struct cl_journal_head *h)
{
	buf_u8(b, FORMAT);
	buf_u8(b, h->standalone ? STANDALONE : 0);
	buf_varint(b, h->xid);
	buf_varint(b, h->changes);
	buf_varint(b, h->bytes);
	buf_lenstr(b, h->origin);
}

bool
cl_journal_head_get(struct cur *in, struct cl_journal_head *out)
{
	uint8_t format = cur_u8(in), flags = cur_u8(in);

	out->standalone = flags & STANDALONE;
	out->xid = cur_varint(in);
	out->changes = cur_varint(in);
	out->bytes = cur_varint(in);
	out->origin = cur_lenstr(in);
	return !in->bad && format == FORMAT && flags <= STANDALONE &&
	       out->changes <= out->bytes && out->origin.len <= CL_NAME_MAX &&
	       str_utf8(out->origin, NULL);
}

void
cl_journal_entry_parts(struct arena *a, const struct cl_journal_entry *e,
    struct str out[CL_JOURNAL_PARTS])
{
	const struct str strings[] = {e->key, e->row, e->old_key, e->old_row};
	size_t ends[4], size = e->unchanged.len;
	struct buf numbers, first;

	buf_init(&numbers, a);
	buf_u8(&numbers, (uint8_t)e->kind);
	buf_u8(&numbers, e->flags);
	buf_varint(&numbers, e->id);
	for (size_t i = 0; i < 4; i++) {
		buf_varint(&numbers, strings[i].len);
		ends[i] = numbers.len;
		size += strings[i].len;
		out[2 * i + 1] = strings[i];
	}
	buf_init(&first, a);
	buf_varint(&first, size + numbers.len);
	buf_str(&first, str_of(numbers.p, ends[0]));
	out[0] = buf_view(&first);
	for (size_t i = 1; i < 4; i++)
		out[2 * i] =
		    str_of(numbers.p + ends[i - 1], ends[i] - ends[i - 1]);
	out[CL_JOURNAL_PARTS - 1] = e->unchanged;
}

static bool
is_sound(const struct cl_journal_entry *e)
{
	if (e->unchanged.len && (e->kind != CL_JOURNAL_UPDATE ||
				    e->unchanged.len % sizeof(uint32_t)))
		return false;
	switch (e->kind) {
	case CL_JOURNAL_INSERT:
		return e->flags <= CL_JOURNAL_HALF && e->row.len;
	case CL_JOURNAL_UPDATE:
		return !e->flags && e->row.len;
	case CL_JOURNAL_DELETE:
		return e->flags <= CL_JOURNAL_HALF && e->old_row.len;
	case CL_JOURNAL_TRUNCATE:
		return e->oids.len && e->oids.len % sizeof(uint32_t) == 0;
	case CL_JOURNAL_MESSAGE:
		return str_utf8(e->prefix, NULL);
	case CL_JOURNAL_DEFINITION:
		return e->flags > CL_ROLE && e->flags <= CL_KIND_MAX;
	}
	return false;
}

bool
cl_journal_entry_get(struct cur *in, struct cl_journal_entry *out)
{
	struct cur rest = *in, body;
	uint64_t size = cur_varint(&rest), id;

	if (rest.bad ? in->left >= VARINT_MAX : size > CL_JOURNAL_ENTRY_MAX)
		in->bad = true;
	if (in->bad || rest.bad || size > rest.left)
		return false;
	body = cur_of(cur_bytes(&rest, size));
	out->kind = (enum cl_journal_kind)cur_u8(&body);
	out->flags = cur_u8(&body);
	id = cur_varint(&body);
	out->id = (uint32_t)id;
	out->key = cur_lenstr(&body);
	out->row = cur_lenstr(&body);
	out->old_key = cur_lenstr(&body);
	out->old_row = cur_lenstr(&body);
	out->unchanged = cur_bytes(&body, body.left);
	*in = rest;
	in->bad = !cur_done(&body) || id > UINT32_MAX || !is_sound(out);
	return !in->bad;
}
