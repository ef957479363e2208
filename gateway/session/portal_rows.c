/* The rows of a portal: its position among them, and those that it stores for
 * moving backward or for outliving its transaction. */
#include "gateway/kv/assumed_draw.h"
#include "gateway/session/layout.h"
#include "gateway/session/session_int.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/session/txn/txn_snapshot.h"
#include "sql/exec/spill/store.h"
#include "sql/value.h"

struct gw_rows *
gw_rows_new(struct arena *a, uint32_t n_columns)
{
	struct gw_rows *r = NEW(a, struct gw_rows);

	r->arena = a;
	r->n_columns = n_columns;
	return r;
}

struct val *
gw_rows_add(struct gw_rows *r)
{
	if (r->n == r->cap) {
		size_t cap = r->cap ? r->cap * 2 : 16;

		r->rows = arena_grow(r->arena, r->rows,
		    r->cap * sizeof *r->rows, cap * sizeof *r->rows);
		r->cap = cap;
	}
	r->rows[r->n] = NEW_N(r->arena, struct val, r->n_columns);
	return r->rows[r->n++];
}

/* ---- stored rows ---- */

/* Rows first + 1 to p->taken of the portal, each followed by its keys. */
struct gw_stored {
	struct arena *arena;
	struct sql_store *store;
	struct sql_reader *reader;
	uint64_t first;
	struct buf packed;
	size_t bytes;
	const struct val *first_keys; /* of row `first`, which is not stored */
};

/* The keys are followed by the stamps of their rows, in the same order. */
static uint32_t
key_values(const struct gw_portal *p)
{
	return 2 * p->plan->prepared->n_row_keys;
}

static void
start_storing(struct gw_portal *p)
{
	struct arena *a = arena_new(p->arena, "cursor rows");
	struct gw_stored *st = NEW(a, struct gw_stored);

	st->arena = a;
	st->store = sql_store_new(
	    sql_temp_new(a, &p->env), a, p->plan->n_columns + key_values(p));
	st->reader = sql_reader_new(st->store);
	st->first = p->run->taken;
	if (p->run->keys)
		st->first_keys = sql_row_copy(a, p->run->keys, key_values(p));
	buf_init(&st->packed, a);
	p->run->stored = st;
}

static struct err *
store_row(struct gw_portal *p, const struct val *vals)
{
	struct gw_stored *st = p->run->stored;

	st->packed.len = 0;
	sql_row_pack(&st->packed, vals, p->plan->n_columns);
	if (p->run->keys)
		sql_row_pack(&st->packed, p->run->keys, key_values(p));
	st->bytes += st->packed.len + 1;
	return sql_store_add_bytes(st->store, buf_view(&st->packed));
}

/* A cursor that is declared without SCROLL does not write to disk for the sake
 * of a backward move that may never come. */
static void
limit_history(struct gw_portal *p)
{
	if (p->run->scroll != GW_SCROLL_IF_SMALL || !p->run->stored ||
	    p->run->stored->bytes < p->env.work_mem / 2)
		return;
	arena_free(p->run->stored->arena);
	p->run->stored = NULL;
	p->run->scroll = GW_SCROLL_NEVER;
}

static void
note_keys(struct gw_portal *p, const struct val *vals)
{
	const struct sql_prepared *pr = p->plan->prepared;

	if (!pr->n_row_keys)
		return;
	if (!p->run->keys_arena)
		p->run->keys_arena = arena_new(p->arena, "current row");
	arena_reset(p->run->keys_arena);
	p->run->keys = NEW_N(p->run->keys_arena, struct val, key_values(p));
	for (uint32_t i = 0; i < pr->n_row_keys; i++) {
		p->run->keys[i] =
		    val_copy(p->run->keys_arena, vals[pr->row_keys[i].at]);
		p->run->keys[pr->n_row_keys + i] = vals[pr->row_keys[i].at + 1];
	}
}

static struct err *
compute_row(struct gw_portal *p, struct arena *row, struct val **vals)
{
	struct gw_layout_scope scope = {gw_plan_layout(p->plan), .portal = p};
	struct err *e;

	gw_layout_enter(p->session, &scope);
	e = sql_next(p->run->cursor, row, vals);
	gw_layout_leave(p->session);
	if (!e && (e = gw_confirm_assumed(&p->session->ops, p->arena)))
		*vals = NULL;
	return e;
}

/* Takes one more row from the statement; *vals is NULL at its end. */
static struct err *
take_row(struct gw_portal *p, struct arena *row, struct val **vals)
{
	struct err *e = NULL;

	*vals = NULL;
	if (p->run->exhausted || p->done)
		return NULL;
	if (p->run->stepping)
		return gw_nested_check_idle(p, p->arena);
	if (p->run->settings_differ)
		return err_hint(ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "cannot continue a query of past rows "
				    "after a parameter has changed"),
		    "Access to the rows was checked with the earlier "
		    "parameters. Run the query again.");
	p->run->stepping = true;
	if (p->run->cursor)
		e = compute_row(p, row, vals);
	else if (p->rows && p->run->taken < p->rows->n)
		*vals = p->rows->rows[p->run->taken];
	p->run->stepping = false;
	if (e)
		return gw_txn_snapshot_error(p, e);
	p->run->exhausted = !*vals;
	if (!*vals)
		return NULL;
	if (!p->run->stored && p->run->scroll != GW_SCROLL_NEVER)
		start_storing(p);
	p->run->taken++;
	note_keys(p, *vals);
	return p->run->stored ? store_row(p, *vals) : NULL;
}

/* ---- moving ---- */

static struct err *
read_current(struct gw_portal *p, struct val **vals)
{
	struct gw_stored *st = p->run->stored;

	ASSERT(st && p->run->position > st->first &&
	       p->run->position <= p->run->taken);
	sql_reader_seek(st->reader, p->run->position - st->first - 1);
	return sql_reader_next(st->reader, vals);
}

struct err *
gw_portal_forward(struct gw_portal *p, struct arena *row, struct val **vals)
{
	if (p->run->position < p->run->taken) {
		p->run->position++;
		return read_current(p, vals);
	}
	if (!p->run->exhausted)
		limit_history(p);
	TRY(take_row(p, row, vals));
	p->run->position = p->run->taken + !*vals;
	return NULL;
}

struct err *
gw_portal_backward(struct gw_portal *p, struct val **vals)
{
	*vals = NULL;
	if (p->run->position)
		p->run->position--;
	return p->run->position ? read_current(p, vals) : NULL;
}

struct err *
gw_portal_current_keys(struct gw_portal *p, const struct val **keys)
{
	struct val *row;

	*keys = p->run->position == p->run->taken ? p->run->keys : NULL;
	if (!p->run->position || p->run->position >= p->run->taken)
		return NULL;
	*keys = p->run->stored->first_keys;
	if (p->run->position == p->run->stored->first)
		return NULL;
	TRY(read_current(p, &row));
	*keys = row + p->plan->n_columns;
	return NULL;
}

struct err *
gw_portal_seek(struct gw_portal *p, uint64_t position)
{
	struct arena *row;
	struct val *vals;
	struct err *e = NULL;

	if (position <= p->run->taken) {
		p->run->position = position;
		return NULL;
	}
	if (p->run->cursor) {
		gw_portal_load_settings(p);
		sql_ask(p->run->cursor, position - p->run->taken);
	}
	row = arena_new(p->arena, "row");
	p->run->position = p->run->taken;
	do {
		arena_reset(row);
		e = gw_portal_forward(p, row, &vals);
	} while (!e && vals && p->run->position < position);
	if (e)
		e = err_copy(p->arena, e);
	arena_free(row);
	return e;
}

/* ---- outliving the transaction ---- */

struct err *
gw_portal_keep(struct gw_session *s, struct gw_portal *p)
{
	struct arena *row;
	struct val *vals;
	struct err *e = NULL;

	if (p->run->owns_inner)
		return gw_portal_keep(s, p->inner);
	if (!p->run->cursor || gw_nested_is_active(p))
		return NULL;
	if (!p->run->stored)
		start_storing(p);
	row = arena_new(p->arena, "row");
	gw_session_begin(s, p);
	gw_portal_load_settings(p);
	sql_ask(p->run->cursor, 0);
	do {
		arena_reset(row);
		e = take_row(p, row, &vals);
	} while (!e && vals);
	if (e)
		e = err_copy(p->arena, e);
	arena_free(row);
	TRY(e);
	sql_close(p->run->cursor);
	p->run->cursor = NULL;
	return NULL;
}

struct err *
gw_portal_pause(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_prepared *pr =
	    p->run->owns_inner ? p->inner->plan->prepared : NULL;

	return pr && (pr->locks || pr->calls_volatile || pr->calls_routines)
		   ? gw_portal_keep(s, p)
		   : NULL;
}

/* A routine that the portal calls may close it. */
static struct err *
keep_held(struct gw_session *s, struct gw_portal *p, struct arena *a)
{
	struct err *e;

	p->run->refs++;
	e = gw_portal_keep(s, p);
	if (e)
		e = err_copy(a, e);
	gw_portal_free(p);
	return e;
}

struct err *
gw_session_keep_rows(struct gw_session *s, struct gw_portal *now, bool all)
{
	struct str name;
	void *value;
	size_t at = 0;
	struct err *e = NULL;

	while (!e && map_next(s->portals, &at, &name, &value)) {
		struct gw_portal *p = value;

		if (p->run->kept && (all || p->run->hold))
			e = keep_held(s, p, now->arena);
	}
	if (!e && all && s->unnamed_portal)
		e = keep_held(s, s->unnamed_portal, now->arena);
	s->stmt = &now->stmt;
	return e;
}
