/* The compiled routines that a session keeps. A run takes an instance out of
 * the cache and puts it back at its end, so a recursive call, or one after the
 * routine was replaced, gets another instance. */
#include "gateway/plpgsql/frame.h"
#include "gateway/session/identity.h"
#include "gateway/settings/settings_checks.h"

#define IDLE_MAX 256u
/* The share of a session's memory that idle instances may hold. */
#define MEMORY_DIVISOR 8u
/* An idle instance keeps the buffers of its variables up to this size. */
#define BUFFER_KEPT 1024u

struct gw_pl_state *
gw_pl_state(struct gw_session *s)
{
	struct gw_session_caches *c = gw_session_caches(s);

	if (!c->plpgsql) {
		c->plpgsql = NEW(c->arena, struct gw_pl_state);
		list_init(&c->plpgsql->idle);
	}
	return c->plpgsql;
}

static void
take(struct gw_pl_state *state, struct pl_instance *in)
{
	list_del(&in->link);
	state->n_idle--;
	state->bytes -= in->bytes;
}

static uint64_t
maintenance_of(const struct gw_session *s)
{
	const struct gw_maintenance *m = gw_identity_maintenance(s);

	return m ? m->number : 0;
}

struct pl_instance *
gw_pl_take(struct gw_session *s,
    bool (*fits)(const struct pl_instance *in, const void *arg),
    const void *arg)
{
	struct gw_pl_state *state = gw_pl_state(s);

	for (struct list *l = state->idle.prev; l != &state->idle;
	     l = l->prev) {
		struct pl_instance *in =
		    LIST_ENTRY(l, struct pl_instance, link);

		if (in->maintenance == maintenance_of(s) && fits(in, arg)) {
			take(state, in);
			return in;
		}
	}
	return NULL;
}

bool
gw_pl_setting_is(
    const struct gw_session *s, const char *name, const char *value)
{
	const char *now = gw_setting_get(gw_session_settings(s), name);

	return now && str_ieq(str_c(now), str_c(value));
}

static void
read_options(const struct gw_session *s, struct pl_function *fn)
{
	const char *conflict = "plpgsql.variable_conflict";
	const char *print = "plpgsql.print_strict_params";

	if (gw_pl_setting_is(s, conflict, "use_variable"))
		fn->conflict = SQL_NAME_VARIABLE;
	if (gw_pl_setting_is(s, conflict, "use_column"))
		fn->conflict = SQL_NAME_COLUMN;
	fn->print_strict_params =
	    gw_setting_flag(gw_session_settings(s), print, false);
}

struct err *
gw_pl_compile(struct gw_session *s, struct arena *a,
    const struct pl_function *fn, struct pl_instance **out)
{
	struct arena *own = arena_new(gw_session_caches(s)->arena, "PL/pgSQL");
	struct pl_instance *in = NEW(own, struct pl_instance);
	struct err *e;

	in->arena = own;
	in->refs = 1;
	in->maintenance = maintenance_of(s);
	in->function = sql_pl_function_copy(own, fn);
	read_options(s, &in->function);
	e = gw_check_body_quotes(gw_session_settings(s), own, str_c(fn->body));
	if (!e)
		e = sql_pl_parse(own, &in->function, &in->program);
	if (e) {
		e = err_copy(a, e);
		arena_free(own);
		return e;
	}
	in->slots = NEW_N(own, struct pl_slot, in->program->n_vars);
	in->values = NEW_N(own, struct val, in->program->n_vars);
	for (uint32_t i = 0; i < in->program->n_vars; i++)
		in->values[i] = val_null(EX_TEXT);
	in->cached = NEW_N(own, struct pl_cached, in->program->n_sql + 1);
	in->sites = NEW_N(own, struct pl_site, in->program->n_sql + 1);
	in->types_version = 1;
	in->resized = true;
	*out = in;
	return NULL;
}

void
gw_pl_unref_ev(void *instance)
{
	struct pl_instance *in = instance;

	if (!--in->refs)
		arena_free(in->arena);
}

void
gw_pl_discard(struct pl_instance *in)
{
	for (uint32_t i = 0; i < in->program->n_sql; i++)
		gw_pl_forget_plan(&in->cached[i]);
	gw_pl_unref_ev(in);
}

static void
shrink(struct pl_instance *in)
{
	for (uint32_t i = 0; i < in->program->n_vars; i++) {
		struct pl_slot *slot = &in->slots[i];

		if (slot->room <= BUFFER_KEPT)
			continue;
		arena_free(slot->arena);
		slot->arena = NULL;
		slot->room = 0;
		in->values[i].null = true;
	}
	in->bytes = arena_bytes(in->arena);
	for (uint32_t i = 0; i < in->program->n_sql; i++) {
		const struct gw_statement *st = in->cached[i].statement;

		if (st)
			in->bytes += arena_bytes(st->arena);
		if (st && st->plan)
			in->bytes += arena_bytes(st->plan->arena);
	}
	in->resized = false;
}

void
gw_pl_put_back(struct gw_session *s, struct pl_instance *in)
{
	struct gw_pl_state *state = gw_pl_state(s);
	size_t max =
	    gw_session_worker(s)->conf->session_memory / MEMORY_DIVISOR;

	if (in->resized)
		shrink(in);
	list_push(&state->idle, &in->link);
	state->n_idle++;
	state->bytes += in->bytes;
	while (state->n_idle > IDLE_MAX || state->bytes > max) {
		in = LIST_ENTRY(state->idle.next, struct pl_instance, link);
		take(state, in);
		gw_pl_discard(in);
	}
}
