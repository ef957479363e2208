/* The records of uncommitted schema changes, and the views that they give. */
#include <stdlib.h>

#include "cluster/key_name.h"
#include "cluster/pending.h"
#include "cluster/stored_task.h"
#include "cluster/t/vec.h"

#define RECORD  "01 0102030405060708090a0b0c0d0e0f10 05 "
#define PENDING RECORD "01"
#define HOLD    "01 09 08 05 0162 0161 01 03373a74 02 07 0a"

static void
records_have_their_vectors(void)
{
	static const struct str name = STR("7:t");
	static const uint32_t uses[] = {7, 10};
	const struct cl_pending p = {9,
	    {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}, 5, true,
	    false, false, CL_PENDING_OPEN, STR_NONE};
	const struct cl_hold h = {.id = 20,
	    .txn = 9,
	    .kind = CL_TABLE,
	    .created = true,
	    .exposed = true,
	    .before = STR("b"),
	    .after = STR("a"),
	    .n_names = 1,
	    .n_uses = 2,
	    .names = &name,
	    .uses = uses};
	struct arena *a = vec_arena();
	struct cl_object o = cl_pending_object(a, &p);
	struct cl_pending p2;
	struct cl_hold h2;

	CHECK(str_eq(o.u.record.body, vec_unhex(PENDING)));
	CHECK(cl_pending_read(&o, &p2));
	CHECK(str_eq(cl_pending_object(a, &p2).u.record.body, o.u.record.body));
	p2.committing = false;
	p2.concurrent = true;
	o = cl_pending_object(a, &p2);
	CHECK(o.u.record.body.p[o.u.record.body.len - 1] == 0x02);
	CHECK(cl_pending_read(&o, &p2) && p2.concurrent && !p2.committing);
	p2.reserved = true;
	p2.decision = CL_PUBLISHED;
	o = cl_pending_object(a, &p2);
	CHECK(o.u.record.body.p[o.u.record.body.len - 1] == 0x0e);
	o.u.record.body = vec_unhex(RECORD "10");
	CHECK(cl_pending_read(&o, &p2) && p2.decision == CL_UNDONE);
	o.u.record.body = vec_unhex(RECORD "21 01 65");
	CHECK(cl_pending_read(&o, &p2) && p2.committing && !p2.decision);
	CHECK(str_eq(p2.events, STR("e")));
	CHECK(str_eq(cl_pending_object(a, &p2).u.record.body, o.u.record.body));
	o.u.record.body = vec_unhex(RECORD "18");
	CHECK(!cl_pending_read(&o, &p2));
	o = cl_hold_object(a, &h);
	CHECK(str_eq(o.u.record.body, vec_unhex(HOLD)));
	CHECK(cl_hold_read(a, &o, &h2));
	CHECK(str_eq(cl_hold_object(a, &h2).u.record.body, o.u.record.body));
	h2.created = h2.exposed = false;
	h2.passive = true;
	o = cl_hold_object(a, &h2);
	CHECK(o.u.record.body.p[3] == 0x10);
	CHECK(cl_hold_read(a, &o, &h2) && h2.passive);
	h2.minor = true;
	o = cl_hold_object(a, &h2);
	CHECK(o.u.record.body.p[3] == 0x30);
	CHECK(cl_hold_read(a, &o, &h2) && h2.minor);
	h2.lockable = true;
	o = cl_hold_object(a, &h2);
	CHECK(o.u.record.body.p[3] == 0x70);
	CHECK(cl_hold_read(a, &o, &h2) && h2.lockable);
	h2.minor = h2.lockable = false;
	h2.keeps_keys = true;
	o = cl_hold_object(a, &h2);
	CHECK(o.u.record.body.p[3] == (char)0x90 && o.u.record.body.p[4] == 1);
	CHECK(cl_hold_read(a, &o, &h2) && h2.keeps_keys);
	h2.awaits_parent = true;
	o = cl_hold_object(a, &h2);
	CHECK(o.u.record.body.p[3] == (char)0x90 && o.u.record.body.p[4] == 3);
	CHECK(cl_hold_read(a, &o, &h2) && h2.awaits_parent);
	h2.local = true;
	o = cl_hold_object(a, &h2);
	CHECK(o.u.record.body.p[3] == (char)0x90 && o.u.record.body.p[4] == 7);
	CHECK(cl_hold_read(a, &o, &h2) && h2.local);
}

static void
check_hold(struct str bytes)
{
	const struct cl_object o = {.kind = CL_HOLD, .u.record.body = bytes};
	struct arena *a = arena_new(NULL, "hold");
	struct cl_hold h;

	if (cl_hold_read(a, &o, &h))
		CHECK(str_eq(cl_hold_object(a, &h).u.record.body, bytes));
	arena_free(a);
}

static void
a_damaged_hold_is_refused_or_encodes_the_same(void)
{
	(void)vec_arena();
	vec_hostile(vec_unhex(HOLD), check_hold);
}

static struct cl_object
table(uint32_t id, const char *name, uint32_t version)
{
	static const struct cl_column column = {.id = 1, .type = 23};
	static const uint32_t key = 1;

	return (struct cl_object){.kind = CL_TABLE,
	    .id = id,
	    .u.table = {.id = id,
		.schema = 7,
		.name = str_c(name),
		.version = version,
		.n_columns = 1,
		.columns = &column,
		.n_pkey = 1,
		.pkey = &key,
		.next_column = 2}};
}

static struct str
image(struct arena *a, struct cl_object o)
{
	struct buf b;

	buf_init(&b, a);
	cl_object_encode(&b, &o);
	return buf_view(&b);
}

static uint32_t
named(const struct cl_catalog *c, const char *name)
{
	const struct cl_object *o = cl_find_relation(c, 7, str_c(name));

	return o ? o->id : 0;
}

/* Transaction 9 has renamed table t to u, and created another t. */
static void
only_its_transaction_sees_a_change(void)
{
	struct arena *a = vec_arena();
	const struct cl_hold renamed = {20, 9, CL_TABLE,
	    .before = image(a, table(20, "t", 1)),
	    .after = image(a, table(20, "u", 1))};
	const struct cl_hold created = {
	    24, 9, CL_TABLE, true, .after = image(a, table(24, "t", 1))};
	struct cl_object all[] = {table(20, "t", 2), table(24, "t", 1),
	    cl_hold_object(a, &renamed), cl_hold_object(a, &created)};
	const struct cl_object *list[] = {all, all + 1, all + 2, all + 3};
	struct cl_catalog *none = cl_catalog_new(), *stored, *own, *other;

	all[1].unnamed = true;
	stored = cl_catalog_apply(none, 1, list, 4);
	own = cl_pending_view(stored, 9);
	other = cl_pending_view(stored, 0);
	CHECK(named(own, "t") == 24 && named(own, "u") == 20);
	CHECK(named(other, "t") == 20 && !named(other, "u"));
	CHECK(!cl_catalog_table(other, 24));
	/* Nodes accept only the version that the transaction sees. */
	CHECK(cl_catalog_table(own, 20)->version == 2);
	CHECK(cl_catalog_table(other, 20)->version == 1);
	cl_catalog_unref(other);
	cl_catalog_unref(own);
	cl_catalog_unref(stored);
	cl_catalog_unref(none);
}

static void
read_key_name(struct str bytes)
{
	const struct cl_hold h = {
	    .kind = CL_INDEX, .created = true, .passive = true, .after = bytes};
	struct cl_key_name k;

	if (cl_key_name_read(&h, &k))
		CHECK(k.name.len && k.name.len < bytes.len);
}

static bool
key_is_named(struct cl_catalog *view, const char *name)
{
	bool equal = str_eq(cl_catalog_table(view, 20)->pkey_name, str_c(name));

	cl_catalog_unref(view);
	return equal;
}

static void
a_name_hold_shows_in_its_view_and_once_published(void)
{
	struct arena *a = vec_arena();
	const struct str claim = cl_key_name_claim(a, 20);
	struct cl_hold h = {.id = 24, .txn = 9, .n_names = 1, .names = &claim};
	struct cl_pending record = {.id = 9};
	struct cl_object all[] = {
	    table(20, "t", 1), cl_pending_object(a, &record), {0}};
	const struct cl_object *list[] = {all, all + 1, all + 2};
	struct cl_catalog *none = cl_catalog_new(), *open, *published;
	struct cl_derived other;
	struct buf b;

	cl_key_name_put(a, &h, &(struct cl_key_name){20, STR("k")});
	all[0].u.table.pkey_name = STR("t_pkey");
	all[2] = cl_hold_object(a, &h);
	buf_init(&b, a);
	buf_str(&b, all[2].u.record.body);
	GOLDEN(&b, "01 09 09 11 00 04 0114016b 01 066b65793a3230 00");
	vec_hostile(h.after, read_key_name);

	open = cl_catalog_apply(none, 1, list, 3);
	other = (struct cl_derived){cl_pending_view(open, 0), open, 0};
	CHECK(key_is_named(cl_pending_view(open, 9), "k"));
	CHECK(key_is_named(cl_pending_view_from(&other, open, 9), "k"));
	record.decision = CL_PUBLISHED;
	all[1] = cl_pending_object(a, &record);
	all[1].version = 2;
	published = cl_catalog_apply(open, 2, list + 1, 1);
	CHECK(key_is_named(cl_pending_view_from(&other, published, 0), "k"));
	CHECK(key_is_named(other.view, "t_pkey"));
	cl_catalog_unref(published);
	cl_catalog_unref(open);
	cl_catalog_unref(none);
}

/* Any change of one of four tables or holds, or the publication of a record. */
static struct cl_object
random_change(struct arena *a, unsigned *seed, uint32_t version)
{
	uint32_t id = 20 + (uint32_t)rand_r(seed) % 4,
		 bits = (uint32_t)rand_r(seed) % 256;
	struct cl_hold h = {id, 8 + (bits & 1), CL_TABLE, .created = bits & 2,
	    .dropped = bits & 4, .passive = bits & 8};
	struct cl_object o = table(id, "stored", version);

	if (!h.created)
		h.before = image(a, table(id, "before", version));
	if (!h.dropped)
		h.after = image(a, table(id, "after", version));
	if (bits & 16)
		o = cl_hold_object(a, &h);
	o.deleted = bits < 64;
	if (version % 200 == 0)
		o = cl_pending_object(
		    a, &(struct cl_pending){
			   .id = 7 + version / 200, .decision = CL_PUBLISHED});
	o.stamp = o.version = version;
	return o;
}

static void
an_advanced_view_equals_a_new_one(void)
{
	struct arena *a = vec_arena();
	struct cl_catalog *c = cl_catalog_new(), *fresh;
	struct cl_derived last = {0};
	unsigned seed = 1;

	cl_catalog_keep(c, a);
	for (uint32_t version = 1; version < 500; version++) {
		const struct cl_object o = random_change(a, &seed, version),
				       *list = &o;
		uint32_t txn = 7 + version / 7 % 3;

		c = cl_catalog_apply(c, version, &list, 1);
		cl_catalog_keep(c, a);
		if (rand_r(&seed) % 2)
			continue;
		last = (struct cl_derived){
		    cl_pending_view_from(&last, c, txn), c, txn};
		cl_catalog_keep(last.view, a);
		fresh = cl_pending_view(c, txn);
		for (uint32_t id = 20; id < 24; id++) {
			const struct cl_object *x =
						   cl_find(fresh, CL_TABLE, id),
					       *y = cl_find(
						   last.view, CL_TABLE, id);

			CHECK(x && y ? x->stamp == y->stamp &&
					   str_eq(image(a, *x), image(a, *y))
				     : x == y);
		}
		cl_catalog_unref(fresh);
	}
}

static void
a_long_lived_view_shares_the_stored_objects(void)
{
	struct arena *a = vec_arena();
	struct cl_catalog *c = cl_catalog_new();
	struct cl_derived last = {0};
	uint32_t copies = 0;

	cl_catalog_keep(c, a);
	for (uint32_t id = 20; id < 1000; id++) {
		struct cl_object o = table(id, "t", 1);

		o.version = id;
		c = cl_catalog_apply(c, id, &(const struct cl_object *){&o}, 1);
		cl_catalog_keep(c, a);
		last = (struct cl_derived){
		    cl_pending_view_from(&last, c, 0), c, 0};
		cl_catalog_keep(last.view, a);
	}
	for (uint32_t id = 20; id < 1000; id++)
		copies += cl_find(last.view, CL_TABLE, id) !=
			  cl_find(c, CL_TABLE, id);
	CHECK(copies < 100);
}

static void
read_task(struct str bytes)
{
	const struct cl_object o = {
	    .kind = CL_TASK, .id = 1, .u.record = {1, bytes}};
	struct cl_stored_task t;

	CHECK(!cl_stored_task_read(&o, &t) || t.term);
}

static void
a_stored_task_keeps_its_format(void)
{
	struct cl_stored_task t = {1, {1}, 2, 3, 4, 5, 6, 7, 8, 9, 10, STR("d"),
				  STR("q"), STR("s")},
			      back;
	struct arena *a = vec_arena();
	struct cl_object o = cl_stored_task_object(a, &t);
	struct buf b;

	MUST(cl_stored_task_read(&o, &back));
	buf_init(&b, a);
	buf_str(&b, cl_stored_task_object(a, &back).u.record.body);
	GOLDEN(&b, "01 01000000000000000000000000000000 0200000000000000 "
		   "0300000000000000 04 05 06 07 08 09 0a 0164 0171 0173");
	vec_hostile(buf_view(&b), read_task);
}

CU_MAIN("pending",
    {"a_stored_task_keeps_its_format", a_stored_task_keeps_its_format},
    {"an_advanced_view_equals_a_new_one", an_advanced_view_equals_a_new_one},
    {"a_long_lived_view_shares_the_stored_objects",
	a_long_lived_view_shares_the_stored_objects},
    {"a_name_hold_shows_in_its_view_and_once_published",
	a_name_hold_shows_in_its_view_and_once_published},
    {"records_have_their_vectors", records_have_their_vectors},
    {"a_damaged_hold_is_refused_or_encodes_the_same",
	a_damaged_hold_is_refused_or_encodes_the_same},
    {"only_its_transaction_sees_a_change", only_its_transaction_sees_a_change})
