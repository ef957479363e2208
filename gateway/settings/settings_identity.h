/* The parameters "role" and "session_authorization". Beside its text, each has
 * the id of a role, which transactions and savepoints restore with it. */
#ifndef GATEWAY_SETTINGS_SETTINGS_IDENTITY_H
#define GATEWAY_SETTINGS_SETTINGS_IDENTITY_H

#include "gateway/settings/settings.h"

enum gw_role_setting { GW_SESSION_ROLE, GW_CURRENT_ROLE, GW_ROLE_SETTINGS };

struct gw_role_hooks {
	/* Finds the role, or says why the session may not become it. */
	struct err *(*resolve)(void *arg, struct arena *a,
	    enum gw_role_setting which, const char *name, uint32_t *role);
	/* Called after either parameter was set or restored. */
	void (*changed)(void *arg);
};

/* Without hooks, the two parameters cannot be changed. */
void gw_settings_on_role(
    struct gw_settings *s, const struct gw_role_hooks *hooks, void *arg);
/* Returns the role that the parameter names; 0 while it has not been set. */
uint32_t gw_settings_role(
    const struct gw_settings *s, enum gw_role_setting which);
/* Sets the parameter "is_superuser". */
void gw_settings_show_superuser(struct gw_settings *s, bool superuser);
/* While it is on, parameters for superusers can be set by any session. This is
 * for stored defaults, which were checked when they were stored. */
void gw_settings_trust(struct gw_settings *s, bool trusted);

#endif
