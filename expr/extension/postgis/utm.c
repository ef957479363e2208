/* The formulas are those of Karney, "Transverse Mercator with an accuracy of a
 * few nanometers" (2011). */
#include <complex.h>
#include <stdlib.h>
#include <string.h>

#include "base/guard.h"
#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/sphere.h"
#include "expr/extension/postgis/utm.h"

#define ZONES          60
#define CENTRAL_SCALE  0.9996
#define FALSE_EASTING  5e5
#define FALSE_NORTHING 1e7
#define GRS80          ((struct geo_ellipsoid){6378137, 1 / 298.257222101})

/* What counts as near the zone, in degrees and in metres. */
#define NEAR_LONGITUDE 20
#define NEAR_LATITUDE  85
#define NEAR_EASTING   1.5e6
#define NEAR_NORTHING  9.4e6

/* Row j has the factors of n^(j+1) and of the higher powers, for the forward
 * and the inverse series. n is the third flattening. */
static const double factors[2][GEO_UTM_ORDER][GEO_UTM_ORDER] = {
    {{1. / 2, -2. / 3, 5. / 16, 41. / 180, -127. / 288, 7891. / 37800},
	{13. / 48, -3. / 5, 557. / 1440, 281. / 630, -1983433. / 1935360},
	{61. / 240, -103. / 140, 15061. / 26880, 167603. / 181440},
	{49561. / 161280, -179. / 168, 6601661. / 7257600},
	{34729. / 80640, -3418889. / 1995840}, {212378941. / 319334400}},
    {{1. / 2, -2. / 3, 37. / 96, -1. / 360, -81. / 512, 96199. / 604800},
	{1. / 48, 1. / 15, -437. / 1440, 46. / 105, -1118711. / 3870720},
	{17. / 480, -37. / 840, -209. / 4480, 5569. / 90720},
	{4397. / 161280, -11. / 504, -830251. / 7257600},
	{4583. / 161280, -108847. / 3991680}, {20648693. / 638668800}}};

static bool
take(const char **text, const char *start)
{
	if (strncmp(*text, start, strlen(start)) != 0)
		return false;
	*text += strlen(start);
	return true;
}

static void
set_ellipsoid(struct geo_utm *u, struct geo_ellipsoid e)
{
	double n = e.flattening / (2 - e.flattening), n2 = n * n, power = 1;

	u->eccentricity = sqrt(e.flattening * (2 - e.flattening));
	u->scale = CENTRAL_SCALE * e.major / (1 + n) *
		   (1 + n2 * (1. / 4 + n2 * (1. / 64 + n2 / 256)));
	for (int j = 0; j < GEO_UTM_ORDER; j++) {
		double sum = 0;

		for (int k = GEO_UTM_ORDER; k-- > 0;)
			sum = sum * n + factors[u->is_inverse][j][k];
		power *= n;
		u->terms[j] = sum * power;
	}
}

bool
ex_geo_utm_recognize(const char *definition, struct geo_utm *out)
{
	const char *text = definition;
	char *end;
	long zone;

	if (!take(&text, "proj=pipeline step "))
		return false;
	out->is_inverse = take(&text, "inv ");
	if ((!out->is_inverse &&
		!take(&text, "proj=unitconvert xy_in=deg xy_out=rad step ")) ||
	    !take(&text, "proj=utm zone="))
		return false;
	zone = strtol(text, &end, 10);
	text = end;
	if (zone < 1 || zone > ZONES)
		return false;
	out->meridian = ((double)zone - 0.5) * (360.0 / ZONES) - 180;
	out->false_northing = take(&text, " south") ? FALSE_NORTHING : 0;
	if (take(&text, " ellps=WGS84"))
		set_ellipsoid(out, GEO_WGS84);
	else if (take(&text, " ellps=GRS80"))
		set_ellipsoid(out, GRS80);
	else
		return false;
	return strcmp(text, out->is_inverse
				? " step proj=unitconvert xy_in=rad xy_out=deg"
				: "") == 0;
}

/* The sum of terms[j] * sin(2 (j + 1) z), by Clenshaw's recurrence. */
static double complex
series(const struct geo_utm *u, double complex z)
{
	double s = sin(2 * creal(z)), c = cos(2 * creal(z));
	double sh = sinh(2 * cimag(z)), ch = sqrt(1 + sh * sh);
	double complex twice_cosine = 2 * CMPLX(c * ch, -s * sh), b = 0,
		       next = 0;

	for (int j = GEO_UTM_ORDER; j-- > 0;) {
		double complex now = twice_cosine * b - next + u->terms[j];

		next = b;
		b = now;
	}
	return b * CMPLX(s * ch, c * sh);
}

/* From the tangent of the latitude to that of the conformal latitude. */
static double
conformal(double e, double tangent)
{
	double secant = sqrt(1 + tangent * tangent);
	double sigma = sinh(e * atanh(e * tangent / secant));

	return tangent * sqrt(1 + sigma * sigma) - sigma * secant;
}

static void
forward(const struct geo_utm *u, struct geo_point *p)
{
	double lon = (p->x - u->meridian) * GEO_DEGREE, c = cos(lon);
	double t = conformal(u->eccentricity, tan(p->y * GEO_DEGREE));
	double complex z =
	    CMPLX(atan2(t, c), asinh(sin(lon) / sqrt(t * t + c * c)));

	z += series(u, z);
	p->x = FALSE_EASTING + u->scale * cimag(z);
	p->y = u->false_northing + u->scale * creal(z);
}

/* For the earth, two steps of Newton's method reach full precision. */
static void
inverse(const struct geo_utm *u, struct geo_point *p)
{
	double squashed = 1 - u->eccentricity * u->eccentricity;
	double complex z = CMPLX((p->y - u->false_northing) / u->scale,
	    (p->x - FALSE_EASTING) / u->scale);
	double sh, c, wanted, t;

	z -= series(u, z);
	sh = sinh(cimag(z));
	c = cos(creal(z));
	wanted = sin(creal(z)) / sqrt(sh * sh + c * c);
	t = wanted / squashed;
	for (int i = 0; i < 2; i++) {
		double got = conformal(u->eccentricity, t);

		t += (wanted - got) * (1 + squashed * t * t) /
		     (squashed * sqrt((1 + got * got) * (1 + t * t)));
	}
	p->x = remainder(u->meridian + atan2(sh, c) / GEO_DEGREE, 360);
	p->y = atan(t) / GEO_DEGREE;
}

struct walk {
	const struct geo_utm *utm;
	bool all_near;
};

static void
check_leaf(struct geo *leaf, void *arg)
{
	struct walk *w = arg;
	const struct geo_utm *u = w->utm;

	for (uint32_t i = 0; i < leaf->n; i++) {
		struct geo_point p = leaf->points[i];

		w->all_near &=
		    u->is_inverse
			? fabs(p.x - FALSE_EASTING) <= NEAR_EASTING &&
			      fabs(p.y - u->false_northing) <= NEAR_NORTHING
			: fabs(p.x - u->meridian) <= NEAR_LONGITUDE &&
			      fabs(p.y) <= NEAR_LATITUDE;
	}
}

static void
project_leaf(struct geo *leaf, void *arg)
{
	const struct geo_utm *u = ((struct walk *)arg)->utm;

	for (uint32_t i = 0; i < leaf->n; i++) {
		guard_poll();
		(u->is_inverse ? inverse : forward)(u, &leaf->points[i]);
	}
}

bool
ex_geo_utm_apply(const struct geo_utm *u, struct geo *g)
{
	struct walk w = {u, true};

	ex_geo_each_leaf(g, check_leaf, &w);
	if (w.all_near)
		ex_geo_each_leaf(g, project_leaf, &w);
	return w.all_near;
}
