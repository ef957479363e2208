#include "gateway/system/describing.h"

#include "base/guard.h"
#include "gateway/session/txn/txn_definitions.h"

static void
abandon(void *session)
{
	gw_describing_end(session);
}

struct err *
gw_describe_call(struct gw_describer how, const struct ex_ctx *ctx,
    const struct val *args, uint32_t n, struct val *out)
{
	struct gw_session *s =
	    ctx->env && ctx->env->names ? gw_session_of(ctx->env->arg) : NULL;
	const struct val blank = *out;
	struct guard_undo undo;
	bool begun = false;
	struct err *e;

	if (s)
		TRY(gw_describing_begin(s, ctx->arena, &begun));
	if (!begun)
		return how.body(ctx, args, n, out);
	guard_undo_push(&undo, abandon, s);
	e = how.body(ctx, args, n, out);
	guard_undo_pop(&undo);
	gw_describing_end(s);
	if ((!e && !out->null) || !how.finds_newer || gw_names_are_fixed(s))
		return e;
	*out = blank;
	return how.body(ctx, args, n, out);
}
