/* A program for the build: it writes the initial rows of spatial_ref_sys as a C
 * file (reference_systems.h), from the database of the installed PROJ. It uses
 * none of skaidb's libraries, so that their changes do not make it run again.
 */
#include <proj.h>
#include <proj_experimental.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define SRID_MAX   998999
#define TEXT_MAX   2048u /* the columns' length */
#define ZSTD_LEVEL 9
#define ROWS_BYTES (64u << 20) /* about ten times what PROJ has */
/* The number by which web maps knew EPSG:3857 before it had a code. */
#define WEB_MERCATOR_ALIAS 900913

/* The authority of each SRID, or NULL. */
static const char *authority_of[SRID_MAX + 1];

static _Noreturn void
fail(const char *why)
{
	fprintf(stderr, "make_reference_systems: %s\n", why);
	exit(1);
}

/* A code that an earlier authority has taken is left to it. A system of heights
 * alone cannot be that of a geometry. */
static void
claim_codes(PJ_CONTEXT *proj, const char *authority)
{
	PROJ_CRS_LIST_PARAMETERS *filter =
	    proj_get_crs_list_parameters_create();
	PROJ_CRS_INFO **list;
	int n = 0;

	filter->allow_deprecated = true;
	list =
	    proj_get_crs_info_list_from_database(proj, authority, filter, &n);
	if (!list || !n)
		fail("PROJ's database is missing (Debian: proj-data)");
	for (int i = 0; i < n; i++) {
		char *end;
		const long srid = strtol(list[i]->code, &end, 10);

		if (!*end && srid > 0 && srid <= SRID_MAX &&
		    !authority_of[srid] &&
		    list[i]->type != PJ_TYPE_VERTICAL_CRS)
			authority_of[srid] = authority;
	}
	proj_crs_info_list_destroy(list);
	proj_get_crs_list_parameters_destroy(filter);
}

static bool
fits(const char *text)
{
	return text && strlen(text) <= TEXT_MAX && !strpbrk(text, "\t\n");
}

/* WKT 1 cannot describe some systems, such as those with three axes. */
static const char *
wkt_of(PJ_CONTEXT *proj, const PJ *crs)
{
	static const char *const options[] = {"MULTILINE=NO", NULL};
	const char *wkt = proj_as_wkt(proj, crs, PJ_WKT1_GDAL, options);

	if (!fits(wkt))
		wkt = proj_as_wkt(proj, crs, PJ_WKT2_2019_SIMPLIFIED, options);
	return fits(wkt) ? wkt : "";
}

/* Returns the first of PROJ's ways to WGS 84 that is a Helmert transformation.
 * PROJ puts those first that hold in the widest area. */
static PJ *
widest_shift(PJ_CONTEXT *proj, const PJ *geodetic, const PJ *wgs84)
{
	PJ_OPERATION_FACTORY_CONTEXT *rules =
	    proj_create_operation_factory_context(proj, NULL);
	PJ_OBJ_LIST *list;
	PJ *way = NULL;
	double values[7];

	proj_operation_factory_context_set_spatial_criterion(
	    proj, rules, PROJ_SPATIAL_CRITERION_PARTIAL_INTERSECTION);
	proj_operation_factory_context_set_grid_availability_use(
	    proj, rules, PROJ_GRID_AVAILABILITY_IGNORED);
	proj_operation_factory_context_set_allow_use_intermediate_crs(
	    proj, rules, PROJ_INTERMEDIATE_CRS_USE_NEVER);
	list = proj_create_operations(proj, geodetic, wgs84, rules);
	for (int i = 0; list && !way && i < proj_list_get_count(list); i++) {
		way = proj_list_get(proj, list, i);
		if (!proj_coordoperation_get_towgs84_values(
			proj, way, values, 7, false))
			way = proj_destroy(way);
	}
	proj_list_destroy(list);
	proj_operation_factory_context_destroy(rules);
	return way;
}

/* Returns a new text with the "+towgs84=... " of a bound system, or NULL. */
static char *
shift_in(PJ_CONTEXT *proj, PJ *bound)
{
	const char *text =
	    bound ? proj_as_proj_string(proj, bound, PJ_PROJ_4, NULL) : NULL;
	const char *at = text ? strstr(text, "+towgs84=") : NULL;
	char *shift = at ? strndup(at, strcspn(at, " ") + 1) : NULL;

	proj_destroy(bound);
	return shift;
}

/* PROJ binds a system by itself only if there is a single way. */
static char *
find_shift(PJ_CONTEXT *proj, const PJ *geodetic)
{
	char *shift = shift_in(
	    proj, proj_crs_create_bound_crs_to_WGS84(proj, geodetic, NULL));
	PJ *wgs84, *way;

	if (shift)
		return shift;
	wgs84 = proj_create_from_database(
	    proj, "EPSG", "4326", PJ_CATEGORY_CRS, false, NULL);
	if ((way = widest_shift(proj, geodetic, wgs84)))
		shift = shift_in(proj,
		    proj_crs_create_bound_crs(proj, geodetic, wgs84, way));
	proj_destroy(way);
	proj_destroy(wgs84);
	return shift;
}

/* A search takes milliseconds, so all systems on one geodetic system share it.
 */
static const char *
shift_of(PJ_CONTEXT *proj, const PJ *crs)
{
	static struct {
		bool searched;
		char *text;
	} shifts[SRID_MAX + 1];
	PJ *geodetic = proj_crs_get_geodetic_crs(proj, crs);
	const char *code = geodetic ? proj_get_id_code(geodetic, 0) : NULL;
	long srid = code ? strtol(code, NULL, 10) : 0;

	if (srid < 0 || srid > SRID_MAX)
		srid = 0;
	if (srid && !shifts[srid].searched) {
		shifts[srid].searched = true;
		shifts[srid].text = find_shift(proj, geodetic);
	}
	proj_destroy(geodetic);
	return shifts[srid].text ? shifts[srid].text : "";
}

/* Readers of the older syntax, such as proj4js, do not expect +type=crs. They
 * need the shift to WGS 84, unless the text names a datum or a grid. */
static void
put_proj_text(FILE *out, PJ_CONTEXT *proj, const PJ *crs)
{
	const char *text = proj_as_proj_string(proj, crs, PJ_PROJ_4, NULL);
	const char *type = fits(text) ? strstr(text, "+type=crs") : NULL;
	const char *tail;

	if (!type)
		return;
	if (!(tail = strstr(text, "+units=")) &&
	    !(tail = strstr(text, "+no_defs")))
		tail = type;
	fprintf(out, "%.*s%s%.*s", (int)(tail - text), text,
	    strstr(text, "+datum=") || strstr(text, "+nadgrids=")
		? ""
		: shift_of(proj, crs),
	    (int)(type - tail), tail);
}

static void
put_row(FILE *out, PJ_CONTEXT *proj, int srid)
{
	const bool alias = srid == WEB_MERCATOR_ALIAS;
	char code[16];
	PJ *crs;

	snprintf(code, sizeof code, "%d", alias ? 3857 : srid);
	crs = proj_create_from_database(
	    proj, authority_of[srid], code, PJ_CATEGORY_CRS, false, NULL);
	if (!crs)
		return;
	/* Clients find a system by its authority and code, so no two rows may
	 * share them. */
	fprintf(out, "%d\t%s\t%s\t", srid,
	    alias ? "spatialreferencing.org" : authority_of[srid],
	    wkt_of(proj, crs));
	put_proj_text(out, proj, crs);
	fputc('\n', out);
	proj_destroy(crs);
}

static void
print_compressed(const char *text, size_t len)
{
	static unsigned char bytes[ZSTD_COMPRESSBOUND(ROWS_BYTES)];
	size_t n = ZSTD_compress(bytes, sizeof bytes, text, len, ZSTD_LEVEL);

	if (ZSTD_isError(n))
		fail(ZSTD_getErrorName(n));
	printf("#include \"gateway/extension/reference_systems.h\"\n"
	       "const size_t gw_reference_systems_size = %zu;\n"
	       "const unsigned char gw_reference_systems[] = {",
	    n);
	for (size_t i = 0; i < n; i++)
		printf("%s%u,", i % 32 ? "" : "\n", bytes[i]);
	printf("};\n");
}

int
main(void)
{
	static char text[ROWS_BYTES];
	PJ_CONTEXT *proj = proj_context_create();
	FILE *rows = fmemopen(text, sizeof text, "w");

	if (!proj || !rows)
		fail("out of memory");
	proj_context_set_enable_network(proj, false);
	proj_log_level(proj, PJ_LOG_NONE);
	claim_codes(proj, "EPSG");
	claim_codes(proj, "ESRI");
	authority_of[WEB_MERCATOR_ALIAS] = "EPSG";
	for (int srid = 1; srid <= SRID_MAX; srid++)
		if (authority_of[srid])
			put_row(rows, proj, srid);
	if (ferror(rows) || fclose(rows))
		fail("the rows exceed their buffer");
	print_compressed(text, strlen(text));
	proj_context_destroy(proj);
	if (fclose(stdout))
		fail("could not write the output");
	return 0;
}
