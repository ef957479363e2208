#include "cluster/backup/backup_set.h"

#include "base/order.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "base/mutate.h"
#include "cluster/backup/survey_int.h"
#include "cluster/identity.h"

#define NAME        CL_SET_NAME
#define HINTED_MAX  3u /* backups that a hint names */
#define BACKUPS_MAX 50000u
#define TIME_MAX_US (UINT64_C(100000000000) * 1000000) /* in the year 5138 */
#define TIME_LENGTH (sizeof "2026-01-31T120000Z" - 1)

/* ---- the file SCHEDULE ---- */

static void
add(struct cl_backup_set *s, struct cl_set_attempt at)
{
	s->backups = arena_more(s->arena, s->backups, s->n, &s->cap, sizeof at);
	s->backups[s->n++] = at;
}

static void
put_attempt(struct buf *b, const struct cl_set_attempt *at)
{
	buf_le64(b, at->number);
	buf_le64(b, at->started_us);
}

static struct err *
store(struct cl_backup_set *s)
{
	const struct cl_file f = {s->store, s->arena, NAME};
	struct buf b;

	buf_init(&b, s->arena);
	cl_header_put(&b, CL_FILE_SCHEDULE, 1);
	buf_put(&b, s->cluster, sizeof s->cluster);
	buf_le32(&b, s->id);
	buf_le64(&b, s->created_us);
	buf_le64(&b, s->writer);
	buf_le64(&b, s->forgotten);
	put_attempt(&b, &s->last);
	for (uint32_t i = 0; i < s->n; i++)
		put_attempt(&b, &s->backups[i]);
	(void)cl_small_seal(&b);
	if (mutate("schedule_replaced"))
		return filestore_replace(
		    s->store, s->arena, NAME, buf_view(&b));
	TRY(cl_small_swap(&f, s->stored, buf_view(&b)));
	s->stored = buf_view(&b);
	return NULL;
}

static struct cl_set_attempt
get_attempt(struct cur *c, uint64_t after, uint64_t upto)
{
	struct cl_set_attempt at;

	at.number = cur_le64(c);
	at.started_us = cur_le64(c);
	c->bad |= at.number <= after || at.number > upto ||
		  at.started_us > TIME_MAX_US;
	return at;
}

static bool
decode(struct cur *c, struct cl_backup_set *s)
{
	s->id = cur_le32(c);
	s->created_us = cur_le64(c);
	s->writer = cur_le64(c);
	s->forgotten = cur_le64(c);
	s->last = get_attempt(c, s->forgotten, INT64_MAX);
	while (cur_ok(c) && c->left && s->n < BACKUPS_MAX)
		add(s, get_attempt(c, s->n ? s->backups[s->n - 1].number : 0,
			   s->last.number));
	return cur_done(c) && s->created_us <= TIME_MAX_US;
}

/* Leaves `cluster` unchanged if there is no such file. */
static struct err *
load(struct cl_backup_set *s, uint8_t cluster[16])
{
	const struct cl_file f = {s->store, s->arena, NAME};
	struct cl_small file;
	struct err *e = cl_small_read(&f, CL_FILE_SCHEDULE, &file);

	s->stored = STR_NONE;
	s->last.number = s->writer = s->forgotten = s->n = 0;
	if (e)
		return err_is(e, FILESTORE_MISSING) ? NULL : e;
	s->stored = file.bytes;
	cl_small_cluster(&file.body, cluster);
	if (!decode(&file.body, s))
		return cl_file_damaged(&f, "it is malformed");
	return NULL;
}

struct err *
cl_set_open(struct cl_backup_set *s)
{
	uint8_t cluster[16] = {0};

	TRY(load(s, cluster));
	if (!s->stored.p || memcmp(cluster, s->cluster, sizeof cluster) == 0)
		return NULL;
	return ERR(s->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "\"%s\" holds the scheduled backups of another cluster (%s)",
	    filestore_path(s->store), cl_cluster_id_text(s->arena, cluster));
}

struct err *
cl_set_explain(struct filestore *files, struct err *e)
{
	struct cl_backup_set s = {.store = files, .arena = e->arena};
	struct buf b;

	err_detail(e, "The directory holds the backups of a schedule.");
	if (load(&s, s.cluster))
		return err_hint(
		    e, "Add the folder of one backup to the address.");
	if (!s.n)
		return err_hint(e, "None of its backups is complete yet.");
	buf_init(&b, e->arena);
	for (uint32_t i = 0; i < s.n && i < HINTED_MAX; i++)
		buf_printf(&b, "%s\"%s\"", i ? ", " : "",
		    cl_set_folder(&s, &s.backups[s.n - 1 - i]));
	if (s.n > HINTED_MAX)
		buf_printf(&b, " and %u more", s.n - HINTED_MAX);
	return err_hint(e,
	    "Add the folder of one backup to the address. Newest first: %s.",
	    buf_cstr(&b));
}

/* ---- attempts ---- */

const char *
cl_set_folder(const struct cl_backup_set *s, const struct cl_set_attempt *at)
{
	time_t seconds = (time_t)(at->started_us / 1000000);
	char text[TIME_LENGTH + 1] = "";
	struct tm t = {0};

	(void)gmtime_r(&seconds, &t);
	(void)strftime(text, sizeof text, "%Y-%m-%dT%H%M%SZ", &t);
	return arena_printf(
	    s->arena, "%s-%08x-%" PRIu64, text, s->id, at->number);
}

struct err *
cl_set_begin(struct cl_backup_set *s, uint64_t writer, uint64_t now_us)
{
	const char *failed = s->writer ? cl_set_folder(s, &s->last) : NULL;

	ASSERT(writer);
	s->writer = writer;
	s->last = (struct cl_set_attempt){s->last.number + 1, now_us};
	TRY(store(s));
	/* The sweep cannot see a folder that has only unfinished uploads. */
	if (failed)
		(void)filestore_abort_uploads(s->store, s->arena, failed);
	return NULL;
}

struct err *
cl_set_continue(struct cl_backup_set *s, uint64_t writer)
{
	ASSERT(writer && s->writer && writer != s->writer);
	s->writer = writer;
	return store(s);
}

struct err *
cl_set_commit(struct cl_backup_set *s)
{
	ASSERT(s->writer);
	if (s->n == BACKUPS_MAX) {
		s->forgotten = s->backups[0].number;
		memmove(
		    s->backups, s->backups + 1, --s->n * sizeof *s->backups);
	}
	add(s, s->last);
	s->writer = 0;
	return store(s);
}

/* ---- retention ---- */

static struct err *
inspect(const struct cl_backup_set *s, const struct cl_set_attempt *at,
    struct cl_backup_report *report)
{
	struct arena *a = arena_new(s->arena, "backup");
	struct filestore *folder;
	struct cl_omissions omitted = {0};
	struct err *e =
	    filestore_sub(s->store, a, cl_set_folder(s, at), false, &folder);

	*report = (struct cl_backup_report){0};
	if (!e)
		e = cl_survey_ends(folder, a, report);
	cl_omissions_copy(&omitted, s->arena, &report->omitted);
	report->omitted = omitted;
	report->periods = NULL;
	report->n_periods = 0;
	e = e ? err_copy(s->arena, e) : NULL;
	arena_free(a);
	return e;
}

struct err *
cl_set_find_whole(const struct cl_backup_set *s, uint32_t nth,
    const struct cl_set_attempt **out, struct cl_backup_report *report)
{
	ASSERT(nth);
	*out = NULL;
	for (uint32_t i = s->n; i >= nth; i--) {
		struct err *e = inspect(s, &s->backups[i - 1], report);

		if (e && !report->partial && !err_is(e, FILESTORE_MISSING) &&
		    !err_is(e, ERRCODE_DATA_CORRUPTED))
			return e;
		if ((!e || mutate("retention_counts_damaged")) && --nth == 0) {
			*out = &s->backups[i - 1];
			break;
		}
	}
	return NULL;
}

struct cl_omissions
cl_set_omitted(const struct cl_backup_set *s)
{
	struct cl_backup_report report = {0};

	if (s->n)
		(void)inspect(s, &s->backups[s->n - 1], &report);
	return report.omitted;
}

/* Without this rule, the store would fill up while one table stays lost. */
static bool
is_superseded(const struct cl_backup_set *s, uint32_t i, uint32_t keep)
{
	struct cl_backup_report own, later;

	if (s->n - i <= keep || !inspect(s, &s->backups[i], &own) ||
	    !own.partial)
		return false;
	for (uint32_t k = i + 1; k <= i + keep; k++)
		if ((inspect(s, &s->backups[k], &later) && !later.partial) ||
		    cl_omissions_grow(&own.omitted, &later.omitted))
			return false;
	return true;
}

/* Sets *is if backup i is based on the one before it in the list. A backup
 * whose manifest is lost needs nothing. */
static struct err *
is_incremental(const struct cl_backup_set *s, uint32_t i, bool *is)
{
	struct arena *a = arena_new(s->arena, "manifest");
	struct filestore *folder;
	struct cl_manifest m;
	struct err *e = filestore_sub(
	    s->store, a, cl_set_folder(s, &s->backups[i]), false, &folder);

	if (!e)
		e = cl_manifest_read(folder, a, 0, &m);
	*is =
	    !e && i &&
	    strcmp(m.source.parent, cl_set_folder(s, &s->backups[i - 1])) == 0;
	if (e && !err_is(e, FILESTORE_MISSING) &&
	    !err_is(e, ERRCODE_DATA_CORRUPTED))
		return e;
	arena_free(a);
	return NULL;
}

struct err *
cl_set_find_parent(
    const struct cl_backup_set *s, uint32_t most, const char **address)
{
	struct cl_backup_report report;
	uint32_t first = s->n;
	bool further = true;

	*address = NULL;
	if (!most || !s->n || inspect(s, &s->backups[s->n - 1], &report) ||
	    report.format < CL_MANIFEST_FORMAT)
		return NULL;
	while (further && s->n - first < most)
		TRY(is_incremental(s, --first, &further));
	if (!further)
		*address = filestore_join(s->arena, filestore_path(s->store),
		    cl_set_folder(s, &s->backups[s->n - 1]));
	return NULL;
}

struct err *
cl_set_expire(struct cl_backup_set *s, uint64_t before_us, uint32_t keep)
{
	const struct cl_set_attempt *kept;
	struct cl_backup_report report;
	bool *stays = NEW_N(s->arena, bool, s->n + 1);
	uint32_t n = 0;

	TRY(cl_set_find_whole(s, keep, &kept, &report));
	for (uint32_t i = s->n; i-- > 0;) {
		stays[i] = s->backups[i].started_us >= before_us ||
			   ((!kept || &s->backups[i] >= kept) &&
			       !is_superseded(s, i, keep));
		if (!stays[i] && stays[i + 1] &&
		    !mutate("retention_removes_parent"))
			TRY(is_incremental(s, i + 1, &stays[i]));
	}
	for (uint32_t i = 0; i < s->n; i++)
		if (stays[i])
			s->backups[n++] = s->backups[i];
	if (n == s->n)
		return NULL;
	s->n = n;
	return store(s);
}

/* The manifest sorts before the files of rows, so the rest of an interrupted
 * removal does not pass as a backup. */
static struct err *
remove_backup(struct filestore *s, struct arena *a, const char *folder)
{
	bool has_others = false;
	const char **names;
	size_t n;

	TRY(filestore_list(s, a, folder, &names, &n));
	for (size_t i = 0; i < n; i++)
		if (cl_is_backup_file(names[i]))
			TRY(filestore_remove(
			    s, a, arena_printf(a, "%s/%s", folder, names[i])));
		else
			has_others = true;
	return has_others ? NULL : filestore_remove(s, a, folder);
}

static bool
is_obsolete(const struct cl_backup_set *s, uint64_t number)
{
	if (number > s->last.number && mutate("retention_removes_later"))
		return true;
	return number > s->forgotten && number < s->last.number &&
	       (!s->n || !bsearch(&number, s->backups, s->n, sizeof *s->backups,
			     order_u64));
}

struct err *
cl_set_sweep(const struct cl_backup_set *s)
{
	const char *pattern = arena_printf(s->arena, "[0-9]*T*Z-%08x-*", s->id),
		   **names;
	const size_t prefix = TIME_LENGTH + strlen("-01234567-");
	struct err *first = NULL, *e;
	uint64_t number;
	size_t n;

	TRY(filestore_list(s->store, s->arena, "", &names, &n));
	for (size_t i = 0; i < n; i++) {
		if (fnmatch(pattern, names[i], 0) != 0 ||
		    !str_u64(str_skip(str_c(names[i]), prefix), &number) ||
		    !is_obsolete(s, number))
			continue;
		e = remove_backup(s->store, s->arena, names[i]);
		if (e && !first && !err_is(e, FILESTORE_MISSING))
			first = e;
	}
	return first;
}
