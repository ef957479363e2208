/* Finds the authentication rule for a client, which needs no session. */
#ifndef GATEWAY_SESSION_LOGIN_RULE_H
#define GATEWAY_SESSION_LOGIN_RULE_H

#include "gateway/auth/auth.h"

struct gw_worker;

struct gw_login_client {
	const char *peer; /* as of stream_peer */
	bool encrypted;
	struct str user, database;
};

/* The first rule that matches the client, or NULL. */
const struct gw_hba_rule *gw_login_match(const struct gw_worker *w,
    struct arena *a, const struct gw_rules *rules,
    const struct gw_login_client *c);

/* Whether the map lets the holder of this outside name log in as `user`. */
bool gw_login_maps(const struct gw_worker *w, struct arena *a,
    const struct gw_rules *rules, struct str map, const char *name,
    struct str user);

#endif
