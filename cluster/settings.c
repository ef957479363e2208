#include "cluster/settings.h"

#include "base/utf8.h"
#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "cluster/node_options.h"
#include "cluster/options.h"

#define ONLINE(name)                                                           \
	{                                                                      \
		name, CONF_ONLINE, NULL                                        \
	}
#define AT_START(name)                                                         \
	{                                                                      \
		name, CONF_AT_START, NULL                                      \
	}

/* An option has no rule if it describes one machine, if a bad value could cut
 * the nodes off from each other, or if it could make a start fail. Only nodes
 * can have AT_START options, because a gateway has no disk. */
const struct conf_rule cl_option_rules[] = {
    /* All programs */
    {"log_format", CONF_ONLINE, "text,json"},
    {"log_level", CONF_ONLINE, "error,warn,info,trace"},
    ONLINE("storage.statement_timeout_secs"),
    /* Gateways */
    ONLINE("archive_interval"),
    ONLINE("archive_retention"),
    ONLINE("authentication_timeout"),
    ONLINE("backup.incrementals"),
    ONLINE("backup.keep"),
    ONLINE("backup.retention"),
    ONLINE("connections_max"),
    ONLINE("drain"),
    ONLINE("drain_delay"),
    ONLINE("insert_batch"),
    ONLINE("isolated_cache_timeout"),
    ONLINE("log_connections"),
    ONLINE("log_lock_waits"),
    ONLINE("log_min_duration_statement"),
    ONLINE("log_min_error_statement"),
    ONLINE("log_statement"),
    ONLINE("max_standby_archive_delay"),
    ONLINE("net_change_slots"),
    ONLINE("privilege_cache_timeout"),
    ONLINE("retention_grace"),
    ONLINE("row_size_max"),
    ONLINE("session_memory_max"),
    ONLINE("slot_journal_size"),
    ONLINE("slot_retention"),
    ONLINE("superuser_reserved_connections"),
    ONLINE("temp_file_limit"),
    /* Nodes */
    ONLINE("storage.cache"),
    ONLINE("storage.drain"),
    ONLINE("storage.exchange_disk"),
    ONLINE("storage.exchange_memory"),
    ONLINE("storage.history_retention"),
    ONLINE("storage.lock_memory"),
    ONLINE("storage.log_retention"),
    ONLINE("storage.merge_after"),
    ONLINE("storage.move_rate"),
    AT_START("storage.network_threads"),
    ONLINE("storage.reclaim_after"),
    ONLINE("storage.request_memory_max"),
    ONLINE("storage.resync_rate"),
    AT_START("storage.row_locks_max"),
    AT_START("storage.scan_cache_percent"),
    ONLINE("storage.scrub_interval"),
    ONLINE("storage.select_locks_max"),
    ONLINE("storage.shard_size"),
    ONLINE("storage.split_after"),
    ONLINE("storage.split_rate"),
    ONLINE("storage.split_size"),
    ONLINE("storage.spread_size"),
    ONLINE("storage.sweep_interval"),
    AT_START("storage.threads"),
    ONLINE("storage.tombstone_age"),
    ONLINE("storage.torn_log_wait"),
    {NULL, CONF_LOCAL, NULL},
};

const struct conf_item *
cl_node_option(struct str name)
{
	static const struct conf_item items[] = {CL_NODE_OPTION_ITEMS};

	for (size_t i = 0; i < sizeof items / sizeof *items; i++)
		if (str_eq(name, str_c(items[i].name)))
			return &items[i];
	return NULL;
}

struct str
cl_former_settings(const struct cl_catalog *c)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	struct str list = cluster ? cluster->settings : STR_NONE, name, value;

	while (!str_has_prefix(list, STR(CL_FORMER_MARK)) &&
	       cl_options_next(&list, &name, &value))
		continue;
	return list;
}

struct str
cl_stored_settings(const struct cl_catalog *c)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);

	return cluster ? str_of(cluster->settings.p,
			     cluster->settings.len - cl_former_settings(c).len)
		       : STR_NONE;
}

/* Paths and addresses can have any length, and need not be UTF-8. */
static struct str
printable(struct arena *a, const char *text)
{
	struct str part = utf8_clip(str_c(text), CL_OPTION_MAX);

	return utf8_repair(arena_cstr(a, part), part.len);
}

void
cl_options_describe(
    const struct conf *c, struct arena *a, struct cl_options_state *out)
{
	struct cl_option_state *list = NULL;
	struct conf_state x;
	uint32_t n = 0, cap = 0;

	for (; conf_state_at(c, a, n, &x); n++) {
		list = arena_more(a, list, n, &cap, sizeof *list);
		list[n] = (struct cl_option_state){.name = str_c(x.item->name),
		    .value = printable(a, x.text),
		    .source = printable(a, x.source),
		    .refusal = printable(a, x.refusal ? x.refusal : ""),
		    .change = (uint8_t)(x.rule ? x.rule->change : CONF_LOCAL),
		    .pending = x.pending};
	}
	*out = (struct cl_options_state){.options = list, .n_options = n};
}
