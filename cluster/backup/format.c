/* Names, headers and trailers, and the small files: manifests and HEAD. */
#include <fnmatch.h>
#include <inttypes.h>
#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/backup/format_int.h"

#define MAGIC          "skaidbBK"
#define SEGMENT        "segment-"
#define SMALL_FILE_MAX (1u << 20)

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
	    "catalog-[0-9][0-9]", "catalog-[0-9][0-9]" TAG, "rows-[0-9][0-9]",
	    "rows-[0-9][0-9]" TAG};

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
	unsigned newest = kind <= CL_FILE_HEAD ? CL_BACKUP_FORMAT : 1;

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
	TRY(filestore_load(
	    f->store, f->arena, f->name, SMALL_FILE_MAX, &out->bytes));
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
cl_small_swap(const struct cl_file *f, struct str expected, struct str bytes)
{
	struct str found;
	struct err *e;

	TRY(check_size(f, bytes.len));
	e = filestore_swap(f->store, f->arena, f->name, expected, bytes);
	if (!e || !err_is(e, FILESTORE_CHANGED))
		return e;
	TRY(filestore_load(
	    f->store, f->arena, f->name, SMALL_FILE_MAX, &found));
	return str_eq(found, bytes) ? NULL : e;
}

void
cl_small_cluster(struct cur *c, uint8_t out[16])
{
	struct str id = cur_bytes(c, 16);

	if (cur_ok(c))
		memcpy(out, id.p, 16);
}

struct err *
cl_manifest_write(
    struct filestore *s, struct arena *a, uint32_t base, struct cl_manifest *m)
{
	const struct cl_file f = {s, a, cl_manifest_name(a, base)};
	struct buf b;

	buf_init(&b, a);
	cl_header_put(&b, CL_FILE_MANIFEST,
	    m->omitted.n    ? 3
	    : m->source.tag ? 2
			    : 1);
	if (m->omitted.n || m->source.tag)
		buf_le64(&b, m->source.tag);
	if (m->omitted.n)
		cl_omissions_put(&b, &m->omitted);
	buf_put(&b, m->source.cluster, sizeof m->source.cluster);
	buf_le32(&b, m->source.level);
	buf_le64(&b, m->source.stamp);
	buf_le32(&b, m->n);
	for (uint32_t i = 0; i < m->n; i++) {
		buf_u8(&b, (uint8_t)m->files[i].kind);
		buf_u8(&b, (uint8_t)m->files[i].stream);
		buf_le64(&b, m->files[i].size);
		buf_le64(&b, m->files[i].checksum);
	}
	m->checksum = seal(&b, 0);
	TRY(check_size(&f, b.len));
	if (m->source.tag && !mutate("backup_manifest_replaced")) {
		struct err *e = cl_small_swap(&f, STR_NONE, buf_view(&b));

		/* Without conditional writes, the reservation must suffice. */
		if (!e || !err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED))
			return e;
	}
	return filestore_replace(s, a, f.name, buf_view(&b));
}

static bool
get_manifest(struct cur *c, struct arena *a, struct cl_manifest *m)
{
	unsigned last = 0;

	cl_small_cluster(c, m->source.cluster);
	m->source.level = cur_le32(c);
	m->source.stamp = cur_le64(c);
	m->n = cur_le32(c);
	if (m->n > 2 * CL_BACKUP_STREAMS_MAX || m->source.stamp == UINT64_MAX)
		return false;
	m->files = NEW_N(a, struct cl_manifest_file, m->n + 1);
	for (uint32_t i = 0; i < m->n; i++) {
		struct cl_manifest_file *file = &m->files[i];
		unsigned kind = cur_u8(c), stream = cur_u8(c);

		if ((kind != CL_FILE_CATALOG && kind != CL_FILE_ROWS) ||
		    (kind << 8 | stream) <= last)
			return false;
		last = kind << 8 | stream;
		file->kind = (enum cl_file_kind)kind;
		file->stream = stream;
		file->size = cur_le64(c);
		file->checksum = cur_le64(c);
	}
	return cur_done(c);
}

struct err *
cl_manifest_read(
    struct filestore *s, struct arena *a, uint32_t base, struct cl_manifest *m)
{
	const struct cl_file f = {s, a, cl_manifest_name(a, base)};
	struct cl_small file;

	TRY(cl_small_read(&f, CL_FILE_MANIFEST, &file));
	m->checksum = file.checksum;
	m->source.tag = file.format > 1 ? cur_le64(&file.body) : 0;
	m->omitted = file.format > 2 ? cl_omissions_get(&file.body, a)
				     : (struct cl_omissions){0};
	return get_manifest(&file.body, a, m)
		   ? NULL
		   : cl_file_damaged(&f, "it is malformed");
}

uint16_t
cl_head_format(const struct cl_head *h)
{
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
