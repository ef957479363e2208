#include "cluster/backup/archive.h"

#include "base/mutate.h"
#include "cluster/backup/blocks_int.h"
#include "cluster/backup/survey_int.h"
#include "cluster/identity.h"

#define TAKEOVERS_KEPT 16u

/* The name of the next segment. Only the writer that has committed a segment's
 * predecessor may leave out the term, so that name is unique too. */
enum next_name { WITH_TERM, WITHOUT_TERM, USED_UP };

struct cl_archive {
	struct arena *arena; /* a root */
	struct filestore *store;
	struct cl_head head; /* as on disk, unless a write has failed */
	uint32_t cap;
	struct buf stored; /* HEAD as last read or written */
	bool locked, claimed;
	enum next_name next_name;
	struct cl_packer packer;
	cl_stamp max_lag;
};

struct cl_segment {
	struct cl_archive *archive;
	struct cl_rows_writer file; /* its arena is a root */
	bool keep, resumes;
	struct cl_omissions omitted;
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
	h->chains[h->n] = *chain;
	h->chains[h->n].omitted = (struct cl_omissions){0};
	cl_omissions_copy(
	    &h->chains[h->n++].omitted, ar->arena, &chain->omitted);
}

static struct err *
write_head(struct cl_archive *ar, struct arena *a)
{
	const struct cl_file f = {ar->store, a, CL_HEAD_NAME};
	struct str bytes = cl_head_encode(a, &ar->head);
	struct err *e;

	ASSERT(ar->head.term ? ar->claimed : ar->locked);
	if (mutate("archive_head_replaced"))
		return filestore_replace(ar->store, a, f.name, bytes);
	e = cl_small_swap(
	    &f, ar->stored.len ? buf_view(&ar->stored) : STR_NONE, bytes);
	/* No writer removes HEAD. This repairs an operator's mistake. */
	if (e && err_is(e, FILESTORE_MISSING))
		e = cl_small_swap(&f, STR_NONE, bytes);
	TRY(e);
	buf_set(&ar->stored, bytes);
	return NULL;
}

static bool
is_draft(const char *name)
{
	const char *end = strrchr(name, '.');

	return end && strcmp(end, FILESTORE_DRAFT) == 0;
}

/* HEAD is the first file of an archive. So bases without a HEAD are the rest of
 * a damaged archive, and must not be overwritten. */
static struct err *
create_head(struct cl_archive *ar, struct arena *a)
{
	const char **names;
	size_t n;

	TRY(filestore_list(ar->store, a, "", &names, &n));
	/* If another writer has just created HEAD, the swap reports that. */
	for (size_t i = 0; i < n && strcmp(names[i], CL_HEAD_NAME) != 0; i++)
		if (!is_draft(names[i]))
			return err_hint(
			    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				"directory \"%s\" is not empty and is not "
				"an archive",
				filestore_path(ar->store)),
			    "It has no file " CL_HEAD_NAME
			    ". A new archive needs "
			    "a new or empty directory.");
	return write_head(ar, a);
}

static struct err *
load_head(struct cl_archive *ar, struct arena *a)
{
	struct err *unlocked = filestore_lock(ar->store, a);
	struct cl_head found;
	struct err *e = cl_head_read(ar->store, a, &found);

	ar->locked = !unlocked;
	if (unlocked && (e ? err_is(e, FILESTORE_MISSING) : !found.term))
		return unlocked;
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
	buf_str(&ar->stored, found.bytes);
	ar->head.term = found.term;
	ar->head.writer = found.writer;
	ar->head.last_base = found.last_base;
	ar->head.locked = found.locked;
	ar->head.ownership = found.ownership;
	ar->head.ownership.takeovers =
	    NEW_N(ar->arena, struct cl_takeover, found.ownership.n + 1);
	for (uint32_t i = 0; i < found.ownership.n; i++)
		ar->head.ownership.takeovers[i] = found.ownership.takeovers[i];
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
	own = arena_new(NULL, "archive");
	ar = NEW(own, struct cl_archive);
	ar->arena = own;
	ar->store = s;
	buf_init(&ar->stored, own);
	memcpy(ar->head.cluster, cluster, sizeof ar->head.cluster);
	e = load_head(ar, a);
	if (e)
		cl_archive_free(ar);
	else
		*out = ar;
	return e;
}

uint64_t
cl_archive_writer(const struct cl_archive *ar)
{
	return ar->head.writer;
}

bool
cl_archive_has_writers_lock(const struct cl_archive *ar)
{
	return ar->locked && ar->head.locked &&
	       !filestore_is_remote(filestore_path(ar->store));
}

struct err *
cl_archive_claim(struct cl_archive *ar, struct arena *a, uint64_t writer)
{
	ASSERT(writer);
	if (!ar->head.term)
		ar->head.last_base = cl_archive_state(ar).base;
	ar->head.term++;
	ar->head.writer = writer;
	ar->head.locked = ar->locked;
	ar->claimed = true;
	ar->next_name = WITH_TERM;
	return write_head(ar, a);
}

void
cl_archive_free(struct cl_archive *ar)
{
	if (!ar)
		return;
	if (ar->locked)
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

const struct cl_omissions *
cl_archive_omitted(const struct cl_archive *ar)
{
	static const struct cl_omissions none;

	return ar->head.n ? &newest(ar)->omitted : &none;
}

cl_stamp
cl_archive_last_whole(const struct cl_archive *ar)
{
	for (uint32_t i = ar->head.n; i > 0; i--) {
		const struct cl_chain *c = &ar->head.chains[i - 1];
		cl_stamp whole = cl_omissions_last_whole(&c->omitted, c->until);

		if (whole)
			return whole;
	}
	return 0;
}

struct err *
cl_archive_check(const struct cl_archive *ar, struct arena *a)
{
	const struct cl_chain *c = newest(ar);
	struct cl_chain_files *files;
	struct cl_rows_reader reader;
	struct cl_manifest m;

	if (!c)
		return NULL;
	TRY(cl_survey_manifest(ar->store, a, c, &m));
	cl_rows_reader_init(&reader, ar->store, a);
	TRY(cl_rows_check_listed(&reader, c->base, &m));
	TRY(cl_chain_files_open(ar->store, a, c, &files));
	return cl_chain_files_check(files, c->segments);
}

struct err *
cl_archive_pack(struct cl_archive *ar, struct arena *a, uint32_t window)
{
	const struct cl_file store = {ar->store, a, ""};

	return newest(ar) ? cl_packer_step(&ar->packer, ar->arena, &store,
				newest(ar), window)
			  : NULL;
}

/* ---- owners ---- */

const struct cl_ownership *
cl_archive_ownership(const struct cl_archive *ar)
{
	return &ar->head.ownership;
}

const uint8_t *
cl_archive_owner(const struct cl_archive *ar)
{
	return cl_ownership_owner(&ar->head.ownership, ar->head.cluster);
}

bool
cl_archive_is_closed(const struct cl_archive *ar)
{
	const struct cl_ownership *o = &ar->head.ownership;

	for (uint32_t i = 0; newest(ar) && i < o->n; i++)
		if (o->takeovers[i].breaks &&
		    newest(ar)->from < o->takeovers[i].resumed)
			return true;
	return false;
}

static cl_stamp
end_of(const struct cl_head *h)
{
	cl_stamp end = 0;

	for (uint32_t i = 0; i < h->n; i++)
		end = cl_stamp_max(end, h->chains[i].until);
	return end;
}

/* No reader needs a takeover from before the oldest base. But its former owner
 * may return late, so a few always stay. */
static struct cl_takeover *
add_takeover(struct cl_archive *ar)
{
	struct cl_ownership *o = &ar->head.ownership;
	struct cl_takeover *all =
	    NEW_N(ar->arena, struct cl_takeover, o->n + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < o->n; i++)
		if (o->n - i <= TAKEOVERS_KEPT || !ar->head.n ||
		    o->takeovers[i].resumed >= ar->head.chains[0].from)
			all[n++] = o->takeovers[i];
	o->takeovers = all;
	o->n = n + 1;
	return &all[n];
}

static void
mark_broken(struct cl_archive *ar, struct cl_takeover *t, cl_stamp has)
{
	t->breaks = true;
	t->end = has;
	t->resumed = cl_stamp_max(end_of(&ar->head), has) + 1;
}

struct err *
cl_archive_take_over(struct cl_archive *ar, struct arena *a,
    const uint8_t cluster[16], uint64_t writer, cl_stamp has)
{
	struct cl_head *h = &ar->head;
	struct cl_takeover next = {.end = end_of(h)};

	if (h->ownership.n == CL_TAKEOVERS_MAX)
		return err_hint(
		    ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			"archive \"%s\" has had %u owners",
			filestore_path(ar->store), CL_TAKEOVERS_MAX),
		    "Begin a new archive in another directory.");
	memcpy(next.from, cl_archive_owner(ar), sizeof next.from);
	memcpy(next.to, cluster, sizeof next.to);
	/* Only the newest chain can grow. One that has just begun may end
	 * before its predecessor, and its old owner will not extend it. */
	while (newest(ar) && newest(ar)->until < next.end &&
	       !mutate("takeover_keeps_short_chain"))
		h->n--;
	if (has)
		mark_broken(ar, &next, has);
	if (h->ownership.released)
		h->ownership.writes_until = 0;
	h->ownership.released = false;
	*add_takeover(ar) = next;
	return cl_archive_claim(ar, a, writer);
}

struct err *
cl_archive_break(
    struct cl_archive *ar, struct arena *a, uint64_t writer, cl_stamp has)
{
	struct cl_takeover *t = cl_ownership_last(&ar->head.ownership);

	ASSERT(t && !t->resumed && has);
	mark_broken(ar, t, has);
	return cl_archive_claim(ar, a, writer);
}

struct err *
cl_archive_release(struct cl_archive *ar, struct arena *a, uint64_t writer)
{
	ar->head.ownership.released = true;
	return cl_archive_claim(ar, a, writer);
}

void
cl_archive_limit_lag(struct cl_archive *ar, cl_stamp lag)
{
	ar->max_lag = lag;
}

void
cl_segment_resume(struct cl_segment *s)
{
	s->resumes = true;
}

/* A limit that nodes may know is never lowered. */
static void
extend_writes(struct cl_archive *ar, cl_stamp end)
{
	cl_stamp *until = &ar->head.ownership.writes_until;

	if (ar->max_lag)
		*until = cl_stamp_max(*until, end + ar->max_lag);
	else if (*until < end)
		*until = 0;
}

/* ---- bases ---- */

static bool
has_base(const struct cl_head *h, uint64_t base)
{
	for (uint32_t i = 0; i < h->n; i++)
		if (h->chains[i].base == base)
			return true;
	return false;
}

/* What a base's folder holds. BACKUP may have written into it or below it. */
struct base_folder {
	const char *name;
	const char **files; /* those that are named like an archive's */
	size_t n;
	bool has_others, standalone;
};

static struct err *
list_base(
    struct filestore *s, struct arena *a, uint32_t base, struct base_folder *f)
{
	struct cl_chain_file id;
	struct err *e;
	size_t n;

	*f = (struct base_folder){.name = cl_base_folder(a, base)};
	e = filestore_list(s, a, f->name, &f->files, &n);
	if (e)
		return err_is(e, FILESTORE_MISSING) ? NULL : e;
	for (size_t i = 0; i < n; i++) {
		const char *name = f->files[i];

		f->standalone |= strcmp(name, CL_STANDALONE_NAME) == 0;
		if (cl_segment_name_parse(name, &id.first, &id.term) ||
		    cl_pack_name_parse(name, &id.first, &id.last) ||
		    cl_is_backup_file(name))
			f->files[f->n++] = name;
	}
	f->has_others = f->n < n;
	return NULL;
}

static struct err *
remove_base(struct filestore *s, struct arena *a, uint32_t base)
{
	struct base_folder f;

	TRY(list_base(s, a, base, &f));
	if (!f.has_others)
		return filestore_remove_folder(s, a, f.name);
	for (size_t i = 0; i < f.n && !f.standalone; i++)
		TRY(filestore_remove(
		    s, a, arena_printf(a, "%s/%s", f.name, f.files[i])));
	return NULL;
}

/* Removes the bases up to number `last` that HEAD does not name. Their numbers
 * are never reserved again, so a late removal is harmless. */
static struct err *
remove_unnamed(struct cl_archive *ar, struct arena *a, uint32_t last)
{
	struct err *first = NULL, *e;
	const char **names;
	uint64_t base;
	size_t n;

	TRY(filestore_list(ar->store, a, "", &names, &n));
	for (size_t i = 0; i < n; i++) {
		if (!str_has_prefix(str_c(names[i]), STR("base-")) ||
		    !str_u64(str_c(names[i] + strlen("base-")), &base) ||
		    (base > last && !mutate("archive_removes_later_bases")) ||
		    has_base(&ar->head, base))
			continue;
		e = remove_base(ar->store, a, (uint32_t)base);
		first = first ? first : e;
	}
	return first;
}

/* Sets head.last_base to the number of a new base, and makes room for it. */
static struct err *
reserve_base(struct cl_archive *ar, struct arena *a)
{
	struct cl_head *h = &ar->head;
	struct base_folder next;

	if (!h->term || mutate("archive_base_name_reused"))
		h->last_base = cl_archive_state(ar).base;
	if (h->last_base > cl_archive_state(ar).base)
		(void)filestore_abort_uploads(
		    ar->store, a, cl_base_folder(a, h->last_base));
	do {
		/* No reader accepts a higher number. */
		if (h->last_base >= INT32_MAX)
			return err_hint(
			    ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				"archive \"%s\" has no numbers left "
				"for base backups",
				filestore_path(ar->store)),
			    "Begin a new archive in another directory.");
		h->last_base++;
		TRY(list_base(ar->store, a, h->last_base, &next));
	} while (next.standalone);
	if (h->term)
		TRY(write_head(ar, a));
	/* Files that cannot be removed must not stop the archive. */
	(void)remove_unnamed(ar, a, h->last_base);
	return NULL;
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
	uint32_t old = 0, kept = 0;
	bool partial;

	while (old + 1 < h->n && h->chains[old + 1].from <= keep_from)
		old++;
	partial = old && cl_omissions_grow(NULL, &h->chains[old].omitted) &&
		  !mutate("retention_counts_partial");
	for (uint32_t i = 0; i < h->n; i++)
		if (i >= old ||
		    (partial && cl_omissions_grow(&h->chains[i].omitted,
				    &h->chains[i + 1].omitted)))
			h->chains[kept++] = h->chains[i];
	if (kept == h->n)
		return NULL;
	h->n = kept;
	TRY(write_head(ar, a));
	ASSERT(newest(ar));
	return remove_unnamed(ar, a, newest(ar)->base);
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
	TRY(reserve_base(ar, a));
	*out = cl_backup_new(ar->store, ar->head.last_base, source);
	return NULL;
}

uint32_t
cl_archive_begun_base(const struct cl_archive *ar)
{
	return ar->head.last_base > cl_archive_state(ar).base
		   ? ar->head.last_base
		   : 0;
}

struct err *
cl_archive_base_finish(struct cl_archive *ar, struct arena *a,
    struct cl_backup *b, struct cl_backup_totals *totals)
{
	struct cl_chain chain;

	TRY(cl_backup_finish(b, a, totals));
	chain = cl_backup_chain(b);
	ASSERT(chain.base == ar->head.last_base);
	ar->next_name = WITHOUT_TERM;
	add_chain(ar, &chain);
	return write_head(ar, a);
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
	    .limits = {CL_FILE_SEGMENT,
		cl_omissions_segment_floor(&chain->omitted, chain->until), to,
		false},
	    .trailer = {.base = chain->manifest,
		.number = chain->segments + 1,
		.previous = chain->last,
		.from = chain->until,
		.to = to}};
	cl_segment_omit(s, &chain->omitted);
	return s;
}

void
cl_segment_omit(struct cl_segment *s, const struct cl_omissions *omitted)
{
	cl_omissions_copy(&s->omitted, s->file.arena, omitted);
}

static struct err *
name_segment(struct cl_segment *s, struct arena *a)
{
	struct cl_archive *ar = s->archive;
	bool reuses = !ar->head.term || mutate("archive_segment_name_reused");

	if (s->file.name)
		return NULL;
	if (!reuses && ar->next_name == USED_UP)
		TRY(cl_archive_claim(ar, a, ar->head.writer));
	ASSERT(newest(ar));
	s->file.name = cl_segment_name(s->file.arena, newest(ar)->base,
	    s->file.trailer.number,
	    !reuses && ar->next_name == WITH_TERM ? ar->head.term : 0);
	return reuses ? filestore_remove(ar->store, a, s->file.name) : NULL;
}

struct err *
cl_segment_add(
    struct cl_segment *s, struct arena *a, struct str key, struct str value)
{
	TRY(name_segment(s, a));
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
		TRY(name_segment(s, a));
		TRY(cl_rows_finish(&s->file, a));
		ar->next_name = WITHOUT_TERM;
		chain->segments = t->number;
		chain->last = t->checksum;
		chain->chain_stored += s->file.size;
	}
	chain->until = t->to;
	extend_writes(ar, t->to);
	if (s->resumes)
		cl_ownership_last(&ar->head.ownership)->resumed = t->to;
	cl_omissions_copy(&chain->omitted, ar->arena, &s->omitted);
	/* HEAD may name the segment even if writing HEAD fails. */
	s->keep = true;
	if (totals) {
		*totals = (struct cl_backup_totals){0};
		cl_rows_count(&s->file, totals);
	}
	return write_head(ar, a);
}

void
cl_segment_free(struct cl_segment *s)
{
	if (!s)
		return;
	if (!s->keep && s->file.created &&
	    !mutate("archive_discarded_name_reused"))
		s->archive->next_name = USED_UP;
	if (!s->keep)
		cl_rows_discard(&s->file);
	arena_free(s->file.arena);
}
