/* The server parameters of PostgreSQL that skaidb lacks, and which of their
 * values it may ignore. ALTER SYSTEM, "-c" and postgresql.conf share this list.
 */
#ifndef GATEWAY_SETTINGS_POSTGRES_IGNORED_H
#define GATEWAY_SETTINGS_POSTGRES_IGNORED_H

#include "base/err.h"

struct gw_ignored {
	const char *why; /* a literal; NULL: the list lacks the name */
	bool warns;      /* more than speed may have depended on it */
};

/* Fails with 0A000 if ignoring the value would change results, or weaken
 * durability or security. The name is in lower case. A NULL value is the
 * default. */
struct err *gw_postgres_ignores(struct arena *a, const char *name,
    const char *value, struct gw_ignored *out);
/* Whether clients could get access that this parameter is meant to deny. */
bool gw_postgres_restricts(const char *name);
/* Whether it describes one gateway, so that ALTER SYSTEM cannot store it. */
bool gw_postgres_is_local(const char *name);
/* Whether ALTER SYSTEM takes several values for it. */
bool gw_postgres_is_list(const char *name);

#endif
