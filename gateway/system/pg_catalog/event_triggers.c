/* pg_event_trigger, and the functions that event triggers call. */
#include "cluster/catalog_link.h"
#include "gateway/routine/event.h"
#include "gateway/session/nested.h"
#include "gateway/system/objects.h"

#define PROTOCOL_VIOLATED "39P03"

static struct err *
fill_triggers(struct gw_fill *f)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(f->catalog, CL_LINK_EVENT_TRIGGERS,
		    f->env->database, &at))) {
		const struct cl_event_trigger *t = &o->u.event_trigger;

		if (o->unnamed)
			continue;
		gw_set_int(f, "oid", o->id);
		gw_set_str(f, "evtname", t->name);
		gw_set_text(f, "evtevent", cl_event_names[t->event]);
		gw_set_int(f, "evtowner", t->owner);
		gw_set_int(f, "evtfoid", t->routine);
		gw_set_char(f, "evtenabled", (char)t->enabled);
		if (t->n_tags)
			gw_set_strs(f, "evttags", t->tags, t->n_tags);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(3466, "pg_event_trigger", 10039, 10038), .fill = fill_triggers,
	.rows = 5,
	.columns = "oid oid!, evtname name!, evtevent name!, evtowner oid!, "
		   "evtfoid oid!, evtenabled char!, evttags text[]"},
};
GW_RELATIONS(event_triggers);

/* Finds the event of the innermost event trigger. CL_EVENTS accepts any. */
static struct err *
current_event(const struct ex_ctx *ctx, const char *function,
    enum cl_event wanted, struct gw_ddl_event *out)
{
	const struct gw_activation *act;
	struct gw_caller call;

	*out = (struct gw_ddl_event){0};
	TRY(gw_caller_of(ctx, &call));
	act = gw_nested_routine(call.session);
	while (act && !act->event)
		act = act->outer;
	if (!act || (wanted != CL_EVENTS && act->event->event != wanted))
		return ERR(ctx->arena, PROTOCOL_VIOLATED,
		    "pg_event_trigger_%s() can only be called in %s%s event "
		    "trigger function",
		    function, wanted == CL_EVENTS ? "an" : "a ",
		    wanted == CL_EVENTS ? "" : cl_event_names[wanted]);
	*out = *act->event;
	return NULL;
}

/* A cursor may outlive the command. */
static struct gw_row_list *
copy_rows(const struct ex_ctx *ctx, const struct gw_row_list *rows)
{
	struct gw_row_list *copy =
	    gw_row_list_new(ctx->arena, ctx->call->u.func->columns.n);
	struct val *row = NEW_N(ctx->arena, struct val, copy->width);

	for (size_t i = 0; rows && i < rows->n; i += copy->width) {
		for (uint32_t k = 0; k < copy->width; k++)
			row[k] = val_copy(ctx->arena, rows->values[i + k]);
		gw_row_list_add(ctx->arena, copy, row);
	}
	return copy;
}

SET_OPEN(ddl_commands)
{
	struct gw_ddl_event event;

	UNUSED(args);
	UNUSED(n);
	TRY(current_event(ctx, "ddl_commands", CL_EVENTS, &event));
	*state = copy_rows(ctx, event.commands);
	return NULL;
}

SET_OPEN(dropped_objects)
{
	struct gw_ddl_event event;

	UNUSED(args);
	UNUSED(n);
	TRY(current_event(ctx, "dropped_objects", CL_SQL_DROP, &event));
	*state = copy_rows(ctx, event.dropped);
	return NULL;
}

BODY(rewrite_oid)
{
	struct gw_ddl_event event;

	UNUSED(args);
	UNUSED(n);
	TRY(current_event(ctx, "table_rewrite_oid", CL_TABLE_REWRITE, &event));
	ex_set_int(out, event.table);
	return NULL;
}

BODY(rewrite_reason)
{
	struct gw_ddl_event event;

	UNUSED(args);
	UNUSED(n);
	TRY(current_event(
	    ctx, "table_rewrite_reason", CL_TABLE_REWRITE, &event));
	ex_set_int(out, event.reasons);
	return NULL;
}

static const struct ex_func funcs[] = {
    {GW_SET_FUNCTION(
	 4568, "pg_event_trigger_ddl_commands", ddl_commands, EX_RECORD),
	FN_COLUMNS({"classid", EX_OID, -1}, {"objid", EX_OID, -1},
	    {"objsubid", EX_INT4, -1}, {"command_tag", EX_TEXT, -1},
	    {"object_type", EX_TEXT, -1}, {"schema_name", EX_TEXT, -1},
	    {"object_identity", EX_TEXT, -1}, {"in_extension", EX_BOOL, -1},
	    {"command", GW_DDL_COMMAND_TYPE, -1})},
    {GW_SET_FUNCTION(
	 3566, "pg_event_trigger_dropped_objects", dropped_objects, EX_RECORD),
	FN_COLUMNS({"classid", EX_OID, -1}, {"objid", EX_OID, -1},
	    {"objsubid", EX_INT4, -1}, {"original", EX_BOOL, -1},
	    {"normal", EX_BOOL, -1}, {"is_temporary", EX_BOOL, -1},
	    {"object_type", EX_TEXT, -1}, {"schema_name", EX_TEXT, -1},
	    {"object_name", EX_TEXT, -1}, {"object_identity", EX_TEXT, -1},
	    {"address_names", EX_TEXT_ARRAY, -1},
	    {"address_args", EX_TEXT_ARRAY, -1})},
    FN_STABLE(4566, "pg_event_trigger_table_rewrite_oid", rewrite_oid, EX_OID),
    FN_STABLE(
	4567, "pg_event_trigger_table_rewrite_reason", rewrite_reason, EX_INT4),
};
GW_FUNCTIONS(event_triggers);
