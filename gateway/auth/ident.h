/* User name maps, in the format of PostgreSQL's pg_ident.conf: the roles that a
 * system user or the subject of a certificate may log in as. */
#ifndef GATEWAY_AUTH_IDENT_H
#define GATEWAY_AUTH_IDENT_H

#include "gateway/auth/names.h"

struct gw_ident_entry {
	uint32_t line;
	const char *error; /* if set, the fields below mean nothing */
	struct str map;
	struct str system;    /* after a leading slash, a regular expression */
	struct gw_token role; /* \1 stands for the expression's first group */
};

struct gw_ident {
	struct gw_ident_entry *entries;
	uint32_t n;
};

/* Makes one entry of each line, also of a line with an error. */
void gw_ident_parse(
    struct arena *a, const struct gw_lines *lines, struct gw_ident *out);
/* Without a map, the two names must be equal. No entry may have an error. */
bool gw_ident_allows(const struct gw_ident *ident, struct arena *a,
    struct str map, struct str system, const struct gw_auth_user *user);

#endif
