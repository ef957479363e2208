#include "gateway/cron/launcher.h"

#include <xxhash.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/extension_member.h"
#include "cluster/roles.h"
#include "cluster/site.h"
#include "gateway/cron/run.h"
#include "gateway/cron/zone.h"
#include "gateway/schema/ddl.h"
#include "gateway/settings/program_options.h"
#include "gateway/settings/settings_base.h"
#include "gateway/worker/options.h"
#include "gateway/worker/view.h"

#define SECOND_US UINT64_C(1000000)
/* An older due time gives no run, unless it has been waiting in this term. */
#define LATE_MAX_US (300 * SECOND_US)
/* A drain waits so long for the last run to end. Then it starts runs again, or
 * their times would be too old for the successor. */
#define DRAIN_US (60 * SECOND_US)
#define OPEN     "status IN ('starting', 'connecting', 'sending', 'running')"
/* Keeps the list of jobs within the limit of gw_client_query. */
#define JOBS_MAX  100000u
#define BREATH_US 2000u
#define RETRY_US  500000u /* between two requests for the lock */

struct job {
	struct arena *arena;
	int64_t id;
	uint64_t version; /* a hash of the schedule and the time zone */
	struct cron times;
	uint64_t passed_us; /* the due times up to this one have been noted */
	uint64_t next_us;   /* the one after it, or UINT64_MAX */
	uint64_t due_us;    /* the latest one without a run, or 0 */
	struct list link;   /* in `queue`, if it has that but is not running */
	struct gw_cron_run *run;
	uint64_t listed; /* the number of the last list that had it */
};

struct launcher {
	struct gw_cron_launch shared;
	struct arena *arena;
	struct cond wake;

	struct gw_settings *settings; /* of a session without defaults */
	uint64_t catalog_version;     /* by which `extension` was found */
	uint32_t extension, database; /* 0: there is none */
	uint32_t ignored;   /* an extension that has been logged as such */
	uint64_t paused_us; /* when cron.launch_active_jobs was last off */

	/* Of the current term. */
	struct gw_client *session; /* reads the list; may be NULL */
	struct arena *session_arena;
	struct map *jobs;
	struct list queue;
	uint64_t lists;     /* how many have been read */
	uint64_t listed_us; /* when the last one was requested */
	int64_t running;
	bool failing;
	uint64_t serving_us; /* when the gateway last was not draining */
	uint64_t breath_us;  /* when a long loop yields */
	const char *orphans; /* the open runs of earlier terms, or NULL */
};

static uint64_t
now_us(const struct launcher *l)
{
	return gw_peers_time_us(l->shared.worker->peers);
}

/* ---- settings and the extension ---- */

static bool
is_on(const struct launcher *l, const char *name)
{
	return strcmp(gw_setting_get(l->settings, name), "on") == 0;
}

/* An extension from a user's files may have the same name. An ordinary role
 * that owns the tables could run commands as any role. */
static bool
is_bundled(const struct cl_catalog *c, const struct cl_object *extension)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_extension_next_member(c, extension, &at));)
		if (o->kind == CL_ROUTINE &&
		    str_eq(o->u.routine.name, STR("store_job")))
			return cl_role_is_superuser(c, o->u.routine.owner);
	return false;
}

static void
find_extension(struct launcher *l, struct arena *a, const struct cl_catalog *c)
{
	const struct cl_object *db = cl_find_name(c, CL_DATABASE, 0,
	    str_c(gw_setting_get(l->settings, "cron.database_name")));
	const struct cl_object *o =
	    db ? cl_find_name(c, CL_EXTENSION, db->id, STR("pg_cron")) : NULL;

	l->catalog_version = cl_catalog_version(c);
	l->database = db ? db->id : 0;
	l->extension = o && !cl_catalog_is_read_only(c) ? o->id : 0;
	if (!l->extension || is_bundled(c, o)) {
		l->ignored = 0;
		return;
	}
	if (l->ignored != l->extension)
		gw_cron_log_error(&l->shared, 0,
		    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"no job runs, because the extension pg_cron is not the "
			"bundled one, or no superuser owns its functions"));
	l->ignored = l->extension;
	l->extension = 0;
}

static void
follow_changes(struct launcher *l, struct arena *a)
{
	struct gw_worker *w = l->shared.worker;
	const struct cl_catalog *c;
	uint64_t number;
	uint32_t n;

	if (!gw_catalog_now(w->catalog))
		return;
	number = gw_options_refresh(w) + 1;
	if (number != gw_settings_base(l->settings)) {
		struct gw_base_value *values = gw_base_values(w, a, 0, &n);

		gw_settings_rebase(l->settings, a, values, n, number);
		l->shared.log_run = is_on(l, "cron.log_run");
		l->shared.log_statement = is_on(l, "cron.log_statement");
		l->shared.superuser_jobs =
		    is_on(l, "cron.enable_superuser_jobs");
		l->catalog_version = 0;
	}
	c = gw_view_now(w->view, w);
	if (cl_catalog_version(c) != l->catalog_version)
		find_extension(l, a, c);
	if (!is_on(l, "cron.launch_active_jobs"))
		l->paused_us = now_us(l);
	if (!w->draining)
		l->serving_us = world_mono_us(w->world);
}

/* ---- due times ---- */

static void
breathe(struct launcher *l)
{
	struct world *w = l->shared.worker->world;

	if (world_mono_us(w) < l->breath_us)
		return;
	fiber_yield(w);
	l->breath_us = world_mono_us(w) + BREATH_US;
}

static uint64_t
later(uint64_t x, uint64_t y)
{
	return x > y ? x : y;
}

static void
look_ahead(const struct launcher *l, struct job *j, uint64_t from_us)
{
	j->passed_us = later(from_us, now_us(l) - LATE_MAX_US);
	j->next_us = gw_cron_next(&j->times,
	    gw_setting_get(l->settings, "cron.timezone"), j->passed_us);
}

/* All the times that pass before a run can start give one run. */
static void
note_due_times(struct launcher *l, struct job *j)
{
	const uint64_t until_us = now_us(l);
	const uint64_t from_us =
	    until_us -
	    (j->times.every_s ? j->times.every_s * SECOND_US : LATE_MAX_US);
	const bool was_due = j->due_us;

	if (j->next_us <= from_us)
		look_ahead(l, j, from_us);
	while (j->next_us <= until_us) {
		j->due_us = j->next_us;
		look_ahead(l, j, j->due_us);
	}
	if (j->due_us && !was_due && !j->run)
		list_push(&l->queue, &j->link);
}

/* ---- the list of jobs ---- */

static struct job *
job_of(struct launcher *l, int64_t id)
{
	struct job *j = map_get(l->jobs, MAP_KEY(&id));
	struct arena *a;

	if (j)
		return j;
	a = arena_new(l->shared.arena, "job");
	j = NEW(a, struct job);
	*j = (struct job){.arena = a, .id = id};
	map_put(l->jobs, MAP_KEY(&id), j);
	return j;
}

/* A row has the id, the schedule and the time of the job's last change. A new
 * term catches up only on the due times after that change. */
static void
note_job(struct launcher *l, struct arena *a, const struct str *row)
{
	const char *zone = gw_setting_get(l->settings, "cron.timezone");
	const uint64_t version = XXH3_64bits_withSeed(
	    row[1].p, row[1].len, XXH3_64bits(zone, strlen(zone)));
	uint64_t changed_us = 0;
	struct err *e;
	struct job *j;
	int64_t id;

	if (!str_i64(row[0], &id))
		return;
	j = job_of(l, id);
	j->listed = l->lists;
	if (j->version == version)
		return;
	j->version = version;
	e = cron_parse_job(a, arena_cstr(a, row[1]), &j->times);
	if (e) {
		gw_cron_log_error(&l->shared, id, e);
		j->next_us = UINT64_MAX;
		return;
	}
	(void)str_u64(row[2], &changed_us);
	if (l->lists > 1)
		changed_us = later(changed_us, l->listed_us);
	look_ahead(l, j, later(later(changed_us, l->paused_us), j->passed_us));
}

/* A running job is forgotten by the list after its end. */
static void
drop_unlisted(struct launcher *l, struct arena *a)
{
	struct job **gone = NEW_N(a, struct job *, map_count(l->jobs) + 1);
	struct str key;
	size_t n = 0;
	void *value;

	for (size_t at = 0; map_next(l->jobs, &at, &key, &value);)
		if (((struct job *)value)->listed != l->lists)
			gone[n++] = value;
	while (n--) {
		struct job *j = gone[n];

		if (j->due_us && !j->run)
			list_del(&j->link);
		j->due_us = j->version = 0;
		j->next_us = UINT64_MAX;
		if (j->run) {
			gw_cron_run_cancel(j->run);
			continue;
		}
		(void)map_del(l->jobs, MAP_KEY(&j->id));
		arena_free(j->arena);
	}
}

static struct err *
query(struct launcher *l, struct arena *a, const char *sql,
    struct gw_client_rows *rows)
{
	struct err *e = NULL;

	if (!l->session)
		e = gw_cron_connect(
		    &l->shared, l->session_arena, &l->shared.term, &l->session);
	e = e ? err_copy(a, e) : gw_client_query(l->session, a, sql, rows);
	if (e) {
		gw_client_close(l->session);
		l->session = NULL;
		arena_reset(l->session_arena);
	}
	return e;
}

/* A schedule that is too long counts as an invalid one. */
static struct err *
read_jobs(struct launcher *l, struct arena *a)
{
	struct gw_client_rows rows = {.width = 3};
	const uint64_t asked_us = now_us(l);

	if (is_on(l, "cron.launch_active_jobs"))
		TRY(query(l, a,
		    arena_printf(a,
			"SELECT jobid, CASE WHEN octet_length(schedule) "
			"<= %u THEN schedule ELSE '' END, "
			"(extract(epoch FROM skaidb.xmin_time(xmin)) * "
			"1000000)::bigint FROM cron.job WHERE active "
			"ORDER BY jobid LIMIT %u",
			CRON_JOB_TEXT_MAX, JOBS_MAX),
		    &rows));
	l->lists++;
	for (uint32_t i = 0; i < rows.n; i++) {
		note_job(l, a, rows.values + (size_t)i * rows.width);
		breathe(l);
	}
	l->listed_us = asked_us;
	drop_unlisted(l, a);
	return NULL;
}

/* ---- runs ---- */

static void
run_ended(struct gw_cron_launch *shared, int64_t id)
{
	struct launcher *l = CONTAINER(shared, struct launcher, shared);
	struct job *j = map_get(l->jobs, MAP_KEY(&id));

	ASSERT(j && j->run && l->running > 0);
	j->run = NULL;
	l->running--;
	if (j->due_us)
		list_push(&l->queue, &j->link);
	cond_signal(&l->wake);
}

static void
start_queued(struct launcher *l)
{
	const struct gw_worker *w = l->shared.worker;
	int64_t limit = 0;

	(void)str_i64(
	    str_c(gw_setting_get(l->settings, "cron.max_running_jobs")),
	    &limit);
	if (w->draining && world_mono_us(w->world) < l->serving_us + DRAIN_US)
		return;
	while (l->running < limit && !list_empty(&l->queue)) {
		struct job *j =
		    LIST_ENTRY(list_pop(&l->queue), struct job, link);

		ASSERT(j->due_us && !j->run);
		j->run = gw_cron_run_start(&l->shared, j->id, j->due_us);
		j->due_us = 0;
		l->running++;
	}
}

/* ---- a term ---- */

static void
report(struct launcher *l, const struct err *e)
{
	if (e && !l->failing)
		gw_cron_log_error(&l->shared, 0, e);
	l->failing = e != NULL;
}

static struct err *
find_orphans(struct launcher *l, struct arena *a, const char *condition)
{
	struct gw_client_rows list = {.width = 1};

	TRY(query(l, a,
	    arena_printf(a,
		"SELECT 'runid IN (' || string_agg(runid::text, ',') || ')' "
		"FROM "
		"(SELECT runid FROM cron.job_run_details WHERE " OPEN
		" AND %s LIMIT %u) open HAVING count(*) > 0",
		condition, JOBS_MAX),
	    &list));
	if (!list.n)
		l->orphans = NULL;
	else if (!l->orphans)
		l->orphans = arena_cstr(l->shared.arena, list.values[0]);
	return NULL;
}

/* These runs may have committed, so none is repeated. A locked row must not
 * hold up the jobs, and waits for the next pass. */
static struct err *
end_orphans(struct launcher *l, struct arena *a)
{
	if (!l->orphans)
		return NULL;
	TRY(query(l, a,
	    arena_printf(a,
		"UPDATE cron.job_run_details SET status = 'failed', "
		"return_message "
		"= 'server restarted', end_time = greatest(start_time, now()) "
		"WHERE runid IN (SELECT runid FROM cron.job_run_details "
		"WHERE " OPEN " AND %s FOR UPDATE SKIP LOCKED)",
		l->orphans),
	    NULL));
	return find_orphans(l, a, l->orphans);
}

/* Earlier terms can add no run once the new one is stored. */
static struct err *
begin_term(struct launcher *l, struct arena *a)
{
	struct gw_cron_launch *shared = &l->shared;
	struct gw_term begin = {GW_TERM_BEGIN, .extension = l->extension};
	struct gw_client *session;
	struct err *e;

	world_random(shared->worker->world, begin.value, sizeof begin.value);
	shared->database = l->database;
	shared->term = begin;
	shared->term.use = GW_TERM_REQUIRE;
	TRY(gw_ddl_default_slots(gw_owner_stmt(&shared->owner), a));
	TRY(gw_cron_connect(shared, a, &begin, &session));
	e = gw_client_query(session, a, "BEGIN; COMMIT", NULL);
	gw_client_close(session);
	TRY(e);
	return mutate("cron_open_runs_kept") ? NULL
					     : find_orphans(l, a, "true");
}

static bool
term_goes_on(struct launcher *l, struct arena *a)
{
	struct gw_cron_launch *shared = &l->shared;

	return !shared->ending && !gw_worker_stopping(shared->worker) &&
	       l->extension == shared->term.extension &&
	       !gw_owner_check(&shared->owner, a) &&
	       (l->running || !shared->worker->draining);
}

/* Due times are whole seconds of the cluster's time. */
static void
launch(struct launcher *l, struct arena *a)
{
	struct world *w = l->shared.worker->world;
	uint64_t second = 0;

	for (; term_goes_on(l, a); follow_changes(l, a)) {
		struct str key;
		void *job;

		if (second != now_us(l) / SECOND_US) {
			second = now_us(l) / SECOND_US;
			report(l, read_jobs(l, a));
			for (size_t at = 0;
			     map_next(l->jobs, &at, &key, &job);) {
				note_due_times(l, job);
				breathe(l);
			}
			l->shared.ending |=
			    gw_term_has_ended(end_orphans(l, a));
		}
		if (!l->failing)
			start_queued(l);
		arena_reset(a);
		if (second == now_us(l) / SECOND_US &&
		    !gw_worker_stopping(l->shared.worker))
			(void)cond_wait(&l->wake, world_mono_us(w) + SECOND_US -
						      now_us(l) % SECOND_US);
	}
}

static void
end_term(struct launcher *l)
{
	struct str key;
	void *job;

	l->shared.ending = true;
	for (size_t at = 0; map_next(l->jobs, &at, &key, &job);)
		if (((struct job *)job)->run)
			gw_cron_run_cancel(((struct job *)job)->run);
	while (l->running)
		cond_wait_hard(&l->wake);
	gw_client_close(l->session);
	l->session = NULL;
	arena_reset(l->shared.arena);
}

static void
try_term(struct launcher *l, struct arena *a)
{
	struct gw_cron_launch *shared = &l->shared;
	bool granted;

	if (!gw_owner_try(&shared->owner, a, l->extension, &granted) &&
	    granted) {
		struct err *e;

		shared->ending = false;
		l->session_arena = arena_new(shared->arena, "session");
		l->jobs = map_new(shared->arena);
		list_init(&l->queue);
		l->lists = 0;
		l->orphans = NULL;
		e = begin_term(l, a);
		report(l, e);
		if (!e)
			launch(l, a);
		end_term(l);
	}
	gw_owner_release(&shared->owner);
}

static void
launcher_fiber(void *arg)
{
	struct launcher *l = arg;
	struct gw_worker *w = l->shared.worker;
	struct arena *a = arena_new(l->arena, "pass");

	while (!gw_worker_stopping(w)) {
		follow_changes(l, a);
		if (l->extension && !w->draining)
			try_term(l, a);
		arena_reset(a);
		if (!gw_worker_stopping(w))
			(void)fiber_sleep(
			    w->world, world_mono_us(w->world) + RETRY_US);
	}
}

void
gw_cron_start(struct gw_worker *w)
{
	struct arena *a = arena_new(w->world->arena, "cron launcher");
	struct launcher *l = NEW(a, struct launcher);

	l->arena = a;
	l->shared = (struct gw_cron_launch){
	    .worker = w, .arena = arena_new(a, "term"), .ended = run_ended};
	l->settings =
	    gw_settings_new(a, &(struct gw_settings_facts){.role = STR("")});
	gw_owner_init(&l->shared.owner, w, a, 0);
	cond_init(&l->wake, w->world);
	(void)fiber_spawn(
	    w->world, "cron launcher", FIBER_STACK_GATEWAY, launcher_fiber, l);
}
