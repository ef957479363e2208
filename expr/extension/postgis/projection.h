/* Coordinate transformations by PROJ, which runs only in the sandbox. */
#ifndef EXPR_EXTENSION_POSTGIS_PROJECTION_H
#define EXPR_EXTENSION_POSTGIS_PROJECTION_H

#include "base/buf.h"
#include "expr/extension/postgis/reference_system.h"
#include "expr/extension/postgis/utm.h"
#include "expr/val.h"

/* A recipe says which transformation is meant. The child keeps the most recent
 * transformations by their recipes. */
struct str ex_geo_recipe_between(struct arena *a, const struct geo_system *from,
    const struct geo_system *to);
struct str ex_geo_recipe_of_pipeline(
    struct arena *a, struct str pipeline, bool forward);

/* The last recipe of a call site that PROJ has found to be a plain zone of UTM.
 * Further rows with that recipe need no sandbox. */
struct geo_shortcut {
	struct buf recipe;
	struct geo_utm utm;
};

/* Whether a system's text has a path in one of the usual forms. It is refused
 * at once, since PROJ opens some grids only for a point that needs them. */
bool ex_geo_names_path(const char *text);

/* Changes the coordinates of g, but not its SRID. The east or longitude axis
 * comes first. Fails with 22023 for a point outside the domain, and for a text
 * that is invalid or names a file outside PROJ's own data. `known` may be NULL.
 */
struct err *ex_geo_reproject(struct arena *a, struct str recipe,
    struct geo_shortcut *known, struct geo *g) MUST_USE;

/* ST_Transform of a geometry to an SRID. It can wait for spatial_ref_sys. */
struct err *ex_geo_transform(
    struct arena *a, struct val v, int32_t to, struct val *out) MUST_USE;

#endif
