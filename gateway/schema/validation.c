#include "gateway/schema/validation.h"

#include "cluster/key.h"
#include "cluster/oid.h"
#include "expr/func.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/pending_adopt.h"
#include "gateway/worker/view.h"
#include "sql/bind/system.h"

#define STATE_FORMAT 1u

struct gw_validation {
	struct sql_position position;
	struct arena *arena;
	struct gw_task *task;
	struct gw_stored *stored;
	/* The position holds only while these stay the same. */
	uint32_t table, version, identity;
	struct buf state;
};

static struct err *
passed(struct sql_position *p, struct arena *a, struct str key, uint32_t rows)
{
	struct gw_validation *v = CONTAINER(p, struct gw_validation, position);

	v->task->info.rows += rows;
	if (!gw_stored_is_due(v->stored))
		return NULL;
	TRY(gw_pending_check(v->task->stmt->pending, a));
	v->state.len = 0;
	buf_u8(&v->state, STATE_FORMAT);
	buf_le32(&v->state, v->table);
	buf_le32(&v->state, v->version);
	buf_le32(&v->state, v->identity);
	buf_le64(&v->state, v->task->info.rows);
	buf_lenstr(&v->state, key);
	v->stored->record.state = buf_view(&v->state);
	return gw_stored_checkpoint(v->stored, a);
}

static struct err *
take_over(struct gw_validation *v, struct arena *a)
{
	struct cur c = cur_of(v->stored->record.state);
	bool adopted = true;
	uint32_t table;

	c.bad |= cur_u8(&c) != STATE_FORMAT;
	table = cur_le32(&c);
	v->version = cur_le32(&c);
	v->identity = cur_le32(&c);
	v->task->info.rows = cur_le64(&c);
	v->position.start = cl_key_after(a, cur_lenstr(&c));
	TRY(gw_stored_claim(v->stored, a));
	if (!cur_done(&c))
		return gw_stored_malformed(a);
	if (v->stored->record.txn)
		TRY(gw_pending_adopt(v->stored, a, &adopted));
	return adopted && table == v->table
		   ? NULL
		   : ERR(a, ERRCODE_UNDEFINED_OBJECT,
			 "the constraint no longer exists");
}

struct err *
gw_validation_begin(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct gw_validation *v = s->ops->validation =
	    NEW(a, struct gw_validation);

	*v = (struct gw_validation){
	    .position.passed = passed, .arena = a, .table = t->id};
	buf_init(&v->state, a);
	if (!s->ops->resumed_task)
		return NULL;
	/* The session restarts a statement after a schema change. The first
	 * attempt has ended the task, or left it to the next successor. */
	if (!s->ops->resumed_term)
		return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		    "the table has changed during the job");
	v->task = gw_task_begin(s, a, CL_TASK_VALIDATION);
	TRY(gw_stored_new(v->task, a, &v->stored));
	return take_over(v, a);
}

static struct str
statement_for(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct str name)
{
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, STR("ALTER TABLE "));
	ex_quote_ident(&b, sql_schema_name(c, t->schema), true);
	buf_u8(&b, '.');
	ex_quote_ident(&b, t->name, true);
	buf_str(&b, STR(" VALIDATE CONSTRAINT "));
	ex_quote_ident(&b, name, true);
	return buf_view(&b);
}

struct sql_position *
gw_validation_scan(struct gw_stmt *s, const struct cl_catalog *c,
    struct str name, uint32_t identity)
{
	struct gw_validation *v = s->ops->validation;
	const struct cl_table *t = v ? cl_catalog_table(c, v->table) : NULL;
	struct cl_stored_task *record;

	if (!t || gw_pending_in_block(s))
		return NULL;
	if (!v->task) {
		v->task = gw_task_begin(s, v->arena, CL_TASK_VALIDATION);
		(void)gw_stored_new(v->task, v->arena, &v->stored);
	}
	if (v->version != t->version || v->identity != identity) {
		v->position.start = STR_NONE;
		v->task->info.rows = 0;
	}
	v->version = t->version;
	v->identity = identity;
	record = &v->stored->record;
	record->database = v->task->info.database = t->database;
	record->txn = s->view->txn;
	record->sql = statement_for(v->arena, c, t, name);
	v->task->info.relation = cl_table_oid(t);
	v->task->info.detail = arena_str(v->arena, name);
	v->task->info.phase = STR("scanning table");
	return &v->position;
}

/* The session commits afterwards. A gateway that dies in between leaves an
 * ordinary transaction, which others undo. */
struct err *
gw_validation_end(struct gw_stmt *s, struct err *e)
{
	struct gw_validation *v = s->ops->validation;

	s->ops->validation = NULL;
	if (!v || !v->task)
		return e;
	e = gw_stored_end(v->stored, v->arena, e);
	gw_task_end(v->task, e);
	if (v->stored->stored) {
		/* The session would report that nothing was applied. */
		gw_pending_abort(s->pending);
		s->remains = true;
	}
	return e;
}
