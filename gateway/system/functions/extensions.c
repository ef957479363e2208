/* pg_extension_config_dump and pg_extension_update_paths. */
#include "base/guard.h"
#include "expr/extension/extension.h"
#include "gateway/extension/package.h"
#include "gateway/schema/membership.h"
#include "gateway/system/caller.h"

BODY(config_dump)
{
	struct guard_frame *guard;
	struct gw_session *s;
	struct err *e;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	/* A catalog change must not be abandoned. */
	guard = guard_suspend();
	e = gw_membership_dump_rows(
	    gw_session_stmt(s), ctx->arena, (uint32_t)args[0].u.i, args[1].u.s);
	guard_resume(guard);
	*out = val_str(EX_VOID, STR(""));
	return e;
}

/* Returns a row for each ordered pair of versions. */
struct pairs {
	struct gw_versions versions;
	uint32_t source, target;
};

SET_OPEN(paths_open)
{
	struct pairs *x = *state = NEW(ctx->arena, struct pairs);
	struct gw_package *package;
	struct guard_frame *guard;
	struct gw_session *s;
	struct err *e;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (ex_extension_named(args[0].u.s))
		return NULL;
	guard = guard_suspend();
	e = gw_package_open(gw_session_stmt(s), ctx->arena,
	    arena_cstr(ctx->arena, args[0].u.s), &package);
	guard_resume(guard);
	if (!e)
		x->versions = package->versions;
	return e;
}

SET_NEXT(paths_next)
{
	struct pairs *x = state;
	struct gw_version **all = x->versions.items;
	struct gw_version_path path;
	struct buf text;

	x->target += x->target == x->source;
	if (x->target >= x->versions.n) {
		x->source++;
		x->target = 0;
	}
	*done = x->source >= x->versions.n;
	if (*done)
		return NULL;
	if (x->target == (x->source == 0))
		gw_paths_search(&x->versions, all[x->source]);
	path = gw_path_found(ctx->arena, all[x->target]);
	buf_init(&text, ctx->arena);
	for (uint32_t i = 0; i < path.n; i++)
		buf_printf(&text, "%s%s", i ? "--" : "", path.names[i]);
	out[0] = val_str(EX_TEXT, str_c(all[x->source]->name));
	out[1] = val_str(EX_TEXT, str_c(all[x->target++]->name));
	out[2] = path.n ? val_str(EX_TEXT, buf_view(&text)) : val_null(EX_TEXT);
	return NULL;
}

static const struct ex_set paths = {paths_open, paths_next, NULL};

static const struct ex_func funcs[] = {
    {FN_HEAD(3086, "pg_extension_config_dump", EX_VOID, EX_REGCLASS, EX_TEXT),
	.fn = config_dump, .strict = true, .volatility = EX_VOLATILE},
    {FN_HEAD(3084, "pg_extension_update_paths", EX_RECORD, EX_NAME),
	.set = &paths, .strict = true, .volatility = EX_STABLE,
	FN_NAMES("name"),
	FN_COLUMNS({"source", EX_TEXT, -1}, {"target", EX_TEXT, -1},
	    {"path", EX_TEXT, -1})},
};
GW_FUNCTIONS(extensions);
