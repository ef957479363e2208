#include "cluster/backup/backup.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/mutate.h"
#include "base/order.h"
#include "cluster/backup/blocks_int.h"
#include "cluster/backup/merge_int.h"
#include "cluster/backup/writer_int.h"
#include "cluster/feature.h"
#include "cluster/key.h"

#define FILES_PER_STREAM 2u /* the catalog's rows, and the others */

struct cl_backup_stream {
	const struct cl_backup *backup;
	struct arena *arena; /* a root, because it may change threads */
	struct cl_rows_writer files[FILES_PER_STREAM];
	struct buf last; /* the last key from cl_backup_put */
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
	b->guests = map_new(own);
	buf_init(&b->progress, own);
	b->manifest.source = *source;
	b->manifest.has_pieces = source->level >= CL_FEATURE_BACKUP_PIECES;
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

/* A guest of a failed backup may not have removed its file yet. */
static bool
has_other_files(const char **names, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (!cl_is_guest_file(names[i]))
			return true;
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
	if (!e && has_other_files(names, n))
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

/* ---- incremental backups ---- */

static struct err *
unfit_parent(struct arena *a, struct filestore *parent, const char *reason)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "cannot base an incremental backup on \"%s\": %s",
	    filestore_path(parent), reason);
}

/* The manifest has only the last name of the parent's address, so that all
 * backups can be moved together. */
static struct err *
open_parent(struct cl_backup *b, struct arena *a, struct str address,
    struct filestore **out)
{
	const char *path, *name, *beside;

	while (address.len && address.p[address.len - 1] == '/')
		address.len--;
	path = arena_cstr(a, address);
	name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
	beside = arena_printf(a, "../%s", name);
	if (strlen(name) >= CL_BACKUP_NAME ||
	    str_has_prefix(STR(".."), str_c(name)) ||
	    strcmp(filestore_join(a, filestore_path(b->store), beside), path) !=
		0)
		return err_hint(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
				    "an incremental backup must lie beside the "
				    "backup that it is based on"),
		    "Give two addresses that differ only in their last name.");
	memcpy(b->manifest.source.parent, name, strlen(name) + 1);
	return filestore_sub(b->store, a, beside, false, out);
}

struct err *
cl_backup_set_parent(struct cl_backup *b, struct arena *a, const char *address)
{
	struct cl_backup_source *own = &b->manifest.source;
	struct cl_merge *ancestors;
	struct filestore *s = NULL;
	struct cl_manifest m;

	ASSERT(!b->n && !b->base && b->manifest.has_pieces);
	TRY(open_parent(b, a, str_c(address), &s));
	TRY(cl_manifest_read(s, a, 0, &m));
	if (memcmp(m.source.cluster, own->cluster, sizeof own->cluster) != 0)
		return unfit_parent(a, s, "it is of another cluster");
	if (b->term && m.checksum != own->parent_checksum)
		return unfit_parent(a, s, "it has been replaced");
	if (!m.has_pieces)
		return unfit_parent(a, s, "it is from before the upgrade");
	if (m.source.stamp > own->stamp)
		return unfit_parent(a, s, "it is of a later time");
	TRY(cl_merge_open(s, a, 0, &m, &ancestors));
	if (cl_merge_layers(ancestors) == CL_LAYERS_MAX)
		return unfit_parent(a, s, "too many are based on each other");
	TRY(cl_merge_check(ancestors));
	own->parent_checksum = m.checksum;
	b->since = m.source.stamp;
	b->inherited = map_new(b->arena);
	for (uint32_t i = 0; i < m.n; i++)
		for (uint32_t k = 0; k < m.files[i].n_pieces; k++)
			map_put(b->inherited,
			    MAP_KEY(&m.files[i].pieces[k].table), b);
	for (uint32_t i = 0; i < m.omitted.n; i++)
		(void)map_del(b->inherited, MAP_KEY(&m.omitted.items[i].id));
	return NULL;
}

void
cl_backup_distrust_parent(struct cl_backup *b, cl_stamp until)
{
	if (b->since <= until)
		b->inherited = map_new(b->arena);
}

cl_stamp
cl_backup_inherits(const struct cl_backup *b, uint32_t table)
{
	return b->since && map_get(b->inherited, MAP_KEY(&table)) ? b->since
								  : 0;
}

/* ---- rows ---- */

struct cl_backup_stream *
cl_backup_stream(struct cl_backup *b)
{
	struct arena *own = arena_new(NULL, "backup stream");
	struct cl_backup_stream *s = NEW(own, struct cl_backup_stream);

	ASSERT(b->n < CL_BACKUP_STREAMS_MAX);
	s->backup = b;
	s->arena = own;
	buf_init(&s->last, own);
	for (uint32_t i = 0; i < FILES_PER_STREAM; i++) {
		enum cl_file_kind kind = i ? CL_FILE_ROWS : CL_FILE_CATALOG;

		s->files[i] = (struct cl_rows_writer){.store = b->store,
		    .arena = own,
		    .name = cl_rows_name(own, b->base, kind, b->next_stream,
			b->manifest.source.tag),
		    .limits = {kind, 0, b->manifest.source.stamp,
			i && b->since},
		    .stream = b->next_stream,
		    .has_pieces = i && b->manifest.has_pieces};
	}
	b->streams[b->n++] = s;
	b->next_stream++;
	return s;
}

struct err *
cl_backup_add(struct cl_backup_stream *s, struct arena *a, struct str key,
    struct str value)
{
	struct cur prefix = cur_of(key);

	return cl_rows_write(&s->files[!cl_key_is_catalog(key)], a, key,
	    cl_rows_unless_inherited(
		value, cl_backup_inherits(s->backup, cur_be32(&prefix))));
}

/* Patience sorting: the streams' last keys fall, and the row goes to the first
 * stream whose last key is below its own. */
struct err *
cl_backup_put(
    struct cl_backup *b, struct arena *a, struct str key, struct str value)
{
	uint32_t at;
	struct cl_backup_stream *s;

	BISECT(at, b->n, cl_key_cmp(buf_view(&b->streams[at]->last), key) >= 0);
	if (at >= CL_BACKUP_RUNS_MAX)
		at = CL_BACKUP_RUNS_MAX - 1;
	s = at < b->n ? b->streams[at] : cl_backup_stream(b);
	buf_set(&s->last, key);
	return cl_backup_add(s, a, key, value);
}

struct cl_backup_totals
cl_backup_totals(const struct cl_backup *b)
{
	struct cl_backup_totals t = b->adopted;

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

/* ---- finished files ---- */

void
cl_backup_keep_file(struct cl_backup *b, const struct cl_manifest_file *file)
{
	struct cl_guest_file *f = NEW(b->arena, struct cl_guest_file);
	uint32_t table = cl_stream_is_guest(file->stream) && file->n_pieces
			     ? file->pieces[0].table
			     : 0;

	*f = (struct cl_guest_file){*file, map_get(b->guests, MAP_KEY(&table))};
	map_put(b->guests, MAP_KEY(&table), f);
	b->n_adopted++;
}

static struct err *
finish_file(struct cl_backup *b, struct arena *a, struct cl_rows_writer *w)
{
	struct cl_manifest_file file;

	if (!w->trailer.rows)
		return NULL;
	TRY(cl_rows_finish(w, a));
	cl_rows_count(w, &b->adopted);
	file = cl_rows_entry(w);
	file.pieces = NEW_N(b->arena, struct cl_piece, file.n_pieces + 1);
	for (uint32_t i = 0; i < file.n_pieces; i++) {
		file.pieces[i] = w->pieces[i];
		file.pieces[i].first = arena_str(b->arena, w->pieces[i].first);
		file.pieces[i].last = arena_str(b->arena, w->pieces[i].last);
	}
	cl_backup_keep_file(b, &file);
	return NULL;
}

static struct err *
finish_streams(struct cl_backup *b, struct arena *a)
{
	for (uint32_t i = 0; i < FILES_PER_STREAM; i++)
		for (uint32_t stream = 0; stream < b->n; stream++)
			TRY(finish_file(b, a, &b->streams[stream]->files[i]));
	return NULL;
}

static void
free_streams(struct cl_backup *b)
{
	while (b->n)
		arena_free(b->streams[--b->n]->arena);
}

struct err *
cl_backup_seal(struct cl_backup *b, struct arena *a)
{
	TRY(finish_streams(b, a));
	if (b->n && b->next_stream < CL_STREAM_LATER)
		b->next_stream = CL_STREAM_LATER;
	free_streams(b);
	return NULL;
}

static int
by_kind_and_stream(const void *left, const void *right)
{
	const struct cl_manifest_file *x = left, *y = right;

	if (x->kind != y->kind)
		return x->kind < y->kind ? -1 : 1;
	return (x->stream > y->stream) - (x->stream < y->stream);
}

void
cl_backup_list_files(
    const struct cl_backup *b, struct arena *a, struct cl_manifest *m)
{
	void *each;

	m->files = NEW_N(a, struct cl_manifest_file, b->n_adopted + 1);
	m->n = 0;
	for (size_t at = 0; map_next(b->guests, &at, NULL, &each);)
		for (const struct cl_guest_file *f = each; f; f = f->next)
			m->files[m->n++] = f->entry;
	qsort(m->files, m->n, sizeof *m->files, by_kind_and_stream);
}

struct err *
cl_backup_finish(
    struct cl_backup *b, struct arena *a, struct cl_backup_totals *totals)
{
	struct cl_manifest *m = &b->manifest;
	struct cl_rows_reader reader;
	struct err *e;

	ASSERT(!m->files && !(b->progress.len && b->n));
	TRY(finish_streams(b, a));
	cl_backup_list_files(b, b->arena, m);
	if (b->invited || b->term > 1) {
		TRY(cl_guests_dismiss(b, a, true));
		cl_rows_reader_init(&reader, b->store, a);
		TRY(cl_rows_check_listed(&reader, b->base, m));
	}
	e = cl_manifest_write(b->store, a, b->base, m);
	b->in_doubt |= e && m->source.tag && !err_is(e, FILESTORE_CHANGED) &&
		       !mutate("backup_in_doubt_removed");
	if (e && b->in_doubt && !e->detail)
		err_detail(e, "The files remain. The backup is complete "
			      "if " CL_MANIFEST_NAME " appears among them.");
	TRY(e);
	b->finished = true;
	free_streams(b);
	if (totals)
		*totals = b->adopted;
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

static void
discard_streams(struct cl_backup *b)
{
	for (uint32_t stream = 0; stream < b->n; stream++)
		for (uint32_t i = 0; i < FILES_PER_STREAM; i++)
			cl_rows_discard(&b->streams[stream]->files[i]);
}

/* What cannot be removed stays: without a manifest it is no backup. */
static void
remove_files(struct cl_backup *b)
{
	if (b->manifest.files && !b->manifest.source.tag)
		(void)filestore_remove(
		    b->store, b->arena, cl_manifest_name(b->arena, b->base));
	discard_streams(b);
	if (b->invited || b->term)
		(void)cl_guests_dismiss(b, b->arena, false);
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
	if (b->left) {
		discard_streams(b);
		cl_progress_remove_strays(b);
	} else {
		if (b->term)
			cl_progress_remove(b);
		if (!b->finished && !b->in_doubt)
			remove_files(b);
	}
	free_streams(b);
	if (!b->base)
		filestore_unlock(b->store);
	arena_free(b->arena);
}
