/* Prepared statements: parsed once, bound again whenever the catalog moved. */
#include "base/arena_setting.h"
#include "expr/datetime/datetime.h"
#include "gateway/kv/snapshot.h"
#include "gateway/routine/as_owner.h"
#include "gateway/routine/maintenance.h"
#include "gateway/routine/routine.h"
#include "gateway/session/identity.h"
#include "gateway/session/internal.h"
#include "gateway/session/login.h"
#include "gateway/session/misprediction.h"
#include "gateway/session/services.h"
#include "gateway/session/session_int.h"
#include "gateway/session/speculate.h"
#include "gateway/session/txn/txn_deferred.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/settings/settings_checks.h"
#include "gateway/system/dump.h"
#include "gateway/system/relation.h"
#include "gateway/txn/guess.h"
#include "gateway/txn/temp_fields.h"
#include "sql/access/need.h"
#include "sql/ast/event_tag.h"
#include "sql/parse/lex.h"
#include "sql/partition/cache.h"
#include "sql/plan/methods.h"
#include "sql/plan/session_use.h"

#define VERSION_TEXT(v)                                                        \
	STR("PostgreSQL " v " (skaidb " PACKAGE_VERSION "), compatible")

/* How long news of the catalog are waited for before an error is told: longer
 * than it takes to leave a node that hangs. */
#define NEWS_US 3000000u
/* How long a query of pg_catalog waits for the catalog leader, and for how long
 * the session does not ask again if there is no answer. */
#define NEWEST_US 1000000u
#define SILENT_US 5000000u
/* A longer text takes longer to parse than others should have to wait. */
#define PARSE_HERE_MAX (32u * 1024)

struct parse {
	struct arena *arena;
	struct str text;
	bool follows_17;
	struct sql_stmt *stmts;
	size_t n;
	struct err *e;
};

static void
parse_run(void *arg)
{
	struct parse *p = arg;

	if (p->follows_17)
		p->text = sql_escapes_of_17(p->arena, p->text);
	p->e = sql_parse(p->arena, p->text, &p->stmts, &p->n);
}

struct err *
gw_session_parse(struct gw_session *s, struct arena *a, struct str text,
    struct sql_stmt **stmts, size_t *n)
{
	struct parse p = {
	    .text = text, .follows_17 = gw_rules_version(s) >= 17};
	bool idle = !s->running;

	TRY(gw_check_backslash_quote(s->settings, a, text));
	if (text.len < PARSE_HERE_MAX)
		return sql_parse(a,
		    p.follows_17 ? sql_escapes_of_17(a, text) : text, stmts, n);
	p.arena = arena_new(NULL, "long statement");
	arena_limit_by(
	    p.arena, s->w->conf->session_memory, "session_memory_max");
	arena_spill(p.arena, &s->w->conf->spill);
	fiber_compute(s->world, parse_run, &p);
	arena_adopt(a, p.arena);
	*stmts = p.stmts;
	*n = p.n;
	if (idle && fiber_cancelled(s->fiber) && !p.e)
		p.e = ERR(a, ERRCODE_QUERY_CANCELED,
		    "canceling statement due to user request");
	if (idle)
		fiber_uncancel(s->fiber);
	return p.e;
}

struct gw_statement *
gw_statement_new(struct gw_session *s)
{
	struct arena *a = arena_new(s->arena, "statement");
	struct gw_statement *st = NEW(a, struct gw_statement);

	st->arena = a;
	st->refs = 1;
	return st;
}

void
gw_statement_unref(struct gw_statement *st)
{
	if (!st || --st->refs)
		return;
	gw_plan_unref(st->plan);
	gw_statement_unref(st->explained);
	arena_free(st->arena);
}

struct gw_plan *
gw_plan_ref(struct gw_plan *p)
{
	if (p)
		p->refs++;
	return p;
}

void
gw_plan_unref(struct gw_plan *p)
{
	if (p && !--p->refs)
		arena_free(p->arena);
}

static int64_t
wall_clock(void *arg)
{
	struct gw_session *s = gw_session_of(arg);

	gw_guesses_must_validate(s->ops.guesses);
	return (int64_t)world_wall_us(s->world) - DT_UNIX_DAYS * DT_DAY;
}

static int64_t
mono_clock(void *arg)
{
	struct gw_session *s = gw_session_of(arg);

	return (int64_t)world_mono_us(s->world);
}

static void
random_bytes(void *arg, void *p, size_t n)
{
	struct gw_session *s = gw_session_of(arg);

	world_random(s->world, p, n);
}

/* pg_sleep(): until then, or until the statement's own end. */
static struct err *
sleep_for(void *arg, double seconds)
{
	struct gw_session *s = gw_session_of(arg);
	uint64_t until = world_mono_us(s->world);

	if (!s->stmt)
		return ERR(s->msg_arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "pg_sleep() cannot be called in this context");
	/* A statement ends long before a billion seconds. */
	if (seconds > 0)
		until += (uint64_t)((seconds < 1e9 ? seconds : 1e9) * 1e6);
	if (until > s->stmt->end_us)
		until = s->stmt->end_us;
	if (s->nesting.routine && s->out.len)
		TRY(gw_nested_flush(s, s->msg_arena));
	s->ops.wait_type = "Timeout";
	s->ops.wait_event = "PgSleep";
	fiber_sleep(s->world, until);
	s->ops.wait_type = s->ops.wait_event = NULL;
	gw_stmt_progress(s->stmt);
	return gw_stmt_check(s->stmt, s->msg_arena);
}

/* pg_sleep() is the statement's own time, and no wait. */
static void
waited_ev(void *arg, uint64_t us)
{
	struct gw_session *s = gw_session_of(arg);

	if (!s->ops.wait_type)
		s->waits.remote_us += us;
	else if (strcmp(s->ops.wait_type, "Lock") == 0)
		s->waits.lock_us += us;
}

static struct sql_waits
timed_waits(void *arg)
{
	struct gw_session *s = gw_session_of(arg);

	s->times_waits = true;
	fiber_time_waits(waited_ev, s);
	return s->waits;
}

/* What is gathered is also sent: it must not be all that a session may have. */
static size_t
batch_bytes(const struct gw_conf *c)
{
	size_t max = c->session_memory / 8;

	return c->insert_batch < max ? c->insert_batch : max;
}

/* The database of the running routine, if that is not the session's; or 0.
 * Tables store the results of routines, so these must not depend on the caller.
 */
static uint32_t
foreign_locale(const struct gw_session *s)
{
	const struct gw_activation *act = s->nesting.routine;

	return act && act->locale_of != s->database ? act->locale_of : 0;
}

/* A routine's statements have the timestamp of the client's statement. */
static int64_t
statement_time(struct gw_session *s)
{
	const struct gw_activation *routine = s->nesting.routine;

	for (const struct gw_portal *top = s->nesting.portal; routine && top;
	     top = top->run->outer)
		for (const struct gw_portal *p = top; p; p = p->inner)
			if (&p->stmt == routine->stmt && p->ex.statement_us)
				return p->ex.statement_us;
	return wall_clock(s);
}

static struct str
version_text(uint32_t postgres)
{
	return postgres == 18   ? VERSION_TEXT(GW_VERSION_18)
	       : postgres == 17 ? VERSION_TEXT(GW_VERSION_17)
				: VERSION_TEXT(GW_VERSION_15);
}

void
gw_session_env(struct gw_session *s, const struct cl_catalog *c,
    struct ex_env *ex, uint32_t path[16], struct sql_env *env)
{
	*ex = gw_settings_derived(s->settings)->ex;
	ex->statement_us = statement_time(s);
	ex->now_us = s->txn == GW_TXN_IDLE ? ex->statement_us : s->txn_start_us;
	ex->clock_us = wall_clock;
	ex->mono_us = mono_clock;
	ex->breathe = gw_session_breathe;
	ex->random = random_bytes;
	ex->sleep = sleep_for;
	ex->setting = gw_session_setting;
	ex->sequence = gw_session_sequence;
	ex->relation_id = gw_session_relation_id;
	ex->relation_name = gw_session_relation_name;
	ex->serial = gw_session_serial;
	ex->names = &gw_session_names;
	ex->seed = s->seed;
	ex->placement = gw_session_placement;
	gw_session_follow_role(s);
	ex->standby = gw_settings_derived(s->settings)->standby;
	ex->mirrored = gw_session_mirrored;
	ex->txn_id = gw_session_txn_id;
	ex->txn_status = gw_session_txn_status;
	ex->routines = s->login && s->login->only_plans ? &gw_no_routines
		       : gw_applies_as_owners(s)        ? &gw_applied_routines
							: &gw_routines;
	ex->arg = s;
	ex->user = s->user;
	ex->session_user = gw_identity_session_user(s);
	ex->database = s->database_name;
	ex->backend_pid = s->pid;
	memset(env, 0, sizeof *env);
	env->postgres = gw_settings_derived(s->settings)->postgres;
	ex->version = version_text(env->postgres);
	env->catalog = c;
	env->database = s->database;
	env->locale_of = foreign_locale(s);
	env->role = s->superuser ? 0 : s->role;
	gw_identity_set_path(s, env, path);
	ex->schema = gw_identity_schema(s, env);
	env->find_virtual = gw_system_find;
	env->current_of = gw_session_current_of;
	env->may_visit = gw_login_may_visit;
	env->ex = ex;
	if (!s->w->partitions)
		s->w->partitions = sql_part_cache_new(s->w->world->arena);
	env->partitions = s->w->partitions;
	env->row_max = s->w->conf->row_size_max;
	env->batch_bytes = batch_bytes(s->w->conf);
	env->work_mem = gw_settings_derived(s->settings)->work_mem;
	env->spill = &s->w->conf->spill;
	env->no_pushdown = !gw_settings_derived(s->settings)->pushdown;
	env->disabled = gw_settings_derived(s->settings)->disabled;
	if (s->w->conf->no_shortcuts) {
		env->no_pushdown = true;
		env->disabled |= SQL_METHOD_MATERIAL | SQL_METHOD_MEMOIZE |
				 SQL_METHOD_ASYNC_APPEND |
				 SQL_METHOD_INDEXONLYSCAN;
	}
	env->join_collapse_limit =
	    gw_settings_derived(s->settings)->join_collapse_limit;
	if (gw_session_charset(s)->form != EX_FORM_UTF8)
		env->client_charset = gw_session_charset(s);
	env->deferred = gw_deferred_of(s);
	env->refuses_policies = !gw_settings_derived(s->settings)->row_security;
	env->applies = s->login && s->login->applies && !s->nesting.routine;
	env->replica = gw_settings_derived(s->settings)->replica;
	/* A policy must not drop a part of the publisher's transaction. */
	env->in_cascade =
	    env->applies || gw_identity_context(s) & GW_IN_CASCADE;
	env->skips_temp = gw_identity_maintenance(s);
	env->cascade_as = gw_cascade_as;
	env->run_trigger = gw_routine_trigger;
	env->run_steps = gw_run_steps;
	env->waits = timed_waits;
	env->trigger = s->nesting.routine ? s->nesting.routine->trigger : NULL;
	env->notice = gw_session_notice;
	env->notice_arg = s;
}

/* A statement bound again must not change what its users were told of it. */
static bool
same_columns(const struct sql_prepared *x, const struct sql_prepared *y)
{
	if (x->n_columns != y->n_columns)
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (x->columns[i].type != y->columns[i].type)
			return false;
	return true;
}

static struct err *
other_columns(struct arena *a)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "cached plan must not change result type");
}

/* Whether the rows that a statement reads may be older than its catalog. */
static bool
reads_past(const struct gw_session *s)
{
	return (s->snapshot && s->snapshot->past) ||
	       gw_settings_derived(s->settings)->serializable;
}

uint64_t
gw_session_names_version(const struct gw_session *s)
{
	return s->uses + s->columns.version + gw_temp_version(s->temp) +
	       ((uint64_t)gw_identity_definer(s) << 32) +
	       foreign_locale(s) * UINT64_C(0x9e3779b97f4a7c15) +
	       ((uint64_t)s->nesting.in_kept_call << 60) +
	       ((uint64_t)reads_past(s) << 61) +
	       ((uint64_t)(gw_identity_context(s) & GW_IN_CASCADE) << 62) +
	       ((uint64_t)gw_settings_derived(s->settings)->row_security
		   << 63) +
	       gw_settings_derived(s->settings)->path_version;
}

static bool
is_current(struct gw_session *s, const struct gw_plan *p)
{
	const struct cl_catalog *kept = gw_kept_catalog(s);

	return p && p->names_version == gw_session_names_version(s) &&
	       cl_catalog_version(p->catalog) ==
		   (kept ? cl_catalog_version(kept)
			 : gw_catalog_version(s->w->catalog));
}

/* The name in FETCH or EXECUTE may stand for another query by the next time. */
static bool
borrows_columns(const struct gw_statement *st)
{
	return !st->no_params && (st->stmt->kind == SQL_STMT_FETCH ||
				     st->stmt->kind == SQL_STMT_EXECUTE);
}

struct err *
gw_plan_check_columns(
    struct arena *a, const struct gw_plan *told, const struct gw_plan *now)
{
	bool same = told->n_columns == now->n_columns;

	for (uint32_t i = 0; same && i < now->n_columns; i++)
		same = told->columns[i].type == now->columns[i].type;
	return same ? NULL : other_columns(a);
}

/* Plans of prepared statements end with the session's arena: nobody unrefs
 * them. */
static struct gw_plan *
plan_new(struct gw_session *s)
{
	struct arena *a = arena_new(s->arena, "plan");
	struct gw_plan *p = NEW(a, struct gw_plan);

	p->arena = a;
	p->refs = 1;
	p->catalog = gw_catalog_retain(gw_txn_catalog(s), a);
	p->names_version = gw_session_names_version(s);
	return p;
}

/* SHOW CLUSTER is left out, because it must answer quickly in an outage. */
static bool
lists_objects(const struct sql_stmt *stmt)
{
	return stmt->kind == SQL_STMT_DESCRIBE ||
	       (stmt->kind == SQL_STMT_SHOW_LIST &&
		   stmt->u.show_list != SQL_SHOW_CLUSTER);
}

static void
warn_of_outdated_tables(struct gw_session *s, struct arena *a)
{
	const struct cl_table *t;

	for (size_t at = 0; (t = gw_temp_each_unreported(s->temp, &at));)
		gw_session_warn(s, a, ERRCODE_WARNING,
		    "temporary table \"%.*s\" may have results of an earlier "
		    "feature level",
		    STR_FMT(t->name));
}

static struct err *
plan_now(struct gw_session *s, struct gw_statement *st, struct arena *a)
{
	struct gw_plan *p;
	struct ex_env ex;
	uint32_t path[16];
	struct sql_env env;
	struct err *e;

	/* A rollback to a savepoint, or an older catalog, needs the old rows.
	 */
	if (!s->nesting.portal && !s->n_savepoints && !gw_kept_catalog(s))
		gw_temp_follow_fields(s->temp);
	gw_follow_applied_table(s, st);
	if (!st->stmt || (is_current(s, st->plan) && !borrows_columns(st)))
		return NULL;
	p = plan_new(s);
	warn_of_outdated_tables(s, a);
	if (st->stmt->text.len >= PARSE_HERE_MAX)
		arena_spill(p->arena, &s->w->conf->spill);
	gw_session_env(s, p->catalog, &ex, path, &env);
	env.no_params = st->no_params;
	env.simple_query = st->no_params && !s->nesting.routine;
	env.for_cursor = st->for_cursor;
	env.old_snapshot = reads_past(s);
	s->names_catalog = false;
	e = gw_maintenance_check(a, &env);
	if (!e)
		e = gw_session_prepare(s, &env, st, p);
	if (!e)
		e = gw_temp_fields_check(
		    gw_temp_fields(s->temp), a, p->catalog, p->prepared->needs);
	p->reads_catalog = s->names_catalog || lists_objects(st->stmt);
	/* Who sent a simple query has not been told of columns yet. */
	if (!e && st->plan && !st->no_params && !st->for_cursor &&
	    !same_columns(st->plan->prepared, p->prepared))
		e = other_columns(a);
	if (e) {
		e = err_copy(a, e);
		gw_plan_unref(p);
		return e;
	}
	if (p->prepared->utility)
		p->columns = s->w->commands->columns(
		    s, st->stmt, p->arena, &p->n_columns);
	if (!p->columns && p->prepared->returns_rows) {
		p->columns = p->prepared->columns;
		p->n_columns = p->prepared->n_columns;
	}
	gw_plan_unref(st->plan);
	st->plan = p;
	return NULL;
}

/* Says that something does not exist. */
static bool
is_missing(const struct err *e)
{
	return err_is(e, ERRCODE_UNDEFINED_TABLE) ||
	       err_is(e, ERRCODE_UNDEFINED_COLUMN) ||
	       err_is(e, ERRCODE_UNDEFINED_OBJECT) ||
	       (err_is(e, ERRCODE_UNDEFINED_FUNCTION) &&
		   !err_has_reason(e, ERR_REASON_NO_OPERATOR)) ||
	       err_is(e, ERRCODE_INVALID_SCHEMA_NAME);
}

/* What another gateway has just made is there for everybody: before a statement
 * fails for want of it, the catalog's leader is asked for news. When it does
 * not answer, what is missing may be there all the same: that is said. */
struct err *
gw_session_missing(
    struct gw_session *s, struct arena *a, struct err *e, uint64_t version)
{
	struct gw_catalog *c = s->w->catalog;

	/* So is what it has just granted or refreshed, and a new operator. */
	if (err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE) ||
	    sql_is_unpopulated(e) ||
	    (e && err_has_reason(e, ERR_REASON_NO_OPERATOR)))
		return gw_catalog_confirm(
			   c, world_mono_us(s->world) + NEWEST_US) &&
			       gw_catalog_version(c) > version
			   ? NULL
			   : e;
	if (!e || !is_missing(e))
		return e;
	if (!gw_catalog_confirm(c, world_mono_us(s->world) + NEWS_US) ||
	    !gw_pending_catch_up(s->pending, s->database))
		return err_detail(ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
				      "could not reach the catalog leader to "
				      "check whether the object exists"),
		    "According to this gateway's cached catalog: %s.",
		    e->message);
	TRY(gw_pending_check(s->pending, a));
	return gw_catalog_version(c) > version ? NULL : e;
}

/* A query of pg_catalog shows every change that committed before it, through
 * any gateway. Without a catalog leader it shows the cached catalog. */
static struct err *
plan_with_newest(struct gw_session *s, struct gw_statement *st, struct arena *a)
{
	uint64_t now = world_mono_us(s->world);

	if (now < s->catalog_silent_us)
		return NULL;
	if (!gw_catalog_confirm(s->w->catalog, now + NEWEST_US))
		s->catalog_silent_us = now + SILENT_US;
	(void)gw_pending_catch_up(s->pending, s->database);
	return plan_now(s, st, a);
}

static struct err *
plan_statement(struct gw_session *s, struct gw_statement *st, struct arena *a)
{
	uint64_t version;
	struct err *e;

	(void)gw_pending_catch_up(s->pending, s->database);
	TRY(gw_identity_check(s, a, st->stmt));
	version = gw_catalog_version(s->w->catalog);
	e = plan_now(s, st, a);
	if (!e)
		return st->plan && st->plan->reads_catalog
			   ? plan_with_newest(s, st, a)
			   : NULL;
	TRY(gw_session_missing(s, a, e, version));
	return plan_now(s, st, a);
}

/* Whether a worker without a lease should ask the catalog leader: the statement
 * may have to fire a new event trigger, or it reports on objects. */
static bool
wants_newest(struct gw_session *s, const struct gw_statement *st)
{
	const struct sql_prepared *pr = st->plan->prepared;

	if (gw_level(s->w) >= CL_FEATURE_EVENT_TRIGGERS &&
	    gw_utility_writes(st->stmt) && sql_fires_events(st->stmt))
		return true;
	return !st->plan->reads_catalog && !pr->utility && pr->plan &&
	       sql_looks_up_objects(pr->plan);
}

struct err *
gw_statement_plan(
    struct gw_session *s, struct gw_statement *st, struct arena *a)
{
	bool leased = gw_relay_await_catalog(gw_services_of(s->w)->relay, 0);

	TRY(plan_statement(s, st, a));
	if (!leased && st->plan && wants_newest(s, st))
		TRY(plan_with_newest(s, st, a));
	if (leased || !st->plan || !gw_services_needs_lease(st->plan))
		return NULL;
	TRY(gw_services_await_definitions(s, a));
	return plan_statement(s, st, a);
}

struct err *
gw_session_describe_rows(struct gw_session *s, const struct gw_plan *plan,
    const uint16_t *formats, uint32_t n_formats)
{
	const struct sql_column_out *cols = plan ? plan->columns : NULL;
	struct wire_column *out;

	if (!cols) {
		wire_no_data(&s->out);
		return NULL;
	}
	out = NEW_N(s->msg_arena, struct wire_column, plan->n_columns + 1);
	for (uint32_t i = 0; i < plan->n_columns; i++) {
		const struct ex_type *t = ex_type(cols[i].type);

		out[i] = (struct wire_column){.name = str_c(cols[i].name),
		    .table = cols[i].table,
		    .attnum = cols[i].attnum,
		    .type = gw_dump_result_type(
			s, plan->catalog, cols[i].table, cols[i].type),
		    .typlen = t ? t->len : -1,
		    .typmod = cols[i].typmod,
		    .format = wire_format_of(formats, n_formats, i)};
		TRY(ex_charset_encode(s->msg_arena, gw_session_charset(s),
		    out[i].name, &out[i].name));
	}
	wire_row_description(&s->out, out, plan->n_columns);
	return NULL;
}
