#include "gateway/kv/rules.h"

#include "cluster/feature.h"
#include "expr/text/compiled_rules.h"
#include "gateway/kv/everyone.h"

#define ANSWER_US 2000000u
#define PAUSE_US  20000u

static bool
is_pending_on_a_node(
    struct gw_worker *w, struct arena *parent, struct str locale)
{
	struct arena *a = arena_new(parent, "rules");
	const struct cl_rules_compile m = {locale};
	struct gw_everyone all;
	bool pending = false;

	gw_everyone_ask(&all, w, a, CL_MSG_RULES_COMPILE, &m);
	while (gw_everyone_wait(&all, all.begun_us + ANSWER_US))
		continue;
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_rules_state *state =
		    gw_everyone_reply(&all, i, CL_MSG_RULES_STATE);

		pending |= state && state->pending;
	}
	gw_everyone_end(&all);
	arena_free(a);
	return pending;
}

/* The check comes first, because a cancel can stop only that compilation. */
struct err *
gw_rules_prepare(struct gw_stmt *s, struct arena *a, struct str locale)
{
	struct gw_worker *w = s->worker;

	if (!ex_tailored_rules(locale).len)
		return NULL;
	TRY(ex_rules_check(a, locale));
	(void)ex_rules_request(locale);
	while (gw_level(w) >= CL_FEATURE_COMPILE_RULES &&
	       is_pending_on_a_node(w, a, locale)) {
		(void)fiber_sleep(w->world, world_mono_us(w->world) + PAUSE_US);
		TRY(gw_stmt_breathe(s, a));
	}
	TRY(ex_rules_await(a, locale));
	return gw_stmt_breathe(s, a);
}
