#include <inttypes.h>
#include <stdio.h>
#include <xxhash.h>
#define ZSTD_STATIC_LINKING_ONLY /* for ZSTD_c_literalCompressionMode */
#include <zstd.h>

#include "base/map.h"
#include "cluster/backup/blocks_int.h"
#include "cluster/catalog.h"
#include "cluster/chunk.h"
#include "cluster/row.h"

/* A block ends with the row that passes this size. */
#define BLOCK_BYTES  (1u << 20)
#define ROW_MAX      (8u << 20) /* key and value */
#define BLOCK_MAX    (BLOCK_BYTES + ROW_MAX + 20u)
#define BLOCK_HEADER 8u
#define BLOCK_SUM    8u
#define PIECE_BYTES  (32u << 20)
/* Of further files of a base, a check sees only the names. */
#define ENDS_CHECKED (2 * CL_BACKUP_STREAMS_MAX)
/* With entropy coding of literals, this level compresses rows almost as well as
 * level 1, in half the time. */
#define LEVEL (-3)

bool
cl_key_is_catalog(struct str key)
{
	struct cur c = cur_of(key);
	uint32_t table = cur_be32(&c);

	return table == CL_TABLE_OBJECTS || table == CL_TABLE_NAMES;
}

/* Returns what is wrong with the row, or NULL. */
static const char *
row_fault(const struct cl_row_limits *l, struct str key, struct str value)
{
	struct cl_row_head h = {0};

	if (key.len < CL_KEY_PREFIX || key.len + value.len > ROW_MAX ||
	    ((value.len || !l->inherits) && !cl_row_head(value, &h)))
		return "a row is malformed";
	if (h.stamp > l->upto)
		return "a row is newer than the file's timestamp";
	if (l->kind == CL_FILE_SEGMENT)
		return h.stamp > l->after
			   ? NULL
			   : "a row is older than the segment's start";
	if (h.flags & CL_ROW_TOMBSTONE)
		return "a row is marked as deleted";
	return cl_key_is_catalog(key) == (l->kind == CL_FILE_CATALOG)
		   ? NULL
		   : "a row belongs in another file";
}

/* ---- writing ---- */

static void
free_compressor_ev(void *arg)
{
	ZSTD_freeCCtx(arg);
}

static struct err *
append(struct cl_rows_writer *w, struct arena *a)
{
	TRY(filestore_append(w->file, a, buf_view(&w->packed)));
	w->size += w->packed.len;
	w->packed.len = 0;
	return NULL;
}

static struct err *
create(struct cl_rows_writer *w, struct arena *a)
{
	struct err *e;

	if (w->created)
		return NULL;
	e = filestore_create(w->store, w->arena, w->name, &w->file);
	if (e)
		return err_copy(a, e);
	w->created = true;
	w->compressor = ZSTD_createCCtx();
	ASSERT(w->compressor);
	/* A library that rejects a parameter still writes valid frames. */
	(void)ZSTD_CCtx_setParameter(
	    w->compressor, ZSTD_c_compressionLevel, LEVEL);
	(void)ZSTD_CCtx_setParameter(
	    w->compressor, ZSTD_c_literalCompressionMode, ZSTD_ps_enable);
	arena_cleanup(w->arena, free_compressor_ev, w->compressor);
	buf_init(&w->packed, w->arena);
	cl_header_put(&w->packed, w->limits.kind, 1);
	return append(w, a);
}

static struct err *
write_block(struct cl_rows_writer *w, struct arena *a)
{
	size_t room = ZSTD_compressBound(w->raw.len), n;
	struct buf *b = &w->packed;
	uint8_t *to;

	TRY(create(w, a));
	if (!w->raw.len)
		return NULL;
	to = buf_reserve(b, BLOCK_HEADER + room + BLOCK_SUM);
	n = ZSTD_compress2(
	    w->compressor, to + BLOCK_HEADER, room, w->raw.p, w->raw.len);
	if (ZSTD_isError(n))
		return ERR(a, ERRCODE_OUT_OF_MEMORY,
		    "could not compress backup file \"%s/%s\": %s",
		    filestore_path(w->store), w->name, ZSTD_getErrorName(n));
	buf_le32(b, (uint32_t)n);
	buf_le32(b, (uint32_t)w->raw.len);
	b->len += n;
	w->trailer.blocks =
	    XXH3_64bits_withSeed(b->p, b->len, w->trailer.blocks);
	buf_le64(b, w->trailer.blocks);
	w->raw.len = 0;
	return append(w, a);
}

static struct err *
end_piece(struct cl_rows_writer *w, struct arena *a)
{
	struct cl_piece *p = &w->piece;

	TRY(write_block(w, a));
	if (!p->rows)
		return NULL;
	p->last = arena_str(w->arena, buf_view(&w->last));
	p->end = w->size;
	p->checksum = w->trailer.blocks;
	w->pieces = arena_more(
	    w->arena, w->pieces, w->n_pieces, &w->cap_pieces, sizeof *p);
	w->pieces[w->n_pieces++] = *p;
	p->rows = 0;
	return NULL;
}

/* Chunks sort after all rows of their table, so a piece with both would overlap
 * the pieces of all later shards. */
static bool
continues_piece(const struct cl_rows_writer *w, struct str key)
{
	struct str last = buf_view(&w->last);

	return w->piece.bytes < PIECE_BYTES &&
	       memcmp(key.p, last.p, sizeof(uint32_t)) == 0 &&
	       cl_key_cmp(last, key) < 0 &&
	       cl_key_is_chunk(last) == cl_key_is_chunk(key);
}

static struct err *
add_to_piece(
    struct cl_rows_writer *w, struct arena *a, struct str key, size_t bytes)
{
	uint16_t slot = cl_key_slot_of(key);
	struct cl_piece *p = &w->piece;

	if (p->rows && !continues_piece(w, key))
		TRY(end_piece(w, a));
	if (!p->rows)
		*p = (struct cl_piece){.first = arena_str(w->arena, key),
		    .low_slot = slot,
		    .offset = w->created ? w->size : CL_FILE_HEADER};
	p->low_slot = slot < p->low_slot ? slot : p->low_slot;
	p->high_slot = slot > p->high_slot ? slot : p->high_slot;
	p->rows++;
	p->bytes += bytes;
	buf_set(&w->last, key);
	return NULL;
}

struct str
cl_rows_unless_inherited(struct str value, cl_stamp since)
{
	struct cl_row_head h;

	return since && cl_row_head(value, &h) && h.stamp <= since ? STR_NONE
								   : value;
}

struct err *
cl_rows_write(
    struct cl_rows_writer *w, struct arena *a, struct str key, struct str value)
{
	const char *fault = row_fault(&w->limits, key, value);

	if (fault)
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "could not write backup file \"%s/%s\": %s",
		    filestore_path(w->store), w->name, fault);
	if (!w->raw.arena) {
		buf_init(&w->raw, w->arena);
		buf_init(&w->last, w->arena);
	}
	if (w->has_pieces)
		TRY(add_to_piece(w, a, key, key.len + value.len));
	buf_lenstr(&w->raw, key);
	buf_lenstr(&w->raw, value);
	w->trailer.rows++;
	w->trailer.bytes += key.len + value.len;
	return w->raw.len < BLOCK_BYTES ? NULL : write_block(w, a);
}

struct err *
cl_rows_finish(struct cl_rows_writer *w, struct arena *a)
{
	struct filestore_file *file;

	TRY(end_piece(w, a));
	cl_trailer_put(&w->packed, &w->trailer);
	TRY(append(w, a));
	file = w->file;
	w->file = NULL;
	return filestore_finish(file, a);
}

struct cl_manifest_file
cl_rows_entry(const struct cl_rows_writer *w)
{
	return (struct cl_manifest_file){w->limits.kind, w->stream, w->size,
	    w->trailer.checksum, w->pieces, w->n_pieces};
}

void
cl_rows_discard(struct cl_rows_writer *w)
{
	if (w->file)
		filestore_abandon(w->file);
	w->file = NULL;
	if (w->created)
		w->created =
		    filestore_remove(w->store, w->arena, w->name) != NULL;
}

void
cl_rows_count(const struct cl_rows_writer *w, struct cl_backup_totals *t)
{
	t->rows += w->trailer.rows;
	t->bytes += w->trailer.bytes;
	t->stored += w->size;
}

/* ---- reading ---- */

static void
free_decompressor_ev(void *arg)
{
	ZSTD_freeDCtx(arg);
}

void
cl_rows_reader_init(
    struct cl_rows_reader *r, struct filestore *s, struct arena *a)
{
	*r = (struct cl_rows_reader){
	    .file = {s, a, r->name}, .decompressor = ZSTD_createDCtx()};
	ASSERT(r->decompressor);
	arena_cleanup(a, free_decompressor_ev, r->decompressor);
	buf_init(&r->raw, a);
	buf_init(&r->packed, a);
}

/* Reads into r->packed. */
static struct err *
read_at(struct cl_rows_reader *r, uint64_t offset, size_t len)
{
	r->packed.len = 0;
	if (!r->loaded.p)
		TRY(filestore_read(r->file.store, r->file.arena, r->name,
		    offset, buf_reserve(&r->packed, len), len, &r->packed.len));
	else if (str_skip(r->loaded, offset).len >= len)
		buf_put(&r->packed, r->loaded.p + offset, len);
	return r->packed.len == len
		   ? NULL
		   : cl_file_damaged(&r->file, "it is truncated");
}

static void
begin_file(struct cl_rows_reader *r, const char *name, struct str loaded)
{
	snprintf(r->name, sizeof r->name, "%s", name);
	r->offset = CL_FILE_HEADER;
	r->rows = r->bytes = r->checksum = 0;
	r->block = cur_of(STR(""));
	r->piece = NULL;
	r->loaded = loaded;
	r->size = loaded.len;
}

static void
begin_listed(struct cl_rows_reader *r, uint32_t base,
    const struct cl_manifest *m, const struct cl_manifest_file *listed)
{
	struct arena *names = arena_new(r->file.arena, "name");

	r->limits = (struct cl_row_limits){listed->kind, 0, m->source.stamp,
	    listed->kind == CL_FILE_ROWS && *m->source.parent};
	begin_file(r,
	    cl_rows_name(
		names, base, listed->kind, listed->stream, m->source.tag),
	    STR_NONE);
	arena_free(names);
}

static struct err *
read_ends(struct cl_rows_reader *r)
{
	if (!r->loaded.p)
		TRY(filestore_size(
		    r->file.store, r->file.arena, r->name, &r->size));
	TRY(read_at(r, 0, CL_FILE_HEADER));
	TRY(cl_header_check(&r->file, buf_view(&r->packed), r->limits.kind));
	if (r->size < CL_FILE_HEADER + CL_FILE_TRAILER)
		return cl_file_damaged(&r->file, "it is truncated");
	r->end = r->size - CL_FILE_TRAILER;
	TRY(read_at(r, r->end, CL_FILE_TRAILER));
	return cl_trailer_get(buf_view(&r->packed), &r->trailer)
		   ? NULL
		   : cl_file_damaged(&r->file, "it is truncated or damaged");
}

struct err *
cl_rows_open_listed(struct cl_rows_reader *r, uint32_t base,
    const struct cl_manifest *m, uint32_t i)
{
	const struct cl_manifest_file *listed = &m->files[i];

	begin_listed(r, base, m, listed);
	TRY(read_ends(r));
	if (r->trailer.checksum != listed->checksum)
		return cl_file_damaged(
		    &r->file, "it is not the file that the manifest lists");
	return r->size == listed->size
		   ? NULL
		   : cl_file_damaged(
			 &r->file, "its size differs from the manifest");
}

void
cl_rows_open_piece(struct cl_rows_reader *r, uint32_t base,
    const struct cl_manifest *m, uint32_t i, const struct cl_piece *piece)
{
	begin_listed(r, base, m, &m->files[i]);
	r->piece = piece;
	r->offset = piece->offset;
	r->end = piece->end;
	r->checksum = piece->seed;
	r->trailer = (struct cl_trailer){.rows = piece->rows,
	    .bytes = piece->bytes,
	    .blocks = piece->checksum};
}

struct err *
cl_rows_check_listed(
    struct cl_rows_reader *r, uint32_t base, const struct cl_manifest *m)
{
	struct arena *a = arena_new(r->file.arena, "names");
	struct map *present = map_new(a);
	const char **names;
	size_t n = 0;

	if (m->n > ENDS_CHECKED)
		TRY(filestore_list(r->file.store, a,
		    base ? cl_base_folder(a, base) : "", &names, &n));
	for (size_t i = 0; i < n; i++)
		map_put(present, str_c(names[i]), r);
	for (uint32_t i = 0; i < m->n; i++)
		if (i < ENDS_CHECKED ||
		    !map_get(present, str_c(cl_rows_name(a, 0, m->files[i].kind,
					  m->files[i].stream, m->source.tag))))
			TRY(cl_rows_open_listed(r, base, m, i));
	arena_free(a);
	return NULL;
}

static struct err *
find_segment(struct cl_rows_reader *r, uint64_t number)
{
	struct str loaded;
	const char *name;

	TRY(cl_chain_files_find(r->chain, number, &name, &loaded));
	begin_file(r, name, loaded);
	return read_ends(r);
}

/* `before` is the trailer of the previous segment, or NULL if it is unknown. */
static struct err *
open_segment(struct cl_rows_reader *r, const struct cl_chain *chain,
    uint64_t number, const struct cl_trailer *before)
{
	const struct cl_trailer *t = &r->trailer;
	struct err *e;

	if (!r->chain || r->chain->base != chain->base)
		TRY(cl_chain_files_open(
		    r->file.store, r->file.arena, chain, &r->chain));
	r->limits = (struct cl_row_limits){.kind = CL_FILE_SEGMENT};
	e = find_segment(r, number);
	/* The writer may have packed and removed the file since the listing. */
	if (e && err_is(e, FILESTORE_MISSING) &&
	    !cl_chain_files_refresh(r->chain))
		e = find_segment(r, number);
	TRY(e);
	r->limits.after = cl_omissions_segment_floor(&chain->omitted, t->from);
	r->limits.upto = t->to;
	if (t->base != chain->manifest)
		return cl_file_damaged(
		    &r->file, "it belongs to another base or archive");
	if (t->number != number)
		return cl_file_damaged(
		    &r->file, arena_printf(r->file.arena,
				  "it holds segment %" PRIu64, t->number));
	if ((before &&
		(t->previous != before->checksum || t->from < before->to)) ||
	    t->to <= t->from || t->exact_from > t->to)
		return cl_file_damaged(
		    &r->file, "it does not continue the previous file");
	if (t->to > chain->until ||
	    (number == chain->segments && t->checksum != chain->last))
		return cl_file_damaged(
		    &r->file, "it is not the segment that HEAD names");
	return NULL;
}

struct err *
cl_rows_open_segment(
    struct cl_rows_reader *r, const struct cl_chain *chain, bool next)
{
	const struct cl_trailer base = {
	    .checksum = chain->manifest, .to = chain->from};
	const struct cl_trailer before = next ? r->trailer : base;

	return open_segment(r, chain, before.number + 1, &before);
}

struct err *
cl_rows_seek_segment(
    struct cl_rows_reader *r, const struct cl_chain *chain, uint64_t number)
{
	return open_segment(r, chain, number, NULL);
}

static struct err *
bad_block(const struct cl_rows_reader *r, const char *what)
{
	return cl_file_damaged(
	    &r->file, arena_printf(r->file.arena,
			  "the block at byte %" PRIu64 " %s", r->offset, what));
}

static struct err *
read_block(struct cl_rows_reader *r)
{
	uint64_t left = r->end - r->offset;
	size_t packed, raw, covered;
	struct cur c;

	TRY(read_at(r, r->offset, BLOCK_HEADER));
	c = cur_of(buf_view(&r->packed));
	packed = cur_le32(&c);
	raw = cur_le32(&c);
	covered = BLOCK_HEADER + packed;
	if (!raw || raw > BLOCK_MAX || packed > ZSTD_compressBound(raw) ||
	    covered + BLOCK_SUM > left)
		return bad_block(r, "has an invalid length");
	TRY(read_at(r, r->offset, covered + BLOCK_SUM));
	r->checksum = XXH3_64bits_withSeed(r->packed.p, covered, r->checksum);
	c = cur_of(str_skip(buf_view(&r->packed), covered));
	if (cur_le64(&c) != r->checksum)
		return bad_block(r, "has a wrong checksum");
	if (ZSTD_decompressDCtx(r->decompressor, buf_reserve(&r->raw, raw), raw,
		r->packed.p + BLOCK_HEADER, packed) != raw)
		return bad_block(r, "cannot be decompressed");
	r->block = cur_of(str_of(r->raw.p, raw));
	r->offset += covered + BLOCK_SUM;
	return NULL;
}

struct err *
cl_rows_read(struct cl_rows_reader *r, struct str *key, struct str *value)
{
	const struct cl_trailer *t = &r->trailer;
	const char *fault;

	*key = *value = STR_NONE;
	if (!r->block.left && r->offset == r->end)
		return r->checksum == t->blocks && r->rows == t->rows &&
			       r->bytes == t->bytes
			   ? NULL
			   : cl_file_damaged(&r->file,
				 r->piece
				     ? "its blocks do not match the manifest"
				     : "its blocks do not match its trailer");
	if (!r->block.left)
		TRY(read_block(r));
	*key = cur_lenstr(&r->block);
	*value = cur_lenstr(&r->block);
	fault = cur_ok(&r->block) ? row_fault(&r->limits, *key, *value)
				  : "a row is malformed";
	r->rows++;
	r->bytes += key->len + value->len;
	return fault ? cl_file_damaged(&r->file, fault) : NULL;
}
