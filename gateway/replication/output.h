/* Output plugins: they turn decoded transactions into messages. */
#ifndef GATEWAY_REPLICATION_OUTPUT_H
#define GATEWAY_REPLICATION_OUTPUT_H

#include "cluster/catalog.h"
#include "expr/text/charset.h"
#include "sql/sql.h"
#include "wire/msg.h"

/* A table as its changes are shown, for as long as the catalog stays the same.
 * The arrays are by position in table->columns. */
struct gw_shown_table {
	const struct sql_env *env; /* with the catalog of that time */
	const struct cl_table *table;
	bool *listed; /* the column list has it */
	bool *is_key; /* it is part of the replica identity */
	bool has_identity, full_identity;
	bool sends_generated; /* the stored ones */
	bool described;       /* for the plugin's use */
};

enum gw_row_action { GW_EVENT_INSERT, GW_EVENT_UPDATE, GW_EVENT_DELETE };

struct gw_row_event {
	enum gw_row_action kind;
	struct gw_shown_table *shown;
	/* By position in shown->table->columns; NULL if the kind has none. */
	const struct val *before, *after;
	const bool *unchanged; /* large values of `after` that were not read */
	bool key_changed;
};

/* The options of a TRUNCATE. The bits are stored, and are those of pgoutput. */
#define GW_TRUNCATE_CASCADE 1u
#define GW_TRUNCATE_RESTART 2u

/* From pg_logical_emit_message. */
struct gw_message_event {
	bool transactional; /* otherwise it comes without begin and commit */
	struct str prefix, content;
};

struct gw_output;

/* Errors and scratch memory are in `a`. */
struct gw_plugin {
	const char *name;
	bool textual; /* its messages are text */
	struct err *(*start)(struct gw_output *o, struct arena *a,
	    const struct wire_param_pair *options, uint32_t n);
	struct err *(*begin)(struct gw_output *o, struct arena *a);
	struct err *(*change)(
	    struct gw_output *o, struct arena *a, const struct gw_row_event *e);
	struct err *(*truncate)(struct gw_output *o, struct arena *a,
	    struct gw_shown_table *const *tables, uint32_t n, uint32_t flags);
	struct err *(*commit)(struct gw_output *o, struct arena *a);
	/* Called only if the plugin has set wants_messages. */
	struct err *(*message)(struct gw_output *o, struct arena *a,
	    const struct gw_message_event *m);
};
extern const struct gw_plugin gw_pgoutput, gw_test_decoding, gw_wal2json;

struct gw_output {
	/* Set by the consumer. */
	const struct gw_plugin *plugin;
	struct arena *arena;
	const struct ex_env *ex;
	const struct ex_charset *charset;
	struct err *(*emit)(
	    void *arg, struct arena *a, uint64_t lsn, struct str message);
	/* Sends a WARNING to the client, after the messages before it. */
	struct err *(*warn)(void *arg, struct arena *a, const struct err *e);
	void *arg;
	/* Set by the plugin. Without publications it wants every table. */
	void *state;
	struct str *publications;
	uint32_t n_publications;
	bool wants_messages;
	bool only_local; /* it wants no transaction that has an origin */
	/* Set by the feed, for the transaction. */
	cl_stamp stamp; /* its commit time; others may have the same */
	uint64_t commit_lsn;
	uint32_t xid;
	struct str
	    origin;   /* of changes that a subscription applied; or empty */
	uint64_t lsn; /* of the present change, and below commit_lsn */
};

/* 0A000 for a plugin that is not built in. */
struct err *gw_plugin_find(
    struct arena *a, struct str name, const struct gw_plugin **out);
static inline uint32_t
gw_output_xid(const struct gw_output *o)
{
	return o->xid;
}
/* The LSN of a transaction's messages other than its commit. A consumer may
 * confirm a message's LSN plus one, which must stay below the commit's end. */
static inline uint64_t
gw_output_lsn(const struct gw_output *o)
{
	return o->lsn;
}
/* The LSN of the commit message, by which a consumer confirms it. */
static inline uint64_t
gw_output_end_lsn(const struct gw_output *o)
{
	return o->commit_lsn + 1;
}
/* An option without a value is true. */
struct err *gw_option_bool(
    struct arena *a, const struct wire_param_pair *option, bool *out);

#endif
