#include "gateway/session/function_call.h"

#include "cluster/catalog_kind.h"
#include "gateway/session/context.h"
#include "gateway/system/objects.h"

struct callee {
	uint32_t schema;
	struct str name;
	bool scalar, variadic;
	uint32_t types[CL_ROUTINE_ARGS_MAX + 1], n;
};

static void
describe_routine(const struct cl_routine *r, struct callee *f)
{
	*f = (struct callee){r->schema, r->name,
	    .scalar = r->form == CL_FUNCTION && !r->returns_set};
	for (uint32_t i = 0; i < r->n_args; i++) {
		if (cl_arg_is_input(&r->args[i]))
			f->types[f->n++] = r->args[i].type;
		f->variadic |= r->args[i].mode == CL_ARG_VARIADIC;
	}
}

static struct err *
find_callee(
    struct gw_session *s, struct arena *a, uint32_t id, struct callee *f)
{
	const struct cl_catalog *c = gw_txn_catalog(s);
	const struct cl_object *o = cl_find(c, CL_ROUTINE, id);
	const struct ex_func *built_in = ex_func(id);

	if (o && cl_object_shown_in(c, o, gw_session_info(s).database)) {
		describe_routine(&o->u.routine, f);
		return NULL;
	}
	if (!built_in)
		return ERR(a, ERRCODE_UNDEFINED_FUNCTION,
		    "function with OID %u does not exist", id);
	if (built_in->variadic || strchr(built_in->name, '.'))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "calling function \"%s\" via the fastpath interface is not "
		    "supported",
		    built_in->name);
	*f = (struct callee){SQL_SCHEMA_CATALOG, str_c(built_in->name),
	    .scalar = !built_in->set};
	for (; f->n < built_in->n_args; f->n++)
		f->types[f->n] = ex_func_arg(built_in, f->n);
	return NULL;
}

struct err *
gw_function_call_query(struct gw_session *s, struct arena *a, uint32_t function,
    struct wire_parse *out)
{
	struct callee *f = NEW(a, struct callee);
	struct err *e = find_callee(s, a, function, f);
	struct buf text;

	if (e) {
		TRY(gw_session_missing(
		    s, a, e, cl_catalog_version(gw_txn_catalog(s))));
		TRY(find_callee(s, a, function, f));
	}
	if (!f->scalar)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot call function \"%.*s\" via fastpath interface",
		    STR_FMT(f->name));
	buf_init(&text, a);
	buf_printf(&text, "SELECT %s(",
	    gw_qualified_name(a, gw_txn_catalog(s), f->schema, f->name));
	for (uint32_t i = 1; i <= f->n; i++)
		buf_printf(&text, "%s%s$%u", i > 1 ? ", " : "",
		    f->variadic && i == f->n ? "VARIADIC " : "", i);
	buf_u8(&text, ')');
	*out = (struct wire_parse){
	    .query = buf_view(&text), .types = f->types, .n_types = f->n};
	return NULL;
}
