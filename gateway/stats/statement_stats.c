#include "gateway/stats/statement_stats.h"

#include <math.h>

#include "base/utf8.h"
#include "gateway/session/portal.h"
#include "gateway/session/services.h"
#include "sql/parse/normalize.h"

#define TEXT_MAX   (CL_TEXT_MAX - sizeof SQL_REDACTED)
#define PAGE_BYTES (CL_RELAY_BODY_MAX / 4)
#define PAGE_ITEMS 1000u

struct key {
	uint64_t query_id;
	uint32_t database, role;
};

struct entry {
	struct list link;
	struct arena *arena;
	uint64_t ordinal; /* rises in the order of the map */
	struct cl_statement_stats stats;
};

struct gw_statement_stats {
	struct arena *arena;
	struct map *entries; /* by struct key */
	struct list by_use;  /* least recently used first */
	uint64_t n_made, evicted;
	uint64_t started_us, reset_us;
	struct cl_statements_reset last_reset;
};

struct gw_statement_stats *
gw_statement_stats_new(struct world *w)
{
	struct arena *a = arena_new(w->arena, "statement statistics");
	struct gw_statement_stats *t = NEW(a, struct gw_statement_stats);

	t->arena = a;
	t->entries = map_new(a);
	list_init(&t->by_use);
	t->started_us = world_wall_us(w);
	return t;
}

static struct key
key_of(const struct cl_statement_stats *x)
{
	return (struct key){x->query_id, x->database, x->role};
}

static double
squares_of(const struct cl_statement_stats *x)
{
	double d;

	memcpy(&d, &x->squares, sizeof d);
	return d;
}

/* Combines two samples, with Chan's formula for the variance. */
static void
add(struct cl_statement_stats *to, const struct cl_statement_stats *x)
{
	double n = (double)to->calls, m = (double)x->calls;
	double squares = squares_of(to) + squares_of(x);

	if (to->calls && x->calls) {
		double d = (double)x->total_us / m - (double)to->total_us / n;

		squares += d * d * n * m / (n + m);
	}
	memcpy(&to->squares, &squares, sizeof squares);
	if (!to->calls || x->min_us < to->min_us)
		to->min_us = x->min_us;
	if (x->max_us > to->max_us)
		to->max_us = x->max_us;
	to->calls += x->calls;
	to->rows += x->rows;
	to->total_us += x->total_us;
}

double
gw_statement_stats_deviation(const struct cl_statement_stats *x)
{
	return x->calls ? sqrt(squares_of(x) / (double)x->calls) : 0;
}

/* ---- counting ---- */

static bool
is_utility(const struct sql_stmt *stmt)
{
	return stmt->kind >= SQL_STMT_EXPLAIN;
}

/* As in PostgreSQL, a utility is identified by its text with the constants. A
 * password stays out of the id, against which guesses could be tested. */
static uint64_t
query_id_of(const struct sql_stmt *stmt)
{
	uint64_t id = is_utility(stmt)
			  ? sql_hash_text(sql_before_password(
				utf8_clip(stmt->text, TEXT_MAX)))
			  : sql_normalize(stmt->text, stmt->n_params, NULL);

	return id ? id : 1;
}

/* Statements that differ only in their constants have the same id. */
static uint64_t
gw_statement_query_id(struct gw_statement *st)
{
	if (!st->query_id)
		st->query_id = query_id_of(st->stmt);
	return st->query_id;
}

static struct str
text_of(struct arena *a, const struct sql_stmt *stmt)
{
	struct arena *scratch = arena_new(a, "statement text");
	struct str text = stmt->text;
	struct buf normal, shown;

	buf_init(&normal, scratch);
	buf_init(&shown, scratch);
	if (!is_utility(stmt)) {
		(void)sql_normalize(text, stmt->n_params, &normal);
		text = buf_view(&normal);
	}
	sql_put_redacted(&shown, utf8_clip(text, TEXT_MAX));
	text = arena_str(a, buf_view(&shown));
	arena_free(scratch);
	return text;
}

static void
drop(struct gw_statement_stats *t, struct entry *e)
{
	struct key key = key_of(&e->stats);

	(void)map_del(t->entries, MAP_KEY(&key));
	list_del(&e->link);
	arena_free(e->arena);
}

static struct entry *
entry_new(
    struct gw_statement_stats *t, struct key key, const struct sql_stmt *stmt)
{
	struct arena *a = arena_new(t->arena, "statement entry");
	struct entry *e = NEW(a, struct entry);

	if (map_count(t->entries) == GW_STATEMENT_STATS_MAX) {
		drop(t, LIST_ENTRY(t->by_use.next, struct entry, link));
		t->evicted++;
	}
	e->arena = a;
	e->ordinal = ++t->n_made;
	e->stats = (struct cl_statement_stats){.query_id = key.query_id,
	    .database = key.database,
	    .role = key.role,
	    .query = text_of(a, stmt)};
	map_put(t->entries, MAP_KEY(&key), e);
	return e;
}

void
gw_statement_stats_count(
    struct gw_session *s, struct gw_statement *st, uint64_t us, uint64_t rows)
{
	const struct gw_derived *d =
	    gw_settings_derived(gw_session_settings(s));
	struct gw_statement_stats *t =
	    gw_session_worker(s)->services->statements;
	enum sql_stmt_kind kind = st->stmt->kind;
	struct entry *e;
	struct key key;

	/* EXECUTE is counted as the statement that it runs. */
	if (!d->track_statements || kind == SQL_STMT_PREPARE ||
	    kind == SQL_STMT_EXECUTE || kind == SQL_STMT_DEALLOCATE ||
	    (is_utility(st->stmt) && !d->track_utilities))
		return;
	key = (struct key){gw_statement_query_id(st),
	    gw_session_info(s).database, gw_session_info(s).role};
	e = map_get(t->entries, MAP_KEY(&key));
	if (e)
		list_del(&e->link);
	else
		e = entry_new(t, key, st->stmt);
	list_push(&t->by_use, &e->link);
	add(&e->stats, &(struct cl_statement_stats){.calls = 1,
			   .rows = rows,
			   .total_us = us,
			   .min_us = us,
			   .max_us = us});
}

/* ---- answering other workers ---- */

void
gw_statement_stats_serve(const struct gw_statement_stats *t,
    const struct cl_statements_get *m, struct buf *answer)
{
	struct arena *a = arena_new(t->arena, "statements");
	struct cl_statements page = {.evicted = t->evicted,
	    .started = t->started_us,
	    .reset = t->reset_us};
	size_t at = 0, bytes = 0;
	uint32_t cap = 0;
	void *value;

	while (m->detail != GW_STATEMENTS_INFO &&
	       map_next(t->entries, &at, NULL, &value)) {
		const struct entry *e = value;
		struct cl_statement_stats x = e->stats;

		if (e->ordinal < m->after)
			continue;
		if (bytes > PAGE_BYTES || page.n_items == PAGE_ITEMS) {
			page.next = e->ordinal;
			break;
		}
		if (m->detail != GW_STATEMENTS_TEXTS)
			x.query = STR_NONE;
		bytes += sizeof x + x.query.len;
		page.items =
		    arena_more(a, page.items, page.n_items, &cap, sizeof x);
		page.items[page.n_items++] = x;
	}
	cl_msg_encode(answer, CL_MSG_STATEMENTS, &page);
	arena_free(a);
}

void
gw_statement_stats_serve_reset(
    struct gw_statement_stats *t, const struct cl_statements_reset *m)
{
	const struct cl_statements_reset *last = &t->last_reset;

	if (m->at == last->at && m->role == last->role &&
	    m->database == last->database && m->query_id == last->query_id)
		return;
	t->last_reset = *m;
	LIST_FOREACH_SAFE(n, &t->by_use)
	{
		struct entry *e = LIST_ENTRY(n, struct entry, link);

		if ((!m->role || m->role == e->stats.role) &&
		    (!m->database || m->database == e->stats.database) &&
		    (!m->query_id || m->query_id == e->stats.query_id))
			drop(t, e);
	}
	if (!m->role && !m->database && !m->query_id) {
		t->evicted = 0;
		t->reset_us = m->at;
	}
}

/* ---- asking other workers ---- */

static struct err *
ask(struct gw_session *s, struct arena *a, struct gw_letter letter,
    const struct cl_relay_sent **out)
{
	struct gw_relay *relay = gw_session_worker(s)->services->relay;

	ASSERT(gw_session_stmt(s));
	TRY(gw_need(gw_session_worker(s), a, GW_NEED_STATEMENT_STATS));
	letter.deadline_us = gw_session_stmt(s)->deadline_us;
	*out = gw_relay_send(relay, a, &letter);
	if (!*out)
		return gw_relay_unreached(gw_session_stmt(s), a);
	gw_stmt_progress(gw_session_stmt(s));
	return NULL;
}

struct collection {
	struct arena *arena;
	struct map *sums; /* struct cl_statement_stats, by struct key */
	struct cl_statements *out;
};

static void
add_page(struct collection *c, const struct cl_statements *page)
{
	struct cl_statements *out = c->out;

	for (uint32_t i = 0; i < page->n_items; i++) {
		struct cl_statement_stats *x = &page->items[i], *sum;
		struct key key = key_of(x);

		sum = map_get(c->sums, MAP_KEY(&key));
		if (sum)
			add(sum, x);
		else
			map_put(c->sums, MAP_KEY(&key), x);
	}
	if (page->next)
		return;
	out->evicted += page->evicted;
	if (!out->started || page->started < out->started)
		out->started = page->started;
	if (page->reset > out->reset)
		out->reset = page->reset;
}

/* Adds one worker's answer, and fetches its further pages. */
static struct err *
add_worker(struct gw_session *s, struct collection *c,
    struct cl_statements_get get, const struct cl_relay_answer *answer)
{
	struct gw_letter letter = {
	    .to = answer->id, .kind = CL_MSG_STATEMENTS_GET, .msg = &get};

	for (;;) {
		const struct cl_relay_sent *sent;
		const struct cl_statements *page;
		void *msg;

		if (!answer->omitted) {
			TRY(cl_msg_decode(
			    c->arena, CL_MSG_STATEMENTS, answer->body, &msg));
			page = msg;
			add_page(c, page);
			if (page->next <= get.after)
				return NULL;
			get.after = page->next;
		}
		TRY(arena_check(c->arena));
		TRY(ask(s, c->arena, letter, &sent));
		if (!sent->n_answers)
			return NULL;
		answer = &sent->answers[0];
	}
}

struct err *
gw_statement_stats_collect(struct gw_session *s, struct arena *a,
    enum gw_statements_detail detail, struct cl_statements *out)
{
	struct cl_statements_get get = {.detail = (uint8_t)detail};
	struct collection c = {a, map_new(a), out};
	const struct cl_relay_sent *sent;
	size_t at = 0;
	void *sum;

	*out = (struct cl_statements){0};
	TRY(ask(s, a,
	    (struct gw_letter){.kind = CL_MSG_STATEMENTS_GET, .msg = &get},
	    &sent));
	for (uint32_t i = 0; i < sent->n_answers; i++)
		TRY(add_worker(s, &c, get, &sent->answers[i]));
	out->items = NEW_N(a, struct cl_statement_stats, map_count(c.sums) + 1);
	while (map_next(c.sums, &at, NULL, &sum))
		out->items[out->n_items++] = *(struct cl_statement_stats *)sum;
	return NULL;
}

struct err *
gw_statement_stats_reset(
    struct gw_session *s, struct arena *a, struct cl_statements_reset *which)
{
	const struct cl_relay_sent *sent;

	which->at = world_wall_us(gw_session_worker(s)->world);
	return ask(s, a,
	    (struct gw_letter){.kind = CL_MSG_STATEMENTS_RESET, .msg = which},
	    &sent);
}
