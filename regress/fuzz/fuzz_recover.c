/* What a recovery reads. The input is first a series of replies of an offering
 * node, and then a list of changes to the records of two valid survivors:
 *
 *   reply:  kind 1 | size 1 | more 1 | bytes
 *   change: record 1 | flags 1 | offset 1 | bytes, which are XORed onto it
 *
 * Bytes have a varint length. */
#include "cluster/ddl.h"
#include "cluster/row.h"
#include "expr/table.h"
#include "storage/recover/saved_catalog.h"
#include "storage/recover/state.h"
#include "storage/rows/books.h"
#include "storage/runtime/identity.h"
#include "storage/t/rig.h"

#define RECORDS_MAX 64u
#define TABLE       CL_ID_FIRST

enum { IN_KEY = 1, TRUNCATES = 2 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct record {
	uint32_t survivor;
	enum kv_file file;
	struct buf key, value;
};

static struct {
	struct rig rig;
	struct st_conf conf;
	struct str input;
	struct cur replies;
	struct record records[RECORDS_MAX];
	uint32_t n;
} fuzz;

static const struct st_gid shard = {CL_PLACEMENT_DEFAULT, 0, 1};
static const struct raft_term term = {1, 1, 1};

/* ---- an offering node ---- */

static struct err *
answer(struct st_node *n, struct arena *a, struct str addr,
    enum cl_msg_kind kind, const void *msg, uint64_t deadline_us,
    struct st_reply_msg *out)
{
	struct cl_survivor_page *p = NEW(a, struct cl_survivor_page);

	(void)n;
	(void)addr;
	(void)kind;
	(void)msg;
	(void)deadline_us;
	*out = (struct st_reply_msg){.kind = cur_u8(&fuzz.replies), .msg = p};
	p->size = cur_u8(&fuzz.replies);
	p->more = cur_u8(&fuzz.replies);
	p->bytes = cur_lenstr(&fuzz.replies);
	return NULL;
}

static void
read_replies(struct rig *rig)
{
	struct st_survivor s = {.client = st_node_new(rig->world, &fuzz.conf),
	    .name = "node:1",
	    .call = answer};
	struct str last = STR_NONE;
	struct st_rc_reader in;
	struct err *e;

	fuzz.replies = cur_of(fuzz.input);
	e = st_rc_reader_open(&in, &s, rig->arena, KV_META, STR("G"), STR("H"));
	for (; !e && in.key.len; e = st_rc_reader_next(&in)) {
		ASSERT(in.key.p[0] == 'G' && str_cmp(in.key, last) > 0);
		last = arena_str(rig->arena, in.key);
	}
}

/* ---- valid survivors ---- */

static struct record *
add(uint32_t survivor, enum kv_file file, struct str key, struct str value)
{
	struct record *r = &fuzz.records[fuzz.n++];

	ASSERT(fuzz.n <= RECORDS_MAX);
	*r = (struct record){.survivor = survivor, .file = file};
	buf_init(&r->key, fuzz.rig.arena);
	buf_init(&r->value, fuzz.rig.arena);
	buf_str(&r->key, key);
	buf_str(&r->value, value);
	return r;
}

static struct record *
add_empty(uint32_t survivor, enum kv_file file)
{
	return add(survivor, file, STR_NONE, STR_NONE);
}

static void
add_group(uint32_t survivor, struct st_gid gid, uint64_t applied)
{
	struct record *r = add_empty(survivor, KV_META);

	st_key_group(&r->key, gid);
	st_group_record_put(
	    &r->value, &(struct st_group_record){term, applied, applied, 0, 1});
}

/* Survivor 0 has saved the catalog, and survivor 1 has an older replica. */
static void
add_object(const struct cl_object *o)
{
	struct record *r = add(0, KV_META, ST_SAVED_HEAD, STR_NONE);

	buf_u8(&r->key, (uint8_t)o->kind);
	buf_be32(&r->key, o->id);
	cl_object_row(&r->value, o);
	r = add(1, KV_ROWS, STR_NONE, buf_view(&r->value));
	cl_object_key(&r->key, o->kind, o->id);
}

static void
add_catalog(struct arena *a)
{
	const struct cl_bootstrap how = {.slots = 16,
	    .replication = 3,
	    .level = CL_LEVEL_9,
	    .incarnation = 1,
	    .alias = STR("a"),
	    .addr = STR("a:1")};
	const struct cl_column column = {
	    .id = 1, .name = STR("k"), .type = EX_TEXT, .typmod = -1};
	struct cl_object o = {.kind = CL_TABLE, .id = TABLE};
	const struct cl_slot_map voters = {
	    .epoch = 1, .n = 3, .members = {1, 2, 3}};
	struct cl_propose p;

	st_saved_head_put(&add(0, KV_META, ST_SAVED_HEAD, STR_NONE)->value, 2);
	add_group(1, (struct st_gid){CL_PLACEMENT_CATALOG, 0, 1}, 1);
	o.u.table = (struct cl_table){.id = TABLE,
	    .database = CL_DB_POSTGRES,
	    .schema = CL_SCHEMA_PUBLIC,
	    .owner = CL_ROLE_POSTGRES,
	    .name = STR("t"),
	    .version = 1,
	    .placement = CL_PLACEMENT_DEFAULT,
	    .n_columns = 1,
	    .columns = &column,
	    .n_pkey = 1,
	    .pkey = &column.id,
	    .next_column = 2};
	add_object(&o);
	cl_catalog_bootstrap(a, &how, &p);
	for (uint32_t i = 0; i < p.n_writes; i++) {
		if (cl_object_row_read(
			a, p.writes[i].key, p.writes[i].value, &o))
			continue;
		if (o.kind == CL_PLACEMENT) {
			o.u.placement.n_slots = 1;
			o.u.placement.slots = &voters;
		}
		add_object(&o);
	}
}

/* A row, and a transaction whose Prepare only survivor 1 has applied. */
static void
add_shard(uint32_t survivor)
{
	static const enum st_entry_kind kinds[] = {ST_ENTRY_PROPOSAL,
	    ST_ENTRY_PREPARE, ST_ENTRY_DECIDE, ST_ENTRY_RESOLVE};
	struct record *r = add_empty(survivor, KV_ROWS);
	struct cl_write w = {.kind = CL_WRITE_PUT};
	struct st_entry e = {.ballot = term,
	    .op.outcome = CL_APPLIED,
	    .writes = &w,
	    .n_writes = 1,
	    .txn = {shard, 1, 1},
	    .outcome = CL_COMMIT,
	    .decides = shard,
	    .parallel = true,
	    .participants = &shard,
	    .n_participants = 1};

	cl_key_prefix(&r->key, TABLE, 0);
	buf_u8(&r->key, 'k');
	cl_row_begin(&r->value, 0);
	w.key = buf_view(&r->key);
	w.value = buf_view(&r->value);
	add_group(survivor, shard, 1 + survivor);
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		e.kind = kinds[i];
		e.index = e.stamp = i + 1;
		r = add_empty(survivor, KV_LOG);
		st_key_log(&r->key, shard, e.index);
		st_entry_encode(&r->value, &e);
		if (survivor && e.kind == ST_ENTRY_PREPARE)
			st_key_part(&add(survivor, KV_META, STR_NONE,
					buf_view(&r->value))
					 ->key,
			    shard, &e.txn, 0);
	}
	r = add_empty(survivor, KV_META);
	st_key_members(&r->key, shard);
	st_members_put(&r->value, &(struct st_members){3, {1, 2, 3}});
	r = add_empty(survivor, KV_META);
	st_key_count(&r->key, TABLE, 0);
	st_count_put(&r->value, &(struct st_count){.rows = 1});
}

/* ---- the recovery ---- */

static void
change(struct cur *c)
{
	struct record *r = &fuzz.records[cur_u8(c) % fuzz.n];
	uint8_t flags = cur_u8(c);
	struct buf *b = flags & IN_KEY ? &r->key : &r->value;
	size_t at = cur_u8(c) % (b->len + 1);
	struct str mask = cur_lenstr(c);

	if (flags & TRUNCATES)
		b->len = at;
	for (size_t i = 0; i < mask.len; i++, at++) {
		if (at == b->len)
			buf_u8(b, 0);
		b->p[at] ^= (uint8_t)mask.p[i];
	}
}

static void
fill_job(struct kv *kv, void *arg)
{
	for (const struct record *r = fuzz.records; r < fuzz.records + fuzz.n;
	     r++)
		if (r->survivor == *(uint32_t *)arg && r->key.len)
			kv_put(kv, r->file, buf_view(&r->key),
			    buf_view(&r->value));
}

static struct err *
open_engine(struct world *w, struct arena *a, const struct engine_config *conf,
    struct engine **out)
{
	uint32_t survivor = conf->dir[0] == '1';

	TRY(engine_mem_open(w, a, engine_mem_disk_new(a), NULL, out));
	ASSERT(engine_run(*out, ST_LANE_META, ENGINE_WRITE, fill_job,
		   &survivor) == ENGINE_OK);
	return NULL;
}

/* Returns the number of merged rows. */
static uint32_t
merge(struct st_recovery *r)
{
	struct str last = STR_NONE, key, value;
	struct buf report;
	uint32_t n = 0;

	buf_init(&report, r->arena);
	(void)st_recovery_report(r, &report);
	for (; !st_rc_merge_next(r->merge, &key, &value) && key.len; n++) {
		ASSERT(cl_key_cmp(key, last) > 0);
		last = arena_str(r->arena, key);
	}
	return n;
}

static void
recover(struct rig *rig)
{
	struct st_recovery *r;
	uint32_t rows = 0;

	fuzz.n = 0;
	for (uint32_t i = 0; i < 2; i++) {
		st_identity_put(&add(i, KV_META, STR("I"), STR_NONE)->value,
		    &(struct st_identity){.member = 2 + i});
		add_shard(i);
	}
	(void)add(0, KV_META, ST_KEY_SUCCESSOR, STR("an older attempt"));
	add_catalog(rig->arena);
	for (struct cur c = cur_of(fuzz.input); cur_ok(&c) && c.left;)
		change(&c);
	if (!st_recovery_open(
		st_node_new(rig->world, &fuzz.conf), rig->arena, "0,1", &r))
		rows = merge(r);
	/* One byte changes nothing. */
	ASSERT(fuzz.input.len > 1 ||
	       (rows == 1 && r->committed == 1 &&
		   st_rc_authority(r, (struct st_rc_shard){.table = TABLE})));
	st_recovery_close(r);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct world_ops ops;

	fuzz.input = str_of(data, size);
	st_conf_defaults(&fuzz.conf);
	rig_start(&fuzz.rig, RIG_MEM);
	ops = *fuzz.rig.world->ops;
	ops.engine_open = open_engine;
	fuzz.rig.world->ops = &ops;
	rig_run(&fuzz.rig, read_replies);
	rig_run(&fuzz.rig, recover);
	rig_stop(&fuzz.rig);
	return 0;
}
