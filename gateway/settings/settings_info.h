/* Session parameters as pg_settings describes them. */
#ifndef GATEWAY_SETTINGS_SETTINGS_INFO_H
#define GATEWAY_SETTINGS_SETTINGS_INFO_H

#include "gateway/settings/settings.h"

/* Numbers are in `unit`. What does not apply is NULL. */
struct gw_setting_info {
	const char *name, *value, *unit, *category, *help, *context, *type;
	const char *source, *min, *max;
	const char *choices; /* separated by commas */
	const char *boot, *reset;
};

/* Describes the i-th parameter, in `a`; false past the end. */
bool gw_setting_describe(const struct gw_settings *s, struct arena *a, size_t i,
    struct gw_setting_info *out);
/* The error that SET would give; a NULL value checks the name only. */
struct err *gw_setting_validate(const struct gw_settings *s, struct arena *a,
    const char *name, const char *value);
/* The value with which gw_setting_set restores a parameter and its source: NULL
 * while the parameter has its default. */
const char *gw_setting_save(
    const struct gw_settings *s, struct arena *a, const char *name);
/* RESET ALL, except for custom parameters. It is cheap if nothing is set. */
void gw_settings_reset_built_in(struct gw_settings *s);
/* Whether only superusers may set the parameter. */
bool gw_setting_needs_superuser(struct str name);
/* Whether 0.5.0 took the built-in parameter for a custom one. */
bool gw_setting_was_custom(const char *name);
/* Names where the following GW_SET_DEFAULT values come from; a literal. */
void gw_settings_source(struct gw_settings *s, const char *source);
/* Records that the client has chosen this mode of the current transaction,
 * where BEGIN alone only copies the default. */
void gw_setting_note_mode(struct gw_settings *s, const char *name);
/* Sets a read-only parameter to what the gateway is configured with. */
void gw_setting_preset(
    struct gw_settings *s, const char *name, const char *value);
/* Makes a new session see that version of PostgreSQL. */
void gw_settings_show_version(struct gw_settings *s, uint32_t version);

#endif
