#ifndef GATEWAY_SETTINGS_SETTINGS_LOGIN_H
#define GATEWAY_SETTINGS_SETTINGS_LOGIN_H

struct gw_session;

/* Applies the gateway's configuration and the defaults that are stored for the
 * session's database and role. The startup packet's values come after these. */
void gw_settings_login(struct gw_session *s);

#endif
