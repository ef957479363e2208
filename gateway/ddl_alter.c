/* ALTER TABLE: the frame of its sub-commands. */
#include "gateway/ddl_int.h"

/* LOOK: what needs no begin is tried, so that nothing is begun in vain. */
enum phase { LOOK, BEGIN, CHANGE };

struct statement {
	uint32_t table;
	const struct gw_alteration *list;
	uint32_t n;
	enum phase phase;
	bool late; /* whose turn it is to begin, to wait, or to undo */
};

typedef struct err *step(struct gw_altering *x, void *arg);

static step *
step_of(const struct statement *st, const struct gw_alter_op *op)
{
	switch (st->phase) {
	case LOOK:
		return op->begin ? op->look : op->change;
	case BEGIN:
		return op->late == st->late ? op->begin : NULL;
	case CHANGE:
		return op->change;
	}
	UNREACHABLE();
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	const struct statement *st = arg;
	const struct cl_object *old = cl_find(ch->catalog, CL_TABLE, st->table);
	struct gw_altering x = {.ch = ch, .n = st->n};
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	o = *old;
	x.table = &o.u.table;
	ch->nothing = true;
	for (int pass = 0; pass < 2; pass++)
		for (uint32_t i = 0; i < st->n; i++) {
			const struct gw_alter_op *op = st->list[i].op;

			if (op->first == (pass == 0) && step_of(st, op))
				TRY(step_of(st, op)(&x, st->list[i].arg));
		}
	if (st->phase == LOOK) {
		ch->nothing = true;
		return NULL;
	}
	if (x.changed) {
		cl_ddl_replace(ch->ddl, &o);
		ch->nothing = false;
	}
	return NULL;
}

static struct err *
run_phase(
    struct gw_stmt *s, struct arena *a, struct statement *st, enum phase phase)
{
	bool any = false;

	st->phase = phase;
	for (uint32_t i = 0; i < st->n; i++)
		any |= step_of(st, st->list[i].op) != NULL;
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
	TRY(run_phase(s, a, &st, BEGIN));
	e = wait_all(s, a, &st);
	if (!e)
		e = run_phase(s, a, &st, CHANGE);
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
		TRY(run_phase(s, a, &st, LOOK));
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
