/* CREATE, ALTER and DROP SUBSCRIPTION. The workers follow the catalog by
 * themselves (gateway/replication/apply.h). */
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/commands/define/subscription_options.h"
#include "gateway/replication/apply.h"
#include "gateway/replication/progress.h"
#include "gateway/replication/publisher.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/session/context.h"
#include "sql/bind/system.h"
#include "wire/replication.h"

#define LOCK_POLL_US 100000u

struct command {
	struct gw_portal *p;
	const struct sql_define *stmt;
	uint32_t id;                   /* 0: it is to be created */
	struct cl_subscription wanted; /* with the statement's clauses */
	struct gw_subscribing how;
	struct gw_client *client;
	struct map *published; /* the local tables' OIDs; NULL: not asked */
};

static struct err *
read_clauses(struct command *c)
{
	struct gw_portal *p = c->p;

	TRY(gw_subscription_options(p->arena, c->stmt, &c->wanted, &c->how));
	/* Earlier releases accepted the option, so this is no error. */
	if (c->wanted.run_as_owner &&
	    gw_level(p->stmt.worker) < CL_FEATURE_RUN_AS_OWNER) {
		c->wanted.run_as_owner = false;
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "run_as_owner stays off, because it needs feature level %u",
		    CL_FEATURE_RUN_AS_OWNER);
	}
	return c->wanted.only_local
		   ? gw_need(p->stmt.worker, p->arena, GW_NEED_ORIGIN_NONE)
		   : NULL;
}

/* ---- the publisher ---- */

static struct err *
connect_publisher(struct command *c)
{
	struct gw_portal *p = c->p;

	c->client = gw_client_new(p->stmt.worker, p->arena);
	c->client->waiting = gw_stmt_breathe_ev;
	c->client->arg = &p->stmt;
	return gw_publisher_connect(
	    c->client, p->arena, p->env.catalog, &c->wanted);
}

static struct err *
add_published(struct command *c, struct str schema, struct str name)
{
	struct arena *a = c->p->arena;
	const struct sql_name written = {
	    .schema = arena_cstr(a, schema), .name = arena_cstr(a, name)};
	struct gw_target t;
	uint32_t oid;

	TRY(gw_target_relation(c->p, &written, false, &t));
	if (t.part != GW_TARGET_WHOLE || t.object->kind != CL_TABLE ||
	    t.object->u.table.query || cl_id_is_temp(t.object->id))
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot use relation \"%s.%s\" as logical replication "
		    "target",
		    written.schema, written.name);
	oid = cl_object_oid(t.object);
	map_put(c->published, MAP_KEY(&oid), c);
	return NULL;
}

/* A copy cannot tell the publisher's own rows from those that it has received.
 */
static struct err *
warn_of_origins(struct command *c)
{
	struct arena *a = c->p->arena;
	bool receives;

	TRY(gw_publisher_receives(c->client, a, &c->wanted, &receives));
	if (receives)
		gw_session_warn(c->p->session, a,
		    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "subscription \"%.*s\" requested copy_data with origin = "
		    "NONE but might copy data that had a different origin",
		    STR_FMT(c->wanted.name));
	return NULL;
}

/* PostgreSQL sends the option only to a publisher of version 16 or newer. */
static void
warn_of_version(struct gw_portal *p)
{
	if (gw_settings_derived(gw_session_settings(p->session))->postgres < 17)
		gw_session_warn(p->session, p->arena,
		    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "PostgreSQL ignores origin = none in a subscription to "
		    "this database until " CL_VERSION_SETTING " is 17");
}

static struct err *
list_tables(struct command *c)
{
	struct arena *a = c->p->arena;
	struct gw_client_rows rows;

	TRY(connect_publisher(c));
	TRY(gw_publisher_missing(c->client, a, &c->wanted, &rows));
	for (uint32_t i = 0; i < rows.n; i++)
		gw_session_warn(c->p->session, a, ERRCODE_UNDEFINED_OBJECT,
		    "publication \"%.*s\" does not exist on the publisher",
		    STR_FMT(rows.values[i]));
	if (c->wanted.only_local)
		warn_of_version(c->p);
	if (c->wanted.only_local && c->how.copy_data)
		TRY(warn_of_origins(c));
	TRY(gw_publisher_tables(c->client, a, &c->wanted, &rows));
	if (rows.n > CL_SUBSCRIBED_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a subscription can have at most %u tables",
		    CL_SUBSCRIBED_MAX);
	c->published = map_new(a);
	for (uint32_t i = 0; i < rows.n; i++)
		TRY(add_published(
		    c, rows.values[3 * i], rows.values[3 * i + 1]));
	return NULL;
}

/* ---- the catalog change ---- */

/* Tables that stay keep their serials, and so are not copied again. */
static void
merge_tables(
    struct arena *a, const struct command *c, struct cl_subscription *s)
{
	struct cl_subscribed *all =
	    NEW_N(a, struct cl_subscribed, map_count(c->published) + 1);
	struct map *kept = map_new(a);
	struct str key;
	uint32_t n = 0;
	void *unused;

	for (uint32_t i = 0; i < s->n_tables; i++) {
		if (!map_get(c->published, MAP_KEY(&s->tables[i].table)))
			continue;
		map_put(kept, MAP_KEY(&s->tables[i].table), kept);
		all[n++] = s->tables[i];
	}
	for (size_t at = 0; map_next(c->published, &at, &key, &unused);) {
		if (map_get(kept, key))
			continue;
		all[n] = (struct cl_subscribed){
		    0, ++s->last_serial, c->how.copy_data};
		memcpy(&all[n++].table, key.p, key.len);
	}
	s->tables = all;
	s->n_tables = n;
}

static struct err *
check_name(struct arena *a, const struct cl_catalog *c,
    const struct cl_subscription *s)
{
	if (cl_find_name(c, CL_SUBSCRIPTION, s->database, s->name))
		return ERR(a, ERRCODE_DUPLICATE_OBJECT,
		    "subscription \"%.*s\" already exists", STR_FMT(s->name));
	if (cl_kind_count(c, CL_SUBSCRIPTION) < GW_SUBSCRIPTIONS_MAX)
		return NULL;
	return ERR(a, ERRCODE_CONFIGURATION_LIMIT_EXCEEDED,
	    "a cluster can have at most %u subscriptions",
	    GW_SUBSCRIPTIONS_MAX);
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	const struct command *c = arg;
	struct cl_object o = {
	    .kind = CL_SUBSCRIPTION, .u.subscription = c->wanted};

	TRY(check_name(ch->arena, ch->catalog, &c->wanted));
	if (c->published)
		merge_tables(ch->own, c, &o.u.subscription);
	o.id = cl_ddl_ids(ch->ddl, 1);
	o.u.subscription.lap = cl_ddl_lap(ch->ddl);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	cl_ddl_create(ch->ddl, &o);
	/* Its progress is stored there. */
	return gw_place_default(ch);
}

static struct err *
decide_alter(struct gw_change *ch, void *arg)
{
	struct command *c = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_SUBSCRIPTION, c->id);
	struct cl_object o;
	struct cl_subscription *s = &o.u.subscription;

	if (!old)
		return cl_undefined(ch->arena, CL_SUBSCRIPTION, c->wanted.name);
	o = *old;
	s->enabled = cl_subscription_runs(ch->catalog, s);
	s->cluster = cl_cluster_tag(ch->catalog);
	TRY(gw_subscription_options(ch->arena, c->stmt, s, &c->how));
	if (c->published)
		merge_tables(ch->own, c, s);
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* ---- CREATE ---- */

/* A slot without a subscription would fill the publisher's disk. */
static void
take_slot_back(struct command *c)
{
	struct gw_cleanup cleanup;

	gw_cleanup_begin(c->p, &cleanup);
	c->client->arg = &cleanup.stmt;
	if (gw_publisher_drop_slot(c->client, c->p->arena, c->wanted.slot))
		gw_session_warn(c->p->session, c->p->arena, ERRCODE_WARNING,
		    "replication slot \"%.*s\" remains on the publisher",
		    STR_FMT(c->wanted.slot));
	gw_cleanup_end(&cleanup);
}

static struct err *
subscribe(struct command *c)
{
	struct gw_portal *p = c->p;
	struct err *e;

	if (c->how.connect)
		TRY(list_tables(c));
	if (c->how.create_slot)
		TRY(gw_publisher_create_slot(
		    c->client, p->arena, c->wanted.slot));
	gw_stmt_progress(&p->stmt);
	e = gw_change_run(&p->stmt, p->arena, decide_create, c);
	if (c->how.create_slot && !e)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "created replication slot \"%.*s\" on publisher",
		    STR_FMT(c->wanted.slot));
	else if (c->how.create_slot && !gw_is_unknown_outcome(e))
		take_slot_back(c);
	else if (!c->how.connect && !e)
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "tables were not subscribed, you will have to run ALTER "
		    "SUBSCRIPTION ... REFRESH PUBLICATION to subscribe the "
		    "tables");
	return e;
}

static struct err *
create(struct gw_portal *p, const struct sql_define *d)
{
	struct str name = str_c(d->objects->name.name);
	struct command c = {.p = p,
	    .stmt = d,
	    .wanted = {.database = p->env.database,
		.owner = gw_session_info(p->session).role,
		.name = name,
		.cluster = cl_cluster_tag(p->env.catalog),
		.enabled = true,
		.slot = name,
		.synchronous_commit = STR("off")}};
	struct err *e;

	TRY(read_clauses(&c));
	if (c.how.create_slot)
		TRY(gw_txn_require_none(p->session, p->arena,
		    "CREATE SUBSCRIPTION ... WITH (create_slot = true)"));
	if (p->env.role)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to create subscriptions");
	TRY(check_name(p->arena, p->env.catalog, &c.wanted));
	e = subscribe(&c);
	gw_client_close(c.client);
	return e;
}

/* ---- ALTER ---- */

static struct err *
check_skip(const struct command *c)
{
	struct gw_progress progress;
	struct str unused;

	TRY(gw_progress_read(
	    &c->p->stmt, c->p->arena, c->id, &progress, &unused));
	if (!c->wanted.skip_lsn || c->wanted.skip_lsn >= progress.lsn)
		return NULL;
	return ERR(c->p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "skip WAL location (LSN %X/%X) must be greater than origin LSN "
	    "%X/%X",
	    WIRE_LSN(c->wanted.skip_lsn), WIRE_LSN(progress.lsn));
}

static struct err *
refresh(struct command *c)
{
	struct err *e;

	if (!cl_subscription_runs(c->p->env.catalog, &c->wanted))
		return err_hint(
		    ERR(c->p->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"ALTER SUBSCRIPTION with refresh is not allowed for "
			"disabled subscriptions"),
		    "Enable it first, or use WITH (refresh = false).");
	TRY(gw_txn_require_none(
	    c->p->session, c->p->arena, "ALTER SUBSCRIPTION with refresh"));
	e = list_tables(c);
	gw_client_close(c->client);
	gw_stmt_progress(&c->p->stmt);
	return e;
}

static struct err *
alter(struct gw_portal *p, const struct sql_define *d)
{
	struct command c = {.p = p, .stmt = d};
	const struct cl_object *o;

	TRY(gw_define_find(p, &o));
	c.id = o->id;
	c.wanted = o->u.subscription;
	c.wanted.enabled = cl_subscription_runs(p->env.catalog, &c.wanted);
	TRY(read_clauses(&c));
	if (d->replication.form == SQL_REPLICATION_SKIP)
		TRY(check_skip(&c));
	if (c.how.refresh)
		TRY(refresh(&c));
	return gw_change_run(&p->stmt, p->arena, decide_alter, &c);
}

/* ---- DROP ---- */

/* Afterwards no worker has it, and none applies another change. */
static struct err *
stop_worker(struct command *c, struct gw_owner *owner)
{
	struct world *w = c->p->stmt.worker->world;
	struct arena *a = c->p->arena;
	bool granted;

	TRY(gw_subscription_disable(owner, a, c->id));
	for (;;) {
		TRY(gw_owner_try(owner, a, c->id, &granted));
		if (granted)
			return NULL;
		(void)fiber_sleep(w, world_mono_us(w) + LOCK_POLL_US);
		TRY(gw_stmt_breathe(&c->p->stmt, a));
	}
}

/* A publisher that cannot be reached leaves the subscription as it is. */
static struct err *
drop_slot(struct command *c, struct gw_owner *owner)
{
	struct gw_portal *p = c->p;
	struct err *e = connect_publisher(c);

	if (e)
		return err_hint(e,
		    "To drop it without its slot, use ALTER SUBSCRIPTION ... "
		    "DISABLE "
		    "and ALTER SUBSCRIPTION ... SET (slot_name = NONE) first.");
	TRY(stop_worker(c, owner));
	e = gw_publisher_drop_slot(c->client, p->arena, c->wanted.slot);
	/* An earlier DROP may have failed after this step. */
	if (e && err_is(e, ERRCODE_UNDEFINED_OBJECT))
		gw_session_warn(
		    p->session, p->arena, e->sqlstate, "%s", e->message);
	else if (e)
		return err_hint(e, "The subscription is now disabled.");
	else
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "dropped replication slot \"%.*s\" on publisher",
		    STR_FMT(c->wanted.slot));
	return NULL;
}

/* The slot of a restored subscription still belongs to the original cluster. */
static struct err *
before_drop(struct gw_portal *p, const struct cl_object *o)
{
	struct command c = {.p = p, .id = o->id, .wanted = o->u.subscription};
	struct gw_owner owner;
	struct err *e;

	if (!c.wanted.slot.len ||
	    c.wanted.cluster != cl_cluster_tag(p->env.catalog))
		return NULL;
	TRY(gw_txn_require_none(p->session, p->arena, "DROP SUBSCRIPTION"));
	gw_owner_init(
	    &owner, p->stmt.worker, p->arena, gw_session_info(p->session).pid);
	e = drop_slot(&c, &owner);
	gw_client_close(c.client);
	gw_owner_release(&owner);
	gw_stmt_progress(&p->stmt);
	return e;
}

/* Its connection string makes the gateway connect anywhere, and read files. */
static struct err *
must_own(struct gw_portal *p, const struct cl_object *o)
{
	return p->env.role
		   ? ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
			 "must be superuser to change subscription %.*s",
			 STR_FMT(o->u.subscription.name))
		   : NULL;
}

const struct gw_definable gw_subscriptions = {CL_SUBSCRIPTION,
    gw_define_find_in_database, create, alter, must_own,
    .before_drop = before_drop};
