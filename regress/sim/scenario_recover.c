/* Recovery drills. While the cluster works under faults, moves and splits, the
 * disks of some nodes are copied at one instant and recovered on spare hosts,
 * which may crash meanwhile. The result must keep the report's promises.
 *
 * An item is a row of table a, or equal rows of a and b. One transaction each
 * inserts, updates and deletes it. */
#include "expr/large.h"
#include "expr/seq_row.h"
#include "expr/table.h"
#include "regress/sim/accounts.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"
#include "storage/recover/state.h"
#include "storage/rows/slice.h"

#define SECOND     1000000ull
#define ITEMS_MAX  4096u
#define SPARES_MAX 5u
/* A younger transaction is within its deadline, and so is remembered. */
#define RECENT_US (SECOND + SECOND / 4)

enum stage { UNBORN, INSERTED, UPDATED, DELETED, STAGES };

struct item {
	bool paired;
	uint64_t sent_us[STAGES], acked_us[STAGES]; /* wall times; 0: never */
};

struct content {
	uint8_t stages[ITEMS_MAX]; /* UNBORN also if it is deleted */
	uint32_t rows, chunks, chunks_needed;
	uint32_t large, large_needed; /* values */
	int64_t highest_serial;
};

/* A node of the new cluster. Each reads its own copies of the survivors. */
struct spare {
	struct drill *drill;
	struct sim_host *host;
	struct engine_mem_disk *disks[SIM_NODES_MAX], *target;
	const char *findings; /* once it has finished */
};

struct drill {
	struct run *run;
	struct item items[ITEMS_MAX];
	uint32_t n_items;
	struct spare spares[SPARES_MAX];
	uint32_t n_hosts;

	struct arena *arena;
	uint64_t at_us;
	const char *survivors; /* their directories are "0", "1", ... */
	uint32_t n_disks;
	uint32_t n_spares, finished;
	const struct cl_catalog *catalog; /* of the new cluster */
	bool may_lack_catalog, failed, done;
};

static struct drill *
drill_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct drill);
	return r->state;
}

/* ---- the load ---- */

static void
write_item(struct client *c)
{
	struct drill *d = drill_of(c->run);
	const uint32_t k = d->n_items;
	uint64_t last = rng_between(&c->rng, INSERTED, DELETED + 2), started;
	struct sim_pg_result r;
	struct item *item;

	if (k == ITEMS_MAX)
		return;
	item = &d->items[d->n_items++];
	item->paired = rng_below(&c->rng, 4);
	for (unsigned stage = INSERTED; stage <= last && stage < STAGES;
	     stage++) {
		struct buf sql;

		buf_init(&sql, c->arena);
		for (int t = 'a'; t <= 'a' + item->paired; t++)
			if (stage == INSERTED)
				buf_printf(&sql,
				    "INSERT INTO %c (k, stage, u, body) SELECT "
				    "%u, 1, %u + 9, string_agg(md5(g::text), "
				    "'') "
				    "FROM generate_series(1, %u) g;",
				    t, k, k, k % 4 ? 1u : 40u);
			else if (stage == UPDATED)
				buf_printf(&sql,
				    "UPDATE %c SET stage = 2, u = -u WHERE k = "
				    "%u;",
				    t, k);
			else
				buf_printf(
				    &sql, "DELETE FROM %c WHERE k = %u;", t, k);
		item->sent_us[stage] = sim_wall_us(c->run->sim);
		if (!client_query(c, &r, &started, "%s", buf_cstr(&sql)) ||
		    !client_went_well(c, &r))
			return;
		item->acked_us[stage] = sim_wall_us(c->run->sim);
		c->run->acked++;
		client_sleep(c, rng_exp(&c->rng, SECOND / 8));
	}
}

/* ---- reading the result ---- */

struct reading {
	struct arena *arena;
	const struct cl_table *table;
	struct content *content;
	const struct cl_catalog *catalog;
	uint32_t member;
};

static const struct cl_slot_map *
replicas_of(const struct cl_catalog *c, struct str key)
{
	struct st_gid gid;

	ASSERT(st_slice_group_of(c, key, &gid));
	return &cl_catalog_placement(c, gid.placement)->slots[gid.slot];
}

static bool
row_ev(void *arg, struct str key, struct str row)
{
	static const uint32_t ids[] = {1, 2, 3};
	const struct reading *x = arg;
	struct cl_row_cur it = cl_row_columns(row);
	struct content *c = x->content;
	struct cur prefix = cur_of(key);
	struct cl_row_col col;
	struct ex_large large;
	struct val v[3];
	int64_t serial;

	if (cur_be32(&prefix) != x->table->id)
		return false;
	if (replicas_of(x->catalog, key)->members[0] != x->member)
		return true;
	++*(cl_key_is_chunk(key) ? &c->chunks : &c->rows);
	if (cl_key_is_chunk(key) || x->table->index)
		return true;
	while (cl_row_next(&it, &col))
		if (ex_large_pointer(&col, &large)) {
			c->chunks_needed += ex_large_chunks(&large);
			c->large++;
		}
	ASSERT(!ex_table_read(
	    x->arena, x->table, str_skip(key, CL_KEY_PREFIX), row, ids, 3, v));
	serial = v[1].u.i; /* of a sequence's row, too */
	if (serial > c->highest_serial)
		c->highest_serial = serial;
	if (x->table->n_columns > EX_SEQ_COLUMNS) {
		c->stages[v[0].u.i] = (uint8_t)v[2].u.i;
		c->large_needed += v[0].u.i % 4 == 0;
	}
	return true;
}

static const struct content *
read_table(const struct drill *d, struct arena *a, const struct cl_table *t)
{
	struct reading x = {a, t, NEW(a, struct content), d->catalog, 0};
	struct buf from;

	buf_init(&from, a);
	cl_key_prefix(&from, t->id, 0);
	for (x.member = 1; x.member <= d->n_spares; x.member++)
		engine_mem_each(d->spares[x.member - 1].target, KV_ROWS,
		    buf_view(&from), row_ev, &x);
	return x.content;
}

/* The last stage whose time is before `us`. */
static unsigned
stage_by(const uint64_t *times, uint64_t us)
{
	unsigned stage = UNBORN;

	while (stage < DELETED && times[stage + 1] && times[stage + 1] < us)
		stage++;
	return stage;
}

/* Whether the item is in one of the shards that the report counts as lost. */
static bool
is_lost(const struct st_recovery *r, const struct cl_table *t, uint32_t k)
{
	const struct cl_placement *p =
	    cl_catalog_placement(r->catalog, t->placement);
	const struct val v = val_int(EX_INT4, k);
	struct buf pk, key;

	buf_init(&pk, r->arena);
	buf_init(&key, r->arena);
	ASSERT(!ex_table_key(r->arena, t, &v, &pk));
	ex_table_row_key(&key, t,
	    ex_table_key_slot(t, p, r->slots, buf_view(&pk)), buf_view(&pk));
	return !st_rc_authority(r, st_rc_shard_of(r, buf_view(&key)));
}

static void
check_items(const struct drill *d, const struct st_recovery *r,
    const struct cl_table *t, struct st_rc_loss loss, const struct content *c)
{
	const char *table = arena_cstr(r->arena, t->name);
	uint64_t promised = d->at_us;

	if (loss.in_doubt || (loss.slots_behind && !loss.since))
		return;
	if (loss.slots_behind)
		promised = cl_stamp_us(loss.since) - ACCOUNTS_MARGIN_US;
	for (uint32_t k = 0; k < d->n_items; k++) {
		const struct item *item = &d->items[k];
		unsigned least = stage_by(item->acked_us, promised);
		unsigned most = stage_by(item->sent_us, d->at_us + 1);
		unsigned stage =
		    c->stages[k] || !least ? c->stages[k] : DELETED;

		if ((item->paired || *table == 'a') &&
		    (stage < least || stage > most) &&
		    !(loss.slots_lost && is_lost(r, t, k)))
			run_fail(d->run,
			    "recovered item %u of %s is at stage %u, not %u to "
			    "%u",
			    k, table, stage, least, most);
	}
}

static const struct content *
check_table(const struct drill *d, const struct st_recovery *r,
    const char *name, struct st_rc_loss *loss)
{
	const struct cl_table *t =
	    cl_catalog_table(r->catalog, script_table_id(r->catalog, name));
	const struct content *c = read_table(d, r->arena, t);
	const struct cl_object *o;
	const struct cl_index *x;

	*loss = st_rc_loss_of(r, t->id);
	check_items(d, r, t, *loss, c);
	if (c->chunks != c->chunks_needed)
		run_fail(d->run, "recovered %s has %u chunks, and needs %u",
		    name, c->chunks, c->chunks_needed);
	if (!d->run->fleet->conf.level && c->large != c->large_needed &&
	    st_rc_nothing_lost(*loss))
		run_fail(d->run, "intact %s has lost a large value", name);
	for (size_t at = 0; (x = cl_index_each(r->catalog, t->id, &at));)
		if (read_table(d, r->arena, x->entries)->rows != c->rows)
			run_fail(
			    d->run, "the index of recovered %s differs", name);
	for (size_t at = 0; (o = cl_each(r->catalog, CL_SEQUENCE, &at));) {
		const struct cl_table row = ex_seq_table(&o->u.sequence);

		if (o->u.sequence.table == t->id &&
		    read_table(d, r->arena, &row)->highest_serial <
			c->highest_serial)
			run_fail(d->run, "the sequence of recovered %s repeats",
			    name);
	}
	return c;
}

static void
check_result(const struct drill *d, const struct st_recovery *r)
{
	struct st_rc_loss of_a, of_b;
	const struct content *a, *b;
	bool intact;

	if (!r->catalog_exact && !script_table_id(r->catalog, "b"))
		return;
	a = check_table(d, r, "a", &of_a);
	b = check_table(d, r, "b", &of_b);
	intact = st_rc_nothing_lost(of_a) && st_rc_nothing_lost(of_b);
	if (!intact && (r->n_doubts || of_a.slots_lost || of_b.slots_lost))
		return;
	for (uint32_t k = 0; k < d->n_items; k++)
		if (d->items[k].paired && a->stages[k] != b->stages[k] &&
		    (intact ||
			d->items[k].sent_us[INSERTED] + RECENT_US > d->at_us))
			run_fail(d->run,
			    "recovered item %u is partial, and not reported",
			    k);
}

/* ---- comparing the new nodes ---- */

static bool
prefix_ev(void *arg, struct str key, struct str value)
{
	struct str *wanted = arg;

	(void)value;
	if (str_has_prefix(key, *wanted))
		*wanted = STR_NONE;
	return false;
}

static bool
has_record(
    const struct engine_mem_disk *disk, enum kv_file file, struct str prefix)
{
	engine_mem_each(disk, file, prefix, prefix_ev, &prefix);
	return !prefix.len;
}

struct comparison {
	struct drill *drill;
	const struct cl_object **objects;
	uint32_t n, cap;
	uint32_t member;
};

static bool
object_ev(void *arg, struct str key, struct str row)
{
	struct comparison *j = arg;
	struct arena *a = j->drill->arena;
	struct cl_object *o = NEW(a, struct cl_object);
	struct cur prefix = cur_of(key);

	if (cur_be32(&prefix) != CL_TABLE_OBJECTS)
		return false;
	ASSERT(!cl_object_row_read(a, key, row, o));
	o->version = 1;
	j->objects = arena_more(
	    a, j->objects, j->n, &j->cap, sizeof(struct cl_object *));
	j->objects[j->n++] = o;
	return true;
}

static bool
lookup_ev(void *arg, struct str key, struct str value)
{
	struct cl_row *row = arg;

	if (str_eq(key, row->key))
		row->value = value;
	return false;
}

/* Exactly the replicas of the row's group have it, and in the same version. */
static bool
compare_ev(void *arg, struct str key, struct str value)
{
	const struct comparison *j = arg;
	const struct drill *d = j->drill;
	const struct cl_slot_map *m = replicas_of(d->catalog, key);

	for (uint32_t i = 0; i < d->n_spares; i++) {
		struct cl_row row = {key, STR_NONE};

		engine_mem_each(
		    d->spares[i].target, KV_ROWS, key, lookup_ev, &row);
		if (str_eq(row.value, cl_slot_has(m, i + 1) ? value : STR_NONE))
			continue;
		run_fail(d->run, "new nodes %u and %u disagree on a row",
		    j->member, i + 1);
		return false;
	}
	return true;
}

static void
check_bounds(const struct drill *d, const struct cl_catalog *old,
    const struct cl_catalog *now)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(old, CL_TABLE, &at));) {
		const struct cl_shards *was = cl_shards_of(old, o->id);
		const struct cl_shards *is = cl_shards_of(now, o->id);
		bool same = was->n == is->n;

		for (uint32_t i = 0; same && i < is->n; i++)
			same = str_eq(was->list[i].start, is->list[i].start);
		if (!same)
			run_fail(d->run, "a recovered table has other shards");
	}
}

static void
compare_nodes(struct drill *d, const struct st_recovery *r)
{
	struct cl_catalog *none = cl_catalog_new(), *c;
	struct comparison j = {.drill = d};

	engine_mem_each(d->spares[0].target, KV_ROWS, STR("\0"), object_ev, &j);
	d->catalog = c = cl_catalog_apply(none, 1, j.objects, j.n);
	cl_catalog_keep(c, r->arena);
	cl_catalog_unref(none);
	check_bounds(d, r->catalog, c);
	for (uint32_t i = 0; i < d->n_spares; i++) {
		const struct spare *s = &d->spares[i];

		j.member = i + 1;
		engine_mem_each(s->target, KV_ROWS, STR("\0"), compare_ev, &j);
		if (strcmp(s->findings, d->spares[0].findings) != 0)
			run_fail(d->run, "the new nodes' findings differ");
		if (has_record(s->target, KV_LOG, STR("\xff")))
			run_fail(d->run, "a new node keeps a check's messages");
	}
}

/* ---- the spare hosts ---- */

static uint64_t
digest(const struct spare *s)
{
	uint64_t sum = 0;

	for (uint32_t i = 0; i < s->drill->n_disks; i++)
		sum += engine_mem_digest(s->disks[i]);
	return sum;
}

/* The first new node writes the fences. */
static void
check_fences(const struct drill *d)
{
	for (uint32_t k = 0; k < d->n_spares; k++)
		for (uint32_t i = 0; i < d->n_disks; i++)
			if (has_record(
				d->spares[k].target, KV_META, STR("I")) &&
			    !has_record(d->spares[0].disks[i], KV_META,
				ST_KEY_SUCCESSOR))
				run_fail(d->run, "both a survivor and a "
						 "recovered node can start");
}

static struct err *
recover(struct spare *s, const struct st_conf *conf, struct buf *report,
    struct st_recovery **r)
{
	const struct drill *d = s->drill;
	struct world *w = sim_host_world(s->host);
	struct st_restore_nodes *nodes = NEW(w->arena, struct st_restore_nodes);
	const uint64_t before = digest(s);
	struct buf list;

	buf_init(&list, w->arena);
	for (uint32_t i = 0; i < d->n_spares; i++)
		buf_printf(&list, "%s:7433,", sim_host_name(d->spares[i].host));
	ASSERT(!st_restore_nodes_parse(
	    w->arena, conf, "the list", buf_cstr(&list), nodes));
	TRY(st_recovery_open(st_node_new(w, conf), w->arena, d->survivors, r));
	st_recovery_share(*r, nodes);
	(void)st_recovery_report(*r, report);
	if (digest(s) != before)
		run_fail(d->run, "a recovery writes before it is confirmed");
	return st_recovery_run(*r, NULL, 0, report);
}

static void
recover_fiber(void *arg)
{
	struct spare *s = arg;
	struct drill *d = s->drill;
	struct world *w = sim_host_world(s->host);
	struct st_recovery *r;
	struct st_conf conf;
	struct buf report;
	struct err *e;

	st_conf_defaults(&conf);
	conf.dir = "target";
	conf.listen = arena_printf(w->arena, "%s:7433", sim_host_name(s->host));
	conf.key = STR("the key of the recovered cluster");
	conf.spread_bytes = d->at_us % 2 ? 100 : conf.spread_bytes;
	buf_init(&report, w->arena);
	e = recover(s, &conf, &report, &r);
	for (const char *at = buf_cstr(&report); *at && s == d->spares;
	     at = strchr(at, '\n') + 1)
		sim_trace(
		    d->run->sim, "report", "%.*s", (int)strcspn(at, "\n"), at);
	check_fences(d);
	if (!e) {
		s->findings = arena_strdup(
		    d->arena, strstr(buf_cstr(&report), "\nChecks:"));
		d->done = ++d->finished == d->n_spares;
	} else if (d->may_lack_catalog && err_is(e, ERRCODE_UNDEFINED_OBJECT)) {
		d->done = true;
	} else if (d->n_spares == 1 ||
		   !(err_is(e, ERRCODE_CONNECTION_FAILURE) ||
		       err_is(e, ERRCODE_QUERY_CANCELED))) {
		run_fail(d->run, "a recovery fails: %s", e->message);
		d->done = true;
	}
	if (!e && d->done) {
		compare_nodes(d, r);
		check_result(d, r);
	}
	st_recovery_close(r);
	d->failed |= e != NULL;
}

static void
boot_ev(void *arg, struct world *w)
{
	fiber_spawn(w, "recover", FIBER_STACK_NODE, recover_fiber, arg);
}

static void
power_on_ev(void *host)
{
	sim_boot(host);
}

static uint64_t
delay_ev(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)arg;
	(void)lane;
	return step == ENGINE_MEM_FLUSH ? 2000 : 10;
}

static bool
conflict_ev(void *arg)
{
	return world_random_u64(arg) % 16 == 0;
}

static struct err *
open_ev(void *arg, struct world *w, struct arena *a,
    const struct engine_config *conf, struct engine **out)
{
	const struct engine_mem_hooks hooks = {
	    .arg = w, .delay_us = delay_ev, .conflict = conflict_ev};
	const struct spare *s = arg;
	uint64_t i;

	return engine_mem_open(w, a,
	    str_u64(str_c(conf->dir), &i) ? s->disks[i] : s->target, &hooks,
	    out);
}

/* ---- a drill ---- */

static void
copy_survivors(struct client *c, struct drill *d)
{
	const struct fleet *f = c->run->fleet;
	uint64_t wanted = rng_between(&c->rng, 1, f->conf.nodes - 1);
	struct buf names;

	buf_init(&names, c->arena);
	d->at_us = sim_wall_us(f->sim);
	d->n_disks = 0;
	d->may_lack_catalog = true;
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		const struct fleet_node *n = &f->nodes[i];

		if (rng_below(&c->rng, f->conf.nodes - i) >=
			wanted - d->n_disks ||
		    !has_record(n->disk.disk, KV_META, STR("I")))
			continue;
		if (!f->conf.level && !n->wiped &&
		    !has_record(n->disk.disk, KV_META, STR("R\0\0\0\0")))
			d->may_lack_catalog = false;
		sim_trace(f->sim, "drill", "node-%u survives", i + 1);
		buf_printf(&names, "%u,", d->n_disks);
		for (uint32_t k = 0; k < d->n_spares; k++)
			d->spares[k].disks[d->n_disks] =
			    engine_mem_copy(c->arena, n->disk.disk);
		d->n_disks++;
	}
	d->survivors = buf_cstr(&names);
}

/* Ends when the recovery has finished or failed, or a host has crashed. */
static void
attempt(struct client *c, struct drill *d)
{
	const bool crashes = !rng_below(&c->rng, 3);
	const uint64_t pause_us = d->n_spares > 1 ? SECOND / 4 : 10000;

	d->finished = 0;
	d->failed = false;
	for (struct spare *s = d->spares; s < d->spares + d->n_spares; s++) {
		s->target = engine_mem_disk_new(c->arena);
		sim_at(c->run->sim, sim_now(c->run->sim), power_on_ev, s->host);
	}
	do
		client_sleep(c, rng_between(&c->rng, 1, pause_us));
	while (!d->done && !d->failed && !crashes);
	/* The other hosts go on for a moment. */
	for (uint32_t k = 0; k < d->n_spares; k++) {
		sim_kill(d->spares[(k + d->at_us) % d->n_spares].host);
		client_sleep(c, k + 1 < d->n_spares ? 10000 : 1000);
	}
	for (uint32_t k = 0; k < d->n_spares; k++)
		for (uint32_t i = 0; i < d->n_disks; i++)
			(void)engine_mem_crash(
			    d->spares[k].disks[i], rng_u64(&c->rng));
	check_fences(d);
}

static void
drill(struct client *c)
{
	struct drill *d = drill_of(c->run);

	d->arena = c->arena;
	d->n_spares =
	    d->n_hosts > 1 ? (uint32_t)rng_between(&c->rng, 2, d->n_hosts) : 1;
	copy_survivors(c, d);
	for (d->done = !d->n_disks; !d->done;)
		attempt(c, d);
}

static void
shape(struct fleet_conf *f)
{
	const uint32_t level = f->level;

	accounts_shape(f);
	f->level = level;
	f->nodes = 3 + 2 * (uint32_t)(f->tombstone_age_us % 3);
	f->slots = f->slots < 8 ? f->slots : 8;
	/* Groups split only if there are too few nodes to need them all. */
	if (f->split_bytes && f->nodes < 7) {
		f->nodes = 3;
		f->split_bytes *= 64;
	}
}

static void
setup_on(struct client *c, uint32_t hosts)
{
	static const char *const names[SPARES_MAX] = {
	    "spare", "spare-2", "spare-3", "spare-4", "spare-5"};
	struct drill *d = drill_of(c->run);
	struct sim_pg_result r;

	d->run = c->run;
	d->n_hosts = hosts;
	for (uint32_t i = 0; i < hosts; i++) {
		struct spare *s = &d->spares[i];

		s->drill = d;
		s->host = sim_host_new(
		    c->run->sim, &(struct sim_host_opts){.name = names[i],
				     .boot = boot_ev,
				     .arg = s,
				     .engine_open = open_ev});
		sim_clock_skew(s->host, (int64_t)(i * SECOND));
	}
	for (int t = 'a'; t <= 'b'; t++)
		(void)client_insist(c, &r,
		    "CREATE TABLE IF NOT EXISTS %c (k int PRIMARY KEY, n "
		    "serial, "
		    "stage int, u int UNIQUE, body text) WITH "
		    "(toast_tuple_target = 128%s)",
		    t, t == 'b' ? ", replication = 3" : "");
}

static void
setup(struct client *c)
{
	setup_on(c, 1);
}

static void
work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "TABLE a", "TABLE b"};
	static const char *const tables[] = {"a", "b"};

	if (c->index == 1) {
		client_sleep(c, rng_exp(&c->rng, SECOND / 3));
		drill(c);
	} else if (c->index != 2 || c->run->opts.seed % 3 == 0) {
		write_item(c);
	} else if (rng_below(&c->rng, 3)) {
		move_somewhere(c, what, 3);
	} else {
		leave_and_return(c, tables, 2);
	}
}

static void
check(struct client *c)
{
	if (move_ends(c))
		drill(c);
}

const struct scenario scenario_recover = {
    .name = "recover",
    .claim = "a recovery from any survivors loses no more than it reports",
    .clients = 5,
    .replication = 3,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 50000,
    .tombstone_age_us = 2 * SECOND,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};

static void
shape_shards(struct fleet_conf *f)
{
	f->level = 0;
	f->ordered = f->shuffle_shards = true;
	f->shard_bytes = 400;
	shape(f);
}

const struct scenario scenario_recover_shards = {
    .name = "recover_shards",
    .claim = "a recovery amid shard transfers loses no more than it reports",
    .clients = 5,
    .replication = 3,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 50000,
    .tombstone_age_us = 2 * SECOND,
    .shape = shape_shards,
    .setup = setup,
    .work = work,
    .check = check,
};

static void
shape_nodes(struct fleet_conf *f)
{
	if (f->tombstone_age_us / 3 % 2)
		shape_shards(f);
	else
		shape(f);
}

static void
setup_nodes(struct client *c)
{
	setup_on(c, SPARES_MAX);
}

const struct scenario scenario_recover_nodes = {
    .name = "recover_nodes",
    .claim = "each new node recovers its share, and all replicas are equal",
    .clients = 5,
    .replication = 3,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 50000,
    .tombstone_age_us = 2 * SECOND,
    .shape = shape_nodes,
    .setup = setup_nodes,
    .work = work,
    .check = check,
};
