/* Functions that read and set session parameters. */
#include "expr/func_int.h"
#include "expr/text/charset.h"

static struct err *
ask(const struct ex_ctx *ctx, struct ex_setting *s, struct val *out)
{
	const struct ex_env *env = ctx->env;

	if (!env || !env->setting)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "session parameters cannot be used in this context");
	TRY(env->setting(env->arg, ctx->arena, s));
	if (s->value)
		ex_set_str(out, str_c(s->value));
	else
		*out = val_null(out->type);
	return NULL;
}

BODY(current_setting)
{
	struct ex_setting s = {.name = arena_cstr(ctx->arena, args[0].u.s)};

	TRY(ask(ctx, &s, out));
	if (s.value || (n > 1 && args[1].u.i))
		return NULL;
	return ERR(ctx->arena, ERRCODE_UNDEFINED_OBJECT,
	    "unrecognized configuration parameter \"%s\"", s.name);
}

BODY(set_config)
{
	struct ex_setting s = {.set = true};

	UNUSED(n);
	if (args[0].null)
		return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "SET requires parameter name");
	s.name = arena_cstr(ctx->arena, args[0].u.s);
	s.value = args[1].null ? NULL : arena_cstr(ctx->arena, args[1].u.s);
	s.local = !args[2].null && args[2].u.i;
	return ask(ctx, &s, out);
}

BODY(client_encoding)
{
	UNUSED(args);
	UNUSED(n);
	return ask(ctx, &(struct ex_setting){.name = "client_encoding"}, out);
}

BODY(database_encoding)
{
	UNUSED(args);
	UNUSED(n);
	return ask(ctx, &(struct ex_setting){.name = "server_encoding"}, out);
}

BODY(char_to_encoding)
{
	const struct ex_charset *c = ex_charset_find(args[0].u.s);

	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, c ? c->id : -1);
	return NULL;
}

BODY(encoding_to_char)
{
	const struct ex_charset *c = ex_charset_of((int)args[0].u.i);

	UNUSED(ctx);
	UNUSED(n);
	ex_set_str(out, str_c(c ? c->name : ""));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(2077, "current_setting", current_setting, EX_TEXT, EX_TEXT),
    FN_STABLE(
	3294, "current_setting", current_setting, EX_TEXT, EX_TEXT, EX_BOOL),
    {FN_HEAD(2078, "set_config", EX_TEXT, EX_TEXT, EX_TEXT, EX_BOOL),
	.fn = set_config, .volatility = EX_VOLATILE,
	.properties = EX_SETS_CONFIG},
    FN_STABLE(810, "pg_client_encoding", client_encoding, EX_NAME),
    FN_STABLE(1039, "getdatabaseencoding", database_encoding, EX_NAME),
    FN_STABLE(1264, "pg_char_to_encoding", char_to_encoding, EX_INT4, EX_NAME),
    FN_STABLE(1597, "pg_encoding_to_char", encoding_to_char, EX_NAME, EX_INT4),
};
EX_FUNCS(ex_funcs_setting);
