#include "gateway/cron/run.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/log_queue.h"
#include "base/utf8.h"
#include "cluster/roles.h"
#include "gateway/task/task.h"
#include "sql/parse/redact.h"
#include "sql/print/print.h"

#define RETRY_US 1000000u
#define DRAIN_TRIES                                                            \
	5u /* then a draining gateway leaves a step to its successor */
#define MESSAGE_MAX 8192u /* bytes of return_message, and of a logged text */
/* Seconds for which an ending launcher waits for a cancelled command. */
#define CANCEL_PATIENCE 3u
#define SOURCE          STR(" kind=cron")

struct gw_cron_run {
	struct gw_cron_launch *launch;
	struct arena *arena;
	struct gw_owner own; /* holds no lock; it provides statements */
	int64_t job;
	struct gw_term term; /* with the claim of the due time */
	bool logged;         /* in cron.job_run_details */
	bool cancelled;
	unsigned waits; /* since the launcher began to end */

	/* A new attempt at the claim reads the job again, unless an earlier
	 * attempt may yet commit. */
	struct arena *attempt;
	bool in_doubt;
	struct str command, database, user;
	int64_t id;
	uint64_t started_us;
	struct gw_client *session; /* NULL: the login has failed */
	struct err *failure;
	const char *result; /* the return_message of a success */
	uint32_t pid;
};

/* ---- the log ---- */

static struct buf
begin_line(int64_t job)
{
	struct buf fields;

	buf_init(&fields, arena_new(NULL, "log line"));
	if (job)
		buf_printf(&fields, " job=%" PRId64, job);
	return fields;
}

static void
put_redacted(struct buf *fields, const char *key, struct str text,
    enum sql_text_kind kind)
{
	struct buf shown;

	buf_init(&shown, fields->arena);
	sql_redact(&shown, text, kind, MESSAGE_MAX);
	log_put_text(fields, key, buf_view(&shown), MESSAGE_MAX);
}

static void
end_line(const struct gw_cron_launch *l, enum log_level level,
    const char *event, struct buf *fields)
{
	if (log_enabled(level) && log_admit(SOURCE, fields->len))
		log_queue(
		    l->worker->world, level, "cron", event, SOURCE, fields);
	arena_free(fields->arena);
}

void
gw_cron_log_error(
    const struct gw_cron_launch *l, int64_t job, const struct err *e)
{
	struct buf fields = begin_line(job);

	buf_printf(&fields, " sqlstate=%s", e->sqlstate);
	put_redacted(&fields, "message", str_c(e->message), SQL_TEXT_MESSAGE);
	end_line(l, LOG_WARN, "delayed", &fields);
}

static void
log_start(const struct gw_cron_run *r)
{
	struct buf fields = begin_line(r->job);

	buf_printf(&fields, " run=%" PRId64 " pid=%u", r->id, r->pid);
	/* The command has not been parsed, so its quotes may be misplaced. */
	put_redacted(&fields, "statement", r->command, SQL_TEXT_INVALID);
	end_line(r->launch, LOG_INFO, "started", &fields);
}

/* The error's message can quote a secret, so only the job's role gets it. */
static void
log_end(const struct gw_cron_run *r)
{
	struct buf fields = begin_line(r->job);

	buf_printf(&fields, " run=%" PRId64, r->id);
	if (r->failure)
		buf_printf(&fields, " sqlstate=%s", r->failure->sqlstate);
	end_line(
	    r->launch, LOG_INFO, r->failure ? "failed" : "succeeded", &fields);
}

/* ---- the launcher's sessions ---- */

static struct err *
unless_stopping(void *launch, struct arena *a)
{
	struct gw_cron_launch *l = launch;

	if (gw_worker_stopping(l->worker))
		return ERR(
		    a, ERRCODE_ADMIN_SHUTDOWN, "the gateway is stopping");
	return gw_owner_check(&l->owner, a);
}

struct err *
gw_cron_connect(struct gw_cron_launch *l, struct arena *a,
    const struct gw_term *term, struct gw_client **out)
{
	const struct cl_catalog *c = gw_worker_catalog(l->worker);
	const struct cl_object *db = cl_find(c, CL_DATABASE, l->database);
	struct err *e;

	*out = NULL;
	if (!db)
		return ERR(a, ERRCODE_INVALID_CATALOG_NAME,
		    "the database of pg_cron no longer exists");
	*out = gw_client_new(l->worker, a);
	(*out)->waiting = unless_stopping;
	(*out)->arg = l;
	e = gw_client_open_launcher(*out, a,
	    arena_str(a, cl_catalog_role(c, CL_ROLE_POSTGRES)->name),
	    arena_str(a, db->u.database.name), term);
	/* A role can lock the rows of its own runs. */
	if (!e)
		e = gw_client_query(*out, a, "SET lock_timeout = '1s'", NULL);
	if (e) {
		gw_client_close(*out);
		*out = NULL;
	}
	return e;
}

static uint64_t
now_us(const struct gw_cron_run *r)
{
	return gw_peers_time_us(r->launch->worker->peers);
}

static void
put_time(struct buf *sql, uint64_t us)
{
	buf_printf(sql,
	    "(timestamptz 'epoch' + interval '%" PRIu64 " microseconds')", us);
}

/* Logs the first error of a step, and pauses. Returns whether to try again. */
static bool
may_retry(struct gw_cron_run *r, const struct err *e, unsigned tries)
{
	struct gw_cron_launch *l = r->launch;
	struct world *w = l->worker->world;

	if (!tries)
		gw_cron_log_error(l, r->job, e);
	l->ending |= gw_term_has_ended(e);
	if (l->worker->draining && tries >= DRAIN_TRIES)
		return false;
	if (!l->ending && !gw_worker_stopping(l->worker))
		(void)fiber_sleep(w, world_mono_us(w) + RETRY_US);
	return !l->ending && !gw_worker_stopping(l->worker);
}

/* ---- the claim ---- */

/* The id sorts by the due time, and is no valid id of a transaction. */
static void
name_claim(struct gw_term *t, int64_t job, uint64_t due_us)
{
	for (int i = 0; i < 6; i++)
		t->claim[i] = (uint8_t)(due_us / 1000 >> (40 - 8 * i));
	t->claim[6] = 0x80;
	t->claim[7] = (uint8_t)t->extension;
	for (int i = 0; i < 8; i++)
		t->claim[8 + i] = (uint8_t)((uint64_t)job >> (56 - 8 * i));
}

/* A cancel that arrives between two statements is lost. */
static struct err *
keep_cancelling(void *run, struct arena *a)
{
	struct gw_cron_run *r = run;

	if (r->cancelled)
		gw_cron_run_cancel(r);
	if (r->launch->ending && ++r->waits > CANCEL_PATIENCE)
		return ERR(a, ERRCODE_ADMIN_SHUTDOWN, "server restarted");
	return NULL;
}

static struct err *
log_in(struct gw_cron_run *r)
{
	struct gw_cron_launch *l = r->launch;
	const struct cl_object *role =
	    cl_find_name(gw_worker_catalog(l->worker), CL_ROLE, 0, r->user);
	struct err *e;

	if (role && role->u.role.superuser && !l->superuser_jobs)
		return ERR(r->attempt, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "cron.enable_superuser_jobs is off");
	r->session = gw_client_new(l->worker, r->attempt);
	r->session->waiting = keep_cancelling;
	r->session->arg = r;
	e = gw_client_open_job(
	    r->session, r->attempt, r->user, r->database, &l->term);
	r->pid = e ? 0 : r->session->pid;
	return e;
}

static void
forget_attempt(struct gw_cron_run *r)
{
	gw_client_close(r->session);
	r->session = NULL;
	r->failure = NULL;
	r->pid = 0;
	arena_reset(r->attempt);
}

/* *found: the job is still active. A failed login is the run's result, unless
 * another gateway or a later attempt could do better. */
static struct err *
prepare(struct gw_cron_run *r, struct arena *a, struct gw_client *books,
    bool *found)
{
	struct gw_client_rows row = {.width = 4};

	forget_attempt(r);
	TRY(gw_client_query(books, a,
	    arena_printf(a,
		"SELECT command, database, username, nextval('cron.runid_seq') "
		"FROM cron.job WHERE active AND jobid = %" PRId64,
		r->job),
	    &row));
	*found = row.n && str_i64(row.values[3], &r->id);
	if (!*found)
		return NULL;
	r->command = arena_str(r->attempt, row.values[0]);
	r->database = arena_str(r->attempt, row.values[1]);
	r->user = arena_str(r->attempt, row.values[2]);
	r->failure = log_in(r);
	r->started_us = now_us(r);
	return err_is(r->failure, ERRCODE_CANNOT_CONNECT_NOW)
		   ? err_copy(a, r->failure)
		   : NULL;
}

static const char *
claim_text(const struct gw_cron_run *r, struct arena *a)
{
	const struct str texts[] = {r->database, r->user, r->command};
	struct buf sql;

	if (!r->logged)
		return "BEGIN";
	buf_init(&sql, a);
	buf_printf(&sql,
	    "BEGIN; INSERT INTO cron.job_run_details (jobid, runid, job_pid, "
	    "database, username, command, status, start_time) VALUES (%" PRId64
	    ", %" PRId64 ", nullif(%u, 0), ",
	    r->job, r->id, r->pid);
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		buf_printf(&sql, "%s, ", sql_print_literal(a, texts[i]));
	buf_str(&sql, STR("'running', "));
	put_time(&sql, r->started_us);
	buf_u8(&sql, ')');
	return buf_cstr(&sql);
}

static struct err *
commit_claim(
    struct gw_cron_run *r, struct arena *a, struct gw_client *books, bool *own)
{
	bool found = true;
	struct err *e;

	if (!r->in_doubt)
		TRY(prepare(r, a, books, &found));
	if (!found)
		return NULL;
	TRY(gw_client_query(books, a, claim_text(r, a), NULL));
	e = gw_client_query(books, a, "COMMIT", NULL);
	r->in_doubt |= e && (!books->refused || gw_is_unknown_outcome(e));
	*own = !e;
	return e;
}

/* *own: this run may start the command. */
static struct err *
try_claim(struct gw_cron_run *r, struct arena *a, bool *own)
{
	struct gw_client *books;
	enum gw_claim claim;
	struct err *e;

	TRY(gw_term_read_claim(&r->term, gw_owner_stmt(&r->own), a, &claim));
	/* The clock may have been set back to a time that this term has had. */
	*own = claim == GW_CLAIM_OWN && r->in_doubt;
	if (claim != GW_CLAIM_FREE)
		return NULL;
	TRY(gw_cron_connect(r->launch, a, &r->term, &books));
	e = commit_claim(r, a, books, own);
	gw_client_close(books);
	return e;
}

/* A claim in doubt must be settled, or its row would stay "running". */
static bool
claim(struct gw_cron_run *r, struct arena *a)
{
	bool own = false;

	for (unsigned tries = 0; r->in_doubt || !r->cancelled; tries++) {
		struct err *e = try_claim(r, a, &own);

		if (!e || !may_retry(r, e, tries))
			break;
		arena_reset(a);
	}
	return own;
}

/* ---- the command ---- */

static struct err *
cancelled(struct gw_cron_run *r)
{
	return ERR(r->attempt, ERRCODE_QUERY_CANCELED,
	    r->launch->ending ? "server restarted" : "job canceled");
}

/* skaidb.cancel_job cancels this fiber. The run still waits for the session's
 * answer, because the command may have committed. */
static struct err *
next_message(struct gw_cron_run *r, uint8_t *type, struct str *body)
{
	for (;;) {
		struct err *e =
		    gw_client_read(r->session, r->attempt, type, body);

		if (!e || r->session->refused || !fiber_cancelled(fiber_self()))
			return e;
		fiber_uncancel(fiber_self());
		gw_cron_run_cancel(r);
	}
}

static struct err *
execute(struct gw_cron_run *r)
{
	struct gw_client *l = r->session;
	char *result = arena_alloc(r->attempt, 64);
	bool has_rows = false;
	uint64_t rows = 0;
	struct str body;
	uint8_t type;

	r->result = result;
	wire_text_message_put(&l->out, WIRE_QUERY, r->command);
	do {
		gw_client_send(l);
		TRY(next_message(r, &type, &body));
		has_rows |= type == 'T';
		rows += type == 'D';
		if (type == 'G')
			wire_text_message_put(
			    &l->out, WIRE_COPY_FAIL, STR("a job has no input"));
		if (type != 'C')
			continue;
		if (has_rows)
			(void)snprintf(result, 64, "%" PRIu64 " row%s", rows,
			    rows == 1 ? "" : "s");
		else
			(void)snprintf(result, 64, "%.*s", STR_FMT(body));
		has_rows = false;
		rows = 0;
	} while (type != 'Z');
	if (str_eq(body, STR("I")))
		return NULL;
	return ERR(r->attempt, ERRCODE_ACTIVE_SQL_TRANSACTION,
	    "the command did not end its transaction, which was rolled back");
}

/* Lists the run in skaidb.jobs. cron.job_run_details has its end. */
static struct err *
execute_as_task(struct gw_cron_run *r)
{
	struct arena *a = arena_new(r->arena, "task");
	struct gw_stmt *s = gw_owner_stmt(&r->own);
	struct gw_task *t = gw_task_begin(s, a, CL_TASK_SCHEDULED);
	const struct cl_object *role =
	    cl_find_name(s->catalog, CL_ROLE, 0, r->user);
	const struct cl_object *db =
	    cl_find_name(s->catalog, CL_DATABASE, 0, r->database);
	struct err *e;

	t->info.pid = r->pid;
	t->info.role = role ? role->id : 0;
	t->info.database = db ? db->id : 0;
	t->info.detail = str_c(
	    arena_printf(a, "job %" PRId64 ", run %" PRId64, r->job, r->id));
	e = execute(r);
	arena_free(a);
	fiber_uncancel(fiber_self());
	return r->cancelled && err_is(e, ERRCODE_QUERY_CANCELED) ? cancelled(r)
								 : e;
}

/* ---- the result ---- */

/* The command may have changed the encoding in which its error has come. */
static struct str
return_message(const struct gw_cron_run *r, struct arena *a)
{
	const struct err *e = r->failure;
	struct str text = str_c(r->result);
	struct buf b;
	size_t bad;

	buf_init(&b, a);
	if (e && r->session && r->session->refused &&
	    !(r->cancelled && err_is(e, ERRCODE_QUERY_CANCELED))) {
		buf_printf(&b, "ERROR:  %s\n", e->message);
		if (e->detail)
			buf_printf(&b, "DETAIL:  %s\n", e->detail);
		if (e->hint)
			buf_printf(&b, "HINT:  %s\n", e->hint);
		if (e->context)
			buf_printf(&b, "CONTEXT:  %s\n", e->context);
		text = buf_view(&b);
	} else if (e) {
		text = str_c(e->message);
	}
	if (!str_utf8(text, &bad))
		text.len = bad;
	return utf8_clip(text, MESSAGE_MAX);
}

static const char *
result_text(const struct gw_cron_run *r)
{
	struct buf sql;

	buf_init(&sql, r->arena);
	buf_printf(&sql,
	    "UPDATE cron.job_run_details SET status = '%s', return_message = "
	    "%s",
	    r->failure ? "failed" : "succeeded",
	    sql_print_literal(r->arena, return_message(r, r->arena)));
	buf_str(&sql, STR(", end_time = greatest(start_time, "));
	put_time(&sql, now_us(r));
	buf_printf(&sql, ") WHERE runid = %" PRId64 " AND jobid = %" PRId64,
	    r->id, r->job);
	return buf_cstr(&sql);
}

/* Runs one statement in a session of its own. */
static struct err *
run_apart(struct gw_cron_run *r, struct arena *a, const char *sql)
{
	struct gw_client *books;
	struct err *e;

	TRY(gw_cron_connect(r->launch, a, &r->launch->term, &books));
	e = gw_client_query(books, a, sql, NULL);
	gw_client_close(books);
	return e;
}

/* If this gives up, the next term marks the run as failed. */
static void
record(struct gw_cron_run *r, struct arena *a, const char *sql)
{
	for (unsigned tries = 0;; tries++) {
		struct err *e = run_apart(r, a, sql);

		if (!e || !may_retry(r, e, tries))
			return;
		arena_reset(a);
	}
}

/* ---- the fiber ---- */

static void
run_claimed(struct gw_cron_run *r, struct arena *a)
{
	struct gw_cron_launch *l = r->launch;
	const char *sql;

	if (l->log_statement)
		log_start(r);
	if (!r->failure)
		r->failure = r->cancelled
				 ? cancelled(r)
				 : gw_owner_check(&l->owner, r->attempt);
	if (!r->failure)
		r->failure = execute_as_task(r);
	if (l->log_statement)
		log_end(r);
	sql = result_text(r);
	forget_attempt(r);
	if (r->logged)
		record(r, a, sql);
}

static void
run_fiber(void *arg)
{
	struct gw_cron_run *r = arg;
	struct gw_cron_launch *l = r->launch;
	struct arena *a = arena_new(r->arena, "step");
	const int64_t job = r->job;

	if (claim(r, a))
		run_claimed(r, a);
	forget_attempt(r);
	gw_worker_left(l->worker);
	l->ended(l, job);
	arena_free(r->arena);
}

struct gw_cron_run *
gw_cron_run_start(struct gw_cron_launch *l, int64_t job, uint64_t due_us)
{
	struct world *w = l->worker->world;
	struct arena *a = arena_new(w->arena, "cron run");
	struct gw_cron_run *r = NEW(a, struct gw_cron_run);

	*r = (struct gw_cron_run){.launch = l,
	    .arena = a,
	    .job = job,
	    .term = l->term,
	    .logged = l->log_run,
	    .attempt = arena_new(a, "attempt")};
	r->term.use = GW_TERM_CLAIM;
	name_claim(&r->term, job, due_us);
	gw_owner_init(&r->own, l->worker, a, 0);
	/* A drain also waits while the run is between two of its sessions. */
	gw_worker_joined(l->worker);
	(void)fiber_spawn(w, "cron run", FIBER_STACK_GATEWAY, run_fiber, r);
	return r;
}

void
gw_cron_run_cancel(struct gw_cron_run *r)
{
	r->cancelled = true;
	if (r->pid)
		gw_cancel_request(
		    r->launch->worker, r->pid, r->session->secret);
}
