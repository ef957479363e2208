/* The functions about notifications. */
#include "gateway/session/notify.h"
#include "gateway/session/services.h"
#include "gateway/system/caller.h"

BODY(notify)
{
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	ex_set_str(out, STR(""));
	return gw_notify_send(s, ctx->arena,
	    args[0].null ? STR("") : args[0].u.s,
	    args[1].null ? STR("") : args[1].u.s);
}

BODY(queue_usage)
{
	struct gw_caller call;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	ex_set_double(
	    out, (double)gw_inbox_bytes(
		     gw_session_worker(call.session)->services->inbox) /
		     GW_INBOX_BYTES);
	return NULL;
}

/* A copy: a held cursor can outlive the session's own set. */
struct channels {
	struct str *names;
	size_t n, at;
};

SET_OPEN(channels_open)
{
	struct channels *c = NEW(ctx->arena, struct channels);
	const struct map *all;
	struct gw_caller call;
	struct str name;
	void *value;
	size_t at = 0;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	*state = c;
	all = gw_notify_channels(call.session);
	if (!all)
		return NULL;
	c->names = NEW_N(ctx->arena, struct str, map_count(all) + 1);
	while (map_next(all, &at, &name, &value))
		c->names[c->n++] = arena_str(ctx->arena, name);
	return NULL;
}

SET_NEXT(channels_next)
{
	struct channels *c = state;

	UNUSED(ctx);
	*done = c->at == c->n;
	if (!*done)
		*out = val_str(EX_TEXT, c->names[c->at++]);
	return NULL;
}

static const struct ex_set channels = {channels_open, channels_next, NULL};

static const struct ex_func funcs[] = {
    {FN_HEAD(3035, "pg_listening_channels", EX_TEXT), .set = &channels,
	.strict = true, .volatility = EX_STABLE},
    {FN_HEAD(3036, "pg_notify", EX_VOID, EX_TEXT, EX_TEXT), .fn = notify,
	.volatility = EX_VOLATILE, .properties = EX_UNDOABLE},
    FN_VOLATILE(3296, "pg_notification_queue_usage", queue_usage, EX_FLOAT8),
};
GW_FUNCTIONS(notify);
