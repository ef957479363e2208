#include "gateway/settings/settings_int.h"

#include <float.h>
#include <strings.h>

#include "base/buf.h"
#include "base/conf.h"
#include "expr/datetime/datetime.h"
#include "expr/fts/config.h"
#include "expr/name_settings.h"
#include "expr/text/charset.h"
#include "gateway/settings/audit_settings.h"
#include "sql/bind/compatibility.h"

struct err *
gw_setting_invalid(struct arena *a, const struct setting *d, const char *text)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "invalid value for parameter \"%s\": \"%s\"", d->name, text);
}

bool
gw_setting_parse_bool(const char *text, bool *out)
{
	static const struct {
		const char *word;
		size_t least; /* shortest unique prefix */
		bool value;
	} words[] = {{"true", 1, true}, {"false", 1, false}, {"yes", 1, true},
	    {"no", 1, false}, {"on", 2, true}, {"off", 2, false},
	    {"1", 1, true}, {"0", 1, false}};
	size_t n = strlen(text);

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (n >= words[i].least && n <= strlen(words[i].word) &&
		    strncasecmp(text, words[i].word, n) == 0) {
			*out = words[i].value;
			return true;
		}
	return false;
}

int64_t
gw_setting_ms(const char *text)
{
	int64_t us = 0;

	if (!conf_parse_duration(str_c(text), 1000, &us))
		return 0;
	return us / 1000;
}

/* "a,b" as "a, b", for people. */
static const char *
spaced(struct arena *a, const char *choices)
{
	struct buf b;

	buf_init(&b, a);
	for (const char *p = choices; *p; p++) {
		buf_u8(&b, (uint8_t)*p);
		if (*p == ',')
			buf_u8(&b, ' ');
	}
	return buf_cstr(&b);
}

static struct err *
check_enum(struct arena *a, const struct setting *d, const char *text,
    const char **out)
{
	const char *p = d->choices;
	size_t n;
	bool b;

	/* Where on and off are among the choices, any Boolean will do. */
	if (strstr(p, "on,off") || strstr(p, "off,on"))
		text = !gw_setting_parse_bool(text, &b) ? text
		       : b                              ? "on"
							: "off";
	n = strlen(text);
	while (*p) {
		size_t len = strcspn(p, ",");

		if (len == n && strncasecmp(p, text, n) == 0) {
			*out = arena_cstr(a, str_of(p, len));
			return NULL;
		}
		p += len + (p[len] == ',');
	}
	return err_hint(gw_setting_invalid(a, d, text), "Available values: %s.",
	    spaced(a, d->choices));
}

struct err *
gw_setting_check(struct arena *a, const struct setting *d, const char *text,
    const char *old, const char **out)
{
	bool b;

	(void)old;
	switch (d->kind) {
	case SETTING_BOOL:
		if (!gw_setting_parse_bool(text, &b))
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "parameter \"%s\" requires a Boolean value",
			    d->name);
		*out = b ? "on" : "off";
		return NULL;
	case SETTING_INT:
	case SETTING_REAL:
	case SETTING_MS:
	case SETTING_SECONDS:
	case SETTING_KB:
	case SETTING_BLOCKS:
		return gw_setting_number(a, d, text, out);
	case SETTING_ENUM:
		return check_enum(a, d, text, out);
	case SETTING_TEXT:
		*out = arena_strdup(a, text);
		return NULL;
	}
	UNREACHABLE();
}

static const char *const styles[] = {"ISO", "SQL", "German", "Postgres"};
static const char *const orders[] = {"MDY", "DMY", "YMD"};

void
gw_datestyle_parse(
    const char *text, enum ex_datestyle *style, enum ex_dateorder *order)
{
	for (int i = 0; i < 4; i++)
		if (strncmp(text, styles[i], strlen(styles[i])) == 0)
			*style = (enum ex_datestyle)i;
	for (int i = 0; i < 3; i++)
		if (strstr(text, orders[i]))
			*order = (enum ex_dateorder)i;
}

/* One word of a DateStyle; false when it is none. */
static bool
datestyle_word(struct str w, int *style, int *order, bool *ordered)
{
	static const struct {
		const char *word;
		int order;
	} aliases[] = {
	    {"US", 0}, {"NonEuropean", 0}, {"European", 1}, {"Euro", 1}};

	for (int i = 0; i < 4; i++)
		if (str_ieq(w, str_c(styles[i]))) {
			*style = i;
			/* German dates begin with the day. */
			if (i == EX_GERMAN && !*ordered)
				*order = EX_DMY;
			return true;
		}
	for (int i = 0; i < 3; i++)
		if (str_ieq(w, str_c(orders[i]))) {
			*order = i;
			*ordered = true;
			return true;
		}
	for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
		if (str_ieq(w, str_c(aliases[i].word))) {
			*order = aliases[i].order;
			*ordered = true;
			return true;
		}
	return false;
}

static struct err *
check_datestyle(struct arena *a, const struct setting *d, const char *text,
    const char *old, const char **out)
{
	enum ex_datestyle s = EX_ISO;
	enum ex_dateorder o = EX_MDY;
	int style, order;
	bool ordered = false;
	const char *p = text;

	gw_datestyle_parse(old, &s, &o);
	style = s;
	order = o;
	while (*p) {
		size_t n;

		p += strspn(p, " ,");
		n = strcspn(p, " ,");
		if (n &&
		    !datestyle_word(str_of(p, n), &style, &order, &ordered))
			return err_detail(gw_setting_invalid(a, d, text),
			    "Unrecognized key word: \"%.*s\".", (int)n, p);
		p += n;
	}
	*out = arena_printf(a, "%s, %s", styles[style], orders[order]);
	return NULL;
}

static struct err *
check_search_config(struct arena *a, const struct setting *d, const char *text,
    const char *old, const char **out)
{
	uint32_t oid;

	(void)old;
	(void)d;
	/* SET has resolved a user's configuration. One in a default of a role
	 * or database is resolved when it is used. */
	*out = ex_ts_find(a, NULL, EX_REGCONFIG, str_c(text), &oid)
		   ? text
		   : arena_printf(
			 a, "pg_catalog.%s", ex_ts_name(a, EX_REGCONFIG, oid));
	return NULL;
}

static struct err *
check_timezone(struct arena *a, const struct setting *d, const char *text,
    const char *old, const char **out)
{
	(void)d;
	(void)old;
	return dt_zone_setting(a, text, out);
}

static struct err *
check_audit_classes(struct arena *a, const struct setting *d, const char *text,
    const char *old, const char **out)
{
	unsigned classes;

	(void)old;
	*out = text;
	return gw_audit_classes(text, &classes)
		   ? NULL
		   : err_hint(gw_setting_invalid(a, d, text),
			 "The classes are read, write, function, role, ddl, "
			 "misc, misc_set, all and none.");
}

static struct err *
check_encoding(struct arena *a, const struct setting *d, const char *text,
    const char *old, const char **out)
{
	const struct ex_charset *c = ex_charset_find(str_c(text));

	(void)old;
	if (!c)
		return gw_setting_invalid(a, d, text);
	*out = c->name;
	return ex_charset_usable(a, c);
}

/* Another value than the default would change what statements mean. */
static struct err *
check_fixed(struct arena *a, const struct setting *d, const char *text,
    const char *old, const char **out)
{
	TRY(gw_setting_check(a, d, text, old, out));
	if (strcasecmp(*out, d->dflt) != 0)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "parameter \"%s\" can only be %s", d->name, d->dflt);
	return NULL;
}

static struct err *
check_self_grant(struct arena *a, const struct setting *d, const char *text,
    const char *old, const char **out)
{
	char *rest = arena_strdup(a, text);

	(void)old;
	for (char *word; (word = strsep(&rest, ", "));)
		if (*word && strcasecmp(word, "set") != 0 &&
		    strcasecmp(word, "inherit") != 0)
			return gw_setting_invalid(a, d, text);
	*out = text;
	return NULL;
}

#define BOOL(n, v, h)                                                          \
	{                                                                      \
		n, SETTING_BOOL, v, 0, 0, 0, NULL, NULL, h                     \
	}
#define TEXT(n, v, f, h)                                                       \
	{                                                                      \
		n, SETTING_TEXT, v, f, 0, 0, NULL, NULL, h                     \
	}
#define INT(n, v, lo, hi, h)                                                   \
	{                                                                      \
		n, SETTING_INT, v, 0, lo, hi, NULL, NULL, h                    \
	}
#define MS(n, v, h)                                                            \
	{                                                                      \
		n, SETTING_MS, v, 0, 0, INT32_MAX, NULL, NULL, h               \
	}
#define KB(n, v, lo, hi, h)                                                    \
	{                                                                      \
		n, SETTING_KB, v, 0, lo, hi, NULL, NULL, h                     \
	}
#define ENUM(n, v, f, c, h)                                                    \
	{                                                                      \
		n, SETTING_ENUM, v, f, 0, 0, c, NULL, h                        \
	}
/* Parameters of PostgreSQL that applications set and that mean nothing here. */
#define NO_EFFECT            "Accepted for compatibility with PostgreSQL; has no effect."
#define UNUSED_BOOL(n, v)    BOOL(n, v, NO_EFFECT)
#define UNUSED_TEXT(n, v)    TEXT(n, v, SETTING_LIST, NO_EFFECT)
#define UNUSED_ENUM(n, v, c) ENUM(n, v, 0, c, NO_EFFECT)
#define UNUSED(kind, n, v, lo, hi)                                             \
	{                                                                      \
		n, SETTING_##kind, v, 0, lo, hi, NULL, NULL, NO_EFFECT         \
	}
/* The same for those that PostgreSQL reserves for superusers. */
#define RESERVED(kind, n, v, lo, hi)                                           \
	{                                                                      \
		n, SETTING_##kind, v, SETTING_SUPERUSER, lo, hi, NULL, NULL,   \
		    NO_EFFECT                                                  \
	}
#define RESERVED_BOOL(n, v)    RESERVED(BOOL, n, v, 0, 0)
#define RESERVED_ENUM(n, v, c) ENUM(n, v, SETTING_SUPERUSER, c, NO_EFFECT)
#define CRON(kind, n, v, check, h)                                             \
	{                                                                      \
		"cron." n, SETTING_##kind, v,                                  \
		    SETTING_SYSTEM | SETTING_WAS_CUSTOM, 0, 10000, NULL,       \
		    check, h                                                   \
	}
#define AUDIT_FLAGS (SETTING_SUPERUSER | SETTING_WAS_CUSTOM)
#define AUDIT(kind, n, v, h)                                                   \
	{                                                                      \
		"pgaudit." n, SETTING_##kind, v, AUDIT_FLAGS, 0, 0x3fffffff,   \
		    NULL, NULL, h                                              \
	}
#define FIXED(kind, n, v)                                                      \
	{                                                                      \
		n, SETTING_##kind, v, 0, 0, 0, NULL, check_fixed,              \
		    "Accepted only with its default value."                    \
	}
#define SHOWN(kind, n, v, h)                                                   \
	{                                                                      \
		n, SETTING_##kind, v, SETTING_READONLY, 0, INT32_MAX, NULL,    \
		    NULL, h                                                    \
	}
#define LOG_LEVELS                                                             \
	"debug5,debug4,debug3,debug2,debug1,info,notice,warning,error,log,"    \
	"fatal,panic"
#define ISOLATION "serializable,repeatable read,read committed,read uncommitted"
#define MESSAGES  "debug5,debug4,debug3,debug2,debug1,log,notice,warning,error"

/* In the order of strcasecmp: names are found by binary search. */
const struct setting gw_setting_table[] = {
    TEXT("application_name", "", SETTING_REPORT,
	"Sets the application name to be reported in statistics and logs."),
    SHOWN(TEXT, "archive_command", "(disabled)", NO_EFFECT),
    SHOWN(TEXT, "archive_mode", "off",
	"Always off: there is no write-ahead log to archive."),
    BOOL("array_nulls", "on",
	"Reads an unquoted NULL in an array as a null value."),
    SHOWN(SECONDS, "authentication_timeout", "1min",
	"Shows the maximum time to complete client authentication."),
    SHOWN(BOOL, "autovacuum", "off",
	"Always off: nodes reclaim space without VACUUM."),
    SHOWN(INT, "autovacuum_freeze_max_age", "200000000", NO_EFFECT),
    SHOWN(INT, "autovacuum_max_workers", "0", NO_EFFECT),
    SHOWN(INT, "autovacuum_multixact_freeze_max_age", "400000000", NO_EFFECT),
    SHOWN(REAL, "autovacuum_vacuum_scale_factor", "0.2", NO_EFFECT),
    SHOWN(INT, "autovacuum_vacuum_threshold", "50", NO_EFFECT),
    UNUSED(BLOCKS, "backend_flush_after", "0", 0, 256),
    ENUM("backslash_quote", "safe_encoding", 0, "safe_encoding,on,off",
	"Sets whether \"\\'\" is allowed in string literals."),
    SHOWN(INT, "block_size", "8192", "Shows the unit of relpages, in bytes."),
    ENUM("bytea_output", "hex", 0, "escape,hex",
	"Sets the output format for bytea."),
    BOOL("check_function_bodies", "on",
	"Check routine bodies during CREATE FUNCTION and CREATE PROCEDURE."),
    UNUSED(MS, "client_connection_check_interval", "0", 0, INT32_MAX),
    {"client_encoding", SETTING_TEXT, "UTF8", SETTING_REPORT, 0, 0, NULL,
	check_encoding, "Sets the client's character set encoding."},
    ENUM("client_min_messages", "notice", 0, MESSAGES,
	"Sets the message levels that are sent to the client."),
    SHOWN(TEXT, "cluster_name", "", NO_EFFECT),
    RESERVED(INT, "commit_delay", "0", 0, 100000),
    UNUSED(INT, "commit_siblings", "5", 0, 1000),
    RESERVED_ENUM("compute_query_id", "auto", "auto,regress,on,off"),
    UNUSED_ENUM("constraint_exclusion", "partition", "partition,on,off"),
    UNUSED(REAL, "cpu_index_tuple_cost", "0.005", 0, DBL_MAX),
    UNUSED(REAL, "cpu_operator_cost", "0.0025", 0, DBL_MAX),
    UNUSED(REAL, "cpu_tuple_cost", "0.01", 0, DBL_MAX),
    {"createrole_self_grant", SETTING_TEXT, "", SETTING_LIST, 0, 0, NULL,
	check_self_grant,
	"Sets the options, of set and inherit, with which a role that is no "
	"superuser gets the roles that it creates (PostgreSQL version 17)."},
    CRON(TEXT, "database_name", "postgres", NULL,
	"Names the database that has the extension pg_cron."),
    CRON(BOOL, "enable_superuser_jobs", "on", NULL,
	"Lets scheduled jobs run as superusers."),
    CRON(TEXT, "host", "localhost", NULL, NO_EFFECT),
    CRON(BOOL, "launch_active_jobs", "on", NULL,
	"Runs scheduled jobs; off also cancels the running ones."),
    CRON(BOOL, "log_run", "on", NULL,
	"Records each run of a job in cron.job_run_details."),
    CRON(BOOL, "log_statement", "on", NULL,
	"Logs the start and the end of each run of a job."),
    CRON(INT, "max_running_jobs", "32", NULL,
	"Sets how many scheduled jobs run at the same time."),
    CRON(TEXT, "timezone", "GMT", check_timezone,
	"Sets the time zone of the schedules of jobs."),
    CRON(BOOL, "use_background_workers", "off", NULL, NO_EFFECT),
    {"cursor_tuple_fraction", SETTING_REAL, "0.1", 0, 0, 1, NULL, NULL,
	"Sets the fraction of a sorted cursor's rows that the planner expects "
	"to be fetched."},
    SHOWN(BOOL, "data_checksums", "on",
	"Always on: the storage engine checksums its pages."),
    SHOWN(TEXT, "data_directory", "",
	"Always empty: the nodes store the data, each in its own directory."),
    SHOWN(TEXT, "data_directory_mode", "0700",
	"Always 0700: replication clients give their files this mode."),
    {"DateStyle", SETTING_TEXT, "ISO, MDY", SETTING_REPORT | SETTING_LIST, 0, 0,
	NULL, check_datestyle,
	"Sets the display format for date and time values."},
    {"deadlock_timeout", SETTING_MS, "1s", SETTING_SUPERUSER, 1, INT32_MAX,
	NULL, NULL,
	"Sets the time after which log_lock_waits logs a wait. Deadlock "
	"detection does not depend on it."},
    UNUSED_ENUM("debug_parallel_query", "off", "off,on,regress"),
    UNUSED_BOOL("debug_pretty_print", "on"),
    UNUSED_BOOL("debug_print_parse", "off"),
    UNUSED_BOOL("debug_print_plan", "off"),
    UNUSED_BOOL("debug_print_rewritten", "off"),
    INT("default_statistics_target", "100", 1, 10000,
	"Sets how many common values and histogram buckets ANALYZE keeps."),
    TEXT("default_table_access_method", "heap", 0,
	"Sets the default table access method for new tables."),
    TEXT("default_tablespace", "", 0,
	"Sets the default tablespace to create tables and indexes in."),
    {"default_text_search_config", SETTING_TEXT, "pg_catalog.english", 0, 0, 0,
	NULL, check_search_config, "Sets default text search configuration."},
    UNUSED_ENUM("default_toast_compression", "pglz", "pglz,lz4"),
    BOOL("default_transaction_deferrable", "off",
	"Sets the default deferrable status of new transactions."),
    ENUM("default_transaction_isolation", "read committed", 0, ISOLATION,
	"Sets the transaction isolation level of each new transaction."),
    {"default_transaction_read_only", SETTING_BOOL, "off", SETTING_REPORT, 0, 0,
	NULL, NULL, "Sets the default read-only status of new transactions."},
    FIXED(BOOL, "default_with_oids", "off"),
    UNUSED(BLOCKS, "effective_cache_size", "4GB", 1, INT32_MAX),
    UNUSED(INT, "effective_io_concurrency", "1", 0, 1000),
    BOOL("enable_async_append", "on",
	"Lets a query request the rows of several partitions at once."),
    BOOL("enable_bitmapscan", "on",
	"Lets the planner combine indexes, and use inverted indexes if "
	"enable_indexscan is on too."),
    UNUSED_BOOL("enable_distinct_reordering", "on"),
    UNUSED_BOOL("enable_gathermerge", "on"),
    UNUSED_BOOL("enable_group_by_reordering", "on"),
    BOOL("enable_hashagg", "on",
	"Lets the gateway group rows and remove duplicates by hashing."),
    BOOL("enable_hashjoin", "on", "Lets the planner use hash joins."),
    BOOL("enable_incremental_sort", "on",
	"Lets a sort use an order by its first keys."),
    BOOL("enable_indexonlyscan", "on",
	"Lets nodes answer from index entries without reading their rows."),
    BOOL("enable_indexscan", "on",
	"Lets the planner read a table by its primary key or an index."),
    BOOL("enable_material", "on",
	"Lets correlated subqueries read their rows in batches, or from a copy "
	"of a table."),
    BOOL("enable_memoize", "on",
	"Lets a correlated subquery reuse its result for repeated outer "
	"values."),
    UNUSED_BOOL("enable_mergejoin", "on"),
    BOOL("enable_nestloop", "on",
	"Lets the planner use lookup joins and nested loops."),
    UNUSED_BOOL("enable_parallel_append", "on"),
    UNUSED_BOOL("enable_parallel_hash", "on"),
    BOOL("enable_partition_pruning", "on",
	"Lets a query skip the partitions that its conditions exclude."),
    UNUSED_BOOL("enable_partitionwise_aggregate", "off"),
    UNUSED_BOOL("enable_partitionwise_join", "off"),
    UNUSED_BOOL("enable_presorted_aggregate", "on"),
    UNUSED_BOOL("enable_self_join_elimination", "on"),
    BOOL("enable_seqscan", "on",
	"Lets the planner read a whole table where an index would do."),
    BOOL("enable_sort", "on",
	"Lets queries sort rows that a key could return in order."),
    UNUSED_BOOL("enable_tidscan", "on"),
    BOOL("escape_string_warning", "on",
	"Warn about backslash escapes in ordinary string literals."),
    {"event_triggers", SETTING_BOOL, "on", SETTING_SUPERUSER, 0, 0, NULL, NULL,
	"Enables event triggers."},
    FIXED(BOOL, "exit_on_error", "off"),
    INT("extra_float_digits", "1", -15, 3,
	"Sets the number of digits displayed for floating-point values."),
    UNUSED_ENUM("force_parallel_mode", "off", "off,on,regress"),
    UNUSED(INT, "from_collapse_limit", "8", 1, INT32_MAX),
    SHOWN(BOOL, "fsync", "on",
	"Always on: a commit is flushed before it is acknowledged."),
    UNUSED_BOOL("geqo", "on"),
    UNUSED(INT, "geqo_effort", "5", 1, 10),
    UNUSED(INT, "geqo_generations", "0", 0, INT32_MAX),
    UNUSED(INT, "geqo_pool_size", "0", 0, INT32_MAX),
    UNUSED(REAL, "geqo_seed", "0", 0, 1),
    UNUSED(REAL, "geqo_selection_bias", "2", 1.5, 2),
    UNUSED(INT, "geqo_threshold", "12", 2, INT32_MAX),
    UNUSED(INT, "gin_fuzzy_search_limit", "0", 0, INT32_MAX),
    UNUSED(KB, "gin_pending_list_limit", "4MB", 64, INT32_MAX),
    UNUSED(REAL, "hash_mem_multiplier", "2", 1, 1000),
    SHOWN(TEXT, "hba_file", "",
	"Shows this gateway's file of client authentication rules."),
    INT("hnsw.ef_search", "40", 1, 1000,
	"Sets the recall of searches by hnsw indexes; a higher value reads "
	"more rows."),
    UNUSED_ENUM("hnsw.iterative_scan", "off", "off,relaxed_order,strict_order"),
    UNUSED(INT, "hnsw.max_scan_tuples", "20000", 1, INT32_MAX),
    UNUSED(REAL, "hnsw.scan_mem_multiplier", "1", 1, 1000),
    SHOWN(BOOL, "hot_standby", "on", "Always on: a witness accepts queries."),
    ENUM("icu_validation_level", "warning", 0,
	"disabled,debug5,debug4,debug3,debug2,debug1,log,notice,warning,error",
	"Sets how CREATE COLLATION reports an unknown ICU locale under "
	"version 17."),
    SHOWN(
	TEXT, "ident_file", "", "Shows this gateway's file of user name maps."),
    MS("idle_in_transaction_session_timeout", "0",
	"Sets the maximum allowed idle time between queries, when in a "
	"transaction."),
    MS("idle_session_timeout", "0",
	"Ends a session that is idle outside a transaction for this long."),
    {"in_hot_standby", SETTING_BOOL, "off", SETTING_REPORT | SETTING_READONLY,
	0, 0, NULL, NULL, "Shows whether hot standby is currently active."},
    {"integer_datetimes", SETTING_BOOL, "on", SETTING_REPORT | SETTING_READONLY,
	0, 0, NULL, NULL, "Shows whether datetimes are integer based."},
    ENUM("IntervalStyle", "postgres", SETTING_REPORT,
	"postgres,postgres_verbose,sql_standard,iso_8601",
	"Sets the display format for interval values."),
    UNUSED(BLOCKS, "io_combine_limit", "128kB", 1, 32),
    SHOWN(TEXT, "io_method", "sync", NO_EFFECT),
    {"is_superuser", SETTING_BOOL, "off", SETTING_REPORT | SETTING_READONLY, 0,
	0, NULL, NULL, "Shows whether the current user is a superuser."},
    UNUSED_ENUM("ivfflat.iterative_scan", "off", "off,relaxed_order"),
    UNUSED(INT, "ivfflat.max_probes", "32768", 1, 32768),
    INT("ivfflat.probes", "1", 1, 32768,
	"Sets the recall of searches by ivfflat indexes; a higher value reads "
	"more rows."),
    UNUSED_BOOL("jit", "off"),
    UNUSED(REAL, "jit_above_cost", "100000", -1, DBL_MAX),
    RESERVED_BOOL("jit_dump_bitcode", "off"),
    UNUSED_BOOL("jit_expressions", "on"),
    UNUSED(REAL, "jit_inline_above_cost", "500000", -1, DBL_MAX),
    UNUSED(REAL, "jit_optimize_above_cost", "500000", -1, DBL_MAX),
    UNUSED_BOOL("jit_tuple_deforming", "on"),
    INT("join_collapse_limit", "8", 1, INT32_MAX,
	"With 1, the planner keeps the written order of explicit joins."),
    TEXT("lc_collate", "C", SETTING_READONLY,
	"Shows the collation order locale."),
    TEXT("lc_ctype", "C", SETTING_READONLY,
	"Shows the character classification and case conversion locale."),
    TEXT("lc_messages", "C", SETTING_SUPERUSER,
	"Sets the language in which messages are displayed."),
    TEXT("lc_monetary", "C", 0,
	"Sets the locale for formatting monetary amounts."),
    TEXT("lc_numeric", "C", 0, "Sets the locale for formatting numbers."),
    TEXT("lc_time", "C", 0,
	"Sets the locale for formatting date and time values."),
    SHOWN(TEXT, "listen_addresses", "",
	"Shows the addresses that this gateway listens on."),
    {"lo_compat_privileges", SETTING_BOOL, "off", SETTING_SUPERUSER, 0, 0, NULL,
	NULL, "Lets every role read, write and remove any large object."},
    MS("lock_timeout", "0",
	"Sets the maximum allowed duration of any wait for a lock."),
    SHOWN(BOOL, "log_connections", "off",
	"Shows whether this gateway logs successful logins."),
    RESERVED_BOOL("log_duration", "off"),
    RESERVED_ENUM("log_error_verbosity", "default", "terse,default,verbose"),
    RESERVED_BOOL("log_executor_stats", "off"),
    {"log_lock_waits", SETTING_BOOL, "off", SETTING_SUPERUSER, 0, 0, NULL, NULL,
	"Logs lock waits that last longer than deadlock_timeout."},
    RESERVED(MS, "log_min_duration_sample", "-1", -1, INT32_MAX),
    {"log_min_duration_statement", SETTING_MS, "-1", SETTING_SUPERUSER, -1,
	INT32_MAX, NULL, NULL,
	"Sets the running time from which a statement is logged; 0 logs all "
	"statements and -1 none."},
    ENUM("log_min_error_statement", "error", SETTING_SUPERUSER, LOG_LEVELS,
	"Sets the least severe error that is logged with its statement."),
    ENUM("log_min_messages", "warning", SETTING_SUPERUSER, LOG_LEVELS,
	"Sets the least severe level of errors and RAISE that is logged."),
    {"log_parameter_max_length", SETTING_INT, "-1", SETTING_SUPERUSER, -1,
	1073741823, NULL, NULL,
	"Sets the bytes of each bound parameter that log_statement logs; 0 "
	"logs no parameters, and -1 sets no limit."},
    UNUSED(INT, "log_parameter_max_length_on_error", "0", -1, 1073741823),
    RESERVED_BOOL("log_parser_stats", "off"),
    RESERVED_BOOL("log_planner_stats", "off"),
    RESERVED_BOOL("log_replication_commands", "off"),
    ENUM("log_statement", "none", SETTING_SUPERUSER, "none,ddl,mod,all",
	"Sets the kinds of statements that are logged."),
    RESERVED(REAL, "log_statement_sample_rate", "1", 0, 1),
    RESERVED_BOOL("log_statement_stats", "off"),
    RESERVED(KB, "log_temp_files", "-1", -1, INT32_MAX),
    SHOWN(TEXT, "log_timezone", "UTC", "Shows the time zone of log lines."),
    RESERVED(REAL, "log_transaction_sample_rate", "0", 0, 1),
    SHOWN(BOOL, "logging_collector", "off", NO_EFFECT),
    UNUSED(KB, "logical_decoding_work_mem", "64MB", 64, INT32_MAX),
    UNUSED(INT, "maintenance_io_concurrency", "10", 0, 1000),
    KB("maintenance_work_mem", "64MB", 1024, INT32_MAX,
	"Sets the maximum memory to be used for maintenance operations."),
    SHOWN(INT, "max_connections", "1000",
	"Shows how many connections this gateway accepts."),
    SHOWN(INT, "max_function_args", "100", NO_EFFECT),
    {"max_identifier_length", SETTING_INT, "63", SETTING_READONLY, 0, 63, NULL,
	NULL, "Shows the maximum identifier length."},
    {"max_index_keys", SETTING_INT, "32", SETTING_READONLY, 0, 32, NULL, NULL,
	"Shows the maximum number of index keys."},
    SHOWN(INT, "max_locks_per_transaction", "64", NO_EFFECT),
    SHOWN(INT, "max_logical_replication_workers", "0", NO_EFFECT),
    UNUSED(INT, "max_parallel_maintenance_workers", "2", 0, 1024),
    UNUSED(INT, "max_parallel_workers", "8", 0, 1024),
    UNUSED(INT, "max_parallel_workers_per_gather", "2", 0, 1024),
    SHOWN(INT, "max_prepared_transactions", "0",
	"Always 0: PREPARE TRANSACTION is not supported."),
    SHOWN(INT, "max_replication_slots", "100",
	"The most logical replication slots that the cluster can have."),
    RESERVED(KB, "max_stack_depth", "2MB", 100, INT32_MAX),
    SHOWN(INT, "max_wal_senders", "100",
	"As many as slots. Replication connections count as ordinary ones."),
    SHOWN(INT, "max_worker_processes", "0", NO_EFFECT),
    UNUSED_BOOL("md5_password_warnings", "on"),
    UNUSED(BLOCKS, "min_parallel_index_scan_size", "512kB", 0, 715827882),
    UNUSED(BLOCKS, "min_parallel_table_scan_size", "8MB", 0, 715827882),
    UNUSED_BOOL("parallel_leader_participation", "on"),
    UNUSED(REAL, "parallel_setup_cost", "1000", 0, DBL_MAX),
    UNUSED(REAL, "parallel_tuple_cost", "0.1", 0, DBL_MAX),
    ENUM("password_encryption", "scram-sha-256", 0, "scram-sha-256",
	"Chooses the algorithm for encrypting passwords."),
    SHOWN(INT, "pg_stat_statements.max", "5000",
	"Shows how many statements pg_stat_statements tracks in each worker "
	"thread of a gateway."),
    SHOWN(BOOL, "pg_stat_statements.save", "off",
	"Always off: a gateway's statement statistics are lost when it stops."),
    ENUM("pg_stat_statements.track", "top", SETTING_SUPERUSER, "none,top,all",
	"Selects whether pg_stat_statements counts the session's statements; "
	"all has the same effect as top."),
    RESERVED_BOOL("pg_stat_statements.track_planning", "off"),
    {"pg_stat_statements.track_utility", SETTING_BOOL, "on", SETTING_SUPERUSER,
	0, 0, NULL, NULL,
	"Selects whether pg_stat_statements counts statements other than "
	"SELECT, INSERT, UPDATE, DELETE and MERGE."},
    {"pg_trgm.similarity_threshold", SETTING_REAL, "0.3", 0, 0, 1, NULL, NULL,
	"Sets the least similarity for which the operator % is true."},
    {"pg_trgm.strict_word_similarity_threshold", SETTING_REAL, "0.5", 0, 0, 1,
	NULL, NULL,
	"Sets the least similarity for which the operator <<% is true."},
    {"pg_trgm.word_similarity_threshold", SETTING_REAL, "0.6", 0, 0, 1, NULL,
	NULL, "Sets the least similarity for which the operator <% is true."},
    {"pgaudit.log", SETTING_TEXT, "none", AUDIT_FLAGS | SETTING_LIST, 0, 0,
	NULL, check_audit_classes,
	"Sets the classes of statements that are audited."},
    AUDIT(BOOL, "log_catalog", "on",
	"Audits queries that read only system catalogs."),
    AUDIT(
	BOOL, "log_client", "off", "Also sends the audit lines to the client."),
    ENUM("pgaudit.log_level", "log", AUDIT_FLAGS,
	"debug5,debug4,debug3,debug2,debug1,info,notice,warning,log",
	"Sets the level with which a client gets the audit lines."),
    AUDIT(BOOL, "log_parameter", "off",
	"Puts the parameters into the audit lines."),
    AUDIT(INT, "log_parameter_max_size", "0",
	"Sets the bytes above which the audit omits a parameter; 0 means no "
	"limit."),
    AUDIT(BOOL, "log_relation", "off",
	"Gives each relation of an audited statement its own line."),
    AUDIT(
	BOOL, "log_rows", "off", "Adds the number of rows to the audit lines."),
    AUDIT(BOOL, "log_statement", "on",
	"Puts the statement into the audit lines."),
    AUDIT(BOOL, "log_statement_once", "off",
	"Puts a statement only into the first of its audit lines."),
    AUDIT(TEXT, "role", "",
	"Names the role whose privileges choose the audited relations and "
	"columns."),
    UNUSED_ENUM(
	"plan_cache_mode", "auto", "auto,force_generic_plan,force_custom_plan"),
    SHOWN(INT, "port", "5432",
	"Shows the TCP port that this session connected to."),
    BOOL("quote_all_identifiers", "off",
	"When generating SQL fragments, quote all identifiers."),
    UNUSED(REAL, "random_page_cost", "4", 0, DBL_MAX),
    UNUSED(REAL, "recursive_worktable_factor", "10", 0.001, 1e+06),
    SHOWN(INT, "reserved_connections", "0", NO_EFFECT),
    TEXT("restrict_nonsystem_relation_kind", "", SETTING_LIST,
	"With \"view\" in this list, statements cannot use users' views."),
    TEXT("role", "none", SETTING_READONLY, "Sets the current role."),
    BOOL("row_security", "on", "Enable row security."),
    TEXT("search_path", "\"$user\", public", SETTING_LIST | SETTING_REPORT_18,
	"Sets the schema search order for names that are not "
	"schema-qualified."),
    UNUSED(REAL, "seq_page_cost", "1", 0, DBL_MAX),
    TEXT("server_encoding", "UTF8", SETTING_REPORT | SETTING_READONLY,
	"Shows the server (database) character set encoding."),
    TEXT("server_version", GW_VERSION_15, SETTING_REPORT | SETTING_READONLY,
	"Shows the server version."),
    {"server_version_num", SETTING_INT, "150004", SETTING_READONLY, 0,
	INT32_MAX, NULL, NULL, "Shows the server version as an integer."},
    TEXT("session_authorization", "", SETTING_REPORT | SETTING_READONLY,
	"Sets the session user name."),
    ENUM("session_replication_role", "origin", SETTING_SUPERUSER,
	"origin,replica,local",
	"Sets whether the session's writes enforce foreign keys: with replica "
	"they do not."),
    SHOWN(BLOCKS, "shared_buffers", "128MB", NO_EFFECT),
    SHOWN(TEXT, "shared_preload_libraries", "",
	"Always empty: no library can be loaded."),
    ENUM(SQL_COMPATIBILITY_SETTING, "current", 0, "2,8,9,10,11,12,current",
	"Selects the behaviour of the release with this feature level, for "
	"programs that were written for it."),
    ENUM("skaidb.consistency", "quorum", 0, "one,quorum,all",
	"Sets the read consistency: one reads any replica and may be stale, "
	"quorum reads from the leader, and all also waits for every replica."),
    ENUM(EX_DATABASE_QUALIFIERS, "on", 0, "on,off,always",
	"Lets database.table name a table of another database if no schema has "
	"that name; with always, also with IF EXISTS, in to_regclass and under "
	"an empty search path."),
    {"skaidb.ddl_wait", SETTING_MS, "-1", 0, -1, INT32_MAX, NULL, NULL,
	"Sets how long a schema change waits for open transactions that use "
	"its table, which may then fail; -1 waits until they end."},
    KB("skaidb.direct_load_size", "-1", -1, 0x1p40,
	"Sets the amount of buffered rows after which COPY or INSERT ... "
	"SELECT "
	"may lock its table against writers and load it directly; -1: only "
	"when the gateway has "
	"no room for more; 0: never."),
    BOOL("skaidb.drop_unreachable", "off",
	"Allows dropping a table whose replicas cannot be reached."),
    ENUM("skaidb.dump_mode", "auto", 0, "auto,on,off",
	"Makes the system catalogs describe tables in the form that pg_dump "
	"needs; auto means on if application_name is pg_dump."),
    {EX_KEPT_NAMES, SETTING_BOOL, "on", SETTING_SUPERUSER, 0, 0, NULL, NULL,
	"With off in ALTER SYSTEM, a raise of the feature level adds no "
	"name to " EX_OVERRIDABLE_NAMES "."},
    {"skaidb.log_secrets", SETTING_BOOL, "off", SETTING_SUPERUSER, 0, 0, NULL,
	NULL,
	"Makes log_statement log all constants and parameters, including "
	"passwords."},
    BOOL("skaidb.network_costs", "on",
	"Lets plans depend on the number of nodes and the measured latency; "
	"with off, the planner assumes three nearby nodes."),
    {EX_OVERRIDABLE_NAMES, SETTING_TEXT, "",
	SETTING_READONLY | SETTING_SUPERUSER | SETTING_LIST, 0, 0, NULL, NULL,
	"Lists the names of newer built-in objects that users' objects hide in "
	"this database. ALTER DATABASE sets it."},
    ENUM(CL_VERSION_SETTING, "15", SETTING_READONLY | SETTING_SUPERUSER,
	"15,17,18",
	"Shows the version of PostgreSQL that the session sees. ALTER CLUSTER "
	"and ALTER DATABASE set it for new sessions."),
    {EX_PREFER_USER_OBJECTS, SETTING_BOOL, "off", SETTING_SUPERUSER, 0, 0, NULL,
	NULL,
	"Lets the objects of any role hide the built-in ones that earlier "
	"releases lacked, and the members of extensions."},
    BOOL("skaidb.pushdown", "on",
	"Lets storage nodes evaluate filters, aggregates, top-k and joins."),
    ENUM("skaidb.repartition", "on", 0, "on,off,always",
	"Lets storage nodes exchange rows for large joins, groups and sorts; "
	"with always, also for small ones."),
    BOOL("skaidb.restore_outside_zones", "off",
	"Lets RESTORE and dumps put a table on nodes of other zones if its own "
	"zones have no node."),
    BOOL("skaidb.statement_atomicity", "on",
	"Makes each multi-row statement atomic; with off, a large statement "
	"outside a transaction block commits in batches."),
    BOOL("skaidb.strict_drop", "off",
	"Makes DROP fail unless all shards of the table refuse writes."),
    BOOL("skaidb.trace", "off",
	"Reports each request from the gateway to a storage node as a notice "
	"after the statement."),
    ENUM("skaidb.validate_writes", "plain", 0, "off,plain,on",
	"Sets which transactions fail with a serialization error if a row that "
	"they changed was changed concurrently: none (off), ordinary ones "
	"(plain), or also BEGIN ATOMIC (on)."),
    SHOWN(BOOL, "ssl", "off", "Shows whether connections can be encrypted."),
    {"standard_conforming_strings", SETTING_BOOL, "on", SETTING_REPORT, 0, 0,
	NULL, check_fixed,
	"Causes '...' strings to treat backslashes literally."},
    KB("statement_size_limit", "0", 0, 0x1p40,
	"Sets the maximum size of the uncommitted writes of a statement or of "
	"an ordinary transaction block; 0 means no limit."),
    MS("statement_timeout", "0",
	"Sets the maximum allowed duration of any statement."),
    UNUSED_ENUM("stats_fetch_consistency", "cache", "none,cache,snapshot"),
    SHOWN(INT, "superuser_reserved_connections", "0",
	"Shows how many connections of this gateway only superusers may use."),
    BOOL("synchronize_seqscans", "on", "Enable synchronized sequential scans."),
    UNUSED_ENUM(
	"synchronous_commit", "on", "local,remote_write,remote_apply,on,off"),
    SHOWN(TEXT, "synchronous_standby_names", "",
	"Always empty: a commit waits for a quorum of replicas."),
    INT("tcp_keepalives_count", "0", 0, INT32_MAX,
	"Number of unanswered TCP keepalives that end the connection; 0: "
	"four."),
    {"tcp_keepalives_idle", SETTING_SECONDS, "0", 0, 0, INT32_MAX, NULL, NULL,
	"Idle time before the first TCP keepalive; 0: ten seconds."},
    {"tcp_keepalives_interval", SETTING_SECONDS, "0", 0, 0, INT32_MAX, NULL,
	NULL, "Time between TCP keepalives; 0: five seconds."},
    MS("tcp_user_timeout", "0",
	"Time after which unacknowledged data ends the connection; 0: the "
	"kernel's default."),
    UNUSED(BLOCKS, "temp_buffers", "8MB", 100, 1073741823),
    UNUSED_TEXT("temp_tablespaces", ""),
    {"TimeZone", SETTING_TEXT, "UTC", SETTING_REPORT, 0, 0, NULL,
	check_timezone,
	"Sets the time zone for displaying and interpreting time stamps."},
    FIXED(TEXT, "timezone_abbreviations", "Default"),
    UNUSED_BOOL("trace_notify", "off"),
    UNUSED_BOOL("trace_sort", "off"),
    RESERVED_BOOL("track_activities", "on"),
    SHOWN(INT, "track_activity_query_size", "1024",
	"Shows how many bytes of a query pg_stat_activity keeps."),
    SHOWN(BOOL, "track_commit_timestamp", "off", NO_EFFECT),
    RESERVED_BOOL("track_counts", "on"),
    RESERVED_ENUM("track_functions", "none", "none,pl,all"),
    RESERVED_BOOL("track_io_timing", "off"),
    RESERVED_BOOL("track_wal_io_timing", "off"),
    BOOL("transaction_deferrable", "off",
	"Whether to defer a read-only serializable transaction."),
    ENUM("transaction_isolation", "read committed", 0, ISOLATION,
	"Sets the current transaction's isolation level."),
    BOOL("transaction_read_only", "off",
	"Sets the current transaction's read-only status."),
    KB("transaction_size_limit", "8MB", 0, 0x1p40,
	"Sets the maximum size of the uncommitted writes of a BEGIN ATOMIC "
	"transaction."),
    MS("transaction_timeout", "0",
	"Ends a session whose transaction lasts longer than this."),
    FIXED(BOOL, "transform_null_equals", "off"),
    RESERVED_BOOL("update_process_title", "on"),
    UNUSED(KB, "vacuum_buffer_usage_limit", "2MB", 0, 16777216),
    UNUSED(MS, "vacuum_cost_delay", "0", 0, 100),
    UNUSED(INT, "vacuum_cost_limit", "200", 1, 10000),
    UNUSED(INT, "vacuum_cost_page_dirty", "20", 0, 10000),
    UNUSED(INT, "vacuum_cost_page_hit", "1", 0, 10000),
    UNUSED(INT, "vacuum_cost_page_miss", "2", 0, 10000),
    UNUSED(INT, "vacuum_failsafe_age", "1600000000", 0, 2100000000),
    UNUSED(INT, "vacuum_freeze_min_age", "50000000", 0, 1000000000),
    UNUSED(INT, "vacuum_freeze_table_age", "150000000", 0, 2000000000),
    UNUSED(INT, "vacuum_multixact_failsafe_age", "1600000000", 0, 2100000000),
    UNUSED(INT, "vacuum_multixact_freeze_min_age", "5000000", 0, 1000000000),
    UNUSED(
	INT, "vacuum_multixact_freeze_table_age", "150000000", 0, 2000000000),
    UNUSED_BOOL("vacuum_truncate", "on"),
    SHOWN(INT, "wal_block_size", "8192", NO_EFFECT),
    RESERVED_ENUM("wal_compression", "off", "pglz,lz4,zstd,on,off"),
    SHOWN(TEXT, "wal_level", "logical",
	"Always logical: replication slots need no setting."),
    SHOWN(INT, "wal_segment_size", "16777216",
	"Shows the unit of pg_walfile_name(), in bytes."),
    UNUSED(MS, "wal_sender_timeout", "1min", 0, INT32_MAX),
    UNUSED(KB, "wal_skip_threshold", "2MB", 0, INT32_MAX),
    KB("work_mem", "4MB", 64, INT32_MAX,
	"Sets the maximum memory to be used for query workspaces."),
    ENUM("xmlbinary", "base64", 0, "base64,hex",
	"Sets the encoding of bytea values in XML."),
    ENUM("xmloption", "content", 0, "content,document",
	"Sets whether XML data is to be considered a document or a content "
	"fragment."),
};

const size_t gw_setting_count =
    sizeof gw_setting_table / sizeof *gw_setting_table;

bool
gw_setting_is_unused(const char *name)
{
	for (size_t i = 0; i < gw_setting_count; i++)
		if (strcasecmp(name, gw_setting_table[i].name) == 0)
			return !(gw_setting_table[i].flags &
				   SETTING_READONLY) &&
			       strcmp(gw_setting_table[i].help, NO_EFFECT) == 0;
	return false;
}

bool
gw_setting_needs_superuser(struct str name)
{
	for (size_t i = 0; i < gw_setting_count; i++)
		if (str_ieq(name, str_c(gw_setting_table[i].name)))
			return gw_setting_table[i].flags & SETTING_SUPERUSER;
	return false;
}

bool
gw_setting_was_custom(const char *name)
{
	const struct setting *d = gw_setting_find(name);

	return d && d->flags & SETTING_WAS_CUSTOM;
}
