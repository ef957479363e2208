/* The readers of geometries, and their row and key forms. The first byte picks
 * the reader. Each value that is accepted goes through all writers. */
#include "base/guard.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/extension/postgis/projection.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The first byte is 'a' for the first of these. */
enum { GEOMETRY_ROW, GEOGRAPHY_ROW, GEOMETRY_KEY, GEOGRAPHY_KEY, STORED_FORMS };
static const char *const readers[] = {"postgis.st_geomfromewkt",
    "postgis.st_geomfromewkb", "postgis.st_geogfromtext",
    "postgis.st_geogfromwkb", "postgis.st_geomfromgeojson",
    "postgis.st_geomfromtwkb", "postgis.st_linefromencodedpolyline",
    "postgis.st_geomfromgeohash", "postgis.st_geomfromgml",
    "postgis.st_geomfromkml", "postgis.box2d_in", "postgis.box3d_in"};
enum {
	SPHEROID_TEXT = STORED_FORMS + sizeof readers / sizeof *readers,
	SPHEROID_BINARY,
	PROJ_TEXT,
	FORMS
};

/* KML is left out, because it may call PROJ. */
static const char *const writers[] = {"postgis.st_astext", "postgis.st_asewkt",
    "postgis.st_asbinary", "postgis.st_asgeojson", "postgis.st_asgml",
    "postgis.st_assvg", "postgis.st_astwkb", "postgis.st_geohash",
    "postgis.st_asencodedpolyline", "postgis.box3d"};

struct input {
	struct arena *arena;
	size_t form;
	struct str bytes;
};

/* Calls the first function of that name. Other arguments are 2, or empty. */
static bool
call(struct arena *a, const char *name, struct val first, struct val *out)
{
	struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
	struct val args[EX_ARGS_MAX] = {first};
	const struct ex_func *f;

	for (size_t i = 0; strcmp((f = ex_func_at(i))->name, name) != 0;)
		i++;
	args[0].type = f->args[0];
	for (uint32_t i = 1; i < f->n_args; i++)
		args[i] = f->args[i] == EX_INT4
			      ? val_int(EX_INT4, 2)
			      : (struct val){.type = f->args[i]};
	*out = val_null(f->ret);
	return !f->fn(&ctx, args, f->n_args, out) && !out->null;
}

static void
check_value(struct arena *a, struct val v)
{
	const struct ex_type *t = ex_type(v.type);
	struct val back = {.type = v.type};
	struct cl_key_order order = {0};
	struct buf b;
	struct cur c;

	ASSERT(t->row_dec(a, v.u.s, &back));
	buf_init(&b, a);
	ex_out(&b, &ex_env_default, v);
	if (!t->cmp)
		return;
	b.len = 0;
	ex_send(&b, v);
	ASSERT(v.type == EX_GEOGRAPHY ||
	       !ex_recv(a, v.type, -1, buf_view(&b), &back));
	b.len = 0;
	ex_key_put(&b, CL_TAG_NONE, order, v);
	c = cur_of(buf_view(&b));
	/* A row can have a wrong box, and then its key is refused. */
	if (ex_key_get(&c, order, a, v.type, &back))
		ASSERT(t->cmp(v, back) == 0);
	for (size_t i = 0; i < sizeof writers / sizeof *writers; i++)
		(void)call(a, writers[i], v, &back);
}

static bool
read_value(const struct input *in, struct val *v)
{
	struct cur c = cur_of(in->bytes);

	if (in->form == SPHEROID_TEXT)
		return !ex_in(
		    in->arena, &ex_env_default, EX_SPHEROID, -1, in->bytes, v);
	if (in->form == SPHEROID_BINARY)
		return !ex_recv(in->arena, EX_SPHEROID, -1, in->bytes, v);
	if (in->form >= STORED_FORMS)
		return call(in->arena, readers[in->form - STORED_FORMS],
		    val_str(EX_TEXT, in->bytes), v);
	*v = (struct val){.type = in->form % 2 ? EX_GEOGRAPHY : EX_GEOMETRY};
	if (in->form < GEOMETRY_KEY)
		return ex_type(v->type)->row_dec(in->arena, in->bytes, v);
	return ex_key_get(
		   &c, (struct cl_key_order){0}, in->arena, v->type, v) &&
	       !v->null;
}

/* What skaidb itself reads of a coordinate system's text. */
static void
check_proj_text(struct arena *a, const char *text)
{
	struct geo_point place = {9, 50, 0, 0};
	struct geo_utm utm;

	ASSERT(!ex_geo_names_path(text) || strchr(text, '/'));
	ASSERT(ex_geo_names_path(arena_printf(a, "%s +nadgrids=./grid", text)));
	if (ex_geo_utm_recognize(text, &utm))
		(void)ex_geo_utm_apply(&utm, ex_geo_new_point(a, place, NULL));
}

static struct err *
run(void *arg)
{
	const struct input *in = arg;
	struct val v;

	if (in->form == PROJ_TEXT)
		check_proj_text(in->arena, arena_cstr(in->arena, in->bytes));
	else if (read_value(in, &v))
		check_value(in->arena, v);
	return NULL;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct input in = {.arena = arena_new(NULL, "fuzz")};

	if (size) {
		in.form = (uint8_t)(data[0] - 'a') % FORMS;
		in.bytes = str_of(data + 1, size - 1);
		ASSERT(
		    !guard_run(&(struct guard){.arena = in.arena}, run, &in));
	}
	arena_free(in.arena);
	return 0;
}
