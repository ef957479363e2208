/* Settings in a second syntax, which the program reads itself: those of the
 * arguments "-c NAME=VALUE" and "--default NAME=VALUE", and of the files that
 * they name. Each yields to an option from a source of the same rank. They are
 * read again with the configuration file, and change together with it. */
#ifndef BASE_CONF_EXTRA_H
#define BASE_CONF_EXTRA_H

#include "base/conf_online.h"

struct conf_argument {
	const char *text; /* NAME=VALUE, unchecked */
	bool is_default;
};

enum conf_extra_use {
	CONF_EXTRA_NONE,
	CONF_EXTRA_OPTION, /* it sets the option of its name */
	CONF_EXTRA_PROGRAM /* the program looks it up */
};

/* What happens if an option overrides the entry with another value. */
enum conf_clash { CONF_CLASH_LOGS, CONF_CLASH_QUIET, CONF_CLASH_FAILS };

struct conf_extra {
	const char *name, *text;
	const char *source;      /* a flag, or file:line */
	enum conf_origin origin; /* CONF_FROM_FILE or CONF_FROM_FLAG */
	enum conf_extra_use use;
	enum conf_clash clash;
	bool above_file;     /* it overrides the configuration file */
	const char *ignored; /* why it has no effect, or NULL; this is logged */
	bool warns;          /* the operator may have relied on that effect */
};

struct conf_extras {
	struct conf_extra *items;
	uint32_t n, cap;
};

/* Fills `out`, in `a`. The values for options must be valid. */
typedef struct err *conf_reader(const struct conf *c, struct arena *a,
    const struct conf_argument *arguments, uint32_t n, struct conf_extras *out);

/* Call it once, before conf_manage. Without a reader, such arguments are an
 * error. */
struct err *conf_extend(struct conf *c, conf_reader *reader);
/* The present entries. They stay valid, but do not follow a later reload. */
struct conf_extras conf_extras(const struct conf *c);
/* Writes the log line about an ignored setting, whatever the rate limit is. */
void conf_log_ignored(
    const char *name, const char *source, const char *why, bool warns);

#endif
