/* Secrets that the programs read from their settings and from files. */
#ifndef CLUSTER_SECRETS_H
#define CLUSTER_SECRETS_H

#include "base/conf.h"
#include "base/world.h"
#include "cluster/keyring.h"

/* Settings of the programs that can create a cluster. */
#define CL_BOOTSTRAP_PASSWORD_ITEMS                                            \
	{"bootstrap_password_file", CONF_TEXT, "", 0, 0, "FILE",               \
	    "File whose first line becomes the password of the superusers "    \
	    "postgres and bootstrap_user when the cluster is created. "        \
	    "Ignored "                                                         \
	    "afterwards."},                                                    \
	{                                                                      \
		"bootstrap_password", CONF_TEXT, "", 0, 0, "PASSWORD",         \
		    "Password of the superusers postgres and bootstrap_user "  \
		    "when the "                                                \
		    "cluster is created. Other users can see a command line: " \
		    "prefer "                                                  \
		    "bootstrap_password_file or SKAIDB_BOOTSTRAP_PASSWORD."    \
	}

/* Makes the verifier of the bootstrap password; empty if none is set. Unless
 * the program is `creating` a cluster, an unusable password counts as none, so
 * that its file may be deleted. */
struct err *cl_bootstrap_verifier(struct world *w, struct arena *a,
    const struct conf *c, bool creating, struct str *verifier);

/* Logs a warning if other users may read or write the cluster key file. */
void cl_key_file_check(struct world *w, const char *path);
struct err *cl_key_file_read(
    struct arena *a, const char *path, struct cl_key_file *out);
/* Gives the process a keyring with the file's keys, and reads the file again at
 * each reload. Call it while the program starts; `a` lasts as long as that. */
void cl_key_file_use(
    struct arena *a, const char *path, struct cl_key_file file);

#endif
