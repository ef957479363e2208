/* Sets parameters aside while another role's defaults are in force. */
#ifndef GATEWAY_SETTINGS_SETTINGS_SAVED_H
#define GATEWAY_SETTINGS_SETTINGS_SAVED_H

#include "gateway/settings/settings.h"

struct gw_saved_settings;

/* Saves the parameters that `selects` accepts, in `a`, and gives them their
 * built-in defaults, for RESET too. A custom parameter becomes undefined. Only
 * these parameters may then be set with GW_SET_DEFAULT. The settings must be in
 * a transaction. */
struct gw_saved_settings *gw_settings_set_aside(
    struct gw_settings *s, struct arena *a, bool (*selects)(const char *name));
/* Undoes that, and every later change of the selected parameters. */
void gw_settings_take_back(struct gw_settings *s, struct arena *a,
    const struct gw_saved_settings *saved);
/* Whether the parameter's value comes from SET, from the client or from a
 * default of the session's role, and so is not the same for all roles. */
bool gw_setting_is_personal(const struct gw_settings *s, const char *name);

#endif
