/* Turns the text of an extension's script file into SQL. */
#ifndef GATEWAY_EXTENSION_SCRIPT_TEXT_H
#define GATEWAY_EXTENSION_SCRIPT_TEXT_H

#include "base/err.h"

#define GW_SCRIPT_BYTES_MAX (16u << 20)

/* Empties the lines that begin with \echo, which stop psql from running a
 * script by itself. Line numbers stay as they are. */
struct str gw_script_without_echo(struct arena *a, struct str text);

/* Whether the SQL loads a library, or defines a function in C. */
bool gw_script_needs_c(struct str sql);

struct gw_placeholder {
	const char *word; /* "@extschema@" */
	struct str value;
	/* What the value is the name of, such as "schema". NULL: it is no
	 * identifier, and comes from the control file. */
	const char *noun;
};

/* Replaces the placeholders, and quotes identifiers. A placeholder may stand in
 * a literal, a comment or a function body, so an identifier that could end one
 * is refused (22P02). A replacement is not searched for further placeholders.
 */
struct err *gw_script_expand(struct arena *a, struct str text,
    const struct gw_placeholder *list, uint32_t n, struct str *out);

#endif
