/* Creates the copies in the catalog, with their names and placements. */
#include "cluster/catalog_text.h"
#include "cluster/zones.h"
#include "gateway/commands/access/large_object.h"
#include "gateway/commands/cluster/cluster.h"
#include "gateway/commands/restore/plan.h"
#include "gateway/schema/placing.h"
#include "gateway/worker/worker.h"
#include "sql/bind/user_type.h"
#include "sql/partition/tree.h"

#define NODE_DOWN_US 3000000u

/* ---- placements ---- */

/* Finds the pinned nodes by id in the same cluster, and otherwise by alias. */
static bool
find_pins(
    struct gw_restore *r, const struct cl_placement *p, struct gw_placing *how)
{
	struct str *aliases = NEW_N(r->arena, struct str, p->n_pins);

	for (uint32_t i = 0; i < p->n_pins; i++) {
		const struct cl_object *node =
		    cl_find(r->source, CL_MEMBER, p->pins[i]);

		node = node ? gw_restore_item(r, node)->existing : NULL;
		if (!node || !cl_member_stays(&node->u.member) ||
		    node->u.member.dead)
			return false;
		aliases[i] = node->u.member.alias;
	}
	how->nodes = aliases;
	return true;
}

/* Waits until the node answers, or has been unreachable for longer than a
 * restart takes. */
static bool
is_node_down(struct gw_restore *r, uint32_t member)
{
	struct gw_stmt *s = &r->portal->stmt;
	struct gw_worker *w = s->worker;

	for (unsigned n = 1; !gw_stmt_check(s, r->arena); n++) {
		struct gw_peer *peer =
		    gw_peers_member(w->peers, r->target, member);
		struct gw_call call = {.arena = r->arena};
		struct cond wake;

		if (!peer || gw_peer_away_us(peer, s->begun_us) >= NODE_DOWN_US)
			return true;
		cond_init(call.wake = &wake, w->world);
		gw_call_begin(peer, &call, CL_MSG_PING, &(struct cl_ping){0});
		(void)gw_call_wait(
		    &call, world_mono_us(w->world) + NODE_DOWN_US);
		if (call.result == GW_OK)
			break;
		(void)gw_stmt_backoff(s, n);
	}
	return false;
}

/* A copy could not be written if most of its nodes are down. The cluster would
 * also give them replicas of a copy with a low replication factor. */
static void
unpin_down_nodes(
    struct gw_restore *r, const struct cl_object *table, struct gw_placing *how)
{
	struct str *up = NEW_N(r->arena, struct str, how->n_nodes);
	uint32_t n = 0;

	for (uint32_t i = 0; i < how->n_nodes && 2 * n <= how->n_nodes; i++) {
		const struct cl_object *node =
		    cl_find_name(r->target, CL_MEMBER, 0, how->nodes[i]);

		if (node && !is_node_down(r, node->id))
			up[n++] = how->nodes[i];
	}
	if (2 * n > how->n_nodes)
		return;
	how->nodes = up;
	how->n_nodes = n;
	err_detail(gw_restore_report(r, true,
		       "%s was pinned to a node that is not available",
		       gw_restore_describe(r, table)),
	    "Its copy is %s.", n ? "pinned to the other nodes" : "not pinned");
}

static struct gw_placing
options_of(struct gw_restore *r, const struct cl_object *table,
    const struct cl_placement *p)
{
	struct gw_placing how = gw_placing_of(r->arena, p);

	if (p->n_pins && !find_pins(r, p, &how)) {
		how.n_nodes = 0;
		how.replication = p->n_pins;
		err_detail(gw_restore_report(r, true,
			       "%s was pinned to a node that is not available",
			       gw_restore_describe(r, table)),
		    "Its copy has replication = %u instead.", p->n_pins);
	} else if (p->n_pins && r->input) {
		unpin_down_nodes(r, table, &how);
	}
	if (p->zones.len && !cl_zones_nodes(r->target, p->zones))
		err_detail(
		    gw_restore_report(r, true, "no node is in the zones of %s",
			gw_restore_describe(r, table)),
		    "Its copy keeps the option, and uses other nodes until one "
		    "joins there.");
	return how;
}

/* Puts the cluster's placements into the items. A move counts as finished. */
static struct err *
place_tables(struct gw_restore *r, struct gw_change *ch)
{
	struct gw_restore_item *item;

	for (uint32_t at = 0; (item = gw_restore_next(r, &at));) {
		struct cl_table *t = &item->def.u.table;
		const struct cl_placement *p;
		struct gw_placing how;

		if (item->def.kind != CL_TABLE)
			continue;
		p = cl_table_destination(r->source, t);
		if (!p)
			return gw_input_malformed(r->arena, t);
		TRY(gw_placing_check_restored(
		    r->portal, ch->catalog, t->name, p->zones));
		how = options_of(r, &item->def, p);
		TRY(gw_place(ch, &how, &t->placement));
		if (!cl_catalog_placement(ch->catalog, t->placement))
			gw_change_see(ch);
	}
	return NULL;
}

/* ---- the names of a table's parts ---- */

static bool
take_name(struct gw_restore *r, struct gw_change *ch, const struct cl_object *o,
    struct str name)
{
	uint32_t schema = cl_object_parent_id(o);
	bool statistics = o->kind == CL_STATISTICS;
	struct str key = str_c(arena_printf(
	    r->arena, "%u:%d:%.*s", schema, statistics, STR_FMT(name)));

	if (map_get(r->names, key))
		return false;
	map_put(r->names, key, r);
	if (statistics)
		return !cl_find_name(ch->catalog, o->kind, schema, name);
	return !gw_name_taken(ch, schema, name) &&
	       !sql_type_in_schema(ch->catalog, schema, name);
}

/* orders_pkey becomes old_orders_pkey when orders becomes old_orders. */
static struct str
follow_table_name(const struct gw_restore *r, struct str name)
{
	struct str table = r->root->u.table.name;

	if (name.len <= table.len || !str_has_prefix(name, table) ||
	    name.p[table.len] != '_' ||
	    r->name.len + name.len - table.len > GW_NAME_MAX)
		return name;
	name = str_skip(name, table.len);
	return str_c(arena_printf(
	    r->arena, "%.*s%.*s", STR_FMT(r->name), STR_FMT(name)));
}

static void
choose_name(struct gw_restore *r, struct gw_change *ch,
    const struct gw_restore_item *item, const struct cl_object *o,
    struct str *name)
{
	struct str wanted =
	    item->requested ? follow_table_name(r, *name) : *name;
	unsigned n = 0;

	for (*name = wanted; !take_name(r, ch, o, *name);)
		*name = gw_object_name(r->arena, wanted, STR(""),
		    arena_printf(r->arena, "%u", ++n));
	if (n)
		gw_restore_report(r, false,
		    "the name \"%.*s\" is taken, using \"%.*s\"",
		    STR_FMT(wanted), STR_FMT(*name));
}

static struct err *
name_root(struct gw_restore *r, struct gw_change *ch, struct cl_object *o)
{
	struct err *e = NULL;

	CL_FIELD(struct str, o, name_at) = r->name;
	if (o->kind == CL_TABLE && !take_name(r, ch, o, r->name))
		e = gw_taken_error(ch, r->name);
	if (o->kind == CL_DATABASE &&
	    cl_find_name(ch->catalog, CL_DATABASE, 0, r->name))
		e = ERR(ch->arena, ERRCODE_DUPLICATE_DATABASE,
		    "database \"%.*s\" already exists", STR_FMT(r->name));
	return e && !r->created
		   ? err_hint(e, "Use AS to restore it under another name.")
		   : e;
}

static struct err *
name_copy(struct gw_restore *r, struct gw_change *ch,
    const struct gw_restore_item *item, struct cl_object *o)
{
	bool root = item->def.id == r->root->id;

	if (root)
		TRY(name_root(r, ch, o));
	if (r->root->kind == CL_DATABASE ||
	    cl_kinds[o->kind].parent != CL_SCHEMA ||
	    cl_is_text_object(o->kind) || cl_kinds[o->kind].key_at)
		return NULL;
	if (!root)
		choose_name(r, ch, item, o, &CL_FIELD(struct str, o, name_at));
	if (o->kind == CL_TABLE && cl_table_has_key(&o->u.table))
		choose_name(r, ch, item, o, &o->u.table.pkey_name);
	if (o->kind == CL_TYPE && o->u.type.multirange.len)
		choose_name(r, ch, item, o, &o->u.type.multirange);
	return NULL;
}

/* ---- the first change ---- */

static struct err *
create_copy(struct gw_restore *r, struct gw_change *ch,
    const struct gw_restore_item *item)
{
	struct arena *a = arena_new(r->arena, "definition");
	struct cl_object o;

	TRY(gw_restore_define(r, a, item, &o));
	if (o.kind == CL_DATABASE && r->created) {
		o.u.database = *r->created;
		o.u.database.id = o.id;
		o.comment = STR_NONE;
	}
	TRY(name_copy(r, ch, item, &o));
	gw_restore_roles(r, ch, &o);
	if (o.kind == CL_INDEX) {
		const struct cl_table *t =
		    cl_catalog_table(r->source, item->def.u.index.table);

		if (!t)
			return ERR(a, ERRCODE_DATA_CORRUPTED,
			    "the backup has an index without a table");
		gw_index_define_terms(ch, t, &o.u.index);
	}
	cl_ddl_create(ch->ddl, &o);
	arena_free(a);
	TRY(arena_check(r->arena));
	return gw_stmt_breathe(ch->stmt, r->arena);
}

static struct err *
begin_attempt(struct gw_restore *r, struct gw_change *ch)
{
	const struct cl_object *database =
	    cl_find(ch->catalog, CL_DATABASE, r->portal->env.database);

	arena_reset(r->arena);
	r->target = ch->catalog;
	cl_catalog_keep(cl_catalog_ref(ch->catalog), r->arena);
	r->items = map_new(r->arena);
	r->names = map_new(r->arena);
	r->work = NULL;
	r->reports = NULL;
	r->n_work = r->work_cap = r->n_reports = r->reports_cap = 0;
	if (r->root->kind == CL_DATABASE)
		return NULL;
	if (!database ||
	    (r->schema && !cl_find(ch->catalog, CL_SCHEMA, r->schema)))
		return ERR(ch->arena, ERRCODE_INVALID_SCHEMA_NAME,
		    "the schema was dropped while the statement ran");
	gw_restore_item(r, r->database)->existing = database;
	return NULL;
}

struct err *
gw_restore_plan(struct gw_change *ch, struct gw_restore *r)
{
	TRY(begin_attempt(r, ch));
	return gw_restore_select(r, ch);
}

struct err *
gw_restore_create(struct gw_change *ch, void *restore)
{
	struct gw_restore *r = restore;
	struct gw_restore_item *root, *item;

	TRY(gw_restore_plan(ch, r));
	if (r->input) /* a template's roles all exist */
		TRY(gw_lo_find_stale_roles(
		    r->portal, ch->catalog, &r->stale_roles));
	TRY(place_tables(r, ch));
	/* The root has the first choice of a name. */
	root = gw_restore_item(r, r->root);
	TRY(create_copy(r, ch, root));
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));)
		if (item != root)
			TRY(create_copy(r, ch, item));
	if (r->surveyed)
		gw_restore_spread(r, ch);
	return NULL;
}

/* ---- the second change ---- */

/* A bound has values of the key's types. Only binding the key tells which types
 * those are, and that needs the copies in the session's catalog. */
static struct err *
translate_bound(struct gw_restore *r, struct arena *a, struct cl_table *t)
{
	const struct sql_env *env = &r->portal->env;
	const struct cl_table *parent = sql_part_parent(env->catalog, t);
	struct sql_part_bound bound;
	struct sql_part_key key;

	if (!parent || !t->partitioning.bound)
		return NULL;
	TRY(sql_part_key_bind(a, env, parent, parent, &key));
	for (uint32_t i = 0; i < key.n; i++)
		key.values[i] = ex_column(
		    a, i, gw_restore_source_type(r, key.values[i]->type), -1);
	key.orders = key.values;
	TRY(sql_part_bound_decode(a, env, &key, t, &bound));
	for (uint32_t i = 0; i < bound.n; i++) {
		TRY(gw_restore_value(r, a, &bound.from[i].value));
		if (bound.to)
			TRY(gw_restore_value(r, a, &bound.to[i].value));
	}
	t->partitioning.bound = sql_part_bound_encode(a, &bound);
	return NULL;
}

/* A large change reaches the nodes in several entries, tables before indexes.
 * Rows are written with the schema version that this change sets, so a node
 * that accepts them knows all indexes. */
struct err *
gw_restore_complete(struct gw_change *ch, void *restore)
{
	struct gw_restore *r = restore;
	struct gw_restore_item *item;

	ch->nothing = true;
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));) {
		const struct cl_object *now =
		    cl_find(ch->catalog, CL_TABLE, item->id);
		struct cl_object o;
		struct arena *a;

		if (!now)
			continue;
		o = *now;
		o.u.table.version++;
		a = arena_new(r->arena, "partition bound");
		TRY(translate_bound(r, a, &o.u.table));
		cl_ddl_replace(ch->ddl, &o);
		ch->nothing = false;
		arena_free(a);
		TRY(gw_stmt_breathe(ch->stmt, r->arena));
	}
	return NULL;
}

/* ---- after the load ---- */

/* A page writes with the schema version of the load, which the groups refuse
 * once they know the next one. */
struct err *
gw_restore_fence(struct gw_change *ch, void *restore)
{
	const struct gw_restore *r = restore;

	for (uint32_t i = 0; i < r->n_unfenced; i++) {
		const struct cl_object *now =
		    cl_find(ch->catalog, CL_TABLE, r->unfenced[i]);
		struct cl_object o;

		if (!now)
			return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
			    "a restored table was dropped while the statement "
			    "ran");
		o = *now;
		o.u.table.version++;
		cl_ddl_replace(ch->ddl, &o);
	}
	return NULL;
}
