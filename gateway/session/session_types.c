/* The hook through which expressions learn about the session's user types. */

#include "base/guard.h"
#include "cluster/hierarchy.h"
#include "gateway/plpgsql/call.h"
#include "gateway/routine/routine.h"
#include "gateway/session/identity.h"
#include "gateway/session/layout.h"
#include "gateway/session/nested.h"
#include "gateway/session/recent_values.h"
#include "gateway/session/session_int.h"
#include "gateway/session/spatial_systems.h"
#include "gateway/session/tid_handles.h"
#include "gateway/session/txn/txn_definitions.h"
#include "sql/bind/check.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/user_type.h"
#include "sql/bind/value.h"
#include "sql/routine/call.h"
#include "upgrade/catalog/convert.h"

/* How long the catalog's leader is waited for when a label is unknown. */
#define NEWS_US 3000000u

struct gw_types {
	struct ex_user_types hook;
	struct gw_session *session;
	struct sql_domains *domains;
	struct gw_recent_values *recent;
	struct gw_spatial_systems *systems; /* NULL until one is read */
	uint32_t lost; /* the enum of a value that had no label; 0: none */
	bool in_json_cast;
};

static bool
describe_ev(void *arg, struct arena *a, uint32_t oid, struct ex_user_type *out)
{
	const struct gw_types *t = arg;
	struct gw_env env;

	gw_identity_for_output(t->session, gw_names_env(t->session, &env));
	if (gw_layout_is_kept(t->session, oid) &&
	    env.sql.catalog == gw_txn_catalog(t->session))
		env.sql.catalog = gw_running_layout(t->session);
	return sql_user_type_describe(a, &env.sql, oid, out);
}

static void
to_present_ev(void *arg, bool for_keys, struct ex_refit *out)
{
	gw_layout_to_present(((struct gw_types *)arg)->session, for_keys, out);
}

static struct err *
check_domain_ev(void *arg, struct arena *a, uint32_t domain, struct val v)
{
	const struct gw_types *t = arg;
	struct gw_env env;
	/* The constraints may yield. */
	struct cl_catalog *pinned = cl_catalog_ref(gw_txn_catalog(t->session));
	const struct ex_refit refit = {
	    gw_running_layout(t->session), .to = pinned};
	struct gw_layout_scope present = {0};
	struct err *e = ex_refit(a, &refit, &v);

	gw_env_now(t->session, &env);
	gw_layout_enter(t->session, &present);
	if (!e)
		e = sql_domains_check(t->domains, a, &env.sql, domain, v);
	gw_layout_leave(t->session);
	cl_catalog_unref(pinned);
	return e;
}

static const struct cl_type *
enum_type_ev(void *arg, uint32_t oid, bool newest)
{
	const struct gw_types *t = arg;
	struct gw_session *s = t->session;
	const struct cl_object *o;

	if (newest && !t->lost)
		(void)gw_catalog_confirm(
		    s->w->catalog, world_mono_us(s->world) + NEWS_US);
	o = sql_type_object(gw_names_catalog(s), oid);
	/* The statement that is running may outlive the type. */
	if (!o && s->stmt)
		o = sql_type_object(s->stmt->catalog, oid);
	return o ? &o->u.type : NULL;
}

static void
label_lost_ev(void *arg, uint32_t oid)
{
	((struct gw_types *)arg)->lost = oid;
}

static bool
inherits_ev(void *arg, uint32_t child, uint32_t ancestor)
{
	const struct cl_catalog *c =
	    gw_names_catalog(((struct gw_types *)arg)->session);
	const struct cl_object *below = sql_type_object(c, child);
	const struct cl_object *above = sql_type_object(c, ancestor);

	return below && above && below->kind == CL_TABLE &&
	       above->kind == CL_TABLE &&
	       cl_descends_from(c, &below->u.table, &above->u.table);
}

static bool
quotes_all_ev(void *arg)
{
	const struct gw_session *s = ((struct gw_types *)arg)->session;

	return s->settings && gw_settings_derived(s->settings)->ex.quote_all;
}

static uint32_t
level_ev(void *arg)
{
	return gw_level(gw_session_worker(((struct gw_types *)arg)->session));
}

/* A routine that began before a raise of the level lacks the SET clause that
 * the raise has added, so it keeps the level of its statement's catalog. */
static uint32_t
value_level_ev(void *arg)
{
	const struct gw_session *s = ((struct gw_types *)arg)->session;
	const struct cl_catalog *c = gw_worker_catalog(s->w);
	uint32_t wanted =
	    s->settings ? gw_settings_derived(s->settings)->compat_level : 0;
	uint32_t level;

	for (const struct gw_activation *r = gw_nested_routine(s); r;
	     r = r->outer)
		if (r->stmt && r->stmt->catalog)
			c = r->stmt->catalog;
	level = ex_converted_level(c);
	return wanted && wanted < level ? wanted : level;
}

static bool
former_rules_ev(void *arg)
{
	const struct gw_session *s = ((struct gw_types *)arg)->session;
	const struct cl_routine *r = gw_routine_running(s);
	uint32_t wanted =
	    s->settings ? gw_settings_derived(s->settings)->compat_level : 0;

	return r ? !sql_routine_is_exact(r)
		 : wanted && wanted < CL_FEATURE_EXACT_TYPES;
}

static bool
has_cast_ev(void *arg, uint32_t from, uint32_t to)
{
	struct gw_session *s = ((struct gw_types *)arg)->session;
	const struct cl_catalog *c = gw_txn_catalog(s);
	struct sql_env env;

	if (!cl_kind_count(c, CL_CAST))
		return false;
	env = (struct sql_env){.catalog = c, .database = s->database};
	return sql_user_cast(&env, from, to, EX_ASSIGNMENT) &&
	       sql_can_cast(&env, from, to, EX_ASSIGNMENT);
}

static struct err *
run_cast(struct gw_session *s, struct arena *a, struct val *v, uint32_t to,
    int32_t typmod, enum ex_coercion how)
{
	struct gw_env *env = NEW(a, struct gw_env);
	struct sql_bind b = {.arena = a, .env = gw_env_now(s, env)};
	struct expr *e = ex_const(a, *v);

	cl_catalog_keep(cl_catalog_ref(gw_txn_catalog(s)), a);
	TRY(sql_apply_user_cast(&b, &e, to, typmod, how));
	return ex_eval(&(struct ex_ctx){.arena = a, .env = &env->ex}, e, v);
}

static struct err *
cast_ev(void *arg, struct arena *a, struct val *v, uint32_t to, int32_t typmod)
{
	return run_cast(
	    ((struct gw_types *)arg)->session, a, v, to, typmod, EX_ASSIGNMENT);
}

/* The function of a cast may itself pass its argument to to_json. */
static struct err *
to_json_ev(void *arg, struct arena *a, struct val *v)
{
	struct gw_types *t = arg;
	const struct sql_env env = {.catalog = gw_txn_catalog(t->session),
	    .database = t->session->database};
	const struct cl_cast *k =
	    sql_user_cast(&env, v->type, EX_JSON, EX_EXPLICIT);
	struct guard_frame *guard;
	struct err *e;

	if (!k || k->method != 'f' || t->in_json_cast ||
	    gw_routine_keeps_results(t->session))
		return NULL;
	guard = guard_suspend();
	t->in_json_cast = true;
	e = run_cast(t->session, a, v, EX_JSON, -1, EX_EXPLICIT);
	t->in_json_cast = false;
	guard_resume(guard);
	return e;
}

static struct ex_outline *
outline_ev(void *arg, struct str bytes)
{
	const struct gw_types *t = arg;
	struct ex_outline *o = gw_pl_outline(t->session, bytes);

	return o ? o : gw_recent_outline(t->recent, bytes);
}

/* Other fibers of the thread have no hook, or one that is not a session's. */
static struct err *
read_system_ev(
    struct arena *a, int32_t srid, struct str name, struct geo_system *out)
{
	const struct ex_user_types *hook = ex_user_types();
	struct gw_types *t;

	if (!hook || hook->outline != outline_ev)
		return ex_geo_no_session(a, srid, name);
	t = hook->arg;
	if (!t->systems)
		t->systems = gw_spatial_systems_new(t->session);
	return gw_spatial_system(t->systems, a, srid, name, out);
}

void
gw_types_end_query(struct gw_types *t)
{
	gw_recent_values_forget(t->recent);
}

struct gw_types *
gw_types_new(struct gw_session *s)
{
	struct gw_types *t = NEW(s->arena, struct gw_types);

	t->hook = (struct ex_user_types){.describe = describe_ev,
	    .check_domain = check_domain_ev,
	    .enum_type = enum_type_ev,
	    .label_lost = label_lost_ev,
	    .quotes_all = quotes_all_ev,
	    .row_ids = gw_tid_handles_start(s),
	    .inherits = inherits_ev,
	    .has_cast = has_cast_ev,
	    .cast = cast_ev,
	    .to_json = to_json_ev,
	    .to_present = to_present_ev,
	    .level = level_ev,
	    .value_level = value_level_ev,
	    .former_rules = former_rules_ev,
	    .outline = outline_ev,
	    .arg = t};
	t->session = s;
	t->domains = sql_domains_new(s->arena);
	t->recent = gw_recent_values_new(s->arena);
	ex_user_types_use(&t->hook);
	ex_geo_use_system_reader(read_system_ev);
	return t;
}

struct err *
gw_types_check(struct gw_types *t, struct arena *a)
{
	uint32_t lost = t->lost;

	t->lost = 0;
	if (!lost)
		return gw_tid_handles_check(t->session->tids, a);
	return err_detail(ERR(a, ERRCODE_UNDEFINED_OBJECT,
			      "could not find the label of a value of the enum "
			      "with OID %u",
			      lost),
	    "The type was dropped, or the catalog leader is unreachable.");
}
