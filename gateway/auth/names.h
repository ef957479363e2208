/* Matches the names of databases and roles against the tokens of the rule file
 * and of the user name maps. */
#ifndef GATEWAY_AUTH_NAMES_H
#define GATEWAY_AUTH_NAMES_H

#include "gateway/auth/lines.h"

/* The role that a client wants to log in as. */
struct gw_auth_user {
	struct str name;
	/* Whether the user is this role, or a member of it. */
	bool (*in_role)(void *arg, struct str role);
	void *arg;
};

/* GW_UNDECIDED: the condition could not be evaluated. The caller must
 * refuse the client, because a later rule may ask for less. */
enum gw_match { GW_DIFFERS, GW_MATCHES, GW_UNDECIDED };

/* Whether the text starts with a slash. Quotes make no difference, because a
 * regular expression needs them for its commas and blanks. */
bool gw_name_is_pattern(struct str text);
/* Why the text is an invalid regular expression, or NULL. `groups` may be NULL,
 * and otherwise gets the number of capturing groups of a valid one. */
const char *gw_name_error(struct arena *a, struct str text, uint32_t *groups);
/* The token is `all`, a regular expression or a name. */
enum gw_match gw_name_match(
    struct arena *a, const struct gw_token *t, struct str name);
/* The token may also be +role. */
enum gw_match gw_user_match(
    struct arena *a, const struct gw_token *t, const struct gw_auth_user *user);

#endif
