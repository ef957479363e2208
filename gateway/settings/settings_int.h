/* The table of session parameters and what a row of it says. */
#ifndef GATEWAY_SETTINGS_SETTINGS_INT_H
#define GATEWAY_SETTINGS_SETTINGS_INT_H

#include "gateway/settings/settings_info.h"

enum setting_kind {
	SETTING_BOOL,
	SETTING_INT, /* this and the next five: min..max */
	SETTING_REAL,
	SETTING_MS, /* a duration in milliseconds; shown with a unit: 30s */
	SETTING_SECONDS, /* a duration in seconds */
	SETTING_KB,      /* a size in kilobytes */
	SETTING_BLOCKS,  /* a size in units of 8 kB */
	SETTING_ENUM,    /* one of `choices`, separated by blanks */
	SETTING_TEXT
};

#define SETTING_REPORT    1u   /* ParameterStatus */
#define SETTING_REPORT_18 512u /* the same, from version 18 on */
#define SETTING_READONLY  2u
#define SETTING_LIST      4u   /* SET x = a, b joins with commas */
#define SETTING_SUPERUSER 64u  /* only superusers may set it */
#define SETTING_SYSTEM    128u /* only the base (settings_base.h) sets it */
#define SETTING_WAS_CUSTOM                                                     \
	256u /* in 0.5.0, so any role could set any value                      \
	      */

struct setting {
	const char *name;
	enum setting_kind kind;
	const char *dflt;
	unsigned flags;
	double min, max;
	const char *choices;
	/* Checks and rewrites the text to its canonical form; NULL: by kind. */
	struct err *(*check)(struct arena *a, const struct setting *d,
	    const char *text, const char *old, const char **out);
	const char *help;
};

extern const struct setting gw_setting_table[];
extern const size_t gw_setting_count;

/* NULL for a custom or unknown parameter. */
const struct setting *gw_setting_find(const char *name);
/* Whether the parameter can be set, and has no effect. */
bool gw_setting_is_unused(const char *name);

/* By kind; also what special checks fall back on. */
struct err *gw_setting_check(struct arena *a, const struct setting *d,
    const char *text, const char *old, const char **out);
/* The check of the numeric kinds. */
struct err *gw_setting_number(struct arena *a, const struct setting *d,
    const char *text, const char **out);
/* A canonical text as pg_settings shows it: a number in the base unit. */
const char *gw_setting_plain(
    struct arena *a, const struct setting *d, const char *text);
/* Fills in what depends only on the table's row. */
void gw_setting_facts(
    struct arena *a, const struct setting *d, struct gw_setting_info *out);
/* 22023: `text` is no value of the parameter. */
struct err *gw_setting_invalid(
    struct arena *a, const struct setting *d, const char *text);
/* Milliseconds of a canonical SETTING_MS text. */
int64_t gw_setting_ms(const char *text);
void gw_datestyle_parse(
    const char *text, enum ex_datestyle *style, enum ex_dateorder *order);
/* Returns false unless the text is one of the spellings of a Boolean. */
bool gw_setting_parse_bool(const char *text, bool *out);

static inline bool
gw_setting_is_reported(size_t i, const struct gw_derived *d)
{
	return gw_setting_table[i].flags &
	       (SETTING_REPORT | (d->postgres >= 18 ? SETTING_REPORT_18 : 0));
}

#endif
