#include "cluster/backup/archive.h"

#include "cluster/backup/blocks_int.h"
#include "cluster/backup/survey_int.h"
#include "cluster/identity.h"

struct cl_archive {
	struct arena *arena; /* a root */
	struct filestore *store;
	struct cl_head head; /* as on disk, unless a write has failed */
	uint32_t cap;
};

struct cl_segment {
	struct cl_archive *archive;
	struct cl_rows_writer file; /* its arena is a root */
	bool keep;
};

static struct cl_chain *
newest(const struct cl_archive *ar)
{
	return ar->head.n ? &ar->head.chains[ar->head.n - 1] : NULL;
}

static void
add_chain(struct cl_archive *ar, const struct cl_chain *chain)
{
	struct cl_head *h = &ar->head;

	h->chains =
	    arena_more(ar->arena, h->chains, h->n, &ar->cap, sizeof *chain);
	h->chains[h->n++] = *chain;
}

/* HEAD is the first file of an archive. So bases without a HEAD are the rest of
 * a damaged archive, and must not be overwritten. */
static struct err *
create_head(struct cl_archive *ar, struct arena *a)
{
	const char **names;
	size_t n;

	TRY(filestore_list(ar->store, a, "", &names, &n));
	for (size_t i = 0; i < n; i++)
		if (strcmp(names[i], CL_HEAD_NAME FILESTORE_DRAFT) != 0)
			return err_hint(
			    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				"directory \"%s\" is not empty and is not "
				"an archive",
				filestore_path(ar->store)),
			    "It has no file " CL_HEAD_NAME
			    ". A new archive needs "
			    "a new or empty directory.");
	return cl_head_write(ar->store, a, &ar->head);
}

static struct err *
load_head(struct cl_archive *ar, struct arena *a)
{
	struct cl_head found;
	struct err *e = cl_head_read(ar->store, a, &found);

	if (e)
		return err_is(e, FILESTORE_MISSING) ? create_head(ar, a) : e;
	if (memcmp(found.cluster, ar->head.cluster, sizeof found.cluster) != 0)
		return err_hint(
		    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"directory \"%s\" holds the archive of another "
			"cluster (%s)",
			filestore_path(ar->store),
			cl_cluster_id_text(a, found.cluster)),
		    "Use a new directory. A restored cluster has a new id, so "
		    "it needs a new archive too.");
	for (uint32_t i = 0; i < found.n; i++)
		add_chain(ar, &found.chains[i]);
	return NULL;
}

struct err *
cl_archive_open(struct filestore *s, struct arena *a, const uint8_t cluster[16],
    struct cl_archive **out)
{
	struct cl_archive *ar;
	struct arena *own;
	struct err *e;

	*out = NULL;
	TRY(filestore_lock(s, a));
	own = arena_new(NULL, "archive");
	ar = NEW(own, struct cl_archive);
	ar->arena = own;
	ar->store = s;
	memcpy(ar->head.cluster, cluster, sizeof ar->head.cluster);
	e = load_head(ar, a);
	if (e)
		cl_archive_free(ar);
	else
		*out = ar;
	return e;
}

void
cl_archive_free(struct cl_archive *ar)
{
	if (!ar)
		return;
	filestore_unlock(ar->store);
	arena_free(ar->arena);
}

struct cl_archive_state
cl_archive_state(const struct cl_archive *ar)
{
	const struct cl_chain *c = newest(ar);

	if (!c)
		return (struct cl_archive_state){0};
	return (struct cl_archive_state){c->base, c->from, c->segments,
	    c->until, c->base_stored, c->chain_stored};
}

/* One listing is cheaper than a look at each of many small files. */
static struct err *
check_segments(struct filestore *s, struct arena *a, const struct cl_chain *c)
{
	const char *folder = cl_base_folder(a, c->base), **names;
	struct arena *scratch = arena_new(a, "name");
	size_t n, at = 0;
	uint64_t size;

	TRY(filestore_list(s, a, folder, &names, &n));
	for (uint64_t number = 1; number <= c->segments; number++) {
		const char *path = cl_segment_name(scratch, c->base, number);
		const char *name = path + strlen(folder) + 1;

		while (at < n && strcmp(names[at], name) < 0)
			at++;
		if (at == n || strcmp(names[at], name) != 0)
			TRY(filestore_size(s, a, path, &size));
		arena_reset(scratch);
	}
	return NULL;
}

struct err *
cl_archive_check(const struct cl_archive *ar, struct arena *a)
{
	const struct cl_chain *c = newest(ar);
	struct cl_rows_reader reader;
	struct cl_manifest m;

	if (!c)
		return NULL;
	TRY(cl_survey_manifest(ar->store, a, c, &m));
	cl_rows_reader_init(&reader, ar->store, a);
	for (uint32_t i = 0; i < m.n; i++)
		TRY(cl_rows_open_listed(&reader, c->base, &m, i));
	return check_segments(ar->store, a, c);
}

/* ---- bases ---- */

/* Removes the files of a base that HEAD does not name. */
static struct err *
clear_base(struct cl_archive *ar, struct arena *a, uint32_t base)
{
	const char *folder = cl_base_folder(a, base), **names;
	size_t n;
	struct err *e = filestore_list(ar->store, a, folder, &names, &n);

	if (e)
		return err_is(e, FILESTORE_MISSING) ? NULL : e;
	for (size_t i = 0; i < n; i++)
		TRY(filestore_remove(
		    ar->store, a, arena_printf(a, "%s/%s", folder, names[i])));
	return filestore_remove(ar->store, a, folder);
}

static void
forget_oldest(struct cl_head *h, uint32_t n)
{
	h->n -= n;
	if (n)
		memmove(h->chains, h->chains + n, h->n * sizeof *h->chains);
}

/* Also removes the folders that an interrupted call has left. */
struct err *
cl_archive_prune(struct cl_archive *ar, struct arena *a, cl_stamp keep_from)
{
	struct cl_head *h = &ar->head;
	const char **names;
	uint32_t old = 0;
	uint64_t base;
	size_t n;

	while (old + 1 < h->n && h->chains[old + 1].from <= keep_from)
		old++;
	if (!old)
		return NULL;
	forget_oldest(h, old);
	TRY(cl_head_write(ar->store, a, h));
	TRY(filestore_list(ar->store, a, "", &names, &n));
	for (size_t i = 0; i < n; i++)
		if (str_has_prefix(str_c(names[i]), STR("base-")) &&
		    str_u64(str_c(names[i] + strlen("base-")), &base) &&
		    base < h->chains[0].base)
			TRY(clear_base(ar, a, (uint32_t)base));
	return NULL;
}

struct err *
cl_archive_base(struct cl_archive *ar, struct arena *a,
    const struct cl_backup_source *source, struct cl_backup **out)
{
	struct cl_archive_state state = cl_archive_state(ar);
	uint32_t removed;

	*out = NULL;
	ASSERT(!memcmp(source->cluster, ar->head.cluster, 16));
	if (source->stamp < state.until)
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "archive \"%s\" ends after the time of the new base backup",
		    filestore_path(ar->store));
	TRY(cl_head_removed(ar->store, a, &ar->head, &removed));
	forget_oldest(&ar->head, removed);
	if (ar->head.n == CL_BASES_MAX)
		return err_hint(ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				    "archive \"%s\" has %u base backups",
				    filestore_path(ar->store), CL_BASES_MAX),
		    "Delete the directories of the oldest ones.");
	TRY(clear_base(ar, a, state.base + 1));
	*out = cl_backup_new(ar->store, state.base + 1, source);
	return NULL;
}

struct err *
cl_archive_base_finish(struct cl_archive *ar, struct arena *a,
    struct cl_backup *b, struct cl_backup_totals *totals)
{
	struct cl_chain chain;

	TRY(cl_backup_finish(b, a, totals));
	chain = cl_backup_chain(b);
	ASSERT(chain.base == cl_archive_state(ar).base + 1);
	add_chain(ar, &chain);
	return cl_head_write(ar->store, a, &ar->head);
}

/* ---- segments ---- */

struct cl_segment *
cl_segment_begin(struct cl_archive *ar, cl_stamp to)
{
	const struct cl_chain *chain = newest(ar);
	struct arena *own = arena_new(NULL, "segment");
	struct cl_segment *s = NEW(own, struct cl_segment);

	ASSERT(chain && to > chain->until);
	s->archive = ar;
	s->file = (struct cl_rows_writer){.store = ar->store,
	    .arena = own,
	    .name = cl_segment_name(own, chain->base, chain->segments + 1),
	    .limits = {CL_FILE_SEGMENT, chain->until, to},
	    .trailer = {.base = chain->manifest,
		.number = chain->segments + 1,
		.previous = chain->last,
		.from = chain->until,
		.to = to}};
	return s;
}

struct err *
cl_segment_add(
    struct cl_segment *s, struct arena *a, struct str key, struct str value)
{
	return cl_rows_write(&s->file, a, key, value);
}

struct err *
cl_segment_finish(struct cl_segment *s, struct arena *a, cl_stamp exact_from,
    struct cl_backup_totals *totals)
{
	struct cl_archive *ar = s->archive;
	struct cl_chain *chain = newest(ar);
	struct cl_trailer *t = &s->file.trailer;

	ASSERT(chain && chain->manifest == t->base && chain->until == t->from);
	if (exact_from > t->from + 1)
		t->exact_from = exact_from < t->to ? exact_from : t->to;
	if (t->rows || t->exact_from) {
		TRY(cl_rows_finish(&s->file, a));
		chain->segments = t->number;
		chain->last = t->checksum;
		chain->chain_stored += s->file.size;
	}
	chain->until = t->to;
	/* HEAD may name the segment even if writing HEAD fails. */
	s->keep = true;
	if (totals) {
		*totals = (struct cl_backup_totals){0};
		cl_rows_count(&s->file, totals);
	}
	return cl_head_write(ar->store, a, &ar->head);
}

void
cl_segment_free(struct cl_segment *s)
{
	if (!s)
		return;
	if (!s->keep)
		cl_rows_discard(&s->file);
	arena_free(s->file.arena);
}
