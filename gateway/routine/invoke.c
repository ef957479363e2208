/* What surrounds the body of a routine: its activation, SECURITY DEFINER and
 * SET clauses. */
#include "cluster/options.h"
#include "gateway/plpgsql/call.h"
#include "gateway/routine/invocation.h"
#include "gateway/routine/maintenance.h"
#include "gateway/routine/routine.h"
#include "gateway/session/audit.h"
#include "gateway/session/identity.h"
#include "gateway/session/internal.h"
#include "gateway/session/layout.h"
#include "gateway/session/redefined.h"
#include "gateway/settings/settings_identity.h"
#include "gateway/settings/settings_info.h"
#include "gateway/worker/view.h"
#include "sql/ast/ast_trigger.h"
#include "sql/bind/locale.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/former.h"

struct err *
gw_results_add(struct gw_results *r, struct arena *a, struct val v)
{
	struct gw_set_item *next = NEW(r->arena, struct gw_set_item);
	struct err *e;

	next->value = val_copy(r->arena, v);
	*(r->last ? &r->last->next : &r->first) = next;
	r->last = next;
	e = arena_check(r->arena);
	return e ? err_copy(a, e) : NULL;
}

/* ---- PL/pgSQL ---- */

static struct err *
enter_ev(void *arg, struct arena *a)
{
	const struct gw_invocation *in = arg;

	return gw_nested_enter(in->session, a);
}

static struct err *
end_transaction_ev(void *arg, struct arena *a, bool commit, bool chain)
{
	const struct gw_invocation *in = arg;

	return gw_nested_end_transaction(in->session, a, commit, chain);
}

static struct err *
emit_ev(void *arg, struct arena *a, struct val v)
{
	const struct gw_invocation *in = arg;

	return gw_results_add(in->results, a, v);
}

static uint32_t
declared_oid(struct sql_declared t)
{
	return t.domain ? t.domain : t.type;
}

static __attribute__((noinline)) struct err *
check_maintenance(struct gw_session *s, struct arena *a)
{
	struct gw_env env;

	gw_env_now(s, &env);
	return gw_maintenance_check(a, &env.sql);
}

static struct err *
run_body(struct gw_invocation *in, struct arena *a, struct val *out)
{
	const struct sql_callable *f = in->callable;
	struct gw_pl_call call = {.routine = in->routine,
	    .args = in->args,
	    .layout = in->layout,
	    .trigger = in->trigger,
	    .for_event = in->event != NULL,
	    .enter = enter_ev,
	    .end_transaction = end_transaction_ev,
	    .emit = emit_ev,
	    .arg = in};

	if (gw_identity_maintenance(in->session))
		TRY(check_maintenance(in->session, a));
	if (in->routine->language == CL_LANGUAGE_SQL)
		return gw_sql_body_run(in, a, out);
	if (f) {
		uint32_t *types = NEW_N(a, uint32_t, in->routine->n_args + 1);

		for (uint32_t i = 0; i < in->routine->n_args; i++)
			types[i] = declared_oid(f->args[i]);
		call.types = types;
		call.returns = declared_oid(f->result);
		call.columns = f->shape;
		call.collation = f->collation;
	}
	if (gw_nested_portal(in->session))
		call.env = &gw_nested_portal(in->session)->ex;
	return gw_pl_call(in->session, a, &call, out);
}

/* ---- SET clauses ---- */

struct saved_setting {
	const char *name, *value;
	struct saved_setting *older;
};

static struct err *
apply_settings(struct gw_session *s, struct arena *a, struct str list,
    struct saved_setting **saved)
{
	struct str name, value;

	while (cl_options_next(&list, &name, &value)) {
		struct saved_setting *was = NEW(a, struct saved_setting);
		struct ex_setting set = {.name = arena_cstr(a, name),
		    .value = arena_cstr(a, value),
		    .set = true,
		    .local = true};

		*was = (struct saved_setting){set.name,
		    gw_setting_save(gw_session_settings(s), a, set.name),
		    *saved};
		TRY(gw_session_setting(s, a, &set));
		*saved = was;
	}
	return NULL;
}

/* The values were in force before, so they need no privilege. A plain SET in
 * the body outlasts the call. */
static struct err *
restore_settings(
    struct gw_session *s, struct arena *a, const struct saved_setting *was)
{
	struct err *first = NULL;

	gw_settings_trust(gw_session_settings(s), true);
	for (; was; was = was->older) {
		struct err *e =
		    gw_settings_span_has_set(gw_session_settings(s), was->name)
			? NULL
			: gw_setting_set(gw_session_settings(s), a, was->name,
			      was->value, GW_SET_LOCAL);

		first = first ? first : e;
	}
	gw_settings_trust(gw_session_settings(s), false);
	return first;
}

struct err *
gw_routine_with_settings(struct gw_session *s, struct arena *a,
    const struct cl_routine *r, struct err *(*action)(void *arg), void *arg)
{
	struct saved_setting *saved = NULL;
	struct gw_settings_span span;
	struct err *e, *restoring;

	gw_settings_span_begin(gw_session_settings(s), &span);
	e = apply_settings(s, a, r->settings, &saved);
	if (!e)
		e = action(arg);
	restoring = restore_settings(s, a, saved);
	if (gw_settings_span_end(gw_session_settings(s)))
		gw_session_settings_changed(s);
	return e ? e : restoring;
}

/* Each activation with an owner is part of one of these. */
struct routine_run {
	struct gw_activation act; /* first */
	const struct cl_routine *routine;
	uint64_t path_version; /* of the caller */
};

static const struct cl_routine *
routine_of(const struct gw_activation *act)
{
	return act->owner ? ((const struct routine_run *)act)->routine : NULL;
}

const struct cl_routine *
gw_routine_running(const struct gw_session *s)
{
	const struct gw_activation *act = gw_nested_routine(s);

	while (act && !act->owner)
		act = act->outer;
	return act ? routine_of(act) : NULL;
}

bool
gw_routine_keeps_results(const struct gw_session *s)
{
	for (const struct gw_activation *act = gw_nested_routine(s); act;
	     act = act->outer) {
		const struct cl_routine *r = routine_of(act);

		if (r && r->volatility == CL_IMMUTABLE &&
		    !sql_routine_is_exact(r))
			return true;
	}
	return false;
}

static bool
has_chosen_path(const struct gw_session *s, const struct routine_run *run)
{
	struct str list = run->routine->settings, name, value;

	while (cl_options_next(&list, &name, &value))
		if (str_ieq(name, STR("search_path")))
			return true;
	return run->path_version !=
	       gw_settings_derived(gw_session_settings(s))->path_version;
}

/* A routine's choice is that of the nearest definer around it. Without one, the
 * routine is a table's code, which runs as the current role. */
bool
gw_routine_path_is_trusted(const struct gw_session *s, bool session,
    bool (*trusts)(void *arg, uint32_t role), void *arg)
{
	bool chosen = false, has_definer = false;

	for (const struct gw_activation *act = gw_nested_routine(s); act;
	     act = act->outer) {
		const struct cl_routine *r = routine_of(act);

		chosen |=
		    r && has_chosen_path(s, (const struct routine_run *)act);
		if (!r || !r->security_definer)
			continue;
		if (!trusts(arg, r->owner))
			return false;
		if (chosen)
			return true;
		has_definer = true;
	}
	return session || (chosen && !has_definer);
}

/* Whether an immutable function is running, and neither it nor a routine that
 * it has called sets the compatibility level. */
static bool
serves_immutable(const struct gw_activation *act)
{
	for (; act; act = act->outer) {
		const struct cl_routine *r = routine_of(act);

		if (!r)
			continue;
		if (ex_routine_level(r))
			return false;
		if (r->volatility == CL_IMMUTABLE)
			return true;
	}
	return false;
}

/* Tables store the results of an immutable function, so these must not depend
 * on the caller's compatibility level, not even through a helper. */
static __attribute__((noinline)) struct str
settings_of(struct gw_session *s, struct arena *a, const struct cl_routine *r)
{
	uint32_t level =
	    gw_settings_derived(gw_session_settings(s))->compat_level;

	if (r->settings.len) {
		struct cl_routine pinned = {.settings = r->settings};

		if (ex_routine_confirm_pin(a, &pinned))
			return pinned.settings;
	}
	if (!EX_CHANGES_RESULTS(level) ||
	    (r->volatility != CL_IMMUTABLE &&
		!serves_immutable(gw_nested_routine(s))) ||
	    !ex_routine_follows_level(r))
		return r->settings;
	return cl_options_set(
	    a, r->settings, STR(EX_COMPAT_SETTING), STR("current"));
}

static struct err *
run_with_settings(struct gw_invocation *in, struct str settings,
    struct arena *a, struct val *out)
{
	struct gw_session *s = in->session;
	struct saved_setting *saved = NULL;
	struct err *e = apply_settings(s, a, settings, &saved);
	struct err *restoring;

	if (!e)
		e = run_body(in, a, out);
	restoring = restore_settings(s, a, saved);
	/* No statement is there to end the transaction of the settings. */
	if (saved && !gw_nested_portal(s) && !gw_nested_routine(s)->outer)
		gw_session_settings_end(s, !e);
	return e ? e : restoring;
}

/* ---- calls ---- */

static struct err *
run_activation(struct gw_invocation *in, struct arena *a, struct val *out)
{
	struct gw_session *s = in->session;
	const struct cl_routine *r = in->routine;
	bool definer = r->security_definer;
	struct routine_run run = {.routine = r,
	    .path_version =
		gw_settings_derived(gw_session_settings(s))->path_version,
	    .act = {.trigger = in->trigger,
		.owner = r->owner,
		.locale_of = sql_locale_of(in->layout, r->schema),
		.event = in->event,
		.read_only = r->volatility != CL_VOLATILE,
		.procedure = r->form == CL_PROCEDURE && !definer &&
			     r->language == CL_LANGUAGE_PLPGSQL &&
			     !r->settings.len}};
	struct str settings = settings_of(s, a, r);
	struct gw_settings_span span;
	uint32_t before = 0;
	struct err *e;

	if (!in->trigger && !in->event)
		TRY(gw_audit_call(s, a, r));
	TRY(gw_activation_begin(s, a, &run.act));
	gw_settings_span_begin(gw_session_settings(s), &span);
	if (definer)
		before = gw_identity_set_definer(s, r->owner);
	e = settings.len ? run_with_settings(in, settings, a, out)
			 : run_body(in, a, out);
	if (definer)
		(void)gw_identity_set_definer(s, before);
	gw_activation_end(s, &run.act);
	if (gw_settings_span_end(gw_session_settings(s)))
		gw_session_settings_changed(s);
	return e;
}

/* A domain's constraint may call a routine while parameters are read. */
static __attribute__((noinline)) struct err *
run_between_statements(
    struct gw_invocation *in, struct arena *a, struct val *out)
{
	struct gw_session *s = in->session;
	struct cl_catalog *catalog = cl_catalog_ref(gw_txn_catalog(s));
	struct gw_stmt stmt = {0};
	struct err *e;

	in->layout = catalog;
	gw_nested_idle_begin(s, &stmt, catalog);
	e = run_activation(in, a, out);
	gw_nested_idle_end(s);
	cl_catalog_unref(catalog);
	return e;
}

/* A replacement may add or move an OUT argument. */
static bool
same_arguments(const struct cl_routine *x, const struct cl_routine *y)
{
	if (x->n_args != y->n_args)
		return false;
	for (uint32_t i = 0; i < x->n_args; i++)
		if (cl_arg_is_input(&x->args[i]) !=
		    cl_arg_is_input(&y->args[i]))
			return false;
	return true;
}

/* The transaction may have replaced the function since its caller, such as an
 * open cursor, was planned. PostgreSQL then runs the new PL/pgSQL body. */
static __attribute__((noinline)) struct err *
run_newest(struct gw_invocation *in, struct arena *a, struct val *out)
{
	struct cl_catalog *now = cl_catalog_ref(gw_txn_catalog(in->session));
	const struct cl_routine *planned = in->routine;
	const struct cl_object *o = cl_find(now, CL_ROUTINE, planned->id);
	struct err *e;

	/* Without a hold, any change was committed by another session. */
	if (o && (cl_id_is_temp(o->id) ||
		     cl_find(gw_worker_catalog(gw_session_worker(in->session)),
			 CL_HOLD, o->id)))
		in->routine = &o->u.routine;
	if (in->routine->language == planned->language &&
	    in->routine->volatility == planned->volatility &&
	    same_arguments(in->routine, planned))
		e = run_activation(in, a, out);
	else
		e = ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "the language, volatility or arguments of function "
		    "\"%.*s\" changed while a query that calls it was open",
		    STR_FMT(planned->name));
	in->routine = planned;
	cl_catalog_unref(now);
	return e;
}

struct err *
gw_invoke(struct gw_invocation *in, struct arena *a, struct val *out)
{
	const struct gw_stmt *stmt = gw_session_stmt(in->session);
	struct cl_catalog *present = NULL;
	struct err *e;

	TRY(gw_internal_check(in->session, a, in->routine));
	if (!stmt)
		return run_between_statements(in, a, out);
	in->layout = in->trigger && in->trigger->layout
			 ? in->trigger->layout
			 : gw_running_layout(in->session);
	if (!in->layout && in->trigger)
		in->layout = stmt->catalog;
	if (!in->layout)
		in->layout = present =
		    cl_catalog_ref(gw_txn_catalog(in->session));
	if (stmt->view && stmt->view->txn &&
	    in->routine->language == CL_LANGUAGE_PLPGSQL)
		e = run_newest(in, a, out);
	else
		e = run_activation(in, a, out);
	cl_catalog_unref(present);
	return e ? e : gw_redefined_adopt(in->session);
}
