/* Sequences as one session sees them: names, and the values it was given. */
#include "cluster/catalog_link.h"
#include "cluster/feature.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "cluster/site.h"
#include "expr/func.h"
#include "expr/scalar/identity.h"
#include "gateway/kv/assumed_draw.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/uses.h"
#include "gateway/sequence/forecast.h"
#include "gateway/sequence/sequence.h"
#include "gateway/session/activity.h"
#include "gateway/session/assumption.h"
#include "gateway/session/identity.h"
#include "gateway/session/login.h"
#include "gateway/session/sequence_guess.h"
#include "gateway/session/session_int.h"
#include "gateway/session/session_uses.h"
#include "gateway/session/txn/txn_definitions.h"
#include "gateway/session/txn/txn_travel.h"
#include "gateway/system/functions/regclass.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/worker/access.h"
#include "gateway/worker/view.h"
#include "sql/bind/system.h"

/* ---- names ---- */

static struct err *
no_relation(struct arena *a, uint32_t id)
{
	return ERR(a, ERRCODE_UNDEFINED_TABLE,
	    "could not open relation with OID %u", id);
}

static struct err *
find(struct gw_session *s, struct arena *a, struct str text, uint32_t *id)
{
	struct sql_name name;
	struct gw_env env;

	TRY(sql_name_read(a, text, &name));
	gw_names_env(s, &env);
	if (name.schema && !name.catalog &&
	    !sql_schema_id(env.sql.catalog, s->database, str_c(name.schema)) &&
	    strcmp(name.schema, "skaidb") != 0 &&
	    !cl_find_name(env.sql.catalog, CL_DATABASE, 0, str_c(name.schema)))
		return ERR(a, ERRCODE_INVALID_SCHEMA_NAME,
		    "schema \"%s\" does not exist", name.schema);
	return sql_relation_oid(a, &env.sql, &name, id);
}

struct err *
gw_session_relation_id(
    void *arg, struct arena *a, struct str text, uint32_t *id)
{
	struct gw_session *s = gw_session_of(arg);
	uint64_t version = gw_catalog_version(s->w->catalog);
	struct err *e = find(s, a, text, id);

	if (!e)
		return NULL;
	TRY(gw_session_missing(s, a, e, version));
	return find(s, a, text, id);
}

static struct str
qualified(struct arena *a, struct str schema, struct str name)
{
	struct buf b;

	buf_init(&b, a);
	if (schema.len) {
		ex_put_ident(&b, schema);
		buf_u8(&b, '.');
	}
	ex_put_ident(&b, name);
	return buf_view(&b);
}

struct str
gw_session_relation_name(void *arg, struct arena *a, uint32_t id)
{
	struct gw_session *s = gw_session_of(arg);
	struct gw_env env;

	return gw_regclass_text(
	    a, gw_identity_for_output(s, gw_names_env(s, &env)), id);
}

/* Fails with 42703 unless the relation, of any kind, has the column. */
static struct err *
check_column(
    struct gw_session *s, struct arena *a, uint32_t oid, struct str column)
{
	struct gw_env env;
	struct gw_pg_class c;

	if (!gw_class_by_oid(gw_names_env(s, &env), oid, &c))
		return no_relation(a, oid);
	if (gw_has_attribute(&c, column))
		return NULL;
	return ERR(a, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%.*s\" of relation \"%.*s\" does not exist",
	    STR_FMT(column), STR_FMT(c.name));
}

struct err *
gw_session_serial(void *arg, struct arena *a, struct str table,
    struct str column, struct str *name)
{
	struct gw_session *s = gw_session_of(arg);
	const struct cl_object *o, *schema;
	const struct cl_catalog *c;
	const struct cl_column *col;
	uint32_t id;
	size_t at = 0;

	*name = STR_NONE;
	TRY(gw_session_relation_id(s, a, table, &id));
	c = gw_names_catalog(s);
	o = cl_relation_by_oid(c, id);
	col = o && o->kind == CL_TABLE ? cl_table_column(&o->u.table, column)
				       : NULL;
	if (!col)
		return check_column(s, a, id, column);
	id = o->id;
	while ((o = cl_linked(c, CL_LINK_SEQUENCES, id, &at))) {
		const struct cl_sequence *q = &o->u.sequence;

		if (q->column != col->id)
			continue;
		schema = cl_find(c, CL_SCHEMA, q->schema);
		*name = qualified(
		    a, schema ? schema->u.schema.name : STR_NONE, q->name);
		return NULL;
	}
	return NULL;
}

/* ---- what a session remembers ---- */

static struct seq_state *
state_of(struct gw_session *s, uint32_t id)
{
	struct seq_state *st = map_get(s->sequences, MAP_KEY(&id));

	if (!st) {
		st = NEW(s->arena, struct seq_state);
		st->id = id;
		map_put(s->sequences, MAP_KEY(&id), st);
	}
	return st;
}

/* Ends the cached values, and the prediction of further ones. */
static void
note_restart(struct seq_state *st)
{
	st->cached = st->last;
	st->continues = false;
	st->prefetched.increment = 0;
}

void
gw_session_sequence_forget(struct gw_session *s, uint32_t id)
{
	const struct cl_object *o = cl_find(gw_txn_catalog(s), CL_SEQUENCE, id);
	uint32_t oid = o ? cl_object_oid(o) : id;
	struct seq_state *st = map_get(s->sequences, MAP_KEY(&oid));

	if (st)
		note_restart(st);
}

void
gw_session_sequences_discard(struct gw_session *s)
{
	struct str key;
	size_t at = 0;
	void *v;

	while (map_next(s->sequences, &at, &key, &v)) {
		struct seq_state *st = v;

		*st = (struct seq_state){.id = st->id};
	}
	s->last_sequence = 0;
}

/* ---- the functions ---- */

static struct err *
check_writable(struct gw_session *s, struct arena *a, uint32_t sequence,
    const char *function)
{
	const struct gw_derived *d = gw_settings_derived(s->settings);
	bool read_only =
	    s->txn == GW_TXN_IDLE ? d->default_read_only : d->read_only;

	if ((!read_only || cl_id_is_temp(sequence)) && !gw_travel_active(s))
		return NULL;
	return ERR(a, ERRCODE_READ_ONLY_SQL_TRANSACTION,
	    "cannot execute %s() in a read-only transaction", function);
}

/* TRUNCATE ... RESTART IDENTITY gives a sequence a new id, which ends the
 * values that the session has cached. */
static const struct cl_object *
find_by_oid(struct gw_session *s, uint32_t oid)
{
	const struct cl_catalog *c = gw_txn_catalog(s);
	struct seq_state *st = map_get(s->sequences, MAP_KEY(&oid));
	const struct cl_object *o = st ? cl_find(c, CL_SEQUENCE, st->id) : NULL;

	if (o)
		return o;
	o = cl_relation_by_oid(c, oid);
	if (o && o->kind == CL_SEQUENCE) {
		st = state_of(s, oid);
		st->id = o->id;
		note_restart(st);
	}
	return o;
}

/* The session's role counts, not the statement's: ALTER TABLE reads rows with
 * all privileges, but evaluates the user's expressions on them. */
static struct err *
may_use(struct gw_session *s, struct arena *a, const struct cl_object *o,
    uint32_t privileges)
{
	const struct cl_catalog *c = gw_txn_catalog(s);
	uint32_t role = s->superuser ? 0 : s->role;
	const struct cl_object *in, *db;

	if (!privileges)
		return NULL;
	/* An OID may be that of a sequence in another database. */
	in = cl_find(c, CL_SCHEMA, o->u.sequence.schema);
	if (in && in->id != CL_SCHEMA_TEMP &&
	    in->u.schema.database != s->database &&
	    (db = cl_find(c, CL_DATABASE, in->u.schema.database))) {
		TRY(cl_require(a, c, role, CL_DATABASE, db->id, CL_CONNECT));
		TRY(gw_login_may_visit(s, a, &db->u.database));
	}
	return cl_require(a, c, role, CL_SEQUENCE, o->id, privileges);
}

/* The definition as it is now, if the role has one of the privileges, or none
 * is required. What another gateway has just created or granted is asked for.
 */
static struct err *
definition(struct gw_session *s, struct arena *a, uint32_t id,
    uint32_t privileges, const struct cl_object **out)
{
	struct gw_catalog *c = s->w->catalog;
	const struct cl_object *o = find_by_oid(s, id);
	uint64_t version = gw_catalog_version(c);
	uint32_t schema;
	struct str name;
	struct err *e = !o                       ? no_relation(a, id)
			: o->kind == CL_SEQUENCE ? may_use(s, a, o, privileges)
						 : NULL;

	if (e) {
		TRY(gw_session_missing(s, a, e, version));
		o = find_by_oid(s, id);
	}
	if (!o)
		return no_relation(a, id);
	(void)cl_object_name(o, &schema, &name);
	if (o->kind != CL_SEQUENCE)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%.*s\" is not a sequence", STR_FMT(name));
	*out = o;
	return e ? may_use(s, a, o, privileges) : NULL;
}

/* How many to draw: what the statement is known to want, by whole caches. */
static uint64_t
wanted(struct gw_session *s, const struct seq_state *st,
    const struct cl_sequence *q)
{
	uint64_t cache = (uint64_t)q->cache;
	uint64_t reserved = st->stmt == s->statements_run ? st->reserved : 0;

	if (reserved <= cache)
		return cache;
	return (reserved + cache - 1) / cache * cache;
}

/* What was drawn ahead in a block may be rolled back. */
static void
drop_ahead(struct gw_session *s, struct seq_state *st)
{
	if (st->own && st->stmt != s->statements_run)
		st->cached = st->last;
}

/* Returns another transaction that has taken over the sequence's value and
 * changed how values are drawn, if any. It commits the value before it
 * publishes the definition, so the end of its row lock is too early to draw. */
static struct cl_blocker
redefiner(struct gw_session *s, struct arena *a, uint32_t id)
{
	const struct cl_catalog *c = gw_catalog_now(s->w->catalog);
	const struct cl_sequence *q, *to;
	const struct cl_object *after;
	struct cl_hold h;

	if (!cl_hold_read(a, cl_find(c, CL_HOLD, id), &h) ||
	    h.txn == gw_pending_view(s->pending)->txn ||
	    !(after = cl_hold_image(a, c, &h, h.after)))
		return (struct cl_blocker){0};
	q = cl_catalog_sequence(c, id);
	to = &after->u.sequence;
	return to->increment != q->increment || to->min != q->min ||
		       to->max != q->max || to->cycle != q->cycle
		   ? cl_hold_blocker(&h)
		   : (struct cl_blocker){0};
}

/* Waits with the session's locks, which the statements of BEGIN ATOMIC lack. */
static struct err *
await_alter(
    struct gw_session *s, struct arena *a, uint32_t id, struct cl_blocker by)
{
	const struct cl_sequence *q =
	    cl_catalog_sequence(gw_catalog_now(s->w->catalog), id);
	struct gw_stmt own = *s->stmt;

	own.locks = s->locks ? s->locks : own.locks;
	if (by.txn)
		TRY(gw_pending_await(&own, a, by));
	else if (q)
		TRY(gw_rowlocks_await_sequence(&own, a, q));
	gw_stmt_progress(s->stmt);
	return NULL;
}

static struct err *
draw_shared(struct gw_session *s, struct arena *a, uint32_t id, uint64_t want,
    struct gw_draw *out)
{
	for (;;) {
		struct cl_blocker by = redefiner(s, a, id);
		struct err *e =
		    by.txn ? NULL : gw_sequence_draw(s->stmt, a, id, want, out);

		if (!by.txn && !err_is(e, ERRCODE_LOCK_NOT_AVAILABLE))
			return e;
		TRY(await_alter(s, a, id, by));
	}
}

/* Below CL_FEATURE_SEQUENCE_USERS, lets ALTER SEQUENCE wait for the block. A
 * statement that writes is spared the message. */
static void
note_use(struct gw_session *s, struct arena *a, const struct cl_sequence *q)
{
	const struct gw_portal *p = s->nesting.portal;

	if (s->txn == GW_TXN_BLOCK && !s->implicit && p && !p->run->outer &&
	    p->st->stmt->kind == SQL_STMT_SELECT &&
	    !p->plan->prepared->writes && !cl_id_is_temp(q->id) &&
	    !gw_has_level(s->stmt, CL_FEATURE_SEQUENCE_USERS))
		gw_sequence_note_use(s->stmt, a, q);
}

/* A statement without locks is not registered: it waits for no other session,
 * so deadlock detection does not need it. */
bool
gw_session_register_sequence(
    struct gw_session *s, const struct cl_sequence_users *m)
{
	const struct seq_state *st = map_get(s->sequences, MAP_KEY(&m->oid));
	struct gw_rowlocks *locks = s->locks ? s->locks : s->ops.locks;

	if (!st || st->used_in <= s->transactions_ended ||
	    (s->txn == GW_TXN_FAILED && !s->locks) ||
	    world_mono_us(s->world) - st->used_us < m->age_us ||
	    str_eq(m->session, str_of(s->ops.session, sizeof s->ops.session)))
		return false;
	if (locks)
		gw_rowlocks_note_now(locks, m->oid);
	return true;
}

/* `guess` is set during speculation. */
static struct err *
draw(struct gw_session *s, struct arena *a, struct seq_state *st,
    const struct cl_object *o, struct gw_sequence_guess *guess)
{
	const struct cl_sequence *q = &o->u.sequence;
	uint64_t reserved = st->stmt == s->statements_run ? st->reserved : 0;
	struct gw_draw d;

	TRY(gw_sequence_own_draw(
	    a, s->overlay, q, reserved ? reserved : 1, &d, &st->own));
	if (guess) {
		if (st->own || cl_id_is_temp(q->id) ||
		    !gw_sequence_guess(guess, q, wanted(s, st, q), &d))
			return gw_guesses_abandon(s->ops.guesses, a);
	} else if (cl_id_is_temp(q->id)) {
		TRY(gw_sequence_temp_draw(s->stmt, a, q->id, &d));
	} else if (!st->own) {
		d = st->prefetched;
		if ((!d.increment || st->stmt != s->statements_run) &&
		    !gw_assumption_values(s, st, o, wanted(s, st, q), &d))
			TRY(draw_shared(s, a, q->id, wanted(s, st, q), &d));
		gw_sequence_note_draw(st, &d);
	}
	st->prefetched.increment = 0;
	st->last = d.first;
	st->cached = d.last;
	st->increment = d.increment;
	return NULL;
}

static void
note_drawn(struct gw_session *s, struct seq_state *st)
{
	if (st->used_in > s->transactions_ended)
		return;
	st->used_in = s->transactions_ended + 1;
	st->used_us = world_mono_us(s->world);
}

/* A rejoin may have undone the draw of the cached values. */
static void
follow_role(const struct gw_session *s, struct seq_state *st)
{
	uint32_t era = cl_site_of(gw_catalog_now(s->w->catalog))->era;

	if (st->era != era && st->valid)
		st->cached = st->last;
	st->era = era;
}

static struct err *
nextval(struct gw_session *s, struct arena *a, struct ex_sequence *call)
{
	struct gw_sequence_guesses *guesses = gw_speculation_sequences(s);
	struct gw_sequence_guess *guess = NULL;
	const struct cl_object *o;
	struct seq_state *st;

	if (!gw_assumption_covers(s, call->id))
		TRY(gw_confirm_assumed(&s->ops, a));
	TRY(check_writable(s, a, call->id, "nextval"));
	TRY(gw_session_use_sequence(s, a, call->id));
	TRY(definition(s, a, call->id,
	    call->value == EX_DRAW_FOR_IDENTITY ? 0 : CL_USAGE | CL_UPDATE,
	    &o));
	st = state_of(s, call->id);
	if (guesses && !(guess = gw_sequence_guess_for(guesses, st)))
		return gw_guesses_abandon(s->ops.guesses, a);
	note_use(s, a, &o->u.sequence);
	drop_ahead(s, st);
	follow_role(s, st);
	if (st->last != st->cached)
		st->last =
		    (int64_t)((uint64_t)st->last + (uint64_t)st->increment);
	else
		TRY(draw(s, a, st, o, guess));
	/* A restart would skip a value that was not assumed. */
	if (!s->ops.assumed)
		TRY(gw_assumption_settle(s, a));
	st->valid = st->continues = true;
	note_drawn(s, st);
	st->reserved -= st->reserved > 0;
	s->last_sequence = call->id;
	call->value = st->last;
	return NULL;
}

static struct err *
currval(struct gw_session *s, struct arena *a, struct ex_sequence *call)
{
	const struct cl_object *o;
	const struct seq_state *st;

	TRY(definition(s, a, call->id, CL_USAGE | CL_SELECT, &o));
	st = map_get(s->sequences, MAP_KEY(&call->id));
	if (!st || !st->valid)
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "currval of sequence \"%.*s\" is not yet defined in this "
		    "session",
		    STR_FMT(o->u.sequence.name));
	call->value = st->last;
	return NULL;
}

static struct err *
lastval(struct gw_session *s, struct arena *a, struct ex_sequence *call)
{
	const struct cl_object *o;

	call->id = s->last_sequence;
	if (!call->id || !find_by_oid(s, call->id))
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "lastval is not yet defined in this session");
	TRY(definition(s, a, call->id, CL_USAGE | CL_SELECT, &o));
	call->value = state_of(s, call->id)->last;
	return NULL;
}

static struct err *
setval(struct gw_session *s, struct arena *a, struct ex_sequence *call)
{
	const struct cl_object *o;
	const struct gw_seq_value to = {call->value, call->is_called};
	const struct cl_sequence *q;
	struct seq_state *st;
	bool own;

	TRY(check_writable(s, a, call->id, "setval"));
	TRY(gw_session_use_sequence(s, a, call->id));
	TRY(definition(s, a, call->id, CL_UPDATE, &o));
	q = &o->u.sequence;
	if (call->value < q->min || call->value > q->max)
		return ERR(a, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "setval: value %lld is out of bounds for sequence "
		    "\"%.*s\" (%lld..%lld)",
		    (long long)call->value, STR_FMT(q->name), (long long)q->min,
		    (long long)q->max);
	TRY(gw_sequence_own_set(a, s->overlay, q, to, &own));
	if (!own)
		TRY(gw_sequence_set(s->stmt, a, q->id, to));
	st = state_of(s, call->id);
	if (call->is_called) {
		st->last = call->value;
		st->valid = true;
	}
	note_restart(st);
	return NULL;
}

static void
reserve(struct gw_session *s, const struct ex_sequence *call)
{
	struct seq_state *st = state_of(s, call->id);

	drop_ahead(s, st);
	st->stmt = s->statements_run;
	st->prefetched.increment = 0;
	st->reserved = (uint64_t)call->value;
}

/* Returns the sequence if the next nextval would do nothing but ask its leader,
 * and otherwise NULL. Does not yield. */
static const struct cl_sequence *
prefetchable(
    struct gw_session *s, struct arena *a, const struct ex_sequence *call)
{
	const struct cl_object *o = find_by_oid(s, call->id);
	const struct seq_state *st = state_of(s, call->id);
	struct gw_seq_value value;
	bool own;

	if (!o || o->kind != CL_SEQUENCE || cl_id_is_temp(o->id) ||
	    s->ops.guesses || s->w->conf->no_shortcuts ||
	    st->last != st->cached || gw_assumption_has_drawn(s) ||
	    !gw_has_level(s->stmt, CL_FEATURE_PREDICTED_KEYS) ||
	    cl_find(gw_catalog_now(s->w->catalog), CL_HOLD, o->id) ||
	    gw_gates_stop(s->relations, call->id, GW_TO_WRITE) ||
	    check_writable(s, a, call->id, "nextval") ||
	    may_use(s, a, o, call->is_called ? 0 : CL_USAGE | CL_UPDATE) ||
	    gw_sequence_own_get(a, s->overlay, &o->u.sequence, &value, &own) ||
	    own)
		return NULL;
	return &o->u.sequence;
}

static void
predict(struct gw_session *s, struct arena *a, struct ex_sequence *call)
{
	const struct cl_sequence *q = prefetchable(s, a, call);
	struct seq_state *st = state_of(s, call->id);

	call->id = q ? call->id : 0;
	call->is_called =
	    q &&
	    (call->value || gw_forecast_next(s->w, q->id, &st->predicted)) &&
	    gw_sequence_advance(
		q, st->predicted, (uint64_t)call->value, &call->value);
}

/* The caller holds predicted keys, which a transaction that has altered the
 * sequence may need. So only nextval waits for that transaction. */
static struct err *
prefetch(struct gw_session *s, struct arena *a, struct ex_sequence *call)
{
	const struct cl_sequence *q = prefetchable(s, a, call);
	struct seq_state *st = state_of(s, call->id);
	uint64_t want, span;
	struct gw_draw d;
	struct err *e;

	call->is_called = false;
	if (!q)
		return NULL;
	want = wanted(s, st, q);
	span = (want - 1) * (uint64_t)q->increment;
	TRY(gw_session_use_sequence(s, a, call->id));
	e = gw_sequence_draw(s->stmt, a, st->id, want, &d);
	if (e)
		return err_is(e, ERRCODE_LOCK_NOT_AVAILABLE) ? NULL : e;
	note_drawn(s, st);
	st->prefetched = d;
	call->value = d.first;
	call->is_called = (uint64_t)d.last - (uint64_t)d.first == span;
	return NULL;
}

/* One that the statement was planned with may have another in its place by now,
 * as after TRUNCATE ... RESTART IDENTITY. */
static struct err *
may_be_replaced(struct gw_session *s, uint32_t oid, struct err *e)
{
	if (e && err_is(e, ERRCODE_UNDEFINED_TABLE) &&
	    cl_relation_by_oid(s->stmt->catalog, oid))
		s->stmt->stale = true;
	return e;
}

struct err *
gw_session_sequence(void *arg, struct arena *a, struct ex_sequence *call)
{
	struct gw_session *s = gw_session_of(arg);

	if (!s->stmt)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "sequences cannot be used in this context");
	switch (call->op) {
	case EX_NEXTVAL:
		return may_be_replaced(s, call->id, nextval(s, a, call));
	case EX_CURRVAL:
		return currval(s, a, call);
	case EX_LASTVAL:
		return lastval(s, a, call);
	case EX_SETVAL:
		return setval(s, a, call);
	case EX_PREDICT:
		predict(s, a, call);
		return NULL;
	case EX_PREFETCH:
		return may_be_replaced(s, call->id, prefetch(s, a, call));
	case EX_RESERVE:
		TRY(gw_confirm_assumed(&s->ops, a));
		reserve(s, call);
		return NULL;
	}
	UNREACHABLE();
}
