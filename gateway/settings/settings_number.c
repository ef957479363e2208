/* Numeric parameters: their units, ranges, and the form that SHOW gives. */
#include "gateway/settings/settings_int.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>

struct unit {
	const char *name;
	double size; /* in bytes or milliseconds */
};

/* From the largest to the smallest. */
static const struct unit memory_units[] = {{"TB", 0x1p40}, {"GB", 0x1p30},
    {"MB", 0x1p20}, {"kB", 0x1p10}, {"B", 1}, {NULL, 0}};
static const struct unit time_units[] = {{"d", 86400000}, {"h", 3600000},
    {"min", 60000}, {"s", 1000}, {"ms", 1}, {"us", 0.001}, {NULL, 0}};

/* What a number without a unit means, by kind of parameter. */
static const struct measure {
	struct unit base;
	const struct unit *units;
} measures[] = {
    [SETTING_MS] = {{"ms", 1}, time_units},
    [SETTING_SECONDS] = {{"s", 1000}, time_units},
    [SETTING_KB] = {{"kB", 1024}, memory_units},
    [SETTING_BLOCKS] = {{"8kB", 8192}, memory_units},
    [SETTING_TEXT] = {{NULL, 0}, NULL},
};

static struct str
trimmed(const char *text)
{
	size_t n;

	while (isspace((unsigned char)*text))
		text++;
	n = strlen(text);
	while (n && isspace((unsigned char)text[n - 1]))
		n--;
	return str_of(text, n);
}

/* Converts *v, which is followed by `unit`, to the parameter's base unit. A
 * fraction is first rounded to the next smaller unit. */
static bool
apply_unit(const struct measure *m, struct str unit, double *v)
{
	for (const struct unit *u = m->units; u->name; u++) {
		if (!str_ieq(unit, str_c(u->name)))
			continue;
		*v *= u->size;
		if (u[1].name)
			*v = rint(*v / u[1].size) * u[1].size;
		*v /= m->base.size;
		return true;
	}
	return false;
}

static struct err *
read_number(
    struct arena *a, const struct setting *d, const char *text, double *out)
{
	const struct measure *m = &measures[d->kind];
	bool real = d->kind == SETTING_REAL;
	struct str unit;
	char *end;

	errno = 0;
	*out = (double)strtoll(text, &end, 0);
	if (real || errno || (*end && strchr(".eE", *end))) {
		errno = 0;
		*out = strtod(text, &end);
	}
	unit = trimmed(end);
	if (end == text || errno || isnan(*out) || (unit.len && !m->units))
		return gw_setting_invalid(a, d, text);
	if (unit.len && !apply_unit(m, unit, out))
		return err_hint(gw_setting_invalid(a, d, text),
		    "Valid units for this parameter are %s.",
		    m->units == time_units
			? "\"us\", \"ms\", \"s\", \"min\", \"h\", and \"d\""
			: "\"B\", \"kB\", \"MB\", \"GB\", and \"TB\"");
	if (real)
		return NULL;
	*out = rint(*out) + 0.0;
	if (*out > fmax(INT32_MAX, d->max) || *out < INT32_MIN)
		return err_hint(gw_setting_invalid(a, d, text),
		    "Value exceeds integer range.");
	return NULL;
}

/* An integer is shown in the largest unit that divides it. */
static const char *
shown(struct arena *a, const struct measure *m, double v)
{
	for (const struct unit *u = m->units; u && v > 0; u++)
		if (fmod(v * m->base.size, u->size) == 0)
			return arena_printf(
			    a, "%.0f%s", v * m->base.size / u->size, u->name);
	return arena_printf(a, "%.0f", v);
}

struct err *
gw_setting_number(struct arena *a, const struct setting *d, const char *text,
    const char **out)
{
	const struct measure *m = &measures[d->kind];
	int digits = d->kind == SETTING_REAL ? 6 : 16;
	double v;

	TRY(read_number(a, d, text, &v));
	if (v < d->min || v > d->max)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "%.*g%s%s is outside the valid range for parameter \"%s\" "
		    "(%.*g .. %.*g)",
		    digits, v, m->units ? " " : "",
		    m->units ? m->base.name : "", d->name, digits, d->min,
		    digits, d->max);
	*out =
	    d->kind == SETTING_REAL ? arena_printf(a, "%g", v) : shown(a, m, v);
	return NULL;
}

/* ---- for pg_settings ---- */

static bool
is_numeric(const struct setting *d)
{
	return d->kind >= SETTING_INT && d->kind <= SETTING_BLOCKS;
}

static const char *
plain_number(struct arena *a, const struct setting *d, double v)
{
	return d->kind == SETTING_REAL ? arena_printf(a, "%g", v)
				       : arena_printf(a, "%.0f", v);
}

const char *
gw_setting_plain(struct arena *a, const struct setting *d, const char *text)
{
	double v;

	if (!is_numeric(d) || read_number(a, d, text, &v))
		return text;
	return plain_number(a, d, v);
}

static const char *
category_of(const struct setting *d)
{
	if (strchr(d->name, '.'))
		return "Customized Options";
	if (d->flags & SETTING_READONLY)
		return "Preset Options";
	return "Client Connection Defaults / Statement Behavior";
}

void
gw_setting_facts(
    struct arena *a, const struct setting *d, struct gw_setting_info *out)
{
	static const char *const types[SETTING_TEXT + 1] = {
	    [SETTING_BOOL] = "bool",
	    [SETTING_REAL] = "real",
	    [SETTING_ENUM] = "enum",
	    [SETTING_TEXT] = "string"};

	*out = (struct gw_setting_info){.name = d->name,
	    .unit = measures[d->kind].base.name,
	    .category = category_of(d),
	    .help = d->help,
	    .context = d->flags & SETTING_READONLY    ? "internal"
		       : d->flags & SETTING_SYSTEM    ? "sighup"
		       : d->flags & SETTING_SUPERUSER ? "superuser"
						      : "user",
	    .type = types[d->kind] ? types[d->kind] : "integer",
	    .min = is_numeric(d) ? plain_number(a, d, d->min) : NULL,
	    .max = is_numeric(d) ? plain_number(a, d, d->max) : NULL,
	    .choices = d->choices,
	    .boot = gw_setting_plain(a, d, d->dflt)};
}
