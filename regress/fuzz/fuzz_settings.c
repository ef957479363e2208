/* The stored settings, as a node reads them from the catalog or from its file.
 * Whatever they are, each option stays in its range, and local ones are kept.
 * The input is also read as a cluster key file. */
#include "base/conf_online.h"
#include "base/log.h"
#include "cluster/handshake.h"
#include "cluster/node_options.h"
#include "cluster/retention.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct conf_item items[] = {CL_NODE_OPTION_ITEMS,
    {"dir", CONF_TEXT, "data", 0, 0, NULL, ""},
    {"log_level", CONF_TEXT, "info", 0, 0, NULL, ""},
    {NULL, CONF_TEXT, NULL, 0, 0, NULL, NULL}};

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	char *list = arena_cstr(a, str_of(data, size));
	struct cl_key_file keys;
	struct conf_state x;
	struct conf *c;

	log_set_level(LOG_ERROR);
	for (size_t i = 0; i < size; i++)
		if (list[i] == '\n')
			list[i] = '\0';
	ASSERT(!conf_load(a, "fuzz", items, 0, NULL, &c));
	conf_manage(c, &(struct conf_policy){.rules = cl_option_rules});
	conf_store_at_start(c, str_of(list, size / 2));
	conf_store(c, 1, str_of(list, size));
	for (size_t i = 0; conf_state_at(c, a, i, &x); i++) {
		int64_t number;

		ASSERT(!conf_check(a, x.item, x.rule, &x.text, &number));
		ASSERT(number == x.number);
		ASSERT(x.rule || x.origin != CONF_FROM_CLUSTER);
	}
	ASSERT(
	    cl_retention_longest(cl_retention_trim(a, str_of(list, size), 1, 9),
		"backup.keep", 2, 3, 1) >= 2);
	if (!cl_cluster_key_parse(a, "f", str_of(data, size), &keys))
		ASSERT(keys.current.len >= CL_KEY_MIN &&
		       (!keys.previous.len || keys.previous.len >= CL_KEY_MIN));
	arena_free(a);
	return 0;
}
