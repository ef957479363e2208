/* The base of a session's parameters: the values of ALTER SYSTEM and of the
 * gateway's options. Unlike other defaults, they also change in open sessions.
 */
#ifndef GATEWAY_SETTINGS_SETTINGS_BASE_H
#define GATEWAY_SETTINGS_SETTINGS_BASE_H

#include "gateway/settings/settings.h"

struct gw_base_value {
	const char *name, *value;
	const char *source; /* a literal */
};

/* Replaces the base, outside a transaction. A default of the database, the role
 * or the client stays, and so does a value of SET. An invalid entry is skipped.
 * `number` identifies the base. */
void gw_settings_rebase(struct gw_settings *s, struct arena *a,
    const struct gw_base_value *values, uint32_t n, uint64_t number);
/* The last such number, or 0. */
uint64_t gw_settings_base(const struct gw_settings *s);
/* The error of ALTER SYSTEM for a session parameter; a NULL value checks the
 * name only. */
struct err *gw_setting_check_base(
    struct arena *a, const char *name, const char *value);

#endif
