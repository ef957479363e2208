#include "gateway/session/txn/txn_definitions.h"

#include "base/guard.h"
#include "cluster/key_name.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_definitions.h"
#include "gateway/schema/own_changes.h"
#include "gateway/session/session_int.h"
#include "gateway/session/txn/dump_check.h"
#include "gateway/system/dump.h"
#include "gateway/worker/view.h"

/* How long a query that can do with the cached catalog waits for the leader. */
#define LEADER_US 1000000u

/* The portal that computes the running statement's rows, or NULL. */
static struct gw_portal *
running_portal(const struct gw_session *s)
{
	struct gw_portal *p = s->nesting.portal;

	while (p && p->inner)
		p = p->inner;
	return p;
}

/* AS OF SYSTEM TIME shows the definitions that its queries are bound to. */
static bool
has_block_snapshot(const struct gw_portal *p)
{
	const struct gw_snapshot *snap = p->stmt.snapshot;

	return snap && snap->lasting && !snap->travels;
}

static bool
leader_answers(struct gw_session *s)
{
	uint64_t now = world_mono_us(s->world);

	return now >= s->catalog_silent_us &&
	       gw_catalog_confirm(s->w->catalog, now + LEADER_US);
}

/* Drivers read the catalogs on their own, and must keep working without the
 * catalog's leader or history. So only a dump or an import fails then. Others
 * get the catalog that the gateway had when it took the snapshot. */
static struct err *
load(struct gw_portal *p, struct arena *a)
{
	struct gw_snapshot *snap = p->stmt.snapshot;

	if (snap->past || p->run->dumping)
		return gw_snapshot_load_definitions(&p->stmt, a);
	if (snap->definitions || snap->lacks_definitions)
		return NULL;
	if ((snap->catalog_is_complete || leader_answers(p->session)) &&
	    !gw_snapshot_load_definitions(&p->stmt, a))
		return NULL;
	TRY(gw_stmt_breathe(&p->stmt, a));
	snap->lacks_definitions = true;
	return NULL;
}

static struct map *
own_objects(struct gw_portal *p, struct arena *a)
{
	struct gw_session *s = p->session;
	uint32_t txn = gw_pending_view(s->pending)->txn;
	struct cl_hold_cursor cursor = {0};
	struct map *own = map_new(a);
	struct cl_key_name key;
	struct cl_hold h;

	while (txn && cl_hold_next(a, p->stmt.catalog, txn, &cursor, &h)) {
		uint32_t id = cl_key_name_read(&h, &key) ? key.table : h.id;

		map_put(own, MAP_KEY(&id), own);
	}
	for (uint32_t i = 0; i < s->columns.n; i++)
		map_put(own, MAP_KEY(&s->columns.items[i].table), own);
	return own;
}

static void
add_own_changes(struct gw_portal *p, struct cl_catalog *past)
{
	struct arena *a = arena_new(p->arena, "own changes");
	const struct map *own = own_objects(p, a);

	p->run->definitions =
	    map_count(own) || gw_temp_in_use(p->session->temp)
		? gw_with_own_changes(a, past, p->stmt.catalog, own)
		: cl_catalog_ref(past);
	cl_catalog_keep(p->run->definitions, p->arena);
	arena_free(a);
}

static struct err *
find_definitions(struct gw_portal *p, struct arena *a)
{
	/* Functions call this, and must not leave a catalog half built. */
	struct guard_frame *guard = guard_suspend();
	const struct gw_snapshot *snap = p->stmt.snapshot;
	struct err *e = load(p, a);

	if (!e && snap->definitions) {
		add_own_changes(p, snap->definitions);
	} else if (!e && snap->catalog) {
		struct cl_catalog *first = cl_committed_view(snap->catalog);

		cl_catalog_keep(first, p->arena);
		add_own_changes(p, first);
	}
	guard_resume(guard);
	return e;
}

/* pg_dump and its parallel workers set these under any application name. */
static bool
has_settings_of_dump(const struct gw_session *s)
{
	return !*gw_setting_get(s->settings, "search_path") &&
	       !strcmp(
		   gw_setting_get(s->settings, "synchronize_seqscans"), "off");
}

struct err *
gw_definitions_open(struct gw_portal *p, const struct sql_prepared *query)
{
	struct gw_session *s = p->session;

	p->run->dumping = has_block_snapshot(p) && !s->nesting.routine &&
			  gw_settings_derived(s->settings)->read_only &&
			  (gw_session_dumps(s) || has_settings_of_dump(s));
	if (!p->run->dumping)
		return NULL;
	TRY(find_definitions(p, p->arena));
	return gw_dump_check(p->arena, &p->env, p->run->definitions, query);
}

struct err *
gw_describing_begin(struct gw_session *s, struct arena *a, bool *begun)
{
	struct gw_portal *p = running_portal(s);

	*begun = false;
	if (!p || !has_block_snapshot(p) || p->run->describing)
		return NULL;
	if (!p->run->definitions)
		TRY(find_definitions(p, a));
	*begun = p->run->describing = p->run->definitions != NULL;
	return NULL;
}

void
gw_describing_end(struct gw_session *s)
{
	struct gw_portal *p = running_portal(s);

	ASSERT(p);
	p->run->describing = false;
}

const struct cl_catalog *
gw_described(const struct gw_session *s)
{
	const struct gw_portal *p = running_portal(s);

	return p && p->run->describing ? p->run->definitions : NULL;
}

bool
gw_query_dumps(const struct gw_session *s)
{
	const struct gw_portal *p = running_portal(s);

	return p && p->run->dumping;
}

bool
gw_names_are_fixed(const struct gw_session *s)
{
	const struct gw_portal *p = running_portal(s);

	return p && p->run->dumping && p->run->definitions &&
	       !s->nesting.routine;
}

const struct cl_catalog *
gw_names_catalog(struct gw_session *s)
{
	const struct gw_portal *p = running_portal(s);

	return p && (gw_described(s) || gw_names_are_fixed(s))
		   ? p->run->definitions
		   : gw_txn_catalog(s);
}

struct sql_env *
gw_names_env(struct gw_session *s, struct gw_env *room)
{
	gw_session_env(
	    s, gw_names_catalog(s), &room->ex, room->path, &room->sql);
	return &room->sql;
}
