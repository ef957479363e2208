#include "cluster/backup/backup.h"

#include "base/mutate.h"
#include "cluster/backup/blocks_int.h"
#include "cluster/key.h"

#define FILES_PER_STREAM 2u /* the catalog's rows, and the others */

struct cl_backup_stream {
	struct arena *arena; /* a root, because it may change threads */
	struct cl_rows_writer files[FILES_PER_STREAM];
	struct buf last; /* the last key from cl_backup_put */
};

struct cl_backup {
	struct arena *arena; /* a root */
	struct filestore *store;
	uint32_t base; /* 0: a plain backup, which holds the lock */
	struct cl_manifest manifest;
	bool finished;
	bool in_doubt; /* the manifest may still reach the store */
	uint32_t n;
	struct cl_backup_stream *streams[CL_BACKUP_STREAMS_MAX];
};

struct cl_backup *
cl_backup_new(
    struct filestore *s, uint32_t base, const struct cl_backup_source *source)
{
	struct arena *own = arena_new(NULL, "backup");
	struct cl_backup *b = NEW(own, struct cl_backup);

	b->arena = own;
	b->store = s;
	b->base = base;
	b->manifest.source = *source;
	return b;
}

/* Whether the path ends like the folder of an archive's base. */
static bool
is_named_like_base(const struct filestore *s)
{
	const char *at = filestore_path(s);

	while ((at = strstr(at, "base-"))) {
		size_t digits;

		at += strlen("base-");
		digits = strspn(at, "0123456789");
		at += digits;
		if (digits >= 6 && !at[strspn(at, "/.")])
			return true;
	}
	return false;
}

struct err *
cl_backup_begin(struct filestore *s, struct arena *a,
    const struct cl_backup_source *source, struct cl_backup **out)
{
	const char **names;
	struct err *e;
	size_t n;

	*out = NULL;
	TRY(filestore_reserve(s, a));
	e = filestore_list(s, a, "", &names, &n);
	if (!e && n)
		e = err_hint(
		    ERR(a, FILESTORE_EXISTS, "directory \"%s\" is not empty",
			filestore_path(s)),
		    "Each backup needs a new or empty directory.");
	if (!e && is_named_like_base(s))
		e = filestore_replace(s, a, CL_STANDALONE_NAME,
		    STR("This backup is not part of an archive.\n"));
	if (e)
		filestore_unlock(s);
	else
		*out = cl_backup_new(s, 0, source);
	return e;
}

struct cl_backup_stream *
cl_backup_stream(struct cl_backup *b)
{
	struct arena *own = arena_new(NULL, "backup stream");
	struct cl_backup_stream *s = NEW(own, struct cl_backup_stream);

	ASSERT(b->n < CL_BACKUP_STREAMS_MAX);
	s->arena = own;
	buf_init(&s->last, own);
	for (uint32_t i = 0; i < FILES_PER_STREAM; i++) {
		enum cl_file_kind kind = i ? CL_FILE_ROWS : CL_FILE_CATALOG;

		s->files[i] = (struct cl_rows_writer){.store = b->store,
		    .arena = own,
		    .name = cl_rows_name(
			own, b->base, kind, b->n, b->manifest.source.tag),
		    .limits = {kind, 0, b->manifest.source.stamp}};
	}
	b->streams[b->n++] = s;
	return s;
}

struct err *
cl_backup_add(struct cl_backup_stream *s, struct arena *a, struct str key,
    struct str value)
{
	return cl_rows_write(&s->files[!cl_key_is_catalog(key)], a, key, value);
}

/* Patience sorting: the streams' last keys fall, and the row goes to the first
 * stream whose last key is below its own. */
struct err *
cl_backup_put(
    struct cl_backup *b, struct arena *a, struct str key, struct str value)
{
	uint32_t low = 0, high = b->n;
	struct cl_backup_stream *s;

	while (low < high) {
		uint32_t middle = (low + high) / 2;

		if (cl_key_cmp(buf_view(&b->streams[middle]->last), key) < 0)
			high = middle;
		else
			low = middle + 1;
	}
	if (low >= CL_BACKUP_RUNS_MAX)
		low = CL_BACKUP_RUNS_MAX - 1;
	s = low < b->n ? b->streams[low] : cl_backup_stream(b);
	s->last.len = 0;
	buf_str(&s->last, key);
	return cl_backup_add(s, a, key, value);
}

struct cl_backup_totals
cl_backup_totals(const struct cl_backup *b)
{
	struct cl_backup_totals t = {0};

	for (uint32_t stream = 0; stream < b->n; stream++)
		for (uint32_t i = 0; i < FILES_PER_STREAM; i++)
			cl_rows_count(&b->streams[stream]->files[i], &t);
	return t;
}

void
cl_backup_omit(struct cl_backup *b, const struct cl_omissions *omitted)
{
	cl_omissions_copy(&b->manifest.omitted, b->arena, omitted);
}

struct err *
cl_backup_finish(
    struct cl_backup *b, struct arena *a, struct cl_backup_totals *totals)
{
	struct cl_manifest *m = &b->manifest;
	struct cl_backup_totals sum = {0};
	struct err *e;

	ASSERT(!m->files);
	m->files = NEW_N(
	    b->arena, struct cl_manifest_file, FILES_PER_STREAM * b->n + 1);
	for (uint32_t i = 0; i < FILES_PER_STREAM; i++)
		for (uint32_t stream = 0; stream < b->n; stream++) {
			struct cl_rows_writer *w =
			    &b->streams[stream]->files[i];

			if (!w->trailer.rows)
				continue;
			TRY(cl_rows_finish(w, a));
			cl_rows_count(w, &sum);
			m->files[m->n++] =
			    (struct cl_manifest_file){w->limits.kind, stream,
				w->size, w->trailer.checksum};
		}
	e = cl_manifest_write(b->store, a, b->base, m);
	b->in_doubt = e && m->source.tag && !err_is(e, FILESTORE_CHANGED) &&
		      !mutate("backup_in_doubt_removed");
	if (b->in_doubt && !e->detail)
		err_detail(e, "The files remain. The backup is complete "
			      "if " CL_MANIFEST_NAME " appears among them.");
	TRY(e);
	b->finished = true;
	if (totals)
		*totals = sum;
	return NULL;
}

struct cl_chain
cl_backup_chain(const struct cl_backup *b)
{
	const struct cl_manifest *m = &b->manifest;
	uint64_t stored = 0;

	ASSERT(b->finished);
	for (uint32_t i = 0; i < m->n; i++)
		stored += m->files[i].size;
	return (struct cl_chain){.base = b->base,
	    .manifest = m->checksum,
	    .from = m->source.stamp,
	    .until = m->source.stamp,
	    .last = m->checksum,
	    .base_stored = stored,
	    .omitted = m->omitted};
}

/* What cannot be removed stays: without a manifest it is no backup. */
static void
remove_files(struct cl_backup *b)
{
	if (b->manifest.files && !b->manifest.source.tag)
		(void)filestore_remove(
		    b->store, b->arena, cl_manifest_name(b->arena, b->base));
	for (uint32_t stream = 0; stream < b->n; stream++)
		for (uint32_t i = 0; i < FILES_PER_STREAM; i++)
			cl_rows_discard(&b->streams[stream]->files[i]);
	if (b->base)
		(void)filestore_remove(
		    b->store, b->arena, cl_base_folder(b->arena, b->base));
	else if (is_named_like_base(b->store))
		(void)filestore_remove(b->store, b->arena, CL_STANDALONE_NAME);
}

void
cl_backup_free(struct cl_backup *b)
{
	if (!b)
		return;
	if (!b->finished && !b->in_doubt)
		remove_files(b);
	for (uint32_t i = 0; i < b->n; i++)
		arena_free(b->streams[i]->arena);
	if (!b->base)
		filestore_unlock(b->store);
	arena_free(b->arena);
}
