/* The values of one session's parameters, which only settings.c may change. */
#ifndef GATEWAY_SETTINGS_SETTINGS_STATE_H
#define GATEWAY_SETTINGS_SETTINGS_STATE_H

#include "gateway/settings/audit_settings.h"
#include "gateway/settings/settings.h"
#include "gateway/settings/settings_identity.h"

/* A text that is written over in place while it fits, so that a session that
 * sets the same parameter a million times does not grow. */
struct slot_text {
	char *p;
	size_t cap;
	bool set;       /* it comes from SET, and not from the default */
	bool undefined; /* a custom parameter that has been set aside */
};

struct value {
	struct slot_text now;
	struct slot_text reset;    /* what RESET goes back to */
	struct slot_text before;   /* at the start of the transaction */
	struct slot_text kept;     /* what COMMIT leaves: without SET LOCAL */
	struct slot_text reported; /* last told to the client */
	const char *source;        /* of `reset`; NULL: the built-in default */
	bool above_base; /* `reset` is of a database, a role or the client */
	bool changed_in_txn;
	uint64_t named_in; /* the last transaction that named this mode, or 0 */
	uint64_t noted;    /* the mark since which there is a gw_setting_was */
};

/* What a value was before it first changed after a mark. */
struct gw_setting_was {
	const struct gw_setting_was *older;
	struct value *value;
	struct slot_text now, kept;
};

/* What a value was before it first changed in a span. */
struct gw_span_change {
	struct gw_span_change *next;
	struct value *value;
	struct slot_text now, kept;
	bool lasting; /* it was set without LOCAL */
};

struct gw_settings {
	struct arena *arena;
	struct value *values; /* by place in gw_setting_table */
	struct map *custom;   /* "a.b" -> struct value *, lower case names */
	const char *source;   /* gw_settings_source */
	bool in_txn;
	uint64_t txns_ended;
	bool changed_in_txn; /* any value */
	bool reported;       /* no text has changed since gw_settings_report */
	struct arena *notes; /* since the first mark; NULL: there is none */
	const struct gw_setting_was *newest;
	uint64_t marks;
	struct gw_settings_span *span; /* the innermost one, or NULL */
	struct gw_derived derived;
	struct gw_audit_choice audit;
	struct value roles[GW_ROLE_SETTINGS]; /* ids, in decimal */
	const struct gw_role_hooks *hooks;
	void *hook_arg;
	bool superuser;
	bool trusted;   /* gw_settings_trust */
	bool utf8_only; /* gw_settings_pin_utf8 */
	uint64_t base;  /* gw_settings_base */
	bool has_base;  /* with at least one value */
};

#endif
