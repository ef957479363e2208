/* The syntax of postgresql.conf, with its three include directives. */
#ifndef GATEWAY_SETTINGS_POSTGRES_FILE_H
#define GATEWAY_SETTINGS_POSTGRES_FILE_H

#include "base/err.h"

#define GW_POSTGRES_LINES_MAX 10000u

struct gw_postgres_line {
	const char *name, *value; /* never NULL; the name is in lower case */
	const char *source;       /* file:line */
	const char *error;        /* or NULL */
};

struct gw_postgres_lines {
	struct gw_postgres_line *items;
	uint32_t n, cap;
};

/* Appends the assignments in the text of the file `path`, which may be empty.
 * Include directives count as assignments. */
struct err *gw_postgres_parse(struct arena *a, const char *path,
    struct str text, struct gw_postgres_lines *out);
/* Appends those of a file and of its includes. A syntax error or a missing
 * include is the error of a line; a file that cannot be read fails the call. */
struct err *gw_postgres_read(
    struct arena *a, const char *path, struct gw_postgres_lines *out);

#endif
