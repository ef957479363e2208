/* CREATE and ALTER SEQUENCE. */
#include "base/mutate.h"
#include "cluster/feature.h"
#include "gateway/commands/create.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/membership.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/users.h"
#include "gateway/sequence/sequence.h"
#include "gateway/txn/overlay.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/access.h"
#include "sql/bind/system.h"

/* ---- OWNED BY ---- */

/* The column that is going to own q. */
static struct err *
find_owner(struct gw_portal *p, const struct gw_seq_options *o,
    const struct cl_sequence *q, struct gw_sequence_change *out)
{
	struct arena *a = p->arena;
	const struct cl_object *rel;
	const struct cl_table *t;
	const struct cl_column *c;

	out->table = out->column = 0;
	if (o->owned != GW_OWNED_BY)
		return NULL;
	TRY(sql_find_command_relation(a, &p->env, &o->table, false, &rel));
	if (rel->kind != CL_TABLE)
		return err_detail(
		    ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
			"sequence cannot be owned by relation \"%s\"",
			o->table.name),
		    "This operation is not supported for %s.",
		    gw_kind_plural(rel->kind));
	t = &rel->u.table;
	if (t->owner != q->owner)
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "sequence must have same owner as table it is linked to");
	if (t->schema != q->schema)
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "sequence must be in same schema as table it is linked to");
	c = cl_table_column(t, str_c(o->column));
	if (!c)
		return ERR(a, ERRCODE_UNDEFINED_COLUMN,
		    "column \"%s\" of relation \"%.*s\" does not exist",
		    o->column, STR_FMT(t->name));
	out->table = t->id;
	out->column = c->id;
	return NULL;
}

/* ---- CREATE ---- */

static struct err *
create(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_sequence *cs = &p->st->stmt->u.sequence;
	struct cl_sequence q = {.owner = gw_session_info(s).role,
	    .name = str_c(cs->name.name),
	    .type = EX_INT8};
	struct gw_sequence_def def = {&q, cs->if_exists};
	struct gw_sequence_change owner;
	struct gw_seq_options o;
	bool created = false;

	TRY(gw_creation_schema(p, &cs->name, cs->temporary, &q.schema));
	if (!cs->if_exists ||
	    !cl_find_relation(p->env.catalog, q.schema, q.name)) {
		TRY(gw_seq_options_read(p->arena, &cs->options, false, &o));
		TRY(gw_seq_options_apply(p->arena, &o, true, &q));
		TRY(gw_seq_options_restart(p->arena, &o, &q, &q.first));
		TRY(find_owner(p, &o, &q, &owner));
		q.unlogged = cs->unlogged &&
			     gw_has_level(&p->stmt, CL_FEATURE_OBJECT_DETAILS);
		q.table = owner.table;
		q.column = owner.column;
		TRY(gw_ddl_create_sequence(&p->stmt, p->arena, &def, &created));
	}
	if (created)
		return NULL;
	TRY(gw_membership_may_skip(
	    &p->stmt, p->arena, CL_SEQUENCE, q.schema, q.name));
	gw_util_notice(p, ERRCODE_DUPLICATE_TABLE,
	    "relation \"%s\" already exists, skipping", cs->name.name);
	return NULL;
}

/* ---- ALTER ---- */

/* *out NULL: not there, which was said and is fine. */
static struct err *
find_mine(struct gw_portal *p, const struct sql_name *n, bool if_exists,
    const struct cl_sequence **out)
{
	const struct cl_object *o;

	*out = NULL;
	TRY(gw_util_find(p, n, if_exists, &o));
	if (!o)
		return NULL;
	if (o->kind != CL_SEQUENCE)
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a sequence", n->name);
	*out = &o->u.sequence;
	return gw_must_own(&p->stmt, p->arena, o->u.sequence.owner, "sequence",
	    o->u.sequence.name);
}

/* An identity belongs to its column for good. */
static struct err *
check_identity(struct gw_portal *p, const struct gw_seq_options *o,
    const struct cl_sequence *q)
{
	const struct cl_table *t = cl_catalog_table(p->env.catalog, q->table);

	if (o->owned == GW_OWNED_KEEP || !q->identity || !t)
		return NULL;
	return err_detail(ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			      "cannot change ownership of identity sequence"),
	    "Sequence \"%.*s\" is linked to table \"%.*s\".", STR_FMT(q->name),
	    STR_FMT(t->name));
}

/* Where it stands must lie within the new limits; *restart where it is put. */
static struct err *
check_value(struct gw_portal *p, const struct gw_seq_options *o,
    const struct cl_sequence *old, int64_t *restart)
{
	struct cl_sequence q = *old;
	struct gw_seq_value now = {0, false};

	TRY(gw_seq_options_apply(p->arena, o, false, &q));
	if (!o->restart)
		TRY(gw_sequence_get(&p->stmt, p->arena, old->id, &now));
	*restart = now.last;
	return gw_seq_options_restart(p->arena, o, &q, restart);
}

static bool
only_restart(const struct sql_options *o)
{
	return o->n == 1 && strcmp(o->items[0].name, "restart") == 0;
}

/* Whether the options change which values are drawn. */
static bool
changes_values(const struct gw_seq_options *o)
{
	return o->restart || o->type || o->min_how || o->max_how ||
	       o->has_increment || o->has_cache || o->has_cycle;
}

/* Other sessions draw by the committed definition, so the block takes the value
 * over until it ends. */
static struct err *
alter_in_block(struct gw_session *s, struct gw_portal *p,
    const struct gw_sequence_change *c, const struct cl_sequence *q,
    struct gw_seq_value to)
{
	TRY(gw_ddl_alter_sequence(&p->stmt, p->arena, c));
	if (c->options->restart)
		return gw_sequence_own_begin(
		    &p->stmt, p->arena, gw_txn_info(s).overlay, q, to);
	return changes_values(c->options)
		   ? gw_sequence_own_take(
			 &p->stmt, p->arena, gw_txn_info(s).overlay, q)
		   : NULL;
}

static struct err *
await_draws(struct gw_portal *p, const struct cl_sequence *q, bool restart,
    struct gw_gate **gate)
{
	/* A draw from cached values passes an earlier ALTER of the block. */
	struct gw_overlay *block = gw_txn_info(p->session).overlay;
	struct gw_user_wait w = {.stmt = &p->stmt,
	    .arena = p->arena,
	    .overtakes = block && gw_overlay_table(block, q->id)
			     ? GW_STAKE_TRANSACTION
			     : GW_STAKE_STATEMENT};

	if (gw_pending_awaits_users(&p->stmt)) {
		if (!mutate("sequence_users_ignored"))
			gw_users_add(&w, q->oid ? q->oid : q->id,
			    GW_RULE_ALTERS, GW_WRITERS);
		w.until_us = gw_pending_wait_limit(&p->stmt);
		return gw_users_exclude(&w, gate);
	}
	if (gw_has_level(&p->stmt, CL_FEATURE_SEQUENCE_USERS))
		return gw_sequence_await_users(&p->stmt, p->arena, q, restart);
	return gw_table_await_writers(
	    &p->stmt, p->arena, q->id, gw_pending_writers_us(&p->stmt));
}

static struct err *
alter_behind_gate(struct gw_portal *p, const struct cl_sequence *q,
    const struct sql_options *options, struct gw_gate **gate)
{
	struct gw_session *s = p->session;
	struct gw_sequence_change c = {.id = 0};
	struct gw_seq_options o;
	struct gw_seq_value to = {0, false};

	TRY(gw_seq_options_read(p->arena, options, false, &o));
	if (changes_values(&o))
		TRY(await_draws(p, q, o.restart, gate));
	TRY(check_value(p, &o, q, &to.last));
	TRY(check_identity(p, &o, q));
	TRY(find_owner(p, &o, q, &c));
	c.id = q->id;
	c.options = &o;
	gw_session_sequence_forget(s, c.id);
	if (cl_id_is_temp(q->id))
		gw_temp_save_value(p->stmt.temp, q);
	/* Alone it is part of a block: no definition changes. */
	if (only_restart(options) && gw_txn_info(s).overlay)
		return gw_sequence_own_begin(
		    &p->stmt, p->arena, gw_txn_info(s).overlay, q, to);
	if (gw_pending_in_block(&p->stmt) && !cl_id_is_temp(q->id))
		return alter_in_block(s, p, &c, q, to);
	if (!only_restart(options))
		TRY(gw_ddl_alter_sequence(&p->stmt, p->arena, &c));
	return o.restart ? gw_sequence_set(&p->stmt, p->arena, c.id, to) : NULL;
}

struct err *
gw_sequence_alter(struct gw_portal *p, const struct cl_sequence *q,
    const struct sql_options *options)
{
	struct gw_gate *gate = NULL;
	struct err *e = alter_behind_gate(p, q, options, &gate);

	gw_gate_open(&gate);
	return e;
}

static struct err *
alter(struct gw_portal *p)
{
	const struct sql_sequence *as = &p->st->stmt->u.sequence;
	const struct cl_sequence *q;

	TRY(find_mine(p, &as->name, as->if_exists, &q));
	return q ? gw_sequence_alter(p, q, &as->options) : NULL;
}

struct err *
gw_util_sequence(struct gw_session *s, struct gw_portal *p)
{
	return p->st->stmt->kind == SQL_STMT_CREATE_SEQUENCE ? create(s, p)
							     : alter(p);
}
