/* The option --recover of skaidb-storage. Real world only. */
#ifndef STORAGE_RECOVER_OPTION_H
#define STORAGE_RECOVER_OPTION_H

#include "storage/node.h"

/* clang-format off */
#define ST_RECOVER_CONF_ITEMS \
    {"recover", CONF_TEXT, "", 1, 0, "SURVIVORS", \
	"After the loss of a quorum: print what a recovery from these " \
	"survivors may lose, and exit. Each survivor is a data directory, or " \
	"the address of a node started with --offer; separate them by commas."}, \
    {"recover_nodes", CONF_TEXT, "", 1, 0, "LIST", \
	"All nodes of the cluster that --recover creates, as " \
	"[alias=]host:port[/zone], separated by commas. Confirm the same " \
	"recovery on each at the same time; it loads only that node's rows. " \
	"Without it, the cluster starts with this node alone."}, \
    {"confirm", CONF_TEXT, "", 1, 0, "CODE", \
	"Carry out the recovery for which --recover has printed this code: " \
	"create a new cluster in the empty data directory, and exit."}, \
    {"fork", CONF_BOOL, "off", 0, 0, NULL, \
	"With --recover: make a separate cluster from copies of data " \
	"directories, and leave the original cluster in service."}, \
    {"sequence_gap", CONF_INT, "1000000", 0, INT64_MAX, "N", \
	"Number of values that --recover skips in a sequence whose latest " \
	"state may be lost; at most a quarter of the remaining values."}, \
    {"offer", CONF_BOOL, "off", 0, 0, NULL, \
	"Take no part in the cluster, and only let --recover on another " \
	"machine read this node's data."}
/* clang-format on */

/* Carries out --recover, if it is set, and ends the process unless it fails. */
struct err *st_recover_option(
    struct arena *a, const struct conf *c, const struct st_conf *conf);

#endif
