/* A retention is an option whose lower values delete what cannot be brought
 * back. When one is lowered, its former value stays in force for a
 * grace period (doc/internals/settings.md).
 *
 * A list of former values (cluster/options.h) has entries ":NAME:VALUE=END".
 * VALUE is a number, or empty for each process's own value. END is a cluster
 * time in microseconds, or "open" for the value in use. Readers skip
 * all other entries. The catalog has such a list from feature level 11 on, and
 * each process has one of its own. */
#ifndef CLUSTER_RETENTION_H
#define CLUSTER_RETENTION_H

#include "cluster/settings.h"

/* For the tables of all programs. */
/* clang-format off */
#define CL_RETENTION_GRACE_ITEM                                                \
	{"retention_grace", CONF_DURATION, "24h", 0, 366ll * 86400 * 1000000,  \
	 "TIME",                                                               \
	 "How long deletions still follow the former value after a change "    \
	 "has shortened the retention of backups, the archive, replication "   \
	 "slots or row versions."}
/* clang-format on */

/* Returns the name of the i-th retention, or NULL after the last. */
const char *cl_retention_name(size_t i);

#define CL_RETENTION_LOCAL (-1) /* no value was stored */
/* Returns the list with one more former value. */
struct str cl_retention_keep(struct arena *a, struct str former,
    const char *name, int64_t value, uint64_t end_us);
/* Returns the list without the values whose time is over. The others end within
 * `grace_us`. */
struct str cl_retention_trim(
    struct arena *a, struct str former, uint64_t now_us, uint64_t grace_us);
/* Returns the list after a gateway has found `value` in its options. The grace
 * period of a longer open value begins. Only a value that `is_new` to the
 * gateway replaces a shorter one, so that gateways that disagree do not take
 * turns. */
struct str cl_retention_use(struct arena *a, struct str former,
    const char *name, int64_t value, bool is_new);
/* Returns whichever of `value` and the former values deletes least. */
int64_t cl_retention_longest(struct str former, const char *name, int64_t value,
    int64_t local, uint64_t now_us);

/* The list of a process. Its user serializes the calls. */
struct cl_retentions {
	size_t len;
	char list[4096];
};
/* Replaces the list, unless the new one is too long. */
void cl_retentions_set(struct cl_retentions *own, struct str list);
/* Notes the option's value in `own`, and returns the value by which the process
 * may delete. */
uint64_t cl_retention(struct cl_retentions *own, const struct conf *options,
    const struct cl_catalog *c, const char *name, uint64_t now_us);
/* Adds the option "former.NAME" to *out while a former value is in force. */
void cl_retention_describe(struct cl_retentions *own,
    const struct conf *options, const struct cl_catalog *c, const char *name,
    uint64_t now_us, struct arena *a, struct cl_options_state *out);
/* Returns the value of the option, without regard to former ones. */
int64_t cl_option_under(
    const struct conf *options, struct str stored, const char *name);

#endif
