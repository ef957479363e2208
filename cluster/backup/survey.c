/* Walks all files of a backup or an archive, to verify them and to find the
 * times that can be restored. */
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "base/order.h"
#include "cluster/backup/backup_set.h"
#include "cluster/backup/blocks_int.h"
#include "cluster/backup/merge_int.h"
#include "cluster/backup/survey_int.h"
#include "cluster/identity.h"

#define PERIODS_SHOWN 20u /* in an error; the newest ones */

struct survey {
	struct filestore *store;
	struct arena *arena;
	bool reads_rows;
	struct cl_rows_reader reader;
	struct cl_backup_report *report;
	struct cl_period *periods;
	uint32_t n, cap;
};

static bool
has_name(const char **names, size_t n, const char *prefix)
{
	for (size_t i = 0; i < n; i++)
		if (str_has_prefix(str_c(names[i]), str_c(prefix)))
			return true;
	return false;
}

struct err *
cl_survey_chains(struct filestore *s, struct arena *a, struct cl_head *h)
{
	struct cl_manifest m;
	const char **names;
	struct err *e;
	size_t n;

	TRY(filestore_list(s, a, "", &names, &n));
	if (has_name(names, n, CL_HEAD_NAME) || has_name(names, n, "base-")) {
		TRY(cl_head_read(s, a, h));
		return h->n ? NULL
			    : ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				  "archive \"%s\" has no complete base backup "
				  "yet",
				  filestore_path(s));
	}
	e = cl_manifest_read(s, a, 0, &m);
	if (e && err_is(e, FILESTORE_MISSING) &&
	    has_name(names, n, CL_SET_NAME))
		return cl_set_explain(s, e);
	if (e && err_is(e, FILESTORE_MISSING))
		return err_hint(
		    err_detail(e, "The directory holds neither a finished "
				  "backup nor an archive."),
		    CL_DUMP_HINT);
	TRY(e);
	*h = (struct cl_head){.n = 1};
	memcpy(h->cluster, m.source.cluster, sizeof h->cluster);
	h->chains = NEW(a, struct cl_chain);
	h->chains->manifest = h->chains->last = m.checksum;
	h->chains->from = h->chains->until = m.source.stamp;
	h->chains->omitted = m.omitted;
	return NULL;
}

struct err *
cl_survey_manifest(struct filestore *s, struct arena *a,
    const struct cl_chain *chain, struct cl_manifest *m)
{
	const struct cl_file f = {s, a, cl_manifest_name(a, chain->base)};

	TRY(cl_manifest_read(s, a, chain->base, m));
	return m->checksum == chain->manifest && m->source.stamp == chain->from
		   ? NULL
		   : cl_file_damaged(
			 &f, "it is not the manifest that HEAD names");
}

/* ---- the walk ---- */

static struct err *
walk_file(struct survey *s, struct cl_backup_totals *t)
{
	struct str key, value;

	while (s->reads_rows) {
		TRY(cl_rows_read(&s->reader, &key, &value));
		if (!key.len)
			break;
	}
	t->rows += s->reader.trailer.rows;
	t->bytes += s->reader.trailer.bytes;
	t->stored += s->reader.size;
	return NULL;
}

static void
begin_period(struct survey *s, cl_stamp at)
{
	s->periods =
	    arena_more(s->arena, s->periods, s->n, &s->cap, sizeof *s->periods);
	s->periods[s->n++] = (struct cl_period){at, at};
}

/* Rows are read as a restore reads them, with those of the ancestors. */
static struct err *
walk_base(struct survey *s, uint32_t base, const struct cl_manifest *m)
{
	struct cl_backup_totals *t = &s->report->in_bases;
	struct cl_merge *rows;
	struct str key, value;

	TRY(cl_merge_open(s->store, s->arena, base, m, &rows));
	if (m->has_pieces)
		TRY(cl_merge_check(rows));
	for (uint32_t i = 0; i < m->n; i++) {
		const struct cl_manifest_file *f = &m->files[i];

		if (!f->n_pieces || s->reads_rows)
			TRY(cl_rows_open_listed(&s->reader, base, m, i));
		if (!f->n_pieces)
			TRY(walk_file(s, t));
		else
			cl_manifest_file_count(f, t);
	}
	while (m->has_pieces && s->reads_rows) {
		TRY(cl_merge_next(rows, &key, &value));
		if (!key.len)
			break;
	}
	return NULL;
}

static struct err *
walk_chain(struct survey *s, const struct cl_chain *chain)
{
	const struct cl_trailer *t = &s->reader.trailer;
	struct cl_backup_report *r = s->report;
	struct cl_manifest m;

	TRY(cl_survey_manifest(s->store, s->arena, chain, &m));
	TRY(walk_base(s, chain->base, &m));
	if (m.has_pieces)
		r->format = CL_MANIFEST_FORMAT;
	r->source = m.source;
	r->bases++;
	begin_period(s, chain->from);
	for (uint64_t i = 0; i < chain->segments; i++) {
		TRY(cl_rows_open_segment(&s->reader, chain, i > 0));
		s->periods[s->n - 1].to = t->from;
		TRY(walk_file(s, &r->in_segments));
		if (t->exact_from > t->from)
			begin_period(s, t->exact_from);
		s->periods[s->n - 1].to = t->to;
		r->segments++;
	}
	s->periods[s->n - 1].to = chain->until;
	return NULL;
}

/* Takes the omission's stamps out of the periods from `first` on. */
static void
subtract(struct survey *s, uint32_t first, const struct cl_omission *o)
{
	for (uint32_t i = s->n; i-- > first;) {
		struct cl_period p = s->periods[i];

		if (p.to <= o->after || p.from >= o->until)
			continue;
		if (p.to >= o->until) {
			begin_period(s, o->until);
			s->periods[s->n - 1].to = p.to;
		}
		if (p.from <= o->after)
			s->periods[i].to = o->after;
		else
			s->periods[i] = s->periods[--s->n];
	}
}

/* A catch-up counts only if the chain is intact up to its segment. */
static void
subtract_omitted(struct survey *s, uint32_t first, const struct cl_chain *chain)
{
	cl_stamp intact = s->n > first ? s->periods[s->n - 1].to : 0;

	for (uint32_t i = 0; i < chain->omitted.n; i++) {
		const struct cl_omission *o = &chain->omitted.items[i];

		if (o->id || o->until > intact)
			subtract(s, first, o);
		if (o->id)
			cl_omissions_add(&s->report->omitted, s->arena, o);
	}
}

/* Chains may overlap, so the newest state need not be in the last one. */
static struct err *
check_end(struct survey *s, const struct cl_head *h)
{
	struct cl_backup_report *r = s->report;
	const struct cl_chain *last = h->chains;
	struct cl_omissions missing;

	for (uint32_t i = 1; i < h->n; i++)
		if (h->chains[i].until >= last->until)
			last = &h->chains[i];
	missing = cl_omissions_at(&last->omitted, s->arena, last->until);
	r->partial = missing.n > 0;
	if (!r->partial)
		return NULL;
	return ERR(s->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "\"%s\" is intact but partial: as of %s it lacks %s",
	    filestore_path(s->store), cl_backup_time(s->arena, last->until),
	    cl_omissions_text(&missing, s->arena));
}

/* A chain may reach past the start of the next one. */
static void
merge_periods(struct survey *s)
{
	struct cl_period *p = s->periods;
	size_t n = 0;

	if (s->n)
		qsort(p, s->n, sizeof *p, order_u64);
	for (uint32_t i = 0; i < s->n; i++)
		if (!n || p[i].from > p[n - 1].to + 1)
			p[n++] = p[i];
		else if (p[i].to > p[n - 1].to)
			p[n - 1].to = p[i].to;
	s->report->periods = p;
	s->report->n_periods = n;
}

static struct err *
walk(struct filestore *store, struct arena *a, bool reads_rows,
    struct cl_backup_report *r)
{
	struct survey s = {
	    .store = store, .arena = a, .reads_rows = reads_rows, .report = r};
	struct err *first = NULL;
	struct cl_head h;

	*r = (struct cl_backup_report){0};
	TRY(cl_survey_chains(store, a, &h));
	TRY(cl_head_removed(store, a, &h, &r->bases_removed));
	r->is_archive = h.chains[0].base != 0;
	cl_rows_reader_init(&s.reader, store, a);
	for (uint32_t i = r->bases_removed; i < h.n; i++) {
		uint32_t periods = s.n;
		struct err *e = walk_chain(&s, &h.chains[i]);

		subtract_omitted(&s, periods, &h.chains[i]);
		first = first ? first : e;
	}
	merge_periods(&s);
	if (!r->format)
		r->format =
		    r->source.tag && !r->omitted.n ? 2 : cl_head_format(&h);
	return first ? first : check_end(&s, &h);
}

struct err *
cl_backup_verify(
    struct filestore *s, struct arena *a, struct cl_backup_report *r)
{
	return walk(s, a, true, r);
}

struct err *
cl_survey_ends(struct filestore *s, struct arena *a, struct cl_backup_report *r)
{
	return walk(s, a, false, r);
}

cl_stamp
cl_survey_end_within(struct filestore *s, struct arena *a, uint64_t us)
{
	struct cl_backup_report r;

	(void)walk(s, a, false, &r);
	for (size_t i = r.n_periods; i > 0; i--)
		if (cl_stamp_us(r.periods[i - 1].to) == us)
			return r.periods[i - 1].to;
	return 0;
}

/* ---- as text ---- */

const char *
cl_backup_time(struct arena *a, cl_stamp stamp)
{
	uint64_t us = cl_stamp_us(stamp);
	time_t seconds = (time_t)(us / 1000000);
	struct tm t = {0};

	(void)gmtime_r(&seconds, &t);
	return arena_printf(a, "%04d-%02d-%02d %02d:%02d:%02d.%06u+00",
	    t.tm_year + 1900, t.tm_mon + 1, t.tm_mday, t.tm_hour, t.tm_min,
	    t.tm_sec, (unsigned)(us % 1000000));
}

static void
put_period(struct buf *b, const struct cl_period *p)
{
	buf_printf(b, "%s", cl_backup_time(b->arena, p->from));
	if (cl_stamp_us(p->to) != cl_stamp_us(p->from))
		buf_printf(b, " to %s", cl_backup_time(b->arena, p->to));
}

struct err *
cl_survey_explain(struct filestore *s, struct err *e)
{
	struct cl_backup_report r;
	struct err *problem = walk(s, e->arena, false, &r);
	size_t first =
	    r.n_periods > PERIODS_SHOWN ? r.n_periods - PERIODS_SHOWN : 0;
	struct buf b;

	if (problem && !r.partial && strcmp(problem->message, e->message) != 0)
		err_hint(e, "Some times are lost: %s.", problem->message);
	if (!r.n_periods)
		return e;
	buf_init(&b, e->arena);
	for (size_t i = first; i < r.n_periods; i++) {
		buf_str(&b, i > first ? STR(", ") : STR(""));
		put_period(&b, &r.periods[i]);
	}
	return err_detail(e, "%s times that can be restored: %s.",
	    first ? "The latest" : "The", buf_cstr(&b));
}

static void
put_totals(struct buf *b, const char *what, const struct cl_backup_totals *t)
{
	buf_printf(b,
	    "%-15s%" PRIu64 " (%" PRIu64 " bytes, stored in %" PRIu64 ")\n",
	    what, t->rows, t->bytes, t->stored);
}

static void
put_omission(struct buf *b, const struct cl_omission *o)
{
	buf_printf(b, "missing:       %s%s",
	    o->id == o->owner ? "" : "an index of ", o->name);
	if (o->after)
		buf_printf(b, " after %s", cl_backup_time(b->arena, o->after));
	if (o->until != CL_OMISSION_OPEN)
		buf_printf(b, " before %s", cl_backup_time(b->arena, o->until));
	buf_u8(b, '\n');
}

void
cl_backup_report_text(struct buf *b, const struct cl_backup_report *r)
{
	if (!r->bases)
		return;
	buf_printf(b, "kind:          %s, format %u\n",
	    r->is_archive ? "archive" : "backup", r->format);
	buf_printf(b, "cluster:       %s\n",
	    cl_cluster_id_text(b->arena, r->source.cluster));
	buf_printf(b, "feature level: %u\n", r->source.level);
	if (r->source.database)
		buf_printf(b, "database:      %s\n", r->source.database_name);
	if (*r->source.parent)
		buf_printf(b, "based on:      %s\n", r->source.parent);
	if (r->is_archive)
		buf_printf(b, "bases:         %u\n", r->bases);
	if (r->bases_removed)
		buf_printf(b, "deleted bases: %u\n", r->bases_removed);
	put_totals(b, "rows:", &r->in_bases);
	if (r->is_archive) {
		buf_printf(b, "segments:      %" PRIu64 "\n", r->segments);
		put_totals(b, "row changes:", &r->in_segments);
	}
	for (size_t i = 0; i < r->n_periods; i++) {
		buf_str(b, STR("restorable:    "));
		put_period(b, &r->periods[i]);
		buf_u8(b, '\n');
	}
	for (uint32_t i = 0; i < r->omitted.n; i++)
		put_omission(b, &r->omitted.items[i]);
}

cl_stamp
cl_archive_newest(struct filestore *s, struct arena *a)
{
	struct cl_head h;

	return cl_head_read(s, a, &h) || !h.n ? 0 : h.chains[h.n - 1].until;
}
