/* The files of an archive. The first byte picks a file of a valid archive, and
 * the rest is XORed onto it. With the byte's top bit, the checksums are then
 * corrected, so that the decoders behind them are reached. Its next two bits
 * select format 2, and the file of a backup set; both give HEAD format 4. With
 * the bit 8 the base has format 4, and with the bit 4 the file is a pack or an
 * incremental backup's.
 */
#include <xxhash.h>

#include "cluster/backup/archive.h"
#include "cluster/backup/backup_set.h"
#include "cluster/backup/excerpt.h"
#include "cluster/backup/export.h"
#include "cluster/backup/progress.h"
#include "cluster/backup/reader.h"
#include "cluster/backup/standbys.h"
#include "cluster/backup/tail.h"
#include "cluster/catalog.h"
#include "cluster/feature.h"
#include "cluster/row.h"
#include "regress/lib/filestore_memory.h"

#define HEADER  12u
#define TRAILER 80u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const names[] = {"HEAD", "base-000001/MANIFEST",
    "base-000001/rows-00", "base-000001/segment-0000000001",
    "base-000001/pack-0000000001-0000000002", "MANIFEST", "rows-00", "rows-00"};

static void
make_archive(struct filestore *s, struct arena *a, unsigned how)
{
	bool claimed = how & 0x40, partial = how & 0x10;
	struct cl_omission table = {.id = CL_ID_FIRST,
	    .owner = CL_ID_FIRST,
	    .placement = 1,
	    .until = 20,
	    .name = "t"};
	const struct cl_backup_source source = {
	    .level = how & 8 ? CL_FEATURE_BACKUP_PIECES : 8, .stamp = 10};
	struct cl_segment *segment;
	struct cl_archive *ar;
	struct cl_backup *b;
	struct buf key, row;

	buf_init(&key, a);
	buf_init(&row, a);
	cl_key_prefix(&key, CL_ID_FIRST, 0);
	cl_row_begin(&row, 0);
	ASSERT(!cl_archive_open(s, a, source.cluster, &ar));
	ASSERT(!claimed || !cl_archive_claim(ar, a, 1));
	ASSERT(!cl_archive_base(ar, a, &source, &b));
	ASSERT(!cl_backup_add(
	    cl_backup_stream(b), a, buf_view(&key), buf_view(&row)));
	if (claimed && partial)
		cl_backup_omit(b, &(struct cl_omissions){&table, 1, 1});
	ASSERT(!cl_archive_base_finish(ar, a, b, NULL));
	cl_backup_free(b);
	for (cl_stamp to = 20; to <= (how & 4 ? 30 : 20); to += 10) {
		segment = cl_segment_begin(ar, to);
		cl_row_set_stamp(row.p, to - 5);
		ASSERT(!cl_segment_add(
		    segment, a, buf_view(&key), buf_view(&row)));
		ASSERT(!cl_segment_finish(segment, a, 0, NULL));
		cl_segment_free(segment);
	}
	ASSERT(!cl_archive_pack(ar, a, 2));
	if (claimed && how & 0x20)
		ASSERT(!cl_archive_take_over(ar, a, (uint8_t[16]){1}, 2, 0));
	cl_archive_free(ar);
}

/* Returns the second of two backups. It inherits one row, and adds another. */
static struct filestore *
make_incremental(struct filestore *root, struct arena *a)
{
	struct cl_backup_source source = {.level = CL_FEATURE_BACKUP_PIECES};
	struct filestore *s = NULL;
	struct cl_backup *b;
	struct buf key, row;

	buf_init(&key, a);
	buf_init(&row, a);
	cl_row_begin(&row, 0);
	for (source.stamp = 1; source.stamp <= 2; source.stamp++) {
		ASSERT(!filestore_sub(root, a, s ? "2" : "1", true, &s));
		ASSERT(!cl_backup_begin(s, a, &source, &b));
		ASSERT(source.stamp == 1 ||
		       !cl_backup_set_parent(b, a, "archive/1"));
		for (cl_stamp i = 1; i <= source.stamp; i++) {
			key.len = 0;
			cl_key_prefix(&key, CL_ID_FIRST, (uint16_t)i);
			cl_row_set_stamp(row.p, i);
			ASSERT(!cl_backup_put(
			    b, a, buf_view(&key), buf_view(&row)));
		}
		ASSERT(!cl_backup_finish(b, a, NULL));
		cl_backup_free(b);
	}
	return s;
}

/* Writes the checksum of the bytes from `from` to `to` after them. */
static void
seal(struct buf *file, size_t from, size_t to)
{
	uint64_t sum;

	if (to + sizeof sum > file->len)
		return;
	sum = XXH3_64bits(file->p + from, to - from);
	for (size_t i = 0; i < sizeof sum; i++)
		file->p[to + i] = (uint8_t)(sum >> 8 * i);
}

static void
change(struct filestore *s, struct arena *a, const char *name, unsigned how,
    struct str mask)
{
	struct buf file;
	struct cur block;

	buf_init(&file, a);
	ASSERT(!filestore_read(
	    s, a, name, 0, buf_reserve(&file, 4096), 4096, &file.len));
	for (size_t i = 0; i < mask.len; i++) {
		if (i == file.len)
			buf_u8(&file, 0);
		file.p[i] ^= (uint8_t)mask.p[i];
	}
	block = cur_of(str_skip(buf_view(&file), HEADER));
	if (how & 0x80 && how % 4 < 2) {
		seal(&file, 0, file.len - 8);
	} else if (how & 0x80) {
		seal(&file, HEADER, HEADER + 8 + (size_t)cur_le32(&block));
		seal(&file, file.len - TRAILER, file.len - 8);
	}
	ASSERT(!filestore_replace(s, a, name, buf_view(&file)));
}

static struct err *
read_cut(struct filestore *s, struct arena *a)
{
	struct str key, value;
	struct cl_row_head h;
	struct cl_cut *cut;

	TRY(cl_cut_open(s, a, CL_CUT_LATEST, &cut));
	for (;;) {
		TRY(cl_cut_next(cut, &key, &value));
		if (!key.len)
			return NULL;
		ASSERT(cl_row_head(value, &h) && !(h.flags & CL_ROW_TOMBSTONE));
		ASSERT(h.stamp <= cl_cut_source(cut)->stamp);
	}
}

/* Reads the first piece through an excerpt that the mask has changed. */
static void
use_excerpt(struct filestore *s, struct arena *a, struct str mask)
{
	struct str key = STR("-"), value;
	struct cl_excerpt *x;
	struct cl_cut *cut;
	struct buf b;

	if (cl_cut_open(s, a, CL_CUT_LATEST, &cut) || !cl_cut_piece(cut, 0))
		return;
	buf_init(&b, a);
	cl_excerpts_put(cl_excerpts_new(a, cut), 0, &b);
	for (size_t i = 0; i < mask.len && i < b.len; i++)
		b.p[i] ^= (uint8_t)mask.p[i];
	if (cl_excerpt_open(s, a, buf_view(&b), &x))
		return;
	while (key.len && !cl_excerpt_next(x, &key, &value))
		ASSERT(!key.len || value.len);
}

static void
use_set(struct filestore *s, struct arena *a, struct str mask)
{
	struct cl_backup_set set = {.store = s, .arena = a};

	ASSERT(!cl_set_begin(&set, 1, 1) && !cl_set_commit(&set));
	change(s, a, "SCHEDULE", 0x80, mask);
	if (!cl_set_open(&set))
		ASSERT(!cl_set_expire(&set, 2, 1) && !cl_set_sweep(&set));
}

static void
use_progress(struct arena *a, struct str mask)
{
	const struct cl_backup_source source = {
	    .level = CL_FEATURE_STORED_TASKS, .stamp = 1, .tag = 1};
	struct filestore *s = filestore_memory(a, "backup");
	struct cl_backup_progress from;
	struct cl_backup *b;

	ASSERT(!cl_backup_begin(s, a, &source, &b) &&
	       !cl_backup_checkpoint(b, a, mask));
	cl_backup_leave(b);
	cl_backup_free(b);
	change(s, a, "PROGRESS.0000000000000001.new", 0x80, mask);
	if (!cl_backup_resume(s, a, 0, 1, 2, &from, &b))
		(void)cl_backup_finish(b, a, NULL);
	cl_backup_free(b);
}

static void
take_version(void *arg, struct str key, struct str value)
{
	struct cl_row_head h;

	(void)arg;
	ASSERT(key.len && cl_row_head(value, &h) && h.stamp > 10);
}

static void
follow(struct filestore *s, struct arena *a)
{
	struct cl_tail_cursor cursor = {0};
	struct cl_archive_view view;
	struct cl_tail_result result;

	if (!cl_archive_view(s, a, (uint8_t[16]){0}, &view) &&
	    !cl_tail_read(s, a,
		&(struct cl_tail_request){
		    &view, &cursor, 10, UINT64_MAX, take_version, NULL},
		&result))
		ASSERT(result.until >= 10);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct filestore *s = filestore_memory(a, "archive");
	struct cl_backup_report report;
	struct cur input = cur_of(str_of(data, size));
	struct cl_invitation invitation;
	struct err *damage;
	struct buf text;

	if (cl_invitation_get(&input, &invitation))
		ASSERT(invitation.tag && invitation.address.len < size);
	input = cur_of(str_of(data, size));
	(void)cl_standby_report_get(&input);
	if (size && data[0] % 8 > 4)
		s = make_incremental(s, a);
	else
		make_archive(s, a, size ? data[0] : 0);
	if (size)
		use_excerpt(s, a, str_of(data + 1, size - 1));
	if (size && data[0] & 0x20) {
		use_set(s, a, str_of(data + 1, size - 1));
		use_progress(a, str_of(data + 1, size - 1));
	}
	if (size)
		change(s, a, names[data[0] % 8], data[0],
		    str_of(data + 1, size - 1));
	follow(s, a);
	damage = cl_backup_verify(s, a, &report);
	buf_init(&text, a);
	cl_backup_report_text(&text, &report);
	/* What passes the verification can be restored. */
	ASSERT(!read_cut(s, a) || damage);
	arena_free(a);
	return 0;
}
