/* Usage: extend_archive DIR N
 *
 * Adds N segments to an archive, and packs them as the archiver does. Each has
 * a new version of the archive's last row, with the same values. So a test gets
 * a day of segments in seconds. */
#include <stdio.h>

#include "cluster/backup/archive.h"
#include "cluster/backup/reader.h"
#include "cluster/row.h"

static struct err *
last_row(struct cl_cut *cut, struct buf *key, struct buf *value)
{
	for (;;) {
		struct str k, v;

		TRY(cl_cut_next(cut, &k, &v));
		if (!k.len)
			return NULL;
		key->len = value->len = 0;
		buf_str(key, k);
		buf_str(value, v);
	}
}

static struct err *
add_segment(
    struct cl_archive *ar, struct arena *a, struct str key, struct buf *value)
{
	cl_stamp to =
	    cl_stamp_of_us(cl_stamp_us(cl_archive_state(ar).until) + 2);
	struct cl_segment *s = cl_segment_begin(ar, to);
	struct err *e;

	cl_row_set_stamp(value->p, to);
	e = cl_segment_add(s, a, key, buf_view(value));
	if (!e)
		e = cl_segment_finish(s, a, 0, NULL);
	cl_segment_free(s);
	return e ? e : cl_archive_pack(ar, a, CL_PACK_WINDOW);
}

static struct err *
extend(struct arena *a, const char *path, uint64_t n)
{
	struct arena *scratch = arena_new(a, "segment");
	struct filestore *store;
	struct cl_archive *ar;
	struct buf key, value;
	struct cl_cut *cut;
	struct err *e;

	buf_init(&key, a);
	buf_init(&value, a);
	TRY(filestore_open(a, path, false, &store));
	TRY(cl_cut_open(store, a, CL_CUT_LATEST, &cut));
	TRY(last_row(cut, &key, &value));
	TRY(cl_archive_open(store, a, cl_cut_source(cut)->cluster, &ar));
	for (e = cl_archive_claim(ar, a, 1); !e && n; n--) {
		arena_reset(scratch);
		e = add_segment(ar, scratch, buf_view(&key), &value);
	}
	cl_archive_free(ar);
	return e;
}

int
main(int argc, char **argv)
{
	struct arena *a;
	struct err *e;
	uint64_t n;

	if (argc != 3 || !str_u64(str_c(argv[2]), &n)) {
		(void)fputs("usage: extend_archive DIR N\n", stderr);
		return 2;
	}
	a = arena_new(NULL, "archive");
	e = extend(a, argv[1], n);
	if (e)
		(void)fprintf(stderr, "extend_archive: %s\n", e->message);
	arena_free(a);
	return e != NULL;
}
