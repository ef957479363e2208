/* The options of COPY. */
#ifndef GATEWAY_COMMANDS_UTILITY_COPY_OPTIONS_H
#define GATEWAY_COMMANDS_UTILITY_COPY_OPTIONS_H

#include "expr/text/charset.h"
#include "sql/sql.h"
#include "wire/copy.h"

struct gw_copy_format {
	struct wire_copy_opts opts;
	/* In: the client's encoding. Out: that of the data. */
	const struct ex_charset *charset;
	uint32_t postgres;    /* in: the version that the session sees */
	bool skips_bad_rows;  /* ON_ERROR ignore */
	bool reports_skipped; /* LOG_VERBOSITY verbose */
	bool silent;          /* LOG_VERBOSITY silent */
	int64_t reject_limit; /* 0: none */
};

/* The columns that a COPY reads or writes. */
struct gw_copy_columns {
	const struct cl_table *table; /* NULL: those of a query */
	const char **names;
	uint32_t n;
};

/* Reads the options, with PostgreSQL's checks and messages. Flags by column
 * position live in `a`. */
struct err *gw_copy_options(struct arena *a, const struct sql_copy *copy,
    const struct gw_copy_columns *columns, struct gw_copy_format *out);

#endif
