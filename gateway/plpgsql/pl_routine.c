/* Calls of stored functions, procedures and trigger functions. */
#include "cluster/publication.h"
#include "expr/array/array.h"
#include "expr/func.h"
#include "expr/scalar/tid.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/session/txn/txn_xid.h"
#include "sql/ast/ast_trigger.h"
#include "sql/bind/system.h"
#include "sql/bind/version.h"
#include "sql/routine/trigger_fields.h"

static uint32_t
argument_type(const struct gw_pl_call *call, uint32_t i)
{
	return call->types ? call->types[i] : call->routine->args[i].type;
}

static uint32_t
result_type(const struct gw_pl_call *call)
{
	return call->returns ? call->returns : call->routine->returns;
}

static struct pl_function
function_of(struct arena *a, const struct gw_pl_call *call)
{
	const struct cl_routine *r = call->routine;
	struct pl_function fn = {.name = arena_cstr(a, r->name),
	    .body = arena_cstr(a, r->body.text),
	    .args = NEW_N(a, struct pl_arg, r->n_args + 1),
	    .n_args = r->n_args,
	    .returns = result_type(call),
	    .returns_set = r->returns_set,
	    .read_only = r->volatility != CL_VOLATILE,
	    .procedure = r->form == CL_PROCEDURE,
	    .version = sql_routine_version(r),
	    .polymorphic_result = ex_type_is_polymorphic(r->returns),
	    .collation = call->collation,
	    .system_fields = call->trigger ? call->trigger->system_fields : 0,
	    .row_type = call->trigger ? call->trigger->row_type : 0};

	for (uint32_t i = 0; i < r->n_args; i++) {
		const struct cl_routine_arg *arg = &r->args[i];

		fn.args[i] = (struct pl_arg){
		    arg->name.len ? arena_cstr(a, arg->name) : NULL,
		    argument_type(call, i), cl_arg_is_input(arg),
		    cl_arg_is_output(arg)};
	}
	return fn;
}

/* Definitions are compared, not versions: an uncommitted routine has none. */
static bool
fits_ev(const struct pl_instance *in, const void *arg)
{
	const struct gw_pl_call *call = arg;
	const struct sql_trigger_data *t = call->trigger;
	const struct cl_routine *r = call->routine;
	const struct pl_function *fn = &in->function;

	if (in->routine != r->id || in->trigger != (t ? t->trigger->id : 0) ||
	    fn->row_type != (t ? t->row_type : 0) || fn->n_args != r->n_args ||
	    fn->system_fields != (t ? t->system_fields : 0) ||
	    fn->returns != result_type(call) ||
	    fn->collation != call->collation ||
	    fn->returns_set != r->returns_set ||
	    fn->version != sql_routine_version(r) ||
	    fn->read_only != (r->volatility != CL_VOLATILE) ||
	    (t && (!str_eq(in->old_table, t->trigger->old_table) ||
		      !str_eq(in->new_table, t->trigger->new_table))))
		return false;
	for (uint32_t i = 0; i < r->n_args; i++) {
		const struct pl_arg *x = &fn->args[i];

		if (x->type != argument_type(call, i) ||
		    x->in != cl_arg_is_input(&r->args[i]) ||
		    x->out != cl_arg_is_output(&r->args[i]) ||
		    !str_eq(str_c(x->name ? x->name : ""), r->args[i].name))
			return false;
	}
	return str_eq(str_c(fn->name), r->name) &&
	       str_eq(str_c(fn->body), r->body.text);
}

/* The routine's schema, or nothing if it is on the search path. */
static struct str
qualifier(struct gw_session *s, struct arena *a, const struct cl_routine *r)
{
	struct gw_env env;

	gw_env_now(s, &env);
	if (cl_ids_have(env.sql.path, env.sql.n_path, r->schema))
		return STR_NONE;
	return arena_str(a, sql_schema_name(env.sql.catalog, r->schema));
}

static struct err *
compile(struct gw_session *s, struct arena *a, const struct gw_pl_call *call,
    struct pl_instance **out)
{
	const struct cl_routine *r = call->routine;
	struct pl_function fn = function_of(a, call);
	struct pl_instance *in;

	TRY(gw_pl_compile(s, a, &fn, out));
	in = *out;
	in->routine = r->id;
	in->qualifier = qualifier(s, in->arena, r);
	in->declared = in->function;
	in->declared.args = NEW_N(in->arena, struct pl_arg, r->n_args + 1);
	for (uint32_t i = 0; i < r->n_args; i++)
		in->declared.args[i] = (struct pl_arg){
		    .type = r->args[i].type, .in = fn.args[i].in};
	if (call->trigger) {
		const struct cl_trigger *t = call->trigger->trigger;

		in->trigger = t->id;
		in->old_table = arena_str(in->arena, t->old_table);
		in->new_table = arena_str(in->arena, t->new_table);
	}
	return NULL;
}

struct err *
gw_pl_call(struct gw_session *s, struct arena *a, const struct gw_pl_call *call,
    struct val *out)
{
	struct pl_instance *in;
	struct err *e;

	if ((call->routine->returns == EX_TRIGGER && !call->trigger) ||
	    (call->routine->returns == EX_EVENT_TRIGGER && !call->for_event))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "trigger functions can only be called as triggers");
	in = gw_pl_take(s, fits_ev, call);
	if (!in)
		TRY(compile(s, a, call, &in));
	e = gw_pl_invoke(s, a, in, call, out);
	gw_pl_put_back(s, in);
	return e;
}

/* ---- triggers ---- */

static struct err *
trigger_arguments(struct arena *a, const struct cl_trigger *t, struct val *out)
{
	struct ex_dims from_zero = {1, {(int32_t)t->n_args}, {0}};
	struct ex_array_builder b;

	*out = val_null(EX_TEXT_ARRAY);
	if (!t->n_args)
		return NULL;
	ex_array_begin(&b, a, EX_TEXT);
	for (uint32_t i = 0; i < t->n_args; i++)
		TRY(ex_array_add(&b, val_str(EX_TEXT, t->args[i])));
	return ex_array_finish(&b, a, &from_zero, out);
}

/* Sets the variables for the system columns of OLD or of NEW. */
static struct err *
system_variables(
    struct pl_frame *f, struct arena *a, struct pl_var **vars, bool old)
{
	const struct sql_trigger_data *d = f->call->trigger;
	const struct ex_row_ids *ids = ex_row_ids();
	struct str bytes = old ? d->old_id : d->new_id;
	struct val ctid = val_str(EX_TID, bytes.len ? bytes : EX_TID_INVALID);
	bool absent = (old ? d->old_row : d->new_row).null;
	struct ex_row_id id = {0};
	bool stored = ex_tid_row(ctid, &id);
	const struct val v[CL_SYSTEM_COLUMNS] = {ctid,
	    val_int(EX_XID, (uint32_t)id.xmin),
	    val_int(EX_XID, old && ids ? (uint32_t)ids->xmin(ids->arg) : 0),
	    val_int(EX_OID, d->relation)};

	if (old && !absent && !stored && d->system_fields & SQL_VERSION_FIELDS)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "this statement cannot provide the system columns of OLD");
	if (d->system_fields & SQL_SYSTEM_FIELD(CL_COLUMN_XMIN))
		gw_txn_explain_xmin(f->session, a);
	for (size_t i = 0; i < CL_SYSTEM_COLUMNS; i++)
		TRY(gw_pl_lend(
		    f, a, vars[i], absent ? val_null(v[i].type) : v[i]));
	return NULL;
}

struct err *
gw_pl_trigger_variables(struct pl_frame *f, struct arena *a)
{
	const struct sql_trigger_data *d = f->call->trigger;
	uint32_t type = d->trigger->type;
	struct pl_var **vars = f->program->vars + f->program->found->index + 1;
	struct val v[PL_TRIGGER_VARS] = {[PL_NEW] = d->new_row,
	    [PL_OLD] = d->old_row,
	    [PL_TG_NAME] = val_str(EX_NAME, d->trigger->name),
	    [PL_TG_WHEN] =
		val_str(EX_TEXT, type & CL_TRIGGER_BEFORE    ? STR("BEFORE")
				 : type & CL_TRIGGER_INSTEAD ? STR("INSTEAD OF")
							     : STR("AFTER")),
	    [PL_TG_LEVEL] = val_str(
		EX_TEXT, type & CL_TRIGGER_ROW ? STR("ROW") : STR("STATEMENT")),
	    [PL_TG_OP] = val_str(
		EX_TEXT, d->event == CL_TRIGGER_INSERT   ? STR("INSERT")
			 : d->event == CL_TRIGGER_UPDATE ? STR("UPDATE")
			 : d->event == CL_TRIGGER_DELETE ? STR("DELETE")
							 : STR("TRUNCATE")),
	    [PL_TG_RELID] = val_int(EX_OID, d->relation),
	    [PL_TG_RELNAME] = val_str(EX_NAME, d->name),
	    [PL_TG_TABLE_NAME] = val_str(EX_NAME, d->name),
	    [PL_TG_TABLE_SCHEMA] = val_str(EX_NAME, d->schema),
	    [PL_TG_NARGS] = val_int(EX_INT4, d->trigger->n_args)};

	TRY(trigger_arguments(a, d->trigger, &v[PL_TG_ARGV]));
	for (size_t i = 0; i < PL_TRIGGER_VARS; i++)
		TRY(gw_pl_lend(f, a, vars[i], v[i]));
	if (!d->system_fields)
		return NULL;
	vars += PL_TRIGGER_VARS;
	TRY(system_variables(f, a, vars, false));
	return system_variables(f, a, vars + CL_SYSTEM_COLUMNS, true);
}

/* ---- CREATE FUNCTION ---- */

static struct err *
check_signature(struct arena *a, const struct cl_routine *r)
{
	if (r->returns == EX_TRIGGER && r->n_args)
		return err_hint(
		    ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
			"trigger functions cannot have declared arguments"),
		    "The arguments of the trigger can be accessed through "
		    "TG_NARGS and TG_ARGV instead.");
	if (r->returns == EX_EVENT_TRIGGER && r->n_args)
		return ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "event trigger functions cannot have declared arguments");
	if (r->returns == EX_ANY || r->returns == EX_UNKNOWN)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "PL/pgSQL functions cannot return type %s",
		    ex_type_format(a, r->returns, -1));
	for (uint32_t i = 0; i < r->n_args; i++) {
		uint32_t type = r->args[i].type;

		if (type == EX_ANY || type == EX_UNKNOWN || type == EX_VOID ||
		    type == EX_TRIGGER)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "PL/pgSQL functions cannot accept type %s",
			    ex_type_format(a, type, -1));
	}
	return NULL;
}

typedef struct err *variable_check(
    struct pl_frame *f, struct arena *a, const struct pl_var *v);

static struct err *
check_shadowing(struct pl_frame *f, struct arena *a, const struct pl_var *v)
{
	if (!v->shadows)
		return NULL;
	return gw_pl_extra_check(f, "shadowed_variables",
	    ERR(a, ERRCODE_DUPLICATE_ALIAS,
		"variable \"%s\" shadows a previously defined variable",
		v->name));
}

static struct err *
check_type(struct pl_frame *f, struct arena *a, const struct pl_var *v)
{
	if (v->kind == PL_TYPE_KNOWN || v->kind == PL_TYPE_VARIABLE)
		return NULL;
	return gw_pl_declare(f, a, v);
}

static struct err *
check_variables(struct gw_session *s, struct arena *a,
    const struct cl_routine *routine, variable_check *check)
{
	struct gw_pl_call call = {.routine = routine};
	struct pl_function fn = function_of(a, &call);
	struct pl_instance *in;
	struct err *e = NULL;
	struct pl_frame f;

	TRY(gw_pl_compile(s, a, &fn, &in));
	gw_pl_frame_init(&f, s, in, &call);
	for (uint32_t i = 0; !e && i < f.program->n_vars; i++) {
		const struct pl_var *v = f.program->vars[i];

		e = check(&f, a, v);
		if (!e)
			continue;
		e->position = 0;
		err_context(e,
		    "compilation of PL/pgSQL function \"%s\" near line %d",
		    fn.name, v->line);
	}
	gw_pl_discard(in);
	return e;
}

struct err *
gw_pl_check(
    struct gw_session *s, struct arena *a, const struct cl_routine *routine)
{
	TRY(check_signature(a, routine));
	if (gw_pl_setting_is(s, "check_function_bodies", "off"))
		return NULL;
	return check_variables(s, a, routine, check_shadowing);
}

struct err *
gw_pl_check_types(
    struct gw_session *s, struct arena *a, const struct cl_routine *routine)
{
	return check_variables(s, a, routine, check_type);
}
