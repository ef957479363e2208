/* Inside of the settings: conf.c reads them, conf_show.c prints them. */
#ifndef BASE_CONF_INT_H
#define BASE_CONF_INT_H

#include "base/conf_extra.h"

/* A duration without a unit in a file, flag or variable is in seconds. */
#define CONF_PLAIN_US 1000000

struct value {
	const char *text;
	int64_t number;
	const char *source; /* "default", a variable, a flag, file:line */
	enum conf_origin origin;
};

struct conf {
	uint32_t magic;
	struct arena *arena;
	const char *program;
	const struct conf_item *items;
	size_t count;
	struct value *values;
	const char *path; /* of the file, or NULL */
	enum conf_action action;
	enum conf_origin loading;   /* of the values that are being read */
	struct conf_online *online; /* NULL before conf_manage */
	struct conf_argument *arguments;
	uint32_t n_arguments;
	conf_reader *reader;     /* or NULL */
	const struct value *own; /* at the start, without the extras */
	struct conf_extras extras;
};

/* They protect conf.values and conf.extras. */
void conf_lock(const struct conf *c);
void conf_unlock(const struct conf *c);
/* Gives the values that the file of `c` now has, and the defaults of the other
 * options. After an error, they reflect the lines before it. */
struct err *conf_read_file(
    const struct conf *c, struct arena *a, const struct value **out);

/* Reads the extras, and puts those that set options into `values`. */
struct err *conf_extras_read(const struct conf *c, struct arena *a,
    struct value *values, struct conf_extras *out);
/* Copies `fresh` into `a` and *list, unless both lists are equal. Returns
 * whether they differed. */
bool conf_extras_replace(
    struct conf_extras *list, struct arena *a, const struct conf_extras *fresh);
void conf_extras_log(const struct conf_extras *list);

/* "storage.cache" as --storage-cache and as SKAIDB_STORAGE_CACHE. */
const char *conf_flag(struct arena *a, const char *name);
const char *conf_env(struct arena *a, const char *name);

#endif
