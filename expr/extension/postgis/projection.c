/* PROJ in the sandbox (projection.h).
 *
 *   request  the recipe, then x, y and z of each point
 *   recipe   its kind (1), then the texts of two systems or of one pipeline
 *   reply    an error or none, PROJ's definition of the operation if that is a
 *            zone of UTM (with its length), then the points */
#include <math.h>
#include <proj.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/guard.h"
#include "base/sandbox_batch.h"
#include "expr/extension/postgis/projection.h"

#define CACHED 16u

enum recipe_kind { BETWEEN_SYSTEMS, FORWARD, INVERSE };

struct operation {
	struct arena *arena; /* of the recipe */
	struct str recipe;
	PJ *pj;
	struct str zone; /* its definition, if it is a zone of UTM */
};

/* The most recently used operation is the first. */
static _Thread_local struct {
	PJ_CONTEXT *context;
	struct operation cache[CACHED];
	struct arena *arena;
	char *directories; /* PROJ's search path */
	bool refused;      /* PROJ has asked for a file outside them */
} proj;

/* ---- files ----
 *
 * A system or pipeline can name files in many ways, in PROJ's syntax, in WKT
 * and in JSON. PROJ opens them all through these functions. */

static bool
is_own_file(const char *path)
{
	const char *name = strrchr(path, '/');

	/* PROJ's last try for a plain name is the working directory. */
	if (!name)
		return false;
	for (const char *p = proj.directories; *p; p += *p == ':') {
		size_t len = strcspn(p, ":");

		if (path + len == name && memcmp(path, p, len) == 0)
			return true;
		p += len;
	}
	proj.refused = true;
	return false;
}

static PROJ_FILE_HANDLE *
open_ev(PJ_CONTEXT *c, const char *path, PROJ_OPEN_ACCESS access, void *arg)
{
	(void)c, (void)arg;
	if (access != PROJ_OPEN_ACCESS_READ_ONLY || !is_own_file(path))
		return NULL;
	return (PROJ_FILE_HANDLE *)fopen(path, "rbe");
}

static size_t
read_ev(PJ_CONTEXT *c, PROJ_FILE_HANDLE *file, void *p, size_t n, void *arg)
{
	(void)c, (void)arg;
	return fread(p, 1, n, (FILE *)file);
}

static size_t
write_ev(
    PJ_CONTEXT *c, PROJ_FILE_HANDLE *file, const void *p, size_t n, void *arg)
{
	(void)c, (void)file, (void)p, (void)n, (void)arg;
	return 0;
}

static int
seek_ev(PJ_CONTEXT *c, PROJ_FILE_HANDLE *file, long long offset, int whence,
    void *arg)
{
	(void)c, (void)arg;
	return fseeko((FILE *)file, offset, whence) == 0;
}

static unsigned long long
tell_ev(PJ_CONTEXT *c, PROJ_FILE_HANDLE *file, void *arg)
{
	(void)c, (void)arg;
	return (unsigned long long)ftello((FILE *)file);
}

static void
close_ev(PJ_CONTEXT *c, PROJ_FILE_HANDLE *file, void *arg)
{
	(void)c, (void)arg;
	fclose((FILE *)file);
}

static int
exists_ev(PJ_CONTEXT *c, const char *path, void *arg)
{
	(void)c, (void)arg;
	return is_own_file(path) && access(path, F_OK) == 0;
}

static int
change_ev(PJ_CONTEXT *c, const char *path, void *arg)
{
	(void)c, (void)path, (void)arg;
	return false;
}

static int
rename_ev(PJ_CONTEXT *c, const char *from, const char *to, void *arg)
{
	(void)to;
	return change_ev(c, from, arg);
}

static const PROJ_FILE_API files = {1, open_ev, read_ev, write_ev, seek_ev,
    tell_ev, close_ev, exists_ev, change_ev, change_ev, rename_ev};

static struct err *
file_refused(struct arena *a)
{
	return err_hint(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "a coordinate system must not name a file"),
	    "It may name a grid in PROJ's data directory, without a path.");
}

bool
ex_geo_names_path(const char *text)
{
	static const char *const keys[] = {
	    "init=", "grids=", "file=", "model="};

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		for (const char *p = text; (p = strstr(p, keys[i]));) {
			p += strcspn(p, "/ \t\r\n");
			if (*p == '/')
				return true;
		}
	return false;
}

/* ---- in the child ---- */

static void
stop_proj(void)
{
	for (size_t i = 0; i < CACHED && proj.cache[i].pj; i++)
		proj_destroy(proj.cache[i].pj);
	if (proj.context)
		proj_context_destroy(proj.context);
	arena_free(proj.arena);
	memset(&proj, 0, sizeof proj);
}

static struct err *
start_proj(struct arena *a)
{
	if (proj.context)
		return NULL;
	arena_free(proj.arena);
	proj.arena = arena_new(NULL, "PROJ");
	proj.directories = arena_strdup(proj.arena, proj_info().searchpath);
	proj.context = proj_context_create();
	if (proj.context) {
		proj_log_level(proj.context, PJ_LOG_NONE);
		proj_context_set_enable_network(proj.context, false);
		/* This opens the database, with which PROJ is installed. */
		if (proj_context_get_database_path(proj.context) &&
		    proj_context_set_fileapi(proj.context, &files, NULL))
			return NULL;
	}
	stop_proj();
	return ERR(a, ERRCODE_IO_ERROR, "could not open PROJ's database");
}

static struct err *
take_text(struct arena *a, struct cur *recipe, const char **out)
{
	*out = arena_cstr(a, cur_lenstr(recipe));
	return ex_geo_names_path(*out) ? file_refused(a) : NULL;
}

static struct err *
not_understood(struct arena *a, const char *text)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "could not parse proj string '%s'", text);
}

/* Takes the first of a system's texts that PROJ understands. */
static struct err *
take_system(struct arena *a, struct cur *recipe, PJ **out)
{
	const char *texts[GEO_DESCRIPTIONS], *last = "";

	for (int i = 0; i < GEO_DESCRIPTIONS; i++)
		TRY(take_text(a, recipe, &texts[i]));
	for (int i = 0; i < GEO_DESCRIPTIONS; i++) {
		bool untyped = strstr(texts[i], "proj=") &&
			       !strpbrk(texts[i], "[{") &&
			       !strstr(texts[i], "type=crs");

		if (!*texts[i])
			continue;
		last = texts[i];
		*out = proj_create(proj.context,
		    untyped ? arena_printf(a, "%s +type=crs", last) : last);
		if (*out && proj_is_crs(*out))
			return NULL;
		*out = proj_destroy(*out);
	}
	return not_understood(a, last);
}

static struct err *
create(struct arena *a, struct str recipe, PJ **out)
{
	struct cur c = cur_of(recipe);
	PJ *from = NULL, *to = NULL, *ordered;
	const char *text;
	struct err *e;

	if (cur_u8(&c) != BETWEEN_SYSTEMS) {
		TRY(take_text(a, &c, &text));
		*out = proj_create(proj.context, text);
		if (!*out || proj_is_crs(*out)) {
			proj_destroy(*out);
			return not_understood(a, text);
		}
	} else {
		if (!(e = take_system(a, &c, &from)) &&
		    !(e = take_system(a, &c, &to)) &&
		    !(*out = proj_create_crs_to_crs_from_pj(
			  proj.context, from, to, NULL, NULL)))
			e = ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "there is no transformation between these systems");
		proj_destroy(from);
		proj_destroy(to);
		TRY(e);
	}
	/* This fails for a bare pipeline, which has no axes. */
	if ((ordered = proj_normalize_for_visualization(proj.context, *out))) {
		proj_destroy(*out);
		*out = ordered;
	}
	return NULL;
}

/* If PROJ selects among several operations for each point, it has no definition
 * until it has transformed the first point. */
static struct str
zone_of(struct arena *a, PJ *pj)
{
	const char *text = proj_pj_info(pj).definition;
	struct geo_utm utm;

	return text && str_has_prefix(str_c(text), STR("proj=")) &&
		       ex_geo_utm_recognize(text, &utm)
		   ? arena_str(a, str_c(text))
		   : STR_NONE;
}

static struct err *
operation_for(struct arena *a, struct str recipe, PJ **out)
{
	struct operation found;
	size_t i = 0;

	while (i < CACHED - 1 && proj.cache[i].pj &&
	       !str_eq(proj.cache[i].recipe, recipe))
		i++;
	found = proj.cache[i];
	if (!str_eq(found.recipe, recipe)) {
		struct operation made = {.pj = NULL};

		TRY(create(a, recipe, &made.pj));
		made.arena = arena_new(proj.arena, "recipe");
		made.recipe = arena_str(made.arena, recipe);
		made.zone = zone_of(made.arena, made.pj);
		proj_destroy(found.pj);
		arena_free(found.arena);
		found = made;
	}
	memmove(proj.cache + 1, proj.cache, i * sizeof *proj.cache);
	proj.cache[0] = found;
	*out = found.pj;
	return NULL;
}

static struct str
take_recipe(struct cur *request)
{
	struct cur c = *request;
	int texts = cur_u8(&c) == BETWEEN_SYSTEMS ? 2 * GEO_DESCRIPTIONS : 1;

	while (texts--)
		(void)cur_lenstr(&c);
	return cur_bytes(request, request->left - c.left);
}

static struct err *
transform_points(struct arena *a, struct cur *request, struct buf *reply)
{
	struct str recipe = take_recipe(request);
	PJ_DIRECTION way = recipe.p[0] == INVERSE ? PJ_INV : PJ_FWD;
	bool takes_radians, gives_radians;
	PJ *pj = NULL;

	TRY(start_proj(a));
	TRY(operation_for(a, recipe, &pj));
	buf_lenstr(reply, proj.cache[0].zone);
	takes_radians = proj_angular_input(pj, way);
	gives_radians = proj_angular_output(pj, way);
	while (request->left && cur_ok(request)) {
		PJ_COORD p = {.v = {0, 0, 0, HUGE_VAL}};
		int code;

		for (int i = 0; i < 3; i++)
			p.v[i] = cur_double(request);
		for (int i = 0; takes_radians && i < 2; i++)
			p.v[i] = proj_torad(p.v[i]);
		proj_errno_reset(pj);
		p = proj_trans(pj, way, p);
		if ((code = proj_errno(pj)))
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "transform: %s (%d)",
			    proj_context_errno_string(proj.context, code),
			    code);
		for (int i = 0; i < 3; i++)
			buf_double(reply, gives_radians && i < 2
					      ? proj_todeg(p.v[i])
					      : p.v[i]);
	}
	return NULL;
}

static void
serve(struct arena *a, struct str request, struct buf *reply)
{
	struct cur c = cur_of(request);
	struct buf points;
	struct err *e;

	buf_init(&points, a);
	e = transform_points(a, &c, &points);
	sandbox_put_error(reply, proj.refused ? file_refused(a) : e);
	buf_str(reply, buf_view(&points));
	/* PROJ would remember a refused file as a missing one. */
	if (proj.refused || !sandbox_is_child())
		stop_proj();
}

/* ---- in the caller ---- */

struct str
ex_geo_recipe_between(
    struct arena *a, const struct geo_system *from, const struct geo_system *to)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, BETWEEN_SYSTEMS);
	for (int i = 0; i < GEO_DESCRIPTIONS; i++)
		buf_lenstr(&b, from->texts[i]);
	for (int i = 0; i < GEO_DESCRIPTIONS; i++)
		buf_lenstr(&b, to->texts[i]);
	return buf_view(&b);
}

struct str
ex_geo_recipe_of_pipeline(struct arena *a, struct str pipeline, bool forward)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, forward ? FORWARD : INVERSE);
	buf_lenstr(&b, pipeline);
	return buf_view(&b);
}

static void
put_points(struct geo *leaf, void *request)
{
	for (uint32_t i = 0; i < leaf->n; i++) {
		guard_poll();
		buf_double(request, leaf->points[i].x);
		buf_double(request, leaf->points[i].y);
		buf_double(request, leaf->points[i].z);
	}
}

static void
take_points(struct geo *leaf, void *reply)
{
	for (uint32_t i = 0; i < leaf->n; i++) {
		double z;

		guard_poll();
		leaf->points[i].x = cur_double(reply);
		leaf->points[i].y = cur_double(reply);
		z = cur_double(reply);
		leaf->points[i].z = leaf->has_z ? z : 0;
	}
}

struct err *
ex_geo_reproject(struct arena *a, struct str recipe, struct geo_shortcut *known,
    struct geo *g)
{
	struct buf request;
	struct str reply, definition;
	struct geo_utm utm;
	struct cur c;

	if (known && str_eq(buf_view(&known->recipe), recipe) &&
	    ex_geo_utm_apply(&known->utm, g))
		return NULL;
	buf_init(&request, a);
	ex_geo_each_leaf(g, put_points, &request);
	TRY(sandbox_call_batched(a, serve, recipe, buf_view(&request), &reply));
	c = cur_of(reply);
	TRY(sandbox_get_error(a, &c));
	definition = cur_lenstr(&c);
	/* The first row must get the same digits as the others. */
	if (known && definition.len && recipe.p[0] != INVERSE &&
	    ex_geo_utm_recognize(arena_cstr(a, definition), &utm)) {
		buf_set(&known->recipe, recipe);
		known->utm = utm;
		if (ex_geo_utm_apply(&utm, g))
			return NULL;
	}
	ex_geo_each_leaf(g, take_points, &c);
	ASSERT(cur_done(&c));
	return NULL;
}
