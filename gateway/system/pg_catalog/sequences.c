/* The views of sequences, and the functions that read their state. */
#include "cluster/oid.h"
#include "gateway/sequence/sequence.h"
#include "gateway/session/context.h"
#include "gateway/system/information_schema/standard.h"
#include "gateway/system/information_schema/standard_types.h"
#include "gateway/worker/access.h"

/* The state as the session's transaction sees it. */
static struct err *
read_state(struct gw_session *s, struct arena *a, const struct cl_sequence *q,
    struct gw_seq_value *out)
{
	bool own;

	TRY(gw_sequence_own_get(a, gw_txn_info(s).overlay, q, out, &own));
	return own ? NULL : gw_sequence_get(gw_session_stmt(s), a, q->id, out);
}

/* ---- functions ---- */

static struct err *
state_of(const struct ex_ctx *ctx, struct val oid, uint32_t privileges,
    struct gw_seq_value *out)
{
	struct gw_caller call;
	struct gw_class c;

	TRY(gw_caller_of(ctx, &call));
	c = gw_class_of(ctx->arena, &call.env, (uint32_t)oid.u.i);
	if (!c.kind)
		return ERR(ctx->arena, ERRCODE_UNDEFINED_TABLE,
		    "could not open relation with OID %u", (uint32_t)oid.u.i);
	if (c.kind != 'S')
		return ERR(ctx->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%.*s\" is not a sequence", STR_FMT(c.name));
	TRY(cl_require(ctx->arena, call.catalog, call.env.role, CL_SEQUENCE,
	    c.object->id, privileges));
	return read_state(call.session, ctx->arena, &c.object->u.sequence, out);
}

BODY(last_value)
{
	struct gw_seq_value v = {0};

	UNUSED(n);
	TRY(state_of(ctx, args[0], CL_SELECT | CL_USAGE, &v));
	if (v.called)
		ex_set_int(out, v.last);
	return NULL;
}

/* The row of a sequence that is read as a table (sql/bind/view.c). */
SET_OPEN(sequence_state)
{
	struct gw_seq_value v = {0};

	UNUSED(n);
	TRY(state_of(ctx, args[0], CL_SELECT, &v));
	*state = gw_row_list_new(ctx->arena, 3);
	gw_row_list_add(ctx->arena, *state,
	    (struct val[]){val_int(EX_INT8, v.last), val_int(EX_INT8, 0),
		val_bool(v.called)});
	return NULL;
}

/* The row has NULLs for anything but a sequence that the role may read. */
SET_OPEN(sequence_data)
{
	struct gw_seq_value v = {0};
	struct err *e = state_of(ctx, args[0], CL_SELECT, &v);
	struct val row[] = {val_int(EX_INT8, v.last), val_bool(v.called)};

	UNUSED(n);
	if (e && strncmp(e->sqlstate, "42", 2) != 0)
		return e;
	row[0].null = row[1].null = e != NULL;
	*state = gw_row_list_new(ctx->arena, 2);
	gw_row_list_add(ctx->arena, *state, row);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_VOLATILE(
	4032, "pg_sequence_last_value", last_value, EX_INT8, EX_REGCLASS),
    {GW_SET_FUNCTION(
	 1471000, "skaidb.sequence_state", sequence_state, EX_RECORD, EX_OID),
	FN_COLUMNS({"last_value", EX_INT8, -1}, {"log_cnt", EX_INT8, -1},
	    {"is_called", EX_BOOL, -1})},
    {GW_SET_FUNCTION(
	 6427, "pg_get_sequence_data", sequence_data, EX_RECORD, EX_REGCLASS),
	FN_COLUMNS({"last_value", EX_INT8, -1}, {"is_called", EX_BOOL, -1})},
};
GW_FUNCTIONS(sequences);

/* ---- views ---- */

static struct err *
emit_pg_sequence(struct gw_fill *f, const struct gw_class *c)
{
	const struct cl_sequence *q = &c->object->u.sequence;
	/* The value, and the privilege to read it, are those of the present. */
	const struct cl_catalog *present = gw_session_stmt(f->session)->catalog;
	const struct cl_object *now =
	    cl_relation_by_oid(present, cl_object_oid(c->object));
	struct gw_seq_value v = {0};

	if (now && gw_wants(f, "last_value") &&
	    cl_may(present, f->env->role, CL_SEQUENCE, now->id,
		CL_SELECT | CL_USAGE))
		TRY(read_state(f->session, f->scratch, &now->u.sequence, &v));
	gw_set_str(f, "schemaname", sql_schema_name(f->catalog, c->schema));
	gw_set_str(f, "sequencename", c->name);
	gw_set_str(f, "sequenceowner", gw_role_name(f->catalog, c->owner));
	gw_set_int(f, "data_type", q->type);
	gw_set_int(f, "start_value", q->start);
	gw_set_int(f, "min_value", q->min);
	gw_set_int(f, "max_value", q->max);
	gw_set_int(f, "increment_by", q->increment);
	gw_set_bool(f, "cycle", q->cycle);
	gw_set_int(f, "cache_size", q->cache);
	if (v.called)
		gw_set_int(f, "last_value", v.last);
	return gw_emit(f);
}

static struct err *
fill_pg_sequences(struct gw_fill *f)
{
	return gw_each_relation(f, "S", "sequencename", emit_pg_sequence);
}

static struct err *
emit_sequence(struct gw_fill *f, const struct gw_class *c)
{
	const struct cl_sequence *q = &c->object->u.sequence;

	if (q->identity)
		return NULL;
	GW_SET_NAME(f, "sequence", c->schema, c->name);
	gw_set_text(f, "data_type", ex_type_format(f->scratch, q->type, -1));
	gw_set_int(f, "numeric_precision",
	    gw_type_facet(GW_NUMERIC_PRECISION, q->type, -1));
	gw_set_int(f, "numeric_precision_radix", 2);
	gw_set_int(f, "numeric_scale", 0);
	gw_set_digits(f, "start_value", q->start);
	gw_set_digits(f, "minimum_value", q->min);
	gw_set_digits(f, "maximum_value", q->max);
	gw_set_digits(f, "increment", q->increment);
	gw_set_yes(f, "cycle_option", q->cycle);
	return gw_emit(f);
}

static struct err *
fill_sequences(struct gw_fill *f)
{
	return gw_each_usable_relation(f, "S", "sequence_name", emit_sequence);
}

static const struct gw_relation relations[] = {
    {.oid = 12048,
	.name = "pg_sequences",
	.columns = "schemaname name@, sequencename name*, sequenceowner name, "
		   "data_type regtype, start_value int8, min_value int8, "
		   "max_value int8, increment_by int8, cycle bool, cache_size "
		   "int8, last_value int8",
	.fill = fill_pg_sequences},
    {.oid = 13386,
	.schema = INFORMATION,
	.name = "sequences",
	.columns =
	    "sequence_catalog name, sequence_schema name@, sequence_name "
	    "name*, data_type varchar, numeric_precision int4, "
	    "numeric_precision_radix int4, numeric_scale int4, "
	    "start_value varchar, minimum_value varchar, maximum_value "
	    "varchar, increment varchar, cycle_option varchar",
	.fill = fill_sequences},
};
GW_RELATIONS(sequences);
