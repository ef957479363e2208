/* The control files of extensions, in PostgreSQL's format. */
#ifndef GATEWAY_EXTENSION_CONTROL_H
#define GATEWAY_EXTENSION_CONTROL_H

#include "base/err.h"

#define GW_CONTROL_NAMES_MAX 256u

struct gw_extension_names {
	struct str *items;
	uint32_t n, cap;
};

/* A text that is not set is NULL. */
struct gw_control {
	const char *directory, *default_version; /* only in the primary file */
	const char *comment, *encoding, *module_pathname, *schema;
	struct gw_extension_names required, no_relocate;
	bool relocatable, superuser, trusted;
};

/* Reads the text of the control file `file`. The parameters of a secondary file
 * override those of `primary`, which is NULL for the primary file itself. */
struct err *gw_control_parse(struct arena *a, const char *file, struct str text,
    const struct gw_control *primary, struct gw_control *out);

/* Both fail with 22023 for a text that could not be told from its neighbours in
 * a file name, or that would lead out of the directory. */
struct err *gw_check_extension_name(struct arena *a, struct str name);
struct err *gw_check_version_name(struct arena *a, struct str name);

#endif
