/* The state at one stamp: a base, with the newest version of each row that the
 * segments change up to that stamp.
 *
 * A first pass over the segments notes the stamp of that version under a
 * 128-bit hash of the key.  A second pass gives the noted versions, and the
 * base's rows without a note follow.  So no rows are kept in memory,
 * except those of the catalog, which must come first. */
#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/backup/blocks_int.h"
#include "cluster/backup/merge_int.h"
#include "cluster/backup/survey_int.h"
#include "cluster/row.h"

#define NOTES_MIN 1024u
#define GIVEN     UINT64_MAX /* no version has this stamp */

struct note {
	XXH128_hash_t key;
	cl_stamp stamp; /* 0: the place is free */
};

/* Only the first mode refuses a state that lacks tables. */
enum mode { WHOLE, PARTIAL, UNMERGED };

enum phase { BASE_CATALOG, CHANGED_CATALOG, CHANGED_ROWS, BASE_ROWS, DONE };

struct cl_cut {
	struct arena *arena;
	struct cl_chain chain;
	struct cl_manifest manifest;
	struct cl_backup_source source;
	struct cl_rows_reader reader;
	uint64_t segments; /* that the cut needs */
	bool unmerged;     /* it has no notes */
	bool only_catalog;
	struct cl_omissions omitted;
	cl_stamp catalog_from; /* older rows are of another site's catalog */

	struct arena *table; /* of `notes` */
	struct note *notes;  /* open addressing */
	size_t n_notes, cap;
	struct buf catalog; /* versions from the segments */

	enum phase phase;
	bool file_open;
	uint32_t next_file;
	uint64_t segments_opened;
	struct cur catalog_at;
	struct cl_merge *rows; /* of BASE_ROWS */
};

/* ---- notes ---- */

static struct note *
place_of(const struct cl_cut *c, XXH128_hash_t key)
{
	size_t i = key.low64 & (c->cap - 1);

	while (c->notes[i].stamp && !XXH128_isEqual(c->notes[i].key, key))
		i = (i + 1) & (c->cap - 1);
	return &c->notes[i];
}

/* The seed depends on all content, so that keys cannot be chosen to collide. */
static XXH128_hash_t
hash_of(const struct cl_cut *c, struct str key)
{
	return XXH3_128bits_withSeed(key.p, key.len, c->chain.last);
}

static void
grow_notes(struct cl_cut *c)
{
	struct arena *old_table = c->table;
	const struct note *old = c->notes;
	size_t old_cap = c->cap;

	c->cap = old_cap ? 2 * old_cap : NOTES_MIN;
	c->table = arena_new(c->arena, "changed rows");
	c->notes = NEW_N(c->table, struct note, c->cap);
	for (size_t i = 0; i < old_cap; i++)
		if (old[i].stamp)
			*place_of(c, old[i].key) = old[i];
	arena_free(old_table);
}

static struct cl_row_head
head_of(struct str value)
{
	struct cl_row_head h;

	ASSERT(cl_row_head(value, &h));
	return h;
}

static void
note_version(struct cl_cut *c, struct str key, struct str value)
{
	cl_stamp stamp = head_of(value).stamp;
	XXH128_hash_t hash;
	struct note *note;

	if (stamp > c->source.stamp && !mutate("restore_whole_segment"))
		return;
	if (c->n_notes >= c->cap / 4 * 3)
		grow_notes(c);
	hash = hash_of(c, key);
	note = place_of(c, hash);
	if (stamp <= note->stamp)
		return;
	c->n_notes += !note->stamp;
	*note = (struct note){hash, stamp};
	if (cl_key_is_catalog(key)) {
		buf_lenstr(&c->catalog, key);
		buf_lenstr(&c->catalog, value);
	}
}

/* Whether a version from a segment is in the cut. True only once for a key. */
static bool
take_version(struct cl_cut *c, struct str key, struct str value)
{
	struct cl_row_head h = head_of(value);
	struct note *note;

	if (!c->n_notes)
		return false;
	note = place_of(c, hash_of(c, key));
	if (note->stamp != h.stamp)
		return false;
	note->stamp = GIVEN;
	return !(h.flags & CL_ROW_TOMBSTONE);
}

/* ---- opening ---- */

static struct err *
refuse(struct filestore *s, struct arena *a, cl_stamp until, const char *reason)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "cannot restore \"%s\" to %s: %s", filestore_path(s),
	    cl_backup_time(a, until), reason);
}

static struct err *
note_segments(struct cl_cut *c)
{
	const struct cl_trailer *t = &c->reader.trailer;
	cl_stamp until = c->source.stamp, reached = c->chain.from;
	cl_stamp end = mutate("restore_skips_catch_up")
			   ? until
			   : cl_omissions_read_until(&c->chain.omitted, until);
	struct str key, value;

	for (; c->segments < c->chain.segments && reached < end;
	     c->segments++) {
		TRY(cl_rows_open_segment(
		    &c->reader, &c->chain, c->segments > 0));
		if (t->from >= end)
			break;
		if (t->from < until && until < t->exact_from &&
		    !mutate("restore_inexact"))
			return refuse(c->reader.file.store, c->arena, until,
			    arena_printf(c->arena,
				"file \"%s\" lacks the intermediate row "
				"versions of that time",
				c->reader.name));
		while (!c->unmerged) {
			TRY(cl_rows_read(&c->reader, &key, &value));
			if (!key.len)
				break;
			note_version(c, key, value);
		}
		reached = t->to;
	}
	return NULL;
}

static struct err *
open_chain(struct filestore *s, struct arena *a, const struct cl_head *h,
    const struct cl_chain *chain, cl_stamp until, enum mode mode,
    struct cl_cut **out)
{
	struct cl_cut *c = NEW(a, struct cl_cut);
	cl_stamp resumed = cl_ownership_catalog_from(&h->ownership, until);

	c->omitted = cl_omissions_at(&chain->omitted, a, until);
	if (c->omitted.n && mode == WHOLE)
		return err_hint(refuse(s, a, until,
				    arena_printf(a, "it lacks %s",
					cl_omissions_text(&c->omitted, a))),
		    "Choose another time or backup, or use --restore-partial "
		    "to leave the missing tables empty.");
	c->unmerged = mode == UNMERGED;
	c->catalog_from = resumed > chain->from ? resumed : 0;
	c->arena = a;
	c->chain = *chain;
	buf_init(&c->catalog, a);
	cl_rows_reader_init(&c->reader, s, a);
	TRY(cl_survey_manifest(s, a, chain, &c->manifest));
	c->source = c->manifest.source;
	c->source.stamp = until;
	TRY(cl_merge_open(s, a, chain->base, &c->manifest, &c->rows));
	/* A missing file is found before the caller has done any work. The
	 * reader of some tables must not depend on the others' files. */
	if (!c->unmerged || !c->manifest.has_pieces)
		TRY(cl_merge_check(c->rows));
	TRY(note_segments(c));
	c->catalog_at = cur_of(buf_view(&c->catalog));
	*out = c;
	return NULL;
}

static cl_stamp
end_of(const struct cl_head *h)
{
	cl_stamp end = 0;

	for (uint32_t i = 0; i < h->n; i++)
		if (h->chains[i].until > end)
			end = h->chains[i].until;
	return end;
}

static const char *
why_outside(const struct cl_head *h, cl_stamp until)
{
	if (!h->chains[0].base)
		return "a backup holds only the state at its own time";
	if (until < h->chains[0].from)
		return "the archive begins later";
	return until > end_of(h) ? "the archive ends earlier"
				 : "the archive has a gap at that time";
}

/* Chains may overlap. The newest one that has the stamp is the shortest, and
 * an older one may serve where that one fails. Chains that lack tables at the
 * stamp come in a second pass. */
static struct err *
open_at(struct filestore *s, struct arena *a, const struct cl_head *h,
    cl_stamp until, enum mode mode, struct cl_cut **out)
{
	struct err *first = NULL;

	for (uint32_t i = 2 * h->n; i > 0; i--) {
		const struct cl_chain *chain = &h->chains[(i - 1) % h->n];
		bool whole =
		    cl_omissions_last_whole(&chain->omitted, until) == until;
		struct err *e;

		if (until < chain->from || until > chain->until ||
		    whole != (i > h->n))
			continue;
		e = open_chain(s, a, h, chain, until, mode, out);
		if (!e)
			return NULL;
		first = first ? first : e;
	}
	if (first)
		return first;
	first = refuse(s, a, until, why_outside(h, until));
	return h->chains[0].base && until > end_of(h)
		   ? err_hint(first, "If the archive is still being written, "
				     "retry in a few seconds.")
		   : first;
}

static struct err *
open_stamp(struct filestore *s, struct arena *a, cl_stamp until, enum mode mode,
    struct cl_cut **out)
{
	struct cl_head h;
	struct err *e;

	*out = NULL;
	TRY(cl_survey_chains(s, a, &h));
	e = open_at(
	    s, a, &h, until == CL_CUT_LATEST ? end_of(&h) : until, mode, out);
	/* The ends of a file do not show damage inside it. */
	return e && !err_is(e, ERRCODE_DATA_CORRUPTED) ? cl_survey_explain(s, e)
						       : e;
}

static struct err *
open_time(struct filestore *s, struct arena *a, uint64_t us, enum mode mode,
    struct cl_cut **out)
{
	struct err *e = open_stamp(s, a, cl_stamp_of_us(us + 1) - 1, mode, out);
	cl_stamp end = e ? cl_survey_end_within(s, a, us) : 0;

	return end ? open_stamp(s, a, end, mode, out) : e;
}

struct err *
cl_cut_open(
    struct filestore *s, struct arena *a, cl_stamp until, struct cl_cut **out)
{
	return open_stamp(s, a, until, WHOLE, out);
}

struct err *
cl_cut_open_time(
    struct filestore *s, struct arena *a, uint64_t us, struct cl_cut **out)
{
	return open_time(s, a, us, WHOLE, out);
}

struct err *
cl_cut_open_unmerged(
    struct filestore *s, struct arena *a, uint64_t us, struct cl_cut **out)
{
	return us == CL_CUT_LATEST ? open_stamp(s, a, us, UNMERGED, out)
				   : open_time(s, a, us, UNMERGED, out);
}

struct err *
cl_cut_reopen_unmerged(
    struct filestore *s, struct arena *a, cl_stamp until, struct cl_cut **out)
{
	return open_stamp(s, a, until, UNMERGED, out);
}

struct err *
cl_cut_open_partial(
    struct filestore *s, struct arena *a, uint64_t us, struct cl_cut **out)
{
	return us == CL_CUT_LATEST ? open_stamp(s, a, us, PARTIAL, out)
				   : open_time(s, a, us, PARTIAL, out);
}

const struct cl_omissions *
cl_cut_omitted(const struct cl_cut *c)
{
	return &c->omitted;
}

const struct cl_backup_source *
cl_cut_source(const struct cl_cut *c)
{
	return &c->source;
}

/* ---- giving rows ---- */

const struct cl_piece *
cl_cut_piece(const struct cl_cut *c, uint32_t i)
{
	return cl_merge_piece(c->rows, i);
}

const struct cl_merge *
cl_cut_merge(const struct cl_cut *c, uint32_t *base)
{
	*base = c->chain.base;
	return c->rows;
}

void
cl_cut_select(struct cl_cut *c, cl_piece_filter *wants, void *arg)
{
	cl_merge_select(c->rows, wants, arg);
}

static struct err *
next_base_row(struct cl_cut *c, struct str *key, struct str *value)
{
	if (!c->only_catalog)
		TRY(cl_merge_next(c->rows, key, value));
	if (!key->len)
		c->phase++;
	return NULL;
}

/* Opens the phase's next file, or goes on to the next phase. */
static struct err *
open_next(struct cl_cut *c)
{
	const struct cl_manifest *m = &c->manifest;

	if (c->phase == CHANGED_ROWS && c->segments_opened < c->segments) {
		TRY(cl_rows_open_segment(
		    &c->reader, &c->chain, c->segments_opened++ > 0));
		c->file_open = true;
	} else if (c->next_file < m->n &&
		   m->files[c->next_file].kind == CL_FILE_CATALOG) {
		TRY(cl_rows_open_listed(
		    &c->reader, c->chain.base, m, c->next_file++));
		c->file_open = true;
	} else {
		c->phase++;
	}
	return NULL;
}

static bool
is_void(const struct cl_cut *c, struct str key, struct str value)
{
	return c->catalog_from && cl_key_is_catalog(key) &&
	       head_of(value).stamp < c->catalog_from &&
	       !mutate("restore_mixes_sites");
}

static struct err *
next_stored(struct cl_cut *c, struct str *key, struct str *value)
{
	for (*key = STR_NONE; !key->len && c->phase != DONE;)
		if (c->file_open) {
			TRY(cl_rows_read(&c->reader, key, value));
			c->file_open = key->len > 0;
		} else if (c->phase == BASE_ROWS) {
			TRY(next_base_row(c, key, value));
		} else if (c->phase != CHANGED_CATALOG) {
			TRY(open_next(c));
		} else if (c->catalog_at.left) {
			*key = cur_lenstr(&c->catalog_at);
			*value = cur_lenstr(&c->catalog_at);
		} else {
			c->phase++;
		}
	return NULL;
}

/* Gives the next row or version of any phase. */
static struct err *
next_candidate(struct cl_cut *c, struct str *key, struct str *value)
{
	do
		TRY(next_stored(c, key, value));
	while (key->len && is_void(c, *key, *value));
	return NULL;
}

bool
cl_cut_in_base(const struct cl_cut *c)
{
	return c->phase >= BASE_ROWS;
}

struct err *
cl_cut_next(struct cl_cut *c, struct str *key, struct str *value)
{
	ASSERT(!c->unmerged);
	for (;;) {
		TRY(next_candidate(c, key, value));
		if (!key->len)
			return NULL;
		if (c->phase == CHANGED_CATALOG || c->phase == CHANGED_ROWS
			? take_version(c, *key, *value)
			: !c->n_notes || !place_of(c, hash_of(c, *key))->stamp)
			return NULL;
	}
}

void
cl_cut_rewind(struct cl_cut *c, bool only_catalog)
{
	ASSERT(c->unmerged);
	c->only_catalog = only_catalog;
	c->phase = BASE_CATALOG;
	c->file_open = false;
	c->next_file = 0;
	c->segments_opened = 0;
	cl_merge_rewind(c->rows);
}

void
cl_cut_rewind_base(struct cl_cut *c)
{
	cl_cut_rewind(c, false);
	c->phase = BASE_ROWS;
}

struct err *
cl_cut_next_version(struct cl_cut *c, struct str *key, struct str *value)
{
	ASSERT(c->unmerged);
	return next_candidate(c, key, value);
}
