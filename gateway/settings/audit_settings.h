/* The parameters that choose what the audit log has (gateway/session/audit.h).
 */
#ifndef GATEWAY_SETTINGS_AUDIT_SETTINGS_H
#define GATEWAY_SETTINGS_AUDIT_SETTINGS_H

#include "gateway/settings/settings.h"

enum gw_audit_class {
	GW_AUDIT_READ = 1 << 0,
	GW_AUDIT_WRITE = 1 << 1,
	GW_AUDIT_FUNCTION = 1 << 2,
	GW_AUDIT_ROLE = 1 << 3,
	GW_AUDIT_DDL = 1 << 4,
	GW_AUDIT_MISC = 1 << 5,
	GW_AUDIT_MISC_SET = 1 << 6
};

/* Reads a value of pgaudit.log. Returns false if it has an unknown word. */
bool gw_audit_classes(const char *text, unsigned *out);
/* The name of one class in a line. */
const char *gw_audit_class_name(enum gw_audit_class c);

/* What every statement has to look at. */
struct gw_audit_choice {
	unsigned classes;
	const char *role; /* NULL: pgaudit.role is empty */
};
const struct gw_audit_choice *gw_settings_audit(const struct gw_settings *s);

#endif
