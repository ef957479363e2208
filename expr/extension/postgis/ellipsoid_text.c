/* Reads the ellipsoid from the texts of a system that a user has defined. The
 * list of PROJ's ellipsoids is a constant, so this needs no sandbox. */
#include <math.h>
#include <proj.h>
#include <stdlib.h>
#include <string.h>

#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/reference_system.h"

/* Geodesics lose their precision on a flatter ellipsoid. */
#define FLATTENING_MAX 0.1

/* The datums that a PROJ text can name, with their ellipsoids. */
static const char *const datums[][2] = {{"WGS84", "WGS84"}, {"NAD83", "GRS80"},
    {"GGRS87", "GRS80"}, {"NAD27", "clrk66"}, {"potsdam", "bessel"},
    {"hermannskogel", "bessel"}, {"carthage", "clrk80ign"},
    {"ire65", "mod_airy"}, {"nzgd49", "intl"}, {"OSGB36", "airy"}};

/* SPHEROID["name",major,inverse flattening], or ELLIPSOID in WKT 2. */
static bool
read_wkt(const char *wkt, struct geo_ellipsoid *out)
{
	const char *at = strstr(wkt, "SPHEROID["), *unit;
	double inverse;
	char *end;

	if (!at && !(at = strstr(wkt, "ELLIPSOID[")))
		return false;
	if (!(at = strchr(at, '"')) || !(at = strchr(at + 1, '"')))
		return false;
	out->major = strtod(at + 1 + strspn(at + 1, ", \t\n"), &end);
	inverse = strtod(end + strspn(end, ", \t\n"), &end);
	out->flattening = inverse == 0 ? 0 : 1 / inverse;
	unit = end + strspn(end, ", \t\n");
	if (strncmp(unit, "LENGTHUNIT[", strlen("LENGTHUNIT[")) == 0)
		out->major *=
		    (unit = strchr(unit, ',')) ? strtod(unit + 1, NULL) : 0;
	return true;
}

/* Returns what follows "name=" in a PROJ text, or NULL. */
static const char *
parameter(const char *text, const char *name)
{
	const size_t len = strlen(name);

	while (*(text += strspn(text, " \t\n+"))) {
		if (strncmp(text, name, len) == 0 && text[len] == '=')
			return text + len + 1;
		text += strcspn(text, " \t\n");
	}
	return NULL;
}

static bool
is_word(const char *value, const char *word)
{
	return str_eq(str_of(value, strcspn(value, " \t\n")), str_c(word));
}

/* Overrides the size and the shape that the text gives. */
static void
read_axes(const char *text, struct geo_ellipsoid *e)
{
	const char *v;

	if ((v = parameter(text, "a")))
		e->major = strtod(v, NULL);
	if ((v = parameter(text, "R")))
		*e = (struct geo_ellipsoid){strtod(v, NULL), 0};
	else if ((v = parameter(text, "rf")))
		e->flattening = 1 / strtod(v, NULL);
	else if ((v = parameter(text, "f")))
		e->flattening = strtod(v, NULL);
	else if ((v = parameter(text, "es")))
		e->flattening = 1 - sqrt(1 - strtod(v, NULL));
	else if ((v = parameter(text, "e")))
		e->flattening = 1 - sqrt(1 - strtod(v, NULL) * strtod(v, NULL));
	else if ((v = parameter(text, "b")))
		e->flattening = 1 - strtod(v, NULL) / e->major;
}

static void
read_proj_text(const char *text, struct geo_ellipsoid *out)
{
	const char *name = parameter(text, "ellps");
	const char *datum = parameter(text, "datum");

	for (size_t i = 0; datum && i < sizeof datums / sizeof *datums; i++)
		if (is_word(datum, datums[i][0]))
			name = datums[i][1];
	*out = name || datum || parameter(text, "a")
		   ? (struct geo_ellipsoid){0, 0}
		   : GEO_WGS84;
	for (const PJ_ELLPS *e = proj_list_ellps(); name && e->id; e++)
		if (is_word(name, e->id)) {
			read_axes(e->major, out);
			read_axes(e->ell, out);
		}
	read_axes(text, out);
}

bool
ex_geo_described_ellipsoid(
    struct arena *a, const struct geo_system *s, struct geo_ellipsoid *out)
{
	if (!read_wkt(arena_cstr(a, s->texts[GEO_BY_WKT]), out)) {
		if (!s->texts[GEO_BY_PROJ_TEXT].len)
			return false;
		read_proj_text(arena_cstr(a, s->texts[GEO_BY_PROJ_TEXT]), out);
	}
	return out->major > 0 && isfinite(out->major) && out->flattening >= 0 &&
	       out->flattening <= FLATTENING_MAX;
}
