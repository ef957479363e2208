#include "gateway/session/spatial_systems.h"

#include "base/guard.h"
#include "base/map.h"
#include "expr/extension/extension.h"
#include "expr/table.h"
#include "gateway/kv/source.h"
#include "gateway/session/session_int.h"
#include "sql/access/need.h"
#include "sql/bind/extension.h"

/* After so many rows, the cache starts again. */
#define CACHED_MAX 256u

enum { SRID, AUTH_NAME, AUTH_SRID, SRTEXT, PROJ4TEXT, COLUMNS };

struct entry {
	struct geo_system system;
	bool is_standard;
	uint64_t statement; /* that has read it */
	uint32_t role;      /* as which */
};

struct gw_spatial_systems {
	struct gw_session *session;
	struct arena *arena;
	struct map *entries; /* by key_of */
	size_t added;
};

struct gw_spatial_systems *
gw_spatial_systems_new(struct gw_session *s)
{
	struct gw_spatial_systems *c = NEW(s->arena, struct gw_spatial_systems);

	c->session = s;
	c->arena = arena_new(s->arena, "spatial systems");
	c->entries = map_new(c->arena);
	return c;
}

/* The owner of the table can alter it. Returns NULL if it is unusable. */
static const struct cl_table *
find_table(const struct sql_env *env, uint32_t columns[COLUMNS])
{
	static const char *const names[COLUMNS] = {
	    "srid", "auth_name", "auth_srid", "srtext", "proj4text"};
	const struct cl_object *o = cl_find_name(env->catalog, CL_TABLE,
	    sql_member_schema(env, ex_extension_named(STR("postgis"))),
	    STR("spatial_ref_sys"));
	const struct cl_table *t = o ? &o->u.table : NULL;
	const struct cl_column *c = t ? cl_table_column(t, STR("srid")) : NULL;

	if (!c || c->type != EX_INT4 || t->n_pkey != 1 ||
	    !cl_table_in_key(t, c->id))
		return NULL;
	for (int i = 0; i < COLUMNS; i++) {
		c = cl_table_column(t, str_c(names[i]));
		if (!c ||
		    (i == SRID || i == AUTH_SRID ? c->type != EX_INT4
						 : !ex_is_plain_text(c->type)))
			return NULL;
		columns[i] = c->id;
	}
	return t;
}

static struct entry
entry_of(struct arena *a, const struct val *row)
{
	const int32_t srid = (int32_t)row[SRID].u.i;
	struct entry e = {.system = {.exists = true, .srid = srid}};
	struct str authority = row[AUTH_NAME].u.s;

	if (!row[AUTH_NAME].null && !row[AUTH_SRID].null) {
		e.system.texts[GEO_BY_AUTHORITY] =
		    str_c(arena_printf(a, "%.*s:%d", (int)authority.len,
			authority.p, (int)row[AUTH_SRID].u.i));
		e.is_standard = ex_geo_is_standard_system(srid) &&
				row[AUTH_SRID].u.i == srid &&
				(str_eq(authority, STR("EPSG")) ||
				    str_eq(authority, STR("ESRI")));
	}
	if (!row[SRTEXT].null)
		e.system.texts[GEO_BY_WKT] = row[SRTEXT].u.s;
	if (!row[PROJ4TEXT].null)
		e.system.texts[GEO_BY_PROJ_TEXT] = row[PROJ4TEXT].u.s;
	return e;
}

/* Finds the row of that name that has the least SRID. */
static struct err *
search(struct sql_source *src, struct arena *a, const struct sql_get_req *what,
    struct str name, struct entry *out)
{
	const struct sql_scan_req req = {.read = what->read};
	struct sql_scan *scan;
	struct sql_row row;
	struct err *e;
	bool more;

	TRY(src->ops->scan_open(src, a, &req, &scan));
	while (!(e = src->ops->scan_next(scan, a, &row, &more)) && more) {
		struct entry next = entry_of(a, row.vals);

		if (str_ieq(next.system.texts[GEO_BY_AUTHORITY], name) &&
		    (!out->system.exists ||
			next.system.srid < out->system.srid))
			*out = next;
	}
	src->ops->scan_close(scan);
	return e;
}

static struct err *
check_access(
    struct arena *a, const struct sql_env *env, const struct sql_get_req *req)
{
	TRY(sql_require_columns(
	    a, env, req->table->id, req->columns, req->n_columns, CL_SELECT));
	if (!sql_row_security_active(env->catalog, env->role, req->table))
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "an added system cannot be read while spatial_ref_sys has "
	    "row-level security");
}

/* It reads from the source and not by a query, because the caller may be
 * binding a statement, building an index or rewriting a table. */
static struct err *
read_row(struct gw_session *s, const struct sql_env *env, struct arena *a,
    int32_t srid, struct str name, struct entry *out)
{
	const struct gw_overlay_rules rules = {.applied = GW_AT_COMMIT};
	uint32_t columns[COLUMNS];
	struct sql_get_req req = {.table = find_table(env, columns),
	    .columns = columns,
	    .n_columns = COLUMNS};
	struct gw_stmt *own = NEW(a, struct gw_stmt);
	struct val pk = val_int(EX_INT4, srid);
	struct sql_source *src;
	struct sql_row row = {0};
	struct buf key;
	bool found;

	if (!req.table)
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "the table spatial_ref_sys of postgis is missing or has "
		    "other columns");
	if (name.len || !ex_geo_is_standard_system(srid))
		TRY(check_access(a, env, &req));
	if (s->stmt)
		*own = *s->stmt;
	else
		gw_stmt_begin(
		    own, gw_session_worker(s), &s->ops, env->catalog, 0);
	gw_stmt_progress(own);
	own->catalog = env->catalog;
	own->as_role = 0;
	own->needs = NULL;
	own->snapshot = NULL;
	own->trace = NULL;
	src = s->overlay
		  ? gw_overlay_source_new(a, own, s->overlay, &rules, env)
		  : gw_source_new(a, own);
	if (name.len)
		return search(src, a, &req, name, out);
	buf_init(&key, a);
	TRY(ex_table_key(a, req.table, &pk, &key));
	TRY(src->ops->get(
	    src, a, &req, (struct str[]){buf_view(&key)}, 1, &row, &found));
	if (found)
		*out = entry_of(a, row.vals);
	return NULL;
}

static void
copy_texts(struct arena *a, struct geo_system *s)
{
	for (int i = 0; i < GEO_DESCRIPTIONS; i++)
		s->texts[i] = arena_str(a, s->texts[i]);
}

/* The prefix makes the key of a name longer than that of an SRID. */
static struct str
key_of(struct arena *a, const int32_t *srid, struct str name)
{
	return name.len ? str_c(arena_printf(a, "name %.*s", STR_FMT(name)))
			: MAP_KEY(srid);
}

static const struct entry *
remember(struct gw_spatial_systems *c, struct str key, struct entry e)
{
	struct entry *kept;

	if (++c->added > CACHED_MAX) {
		arena_reset(c->arena);
		c->entries = map_new(c->arena);
		c->added = 1;
	}
	e.statement = c->session->statements_run;
	e.role = gw_session_info(c->session).role;
	copy_texts(c->arena, &e.system);
	kept = arena_dup(c->arena, &e, sizeof e);
	map_put(c->entries, key, kept);
	return kept;
}

static struct err *
fetch(struct gw_spatial_systems *c, struct arena *a, int32_t srid,
    struct str name, const struct entry **out)
{
	struct gw_session *s = c->session;
	/* A request must not be abandoned halfway. */
	struct guard_frame *guard = guard_suspend();
	struct arena *scratch = arena_new(a, "spatial system");
	struct cl_catalog *pinned = cl_catalog_ref(gw_txn_catalog(s));
	struct entry read = {0};
	struct gw_env env;
	struct err *e;

	gw_session_env(s, pinned, &env.ex, env.path, &env.sql);
	if ((e = read_row(s, &env.sql, scratch, srid, name, &read)))
		e = err_copy(a, e);
	else
		*out = read.system.exists || name.len
			   ? remember(c, key_of(a, &srid, name), read)
			   : NULL;
	arena_free(scratch);
	cl_catalog_unref(pinned);
	guard_resume(guard);
	return e;
}

struct err *
gw_spatial_system(struct gw_spatial_systems *c, struct arena *a, int32_t srid,
    struct str name, struct geo_system *out)
{
	const struct entry *e = map_get(c->entries, key_of(a, &srid, name));

	if (!e || !(e->is_standard ||
		      (e->statement == c->session->statements_run &&
			  e->role == gw_session_info(c->session).role)))
		TRY(fetch(c, a, srid, name, &e));
	*out = e ? e->system : (struct geo_system){0};
	copy_texts(a, out);
	return NULL;
}
