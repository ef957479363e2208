/* Cursor variables. A cursor is a named portal of the session, so SQL's FETCH
 * and CLOSE work on it too. */
#include "base/arena_room.h"
#include "base/utf8.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/session/statement_log.h"
#include "sql/exec/row_key.h"

#define INVALID_CURSOR_DEFINITION "42P11"

/* *name is STR_NONE if the variable is NULL. */
static struct err *
name_in(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    struct str *name)
{
	struct val v = f->values[var->index];

	*name = STR_NONE;
	if (v.type != EX_REFCURSOR)
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "variable \"%s\" must be of type cursor or refcursor",
		    var->name);
	if (!v.null)
		*name =
		    str_c(arena_cstr(a, utf8_clip(v.u.s, PL_NAME_SIZE - 1)));
	return NULL;
}

struct err *
gw_pl_cursor_name(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    const char **out)
{
	struct str name;

	TRY(name_in(f, a, var, &name));
	*out = name.p;
	if (name.p)
		return NULL;
	return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
	    "cursor variable \"%s\" is null", var->name);
}

/* ---- OPEN ---- */

static struct str
unused_name(struct gw_session *s, struct arena *a)
{
	struct str name;

	do
		name = str_c(arena_printf(a, "<unnamed portal %llu>",
		    (unsigned long long)++gw_pl_state(s)->unnamed_cursors));
	while (gw_cursor_find(s, name));
	return name;
}

static struct err *
choose_name(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    struct str *name)
{
	struct gw_session *s = f->session;

	TRY(name_in(f, a, var, name));
	if (name->p && gw_cursor_find(s, *name))
		return ERR(a, ERRCODE_DUPLICATE_CURSOR,
		    "cursor \"%s\" already in use", name->p);
	if (!name->p && var->constant)
		return ERR(a, "22005", "variable \"%s\" is declared CONSTANT",
		    var->name);
	if (!name->p)
		*name = unused_name(s, a);
	return gw_cursor_may_add(s, a, *name);
}

static struct err *
check_query(struct pl_frame *f, struct arena *a, const struct gw_statement *st,
    enum pl_scroll scroll)
{
	const struct sql_prepared *pr = st->plan->prepared;

	if (!st->plan->columns)
		return ERR(a, INVALID_CURSOR_DEFINITION,
		    "cannot open %s query as cursor", sql_tag(st->stmt));
	if (pr->writes || (pr->utility && st->stmt->kind != SQL_STMT_SHOW &&
			      st->stmt->kind != SQL_STMT_EXECUTE))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a cursor for %s is not supported", sql_tag(st->stmt));
	if (pr->locks && scroll == PL_SCROLL)
		return err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				      "DECLARE SCROLL CURSOR ... FOR UPDATE/"
				      "SHARE is not supported"),
		    "Scrollable cursors must be READ ONLY.");
	return gw_pl_check_writes(f, a, st);
}

static struct err *
open_portal(struct pl_frame *f, struct arena *a, struct gw_statement *st,
    const struct val *params, enum pl_scroll scroll, struct gw_portal **out)
{
	struct gw_portal *c;

	st->for_cursor = true;
	TRY(gw_statement_plan(f->session, st, a));
	TRY(check_query(f, a, st, scroll));
	TRY(arena_room(a, sql_row_bytes(params, st->n_given)));
	c = *out = gw_cursor_new(f->session, st,
	    scroll == PL_NO_SCROLL ? GW_SCROLL_NEVER
	    : scroll == PL_SCROLL  ? GW_SCROLL_ALWAYS
				   : GW_SCROLL_IF_SMALL);
	gw_portal_bind(c, params, st->n_given);
	gw_layout_of_params(c, f->layout, false);
	/* The plan refers to the program's tree. */
	f->in->refs++;
	arena_cleanup(c->arena, gw_pl_unref_ev, f->in);
	/* Transition tables end with the call. A prepared statement was not
	 * planned for a cursor. */
	return gw_cursor_open(
	    c, a, f->call->trigger || st->stmt->kind == SQL_STMT_EXECUTE);
}

static struct err *
open_dynamic(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    struct gw_portal **out)
{
	struct gw_statement *st;
	struct sql_stmt *stmts;
	struct val *params;
	const char *text;
	struct err *e;
	size_t n = 0;

	TRY(gw_pl_dynamic_inputs(f, a, s, &text, &params));
	st = gw_pl_statement_new(f, params, s->args.n);
	e = gw_parse_dynamic(f->session, st->arena,
	    arena_str(st->arena, str_c(text)), &stmts, &n);
	if (e) {
		e = err_copy(a, e);
	} else if (n != 1) {
		e = ERR(a, INVALID_CURSOR_DEFINITION,
		    "cannot open multi-query plan as cursor");
	} else {
		st->stmt = stmts;
		e = open_portal(f, a, st, params, s->scroll, out);
	}
	gw_statement_unref(st);
	return gw_pl_in_sql(e, (struct pl_running){text, false});
}

static struct err *
open_query(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    struct gw_portal **out)
{
	const struct pl_cursor *bound = s->cursor->cursor;
	const struct pl_sql *sql = bound ? bound->query : s->sql;
	struct val *args = NEW_N(a, struct val, s->args.n + 1);
	uint32_t i = 0;

	if (s->dynamic)
		return open_dynamic(f, a, s, out);
	for (uint32_t k = 0; k < s->args.n; k++)
		TRY(gw_pl_eval(f, a, s->args.items[k], 0, &args[k]));
	for (const struct pl_var *v = bound ? bound->args : NULL; v;
	     v = v->next) {
		TRY(gw_pl_declare(f, a, v));
		TRY(gw_pl_set(f, a, v, args[i++]));
	}
	return gw_pl_in_sql(open_portal(f, a, gw_pl_statement(f, a, sql),
				gw_pl_params(f, a, sql),
				bound ? bound->scroll : s->scroll, out),
	    (struct pl_running){sql->text, false});
}

static struct err *
open_named(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    bool for_loop, struct str *name, struct gw_portal **out)
{
	struct err *e;

	*out = NULL;
	TRY(name_in(f, a, s->cursor, name));
	TRY(gw_pl_enter(f, a));
	e = open_query(f, a, s, out);
	gw_pl_invalidate(f);
	/* The arguments may have called functions that open cursors. */
	if (!e)
		e = choose_name(f, a, s->cursor, name);
	if (!e && f->values[s->cursor->index].null)
		e = gw_pl_store(f, a, s->cursor, val_str(EX_REFCURSOR, *name));
	if (!e)
		gw_cursor_add(*out, *name, for_loop);
	gw_portal_free(*out);
	return e;
}

struct err *
gw_pl_open(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct gw_portal *c;
	struct str name;

	return open_named(f, a, s, false, &name, &c);
}

/* ---- FETCH, MOVE and CLOSE ---- */

static struct err *
find(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    const char **name)
{
	TRY(gw_pl_cursor_name(f, a, var, name));
	if (gw_cursor_find(f->session, str_c(*name)))
		return NULL;
	return ERR(a, ERRCODE_INVALID_CURSOR_NAME,
	    "cursor \"%s\" does not exist", *name);
}

static struct err *
run_command(struct pl_frame *f, struct arena *a, const struct sql_stmt *stmt,
    struct pl_rows *rows)
{
	struct gw_statement *st = gw_pl_statement_new(f, NULL, 0);
	struct err *e;

	st->stmt = stmt;
	e = gw_pl_run_statement(f, a, st, NULL, rows);
	gw_statement_unref(st);
	return e;
}

struct err *
gw_pl_fetch(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct sql_stmt stmt = {
	    .kind = SQL_STMT_FETCH, .text = STR("FETCH"), .u.fetch = *s->fetch};
	struct pl_rows rows = {.arena = a};
	struct val count;

	TRY(find(f, a, s->cursor, &stmt.u.fetch.cursor));
	if (s->sql) {
		TRY(gw_pl_eval(f, a, s->sql, EX_INT4, &count));
		if (count.null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "relative or absolute cursor position is null");
		stmt.u.fetch.count = count.u.i;
	}
	TRY(run_command(f, a, &stmt, &rows));
	f->row_count = rows.processed;
	if (s->targets)
		TRY(gw_pl_assign_row(f, a, s->targets, &rows.shape,
		    rows.domains, rows.n ? rows.first->vals : NULL));
	gw_pl_set_found(f, rows.processed > 0);
	return NULL;
}

struct err *
gw_pl_close(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct sql_stmt stmt = {.kind = SQL_STMT_CLOSE, .text = STR("CLOSE")};
	struct pl_rows rows = {.arena = a};

	TRY(find(f, a, s->cursor, &stmt.u.close.cursor));
	return run_command(f, a, &stmt, &rows);
}

/* ---- FOR ---- */

struct err *
gw_pl_walk_begin(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    struct pl_walk *w)
{
	struct gw_portal *c;

	w->unnamed = f->values[s->cursor->index].null;
	TRY(open_named(f, a, s, true, &w->name, &c));
	w->portal = c;
	w->shape = gw_pl_shape(a, c->plan);
	w->domains = gw_pl_domains(a, c->plan);
	return NULL;
}

struct err *
gw_pl_walk_adopt(
    struct pl_frame *f, struct arena *a, struct gw_portal *p, struct pl_walk *w)
{
	w->name = unused_name(f->session, p->arena);
	TRY(gw_cursor_may_add(f->session, a, w->name));
	gw_cursor_add(p, w->name, true);
	w->portal = p;
	return NULL;
}

void
gw_pl_walk_end(struct pl_frame *f, const struct pl_stmt *s, struct pl_walk *w)
{
	if (!w->portal)
		return;
	gw_cursor_remove(w->portal, w->name);
	gw_portal_free(w->portal);
	if (w->unnamed)
		f->values[s->cursor->index].null = true;
}
