/* Functions about a type that an argument names, and about its input. */
#include "expr/domain.h"
#include "expr/input.h"
#include "expr/input_error.h"
#include "expr/record/record.h"
#include "expr/scalar/reg.h"
#include "gateway/session/type_name.h"
#include "gateway/system/relation.h"
#include "sql/bind/user_type.h"

static struct err *
type_named(const struct ex_ctx *ctx, struct str name, struct sql_declared *out)
{
	struct gw_caller call;

	*out = (struct sql_declared){0};
	TRY(gw_caller_of(ctx, &call));
	return gw_session_type_named(call.session, ctx->arena, name, out);
}

/* A constant name is resolved once for its call site. */
static struct err *
input_type(const struct ex_ctx *ctx, struct str name, struct sql_declared *out)
{
	struct arena *a;
	struct sql_declared *kept = ex_site_state(ctx, sizeof *kept, &a);

	if (!kept->type || ctx->call->args[1]->node != EX_CONST)
		TRY(type_named(ctx, name, kept));
	*out = *kept;
	if (ex_type(out->type))
		return NULL;
	return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "input of type \"%.*s\" is not supported", STR_FMT(name));
}

/* Reads the text as an assignment does, which refuses to truncate it. Only an
 * interval's modifier changes what its text means. */
static struct err *
read_input(const struct ex_ctx *ctx, struct str text, struct sql_declared t)
{
	struct val v;

	TRY(ex_in_assigned(ctx->arena, ctx->env, t.type, t.typmod, text, &v));
	return t.domain ? ex_domain_check(ctx->arena, t.domain, v) : NULL;
}

/* *fault is NULL if args[0] is valid input of the type that args[1] names. */
static struct err *
test_input(const struct ex_ctx *ctx, const struct val *args, struct err **fault)
{
	struct sql_declared type;

	*fault = NULL;
	TRY(input_type(ctx, args[1].u.s, &type));
	*fault = read_input(ctx, args[0].u.s, type);
	return *fault && ex_is_input_error(*fault) ? NULL : *fault;
}

BODY(input_is_valid)
{
	struct err *fault;

	UNUSED(n);
	TRY(test_input(ctx, args, &fault));
	ex_set_bool(out, !fault);
	return NULL;
}

static struct val
text_or_null(const char *s)
{
	return s ? val_str(EX_TEXT, str_c(s)) : val_null(EX_TEXT);
}

BODY(input_error_info)
{
	struct val fields[4];
	struct err *e;

	UNUSED(n);
	TRY(test_input(ctx, args, &e));
	fields[0] = text_or_null(e ? e->message : NULL);
	fields[1] = text_or_null(e ? e->detail : NULL);
	fields[2] = text_or_null(e ? e->hint : NULL);
	fields[3] = text_or_null(e ? e->sqlstate : NULL);
	return ex_record_make(
	    ctx->arena, EX_RECORD, &ctx->call->u.func->columns, fields, 4, out);
}

BODY(to_regtypemod)
{
	struct sql_declared type;
	struct err *e = type_named(ctx, args[0].u.s, &type);

	UNUSED(n);
	if (!e)
		ex_set_int(out, type.domain ? -1 : type.typmod);
	return err_is(e, ERRCODE_UNDEFINED_OBJECT) ||
		       err_is(e, ERRCODE_INVALID_SCHEMA_NAME)
		   ? NULL
		   : e;
}

BODY(base_type)
{
	uint32_t oid = (uint32_t)args[0].u.i;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	if (!ex_type_exists(ctx->arena, oid))
		return NULL;
	/* An array of a domain is no domain. */
	if (!(oid & EX_USER_ARRAY))
		oid = sql_type_declared(call.catalog, oid).type;
	ex_set_int(out, oid);
	return NULL;
}

#define TESTS_INPUT .strict = true, .wants_call = true, .volatility = EX_STABLE

static const struct ex_func funcs[] = {
    {FN_HEAD(6210, "pg_input_is_valid", EX_BOOL, EX_TEXT, EX_TEXT),
	.fn = input_is_valid, TESTS_INPUT},
    {FN_HEAD(6211, "pg_input_error_info", EX_RECORD, EX_TEXT, EX_TEXT),
	.fn = input_error_info, TESTS_INPUT, FN_NAMES("value", "type_name"),
	FN_COLUMNS({"message", EX_TEXT, -1}, {"detail", EX_TEXT, -1},
	    {"hint", EX_TEXT, -1}, {"sql_error_code", EX_TEXT, -1})},
    FN_STABLE(6315, "pg_basetype", base_type, EX_REGTYPE, EX_REGTYPE),
    FN_STABLE(6317, "to_regtypemod", to_regtypemod, EX_INT4, EX_TEXT),
};
GW_FUNCTIONS(type_input);
