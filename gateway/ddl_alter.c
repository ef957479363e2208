/* ALTER TABLE: the frame of its sub-commands. */
#include "gateway/ddl_alter.h"
#include "gateway/ddl_int.h"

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
	unsigned steps; /* of the change that is under way */
	bool late;      /* whose turn it is to wait, or to undo */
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
	o = *old;
	x.table = &o.u.table;
	ch->nothing = true;
	for (unsigned step = DROP; step <= END; step <<= 1)
		if (st->steps & step)
			TRY(take_step(&x, step));
	if (x.changed)
		cl_ddl_replace(ch->ddl, &o);
	ch->nothing = x.trial || (ch->nothing && !x.changed);
	return NULL;
}

static struct err *
run_phase(
    struct gw_stmt *s, struct arena *a, struct statement *st, unsigned steps)
{
	bool any = steps & END;

	st->steps = steps;
	for (uint32_t i = 0; i < st->n; i++)
		any |= action_of(st->list[i].op, steps) != NULL;
	return any ? gw_change_run(s, a, decide, st) : NULL;
}

static bool
takes_time(const struct statement *st)
{
	for (uint32_t i = 0; i < st->n; i++)
		if (st->list[i].op->begin || st->list[i].op->wait)
			return true;
	return false;
}

static struct err *
wait_all(struct gw_stmt *s, struct arena *a, const struct statement *st)
{
	for (uint32_t i = 0; i < st->n; i++)
		if (st->list[i].op->wait && st->list[i].op->late == st->late)
			TRY(st->list[i].op->wait(s, a, st->list[i].arg));
	return NULL;
}

/* Who was cancelled can take nothing back: the error says what stays. */
static void
undo_all(struct gw_stmt *s, struct arena *a, const struct statement *st)
{
	for (uint32_t i = 0; i < st->n; i++)
		if (st->list[i].op->undo && st->list[i].op->late == st->late)
			(void)!st->list[i].op->undo(s, a, st->list[i].arg);
}

/* The late ones, and then the change. They rest on the others, and are taken
 * back before these. */
static struct err *
finish(struct gw_stmt *s, struct arena *a, struct statement st)
{
	struct err *e;

	st.late = true;
	TRY(run_phase(s, a, &st, BEGIN_LATE));
	e = wait_all(s, a, &st);
	if (!e)
		e = run_phase(s, a, &st, DROP | END);
	if (e)
		undo_all(s, a, &st);
	return e;
}

struct err *
gw_ddl_alter_table(struct gw_stmt *s, struct arena *a, uint32_t table,
    const struct gw_alteration *list, uint32_t n)
{
	struct statement st = {.table = table, .list = list, .n = n};
	struct err *e;

	if (takes_time(&st)) {
		TRY(run_phase(s, a, &st, TRIAL));
		TRY(run_phase(s, a, &st, BEGIN));
		/* The rows that are looked at next are those of everybody. */
		TRY(gw_stmt_settle(s, a));
	}
	e = wait_all(s, a, &st);
	if (!e)
		e = finish(s, a, st);
	if (e)
		undo_all(s, a, &st);
	else
		gw_place_wait(s, table);
	return e;
}
