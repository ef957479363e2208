/* The setting of the history, which skaidb and skaidb-storage share. */
#ifndef STORAGE_ROWS_HISTORY_CONF_H
#define STORAGE_ROWS_HISTORY_CONF_H

/* clang-format off */
#define ST_HISTORY_ITEM                                                        \
	{"storage.history_retention", CONF_DURATION, "5min", 0,                \
	 30ll * 86400 * 1000000, "TIME",                                       \
	 "How long old row versions are kept for AS OF SYSTEM TIME. Open "     \
	 "snapshots, backups and the archive keep the versions that they "     \
	 "need for longer."}
/* clang-format on */

#endif
