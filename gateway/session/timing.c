#include "gateway/session/timing.h"

#include <inttypes.h>

#include "base/log_text.h"
#include "base/metrics.h"
#include "gateway/session/activity.h"
#include "gateway/session/session_int.h"
#include "gateway/session/statement_log.h"
#include "gateway/stats/statement_stats.h"
#include "sql/parse/redact.h"

/* One byte more than is searched for secrets shows that the text is longer. */
struct str
gw_timing_clip(struct str text)
{
	return text.len > SQL_SENSITIVE_SCAN
		   ? str_of(text.p, SQL_SENSITIVE_SCAN + 1)
		   : text;
}

struct gw_timing
gw_timing_start(const struct gw_session *s)
{
	uint64_t now = world_mono_us(s->world);

	return (struct gw_timing){.start_us = now, .last_us = now};
}

/* The time since the previous lap. */
static uint64_t
lap(struct gw_timing *t, const struct gw_session *s)
{
	uint64_t before = t->last_us;

	t->last_us = world_mono_us(s->world);
	return t->last_us - before;
}

static bool
is_ddl(const struct sql_stmt *stmt)
{
	static const char *const verbs[] = {"CREATE", "ALTER", "DROP",
	    "TRUNCATE", "COMMENT", "GRANT", "REVOKE", "REASSIGN", "REINDEX"};
	struct str tag = str_c(sql_tag(stmt));

	for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
		if (str_has_prefix(tag, str_c(verbs[i])))
			return true;
	return false;
}

static enum metric
histogram_of(const struct sql_stmt *stmt)
{
	switch (stmt->kind) {
	case SQL_STMT_SELECT:
		return M_GW_SELECT_TIME;
	case SQL_STMT_INSERT:
		return M_GW_INSERT_TIME;
	case SQL_STMT_UPDATE:
	case SQL_STMT_MERGE:
		return M_GW_UPDATE_TIME;
	case SQL_STMT_DELETE:
		return M_GW_DELETE_TIME;
	case SQL_STMT_COPY:
		return M_GW_COPY_TIME;
	case SQL_STMT_TRANSACTION:
		return stmt->u.txn.kind == SQL_TXN_COMMIT ? M_GW_COMMIT_TIME
							  : M_GW_OTHER_TIME;
	case SQL_STMT_CREATE_TABLE: /* with AS, its tag is SELECT */
		return M_GW_DDL_TIME;
	default:
		return is_ddl(stmt) ? M_GW_DDL_TIME : M_GW_OTHER_TIME;
	}
}

/* The statement that a portal stands for: of EXECUTE, the prepared one. */
static struct gw_statement *
statement_of(const struct gw_portal *p)
{
	return p->st->stmt->kind == SQL_STMT_EXECUTE && p->inner ? p->inner->st
								 : p->st;
}

/* The rows that a portal has returned, or else the count in its command tag. */
static uint64_t
rows_of(const struct gw_portal *p)
{
	const char *space =
	    p->tag && !p->run->sent ? strrchr(p->tag, ' ') : NULL;
	uint64_t n;

	return space && str_u64(str_c(space + 1), &n) ? n : p->run->sent;
}

static void
count(struct gw_portal *p, uint64_t us, bool succeeded)
{
	struct gw_statement *st = statement_of(p);

	p->run->uncounted_us = 0;
	metric_time(histogram_of(st->stmt), us);
	if (succeeded)
		gw_statement_stats_count(p->session, st, us, rows_of(p));
}

struct err *
gw_timing_run(
    struct gw_timing *t, struct gw_portal *p, uint64_t max_rows, bool *more)
{
	struct gw_session *s = p->session;
	uint64_t sent = p->run->sent, us;
	struct err *e = gw_portal_run(s, p, max_rows, more);

	t->parsed = true;
	us = p->run->uncounted_us + lap(t, s);
	t->rows += rows_of(p) - sent;
	if (!e && *more)
		p->run->uncounted_us = us ? us : 1;
	else
		count(p, us, !e);
	return e;
}

void
gw_timing_close(struct gw_portal *p)
{
	if (p->run->uncounted_us)
		count(p, p->run->uncounted_us, !p->failed);
}

struct err *
gw_timing_implicit_end(struct gw_timing *t, struct gw_session *s, struct err *e)
{
	bool commits = s->implicit && !e;

	e = gw_txn_implicit_end(s, e);
	if (commits)
		metric_time(M_GW_COMMIT_TIME, lap(t, s));
	return e;
}

void
gw_timing_log(const struct gw_timing *t, struct gw_session *s, struct str text,
    const struct err *e)
{
	uint64_t threshold = gw_settings_derived(s->settings)->slow_us, us;
	const struct err *outcome;
	struct buf fields;
	struct arena *a;

	if (threshold == UINT64_MAX || !text.len)
		return;
	us = world_mono_us(s->world) - t->start_us;
	if (us < threshold)
		return;
	outcome = gw_activity_ending(s) ? gw_activity_ending(s) : e;
	a = arena_new(NULL, "slow statement");
	buf_init(&fields, a);
	buf_printf(&fields, " duration_ms=%" PRIu64 ".%03u", us / 1000,
	    (unsigned)(us % 1000));
	gw_log_put_session(&fields, s);
	buf_printf(&fields, " rows=%" PRIu64 " sqlstate=%s", t->rows,
	    outcome ? outcome->sqlstate : ERRCODE_SUCCESSFUL_COMPLETION);
	gw_log_put_statement(&fields, s, text, t->parsed ? NULL : e);
	log_always(s->world, "sql", "slow_statement", &fields);
	metric_inc(M_GW_SLOW);
	arena_free(a);
}
