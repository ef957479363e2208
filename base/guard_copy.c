#include "base/guard_copy.h"

#include "base/guard_int.h"

#define PIECE (1u << 20)

/* An error is left for the statement's next check to find again. */
static void
run_ambient_check(void)
{
	const struct guard *g = guard_state.ambient;
	struct guard_frame *outer;
	struct arena *errors;

	if (!g || !g->check || !atomic_load(&guard_ticks))
		return;
	outer = guard_suspend();
	errors = arena_new(NULL, "check");
	(void)g->check(g->check_arg, errors);
	arena_free(errors);
	guard_resume(outer);
}

void
guard_copy_large(char *to, struct str from)
{
	for (; from.len > PIECE; to += PIECE, from = str_skip(from, PIECE)) {
		memcpy(to, from.p, PIECE);
		if (guard_has_check())
			guard_poll();
		else
			run_ambient_check();
	}
	memcpy(to, from.p, from.len);
}

void
guard_quoted(struct buf *b, struct str s, char quote, char escape)
{
	buf_u8(b, (uint8_t)quote);
	for (size_t i = 0; i < s.len; i++) {
		guard_poll();
		if (s.p[i] == quote || s.p[i] == escape)
			buf_u8(b, (uint8_t)escape);
		buf_u8(b, (uint8_t)s.p[i]);
	}
	buf_u8(b, (uint8_t)quote);
}
