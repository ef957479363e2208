/* What a recovery may lose, for the operator who has to confirm it. */
#include <inttypes.h>

#include <xxhash.h>

#include "cluster/identity.h"
#include "cluster/object_ids.h"
#include "cluster/zones.h"
#include "expr/shard_bound.h"
#include "storage/recover/state.h"

static const char *
alias_of(const struct st_recovery *r, uint32_t member)
{
	const struct cl_object *o = cl_find(r->catalog, CL_MEMBER, member);

	return o ? st_rc_identifier(r->arena, o->u.member.alias)
		 : arena_printf(r->arena, "node %u", member);
}

static void
put_nodes(const struct st_recovery *r, struct buf *out)
{
	const struct cl_object *o;
	uint32_t lost = 0;

	buf_printf(out, "Recovery of cluster %s\nSurvivors:",
	    cl_cluster_id_text(r->arena, r->survivors->id.cluster));
	for (uint32_t i = 0; i < r->n; i++)
		buf_printf(out, "%s %s", i ? "," : "",
		    alias_of(r, r->survivors[i].id.member));
	buf_printf(out, "\nLost nodes:");
	for (size_t at = 0; (o = cl_each(r->catalog, CL_MEMBER, &at));) {
		bool survives = false;

		for (uint32_t i = 0; i < r->n; i++)
			survives |= r->survivors[i].id.member == o->id;
		if (!survives)
			buf_printf(out, "%s %s", lost++ ? "," : "",
			    alias_of(r, o->id));
	}
	buf_printf(out, "%s\n", lost ? "" : " none");
	for (uint32_t i = 0; r->nodes->n > 1 && i < r->nodes->n; i++) {
		const struct cl_member *m = &r->nodes->list[i];

		buf_printf(out, "%s%.*s=%.*s%s%.*s%s",
		    i ? "" : "New nodes: ", STR_FMT(m->alias), STR_FMT(m->addr),
		    m->zone.len ? "/" : "", STR_FMT(m->zone),
		    i + 1 < r->nodes->n ? ", " : "\n");
	}
	buf_printf(out, "\n");
}

static void
put_catalog(const struct st_recovery *r, struct buf *out)
{
	int64_t rows = 0;
	struct str key;
	void *any;

	if (r->catalog_exact)
		buf_printf(out, "Definitions and roles: nothing is lost.\n");
	else
		buf_printf(out,
		    "Definitions and roles: changes after %s may be lost.\n",
		    cl_backup_time(r->arena, r->catalog_stamp));
	if (r->catalog_corrupt)
		buf_printf(out, "  They come from a replica that was found "
				"CORRUPT, and may be wrong.\n");
	for (size_t at = 0; map_next(r->counts, &at, &key, &any);) {
		uint32_t table;

		memcpy(&table, key.p, sizeof table);
		if (!cl_id_is_assigned(r->catalog, table))
			rows += st_rc_loss_of(r, table).rows;
	}
	if (rows)
		buf_printf(out,
		    "  About %" PRId64 " rows are LOST with the definitions of "
		    "newer tables and indexes.\n",
		    rows);
}

/* Ordered shards differ in size, so a percentage would mislead. */
static void
put_no_replica(
    const struct cl_table *t, uint32_t slots, uint32_t all, struct buf *out)
{
	buf_printf(out, "    No complete replica of ");
	if (slots < all && t->ordered)
		buf_printf(out, "%u of the %u shards of ", slots, all);
	else if (slots < all)
		buf_printf(out, "%u%% of ", (100 * slots + all - 1) / all);
	buf_printf(out, "the table survives. ");
}

void
st_rc_put_key(const struct st_recovery *r, const struct cl_table *t,
    struct str key, struct buf *out)
{
	size_t at = out->len;

	buf_u8(out, '(');
	ex_shard_bound_text(out, r->arena, &ex_env_default, r->catalog, t, key);
	buf_u8(out, ')');
	/* A value must not forge lines of the report. */
	for (; at < out->len; at++)
		if (out->p[at] < ' ')
			out->p[at] = '?';
}

static void
put_bound(const struct st_recovery *r, const struct cl_table *t, struct str key,
    const char *none, struct buf *out)
{
	if (key.len)
		st_rc_put_key(r, t, key, out);
	else
		buf_printf(out, "%s", none);
}

static bool
is_listed(
    const struct st_recovery *r, uint32_t table, uint32_t number, bool moving)
{
	const struct st_rc_shard s = {table, CL_SLOT_ORDERED, number};

	return !st_rc_authority(r, s) && st_rc_may_have_moved(r, s) == moving;
}

/* Lists the runs of adjacent shards that have no authority. */
static void
put_ranges(const struct st_recovery *r, const struct cl_table *t, bool moving,
    struct buf *out)
{
	const struct cl_shards *m = cl_shards_of(r->catalog, t->id);
	uint32_t runs = 0;

	for (uint32_t i = 0; m->n > 1 && i < m->n; i++) {
		const uint32_t first = i;

		while (i < m->n && is_listed(r, t->id, i, moving))
			i++;
		if (i == first || runs++ >= ST_RC_LISTED_MAX)
			continue;
		buf_printf(out, "      keys from ");
		put_bound(r, t, m->list[first].start, "the start", out);
		buf_printf(out, " up to ");
		put_bound(r, t, cl_shard_keys(m, i - 1).end, "the end", out);
		buf_printf(out, "\n");
	}
	if (runs > ST_RC_LISTED_MAX)
		buf_printf(
		    out, "      and %u more ranges\n", runs - ST_RC_LISTED_MAX);
}

/* The counters cannot prove that an ordered shard has left no rows behind. */
static void
put_lost_slots(const struct st_recovery *r, const struct cl_table *t,
    struct st_rc_loss l, struct buf *out)
{
	const int64_t rows = l.rows_of_lost - l.rows_of_moving;

	put_no_replica(t, l.slots_lost - l.slots_moving, l.slots, out);
	if (rows || (t->ordered && l.slots > 1))
		buf_printf(out,
		    "About %" PRId64 " of those rows remain and may be "
		    "outdated; any others are LOST.\n",
		    rows);
	else
		buf_printf(out, "Those rows are LOST.\n");
	if (t->ordered)
		put_ranges(r, t, false, out);
}

static void
put_moving_shards(const struct st_recovery *r, const struct cl_table *t,
    struct st_rc_loss l, struct buf *out)
{
	buf_printf(out,
	    "    %u of the %u shards may have been changing their Raft "
	    "group. About %" PRId64 " of their rows survive, and may be "
	    "outdated. A shard that no survivor has received is LOST.\n",
	    l.slots_moving, l.slots, l.rows_of_moving);
	put_ranges(r, t, true, out);
}

static void
put_placement(
    const struct st_recovery *r, const struct cl_table *t, struct buf *out)
{
	const struct cl_placement *p = cl_table_destination(r->catalog, t);
	bool outside = p && p->zones.len;
	uint32_t pins[CL_COPIES_MAX];

	for (uint32_t i = 0; p && i < r->nodes->n; i++)
		outside &= !cl_zones_have(p->zones, r->nodes->list[i].zone);
	if (outside && r->nodes->n > 1)
		buf_printf(out,
		    "    The new nodes are outside its zones, and keep it "
		    "until a node joins there.\n");
	else if (outside)
		buf_printf(out,
		    "    The new node is outside its zones, and keeps its "
		    "only replica until a node joins there.\n");
	if (!p || p->kind != CL_PLACE_PINS ||
	    st_restore_pins(r->nodes, r->catalog, p, pins))
		return;
	buf_printf(out, "    It loses its \"nodes\" option (");
	for (uint32_t i = 0; i < p->n_pins; i++)
		buf_printf(out, "%s%s", i ? ", " : "", alias_of(r, p->pins[i]));
	buf_printf(out, "), and gets replication = %u.\n", p->n_pins);
}

/* Returns whether the table is intact. */
static bool
put_table(
    const struct st_recovery *r, const struct cl_object *o, struct buf *out)
{
	const struct st_rc_loss l = st_rc_loss_of(r, o->id);

	buf_printf(out, "  %s%s: about %" PRId64 " rows survive.\n",
	    st_rc_name(r, o->id),
	    o->unnamed ? " (being created or rewritten)" : "", l.rows);
	if (st_rc_nothing_lost(l))
		buf_printf(out, "    Nothing is lost.\n");
	if (l.slots_lost > l.slots_moving)
		put_lost_slots(r, &o->u.table, l, out);
	if (l.slots_moving)
		put_moving_shards(r, &o->u.table, l, out);
	if (l.slots_former) {
		put_no_replica(&o->u.table, l.slots_former, l.slots, out);
		buf_printf(out, "Former replicas supply those rows; writes "
				"since the shards moved away are LOST.\n");
	}
	if (l.slots_behind && l.since)
		buf_printf(out, "    Writes after %s may be lost.\n",
		    cl_backup_time(r->arena, l.since));
	else if (l.slots_behind)
		buf_printf(out,
		    "    Some shards have no writes on the "
		    "survivors. If there were any, they are lost.\n");
	/* A rewrite writes every row again, under a new id. */
	if (l.slots_behind && o->u.table.oid && o->stamp > l.since)
		buf_printf(out, "    If it was rewritten since then, older "
				"rows may be lost too.\n");
	if (l.slots_corrupt)
		buf_printf(out,
		    "    It needs a replica that was found CORRUPT. "
		    "Rows may be wrong or missing.\n");
	if (l.in_doubt)
		buf_printf(out, "    Transactions in doubt have written it.\n");
	put_placement(r, &o->u.table, out);
	return st_rc_nothing_lost(l);
}

/* Lists the other tables in the transaction's Raft groups. */
static void
put_possible_tables(
    const struct st_recovery *r, const struct st_rc_doubt *d, struct buf *out)
{
	const struct cl_object *o;
	uint32_t n = 0;

	for (size_t at = 0; (o = cl_each(r->catalog, CL_TABLE, &at));) {
		const struct cl_table *t = &o->u.table;

		if (t->partitioning.strategy ||
		    !map_get(d->placements, MAP_KEY(&t->placement)) ||
		    (d->tables && map_get(d->tables, MAP_KEY(&o->id))))
			continue;
		if (n++ < ST_RC_LISTED_MAX)
			buf_printf(out, "%s%s",
			    n > 1 ? ", " : "; it may have written ",
			    st_rc_name(r, o->id));
	}
	if (n > ST_RC_LISTED_MAX)
		buf_printf(out, " and %u more", n - ST_RC_LISTED_MAX);
}

static void
put_doubt(
    const struct st_recovery *r, const struct st_rc_doubt *d, struct buf *out)
{
	const char *before = "; it wrote ";
	struct str key;
	void *any;

	buf_printf(
	    out, "  %s: %s", cl_backup_time(r->arena, d->stamp), d->fate);
	for (size_t at = 0;
	     d->tables && map_next(d->tables, &at, &key, &any);) {
		uint32_t table;

		memcpy(&table, key.p, sizeof table);
		if (!cl_find(r->catalog, CL_TABLE, table))
			continue;
		buf_printf(out, "%s%s", before, st_rc_name(r, table));
		before = ", ";
	}
	put_possible_tables(r, d, out);
	buf_printf(out, ".\n");
}

static void
put_transactions(const struct st_recovery *r, struct buf *out)
{
	buf_printf(out,
	    "\nPrepared transactions: %u to commit, %u to roll back.\n"
	    "Transactions in doubt: %u.\n",
	    r->committed, r->aborted, r->n_doubts);
	for (uint32_t i = 0; i < r->n_doubts && i < ST_RC_LISTED_MAX; i++)
		put_doubt(r, &r->doubts[i], out);
	if (r->n_doubts > ST_RC_LISTED_MAX)
		buf_printf(out, "  and %u more, up to %s.\n",
		    r->n_doubts - ST_RC_LISTED_MAX,
		    cl_backup_time(r->arena, r->doubts[r->n_doubts - 1].stamp));
}

/* Slots and subscriptions are bound to the id of their cluster. */
static void
put_replication(const struct st_recovery *r, enum cl_kind kind,
    const char *title, struct buf *out)
{
	const struct cl_object *o;
	uint32_t n = 0, parent;
	struct str name;

	for (size_t at = 0; (o = cl_each(r->catalog, kind, &at));)
		if (cl_object_name(o, &parent, &name))
			buf_printf(out, "%s%s", n++ ? ", " : title,
			    st_rc_identifier(r->arena, name));
	if (n)
		buf_printf(out, ".\n");
}

const char *
st_recovery_report(struct st_recovery *r, struct buf *out)
{
	bool intact = r->catalog_exact, fenced = false;
	const size_t start = out->len;
	const struct cl_object *o;
	uint64_t hash;

	put_nodes(r, out);
	if (r->forks)
		buf_printf(out,
		    "This is a fork: the original cluster stays in service.\n");
	put_catalog(r, out);
	put_replication(r, CL_REPLICATION_SLOT,
	    "Replication slots that are invalidated: ", out);
	put_replication(
	    r, CL_SUBSCRIPTION, "Subscriptions that are disabled: ", out);
	buf_printf(out, "\nTables:\n");
	for (size_t at = 0; (o = cl_each(r->catalog, CL_TABLE, &at));)
		if (!o->u.table.partitioning.strategy)
			intact &= put_table(r, o, out);
	put_transactions(r, out);
	if (!intact)
		buf_printf(out, "A transaction that has lost a write keeps its "
				"writes to other shards, even if it is too old "
				"to be listed.\n");
	/* The code stays valid after an interrupted recovery. */
	hash = XXH3_64bits(out->p + start, out->len - start);
	for (uint32_t i = 0; i < r->n; i++)
		fenced |= r->survivors[i].successor.len > 0;
	if (fenced && !r->forks)
		buf_printf(out,
		    "\nAn earlier recovery has used these survivors. "
		    "If its cluster runs, stop it: this one will "
		    "lack its writes.\n");
	else if (intact && !r->forks)
		buf_printf(out,
		    "\nEvery table still has a quorum. Starting the "
		    "survivors as usual is enough.\n");
	r->code = arena_printf(r->arena, "%08" PRIx32, (uint32_t)hash);
	return r->code;
}
