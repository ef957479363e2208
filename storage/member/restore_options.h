/* The options --restore, --until and --verify-backup of skaidb and
 * skaidb-storage.  Real world only. */
#ifndef STORAGE_MEMBER_RESTORE_OPTIONS_H
#define STORAGE_MEMBER_RESTORE_OPTIONS_H

#include "storage/member/restore_nodes.h"

/* clang-format off */
#define ST_RESTORE_CONF_ITEMS \
    {"restore", CONF_TEXT, "", 1, 0, "DIR", \
	"Create a new cluster from the backup or archive in this directory " \
	"or at this s3:// address, " \
	"and then serve it. The data directory must be empty. Use it once."}, \
    {"until", CONF_TEXT, "", 1, 0, "TIME", \
	"Time to which --restore restores an archive, such as '2026-01-31 " \
	"12:00:00.5+01'. A time without a zone is UTC. Without it: the end of " \
	"the archive."}, \
    {"standby", CONF_TEXT, "", 1, 0, "NAME", \
	"Let --restore create a standby with this name, which keeps applying " \
	"the archive. Its gateways need that archive in the setting archive."}, \
    {"restore_partial", CONF_BOOL, "off", 0, 0, NULL, \
	"Let --restore use a backup or a time that lacks some tables. Those " \
	"tables are then empty."}, \
    {"restore_checkpoint", CONF_DURATION, "0", 0, 86400ll * 1000000, "TIME", \
	"How often --restore saves its progress, so that the same command " \
	"continues after an interruption. From the first checkpoint on it is " \
	"slower. 0: never."}, \
    {"restore_outside_zones", CONF_BOOL, "off", 0, 0, NULL, \
	"Let --restore put a table on nodes of other zones if its own zones " \
	"have no node."}, \
    {"latest_directory", CONF_BOOL, "off", 0, 0, NULL, \
	"Confirm that a moved or copied data directory is the node's latest, " \
	"so that the node does not wait for unreachable members. With an " \
	"older directory, acknowledged writes can be lost. Use it once."}, \
    {"verify_backup", CONF_TEXT, "", 1, 0, "DIR", \
	"Check every file of the backup or archive in this directory " \
	"or at this s3:// address, print " \
	"the times that can be restored, and exit: with status 0 if all " \
	"files are intact, otherwise 1."}
#define ST_RESTORE_NODES_CONF_ITEMS \
    {"restore_nodes", CONF_TEXT, "", 1, 0, "LIST", \
	"All nodes of the cluster that --restore creates, as " \
	"[alias=]host:port[/zone], separated by commas. Run the same restore " \
	"on each; it loads only that node's rows. Without it, the cluster " \
	"starts with this node alone."}, \
    {"restore_label", CONF_TEXT, "", 1, 0, "TEXT", \
	"Any text that is the same on all nodes of --restore-nodes, and that " \
	"no earlier restore has had. The new cluster's id depends on it."}
/* clang-format on */

/* Carries out --verify-backup, if it is set. Ends the process if all files are
 * intact, and otherwise returns the error. */
struct err *st_verify_option(struct arena *a, const struct conf *c);
/* Reads --restore-nodes. *out is NULL without that option. */
struct err *st_restore_nodes_option(struct arena *a, const struct conf *c,
    const struct st_conf *conf, const struct st_restore_nodes **out);
/* Before the node starts: carries out --restore, if it is set, and then clears
 * conf->init. Otherwise refuses a directory with an unfinished restore. */
struct err *st_restore_option(struct arena *a, const struct conf *c,
    struct st_conf *conf, const struct st_restore_nodes *nodes);

#endif
