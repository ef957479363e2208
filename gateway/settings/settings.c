#include "gateway/settings/settings_int.h"

#include <stdlib.h>
#include <strings.h>
#include <xxhash.h>

#include "base/conf.h"
#include "base/map.h"
#include "expr/name_settings.h"
#include "expr/numeric/currency.h"
#include "gateway/settings/audit_settings.h"
#include "gateway/settings/settings_base.h"
#include "gateway/settings/settings_checks.h"
#include "gateway/settings/settings_identity.h"
#include "gateway/settings/settings_saved.h"
#include "gateway/settings/settings_state.h"
#include "sql/bind/compatibility.h"
#include "sql/plan/methods.h"

static void
put(struct gw_settings *s, struct slot_text *t, const char *text)
{
	size_t n = strlen(text) + 1;

	if (n > t->cap) {
		t->cap = n < 32 ? 32 : n * 2;
		t->p = arena_alloc(s->arena, t->cap);
	}
	memmove(t->p, text, n);
	t->undefined = false;
	s->reported = false;
}

static void
copy(struct gw_settings *s, struct slot_text *to, struct slot_text from)
{
	put(s, to, from.p);
	to->set = from.set;
	to->undefined = from.undefined;
}

static struct slot_text
saved(struct arena *a, struct slot_text t)
{
	t.p = arena_strdup(a, t.p);
	return t;
}

static size_t
find(const char *name)
{
	size_t low = 0, high = gw_setting_count;

	while (low < high) {
		size_t i = low + (high - low) / 2;
		int order = strcasecmp(name, gw_setting_table[i].name);

		if (order == 0)
			return i;
		if (order < 0)
			high = i;
		else
			low = i + 1;
	}
	return SIZE_MAX;
}

static const char *
now(const struct gw_settings *s, const char *name)
{
	size_t i = find(name);

	ASSERT(i != SIZE_MAX);
	return s->values[i].now.p;
}

static bool
on(const struct gw_settings *s, const char *name)
{
	return strcmp(now(s, name), "on") == 0;
}

/* Whether v is a mode of the current transaction. */
static bool
is_property(const struct gw_settings *s, const struct value *v)
{
	return v == &s->values[find("transaction_isolation")] ||
	       v == &s->values[find("transaction_read_only")] ||
	       v == &s->values[find("transaction_deferrable")];
}

static enum err_severity
min_messages(const char *text)
{
	if (strcmp(text, "error") == 0)
		return ERR_ERROR;
	return strcmp(text, "warning") == 0 ? ERR_WARNING : ERR_NOTICE;
}

static enum ex_intervalstyle
intervalstyle(const char *text)
{
	if (strcmp(text, "postgres_verbose") == 0)
		return EX_IV_VERBOSE;
	if (strcmp(text, "sql_standard") == 0)
		return EX_IV_SQL;
	return strcmp(text, "iso_8601") == 0 ? EX_IV_ISO : EX_IV_POSTGRES;
}

static size_t
bytes(const struct gw_settings *s, const char *name)
{
	int64_t n = 0;

	(void)conf_parse_bytes(str_c(now(s, name)), &n);
	return (size_t)n;
}

static bool
is_serializable(const char *level)
{
	return strcmp(level, "serializable") == 0 ||
	       strcmp(level, "repeatable read") == 0;
}

static uint64_t
limit_us(const char *text)
{
	return text[0] == '-' ? UINT64_MAX
			      : (uint64_t)gw_setting_ms(text) * 1000;
}

static void
derive_logging(const struct gw_settings *s, struct gw_derived *d)
{
	const char *logged = now(s, "log_statement");

	d->slow_us = limit_us(now(s, "log_min_duration_statement"));
	d->log_statement = strcmp(logged, "none") == 0  ? GW_LOG_NONE
			   : strcmp(logged, "ddl") == 0 ? GW_LOG_DDL
			   : strcmp(logged, "mod") == 0 ? GW_LOG_MOD
							: GW_LOG_ALL;
	d->log_waits_after_us =
	    on(s, "log_lock_waits")
		? (uint64_t)gw_setting_ms(now(s, "deadlock_timeout")) * 1000
		: 0;
}

/* FNV-1a. Plans stay valid when a routine's SET clause has been undone. */
static uint64_t
hash_of(const char *text)
{
	uint64_t h = UINT64_C(14695981039346656037);

	for (; *text; text++)
		h = (h ^ (uint8_t)*text) * UINT64_C(1099511628211);
	return h;
}

/* Nodes evaluate expressions with the default settings. These settings change
 * the results of casts and functions that nevertheless count as immutable. */
static bool
nodes_agree(const struct ex_env *ex)
{
	return !ex->quote_all && ex->null_word == EX_NULL_IS_NULL &&
	       (!ex->currency || str_eq(str_c(ex->currency->symbol), STR("$")));
}

static void
derive_planning(const struct gw_settings *s, struct gw_derived *d)
{
	static const struct {
		const char *name;
		enum sql_method method;
	} methods[] = {
	    {"enable_seqscan", SQL_METHOD_SEQSCAN},
	    {"enable_indexscan", SQL_METHOD_INDEXSCAN},
	    {"enable_indexonlyscan", SQL_METHOD_INDEXONLYSCAN},
	    {"enable_bitmapscan", SQL_METHOD_BITMAPSCAN},
	    {"enable_hashjoin", SQL_METHOD_HASHJOIN},
	    {"enable_nestloop", SQL_METHOD_NESTLOOP},
	    {"enable_hashagg", SQL_METHOD_HASHAGG},
	    {"enable_sort", SQL_METHOD_SORT},
	    {"enable_incremental_sort", SQL_METHOD_INCREMENTAL_SORT},
	    {"enable_material", SQL_METHOD_MATERIAL},
	    {"enable_memoize", SQL_METHOD_MEMOIZE},
	    {"enable_partition_pruning", SQL_METHOD_PARTITION_PRUNING},
	    {"enable_async_append", SQL_METHOD_ASYNC_APPEND},
	    {"skaidb.network_costs", SQL_METHOD_NETWORK_COSTS},
	};
	int64_t limit = 0;

	d->disabled = 0;
	for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
		if (!on(s, methods[i].name))
			d->disabled |= methods[i].method;
	if (strcmp(now(s, "skaidb.repartition"), "off") == 0)
		d->disabled |= SQL_METHOD_REPARTITION;
	if (strcmp(now(s, "skaidb.repartition"), "always") == 0)
		d->disabled |= SQL_METHOD_REPARTITION_COSTS;
	d->inverted_scans =
	    !(d->disabled & (SQL_METHOD_INDEXSCAN | SQL_METHOD_BITMAPSCAN));
	str_i64(str_c(now(s, "join_collapse_limit")), &limit);
	d->join_collapse_limit = (uint32_t)limit;
}

static struct keepalive
keepalive_of(struct gw_settings *s)
{
	int64_t count = 0;

	str_i64(str_c(now(s, "tcp_keepalives_count")), &count);
	return (struct keepalive){
	    .idle_secs =
		(int)(gw_setting_ms(now(s, "tcp_keepalives_idle")) / 1000),
	    .interval_secs =
		(int)(gw_setting_ms(now(s, "tcp_keepalives_interval")) / 1000),
	    .count = (int)count,
	    .user_timeout_ms = (int)gw_setting_ms(now(s, "tcp_user_timeout"))};
}

static void
derive(struct gw_settings *s)
{
	struct gw_derived *d = &s->derived;
	int64_t digits = 1;

	d->ex = ex_env_default;
	gw_datestyle_parse(
	    now(s, "DateStyle"), &d->ex.datestyle, &d->ex.dateorder);
	d->ex.intervalstyle = intervalstyle(now(s, "IntervalStyle"));
	d->ex.timezone = now(s, "TimeZone");
	str_i64(str_c(now(s, "extra_float_digits")), &digits);
	d->ex.extra_float_digits = (int)digits;
	d->ex.bytea_escape = strcmp(now(s, "bytea_output"), "escape") == 0;
	d->ex.quote_all = on(s, "quote_all_identifiers");
	d->ex.null_word =
	    on(s, "array_nulls") ? EX_NULL_IS_NULL : EX_NULL_IS_TEXT;
	d->ex.currency = ex_currency_of(now(s, "lc_monetary"));
	d->statement_timeout_us =
	    (uint64_t)gw_setting_ms(now(s, "statement_timeout")) * 1000;
	d->lock_timeout_us =
	    (uint64_t)gw_setting_ms(now(s, "lock_timeout")) * 1000;
	d->ddl_wait_us = limit_us(now(s, "skaidb.ddl_wait"));
	d->idle_in_txn_timeout_us =
	    (uint64_t)gw_setting_ms(
		now(s, "idle_in_transaction_session_timeout")) *
	    1000;
	d->transaction_timeout_us =
	    (uint64_t)gw_setting_ms(now(s, "transaction_timeout")) * 1000;
	d->idle_timeout_us =
	    (uint64_t)gw_setting_ms(now(s, "idle_session_timeout")) * 1000;
	d->charset = ex_charset_find(str_c(now(s, "client_encoding")));
	d->min_messages = min_messages(now(s, "client_min_messages"));
	d->standby = on(s, "in_hot_standby");
	d->default_read_only =
	    d->standby || on(s, "default_transaction_read_only");
	d->read_only = d->standby || on(s, "transaction_read_only");
	d->serializable = is_serializable(now(s, "transaction_isolation"));
	d->default_serializable =
	    is_serializable(now(s, "default_transaction_isolation"));
	d->search_path = now(s, "search_path");
	/* A change of any of these makes prepared statements bind again. */
	d->path_version = hash_of(d->search_path) +
			  hash_of(now(s, SQL_COMPATIBILITY_SETTING)) +
			  3 * hash_of(now(s, EX_DATABASE_QUALIFIERS)) +
			  5 * hash_of(now(s, EX_PREFER_USER_OBJECTS));
	d->consistency = now(s, "skaidb.consistency");
	d->replica = strcmp(now(s, "session_replication_role"), "replica") == 0;
	d->row_security = on(s, "row_security");
	d->compat_level =
	    (uint32_t)strtoul(now(s, SQL_COMPATIBILITY_SETTING), NULL, 10);
	d->pushdown = on(s, "skaidb.pushdown") && nodes_agree(&d->ex);
	derive_planning(s, d);
	d->trace = on(s, "skaidb.trace");
	d->postgres = (uint32_t)strtoul(now(s, CL_VERSION_SETTING), NULL, 10);
	d->strict_drop = on(s, "skaidb.strict_drop");
	d->drop_unreachable = on(s, "skaidb.drop_unreachable");
	d->validate_writes = now(s, "skaidb.validate_writes");
	d->transaction_bytes = bytes(s, "transaction_size_limit");
	d->statement_bytes = bytes(s, "statement_size_limit");
	derive_logging(s, d);
	(void)gw_audit_classes(now(s, "pgaudit.log"), &s->audit.classes);
	s->audit.role = *now(s, "pgaudit.role") ? now(s, "pgaudit.role") : NULL;
	d->track_statements =
	    strcmp(now(s, "pg_stat_statements.track"), "none") != 0;
	d->track_utilities = on(s, "pg_stat_statements.track_utility");
	d->keepalive = keepalive_of(s);
	d->work_mem = bytes(s, "work_mem");
	d->statement_atomicity = on(s, "skaidb.statement_atomicity");
}

struct gw_settings *
gw_settings_new(struct arena *a, const struct gw_settings_facts *facts)
{
	struct gw_settings *s = NEW(a, struct gw_settings);
	const char *role = arena_cstr(a, facts->role);

	s->arena = a;
	s->superuser = facts->superuser;
	s->custom = map_new(a);
	s->values = NEW_N(a, struct value, gw_setting_count);
	for (size_t i = 0; i < gw_setting_count; i++) {
		const struct setting *d = &gw_setting_table[i];
		const char *v = d->dflt;

		ASSERT(!i || strcasecmp(d[-1].name, d->name) < 0);
		if (strcmp(d->name, "session_authorization") == 0)
			v = role;
		else if (strcmp(d->name, "is_superuser") == 0)
			v = facts->superuser ? "on" : "off";
		else if (strcmp(d->name, "in_hot_standby") == 0 ||
			 strcmp(d->name, "transaction_read_only") == 0)
			v = facts->standby ? "on" : "off";
		put(s, &s->values[i].now, v);
		put(s, &s->values[i].reset, v);
	}
	for (size_t i = 0; i < GW_ROLE_SETTINGS; i++) {
		put(s, &s->roles[i].now, "0");
		put(s, &s->roles[i].reset, "0");
	}
	derive(s);
	return s;
}

void
gw_settings_set_standby(struct gw_settings *s, bool standby)
{
	for (size_t i = 0; i < gw_setting_count; i++) {
		const char *name = gw_setting_table[i].name;

		if (strcmp(name, "in_hot_standby") != 0 &&
		    strcmp(name, "transaction_read_only") != 0)
			continue;
		put(s, &s->values[i].now, standby ? "on" : "off");
		put(s, &s->values[i].reset, standby ? "on" : "off");
	}
	derive(s);
}

const struct gw_derived *
gw_settings_derived(const struct gw_settings *s)
{
	return &s->derived;
}

const struct gw_audit_choice *
gw_settings_audit(const struct gw_settings *s)
{
	return &s->audit;
}

static void
note(struct gw_settings *s, struct value *v)
{
	struct gw_setting_was *w;

	if (!s->notes || v->noted == s->marks)
		return;
	w = NEW(s->notes, struct gw_setting_was);
	w->older = s->newest;
	w->value = v;
	w->now = saved(s->notes, v->now);
	w->kept = saved(s->notes, v->kept);
	s->newest = w;
	v->noted = s->marks;
}

static struct gw_span_change *
span_change(const struct gw_settings_span *span, const struct value *v)
{
	struct gw_span_change *c = span->changes;

	while (c && c->value != v)
		c = c->next;
	return c;
}

static void
note_in_spans(struct gw_settings *s, struct value *v, bool local)
{
	for (struct gw_settings_span *in = s->span; in; in = in->outer) {
		struct gw_span_change *c = span_change(in, v);

		if (!in->arena)
			in->arena = arena_new(s->arena, "changed settings");
		if (!c) {
			c = NEW(in->arena, struct gw_span_change);
			*c = (struct gw_span_change){.next = in->changes,
			    .value = v,
			    .now = saved(in->arena, v->now),
			    .kept = saved(in->arena, v->kept)};
			in->changes = c;
		}
		c->lasting |= !local;
	}
}

/* A NULL text is the default. */
static void
assign(struct gw_settings *s, struct value *v, const char *text,
    enum gw_set_scope scope)
{
	bool local = scope == GW_SET_LOCAL;

	if (s->in_txn && !v->changed_in_txn) {
		copy(s, &v->before, v->now);
		copy(s, &v->kept, v->now);
		s->changed_in_txn = v->changed_in_txn = true;
	}
	if (s->in_txn) {
		note(s, v);
		note_in_spans(s, v, local);
	}
	put(s, &v->now, text ? text : v->reset.p);
	v->now.set = text && scope != GW_SET_DEFAULT;
	if (!local)
		copy(s, &v->kept, v->now);
	if (scope == GW_SET_DEFAULT) {
		copy(s, &v->reset, v->now);
		v->above_base = true;
	}
}

static struct str
lower_case(struct arena *a, const char *name)
{
	char *lower = arena_strdup(a, name);

	for (char *p = lower; *p; p++)
		if (*p >= 'A' && *p <= 'Z')
			*p = (char)(*p + 32);
	return str_c(lower);
}

static struct err *
only_by_system(struct arena *a, const char *name)
{
	return err_hint(ERR(a, ERRCODE_CANT_CHANGE_RUNTIME_PARAM,
			    "parameter \"%s\" cannot be changed now", name),
	    "Use ALTER SYSTEM.");
}

/* Names with a dot that the table lacks are free for applications to use. */
static struct err *
check_custom(struct arena *a, const char *name)
{
	if (!strchr(name, '.') || strncasecmp(name, "skaidb.", 7) == 0)
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "unrecognized configuration parameter \"%s\"", name);
	if (strcasecmp(name, "storage.history_retention") == 0)
		return only_by_system(a, name);
	/* The catalog's lists use both as separators. */
	if (strpbrk(name, "=:"))
		return err_detail(
		    ERR(a, ERRCODE_INVALID_NAME,
			"invalid configuration parameter name \"%s\"", name),
		    "Custom parameter names must be two or more simple "
		    "identifiers separated by dots.");
	return NULL;
}

/* Creates the parameter if it is new. */
static struct err *
find_custom(struct gw_settings *s, struct arena *a, const char *name,
    struct value **out)
{
	struct str key = lower_case(a, name);
	struct value *v = map_get(s->custom, key);

	TRY(check_custom(a, name));
	if (map_count(s->custom) >= 1000 && !v)
		return ERR(a, ERRCODE_CONFIGURATION_LIMIT_EXCEEDED,
		    "too many custom parameters in one session");
	if (!v) {
		v = NEW(s->arena, struct value);
		put(s, &v->now, "");
		put(s, &v->reset, "");
		map_put(s->custom, key, v);
	}
	*out = v;
	return NULL;
}

static struct err *
set_custom(struct gw_settings *s, struct arena *a, const char *name,
    const char *value, enum gw_set_scope scope)
{
	struct value *v = NULL;

	TRY(find_custom(s, a, name, &v));
	assign(s, v, value, scope);
	return NULL;
}

/* ---- the session's roles ---- */

static const char *const role_settings[GW_ROLE_SETTINGS] = {
    [GW_SESSION_ROLE] = "session_authorization", [GW_CURRENT_ROLE] = "role"};

static bool
names_role(const struct gw_settings *s, size_t i, enum gw_role_setting *which)
{
	for (*which = 0; s->hooks && *which < GW_ROLE_SETTINGS; (*which)++)
		if (!strcmp(gw_setting_table[i].name, role_settings[*which]))
			return true;
	return false;
}

static struct err *
set_role(struct gw_settings *s, struct arena *a, enum gw_role_setting which,
    const char *name, enum gw_set_scope scope)
{
	uint32_t id = 0;

	if (name && (which != GW_CURRENT_ROLE || strcmp(name, "none") != 0))
		TRY(s->hooks->resolve(s->hook_arg, a, which, name, &id));
	assign(s, &s->values[find(role_settings[which])], name, scope);
	assign(s, &s->roles[which], name ? arena_printf(a, "%u", id) : NULL,
	    scope);
	if (which == GW_SESSION_ROLE) {
		assign(s, &s->values[find("role")], "none", scope);
		assign(s, &s->roles[GW_CURRENT_ROLE], "0", scope);
	}
	s->hooks->changed(s->hook_arg);
	return NULL;
}

void
gw_settings_on_role(
    struct gw_settings *s, const struct gw_role_hooks *hooks, void *arg)
{
	s->hooks = hooks;
	s->hook_arg = arg;
}

uint32_t
gw_settings_role(const struct gw_settings *s, enum gw_role_setting which)
{
	uint64_t id = 0;

	(void)str_u64(str_c(s->roles[which].now.p), &id);
	return (uint32_t)id;
}

void
gw_settings_show_superuser(struct gw_settings *s, bool superuser)
{
	if (s->superuser == superuser)
		return;
	s->superuser = superuser;
	put(s, &s->values[find("is_superuser")].now, superuser ? "on" : "off");
}

void
gw_settings_trust(struct gw_settings *s, bool trusted)
{
	s->trusted = trusted;
}

void
gw_settings_pin_utf8(struct gw_settings *s)
{
	s->utf8_only = true;
}

struct err *
gw_settings_check_charset(
    const struct gw_settings *s, struct arena *a, const struct ex_charset *c)
{
	if (!s->utf8_only || !c || c == ex_charset_find(STR("UTF8")))
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		"encoding \"%s\" is not supported over HTTP", c->name),
	    "JSON responses are always in UTF-8.");
}

/* ---- setting and showing ---- */

/* *text is the canonical form of `value`, or the default if that is NULL. */
static struct err *
check_value(const struct gw_settings *s, struct arena *a, size_t i,
    const char *value, const char **text)
{
	const struct setting *d = &gw_setting_table[i];

	*text = s->values[i].reset.p;
	if (d->flags & SETTING_READONLY)
		return ERR(a, ERRCODE_CANT_CHANGE_RUNTIME_PARAM,
		    "parameter \"%s\" cannot be changed", d->name);
	if (d->flags & SETTING_SUPERUSER && !s->superuser && !s->trusted)
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied to set parameter \"%s\"", d->name);
	if (!value)
		return NULL;
	if (d->flags & SETTING_SYSTEM)
		return only_by_system(a, d->name);
	if (strcmp(d->name, "client_encoding") == 0)
		TRY(gw_settings_check_charset(
		    s, a, ex_charset_find(str_c(value))));
	return (d->check ? d->check : gw_setting_check)(
	    a, d, value, s->values[i].now.p, text);
}

struct err *
gw_setting_validate(const struct gw_settings *s, struct arena *a,
    const char *name, const char *value)
{
	size_t i = find(name);
	enum gw_role_setting which;
	const char *text;

	if (i == SIZE_MAX)
		return check_custom(a, name);
	/* Whether a session may become the role is checked at its login. */
	return names_role(s, i, &which) ? NULL
					: check_value(s, a, i, value, &text);
}

struct err *
gw_setting_set(struct gw_settings *s, struct arena *a, const char *name,
    const char *value, enum gw_set_scope scope)
{
	size_t i = find(name);
	enum gw_role_setting which;
	const char *text;

	if (i == SIZE_MAX)
		return set_custom(s, a, name, value, scope);
	if (names_role(s, i, &which))
		return set_role(s, a, which, value, scope);
	TRY(check_value(s, a, i, value, &text));
	/* Every BEGIN sets the transaction's properties, rarely to new values.
	 */
	if (scope == GW_SET_LOCAL && strcmp(text, s->values[i].now.p) == 0 &&
	    (s->values[i].now.set == (value != NULL) ||
		is_property(s, &s->values[i])))
		return NULL;
	assign(s, &s->values[i], value ? text : NULL, scope);
	if (scope == GW_SET_DEFAULT)
		s->values[i].source = s->source;
	derive(s);
	return NULL;
}

const struct setting *
gw_setting_find(const char *name)
{
	size_t i = find(name);

	return i == SIZE_MAX ? NULL : &gw_setting_table[i];
}

void
gw_settings_source(struct gw_settings *s, const char *source)
{
	s->source = source;
}

void
gw_setting_note_mode(struct gw_settings *s, const char *name)
{
	size_t i = find(name);

	ASSERT(i != SIZE_MAX);
	s->values[i].named_in = s->txns_ended + 1;
}

void
gw_setting_preset(struct gw_settings *s, const char *name, const char *value)
{
	size_t i = find(name);

	ASSERT(i != SIZE_MAX && (gw_setting_table[i].flags & SETTING_READONLY));
	put(s, &s->values[i].now, value);
	put(s, &s->values[i].reset, value);
	s->values[i].source = "override";
}

void
gw_settings_show_version(struct gw_settings *s, uint32_t version)
{
	const bool is_18 = version == 18;

	if (version == 15)
		return;
	gw_setting_preset(s, CL_VERSION_SETTING, is_18 ? "18" : "17");
	gw_setting_preset(
	    s, "server_version", is_18 ? GW_VERSION_18 : GW_VERSION_17);
	gw_setting_preset(s, "server_version_num", is_18 ? "180001" : "170004");
	derive(s);
}

bool
gw_setting_describe(const struct gw_settings *s, struct arena *a, size_t i,
    struct gw_setting_info *out)
{
	const struct setting *d;
	const struct value *v;

	if (i >= gw_setting_count)
		return false;
	d = &gw_setting_table[i];
	v = &s->values[i];
	gw_setting_facts(a, d, out);
	out->value = gw_setting_plain(a, d, v->now.p);
	out->reset = gw_setting_plain(a, d, v->reset.p);
	out->source = v->source ? v->source : "default";
	if (is_property(s, v))
		out->source =
		    v->named_in > s->txns_ended ? "session" : "override";
	else if (v->now.set)
		out->source = "session";
	return true;
}

static const struct value *
value_of(const struct gw_settings *s, const char *name)
{
	size_t i = find(name);
	const struct value *v;
	struct arena *a;

	if (i != SIZE_MAX)
		return &s->values[i];
	a = arena_new(NULL, "setting name");
	v = map_get(s->custom, lower_case(a, name));
	arena_free(a);
	return v;
}

const char *
gw_setting_get(const struct gw_settings *s, const char *name)
{
	const struct value *v = value_of(s, name);

	return v && !v->now.undefined ? v->now.p : NULL;
}

const char *
gw_setting_save(const struct gw_settings *s, struct arena *a, const char *name)
{
	const struct value *v = value_of(s, name);

	return v && v->now.set ? arena_strdup(a, v->now.p) : NULL;
}

const char *
gw_setting_name(const struct gw_settings *s, const char *name)
{
	size_t i = find(name);

	(void)s;
	return i == SIZE_MAX ? NULL : gw_setting_table[i].name;
}

bool
gw_setting_at(const struct gw_settings *s, size_t i, const char **name,
    const char **value, const char **help)
{
	if (i >= gw_setting_count)
		return false;
	*name = gw_setting_table[i].name;
	*value = s->values[i].now.p;
	*help = gw_setting_table[i].help;
	return true;
}

static uint64_t
hash_value(const struct value *v, uint64_t seed)
{
	return v->now.p ? XXH3_64bits_withSeed(v->now.p, strlen(v->now.p), seed)
			: 0;
}

uint32_t
gw_settings_digest(const struct gw_settings *s)
{
	uint64_t sum = 0;
	struct str name;
	void *value;

	for (size_t i = 0; i < gw_setting_count; i++)
		sum += hash_value(&s->values[i], i);
	for (size_t i = 0; i < GW_ROLE_SETTINGS; i++)
		sum += hash_value(&s->roles[i], gw_setting_count + i);
	for (size_t at = 0; map_next(s->custom, &at, &name, &value);)
		sum += hash_value(value, XXH3_64bits(name.p, name.len));
	return (uint32_t)sum | 1;
}

/* A running transaction keeps its own properties. */
static bool
is_resettable(size_t i)
{
	const struct setting *d = &gw_setting_table[i];

	return !(d->flags & SETTING_READONLY) &&
	       strncmp(d->name, "transaction_", 12) != 0;
}

void
gw_settings_reset_built_in(struct gw_settings *s)
{
	bool changed = false;

	for (size_t i = 0; i < gw_setting_count; i++)
		if ((s->values[i].now.set || s->values[i].kept.set) &&
		    is_resettable(i)) {
			assign(s, &s->values[i], NULL, GW_SET_SESSION);
			changed = true;
		}
	if (changed)
		derive(s);
}

void
gw_settings_reset_all(struct gw_settings *s)
{
	struct str name;
	void *value;
	size_t at = 0;

	for (size_t i = 0; i < gw_setting_count; i++)
		if (is_resettable(i))
			assign(s, &s->values[i], NULL, GW_SET_SESSION);
	while (map_next(s->custom, &at, &name, &value)) {
		struct value *v = value;

		assign(s, v, NULL, GW_SET_SESSION);
	}
	derive(s);
}

/* ---- the base ---- */

static struct err *
check_base(struct arena *a, const struct setting *d, const char **value)
{
	struct err *e = ERR(a, ERRCODE_CANT_CHANGE_RUNTIME_PARAM,
	    "parameter \"%s\" cannot be changed", d->name);

	if (strcmp(d->name, CL_VERSION_SETTING) == 0)
		return err_hint(e, "Use ALTER CLUSTER SET (postgres_version).");
	/* An open session must not get another encoding than its client has
	 * asked for. */
	if (strcmp(d->name, "client_encoding") == 0)
		return err_hint(e, "Set it for a database or a role.");
	if (d->flags & SETTING_READONLY ||
	    strcmp(d->name, "transaction_isolation") == 0 ||
	    strcmp(d->name, "transaction_read_only") == 0 ||
	    strcmp(d->name, "transaction_deferrable") == 0)
		return e;
	if (!*value)
		return NULL;
	TRY(gw_check_storage_setting(a, d->name, *value));
	return (d->check ? d->check : gw_setting_check)(
	    a, d, *value, d->dflt, value);
}

struct err *
gw_setting_check_base(struct arena *a, const char *name, const char *value)
{
	size_t i = find(name);

	if (i != SIZE_MAX)
		return check_base(a, &gw_setting_table[i], &value);
	TRY(check_custom(a, name));
	return value ? gw_check_plpgsql_setting(a, name, value) : NULL;
}

static void
put_base(struct gw_settings *s, struct value *v, const char *text,
    const char *source)
{
	if (v->above_base)
		return;
	put(s, &v->reset, text);
	if (!v->now.set)
		put(s, &v->now, text);
	v->source = source;
}

void
gw_settings_rebase(struct gw_settings *s, struct arena *a,
    const struct gw_base_value *values, uint32_t n, uint64_t number)
{
	bool had_base = s->has_base;
	struct str name;
	void *custom;

	if (s->in_txn)
		return;
	s->base = number;
	s->has_base = n > 0;
	if (!had_base && !n)
		return;
	for (size_t i = 0; i < gw_setting_count; i++)
		if (s->values[i].source &&
		    !(gw_setting_table[i].flags & SETTING_READONLY))
			put_base(
			    s, &s->values[i], gw_setting_table[i].dflt, NULL);
	for (size_t at = 0; map_next(s->custom, &at, &name, &custom);)
		put_base(s, custom, "", NULL);
	for (uint32_t k = 0; k < n; k++) {
		const struct gw_base_value *x = &values[k];
		size_t i = find(x->name);
		struct value *v = i == SIZE_MAX ? NULL : &s->values[i];
		const char *text = x->value;

		if (!(v ? check_base(a, &gw_setting_table[i], &text)
			: find_custom(s, a, x->name, &v)))
			put_base(s, v, text, x->source);
	}
	derive(s);
}

uint64_t
gw_settings_base(const struct gw_settings *s)
{
	return s->base;
}

/* ---- another role's defaults ---- */

struct gw_saved_settings {
	struct gw_saved_settings *next;
	struct value *value; /* NULL in the head of the list */
	struct value was;
	bool (*selects)(const char *name);
};

/* The assignment lets savepoints and spans record the caller's value. */
static void
set_aside(struct gw_settings *s, struct arena *a,
    struct gw_saved_settings *head, struct value *v, const char *dflt)
{
	struct gw_saved_settings x = {head->next, v, *v, NULL};

	x.was.now = saved(a, v->now);
	x.was.reset = saved(a, v->reset);
	x.was.kept = v->changed_in_txn ? saved(a, v->kept) : x.was.now;
	head->next = arena_dup(a, &x, sizeof x);
	assign(s, v, dflt ? dflt : "", GW_SET_DEFAULT);
	v->now.undefined = !dflt;
}

struct gw_saved_settings *
gw_settings_set_aside(
    struct gw_settings *s, struct arena *a, bool (*selects)(const char *name))
{
	struct gw_saved_settings *head = NEW(a, struct gw_saved_settings);
	struct str name;
	void *custom;

	ASSERT(s->in_txn);
	head->selects = selects;
	for (size_t i = 0; i < gw_setting_count; i++)
		if (selects(gw_setting_table[i].name))
			set_aside(s, a, head, &s->values[i],
			    gw_setting_table[i].dflt);
	for (size_t at = 0; map_next(s->custom, &at, &name, &custom);)
		if (selects(arena_cstr(a, name)))
			set_aside(s, a, head, custom, NULL);
	derive(s);
	return head;
}

void
gw_settings_take_back(
    struct gw_settings *s, struct arena *a, const struct gw_saved_settings *x)
{
	struct str name;
	void *custom;

	/* This lasts only for those that the other role has defined. */
	for (size_t at = 0; map_next(s->custom, &at, &name, &custom);) {
		struct value *v = custom;

		if (!x->selects(arena_cstr(a, name)))
			continue;
		put(s, &v->reset, "");
		v->above_base = false;
		copy(s, &v->now,
		    (struct slot_text){v->reset.p, .undefined = true});
		copy(s, &v->kept, v->now);
	}
	while ((x = x->next)) {
		copy(s, &x->value->now, x->was.now);
		copy(s, &x->value->reset, x->was.reset);
		copy(s, &x->value->kept, x->was.kept);
		x->value->source = x->was.source;
		x->value->above_base = x->was.above_base;
	}
	derive(s);
}

bool
gw_setting_is_personal(const struct gw_settings *s, const char *name)
{
	const struct value *v = value_of(s, name);

	return v->now.set ||
	       (v->above_base && !str_eq(str_c(v->source), STR("database")));
}

/* ---- transactions ---- */

void
gw_settings_txn_begin(struct gw_settings *s)
{
	s->in_txn = true;
}

static void
end_value(struct gw_settings *s, struct value *v, bool committed)
{
	if (v->changed_in_txn)
		copy(s, &v->now, committed ? v->kept : v->before);
	v->changed_in_txn = false;
}

void
gw_settings_txn_end(struct gw_settings *s, bool committed)
{
	struct str name;
	void *value;
	size_t at = 0;
	bool roles_changed = s->roles[GW_CURRENT_ROLE].changed_in_txn;

	s->in_txn = false;
	s->txns_ended++;
	gw_settings_unmark(s);
	if (!s->changed_in_txn)
		return;
	s->changed_in_txn = false;
	for (size_t i = 0; i < gw_setting_count; i++)
		end_value(s, &s->values[i], committed);
	while (map_next(s->custom, &at, &name, &value))
		end_value(s, value, committed);
	for (size_t i = 0; i < GW_ROLE_SETTINGS; i++)
		end_value(s, &s->roles[i], committed);
	derive(s);
	if (roles_changed)
		s->hooks->changed(s->hook_arg);
}

const struct gw_setting_was *
gw_settings_mark(struct gw_settings *s)
{
	if (!s->notes)
		s->notes = arena_new(s->arena, "settings before savepoints");
	s->marks++;
	return s->newest;
}

void
gw_settings_back(struct gw_settings *s, const struct gw_setting_was *mark)
{
	bool changed = s->newest != mark;

	for (; s->newest != mark; s->newest = s->newest->older) {
		struct value *v = s->newest->value;

		copy(s, &v->now, s->newest->now);
		copy(s, &v->kept, s->newest->kept);
	}
	s->marks++;
	if (changed)
		derive(s);
	if (s->roles[GW_CURRENT_ROLE].changed_in_txn)
		s->hooks->changed(s->hook_arg);
}

void
gw_settings_unmark(struct gw_settings *s)
{
	if (s->notes)
		arena_free(s->notes);
	s->notes = NULL;
	s->newest = NULL;
}

void
gw_settings_span_begin(struct gw_settings *s, struct gw_settings_span *span)
{
	*span = (struct gw_settings_span){.outer = s->span};
	s->span = span;
}

/* A block that began in the span goes on, so it keeps its properties. */
void
gw_settings_span_undo(struct gw_settings *s)
{
	const struct gw_span_change *c = s->span->changes;

	if (!c)
		return;
	for (; c; c = c->next) {
		if (is_property(s, c->value))
			continue;
		copy(s, &c->value->now, c->now);
		copy(s, &c->value->kept, c->kept);
	}
	derive(s);
	if (s->roles[GW_CURRENT_ROLE].changed_in_txn)
		s->hooks->changed(s->hook_arg);
}

bool
gw_settings_span_has_set(const struct gw_settings *s, const char *name)
{
	const struct gw_span_change *c =
	    span_change(s->span, value_of(s, name));

	return c && c->lasting &&
	       strcmp(c->value->now.p, c->value->kept.p) == 0;
}

bool
gw_settings_span_end(struct gw_settings *s)
{
	struct arena *changes = s->span->arena;

	s->span = s->span->outer;
	if (!changes)
		return false;
	arena_free(changes);
	return true;
}

void
gw_settings_report(struct gw_settings *s,
    void (*send)(void *arg, const char *name, const char *value), void *arg)
{
	if (s->reported)
		return;
	for (size_t i = 0; i < gw_setting_count; i++) {
		struct value *v = &s->values[i];

		if (!gw_setting_is_reported(i, gw_settings_derived(s)))
			continue;
		if (v->reported.p && strcmp(v->reported.p, v->now.p) == 0)
			continue;
		send(arg, gw_setting_table[i].name, v->now.p);
		put(s, &v->reported, v->now.p);
	}
	s->reported = true;
}
