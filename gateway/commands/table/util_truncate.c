/* TRUNCATE is a change of the catalog (ddl_truncate.c).  In a block below
 * CL_FEATURE_TRANSACTIONAL_DDL, which could not roll that back, it deletes the
 * rows.  A block restarts sequences in its write set, so that other sessions
 * wait for them. */
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/commands/table/table.h"
#include "gateway/replication/output.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/sequence/sequence.h"
#include "gateway/session/nested.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/temp.h"
#include "sql/trigger/fire.h"

static struct err *
restart_sequences(
    struct gw_session *s, struct gw_portal *p, const struct cl_table *t)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(p->env.catalog, CL_LINK_SEQUENCES, t->id, &at))) {
		const struct cl_sequence *q = &o->u.sequence;

		gw_session_sequence_forget(s, q->id);
		if (cl_id_is_temp(q->id))
			gw_temp_save_value(gw_txn_info(s).temp, q);
		TRY(gw_sequence_own_begin(&p->stmt, p->arena,
		    gw_txn_info(s).overlay, q,
		    (struct gw_seq_value){q->start, false}));
	}
	return NULL;
}

/* The write set is what bounds it. */
static struct err *
delete_rows(struct gw_session *s, struct gw_portal *p, const struct cl_table *t)
{
	struct arena *a = arena_new(p->arena, "truncate");
	struct err *e =
	    sql_delete_all(a, &p->env, t, gw_txn_source(s, p, true));

	if (e)
		e = err_copy(p->arena, e);
	arena_free(a);
	if (!e || !err_is(e, ERRCODE_PROGRAM_LIMIT_EXCEEDED))
		return e;
	return err_hint(
	    e, "TRUNCATE outside of a transaction block has no such limit.");
}

static bool
all_temporary(const struct gw_truncated *list)
{
	for (uint32_t i = 0; i < list->n; i++)
		if (!cl_id_is_temp(list->tables[i]->id))
			return false;
	return true;
}

/* Writes that were accepted before must commit below this transaction, or a
 * consumer would apply them after it. */
static struct err *
record(
    struct gw_session *s, struct gw_portal *p, const struct gw_truncated *list)
{
	const struct sql_truncate *st = &p->st->stmt->u.truncate;
	struct gw_overlay *o = gw_txn_info(s).overlay;
	uint32_t *ids = NEW_N(p->arena, uint32_t, list->n), n = 0;
	struct gw_capturing x;
	struct buf oids;

	if (!cl_journal_is_on(
		gw_catalog_now(p->stmt.worker->catalog), p->env.database)) {
		gw_capture_miss(o, p->env.database);
		return NULL;
	}
	buf_init(&oids, p->arena);
	for (uint32_t i = 0; i < list->n; i++)
		if (cl_is_publishable(p->env.catalog, list->tables[i])) {
			buf_be32(&oids, cl_table_oid(list->tables[i]));
			ids[n++] = list->tables[i]->id;
		}
	if (!n)
		return NULL;
	TRY(gw_await_writes_of(&p->stmt, p->arena, ids, n));
	x = gw_capture_begin(&p->stmt, p->arena, o, p->env.database);
	gw_capture_add(
	    &x, &(struct cl_journal_entry){.kind = CL_JOURNAL_TRUNCATE,
		    .flags = (st->cascade ? GW_TRUNCATE_CASCADE : 0) |
			     (st->restart ? GW_TRUNCATE_RESTART : 0),
		    .oids = buf_view(&oids)});
	return gw_capture_end(&x, 0);
}

static struct err *
truncate_in_block(struct gw_session *s, struct gw_portal *p,
    struct gw_truncate t, const struct gw_truncated list)
{
	const struct sql_truncate *st = &p->st->stmt->u.truncate;
	bool deletes = !gw_pending_possible(&p->stmt);

	/* ROLLBACK undoes changes of temporary definitions. */
	if (all_temporary(&list))
		return gw_ddl_truncate(&p->stmt, p->arena, &t);
	t.restart = false;
	if (!deletes) {
		TRY(gw_txn_schema_begin(s, p));
		TRY(gw_ddl_truncate(&p->stmt, p->arena, &t));
		TRY(record(s, p, &list));
	}
	for (uint32_t i = 0; i < list.n; i++) {
		if (deletes)
			TRY(delete_rows(s, p, list.tables[i]));
		if (st->restart)
			TRY(restart_sequences(s, p, list.tables[i]));
	}
	return NULL;
}

static struct err *
fire(struct gw_portal *p, const struct gw_truncated *list, bool before)
{
	for (uint32_t i = 0; i < list->n; i++)
		TRY(sql_fire_truncate(
		    p->arena, &p->env, list->tables[i], before));
	return NULL;
}

/* An error is left for the statement itself to report. */
static bool
fires_triggers(struct gw_portal *p, struct gw_truncate t)
{
	struct gw_truncated list;

	t.told = true;
	if (gw_truncate_list(&p->stmt, p->arena, p->env.catalog, &t, &list))
		return false;
	for (uint32_t i = 0; i < list.n; i++)
		if (sql_triggers_run_sql(
			p->arena, &p->env, list.tables[i], CL_TRIGGER_TRUNCATE))
			return true;
	return false;
}

struct err *
gw_util_truncate(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_truncate *st = &p->st->stmt->u.truncate;
	struct gw_truncate t = {.tables = &st->tables,
	    .only = st->only,
	    .env = &p->env,
	    .cascade = st->cascade,
	    .restart = st->restart};
	struct gw_truncated list;

	/* Only a block has a record in the journal. */
	if (fires_triggers(p, t) ||
	    cl_journal_is_on(
		gw_catalog_now(p->stmt.worker->catalog), p->env.database))
		TRY(gw_nested_enter(s, p->arena));
	if (!gw_txn_info(s).in_block)
		return gw_ddl_truncate(&p->stmt, p->arena, &t);
	TRY(gw_truncate_list(&p->stmt, p->arena, p->env.catalog, &t, &list));
	t.told = true;
	TRY(fire(p, &list, true));
	TRY(truncate_in_block(s, p, t, list));
	return fire(p, &list, false);
}
