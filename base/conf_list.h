/* The settings of a program as a list, for showing them. */
#ifndef BASE_CONF_LIST_H
#define BASE_CONF_LIST_H

#include "base/conf.h"

struct conf_entry {
	const struct conf_item *item;
	const char *value;
	const char *source; /* "default", file:line, "ALTER SYSTEM", a variable
			     * or a flag */
};

/* Gives the n-th setting, or returns false if there are fewer. Thread-safe. */
bool conf_entry_at(const struct conf *c, size_t n, struct conf_entry *out);
/* Whether CONF_MASK must be shown instead of the value. */
bool conf_entry_is_secret(const struct conf_entry *e);
#define CONF_MASK "********"

#endif
