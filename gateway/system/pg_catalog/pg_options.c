/* The options of the programs in pg_settings, pg_file_settings and
 * skaidb.settings. */
#include "gateway/system/pg_catalog/pg_options.h"

#include <stdlib.h>
#include <strings.h>

#include "base/conf_list.h"
#include "base/utf8.h"
#include "cluster/options.h"
#include "cluster/roles.h"
#include "cluster/settings.h"
#include "gateway/session/identity.h"
#include "gateway/settings/postgres_conf.h"
#include "gateway/settings/program_options.h"
#include "gateway/settings/settings_base.h"
#include "gateway/system/relation.h"
#include "gateway/worker/options.h"
#include "sql/parse/redact.h"

#define NEEDS_RESTART "setting could not be applied"

static const char *
context_of(enum conf_change change)
{
	return change == CONF_ONLINE ? "sighup" : "postmaster";
}

static struct gw_node_options *
ask(struct gw_session *s, struct arena *a, uint32_t *n)
{
	struct gw_stmt *stmt = gw_session_stmt(s);

	*n = 0;
	return stmt ? gw_node_options(stmt, a, false, n) : NULL;
}

/* ---- pg_settings ---- */

struct rows {
	struct arena *arena;
	struct gw_settings_row *items;
	uint32_t n, cap;
};

static struct gw_settings_row *
add_row(struct rows *r)
{
	r->items =
	    arena_more(r->arena, r->items, r->n, &r->cap, sizeof *r->items);
	r->items[r->n] = (struct gw_settings_row){.file = NULL};
	return &r->items[r->n++];
}

/* In the unit that a number without a unit has in ALTER SYSTEM. */
static const char *
plain(struct arena *a, const struct conf_item *item, int64_t n)
{
	if (item->kind == CONF_BOOL)
		return n ? "on" : "off";
	return item->kind == CONF_DURATION
		   ? arena_printf(a, "%.15g", (double)n / 1e6)
		   : arena_printf(a, "%lld", (long long)n);
}

static void
describe_option(
    struct arena *a, const struct conf_state *x, struct gw_setting_info *out)
{
	static const char *const types[] = {[CONF_TEXT] = "string",
	    [CONF_INT] = "integer",
	    [CONF_BOOL] = "bool",
	    [CONF_BYTES] = "integer",
	    [CONF_DURATION] = "real"};
	static const char *const units[] = {
	    [CONF_BYTES] = "B", [CONF_DURATION] = "s"};
	const struct conf_item *item = x->item;
	const char *choices = x->rule ? x->rule->choices : NULL;
	int64_t boot;

	*out = (struct gw_setting_info){.name = item->name,
	    .value = x->text,
	    .unit = units[item->kind],
	    .category = "Program Options",
	    .help = item->help,
	    .type = choices ? "enum" : types[item->kind],
	    .source = "default",
	    .choices = choices,
	    .boot = item->dflt ? item->dflt : ""};
	if (item->kind != CONF_TEXT &&
	    !conf_check(a, item, NULL, &out->boot, &boot)) {
		out->value = plain(a, item, x->number);
		out->boot = plain(a, item, boot);
	}
	if (item->kind != CONF_TEXT && (item->min || item->max)) {
		out->min = plain(a, item, item->min);
		out->max = plain(a, item, item->max);
	}
	out->reset = out->value;
}

/* Fills in where the option's value comes from, unless the session has its own.
 */
static void
note_origin(struct arena *a, const struct conf_state *x, bool shows_paths,
    struct gw_settings_row *row)
{
	const char *source = gw_origin_name(x->origin);
	const char *colon = strrchr(x->source, ':');
	bool is_preset =
	    !row->info.context || strcmp(row->info.context, "internal") == 0;

	row->pending_restart = x->pending;
	if (is_preset)
		row->info.context =
		    context_of(x->rule ? x->rule->change : CONF_LOCAL);
	if (is_preset)
		row->info.source = source;
	if (!shows_paths || x->origin != CONF_FROM_FILE || !colon ||
	    strcmp(row->info.source, source) != 0)
		return;
	row->file =
	    arena_cstr(a, str_of(x->source, (size_t)(colon - x->source)));
	row->line = (int)strtol(colon + 1, NULL, 10);
}

static void
add_parameters(struct rows *r, struct gw_session *s, bool privileged)
{
	const struct conf *c = gw_session_worker(s)->settings;
	struct gw_setting_info info;
	struct conf_state x;

	for (size_t i = 0;
	     gw_setting_describe(gw_session_settings(s), r->arena, i, &info);
	     i++) {
		struct gw_settings_row *row = add_row(r);

		row->info = info;
		if (gw_txn_is_property(info.name))
			row->info.value =
			    gw_session_show(s, r->arena, info.name);
		/* A text of the session changes in place. */
		row->info.value = arena_strdup(r->arena, row->info.value);
		row->info.reset = arena_strdup(r->arena, row->info.reset);
		if (c && conf_state_of(c, r->arena,
			     gw_option_name(r->arena, info.name), &x))
			note_origin(r->arena, &x, privileged, row);
	}
}

static void
add_option(struct rows *r, const struct conf_state *x)
{
	struct gw_settings_row *row = add_row(r);

	describe_option(r->arena, x, &row->info);
	note_origin(r->arena, x, true, row);
}

/* Adds an option that this gateway lacks, if it has a stored value. */
static void
add_node_option(struct rows *r, const struct gw_worker *w, const char *name)
{
	struct conf_state x;

	if (!(w->settings && conf_state_of(w->settings, r->arena, name, &x)) &&
	    gw_option_state(w, r->arena, name, &x))
		add_option(r, &x);
}

/* After a RESET, an option may wait for a restart without a stored value. Its
 * row then has the value of the node. */
static void
note_pending(struct rows *r, const struct cl_option_state *o)
{
	struct conf_state x = {.item = cl_node_option(o->name),
	    .source = "",
	    .text = arena_cstr(r->arena, o->value),
	    .pending = true};

	if (!o->pending || !x.item)
		return;
	for (uint32_t i = 0; i < r->n; i++) {
		if (strcmp(r->items[i].info.name, x.item->name) != 0)
			continue;
		r->items[i].pending_restart = true;
		return;
	}
	x.rule = conf_rule_find(cl_option_rules, x.item->name);
	if (!conf_check(r->arena, x.item, x.rule, &x.text, &x.number))
		add_option(r, &x);
}

static void
add_options(struct rows *r, struct gw_session *s, bool ask_nodes)
{
	const struct gw_worker *w = gw_session_worker(s);
	uint32_t n = 0;
	const struct gw_node_options *nodes =
	    ask_nodes ? ask(s, r->arena, &n) : NULL;
	struct conf_state x;

	for (size_t i = 0;
	     w->settings && conf_state_at(w->settings, r->arena, i, &x); i++)
		if (!gw_setting_name(NULL, x.item->name))
			add_option(r, &x);
	for (const struct conf_rule *rule = cl_option_rules; rule->name; rule++)
		add_node_option(r, w, rule->name);
	for (uint32_t i = 0; i < n; i++)
		for (uint32_t k = 0;
		     nodes[i].state && k < nodes[i].state->n_options; k++)
			note_pending(r, &nodes[i].state->options[k]);
}

static int
compare_rows(const void *x, const void *y)
{
	return strcasecmp(((const struct gw_settings_row *)x)->info.name,
	    ((const struct gw_settings_row *)y)->info.name);
}

struct gw_settings_row *
gw_settings_rows(
    struct gw_session *s, struct arena *a, bool ask_nodes, uint32_t *n)
{
	bool privileged = gw_identity_has(s, CL_ROLE_READ_ALL_SETTINGS);
	struct rows r = {.arena = a};

	add_parameters(&r, s, privileged);
	if (privileged)
		add_options(&r, s, ask_nodes);
	/* In PostgreSQL, ALTER SYSTEM writes a configuration file. */
	for (uint32_t i = 0; i < r.n; i++) {
		if (strcmp(r.items[i].info.source, CONF_CLUSTER_SOURCE) != 0)
			continue;
		r.items[i].info.source = gw_origin_name(CONF_FROM_FILE);
		r.items[i].file = CONF_CLUSTER_SOURCE;
	}
	qsort(r.items, r.n, sizeof *r.items, compare_rows);
	*n = r.n;
	return r.items;
}

/* ---- pg_file_settings ---- */

struct entry {
	const char *file, *name, *value, *error;
	int line;
	bool overridden;
};

static struct err *
emit_entry(struct gw_fill *f, const struct entry *x, int *seqno)
{
	gw_set_text(f, "sourcefile", x->file);
	if (x->line)
		gw_set_int(f, "sourceline", x->line);
	gw_set_int(f, "seqno", ++*seqno);
	gw_set_text(f, "name", x->name);
	gw_set_text(f, "setting", x->value);
	gw_set_bool(f, "applied", !x->error && !x->overridden);
	gw_set_text(f, "error", x->error);
	return gw_emit(f);
}

/* A reload applies nothing of a file that has an error. */
static struct err *
emit_file(struct gw_fill *f, const struct conf *c, int *seqno)
{
	struct conf_file file;

	conf_preview(c, f->arena, &file);
	for (size_t i = 0; i < file.n; i++) {
		const struct conf_line *l = &file.lines[i];
		struct entry x = {file.path, l->name, l->text,
		    l->needs_restart ? NEEDS_RESTART : NULL, l->line,
		    l->overridden || file.error};

		TRY(emit_entry(f, &x, seqno));
	}
	if (!file.error)
		return NULL;
	return emit_entry(f,
	    &(struct entry){.file = file.path, .error = file.error->message},
	    seqno);
}

/* Applications keep secrets in parameters of their own. */
static bool
is_secret(const char *name, const char *value)
{
	return !gw_setting_name(NULL, name) &&
	       (sql_is_sensitive(str_c(name)) ||
		   sql_is_sensitive(str_c(value)));
}

/* A file need not be in UTF-8. */
static const char *
repaired(struct arena *a, const char *text)
{
	return text ? utf8_repair(arena_strdup(a, text), strlen(text)).p : NULL;
}

/* The parameters of postgresql.conf, as they were last loaded. */
static struct err *
emit_extras(struct gw_fill *f, const struct conf *c, int *seqno)
{
	struct conf_extras list = conf_extras(c);

	for (const struct conf_extra *x = list.items; list.n--; x++) {
		const char *colon = strrchr(x->source, ':');
		struct entry e = {.error = repaired(f->arena, x->ignored)};

		if (x->origin != CONF_FROM_FILE || !colon)
			continue;
		e.file = repaired(
		    f->arena, arena_printf(f->arena, "%.*s",
				  (int)(colon - x->source), x->source));
		e.line = (int)strtol(colon + 1, NULL, 10);
		e.name = repaired(f->arena, x->name);
		e.value = is_secret(x->name, x->text) || conf_is_secret(x->name)
			      ? CONF_MASK
			      : repaired(f->arena, x->text);
		e.overridden = x->use == CONF_EXTRA_NONE;
		TRY(emit_entry(f, &e, seqno));
	}
	return NULL;
}

/* Why this gateway does not use a stored entry, or NULL. */
static const char *
gateway_error(const struct conf *c, struct arena *a, const struct entry *x)
{
	struct conf_state state;
	const struct err *e;

	if (c && conf_state_of(c, a, x->name, &state))
		return state.pending && !state.refusal ? NEEDS_RESTART
						       : state.refusal;
	if (cl_node_option(str_c(x->name)))
		return NULL;
	if (c && !conf_uses_stored(c))
		return "stored_settings is off";
	if (gw_option_is_reserved(x->name))
		return "unrecognized configuration parameter";
	e = gw_setting_check_base(a, x->name, x->value);
	if (!e && c && gw_postgres_pinned_by(c, x->name))
		return "the command line overrides it";
	return e ? e->message : NULL;
}

static const char *
node_error(struct arena *a, const struct gw_node_options *node, struct str name)
{
	const struct cl_option_state *o = gw_node_option(node, name);

	if (o && o->refusal.len)
		return arena_printf(a, "node \"%.*s\": %.*s",
		    STR_FMT(node->alias), STR_FMT(o->refusal));
	return o && o->pending ? NEEDS_RESTART : NULL;
}

static struct err *
fill_files(struct gw_fill *f)
{
	const struct gw_worker *w = gw_session_worker(f->session);
	struct str list =
	    arena_str(f->arena, cl_stored_settings(gw_worker_catalog(w)));
	uint32_t n = 0;
	const struct gw_node_options *nodes =
	    list.len ? ask(f->session, f->arena, &n) : NULL;
	struct str name, value;
	int seqno = 0, line = 0;

	if (w->settings) {
		TRY(emit_extras(f, w->settings, &seqno));
		TRY(emit_file(f, w->settings, &seqno));
	}
	while (cl_options_next(&list, &name, &value)) {
		struct entry x = {.file = CONF_CLUSTER_SOURCE,
		    .name = arena_cstr(f->scratch, name),
		    .value = arena_cstr(f->scratch, value),
		    .line = ++line};

		x.error = gateway_error(w->settings, f->scratch, &x);
		for (uint32_t i = 0; !x.error && i < n; i++)
			x.error = node_error(f->scratch, &nodes[i], name);
		if (is_secret(x.name, x.value))
			x.value = CONF_MASK;
		TRY(emit_entry(f, &x, &seqno));
	}
	return NULL;
}

/* ---- skaidb.settings ---- */

/* `node` is empty for the gateway. */
static struct err *
emit_process(
    struct gw_fill *f, struct str node, const struct cl_options_state *state)
{
	for (uint32_t i = 0; state && i < state->n_options; i++) {
		const struct cl_option_state *o = &state->options[i];

		if (node.len)
			gw_set_str(f, "node", node);
		gw_set_str(f, "name", o->name);
		gw_set_str(f, "setting", o->value);
		gw_set_str(f, "source", o->source);
		gw_set_text(f, "changes",
		    o->change == CONF_ONLINE     ? "online"
		    : o->change == CONF_AT_START ? "at restart"
						 : "locally");
		gw_set_bool(f, "pending_restart", o->pending);
		if (o->refusal.len)
			gw_set_str(f, "error", o->refusal);
		TRY(gw_emit(f));
	}
	if (state)
		return NULL;
	gw_set_str(f, "node", node);
	gw_set_text(f, "error", "the node did not answer");
	return gw_emit(f);
}

static struct err *
fill_processes(struct gw_fill *f)
{
	struct gw_worker *w = gw_session_worker(f->session);
	struct cl_options_state own = {.n_options = 0};
	const struct gw_node_options *nodes;
	uint32_t n;

	if (!gw_identity_has(f->session, CL_ROLE_READ_ALL_SETTINGS))
		return err_detail(ERR(f->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				      "permission denied for view settings"),
		    "Only superusers and roles with the privileges of "
		    "pg_read_all_settings may read the options of the "
		    "programs.");
	TRY(gw_need(w, f->arena, GW_NEED_SETTINGS_VIEW));
	nodes = ask(f->session, f->arena, &n);
	if (w->settings)
		gw_options_describe(w, f->arena, &own);
	TRY(emit_process(f, STR_NONE, &own));
	for (uint32_t i = 0; i < n; i++)
		TRY(emit_process(f, nodes[i].alias, nodes[i].state));
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 12110,
	.name = "pg_file_settings",
	.columns = "sourcefile text, sourceline int4, seqno int4, name text, "
		   "setting text, applied bool, error text",
	.fill = fill_files,
	.rows = 20,
	.restricted = true},
    {.oid = 14795,
	.schema = "skaidb",
	.name = "settings",
	.columns = "node text, name text, setting text, source text, "
		   "changes text, pending_restart bool, error text",
	.fill = fill_processes},
};
GW_RELATIONS(options);
