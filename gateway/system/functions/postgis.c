/* The built-in functions that the script of postgis calls. */
#include <zstd.h>

#include "gateway/extension/reference_systems.h"
#include "gateway/system/caller.h"

/* The state is the text of the remaining rows. */
SET_OPEN(systems_open)
{
	const size_t len = (size_t)ZSTD_getFrameContentSize(
	    gw_reference_systems, gw_reference_systems_size);
	struct str *rest = *state = NEW(ctx->arena, struct str);
	char *text = arena_alloc_raw(ctx->arena, len);

	UNUSED(args), UNUSED(n);
	if (ZSTD_decompress(text, len, gw_reference_systems,
		gw_reference_systems_size) != len)
		return ERR(ctx->arena, ERRCODE_OUT_OF_MEMORY,
		    "could not decompress the spatial reference systems");
	*rest = str_of(text, len);
	return NULL;
}

static struct str
take_field(struct str *rest, char end)
{
	const char *at = memchr(rest->p, end, rest->len);
	struct str field;

	ASSERT(at);
	field = str_of(rest->p, (size_t)(at - rest->p));
	*rest = str_skip(*rest, field.len + 1);
	return field;
}

SET_NEXT(systems_next)
{
	struct str *rest = state;
	uint64_t srid = 0;

	UNUSED(ctx);
	*done = !rest->len;
	if (*done)
		return NULL;
	(void)str_u64(take_field(rest, '\t'), &srid);
	out[0] = val_int(EX_INT4, (int64_t)srid);
	out[1] = val_str(EX_TEXT, take_field(rest, '\t'));
	out[2] = val_str(EX_TEXT, take_field(rest, '\t'));
	out[3] = val_str(EX_TEXT, take_field(rest, '\n'));
	return NULL;
}

static const struct ex_set systems = {systems_open, systems_next, NULL};

static const struct ex_func funcs[] = {
    {FN_HEAD(2205100, "skaidb.reference_systems", EX_RECORD), .set = &systems,
	.volatility = EX_STABLE,
	FN_COLUMNS({"srid", EX_INT4, -1}, {"auth_name", EX_TEXT, -1},
	    {"srtext", EX_TEXT, -1}, {"proj4text", EX_TEXT, -1})},
};
GW_FUNCTIONS(postgis);
