/* Names, headers and trailers, and the small files: manifests and HEAD. */
#include <fnmatch.h>
#include <inttypes.h>
#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/backup/format_int.h"
#include "cluster/key.h"

#define MAGIC          "skaidbBK"
#define SEGMENT        "segment-"
#define PACK           "pack-"
#define NUMBER_DIGITS  10u
#define SMALL_FILE_MAX (1u << 20)
#define LARGE_FILE_MAX (256u << 20) /* a manifest or a pack */

/* ---- names ---- */

const char *
cl_base_folder(struct arena *a, uint32_t base)
{
	return arena_printf(a, "base-%06u", base);
}

static const char *
in_base(struct arena *a, uint32_t base, const char *name)
{
	return base ? arena_printf(a, "%s/%s", cl_base_folder(a, base), name)
		    : name;
}

const char *
cl_manifest_name(struct arena *a, uint32_t base)
{
	return in_base(a, base, CL_MANIFEST_NAME);
}

const char *
cl_rows_name(struct arena *a, uint32_t base, enum cl_file_kind kind,
    uint32_t stream, uint64_t tag)
{
	return in_base(a, base,
	    arena_printf(a, "%s-%02u%s",
		kind == CL_FILE_CATALOG ? "catalog" : "rows", stream,
		tag ? arena_printf(a, ".%016" PRIx64, tag) : ""));
}

#define HEX4 "[0-9a-f][0-9a-f][0-9a-f][0-9a-f]"
#define TAG  "." HEX4 HEX4 HEX4 HEX4

bool
cl_is_backup_file(const char *name)
{
	static const char *const patterns[] = {CL_MANIFEST_NAME,
	    CL_MANIFEST_NAME FILESTORE_DRAFT, "*" TAG FILESTORE_DRAFT,
	    "catalog-[0-9][0-9]", "catalog-[0-9][0-9]*" TAG, "rows-[0-9][0-9]",
	    "rows-[0-9][0-9]*" TAG};

	for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
		if (fnmatch(patterns[i], name, 0) == 0)
			return true;
	return false;
}

const char *
cl_segment_name(struct arena *a, uint32_t base, uint64_t number, uint64_t term)
{
	return in_base(a, base,
	    arena_printf(a, SEGMENT "%010" PRIu64 "%s", number,
		term ? arena_printf(a, ".%" PRIu64, term) : ""));
}

bool
cl_segment_name_parse(const char *name, uint64_t *number, uint64_t *term)
{
	size_t digits;

	if (!str_has_prefix(str_c(name), STR(SEGMENT)))
		return false;
	name += strlen(SEGMENT);
	digits = strcspn(name, ".");
	*term = 0;
	return digits == 10 && str_u64(str_of(name, digits), number) &&
	       (!name[digits] || str_u64(str_c(name + digits + 1), term));
}

const char *
cl_pack_name(struct arena *a, uint32_t base, uint64_t first, uint64_t last)
{
	return in_base(a, base,
	    arena_printf(a, PACK "%010" PRIu64 "-%010" PRIu64, first, last));
}

bool
cl_pack_name_parse(const char *name, uint64_t *first, uint64_t *last)
{
	if (!str_has_prefix(str_c(name), STR(PACK)))
		return false;
	name += strlen(PACK);
	return strlen(name) == 2 * NUMBER_DIGITS + 1 &&
	       name[NUMBER_DIGITS] == '-' &&
	       str_u64(str_of(name, NUMBER_DIGITS), first) &&
	       str_u64(str_c(name + NUMBER_DIGITS + 1), last) && *first &&
	       *first < *last;
}

/* ---- headers and trailers ---- */

struct err *
cl_file_damaged(const struct cl_file *f, const char *reason)
{
	return ERR(f->arena, ERRCODE_DATA_CORRUPTED,
	    "invalid backup file \"%s/%s\": %s", filestore_path(f->store),
	    f->name, reason);
}

void
cl_header_put(struct buf *b, enum cl_file_kind kind, uint16_t format)
{
	buf_str(b, STR(MAGIC));
	buf_le16(b, format);
	buf_le16(b, (uint16_t)kind);
}

struct err *
cl_header_check(
    const struct cl_file *f, struct str bytes, enum cl_file_kind kind)
{
	struct cur c = cur_of(bytes);
	struct str magic = cur_bytes(&c, sizeof MAGIC - 1);
	unsigned format = cur_le16(&c), found = cur_le16(&c);
	unsigned newest = kind == CL_FILE_MANIFEST ? CL_MANIFEST_FORMAT
			  : kind == CL_FILE_HEAD   ? CL_HEAD_FORMAT
						   : 1;

	if (!cur_ok(&c))
		return cl_file_damaged(f, "it is truncated");
	if (!str_eq(magic, STR(MAGIC)) || !format)
		return cl_file_damaged(f, "it has no valid header");
	if (format > newest)
		return ERR(f->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "backup file \"%s/%s\" has format %u, but this release "
		    "reads only up to format %u",
		    filestore_path(f->store), f->name, format, newest);
	return found == (unsigned)kind
		   ? NULL
		   : cl_file_damaged(f, "its content does not match its name");
}

/* Appends the checksum of the bytes from `start` on, and returns it. */
static uint64_t
seal(struct buf *b, size_t start)
{
	uint64_t sum = XXH3_64bits(b->p + start, b->len - start);

	buf_le64(b, sum);
	return sum;
}

/* Checks what seal has appended, and opens the bytes before it. */
static bool
unseal(struct str bytes, struct cur *body, uint64_t *sum)
{
	struct cur end;

	if (bytes.len < sizeof *sum)
		return false;
	*body = cur_of(str_of(bytes.p, bytes.len - sizeof *sum));
	end = cur_of(str_skip(bytes, body->left));
	*sum = cur_le64(&end);
	return *sum == XXH3_64bits(body->p, body->left);
}

void
cl_trailer_put(struct buf *b, struct cl_trailer *t)
{
	const uint64_t fields[] = {t->rows, t->bytes, t->base, t->number,
	    t->previous, t->from, t->to, t->exact_from, t->blocks};
	size_t start = b->len;

	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
		buf_le64(b, fields[i]);
	t->checksum = seal(b, start);
}

bool
cl_trailer_get(struct str bytes, struct cl_trailer *t)
{
	uint64_t *const fields[] = {&t->rows, &t->bytes, &t->base, &t->number,
	    &t->previous, &t->from, &t->to, &t->exact_from, &t->blocks};
	struct cur c;

	if (!unseal(bytes, &c, &t->checksum))
		return false;
	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
		*fields[i] = cur_le64(&c);
	return cur_done(&c);
}

/* ---- small files ---- */

struct err *
cl_small_read(
    const struct cl_file *f, enum cl_file_kind kind, struct cl_small *out)
{
	bool large = kind == CL_FILE_MANIFEST || kind == CL_FILE_PACK ||
		     kind == CL_FILE_PROGRESS;

	TRY(filestore_load(f->store, f->arena, f->name,
	    large ? LARGE_FILE_MAX : SMALL_FILE_MAX, &out->bytes));
	TRY(cl_header_check(f, out->bytes, kind));
	if (!unseal(out->bytes, &out->body, &out->checksum))
		return cl_file_damaged(f, "it is truncated or damaged");
	(void)cur_bytes(&out->body, sizeof MAGIC - 1);
	out->format = cur_le16(&out->body);
	(void)cur_le16(&out->body);
	return NULL;
}

uint64_t
cl_small_seal(struct buf *b)
{
	return seal(b, 0);
}

/* Only omissions can make a file too large to be read. */
static struct err *
check_size(const struct cl_file *f, size_t size)
{
	if (size <= SMALL_FILE_MAX)
		return NULL;
	return ERR(f->arena, ERRCODE_CANNOT_CONNECT_NOW,
	    "too many tables are unreachable to list them in \"%s/%s\"",
	    filestore_path(f->store), f->name);
}

struct err *
cl_large_swap(const struct cl_file *f, struct str expected, struct str bytes)
{
	struct err *e =
	    filestore_swap(f->store, f->arena, f->name, expected, bytes);
	struct str found;

	if (!e || !err_is(e, FILESTORE_CHANGED))
		return e;
	TRY(filestore_load(
	    f->store, f->arena, f->name, LARGE_FILE_MAX, &found));
	return str_eq(found, bytes) ? NULL : e;
}

struct err *
cl_small_swap(const struct cl_file *f, struct str expected, struct str bytes)
{
	TRY(check_size(f, bytes.len));
	return cl_large_swap(f, expected, bytes);
}

void
cl_small_cluster(struct cur *c, uint8_t out[16])
{
	struct str id = cur_bytes(c, 16);

	if (cur_ok(c))
		memcpy(out, id.p, 16);
}

void
cl_manifest_file_put(struct buf *b, const struct cl_manifest_file *file)
{
	buf_u8(b, (uint8_t)file->kind);
	buf_le32(b, file->stream);
	buf_le64(b, file->size);
	buf_le64(b, file->checksum);
	buf_varint(b, file->n_pieces);
	for (uint32_t i = 0; i < file->n_pieces; i++) {
		const struct cl_piece *p = &file->pieces[i];

		buf_varint(b, p->end - p->offset);
		buf_le64(b, p->checksum);
		buf_varint(b, p->rows);
		buf_varint(b, p->bytes);
		buf_le16(b, p->low_slot);
		buf_le16(b, p->high_slot);
		buf_lenstr(b, p->first);
		buf_lenstr(b, p->last);
	}
}

/* `p` holds the previous piece, which ends where this one starts. */
static bool
get_piece(struct cur *c, struct cl_piece *p)
{
	uint32_t table;
	struct str rest;
	uint16_t slot;

	p->offset = p->end;
	p->seed = p->checksum;
	p->end += cur_varint(c);
	p->checksum = cur_le64(c);
	p->rows = cur_varint(c);
	p->bytes = cur_varint(c);
	p->low_slot = cur_le16(c);
	p->high_slot = cur_le16(c);
	p->first = cur_lenstr(c);
	p->last = cur_lenstr(c);
	return cur_ok(c) && p->end > p->offset && p->end <= INT64_MAX &&
	       cl_key_split(p->first, &p->table, &slot, &rest) &&
	       cl_key_split(p->last, &table, &slot, &rest) &&
	       table == p->table && cl_key_cmp(p->first, p->last) <= 0;
}

bool
cl_manifest_file_get(
    struct cur *c, struct arena *a, struct cl_manifest_file *file)
{
	struct cl_piece p = {.end = CL_FILE_HEADER};
	unsigned kind = cur_u8(c);
	uint32_t cap = 0;

	*file = (struct cl_manifest_file){
	    .kind = kind == CL_FILE_ROWS ? CL_FILE_ROWS : CL_FILE_CATALOG};
	file->stream = cur_le32(c);
	file->size = cur_le64(c);
	file->checksum = cur_le64(c);
	for (uint64_t n = cur_varint(c); n; n--) {
		if (!get_piece(c, &p))
			return false;
		file->pieces =
		    arena_more(a, file->pieces, file->n_pieces, &cap, sizeof p);
		file->pieces[file->n_pieces++] = p;
	}
	if (kind != CL_FILE_ROWS)
		return cur_ok(c) && kind == CL_FILE_CATALOG && !file->n_pieces;
	return file->n_pieces && p.end + CL_FILE_TRAILER == file->size;
}

void
cl_manifest_file_count(
    const struct cl_manifest_file *file, struct cl_backup_totals *t)
{
	for (uint32_t i = 0; i < file->n_pieces; i++) {
		t->rows += file->pieces[i].rows;
		t->bytes += file->pieces[i].bytes;
	}
	t->stored += file->size;
}

void
cl_manifest_put(struct buf *b, const struct cl_manifest *m)
{
	uint16_t format = m->has_pieces   ? 4
			  : m->omitted.n  ? 3
			  : m->source.tag ? 2
					  : 1;

	cl_header_put(b, CL_FILE_MANIFEST, format);
	if (format > 1)
		buf_le64(b, m->source.tag);
	if (format > 2)
		cl_omissions_put(b, &m->omitted);
	if (format > 3) {
		buf_le32(b, m->source.database);
		buf_lenstr(b, str_c(m->source.database_name));
		buf_lenstr(b, str_c(m->source.parent));
		buf_le64(b, m->source.parent_checksum);
	}
	buf_put(b, m->source.cluster, sizeof m->source.cluster);
	buf_le32(b, m->source.level);
	buf_le64(b, m->source.stamp);
	buf_le32(b, m->n);
	for (uint32_t i = 0; i < m->n; i++) {
		if (m->has_pieces) {
			cl_manifest_file_put(b, &m->files[i]);
			continue;
		}
		buf_u8(b, (uint8_t)m->files[i].kind);
		buf_u8(b, (uint8_t)m->files[i].stream);
		buf_le64(b, m->files[i].size);
		buf_le64(b, m->files[i].checksum);
	}
}

struct err *
cl_manifest_write(
    struct filestore *s, struct arena *a, uint32_t base, struct cl_manifest *m)
{
	const struct cl_file f = {s, a, cl_manifest_name(a, base)};
	struct buf b;

	/* The archive's HEAD has to list the same omissions. */
	buf_init(&b, a);
	cl_omissions_put(&b, &m->omitted);
	TRY(check_size(&f, b.len));
	b.len = 0;
	cl_manifest_put(&b, m);
	m->checksum = seal(&b, 0);
	if (b.len > LARGE_FILE_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "the manifest of backup \"%s\" is too large",
		    filestore_path(s));
	if (m->source.tag && !mutate("backup_manifest_replaced")) {
		struct err *e = cl_large_swap(&f, STR_NONE, buf_view(&b));

		/* Without conditional writes, the reservation must suffice. */
		if (!e || !err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED))
			return e;
	}
	return filestore_replace(s, a, f.name, buf_view(&b));
}

static void
get_name(struct cur *c, char out[CL_BACKUP_NAME])
{
	struct str name = cur_lenstr(c);

	c->bad |= name.len >= CL_BACKUP_NAME || !str_utf8(name, NULL);
	if (cur_ok(c) && name.len)
		memcpy(out, name.p, name.len);
}

static void
get_scope(struct cur *c, struct cl_backup_source *source)
{
	source->database = cur_le32(c);
	get_name(c, source->database_name);
	get_name(c, source->parent);
	source->parent_checksum = cur_le64(c);
	c->bad |= strchr(source->parent, '/') != NULL;
}

static bool
get_file_without_pieces(struct cur *c, struct cl_manifest_file *file)
{
	unsigned kind = cur_u8(c);

	file->kind = kind == CL_FILE_ROWS ? CL_FILE_ROWS : CL_FILE_CATALOG;
	file->stream = cur_u8(c);
	file->size = cur_le64(c);
	file->checksum = cur_le64(c);
	return kind == (unsigned)file->kind;
}

static bool
get_manifest(struct cur *c, struct arena *a, struct cl_manifest *m)
{
	uint64_t last = 0;
	uint32_t cap = 0;

	cl_small_cluster(c, m->source.cluster);
	m->source.level = cur_le32(c);
	m->source.stamp = cur_le64(c);
	m->n = cur_le32(c);
	if ((!m->has_pieces && m->n > 2 * CL_BACKUP_STREAMS_MAX) ||
	    m->source.stamp == UINT64_MAX)
		return false;
	for (uint32_t i = 0; i < m->n; i++) {
		struct cl_manifest_file *file;

		m->files = arena_more(a, m->files, i, &cap, sizeof *file);
		file = &m->files[i];
		if (!(m->has_pieces ? cl_manifest_file_get(c, a, file)
				    : get_file_without_pieces(c, file)) ||
		    ((uint64_t)file->kind << 32 | file->stream) <= last)
			return false;
		last = (uint64_t)file->kind << 32 | file->stream;
	}
	return cur_done(c);
}

struct err *
cl_manifest_get(
    const struct cl_file *f, struct cl_small *file, struct cl_manifest *m)
{
	*m = (struct cl_manifest){
	    .has_pieces = file->format > 3, .checksum = file->checksum};
	if (file->format > 1)
		m->source.tag = cur_le64(&file->body);
	if (file->format > 2)
		m->omitted = cl_omissions_get(&file->body, f->arena);
	if (m->has_pieces)
		get_scope(&file->body, &m->source);
	return get_manifest(&file->body, f->arena, m)
		   ? NULL
		   : cl_file_damaged(f, "it is malformed");
}

struct err *
cl_manifest_read(
    struct filestore *s, struct arena *a, uint32_t base, struct cl_manifest *m)
{
	const struct cl_file f = {s, a, cl_manifest_name(a, base)};
	struct cl_small file;

	TRY(cl_small_read(&f, CL_FILE_MANIFEST, &file));
	return cl_manifest_get(&f, &file, m);
}

uint16_t
cl_head_format(const struct cl_head *h)
{
	if (cl_ownership_is_used(&h->ownership))
		return 4;
	for (uint32_t i = 0; i < h->n; i++)
		if (h->chains[i].omitted.n)
			return 3;
	return h->term ? 2 : 1;
}

struct str
cl_head_encode(struct arena *a, const struct cl_head *h)
{
	uint16_t format = cl_head_format(h);
	struct buf b;

	buf_init(&b, a);
	ASSERT(h->term || format == 1);
	cl_header_put(&b, CL_FILE_HEAD, format);
	if (h->term) {
		buf_le64(&b, h->term);
		buf_le64(&b, h->writer);
		buf_le32(&b, h->last_base);
		buf_u8(&b, h->locked);
	}
	if (format > 3)
		cl_ownership_put(&b, &h->ownership);
	buf_put(&b, h->cluster, sizeof h->cluster);
	buf_le32(&b, h->n);
	for (uint32_t i = 0; i < h->n; i++) {
		const struct cl_chain *chain = &h->chains[i];

		buf_le32(&b, chain->base);
		buf_le64(&b, chain->manifest);
		buf_le64(&b, chain->from);
		buf_le64(&b, chain->until);
		buf_le64(&b, chain->segments);
		buf_le64(&b, chain->last);
		buf_le64(&b, chain->base_stored);
		buf_le64(&b, chain->chain_stored);
		if (format > 2)
			cl_omissions_put(&b, &chain->omitted);
	}
	(void)seal(&b, 0);
	return buf_view(&b);
}

static bool
get_writer(struct cur *c, struct cl_head *h)
{
	h->term = cur_le64(c);
	h->writer = cur_le64(c);
	h->last_base = cur_le32(c);
	h->locked = cur_u8(c) != 0;
	return h->term && h->term <= INT64_MAX && h->writer &&
	       h->last_base <= INT32_MAX;
}

static bool
get_head(struct cur *c, struct arena *a, unsigned format, struct cl_head *h)
{
	struct cl_chain before = {0};

	if (format > 3)
		h->ownership = cl_ownership_get(c, a);
	cl_small_cluster(c, h->cluster);
	h->n = cur_le32(c);
	if (h->n > CL_BASES_MAX || h->n > c->left)
		return false;
	h->chains = NEW_N(a, struct cl_chain, h->n + 1);
	for (uint32_t i = 0; i < h->n; i++) {
		struct cl_chain *chain = &h->chains[i];

		chain->base = cur_le32(c);
		chain->manifest = cur_le64(c);
		chain->from = cur_le64(c);
		chain->until = cur_le64(c);
		chain->segments = cur_le64(c);
		chain->last = cur_le64(c);
		chain->base_stored = cur_le64(c);
		chain->chain_stored = cur_le64(c);
		if (format > 2)
			chain->omitted = cl_omissions_get(c, a);
		if (chain->base <= before.base || chain->base == UINT32_MAX ||
		    chain->from < before.from || chain->until < chain->from ||
		    chain->until == UINT64_MAX)
			return false;
		before = *chain;
	}
	return cur_done(c) && (!h->term || before.base <= h->last_base);
}

struct err *
cl_head_read(struct filestore *s, struct arena *a, struct cl_head *h)
{
	const struct cl_file f = {s, a, CL_HEAD_NAME};
	struct cl_small file;

	TRY(cl_small_read(&f, CL_FILE_HEAD, &file));
	*h = (struct cl_head){.bytes = file.bytes};
	return (file.format == 1 || get_writer(&file.body, h)) &&
		       get_head(&file.body, a, file.format, h)
		   ? NULL
		   : cl_file_damaged(&f, "it is malformed");
}

struct err *
cl_head_removed(
    struct filestore *s, struct arena *a, const struct cl_head *h, uint32_t *n)
{
	const char **names;
	size_t count;

	TRY(filestore_list(s, a, "", &names, &count));
	for (*n = 0; *n + 1 < h->n; ++*n) {
		const char *folder = cl_base_folder(a, h->chains[*n].base);

		for (size_t i = 0; i < count; i++)
			if (strcmp(names[i], folder) == 0)
				return NULL;
	}
	return NULL;
}
