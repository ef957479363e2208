#include "expr/extension/moddatetime/moddatetime.h"

BODY(called_directly)
{
	UNUSED(args);
	UNUSED(n);
	UNUSED(out);
	return ERR(ctx->arena, ERRCODE_TRIGGER_PROTOCOL_VIOLATED,
	    "moddatetime: not fired by trigger manager");
}

static const struct ex_func funcs[] = {
    FN_VOLATILE(EX_FN_MODDATETIME, "moddatetime.moddatetime", called_directly,
	EX_TRIGGER),
};
static EX_FUNCS(area);
static const struct ex_funcs *const areas[] = {&area};
EX_EXTENSION(moddatetime, .name = "moddatetime", .version = "1.0",
    .comment = "a trigger function that records the time of an update",
    EX_WITH(areas));
