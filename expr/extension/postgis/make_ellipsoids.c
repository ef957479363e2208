/* A program for the build: it writes ex_geo_system_ranges (ellipsoid.h) as a C
 * file, from the database of the installed PROJ. With that table, nodes measure
 * geographies without the catalog and without the sandbox. */
#include <proj.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#define SRID_MAX 998999

static struct system {
	bool exists;
	double major, flattening;
} systems[SRID_MAX + 1];

static void
read_ellipsoid(PJ_CONTEXT *proj, const PROJ_CRS_INFO *info, struct system *out)
{
	PJ *crs = proj_create_from_database(
	    proj, info->auth_name, info->code, PJ_CATEGORY_CRS, false, NULL);
	PJ *ellipsoid = crs ? proj_get_ellipsoid(proj, crs) : NULL;
	double inverse = 0;

	if (ellipsoid)
		proj_ellipsoid_get_parameters(
		    proj, ellipsoid, &out->major, NULL, NULL, &inverse);
	out->flattening = inverse > 0 ? 1 / inverse : 0;
	proj_destroy(ellipsoid);
	proj_destroy(crs);
}

static bool
is_geographic(PJ_CONTEXT *proj, const PROJ_CRS_INFO *info)
{
	PJ_TYPE type = info->type;

	if (type == PJ_TYPE_COMPOUND_CRS) {
		PJ *crs = proj_create_from_database(proj, info->auth_name,
		    info->code, PJ_CATEGORY_CRS, false, NULL);
		PJ *level = crs ? proj_crs_get_sub_crs(proj, crs, 0) : NULL;

		type = level ? proj_get_type(level) : type;
		proj_destroy(level);
		proj_destroy(crs);
	}
	return type == PJ_TYPE_GEOGRAPHIC_2D_CRS ||
	       type == PJ_TYPE_GEOGRAPHIC_3D_CRS;
}

/* As in spatial_ref_sys, the first authority that has a code keeps it. */
static bool
read_systems(PJ_CONTEXT *proj, const char *authority)
{
	PROJ_CRS_LIST_PARAMETERS *filter =
	    proj_get_crs_list_parameters_create();
	PROJ_CRS_INFO **list;
	int n = 0;

	filter->allow_deprecated = true;
	list =
	    proj_get_crs_info_list_from_database(proj, authority, filter, &n);
	for (int i = 0; i < n; i++) {
		char *end;
		const long srid = strtol(list[i]->code, &end, 10);

		if (*end || srid <= 0 || srid > SRID_MAX ||
		    systems[srid].exists ||
		    list[i]->type == PJ_TYPE_VERTICAL_CRS)
			continue;
		systems[srid].exists = true;
		if (is_geographic(proj, list[i]))
			read_ellipsoid(proj, list[i], &systems[srid]);
	}
	proj_crs_info_list_destroy(list);
	proj_get_crs_list_parameters_destroy(filter);
	return n > 0;
}

static void
print_ranges(void)
{
	int n = 0;

	printf("#include \"expr/extension/postgis/ellipsoid.h\"\n"
	       "const struct geo_system_range ex_geo_system_ranges[] = {\n");
	for (int first = 1, last; first <= SRID_MAX; first = last + 1) {
		const struct system *s = &systems[first];

		last = first;
		if (!s->exists)
			continue;
		while (last < SRID_MAX && systems[last + 1].exists &&
		       systems[last + 1].major == s->major &&
		       systems[last + 1].flattening == s->flattening)
			last++;
		printf("{%d, %d, {%a, %a}},\n", first, last, s->major,
		    s->flattening);
		n++;
	}
	printf("};\nconst size_t ex_geo_n_system_ranges = %d;\n", n);
}

int
main(void)
{
	PJ_CONTEXT *proj = proj_context_create();

	proj_context_set_enable_network(proj, false);
	proj_log_level(proj, PJ_LOG_NONE);
	if (!read_systems(proj, "EPSG") || !read_systems(proj, "ESRI")) {
		fputs("make_ellipsoids: PROJ's database is missing\n", stderr);
		return 1;
	}
	print_ranges();
	proj_context_destroy(proj);
	return fclose(stdout) != 0;
}
