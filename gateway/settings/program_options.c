#include "gateway/settings/program_options.h"

#include <ctype.h>

#include "cluster/options.h"
#include "cluster/settings.h"
#include "gateway/settings/postgres_conf.h"
#include "gateway/settings/settings_base.h"
#include "gateway/system/skaidb/facts.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/kept_level.h"

#define CONFIRM_US 3000000u

const char *
gw_option_name(struct arena *a, const char *name)
{
	char *lower = arena_strdup(a, name);

	for (char *p = lower; *p; p++)
		if (isascii(*p))
			*p = (char)tolower(*p);
	return strcmp(lower, "max_connections") == 0 ? "connections_max"
						     : lower;
}

bool
gw_option_is_reserved(const char *name)
{
	static const char *const sections[] = {"backup.", "cluster.",
	    "fast_path.", "gateway.", "s3.", "storage.", "tls."};

	for (size_t i = 0; i < sizeof sections / sizeof *sections; i++)
		if (str_has_prefix(str_c(name), str_c(sections[i])))
			return true;
	return false;
}

bool
gw_option_state(const struct gw_worker *w, struct arena *a, const char *name,
    struct conf_state *out)
{
	struct str list = cl_stored_settings(gw_worker_catalog(w)), key, value;

	if (w->settings && conf_state_of(w->settings, a, name, out))
		return true;
	*out = (struct conf_state){.item = cl_node_option(str_c(name)),
	    .rule = conf_rule_find(cl_option_rules, name),
	    .origin = CONF_FROM_CLUSTER,
	    .source = CONF_CLUSTER_SOURCE};
	while (out->item && cl_options_next(&list, &key, &value)) {
		if (!str_eq(key, str_c(name)))
			continue;
		out->text = arena_cstr(a, value);
		return !conf_check(
		    a, out->item, out->rule, &out->text, &out->number);
	}
	return false;
}

const char *
gw_origin_name(enum conf_origin origin)
{
	static const char *const names[] = {[CONF_FROM_DEFAULT] = "default",
	    [CONF_FROM_FILE] = "configuration file",
	    [CONF_FROM_CLUSTER] = CONF_CLUSTER_SOURCE,
	    [CONF_FROM_ENVIRONMENT] = "environment variable",
	    [CONF_FROM_FLAG] = "command line"};

	return names[origin];
}

struct base {
	struct arena *arena;
	struct gw_base_value *values;
	uint32_t n, cap;
};

static void
add_value(struct base *b, struct gw_base_value x)
{
	b->values = arena_more(b->arena, b->values, b->n, &b->cap, sizeof x);
	b->values[b->n++] = x;
}

static void
add_extras(struct base *b, struct conf_extras list, enum conf_origin origin)
{
	for (uint32_t i = 0; i < list.n; i++) {
		const struct conf_extra *x = &list.items[i];

		if (x->origin == origin && gw_postgres_is_default(x))
			add_value(b, (struct gw_base_value){x->name, x->text,
					 gw_origin_name(origin)});
	}
}

/* A later value overrides an earlier one. A parameter that is also an option
 * takes the option's value, because a flag or a variable may override the
 * stored one. */
struct gw_base_value *
gw_base_values(
    const struct gw_worker *w, struct arena *a, uint32_t database, uint32_t *n)
{
	uint32_t kept = ex_kept_level(gw_worker_catalog(w), database);
	struct str list = cl_stored_settings(gw_worker_catalog(w)), key, value;
	const struct conf *c = w->settings;
	struct conf_extras extras =
	    c ? conf_extras(c) : (struct conf_extras){.n = 0};
	struct base all = {.arena = a};
	struct conf_state x;

	/* A later value replaces an earlier one. */
	if (kept)
		add_value(&all, (struct gw_base_value){EX_COMPAT_SETTING,
				    arena_printf(a, "%u", kept), "upgrade"});
	add_extras(&all, extras, CONF_FROM_FILE);
	if (c && !conf_uses_stored(c))
		list = STR_NONE;
	while (cl_options_next(&list, &key, &value)) {
		const char *name = arena_cstr(a, key);

		if (gw_option_is_reserved(name) ||
		    (c && conf_state_of(c, a, name, &x)))
			continue;
		add_value(&all, (struct gw_base_value){name,
				    arena_cstr(a, value), CONF_CLUSTER_SOURCE});
	}
	add_extras(&all, extras, CONF_FROM_FLAG);
	for (const struct conf_rule *r = cl_option_rules; c && r->name; r++) {
		if (!gw_setting_name(NULL, r->name) ||
		    !conf_state_of(c, a, r->name, &x) ||
		    x.origin == CONF_FROM_DEFAULT)
			continue;
		add_value(&all, (struct gw_base_value){
				    r->name, x.text, gw_origin_name(x.origin)});
	}
	*n = all.n;
	return all.values;
}

struct gw_node_options *
gw_node_options(struct gw_stmt *s, struct arena *a, bool confirm, uint32_t *n)
{
	struct cl_catalog *c = gw_catalog_retain_now(s->worker->catalog, a);
	struct cl_options_get get = {
	    .version = confirm ? cl_catalog_version(c) : 1};
	struct gw_question q = {CL_MSG_OPTIONS_GET, CL_MSG_OPTIONS_STATE, &get,
	    gw_facts_deadline(s)};
	struct gw_node_options *nodes;
	struct gw_asked *all;

	*n = 0;
	if (gw_level(s->worker) < CL_FEATURE_STORED_SETTINGS)
		return NULL;
	if (confirm)
		q.deadline_us = world_mono_us(s->worker->world) + CONFIRM_US;
	if (q.deadline_us > s->deadline_us)
		q.deadline_us = s->deadline_us;
	all = gw_facts_ask(s->worker, a, &q, n);
	nodes = NEW_N(a, struct gw_node_options, *n + 1);
	for (uint32_t i = 0; i < *n; i++)
		nodes[i] = (struct gw_node_options){
		    cl_find(c, CL_MEMBER, all[i].member)->u.member.alias,
		    gw_facts_answered(&all[i], &q) ? all[i].call.reply : NULL};
	return nodes;
}

const struct cl_option_state *
gw_node_option(const struct gw_node_options *node, struct str name)
{
	for (uint32_t i = 0; node->state && i < node->state->n_options; i++)
		if (str_eq(node->state->options[i].name, name))
			return &node->state->options[i];
	return NULL;
}
