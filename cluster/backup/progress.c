#include "cluster/backup/progress.h"

#include <fnmatch.h>
#include <inttypes.h>

#include "base/mutate.h"
#include "cluster/backup/writer_int.h"

/* A predecessor that is alive may store a checkpoint during the takeover. */
#define CLAIM_TRIES 4u
/* The backup itself may be what ends its writers. */
#define UNFINISHED_TERMS 8u
#define TERM_WITHDRAWN   UINT32_MAX

struct checkpoint {
	uint32_t term;
	struct cl_backup_totals totals;
	struct str positions;
	struct cl_manifest files;
};

static const char *
folder_of(struct arena *a, uint32_t base)
{
	return base ? cl_base_folder(a, base) : "";
}

static struct cl_file
file_in(struct filestore *s, struct arena *a, uint32_t base, const char *name)
{
	return (struct cl_file){s, a,
	    base ? filestore_join(a, cl_base_folder(a, base), name) : name};
}

/* Removers of backups know such a name as that of a draft. */
static struct cl_file
progress_file(struct filestore *s, struct arena *a, uint32_t base, uint64_t tag)
{
	return file_in(s, a, base,
	    arena_printf(a, "PROGRESS.%016" PRIx64 FILESTORE_DRAFT, tag));
}

static struct str
encode(struct arena *a, const struct checkpoint *c)
{
	struct buf b;

	buf_init(&b, a);
	cl_header_put(&b, CL_FILE_PROGRESS, 1);
	buf_le32(&b, c->term);
	buf_le64(&b, c->totals.rows);
	buf_le64(&b, c->totals.bytes);
	buf_le64(&b, c->totals.stored);
	buf_lenstr(&b, c->positions);
	cl_manifest_put(&b, &c->files);
	(void)cl_small_seal(&b);
	return buf_view(&b);
}

static struct err *
load(const struct cl_file *f, struct checkpoint *c, struct str *bytes)
{
	struct cl_small file;

	TRY(cl_small_read(f, CL_FILE_PROGRESS, &file));
	*bytes = file.bytes;
	c->term = cur_le32(&file.body);
	c->totals.rows = cur_le64(&file.body);
	c->totals.bytes = cur_le64(&file.body);
	c->totals.stored = cur_le64(&file.body);
	c->positions = cur_lenstr(&file.body);
	(void)cur_bytes(&file.body, CL_FILE_MAGIC);
	file.format = cur_le16(&file.body);
	(void)cur_le16(&file.body);
	TRY(cl_manifest_get(f, &file, &c->files));
	return c->files.has_pieces ? NULL
				   : cl_file_damaged(f, "it is malformed");
}

static struct err *
store(struct cl_backup *b, struct arena *a, const struct checkpoint *c,
    struct str expected)
{
	const struct cl_file f =
	    progress_file(b->store, a, b->base, c->files.source.tag);
	struct str bytes = encode(a, c);

	TRY(mutate("backup_progress_replaced")
		? filestore_replace(b->store, a, f.name, bytes)
		: cl_large_swap(&f, expected, bytes));
	buf_set(&b->progress, bytes);
	return NULL;
}

struct err *
cl_backup_checkpoint(struct cl_backup *b, struct arena *a, struct str positions)
{
	struct checkpoint c = {.positions = positions, .files = b->manifest};

	ASSERT(b->manifest.source.tag && b->manifest.has_pieces);
	c.term = b->term = b->term ? b->term : 1;
	TRY(cl_backup_seal(b, a));
	c.totals = b->adopted;
	cl_backup_list_files(b, a, &c.files);
	return store(
	    b, a, &c, b->progress.len ? buf_view(&b->progress) : STR_NONE);
}

/* ---- a successor ---- */

/* PROGRESS outlasts the writing of the manifest. So without either of them, in
 * this order, the backup has failed or is not in this store. */
static struct err *
find(struct filestore *s, struct arena *a, uint32_t base, uint64_t tag,
    struct cl_manifest *m, bool *ended)
{
	const struct cl_file f = progress_file(s, a, base, tag);
	struct cl_small file;
	struct err *e = cl_small_read(&f, CL_FILE_PROGRESS, &file);

	*ended = e && err_is(e, FILESTORE_MISSING);
	if (!*ended)
		return e;
	TRY(cl_manifest_read(s, a, base, m));
	return m->source.tag == tag ? NULL : e;
}

struct err *
cl_backup_find(struct filestore *s, struct arena *a, uint64_t tag, bool *ended,
    struct cl_omissions *omitted)
{
	struct cl_manifest m = {.n = 0};

	TRY(find(s, a, 0, tag, &m, ended));
	if (*ended)
		*omitted = m.omitted;
	return NULL;
}

struct cl_unfinished
cl_backup_unfinished(struct filestore *s, struct arena *a, uint32_t base)
{
	const char **names;
	size_t n;

	if (filestore_list(s, a, folder_of(a, base), &names, &n))
		n = 0;
	for (size_t i = 0; i < n; i++) {
		const struct cl_file f = file_in(s, a, base, names[i]);
		struct checkpoint c = {0};
		struct str bytes;

		if (fnmatch("PROGRESS.*", names[i], 0) == 0 &&
		    !load(&f, &c, &bytes) && c.term < UNFINISHED_TERMS &&
		    strcmp(f.name,
			progress_file(s, a, base, c.files.source.tag).name) ==
			0)
			return (struct cl_unfinished){
			    base, c.term, c.files.source};
	}
	return (struct cl_unfinished){0};
}

static struct err *
claim(struct cl_backup *b, uint64_t tag, struct checkpoint *c)
{
	const struct cl_file f =
	    progress_file(b->store, b->arena, b->base, tag);
	struct str bytes;

	TRY(load(&f, c, &bytes));
	if (c->files.source.tag != tag)
		return cl_file_damaged(&f, "it is of another backup");
	if (c->term >= b->term)
		return ERR(b->arena, FILESTORE_CHANGED,
		    "another gateway has taken over the backup");
	c->term = b->term;
	return store(b, b->arena, c, bytes);
}

struct err *
cl_backup_resume(struct filestore *s, struct arena *a, uint32_t base,
    uint64_t tag, uint32_t term, struct cl_backup_progress *from,
    struct cl_backup **out)
{
	struct cl_backup *b =
	    cl_backup_new(s, base, &(struct cl_backup_source){0});
	struct checkpoint c = {0};
	unsigned tries = 0;
	struct err *e;

	b->term = term;
	do
		e = claim(b, tag, &c);
	while (e && err_is(e, FILESTORE_CHANGED) && ++tries < CLAIM_TRIES);
	*out = e ? NULL : b;
	if (e) {
		e = err_copy(a, e);
		arena_free(b->arena);
		return e;
	}
	b->manifest = (struct cl_manifest){.has_pieces = true,
	    .source = c.files.source,
	    .omitted = c.files.omitted};
	for (uint32_t i = 0; i < c.files.n; i++)
		cl_backup_keep_file(b, &c.files.files[i]);
	b->adopted = c.totals;
	b->next_stream = CL_STREAM_LATER + (term - 1) * CL_STREAM_TERM;
	b->in_doubt = !c.positions.len;
	*from = (struct cl_backup_progress){
	    c.files.source, c.files.omitted, c.positions};
	return NULL;
}

/* ---- the end ---- */

bool
cl_backup_is_in_doubt(const struct cl_backup *b)
{
	return b->in_doubt;
}

void
cl_backup_leave(struct cl_backup *b)
{
	b->left = !mutate("backup_successor_ignored");
}

void
cl_backup_withdraw(struct cl_backup *b)
{
	struct checkpoint c = {.term = TERM_WITHDRAWN, .files = b->manifest};

	if (!b->term)
		return;
	if (!b->progress.len || store(b, b->arena, &c, buf_view(&b->progress)))
		cl_backup_leave(b);
}

void
cl_progress_remove(struct cl_backup *b)
{
	struct arena *a = b->arena;
	const char *own =
	    progress_file(b->store, a, b->base, b->manifest.source.tag).name;
	const char **names;
	size_t n = 0;

	/* Predecessors have left uploads, drafts and a reservation. */
	if (b->term > 1) {
		(void)filestore_abort_uploads(
		    b->store, a, folder_of(a, b->base));
		(void)filestore_list(
		    b->store, a, folder_of(a, b->base), &names, &n);
	}
	for (size_t i = 0; i < n; i++) {
		const char *name = file_in(b->store, a, b->base, names[i]).name;

		if (str_has_prefix(str_c(name), str_c(own)) ||
		    fnmatch("writer.*" FILESTORE_DRAFT, name, 0) == 0)
			(void)filestore_remove(b->store, a, name);
	}
	(void)filestore_remove(b->store, a, own);
}

void
cl_progress_remove_strays(struct cl_backup *b)
{
	struct cl_manifest m;
	bool ended;

	if (find(b->store, b->arena, b->base, b->manifest.source.tag, &m,
		&ended) ||
	    !ended)
		return;
	b->manifest = m;
	(void)cl_guests_dismiss(b, b->arena, true);
}
