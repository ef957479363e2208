/* Session parameters: SET, RESET, SHOW, set_config, the startup packet, and
 * the ParameterStatus messages that follow a change.
 *
 * One table lists them (settings_table.c): a new parameter is a new line.
 * Values are kept as the text that SHOW gives; what other code needs often is
 * derived into struct gw_derived when a value changes. */
#ifndef GATEWAY_SETTINGS_SETTINGS_H
#define GATEWAY_SETTINGS_SETTINGS_H

#include "base/err.h"
#include "base/keepalive.h"
#include "cluster/postgres_version.h"
#include "expr/text/charset.h"
#include "expr/type.h"
#include "sql/ast/ast.h"

struct gw_settings;

#define GW_VERSION_15 "15.4"
#define GW_VERSION_17 "17.4"
#define GW_VERSION_18 "18.1"

/* What statements need at hand. */
struct gw_derived {
	struct ex_env ex; /* styles and zone; times are the statement's */
	uint64_t statement_timeout_us; /* 0 = none */
	uint64_t lock_timeout_us;      /* 0 = none */
	uint64_t ddl_wait_us;
	uint64_t idle_in_txn_timeout_us;
	uint64_t idle_timeout_us;
	const struct ex_charset *charset; /* client_encoding */
	enum err_severity min_messages;   /* least that the client wants */
	bool standby; /* whatever else is set, nothing can be written */
	bool default_read_only;
	bool default_serializable;
	bool read_only;    /* of the present transaction */
	bool serializable; /* it, too: above READ COMMITTED */
	const char *search_path;
	uint64_t path_version;   /* a hash of it and the compatibility level */
	const char *consistency; /* "one", "quorum", "all" */
	bool pushdown;
	bool inverted_scans; /* enable_indexscan and enable_bitmapscan */
	uint32_t disabled;   /* as in sql_env */
	uint32_t join_collapse_limit;
	bool row_security;
	bool replica; /* session_replication_role */
	bool trace;
	const char *validate_writes; /* "off", "plain", "on" */
	size_t transaction_bytes;    /* transaction_size_limit */
	size_t statement_bytes;      /* statement_size_limit */
	size_t work_mem;
	bool statement_atomicity;
	uint64_t slow_us; /* log_min_duration_statement; UINT64_MAX: off */
	bool track_statements, track_utilities; /* pg_stat_statements */
	struct keepalive keepalive;             /* the tcp_* parameters */
	bool drop_unreachable, strict_drop;
	uint32_t postgres;               /* the version that the session sees */
	uint32_t compat_level;           /* expr/level.h; 0: the cluster's */
	uint64_t transaction_timeout_us; /* 0 = none */
	enum gw_log_class {
		GW_LOG_NONE,
		GW_LOG_DDL,
		GW_LOG_MOD,
		GW_LOG_ALL
	} log_statement;
	uint64_t log_waits_after_us; /* 0: log_lock_waits is off */
};

/* Facts that some read-only parameters show. */
struct gw_settings_facts {
	struct str role;
	bool superuser;
	bool standby; /* nothing can be written */
};

/* Lives in `a`, the session's arena. */
struct gw_settings *gw_settings_new(
    struct arena *a, const struct gw_settings_facts *facts);
const struct gw_derived *gw_settings_derived(const struct gw_settings *s);
/* For sessions of the admin API, whose results become JSON: from now on,
 * gw_settings_check_charset refuses every encoding but UTF-8 with 0A000. */
void gw_settings_pin_utf8(struct gw_settings *s);
struct err *gw_settings_check_charset(
    const struct gw_settings *s, struct arena *a, const struct ex_charset *c);

enum gw_set_scope {
	GW_SET_DEFAULT, /* of the session: what RESET goes back to */
	GW_SET_SESSION,
	GW_SET_LOCAL /* until the transaction ends */
};

/* value NULL = the default. The error lives in `a`: 42704 unknown, 22023 bad
 * value, 55P02 not changeable. */
struct err *gw_setting_set(struct gw_settings *s, struct arena *a,
    const char *name, const char *value, enum gw_set_scope scope);
/* As SHOW: NULL when there is no such parameter. Valid until the next change.
 */
const char *gw_setting_get(const struct gw_settings *s, const char *name);
/* A hash of all present values; never 0. */
uint32_t gw_settings_digest(const struct gw_settings *s);
void gw_settings_reset_all(struct gw_settings *s);
/* Every parameter in alphabetical order; false past the end. */
bool gw_setting_at(const struct gw_settings *s, size_t i, const char **name,
    const char **value, const char **help);
/* The name as it is spelt in the table ("DateStyle"), or NULL. */
const char *gw_setting_name(const struct gw_settings *s, const char *name);

/* Follows a change of the cluster's role. No transaction may be open. */
void gw_settings_set_standby(struct gw_settings *s, bool standby);

/* A transaction begins: LOCAL values and, when it fails, all changes of it go
 * back at its end. */
void gw_settings_txn_begin(struct gw_settings *s);
void gw_settings_txn_end(struct gw_settings *s, bool committed);
/* In one: the values as they are now, and back to them, any number of times,
 * until the transaction ends or unmark forgets all marks. */
struct gw_setting_was;
const struct gw_setting_was *gw_settings_mark(struct gw_settings *s);
void gw_settings_back(struct gw_settings *s, const struct gw_setting_was *mark);
void gw_settings_unmark(struct gw_settings *s);

/* Calls send for each parameter that clients are told of and whose value is
 * not the one last told. */
void gw_settings_report(struct gw_settings *s,
    void (*send)(void *arg, const char *name, const char *value), void *arg);

/* The values of SET name = a, b as one text, by the parameter's own rule
 * (lists are joined and quoted, SET TIME ZONE INTERVAL is folded). */
struct err *gw_setting_text(struct arena *a, const char *name,
    const struct sql_exprs *args, const char **out);

/* The changes during one statement or call. Spans nest, and are independent of
 * savepoints. */
struct gw_settings_span {
	struct gw_settings_span *outer;
	struct arena *arena; /* NULL until the first change */
	struct gw_span_change *changes;
};
void gw_settings_span_begin(
    struct gw_settings *s, struct gw_settings_span *span);
/* The following three act on the innermost span. */
void gw_settings_span_undo(struct gw_settings *s);
/* Whether a SET without LOCAL in the span gave the parameter its value. */
bool gw_settings_span_has_set(const struct gw_settings *s, const char *name);
/* Returns whether any parameter was changed. */
bool gw_settings_span_end(struct gw_settings *s);

#endif
