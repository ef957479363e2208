/* DECLARE, FETCH, MOVE and CLOSE. Cursors share their names with the portals of
 * the protocol, as in PostgreSQL. */
#include "gateway/session/session_int.h"

struct gw_portal *
gw_cursor_find(const struct gw_session *s, struct str name)
{
	return map_get(s->portals, name);
}

struct err *
gw_cursor_may_add(const struct gw_session *s, struct arena *a, struct str name)
{
	if (gw_cursor_find(s, name))
		return ERR(a, ERRCODE_DUPLICATE_CURSOR,
		    "cursor \"%.*s\" already exists", STR_FMT(name));
	if (map_count(s->portals) < GW_PORTALS_MAX)
		return NULL;
	return ERR(a, ERRCODE_OUT_OF_MEMORY, "too many portals in one session");
}

struct gw_portal *
gw_cursor_new(
    struct gw_session *s, struct gw_statement *st, enum gw_scroll scroll)
{
	struct gw_portal *c = gw_portal_new(s, st);

	c->run->is_cursor = true;
	c->run->scroll = c->plan->prepared->locks ? GW_SCROLL_NEVER : scroll;
	return c;
}

struct err *
gw_cursor_open(struct gw_portal *c, struct arena *a, bool keep)
{
	struct gw_session *s = c->session;
	struct gw_stmt *outer = s->stmt;
	struct err *e;

	c->run->end_us = outer->end_us;
	c->run->outer = s->nesting.portal;
	c->run->depth = (uint16_t)(c->run->outer->run->depth + 1);
	s->nesting.portal = c;
	e = gw_portal_open(s, c);
	if (!e && keep)
		e = gw_portal_keep(s, c);
	s->nesting.portal = c->run->outer;
	c->run->outer = NULL;
	c->run->end_us = 0;
	c->failed |= e != NULL;
	s->stmt = outer;
	gw_stmt_progress(outer);
	return e ? err_copy(a, e) : NULL;
}

void
gw_cursor_add(struct gw_portal *c, struct str name, bool for_loop)
{
	map_put(c->session->portals, name, c);
	c->run->refs += for_loop ? 2 : 1;
	c->run->is_cursor = true;
	c->run->in_loop = for_loop;
}

void
gw_cursor_remove(struct gw_portal *c, struct str name)
{
	if (gw_cursor_find(c->session, name) == c)
		gw_portal_free(map_del(c->session->portals, name));
}

struct err *
gw_cursor_next(struct gw_portal *p, struct arena *a, struct val **vals)
{
	struct err *e;

	if (p->run->cursor) {
		gw_portal_load_settings(p);
		sql_ask(p->run->cursor, 1);
	}
	e = gw_portal_next(p, a, vals);
	return e ? err_copy(a, e) : NULL;
}

/* DECLARE's query is a tree of its own kind: it becomes a SELECT. */
static const struct sql_stmt *
cursor_query(struct gw_statement *st)
{
	const struct sql_declare *d = &st->stmt->u.declare;
	struct sql_stmt *q = NEW(st->arena, struct sql_stmt);

	*q = *st->stmt;
	q->kind = SQL_STMT_SELECT;
	q->u.select = d->query;
	return q;
}

static struct err *
check_options(struct arena *a, const struct sql_declare *d)
{
	const char *lock = d->query->n_locking
			       ? sql_lock_name(d->query->locking[0].strength)
			       : NULL;

	if (d->scroll && d->no_scroll)
		return ERR(a, ERRCODE_INVALID_CURSOR_DEFINITION,
		    "cannot specify both SCROLL and NO SCROLL");
	if (lock && (d->hold || d->scroll))
		return err_detail(
		    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			"DECLARE %s ... %s is not supported",
			d->hold ? "CURSOR WITH HOLD" : "SCROLL CURSOR", lock),
		    "%s cursors must be READ ONLY.",
		    d->hold ? "Holdable" : "Scrollable");
	if (lock && d->insensitive)
		return err_detail(
		    ERR(a, ERRCODE_INVALID_CURSOR_DEFINITION,
			"DECLARE INSENSITIVE CURSOR ... %s is not valid", lock),
		    "Insensitive cursors must be READ ONLY.");
	return NULL;
}

static struct err *
check_declare(
    struct gw_session *s, struct gw_portal *p, const struct sql_declare *d)
{
	TRY(check_options(p->arena, d));
	if (s->txn == GW_TXN_IDLE && !d->hold)
		return ERR(p->arena, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
		    "DECLARE CURSOR can only be used in transaction blocks");
	return gw_cursor_may_add(s, p->arena, str_c(d->name));
}

static struct err *
declare(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_declare *d = &p->st->stmt->u.declare;
	struct gw_statement *st;
	struct gw_portal *c = NULL;
	struct err *e;

	TRY(check_declare(s, p, d));
	st = gw_statement_new(s);
	e = gw_util_reparse(p, st);
	if (!e) {
		st->stmt = cursor_query(st);
		st->for_cursor = true;
		st->given = p->plan->prepared->params;
		st->n_given = p->plan->prepared->n_params;
		e = gw_statement_plan(s, st, p->arena);
	}
	if (!e && st->plan->prepared->writes)
		e = ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "DECLARE CURSOR must not contain data-modifying statements "
		    "in WITH");
	if (!e) {
		c = gw_cursor_new(s, st,
		    d->no_scroll ? GW_SCROLL_NEVER
		    : d->scroll  ? GW_SCROLL_ALWAYS
				 : GW_SCROLL_IF_SMALL);
		c->run->hold = d->hold;
		c->run->binary = d->binary;
		gw_portal_bind(c, p->params, p->n_params);
		e = gw_portal_open(s, c);
	}
	/* Its transaction ends with this very statement. */
	if (!e && s->txn == GW_TXN_IDLE)
		e = gw_portal_keep(s, c);
	if (e) {
		e = err_copy(p->arena, e);
		gw_portal_free(c);
	} else {
		map_put(s->portals, str_c(d->name), c);
	}
	gw_statement_unref(st);
	return e;
}

static struct err *
no_cursor(struct gw_portal *p, const char *name)
{
	return ERR(p->arena, ERRCODE_INVALID_CURSOR_NAME,
	    "cursor \"%s\" does not exist", name);
}

/* What a client has bound can be fetched from, too, if it gives rows of its own
 * and not of another portal, which might be this one. */
static struct err *
open_cursor(struct gw_session *s, struct gw_portal *p, struct gw_portal *c,
    const char *name)
{
	struct err *e;

	if (!c->plan || !c->plan->columns || c->failed ||
	    c->st->stmt->kind == SQL_STMT_FETCH)
		return ERR(p->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "portal \"%s\" cannot be run", name);
	if (c->run->opened)
		return NULL;
	e = gw_portal_open(s, c);
	c->failed = e != NULL;
	return e ? err_copy(p->arena, e) : NULL;
}

/* ---- FETCH and MOVE ---- */

/* Every direction comes down to a number of rows, forward or backward, from a
 * position that the cursor is put to first. */
struct span {
	bool backward;
	uint64_t count; /* UINT64_MAX: all */
};

static struct err *
need_scroll(struct gw_portal *p, const struct gw_portal *c)
{
	if (c->run->scroll != GW_SCROLL_NEVER)
		return NULL;
	return err_hint(ERR(p->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "cursor can only scan forward"),
	    "Declare it with SCROLL option to enable backward scan.");
}

static struct err *
seek(struct gw_portal *p, struct gw_portal *c, uint64_t position)
{
	struct err *e;

	if (position < c->run->position)
		TRY(need_scroll(p, c));
	e = gw_portal_seek(c, position);
	c->failed = e != NULL;
	return e ? err_copy(p->arena, e) : NULL;
}

static struct err *
seek_back(struct gw_portal *p, struct gw_portal *c, uint64_t rows)
{
	TRY(need_scroll(p, c));
	return seek(p, c,
	    c->run->position -
		(rows < c->run->position ? rows : c->run->position));
}

static struct err *
seek_ahead(struct gw_portal *p, struct gw_portal *c, uint64_t rows)
{
	return seek(p, c, rows == UINT64_MAX ? rows : c->run->position + rows);
}

static bool
on_row(const struct gw_portal *c)
{
	return c->run->position && c->run->position <= c->run->taken;
}

static struct err *
position_cursor(struct gw_portal *p, struct gw_portal *c,
    const struct sql_fetch *f, struct span *out)
{
	bool negative = f->count < 0;
	uint64_t n = negative ? -(uint64_t)f->count : (uint64_t)f->count;

	*out = (struct span){negative, n > 0};
	if (f->dir == SQL_FETCH_ABSOLUTE && !negative)
		return seek(p, c, n ? n - 1 : 0);
	if (f->dir == SQL_FETCH_ABSOLUTE) {
		TRY(need_scroll(p, c));
		TRY(seek_ahead(p, c, UINT64_MAX));
	}
	if (!n) {
		/* The current row again. */
		out->count = on_row(c);
		return out->count ? seek_back(p, c, 1) : NULL;
	}
	if (f->dir == SQL_FETCH_ABSOLUTE || f->dir == SQL_FETCH_RELATIVE)
		return (negative ? seek_back : seek_ahead)(p, c, n - 1);
	out->backward = negative != (f->dir == SQL_FETCH_BACKWARD);
	out->count = f->count == SQL_FETCH_ALL ? UINT64_MAX : n;
	return out->backward ? need_scroll(p, c) : NULL;
}

/* MOVE reports how many rows FETCH would have returned. */
static struct err *
move(struct gw_portal *p, struct gw_portal *c, const struct sql_fetch *f)
{
	uint64_t from, n = on_row(c);
	struct span span;

	if (f->count || f->dir == SQL_FETCH_ABSOLUTE) {
		TRY(position_cursor(p, c, f, &span));
		from = c->run->position;
		TRY((span.backward ? seek_back : seek_ahead)(p, c, span.count));
		n = span.backward ? from - c->run->position
				  : c->run->position - from;
		n -= n && !on_row(c);
	}
	p->tag = arena_printf(p->arena, "MOVE %llu", (unsigned long long)n);
	return NULL;
}

static struct err *
fetch(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_fetch *f = &p->st->stmt->u.fetch;
	struct gw_portal *c = map_get(s->portals, str_c(f->cursor)), *rows;
	struct span span;

	if (!c)
		return no_cursor(p, f->cursor);
	TRY(open_cursor(s, p, c, f->cursor));
	p->spent = true;
	gw_session_begin(s, c);
	rows = c->run->owns_inner ? c->inner : c;
	if (f->move)
		return move(p, rows, f);
	TRY(position_cursor(p, rows, f, &span));
	c->run->refs++;
	p->inner = c;
	p->run->inner_backward = span.backward;
	p->run->inner_limited = span.count != UINT64_MAX;
	p->run->inner_left = span.count;
	/* In the extended protocol, Bind has chosen the formats. */
	if (c->run->binary && p->run->untold) {
		p->run->formats = NEW(p->arena, uint16_t);
		p->run->formats[0] = 1;
		p->run->n_formats = 1;
	}
	return NULL;
}

static struct err *
close_cursor(struct gw_session *s, struct gw_portal *p)
{
	const char *name = p->st->stmt->u.close.cursor;
	struct gw_portal *c;

	if (!name) {
		gw_session_drop_portals(s, p, true);
		p->tag = arena_strdup(p->arena, "CLOSE CURSOR ALL");
		return NULL;
	}
	c = map_get(s->portals, str_c(name));
	if (!c || c == p)
		return no_cursor(p, name);
	gw_cursor_remove(c, str_c(name));
	return NULL;
}

struct err *
gw_util_cursor(struct gw_session *s, struct gw_portal *p)
{
	switch (p->st->stmt->kind) {
	case SQL_STMT_DECLARE:
		return declare(s, p);
	case SQL_STMT_FETCH:
		return fetch(s, p);
	default:
		return close_cursor(s, p);
	}
}
