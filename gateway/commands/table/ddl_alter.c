/* ALTER TABLE: the frame of its sub-commands. */
#include "gateway/commands/table/ddl_alter.h"

#include "base/fiber.h"
#include "gateway/commands/inherit/inherit.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/pending_read.h"
#include "gateway/schema/placing.h"
#include "gateway/schema/rebind.h"
#include "gateway/worker/worker.h"

/* ---- names of what is added ---- */

/* One that is taken may get free when the statement ends. */
struct str
gw_name_for_now(const struct gw_altering *x, struct str given)
{
	return x->n > 1 && given.len && gw_is_constraint(x->ch, x->table, given)
		   ? STR_NONE
		   : given;
}

void
gw_name_note(
    const struct gw_altering *x, struct gw_added_name *n, struct str name)
{
	n->begun = arena_str(x->ch->arena, name);
	if (x->trial)
		n->wanted = n->begun;
}

/* One that was made up is not insisted on. */
struct str
gw_name_at_last(const struct gw_altering *x, const struct gw_added_name *n,
    struct str given, struct str now)
{
	if (given.len)
		return given;
	return gw_name_taken(x->ch, x->table->schema, n->wanted) ||
		       gw_is_constraint(x->ch, x->table, n->wanted)
		   ? now
		   : n->wanted;
}

/* ---- changes ---- */

/* In the order in which one change takes them. What is dropped goes only with
 * the last change, but a trial has it gone from the start. */
enum step { DROP = 1, BEGIN = 2, BEGIN_LATE = 4, END = 8 };
#define TRIAL (DROP | BEGIN | BEGIN_LATE | END)

struct statement {
	uint32_t table;
	const struct gw_alteration *list;
	uint32_t n;
	struct str name; /* of the table */
	unsigned steps;  /* of the change that is under way */
	unsigned begun;  /* steps whose change was, or may have been, made */
};

typedef struct err *action(struct gw_altering *x, void *arg);

static action *
action_of(const struct gw_alter_op *op, unsigned step)
{
	if (step == (op->first ? DROP : END))
		return op->change;
	return step == (op->late ? BEGIN_LATE : BEGIN) ? op->begin : NULL;
}

static struct err *
take_step(struct gw_altering *x, unsigned step)
{
	for (uint32_t i = 0; i < x->n; i++) {
		action *act = action_of(x->list[i].op, step);

		if (!act)
			continue;
		TRY(act(x, x->list[i].arg));
		gw_change_see(x->ch);
	}
	return NULL;
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct statement *st = arg;
	const struct cl_object *old = cl_find(ch->catalog, CL_TABLE, st->table);
	struct gw_altering x = {.ch = ch,
	    .list = st->list,
	    .n = st->n,
	    .trial = st->steps == TRIAL};
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	TRY(gw_inherit_check_known(ch, &old->u.table));
	o = *old;
	x.table = &o.u.table;
	st->name = arena_str(ch->arena, x.table->name);
	ch->nothing = ch->online = true;
	for (unsigned step = DROP; step <= END; step <<= 1)
		if (st->steps & step)
			TRY(take_step(&x, step));
	if (x.changed)
		cl_ddl_replace(ch->ddl, &o);
	ch->nothing = x.trial || (ch->nothing && !x.changed);
	ch->held = gw_pending_excludes_writers(ch->stmt, st->table);
	return ch->nothing && !x.trial ? gw_rebind_unchanged(ch, st->table)
				       : NULL;
}

static bool
is_unknown(const struct err *e)
{
	return e && err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN);
}

/* ---- statements that take time ---- */

/* Time runs out between changes: in the middle of one, nobody would know what
 * there is to take back. */
static struct err *
change(struct gw_stmt *s, struct arena *a, struct statement *st, unsigned steps)
{
	uint64_t end = s->end_us;
	struct err *e;

	TRY(gw_stmt_check(s, a));
	st->steps = steps;
	gw_stmt_end_by(s, end > gw_change_grace(s) ? end : gw_change_grace(s));
	e = gw_change_run(s, a, decide, st);
	gw_stmt_end_by(s, end);
	return e;
}

static struct err *
begin_all(
    struct gw_stmt *s, struct arena *a, struct statement *st, unsigned step)
{
	struct err *e;
	bool any = false;

	for (uint32_t i = 0; i < st->n; i++)
		any |= action_of(st->list[i].op, step) != NULL;
	e = any ? change(s, a, st, step) : NULL;
	if (!e || is_unknown(e))
		st->begun |= step;
	return e;
}

static struct err *
wait_all(
    struct gw_stmt *s, struct arena *a, const struct statement *st, bool late)
{
	for (uint32_t i = 0; i < st->n; i++)
		if (st->list[i].op->wait && st->list[i].op->late == late)
			TRY(st->list[i].op->wait(s, a, st->list[i].arg));
	return NULL;
}

static struct err *
carry_out(struct gw_stmt *s, struct arena *a, struct statement *st)
{
	TRY(change(s, a, st, TRIAL));
	if (gw_pending_possible(s) && !cl_id_is_temp(st->table))
		TRY(gw_pending_begin(s, a));
	TRY(begin_all(s, a, st, BEGIN));
	/* The rows that are looked at next are those of everybody. */
	if (!cl_id_is_temp(st->table))
		TRY(gw_stmt_settle(s, a));
	TRY(wait_all(s, a, st, false));
	TRY(begin_all(s, a, st, BEGIN_LATE));
	TRY(wait_all(s, a, st, true));
	return change(s, a, st, DROP | END);
}

/* ---- taking back ---- */

struct undoing {
	struct gw_stmt stmt;
	struct arena *arena;
	const struct statement *st;
	struct err *cause;
	struct buf stays, drops; /* for its DETAIL and HINT */
};

/* Nothing is touched when the outcome is unknown: the statement may be
 * complete, or the ids that it meant to take may be those of others. An undo is
 * proposed also when it finds nothing to do, which an old snapshot may say. */
static void
undo_step(struct undoing *u, unsigned step)
{
	for (uint32_t i = 0; u->st->begun & step && i < u->st->n; i++) {
		const struct gw_alteration *one = &u->st->list[i];
		struct err *e = u->cause;
		struct str name;

		if (!action_of(one->op, step))
			continue;
		if (!is_unknown(e))
			e = gw_change_run(
			    &u->stmt, u->arena, one->op->undo, one->arg);
		if (!e)
			continue;
		name = one->op->begun(one->arg);
		buf_printf(&u->stays,
		    "%sConstraint \"%.*s\" was partly added and may be in "
		    "force: %s.",
		    u->stays.len ? "\n" : "", STR_FMT(name), e->message);
		buf_printf(&u->drops, "%sDROP CONSTRAINT IF EXISTS %.*s",
		    u->drops.len ? ", " : "", STR_FMT(name));
	}
}

/* It has time of its own, and only another cancel ends it. The late ones rest
 * on the others, and go before these. */
static struct err *
undo_all(struct gw_stmt *s, struct arena *a, const struct statement *st,
    struct err *e)
{
	struct undoing u = {.stmt = *s, .arena = a, .st = st, .cause = e};
	bool cancelled = fiber_cancelled(fiber_self());

	buf_init(&u.stays, a);
	buf_init(&u.drops, a);
	buf_str(&u.stays, str_c(e->detail));
	u.stmt.cancel = NULL;
	u.stmt.settle = NULL;
	gw_stmt_end_by(&u.stmt, cancelled || s->end_us < gw_change_grace(s)
				    ? gw_change_grace(s)
				    : s->end_us);
	fiber_uncancel(fiber_self());
	undo_step(&u, BEGIN_LATE);
	undo_step(&u, BEGIN);
	if (cancelled)
		fiber_cancel(fiber_self());
	if (!u.drops.len)
		return e;
	s->remains = true;
	return err_hint(err_detail(e, "%s", buf_cstr(&u.stays)),
	    "ALTER TABLE %.*s %s removes what was begun.", STR_FMT(st->name),
	    buf_cstr(&u.drops));
}

/* ---- the statement ---- */

static bool
takes_time(const struct statement *st)
{
	for (uint32_t i = 0; i < st->n; i++)
		if (st->list[i].op->begin || st->list[i].op->wait)
			return true;
	return false;
}

static void
warn_of_zones(struct gw_stmt *s, struct arena *a, uint32_t table)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	const struct cl_table *t = cl_catalog_table(c, table);
	struct gw_placing how;

	if (!t)
		return;
	how = gw_placing_of_table(a, c, t);
	gw_placing_warn(s, a, arena_str(a, t->name), &how);
}

struct err *
gw_ddl_alter_table(struct gw_stmt *s, struct arena *a, uint32_t table,
    const struct gw_alteration *list, uint32_t n)
{
	struct statement st = {
	    .table = table, .list = list, .n = n, .steps = DROP | END};
	struct err *e = takes_time(&st) ? carry_out(s, a, &st)
					: gw_change_run(s, a, decide, &st);

	if (e)
		return gw_pending_active(s) ? e : undo_all(s, a, &st, e);
	gw_place_wait(s, table);
	for (uint32_t i = 0; i < n; i++)
		if (list[i].op == &gw_alter_place)
			warn_of_zones(s, a, table);
	return NULL;
}
