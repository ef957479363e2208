/* pg_proc, pg_aggregate, pg_operator, pg_cast and pg_language. */
#include "expr/agg/agg.h"
#include "expr/property.h"
#include "expr/scalar/reg.h"
#include "expr/scalar/system_types.h"
#include "gateway/system/acl.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/stored_routines.h"
#include "gateway/system/pg_catalog/user_operators.h"
#include "sql/access/member.h"
#include "sql/bind/extension.h"
#include "sql/routine/aggregate.h"

#define SET_ROWS 1000
/* pg_dump takes casts with OIDs below CL_ID_FIRST for built-in ones. */
#define CAST_FIRST 10000u

/* ---- pg_proc ---- */

static void
begin_routine(struct gw_fill *f, uint32_t id, const char *name, uint32_t schema,
    char kind)
{
	gw_set_int(f, "oid", id);
	gw_set_text(f, "proname", name);
	gw_set_int(f, "pronamespace", schema);
	gw_set_int(f, "proowner", CL_ROLE_POSTGRES);
	gw_set_int(f, "prolang", GW_INTERNAL_LANGUAGE);
	gw_set_int(f, "procost", 1);
	gw_set_char(f, "prokind", kind);
	gw_set_char(f, "provolatile", 'i');
	gw_set_char(f, "proparallel", 's');
	gw_set_text(f, "prosrc", name);
}

static struct err *
end_routine(struct gw_fill *f, uint32_t id)
{
	const struct cl_object *o = sql_member_extension(f->env, id);

	/* A dump must name only the holder of a shared ACL. */
	if (o && sql_member_acl_holder(id) == id)
		TRY(gw_set_acl(f, "proacl",
		    sql_member_securable(f->scratch, f->catalog, o, id)
			.stored));
	return gw_emit(f);
}

/* Output columns are OUT arguments that follow the others. */
static void
set_arguments(struct gw_fill *f, const struct ex_func *func)
{
	uint32_t n = func->n_args + func->columns.n;
	uint32_t *types = NEW_N(f->scratch, uint32_t, n + 1);
	struct str *modes = NEW_N(f->scratch, struct str, n + 1);
	struct str *names = NEW_N(f->scratch, struct str, n + 1);

	for (uint32_t i = 0; i < func->n_args; i++) {
		types[i] = func->args[i];
		modes[i] = STR("i");
		names[i] = str_c(func->names ? func->names[i] : "");
	}
	if (func->variadic) {
		uint32_t *last = &types[func->n_args - 1];

		gw_set_int(f, "provariadic", *last);
		modes[func->n_args - 1] = STR("v");
		*last = ex_type_array(*last) ? ex_type_array(*last) : *last;
	}
	for (uint32_t i = 0; i < func->columns.n; i++) {
		types[func->n_args + i] = func->columns.fields[i].type;
		modes[func->n_args + i] = STR("o");
		names[func->n_args + i] = str_c(func->columns.fields[i].name);
	}
	gw_set_ints(f, "proargtypes", types, func->n_args);
	if (func->variadic || func->columns.n) {
		gw_set_ints(f, "proallargtypes", types, n);
		gw_set_strs(f, "proargmodes", modes, n);
	}
	if (func->names || func->columns.n)
		gw_set_strs(f, "proargnames", names, n);
}

/* Schema skaidb is not in pg_namespace, so its functions are left out. */
static struct err *
emit_function(struct gw_fill *f, const struct ex_func *func)
{
	static const char volatility[] = {
	    [EX_IMMUTABLE] = 'i', [EX_STABLE] = 's', [EX_VOLATILE] = 'v'};
	const char *dot = strchr(func->name, '.');
	const struct ex_extension *x = sql_extension_of(func);
	const struct cl_object *o =
	    x ? sql_extension_installed(f->env, x) : NULL;
	uint32_t schema = dot ? SQL_SCHEMA_INFORMATION : SQL_SCHEMA_CATALOG;

	if (str_has_prefix(str_c(func->name), STR("skaidb.")) || (x && !o))
		return NULL;
	begin_routine(f, func->id, dot ? dot + 1 : func->name,
	    o ? o->u.extension.schema : schema, 'f');
	gw_set_int(f, "prorows", func->set ? SET_ROWS : 0);
	gw_set_bool(f, "proleakproof", func->properties & EX_LEAKPROOF);
	gw_set_bool(f, "proisstrict", func->strict);
	gw_set_bool(f, "proretset", func->set != NULL);
	gw_set_char(f, "provolatile", volatility[func->volatility]);
	gw_set_int(f, "pronargs", func->n_args);
	gw_set_int(f, "pronargdefaults", func->n_opt);
	gw_set_int(f, "prorettype", func->ret);
	set_arguments(f, func);
	return end_routine(f, func->id);
}

static struct err *
emit_aggregate(struct gw_fill *f, const struct ex_agg *g)
{
	uint32_t schema =
	    sql_member_schema(f->env, ex_extension_of_name(g->name));

	if (!schema)
		return NULL;
	begin_routine(f, g->id, ex_member_name(g->name), schema,
	    g->kind == EX_AGG_WINDOW ? 'w' : 'a');
	gw_set_int(f, "pronargs", g->n_args);
	gw_set_int(f, "prorettype", g->ret);
	gw_set_ints(f, "proargtypes", g->args, g->n_args);
	return end_routine(f, g->id);
}

static struct err *
fill_proc(struct gw_fill *f)
{
	struct gw_candidates list = {0};
	const struct ex_func *func;
	const struct ex_agg *g;
	const struct cl_object *o;
	uint32_t oid;

	if (gw_key_oid(f, "oid", &oid)) {
		if (gw_stored_routine(f->env, oid))
			return gw_emit_stored_routine(
			    f, gw_stored_routine(f->env, oid));
		if (ex_func(oid))
			return emit_function(f, ex_func(oid));
		return ex_agg(oid) ? emit_aggregate(f, ex_agg(oid)) : NULL;
	}
	for (size_t i = 0; (func = ex_func_at(i)); i++)
		TRY(emit_function(f, func));
	for (size_t i = 0; (g = ex_agg_at(i)); i++)
		TRY(emit_aggregate(f, g));
	if (f->schemas)
		list = gw_in_database(f);
	for (size_t at = 0;
	     (o = f->schemas ? gw_next_candidate(&list, CL_ROUTINE, &at)
			     : gw_each_stored_routine(f->env, &at));)
		TRY(gw_emit_stored_routine(f, &o->u.routine));
	return NULL;
}

static struct err *
emit_definition(struct gw_fill *f, const struct cl_routine *r)
{
	static const char *const numbers[][2] = {{"aggtransfn", "sfunc"},
	    {"aggfinalfn", "finalfunc"}, {"aggcombinefn", "combinefunc"},
	    {"aggmtransfn", "msfunc"}, {"aggminvtransfn", "minvfunc"},
	    {"aggmfinalfn", "mfinalfunc"}, {"aggtranstype", "stype"},
	    {"aggtransspace", "sspace"}, {"aggmtranstype", "mstype"},
	    {"aggmtransspace", "msspace"}, {"aggsortop", "sortop"}};
	uint32_t modify = sql_aggregate_number(r, "finalfunc_modify");
	uint32_t mmodify = sql_aggregate_number(r, "mfinalfunc_modify");
	struct str initial = sql_aggregate_option(r, "initcond");
	struct str minitial = sql_aggregate_option(r, "minitcond");

	gw_set_int(f, "aggfnoid", r->id);
	gw_set_char(f, "aggkind", 'n');
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		gw_set_int(
		    f, numbers[i][0], sql_aggregate_number(r, numbers[i][1]));
	gw_set_bool(
	    f, "aggfinalextra", sql_aggregate_number(r, "finalfunc_extra"));
	gw_set_bool(
	    f, "aggmfinalextra", sql_aggregate_number(r, "mfinalfunc_extra"));
	gw_set_char(f, "aggfinalmodify", modify ? (char)modify : 'r');
	gw_set_char(f, "aggmfinalmodify", mmodify ? (char)mmodify : 'r');
	if (initial.p)
		gw_set_text(f, "agginitval", arena_cstr(f->scratch, initial));
	if (minitial.p)
		gw_set_text(f, "aggminitval", arena_cstr(f->scratch, minitial));
	return gw_emit(f);
}

static struct err *
fill_definitions(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_ROUTINE, &at));) {
		const struct cl_object *s =
		    cl_find(f->catalog, CL_SCHEMA, o->u.routine.schema);

		if (o->u.routine.form == CL_AGGREGATE &&
		    (!s || s->id == CL_SCHEMA_TEMP ||
			s->u.schema.database == f->env->database))
			TRY(emit_definition(f, &o->u.routine));
	}
	return NULL;
}

/* The operator in whose order the aggregate's result comes first, or 0. */
static uint32_t
sort_operator(struct gw_fill *f, const struct ex_agg *g)
{
	static const char *const orders[][2] = {{"min", "<"}, {"max", ">"},
	    {"bool_and", "<"}, {"every", "<"}, {"bool_or", ">"}};
	const struct ex_func *op;

	for (size_t i = 0; i < sizeof orders / sizeof *orders; i++)
		if (strcmp(ex_member_name(g->name), orders[i][0]) == 0 &&
		    !ex_find_op(f->scratch, str_c(orders[i][1]), g->args[0],
			g->args[0], &op))
			return EX_OPERATOR_BASE + op->id;
	return 0;
}

/* The steps of a built-in aggregate are not functions that SQL can call. */
static struct err *
fill_aggregate(struct gw_fill *f)
{
	const struct ex_agg *g;

	for (size_t i = 0; (g = ex_agg_at(i)); i++) {
		if (g->kind == EX_AGG_WINDOW ||
		    !sql_member_schema(f->env, ex_extension_of_name(g->name)))
			continue;
		gw_set_int(f, "aggfnoid", g->id);
		gw_set_char(f, "aggkind",
		    g->kind == EX_AGG_ORDERED        ? 'o'
		    : g->kind == EX_AGG_HYPOTHETICAL ? 'h'
						     : 'n');
		gw_set_int(f, "aggnumdirectargs",
		    g->kind == EX_AGG_ORDERED ? g->n_args - 1
					      : g->kind == EX_AGG_HYPOTHETICAL);
		gw_set_char(f, "aggfinalmodify", 'r');
		gw_set_char(f, "aggmfinalmodify", 'r');
		gw_set_int(f, "aggsortop", sort_operator(f, g));
		gw_set_int(f, "aggtranstype", EX_INTERNAL);
		TRY(gw_emit(f));
	}
	return fill_definitions(f);
}

/* ---- pg_operator, pg_cast ---- */

static struct err *
fill_operator(struct gw_fill *f)
{
	const struct ex_op *op;

	for (size_t i = 0; (op = ex_op_at(i)); i++) {
		uint32_t schema =
		    sql_member_schema(f->env, ex_extension_of_op(op));

		if (!schema)
			continue;
		gw_set_int(f, "oid", EX_OPERATOR_BASE + op->func);
		gw_set_text(f, "oprname", op->name);
		gw_set_int(f, "oprnamespace", schema);
		gw_set_int(f, "oprowner", CL_ROLE_POSTGRES);
		gw_set_char(f, "oprkind", op->left ? 'b' : 'l');
		gw_set_int(f, "oprleft", op->left);
		gw_set_int(f, "oprright", op->right);
		gw_set_int(f, "oprresult", ex_func(op->func)->ret);
		gw_set_int(f, "oprcode", op->func);
		TRY(gw_emit(f));
	}
	return gw_fill_user_operators(f);
}

static struct err *
fill_cast(struct gw_fill *f)
{
	static const char contexts[] = {
	    [EX_IMPLICIT] = 'i', [EX_ASSIGNMENT] = 'a', [EX_EXPLICIT] = 'e'};
	const struct ex_cast *k;

	for (uint32_t i = 0; (k = ex_cast_at(i)); i++) {
		const struct ex_extension *x = ex_extension_of_cast(k);

		if (!sql_member_schema(f->env, x) ||
		    (ex_cast_is_recent(k) &&
			(f->env->postgres < 18 ||
			    cl_find_cast(
				f->catalog, f->env->database, k->from, k->to))))
			continue;
		gw_set_int(
		    f, "oid", (x ? EX_EXTENSION_CAST_BASE : CAST_FIRST) + i);
		gw_set_int(f, "castsource", k->from);
		gw_set_int(f, "casttarget", k->to);
		gw_set_int(f, "castfunc", k->func);
		gw_set_char(f, "castcontext", contexts[k->least]);
		gw_set_char(f, "castmethod", k->func ? 'f' : 'b');
		TRY(gw_emit(f));
	}
	return gw_fill_user_casts(f);
}

/* ---- pg_language ---- */

static const struct {
	uint32_t oid;
	const char *name;
	bool trusted;
} languages[] = {{GW_INTERNAL_LANGUAGE, "internal", false}, {13, "c", false},
    {GW_SQL_LANGUAGE, "sql", true}, {GW_PLPGSQL_LANGUAGE, "plpgsql", true}};
#define N_LANGUAGES (sizeof languages / sizeof *languages)

const char *
gw_language_name(uint32_t oid)
{
	for (size_t i = 0; i < N_LANGUAGES; i++)
		if (languages[i].oid == oid)
			return languages[i].name;
	return NULL;
}

static struct err *
fill_language(struct gw_fill *f)
{
	for (size_t i = 0; i < N_LANGUAGES; i++) {
		gw_set_int(f, "oid", languages[i].oid);
		gw_set_text(f, "lanname", languages[i].name);
		gw_set_int(f, "lanowner", CL_ROLE_POSTGRES);
		gw_set_bool(
		    f, "lanispl", languages[i].oid == GW_PLPGSQL_LANGUAGE);
		gw_set_bool(f, "lanpltrusted", languages[i].trusted);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(1255, "pg_proc", 81, 272), .fill = fill_proc, .rows = 2500,
	.visibility = GW_FN_FUNCTION_IS_VISIBLE,
	.columns = "oid oid!*, proname name!, pronamespace oid!@, "
		   "proowner oid!, prolang oid!, procost float4!, "
		   "prorows float4!, provariadic oid!, prosupport regproc!, "
		   "prokind char!, prosecdef bool!, proleakproof bool!, "
		   "proisstrict bool!, proretset bool!, provolatile char!, "
		   "proparallel char!, pronargs int2!, "
		   "pronargdefaults int2!, prorettype oid!, "
		   "proargtypes oidvector!, proallargtypes oid[], "
		   "proargmodes char[], proargnames text[], "
		   "proargdefaults pg_node_tree, protrftypes oid[], "
		   "prosrc text!, probin text, prosqlbody pg_node_tree, "
		   "proconfig text[], proacl aclitem[]"},
    {GW_TABLE(2600, "pg_aggregate", 10027, 10026), .fill = fill_aggregate,
	.rows = 150,
	.columns = "aggfnoid regproc!, aggkind char!, "
		   "aggnumdirectargs int2!, aggtransfn regproc!, "
		   "aggfinalfn regproc!, aggcombinefn regproc!, "
		   "aggserialfn regproc!, aggdeserialfn regproc!, "
		   "aggmtransfn regproc!, aggminvtransfn regproc!, "
		   "aggmfinalfn regproc!, aggfinalextra bool!, "
		   "aggmfinalextra bool!, aggfinalmodify char!, "
		   "aggmfinalmodify char!, aggsortop oid!, "
		   "aggtranstype oid!, aggtransspace int4!, "
		   "aggmtranstype oid!, aggmtransspace int4!, "
		   "agginitval text, aggminitval text"},
    {GW_TABLE(2617, "pg_operator", 10009, 10008), .fill = fill_operator,
	.rows = 700,
	.columns = "oid oid!, oprname name!, oprnamespace oid!, "
		   "oprowner oid!, oprkind char!, oprcanmerge bool!, "
		   "oprcanhash bool!, oprleft oid!, oprright oid!, "
		   "oprresult oid!, oprcom oid!, oprnegate oid!, "
		   "oprcode regproc!, oprrest regproc!, oprjoin regproc!"},
    {GW_TABLE(2605, "pg_cast", 10043, 10042), .fill = fill_cast, .rows = 200,
	.columns = "oid oid!, castsource oid!, casttarget oid!, "
		   "castfunc oid!, castcontext char!, castmethod char!"},
    {GW_TABLE(2612, "pg_language", 10021, 10020), .fill = fill_language,
	.rows = 4,
	.columns = "oid oid!, lanname name!, lanowner oid!, lanispl bool!, "
		   "lanpltrusted bool!, lanplcallfoid oid!, laninline oid!, "
		   "lanvalidator oid!, lanacl aclitem[]"},
};
GW_RELATIONS(proc);
