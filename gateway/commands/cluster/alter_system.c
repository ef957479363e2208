/* ALTER SYSTEM (doc/internals/settings.md). */
#include "cluster/options.h"
#include "cluster/retention.h"
#include "gateway/auth/auth.h"
#include "gateway/commands/cluster/cluster.h"
#include "gateway/schema/change.h"
#include "gateway/settings/postgres_conf.h"
#include "gateway/settings/postgres_ignored.h"
#include "gateway/settings/program_options.h"
#include "gateway/settings/settings_base.h"

struct assignment {
	const char *name;  /* NULL: RESET ALL */
	const char *value; /* NULL: RESET */
	bool of_nodes;     /* nodes have an option of this name */
	/* Why the name cannot be set. It can be reset nevertheless if another
	 * release has stored it. */
	struct err *bad_name;
	const char *unit_warning; /* or NULL */
	struct gw_ignored ignored;
};

/* ---- checking ---- */

static struct err *
local_option(struct arena *a, const char *name)
{
	return err_hint(ERR(a, ERRCODE_CANT_CHANGE_RUNTIME_PARAM,
			    "parameter \"%s\" cannot be changed", name),
	    "Set it in the configuration of each node or gateway.");
}

/* Only the nodes know their local options. */
static struct err *
unknown_name(struct gw_portal *p, const char *name)
{
	uint32_t n;
	const struct gw_node_options *nodes =
	    gw_node_options(&p->stmt, p->arena, false, &n);
	struct err *e;

	for (uint32_t i = 0; i < n; i++)
		if (gw_node_option(&nodes[i], str_c(name)))
			return local_option(p->arena, name);
	e = ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
	    "unrecognized configuration parameter \"%s\"", name);
	if (str_has_prefix(str_c(name), STR("gateway.")))
		return err_hint(e, "The options of gateways have no prefix.");
	return e;
}

static struct err *
check_connections(struct gw_portal *p, const char *name, int64_t number)
{
	const struct gw_auth_conf *now = gw_auth_conf(p->stmt.worker->auth);
	int64_t most = now->connections_max, reserved = now->reserved;

	if (strcmp(name, "connections_max") == 0)
		most = number;
	else if (strcmp(name, "superuser_reserved_connections") == 0)
		reserved = number;
	if (reserved < most)
		return NULL;
	return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "superuser_reserved_connections (%lld) must be less than "
	    "connections_max (%lld)",
	    (long long)reserved, (long long)most);
}

static struct err *
check_option(
    struct gw_portal *p, const struct conf_item *item, struct assignment *x)
{
	const struct conf_rule *rule = conf_rule_find(cl_option_rules, x->name);
	int64_t number;

	if (!rule)
		return local_option(p->arena, x->name);
	x->of_nodes = str_has_prefix(str_c(x->name), STR("storage.")) ||
		      strcmp(x->name, "log_level") == 0 ||
		      strcmp(x->name, "log_format") == 0;
	if (!x->value)
		return NULL;
	/* The session parameter of the same name knows the valid texts. */
	if (item->kind == CONF_TEXT && gw_setting_name(NULL, x->name))
		return gw_setting_check_base(p->arena, x->name, x->value);
	x->value = gw_postgres_delay(p->arena, item, x->value);
	x->unit_warning = conf_unit_warning(p->arena, item, x->value);
	TRY(conf_check(p->arena, item, rule, &x->value, &number));
	return check_connections(p, x->name, number);
}

/* Returns the option of gateways or nodes with this name, or NULL. */
static const struct conf_item *
find_option(struct gw_worker *w, struct arena *a, const char *name)
{
	struct conf_state state;

	return gw_option_state(w, a, name, &state)
		   ? state.item
		   : cl_node_option(str_c(name));
}

/* Makes the name and the value canonical. */
static struct err *
check(struct gw_portal *p, struct assignment *x)
{
	const char *parameter = gw_setting_name(NULL, x->name);
	const struct conf_item *item;

	x->name = gw_option_name(p->arena, x->name);
	item = find_option(p->stmt.worker, p->arena, x->name);
	if (item)
		return check_option(p, item, x);
	if (parameter)
		x->name = parameter;
	else if (!strchr(x->name, '.') || gw_option_is_reserved(x->name))
		return unknown_name(p, x->name);
	return gw_setting_check_base(p->arena, x->name, x->value);
}

/* As check, but lets a parameter that only PostgreSQL needs be ignored. */
static struct err *
check_or_ignore(struct gw_portal *p, struct assignment *x)
{
	struct err *e = check(p, x);

	if (!e || find_option(p->stmt.worker, p->arena, x->name))
		return e;
	TRY(gw_postgres_ignores(p->arena, x->name, x->value, &x->ignored));
	if (!x->ignored.why && gw_postgres_is_local(x->name))
		return local_option(p->arena, x->name);
	return x->ignored.why ? NULL : e;
}

static struct err *
value_text(struct arena *a, const struct sql_set *set, const char **out)
{
	struct buf all;

	if (!gw_postgres_is_list(set->name))
		return gw_setting_text(a, set->name, &set->args, out);
	buf_init(&all, a);
	for (uint32_t i = 0; i < set->args.n; i++) {
		const char *item;

		TRY(gw_setting_text(a, set->name,
		    &(struct sql_exprs){&set->args.items[i], 1}, &item));
		buf_printf(&all, "%s%s", i ? ", " : "", item);
	}
	*out = buf_cstr(&all);
	return NULL;
}

/* ---- storing ---- */

/* Returns the retention's value in the list, or CL_RETENTION_LOCAL. */
static int64_t
stored_retention(
    struct gw_worker *w, struct arena *a, struct str list, const char *name)
{
	const struct conf_item *item = find_option(w, a, name);
	const char *text = conf_stored_text(a, list, name);
	int64_t number;

	return item && text && !conf_check(a, item, NULL, &text, &number)
		   ? number
		   : CL_RETENTION_LOCAL;
}

/* Returns the former values that go with the new settings. Any change counts,
 * because only each process knows whether its own value was longer. */
static struct str
former_values(struct gw_change *ch, struct str list)
{
	struct gw_worker *w = ch->stmt->worker;
	struct str old = cl_stored_settings(ch->catalog);
	struct str former = cl_former_settings(ch->catalog);
	const char *name;

	if (!w->settings || !gw_has_level(ch->stmt, CL_FEATURE_RETENTION_GRACE))
		return STR("");
	for (size_t i = 0; (name = cl_retention_name(i)); i++) {
		int64_t was = stored_retention(w, ch->own, old, name);

		if (was != stored_retention(w, ch->own, list, name))
			former = cl_retention_keep(
			    ch->own, former, name, was, UINT64_MAX);
	}
	return cl_retention_trim(ch->own, former, gw_peers_time_us(w->peers),
	    (uint64_t)cl_option_under(w->settings, list, "retention_grace"));
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	const struct assignment *x = arg;
	struct cl_object o = *cl_find(ch->catalog, CL_CLUSTER, 0);
	struct str old = cl_stored_settings(ch->catalog), list = STR("");
	struct buf all;

	if (x->value)
		list = cl_options_set(
		    ch->own, old, str_c(x->name), str_c(x->value));
	else if (x->name)
		list = cl_options_reset(ch->own, old, str_c(x->name));
	buf_init(&all, ch->own);
	buf_str(&all, list);
	buf_str(&all, former_values(ch, list));
	if (x->value && all.len > CL_SETTINGS_MAX)
		return ERR(ch->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "the settings of ALTER SYSTEM may take at most %u bytes",
		    CL_SETTINGS_MAX);
	ch->nothing = str_eq(list, old);
	if (ch->nothing)
		return x->bad_name;
	o.u.cluster.settings = buf_view(&all);
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* ---- reporting ---- */

/* The nodes that have one outcome, and the first of them. */
struct tally {
	uint32_t n;
	struct str alias;
	const struct cl_option_state *option;
};

static void
count(struct tally *t, struct str alias, const struct cl_option_state *option)
{
	if (!t->n++) {
		t->alias = alias;
		t->option = option;
	}
}

static const char *
nodes_text(struct arena *a, const struct tally *t)
{
	if (t->n == 1)
		return arena_printf(a, "node \"%.*s\"", STR_FMT(t->alias));
	return arena_printf(
	    a, "node \"%.*s\" and %u more", STR_FMT(t->alias), t->n - 1);
}

/* After RESET ALL, any option that waits for a restart is of interest. */
static const struct cl_option_state *
option_of(const struct gw_node_options *node, const char *name)
{
	if (name)
		return gw_node_option(node, str_c(name));
	for (uint32_t i = 0; i < node->state->n_options; i++)
		if (node->state->options[i].pending)
			return &node->state->options[i];
	return NULL;
}

static void
report_nodes(struct gw_portal *p, const char *name)
{
	struct tally silent = {0}, refusing = {0}, pending = {0};
	struct arena *a = p->arena;
	uint32_t n;
	const struct gw_node_options *nodes =
	    gw_node_options(&p->stmt, a, true, &n);

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_option_state *o =
		    nodes[i].state ? option_of(&nodes[i], name) : NULL;

		if (!nodes[i].state)
			count(&silent, nodes[i].alias, NULL);
		else if (o && o->refusal.len)
			count(&refusing, nodes[i].alias, o);
		else if (o && o->pending)
			count(&pending, nodes[i].alias, o);
	}
	if (refusing.n)
		gw_session_warn(p->session, a, ERRCODE_WARNING,
		    "the value of \"%.*s\" is not used by %s: %.*s",
		    STR_FMT(refusing.option->name), nodes_text(a, &refusing),
		    STR_FMT(refusing.option->refusal));
	if (pending.n)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "the change of \"%.*s\" needs a restart of %s",
		    STR_FMT(pending.option->name), nodes_text(a, &pending));
	if (silent.n)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "%s did not confirm the change, and will get it later",
		    nodes_text(a, &silent));
}

static void
report_gateway(struct gw_portal *p, const char *name)
{
	const struct conf *c = p->stmt.worker->settings;
	struct conf_state x = {.refusal = NULL};
	const char *pin = c ? gw_postgres_pinned_by(c, name) : NULL;

	if (!c || cl_node_option(str_c(name)))
		return;
	if (!conf_state_of(c, p->arena, name, &x) && !conf_uses_stored(c))
		x.refusal = "stored_settings is off";
	if (pin)
		x.refusal = arena_printf(p->arena, "%s overrides it", pin);
	if (x.refusal)
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "the value of \"%s\" is not used by this gateway: %s", name,
		    x.refusal);
}

static void
report_ignored(struct gw_portal *p, const char *name, struct gw_ignored how)
{
	const char *text = arena_printf(
	    p->arena, "parameter \"%s\" is ignored: %s", name, how.why);

	conf_log_ignored(name, CONF_CLUSTER_SOURCE, how.why, how.warns);
	if (how.warns)
		gw_session_warn(
		    p->session, p->arena, ERRCODE_WARNING, "%s", text);
	else
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION, "%s", text);
}

/* A gateway assumes the default for the nodes' own value of an option. */
static void
report_grace(struct gw_portal *p, const char *name)
{
	struct gw_worker *w = p->stmt.worker;
	const struct cl_catalog *c = gw_worker_catalog(w);
	struct arena *a = p->arena;
	const struct conf_item *item = find_option(w, a, name);
	int64_t value = stored_retention(w, a, cl_stored_settings(c), name);
	int64_t local, longest;
	struct conf_state state;

	if (!item || !w->settings)
		return;
	if (conf_state_of(w->settings, a, name, &state))
		(void)conf_int_under(w->settings, STR(""), name, &local);
	else if (conf_check(a, item, NULL, &(const char *){item->dflt}, &local))
		return;
	if (value == CL_RETENTION_LOCAL)
		value = local;
	longest = cl_retention_longest(cl_former_settings(c), name, value,
	    local, gw_peers_time_us(w->peers));
	if (longest != value)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "\"%s\" is now %s, but deletions follow its former value "
		    "until retention_grace has passed",
		    name, conf_number_text(a, item, value));
}

struct err *
gw_util_system(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_set *set = &p->st->stmt->u.set;
	struct assignment x = {
	    .name = set->kind == SQL_SET_RESET_ALL ? NULL : set->name};

	if (!gw_session_info(s).superuser)
		return x.name ? ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				    "permission denied to set parameter \"%s\"",
				    x.name)
			      : ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				    "permission denied to perform ALTER SYSTEM "
				    "RESET ALL");
	TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_ALTER_SYSTEM));
	if (set->kind == SQL_SET_VALUE)
		TRY(value_text(p->arena, set, &x.value));
	if (x.value && strchr(x.value, '\n'))
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "ALTER SYSTEM value must not contain a newline");
	x.bad_name = x.name ? check_or_ignore(p, &x) : NULL;
	if (x.value && x.bad_name)
		return x.bad_name;
	if (x.value && x.ignored.why) {
		report_ignored(p, x.name, x.ignored);
		return NULL;
	}
	TRY(gw_change_run(&p->stmt, p->arena, decide, &x));
	if (x.unit_warning)
		gw_session_warn(
		    s, p->arena, ERRCODE_WARNING, "%s", x.unit_warning);
	for (size_t i = 0; cl_retention_name(i); i++)
		if (!x.name || strcmp(x.name, cl_retention_name(i)) == 0)
			report_grace(p, cl_retention_name(i));
	if (x.value)
		report_gateway(p, x.name);
	if (!x.name || x.of_nodes)
		report_nodes(p, x.name);
	return NULL;
}
