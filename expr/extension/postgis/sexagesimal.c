/* ST_AsLatLonText: a position in degrees, minutes and seconds. In a template, a
 * run of D, M or S is a number of that width, which a point and a further run
 * give decimals. C is the compass direction. */
#include <string.h>

#include "expr/extension/postgis/planar.h"

#define TEMPLATE_MAX 1024u

enum { DEGREES, MINUTES, SECONDS, COMPASS, FIELDS };
static const char letters[FIELDS] = {'D', 'M', 'S', 'C'};

struct layout {
	struct str text;
	struct field {
		size_t start, len; /* len is 0 if the template lacks it */
		int width, decimals;
	} fields[FIELDS];
};

static int
take_run(struct str text, size_t *at, char letter)
{
	int n = 0;

	for (; *at < text.len && text.p[*at] == letter; ++*at)
		n++;
	return n;
}

static struct err *
read_template(struct arena *a, struct layout *l)
{
	if (l->text.len > TEMPLATE_MAX)
		return GEO_INVALID(a, "the template is too long");
	for (size_t at = 0; at < l->text.len;) {
		const char *letter = memchr(letters, l->text.p[at], FIELDS);
		struct field *f = letter ? &l->fields[letter - letters] : NULL;

		if (f && f->len)
			return GEO_INVALID(
			    a, "the template has %c more than once", *letter);
		if (f)
			f->start = at;
		if (!f || *letter == 'C') {
			at++;
		} else {
			f->width = take_run(l->text, &at, *letter);
			while (take_run(l->text, &at, '.'))
				f->decimals += take_run(l->text, &at, *letter);
		}
		if (f)
			f->len = at - f->start;
	}
	if (!l->fields[DEGREES].len)
		return GEO_INVALID(a, "the template must have degrees");
	if (l->fields[SECONDS].len && !l->fields[MINUTES].len)
		return GEO_INVALID(
		    a, "the template has seconds but no minutes");
	return NULL;
}

static void
split_angle(const struct layout *l, double angle, double parts[COMPASS])
{
	double half_unit = 0.5;

	parts[DEGREES] = fabs(angle);
	for (int i = MINUTES; i <= SECONDS; i++)
		parts[i] = l->fields[i].len
			       ? 60 * modf(parts[i - 1], &parts[i - 1])
			       : 0;
	for (int i = 0; i < l->fields[SECONDS].decimals; i++)
		half_unit /= 10;
	/* Seconds that would be printed as 60 carry over. */
	if (parts[SECONDS] >= 60 - half_unit) {
		parts[SECONDS] = 0;
		parts[MINUTES] = fmod(parts[MINUTES] + 1, 60);
		parts[DEGREES] += parts[MINUTES] == 0;
	}
	if (angle < 0 && !l->fields[COMPASS].len)
		parts[DEGREES] = -parts[DEGREES];
}

/* `directions` has the letter for positive angles, then that for negative. */
static const char *
print_angle(struct arena *a, const struct layout *l, double angle,
    const char *directions)
{
	const char *printed = "";
	double parts[COMPASS];
	size_t at = 0, copied = 0;

	split_angle(l, angle, parts);
	for (; at < l->text.len; at++)
		for (int i = 0; i < FIELDS; i++) {
			const struct field *f = &l->fields[i];

			if (!f->len || f->start != at)
				continue;
			printed = arena_printf(a, "%s%.*s%s", printed,
			    (int)(at - copied), l->text.p + copied,
			    i == COMPASS
				? arena_printf(a, "%c", directions[angle < 0])
				: arena_printf(a, "%*.*f", f->width,
				      f->decimals, parts[i]));
			copied = at + f->len;
		}
	return arena_printf(
	    a, "%s%.*s", printed, (int)(at - copied), l->text.p + copied);
}

static double
within_half_turn(double angle)
{
	angle = fmod(angle, 360);
	return fabs(angle) > 180 ? angle - copysign(360, angle) : angle;
}

BODY(as_lat_lon_text)
{
	struct layout l = {
	    .text = args[1].u.s.len ? args[1].u.s : str_c("D°M'S.SSS\"C")};
	struct arena *a = ctx->arena;
	struct geo_point p = {.x = 0};

	UNUSED(n);
	TRY(ex_geo_decode_point(a, args[0], "ST_AsLatLonText", &p));
	if (!isfinite(p.x) || !isfinite(p.y))
		return GEO_INVALID(a, "the coordinates must be finite");
	TRY(read_template(a, &l));
	p.y = within_half_turn(p.y);
	if (fabs(p.y) > 90) {
		p.y = copysign(180, p.y) - p.y;
		p.x += 180;
	}
	ex_set_str(
	    out, str_c(arena_printf(a, "%s %s", print_angle(a, &l, p.y, "NS"),
		     print_angle(a, &l, within_half_turn(p.x), "EW"))));
	return NULL;
}

static const struct ex_func funcs[] = {
    {GEO_FN(0, 2201720, "st_aslatlontext", as_lat_lon_text, EX_TEXT, GEOMETRY,
	 EX_TEXT),
	FN_NAMES("geom", "tmpl"), FN_DEFAULTS("")},
};
GEO_AREA(sexagesimal);
