#include "gateway/txn/temp.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/definition.h"
#include "cluster/id_census.h"
#include "cluster/oid.h"
#include "cluster/system_column.h"
#include "gateway/txn/overlay.h"
#include "gateway/txn/temp_fields.h"
#include "gateway/txn/temp_nested.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/convert.h"

/* What a row and a table take in the overlay besides keys and values. */
#define ROW_WEIGHT   256u
#define TABLE_WEIGHT 4096u
/* Below this weight of writes, the overlay is not compacted. */
#define COMPACT_MIN (1u << 20)
#define ALL_IDS     ((struct cl_id_range){CL_SCHEMA_TEMP + 1, CL_ID_TEMP_END})

/* The state of a sequence before the change that made `states[state]`. */
struct saved_value {
	uint32_t state, id;
	struct gw_temp_value value;
};

struct gw_temp {
	struct gw_worker *worker;
	struct arena *arena;
	struct cl_catalog *empty; /* NULL until the schema is first created */
	/* The definitions after each change; the first `committed.states` (one
	 * at most) are from before the transaction. */
	struct cl_catalog **states;
	uint32_t n_states, states_cap;
	struct gw_temp_mark committed;
	uint64_t version;
	struct cl_id_range free_ids;
	uint32_t ids_due; /* they are renewed when only so many are left */
	/* FORMER_LEVEL: the tables were in use at EX_FORMER_VALUES. */
	enum { NO_LEVEL, FORMER_LEVEL, PRESENT_LEVEL } values_of;
	bool unreported; /* the client has not been told of their conversion */
	/* The cached result of gw_temp_catalog, and what it was made of. */
	struct cl_catalog *merged, *merged_from;
	struct map
	    *oids; /* of shared relations in use, by id, if they differ */
	struct gw_overlay *rows;
	uint64_t row_number;
	size_t written; /* weight of all writes in `rows` */
	size_t kept;    /* that weight after the last compaction */
	bool dropped;   /* rows may have lost their table */
	struct arena *values_arena;
	struct map *values;        /* sequence id -> struct gw_temp_value */
	struct saved_value *saved; /* in this transaction, oldest first */
	uint32_t n_saved, saved_cap;
	struct gw_temp_fields fields;
	uint64_t
	    fields_version; /* of the catalog that the rows have followed */
	/* The versions of the catalog and of the definitions whose fields were
	 * noted last. The second is 0 after a rollback of such notes. */
	uint64_t noted_catalog, noted_definitions;
};

static void
set_free_ids(struct gw_temp *t, struct cl_id_range ids)
{
	t->free_ids = ids;
	t->ids_due = (ids.end - ids.first) / 2;
}

struct gw_temp *
gw_temp_new(struct gw_worker *w, struct arena *a)
{
	struct arena *own = arena_new(a, "temporary tables");
	struct gw_temp *t = NEW(own, struct gw_temp);

	t->worker = w;
	t->arena = own;
	set_free_ids(t, ALL_IDS);
	return t;
}

/* ---- definitions ---- */

static const struct cl_catalog *
definitions(const struct gw_temp *t)
{
	return t->n_states ? t->states[t->n_states - 1] : t->empty;
}

bool
gw_temp_in_use(const struct gw_temp *t)
{
	return t && t->n_states > 0;
}

static void
forget_merged(struct gw_temp *t)
{
	cl_catalog_unref(t->merged);
	cl_catalog_unref(t->merged_from);
	t->merged = t->merged_from = NULL;
}

static void
cut_states(struct gw_temp *t, uint32_t n)
{
	if (t->n_states <= n)
		return;
	while (t->n_states > n)
		cl_catalog_unref(t->states[--t->n_states]);
	forget_merged(t);
	t->version++;
	t->dropped = true;
}

static void
release_ev(void *arg)
{
	struct gw_temp *t = arg;

	cut_states(t, 0);
	cl_catalog_unref(t->empty);
}

static const struct cl_object **
all_objects(struct arena *a, const struct cl_catalog *c, size_t *n)
{
	const struct cl_object **all =
	    NEW_N(a, const struct cl_object *, cl_catalog_count(c) + 1);

	*n = 0;
	for (enum cl_kind kind = CL_SCHEMA; kind <= CL_KIND_MAX; kind++) {
		size_t at = 0;

		while ((all[*n] = cl_each(c, kind, &at)))
			++*n;
	}
	return all;
}

struct following {
	struct gw_temp *temp;
	const struct cl_catalog *shared;
	bool outdated, rewrites;
};

/* Another session's TRUNCATE or rewrite gives a relation a new id, and cannot
 * tell this session's objects. So they follow its OID. */
static void
follow_need_ev(void *arg, const struct cl_need *need)
{
	struct following *f = arg;
	struct map *oids = f->temp->oids;
	const struct cl_object *o;
	const uint32_t *oid;

	if (!cl_kinds[need->kind].is_relation || need->flags & CL_NEED_OID ||
	    cl_id_is_temp(*need->number))
		return;
	oid = map_get(oids, MAP_KEY(need->number));
	o = cl_find(f->shared, need->kind, *need->number);
	if (o && !oid && cl_object_oid(o) != o->id)
		map_put(oids, MAP_KEY(need->number),
		    arena_dup(f->temp->arena, &(uint32_t){cl_object_oid(o)},
			sizeof *oid));
	if (o)
		return;
	o = cl_relation_by_oid(f->shared, oid ? *oid : *need->number);
	if (!o || o->kind != need->kind)
		return;
	f->outdated = true;
	if (f->rewrites)
		*(uint32_t *)(uintptr_t)need->number = o->id;
}

static struct cl_catalog *
merge(struct gw_temp *t, struct arena *a, const struct cl_catalog *state,
    struct cl_catalog *shared)
{
	size_t n;
	const struct cl_object **all = all_objects(a, state, &n);

	for (size_t i = 0; i < n; i++) {
		struct following f = {.temp = t, .shared = shared};

		cl_each_need(all[i], follow_need_ev, &f);
		if (!f.outdated)
			continue;
		f.rewrites = true;
		all[i] = cl_object_copy(a, all[i]);
		cl_each_need(all[i], follow_need_ev, &f);
	}
	return cl_catalog_apply(shared, cl_catalog_version(shared), all, n);
}

/* A raise of the level sees no temporary table, so the session converts its
 * own. A running statement may still refer to the former states. */
static void
convert_states(struct gw_temp *t, struct arena *a, struct cl_catalog *shared)
{
	for (uint32_t i = 0; i < t->n_states; i++) {
		struct cl_catalog *all = merge(t, a, t->states[i], shared);

		cl_catalog_keep(all, a);
		cl_catalog_keep(t->states[i], t->arena);
		t->states[i] = ex_convert_temporary(a, t->states[i], all);
	}
	t->unreported = true;
}

struct cl_catalog *
gw_temp_catalog(struct gw_temp *t, struct cl_catalog *shared)
{
	struct arena *scratch;

	if (!gw_temp_in_use(t))
		return shared;
	if (t->merged_from == shared)
		return t->merged;
	forget_merged(t);
	scratch = arena_new(t->arena, "merging");
	if (ex_converted_level(shared) > EX_FORMER_VALUES) {
		if (t->values_of == FORMER_LEVEL)
			convert_states(t, scratch, shared);
		t->values_of = PRESENT_LEVEL;
	} else if (t->values_of == NO_LEVEL) {
		t->values_of = FORMER_LEVEL;
	}
	t->merged = merge(t, scratch, definitions(t), shared);
	t->merged_from = cl_catalog_ref(shared);
	arena_free(scratch);
	return t->merged;
}

const struct cl_table *
gw_temp_each_unreported(struct gw_temp *t, size_t *at)
{
	const struct cl_object *o;

	while (t->unreported && (o = cl_each(definitions(t), CL_TABLE, at)))
		if (o->u.table.outdated)
			return &o->u.table;
	t->unreported = false;
	return NULL;
}

struct cl_catalog *
gw_temp_newest(const struct gw_stmt *s)
{
	return gw_temp_catalog(s->temp, gw_view_now(s->view, s->worker));
}

uint64_t
gw_temp_version(const struct gw_temp *t)
{
	return t->version;
}

struct gw_temp_fields *
gw_temp_fields(struct gw_temp *t)
{
	return &t->fields;
}

struct cl_id_range *
gw_temp_ids(struct gw_temp *t)
{
	return &t->free_ids;
}

static void
push_state(struct gw_temp *t, struct cl_catalog *state)
{
	t->states = arena_more(t->arena, t->states, t->n_states, &t->states_cap,
	    sizeof(struct cl_catalog *));
	t->states[t->n_states++] = state;
	forget_merged(t);
	t->version++;
}

void
gw_temp_save_value(struct gw_temp *t, const struct cl_sequence *q)
{
	t->saved = arena_more(
	    t->arena, t->saved, t->n_saved, &t->saved_cap, sizeof *t->saved);
	t->saved[t->n_saved++] =
	    (struct saved_value){t->n_states, q->id, *gw_temp_value(t, q)};
	push_state(t, cl_catalog_ref(t->states[t->n_states - 1]));
}

void
gw_temp_apply(
    struct gw_temp *t, const struct cl_object *const *objects, size_t n)
{
	if (!n)
		return;
	for (size_t i = 0; i < n; i++) {
		ASSERT(cl_id_is_temp(objects[i]->id));
		t->dropped |= objects[i]->deleted;
	}
	push_state(t, cl_catalog_apply(definitions(t), 0, objects, n));
}

static struct gw_overlay *
overlay_new(const struct gw_temp *t)
{
	return gw_overlay_new(t->arena, &t->worker->conf->spill);
}

void
gw_temp_open_schema(struct gw_temp *t, uint32_t database)
{
	const struct cl_object schema = {.kind = CL_SCHEMA,
	    .id = CL_SCHEMA_TEMP,
	    .u.schema = {CL_SCHEMA_TEMP, database, .name = STR("pg_temp")}};
	const struct cl_object *list = &schema, *old;

	if (!t->empty) {
		t->empty = cl_catalog_new();
		t->oids = map_new(t->arena);
		t->rows = overlay_new(t);
		t->values_arena = arena_new(t->arena, "sequence values");
		t->values = map_new(t->values_arena);
		arena_cleanup(t->arena, release_ev, t);
	}
	old = cl_find(definitions(t), CL_SCHEMA, CL_SCHEMA_TEMP);
	if (!old || old->u.schema.database != database)
		gw_temp_apply(t, &list, 1);
}

void
gw_temp_discard(struct gw_temp *t)
{
	const struct cl_object *schema;

	if (!gw_temp_in_use(t))
		return;
	schema = cl_find(definitions(t), CL_SCHEMA, CL_SCHEMA_TEMP);
	push_state(t, cl_catalog_apply(t->empty, 0, &schema, 1));
	t->dropped = true;
}

const struct cl_table *
gw_temp_each_on_commit(
    const struct gw_temp *t, enum cl_on_commit action, size_t *at)
{
	const struct cl_object *o;

	while (t->n_states && (o = cl_each(definitions(t), CL_TABLE, at)))
		if (o->u.table.on_commit == action)
			return &o->u.table;
	return NULL;
}

/* ---- rows ---- */

struct gw_overlay *
gw_temp_rows(struct gw_temp *t)
{
	return t->rows;
}

struct gw_temp_cursor
gw_temp_cursor(struct gw_temp *t, uint32_t table)
{
	return (struct gw_temp_cursor){
	    gw_overlay_now(t->rows), table, STR_NONE};
}

bool
gw_temp_next(struct gw_temp_cursor *c, struct gw_temp_row *row)
{
	const struct gw_row_change *next =
	    gw_overlay_from(c->view, c->table, c->last, true);

	if (!next)
		return false;
	c->last = next->key;
	*row = (struct gw_temp_row){next->key, next->value};
	return true;
}

bool
gw_temp_has(const struct gw_temp *t, uint32_t table, struct str key)
{
	return gw_overlay_get(t->rows, table, key) != NULL;
}

uint64_t
gw_temp_row_number(struct gw_temp *t)
{
	return ++t->row_number;
}

/* The overlay needs only a table's id to order its rows. */
static const struct gw_overlay_table *
overlay_table(struct gw_temp *t, uint32_t id)
{
	const struct gw_overlay_table *known = gw_overlay_table(t->rows, id);
	struct cl_table *table;

	if (known)
		return known;
	table = NEW(gw_overlay_arena(t->rows), struct cl_table);
	table->id = id;
	t->written += TABLE_WEIGHT;
	return gw_overlay_add_table(t->rows, table, t->empty);
}

struct err *
gw_temp_put(struct gw_temp *t, uint32_t table, struct str key, struct str value)
{
	return gw_temp_put_at(t, table, key, value, 0);
}

struct err *
gw_temp_put_at(struct gw_temp *t, uint32_t table, struct str key,
    struct str value, uint16_t depth)
{
	const struct gw_row_change c = {.table = overlay_table(t, table),
	    .key = key,
	    .cond = GW_IF_ABSENT,
	    .value = value,
	    .depth = depth,
	    .idle = !value.len};

	t->written += key.len + value.len + ROW_WEIGHT;
	return gw_overlay_put(t->rows, &c);
}

/* The first row with another xmin is from an earlier transaction. */
void
gw_temp_replace_xmin(struct gw_temp *t, uint64_t from, uint64_t to)
{
	const struct gw_row_change *c =
	    t->rows ? gw_overlay_newest(t->rows) : NULL;
	struct arena *a = arena_new(t->arena, "row");

	for (; c; c = c->older) {
		struct str data =
		    str_of(c->value.p, cl_row_data_bytes(c->value));

		if (data.len == c->value.len)
			continue;
		if (cl_row_xmin(c->value) != from)
			break;
		gw_overlay_overwrite(c, cl_row_with_revision(a, data, to,
					    cl_row_revision(c->value)));
		gw_overlay_paged_in(t->rows, c->value.len);
		arena_reset(a);
	}
	arena_free(a);
}

/* The next table, or index with entries, after *id. */
static bool
next_row_owner(const struct gw_temp *t, uint32_t *id)
{
	uint32_t placement;

	return cl_catalog_rows_next(definitions(t), id, &placement);
}

/* Whether dropped tables hold a quarter or more of the overlay's keys. */
static bool
many_rows_dropped(struct gw_temp *t)
{
	struct gw_overlay_view rows = gw_overlay_now(t->rows);
	size_t live = 0, all = gw_overlay_size(rows);

	for (uint32_t id = CL_ID_TEMP; next_row_owner(t, &id);)
		live += gw_overlay_count(rows, id, STR_NONE, STR_NONE);
	return live < all && (all - live) * 4 >= all;
}

struct copying {
	struct gw_temp *temp;
	bool failed;
};

static void
copy_row_ev(void *arg, const struct gw_row_change *c)
{
	struct copying *x = arg;

	if (!x->failed &&
	    gw_temp_put(x->temp, c->table->t->id, c->key, c->value))
		x->failed = true;
}

/* Copies the live rows into a new overlay.  Open cursors keep the old one; so
 * does the session if there is no memory for the copy, and it returns false. */
static bool
compact_rows(struct gw_temp *t)
{
	struct gw_overlay *old = t->rows;
	struct gw_overlay_view rows = gw_overlay_now(old);
	struct copying x = {.temp = t};
	size_t written = t->written;

	t->rows = overlay_new(t);
	t->written = 0;
	for (uint32_t id = CL_ID_TEMP; next_row_owner(t, &id);)
		gw_overlay_rows(rows, id, copy_row_ev, &x);
	gw_overlay_unref(x.failed ? t->rows : old);
	if (x.failed) {
		t->rows = old;
		t->written = written;
	}
	t->kept = t->written;
	return !x.failed;
}

/* ---- sequence values ---- */

struct gw_temp_value *
gw_temp_value(struct gw_temp *t, const struct cl_sequence *q)
{
	struct gw_temp_value *v = map_get(t->values, MAP_KEY(&q->id));

	if (!v) {
		v = NEW(t->values_arena, struct gw_temp_value);
		v->last = q->first;
		map_put(t->values, MAP_KEY(&q->id), v);
	}
	return v;
}

static void
forget_dropped_sequences(struct gw_temp *t)
{
	struct arena *old_arena = t->values_arena;
	struct map *old = t->values;
	const struct cl_object *o;
	size_t at = 0;

	t->values_arena = arena_new(t->arena, "sequence values");
	t->values = map_new(t->values_arena);
	while ((o = cl_each(definitions(t), CL_SEQUENCE, &at))) {
		const struct gw_temp_value *v = map_get(old, MAP_KEY(&o->id));

		if (v)
			*gw_temp_value(t, &o->u.sequence) = *v;
	}
	arena_free(old_arena);
}

/* ---- transactions ---- */

struct gw_temp_mark
gw_temp_mark(struct gw_temp *t)
{
	struct gw_temp_mark m = {.transaction = t->committed.transaction,
	    .states = t->n_states,
	    .fields = t->fields.n};

	if (t->rows)
		m.rows = gw_overlay_mark(t->rows);
	return m;
}

void
gw_temp_cut(struct gw_temp *t, const struct gw_temp_mark *m)
{
	if (!t->rows || m->transaction != t->committed.transaction)
		return;
	while (t->n_saved && t->saved[t->n_saved - 1].state >= m->states) {
		const struct saved_value *was = &t->saved[--t->n_saved];
		struct gw_temp_value *v = map_get(t->values, MAP_KEY(&was->id));

		*v = was->value;
	}
	if (t->fields.n > m->fields) {
		t->fields.n = m->fields;
		t->noted_definitions = 0;
	}
	cut_states(t, m->states);
	gw_overlay_cut(t->rows, m->rows);
}

static void
keep_last_state(struct gw_temp *t)
{
	if (t->n_states < 2)
		return;
	for (uint32_t i = 0; i + 1 < t->n_states; i++)
		cl_catalog_unref(t->states[i]);
	t->states[0] = t->states[t->n_states - 1];
	t->n_states = 1;
}

void
gw_temp_end(struct gw_temp *t, bool committed)
{
	if (!t->rows)
		return;
	if (!committed)
		gw_temp_cut(t, &t->committed);
	t->n_saved = 0;
	if (t->n_states > t->committed.states)
		gw_temp_fields_update(&t->fields, t->arena, definitions(t),
		    gw_temp_catalog(t, gw_catalog_now(t->worker->catalog)));
	keep_last_state(t);
	if (t->written > COMPACT_MIN + 3 * t->kept ||
	    (t->dropped && many_rows_dropped(t)))
		(void)compact_rows(t);
	if (t->dropped && map_count(t->values))
		forget_dropped_sequences(t);
	t->dropped = false;
	t->committed.transaction++;
	t->committed = gw_temp_mark(t);
}

/* ---- types that other sessions change ---- */

struct stored_type {
	uint32_t id;
	bool found;
};

static void
find_type_ev(void *arg, const struct cl_need *need)
{
	struct stored_type *x = arg;

	x->found |= need->kind == CL_TYPE && !need->reference &&
		    need->part == CL_SUB_COLUMN &&
		    ex_type_kind(*need->number) != EX_KIND_BUILTIN &&
		    ex_user_type_id(*need->number) == x->id;
}

bool
gw_temp_stores_type(const struct gw_temp *t, uint32_t id)
{
	struct stored_type x = {id, gw_temp_fields_have(&t->fields, id)};
	const struct cl_object *o;

	for (uint32_t i = 0; i < t->n_states && !x.found; i++)
		for (size_t at = 0; (o = cl_each(t->states[i], CL_TABLE, &at));)
			cl_each_need(o, find_type_ev, &x);
	return x.found;
}

/* An older catalog may have fields that the rows have already lost. */
void
gw_temp_note_fields(struct gw_temp *t, const struct cl_catalog *all)
{
	uint64_t version = cl_catalog_version(all);

	if (!gw_temp_in_use(t) || version < t->fields_version ||
	    (version == t->noted_catalog &&
		t->version == t->noted_definitions) ||
	    mutate("temp_fields_noted_late"))
		return;
	t->noted_catalog = version;
	t->noted_definitions = t->version;
	gw_temp_fields_note(&t->fields, t->arena, definitions(t), all);
}

void
gw_temp_follow_fields(struct gw_temp *t)
{
	struct cl_catalog *all;

	if (!t->fields.n ||
	    t->fields_version == gw_catalog_version(t->worker->catalog) ||
	    t->n_states != t->committed.states ||
	    gw_overlay_now(t->rows).root != t->committed.rows.view.root)
		return;
	t->fields_version = gw_catalog_version(t->worker->catalog);
	all = cl_catalog_ref(
	    gw_temp_catalog(t, gw_catalog_now(t->worker->catalog)));
	gw_temp_fields_follow(t, t->arena, t->worker->world, all);
	cl_catalog_unref(all);
	t->committed = gw_temp_mark(t);
}

/* ---- reusing ids ---- */

static struct cl_id_range
longest_free_range(const struct gw_temp *t)
{
	/* The census is not charged to the session's memory. */
	struct arena *a = arena_new(t->worker->world->arena, "temporary ids");
	struct cl_id_census *s = cl_id_census_new(a, ALL_IDS, STR_NONE);
	struct cl_id_range free = t->free_ids;

	while (t->rows && cl_id_census_step(s, definitions(t)))
		continue;
	(void)cl_id_ranges_next(
	    cl_id_census_result(s, 1, UINT32_MAX), 0, &free);
	arena_free(a);
	return free;
}

/* The overlay keeps the rows of dropped tables until it is compacted. */
bool
gw_temp_renew_ids(struct gw_temp *t)
{
	if (t->free_ids.end - t->free_ids.first > t->ids_due ||
	    (t->rows && !compact_rows(t)))
		return false;
	set_free_ids(t, longest_free_range(t));
	t->committed = gw_temp_mark(t);
	return true;
}

struct listed {
	const struct cl_catalog *catalog;
	uint32_t lap;
	bool needed;
};

static void
check_id_ev(void *arg, uint32_t id)
{
	struct listed *x = arg;

	x->needed |= cl_id_is_listed_since(x->catalog, x->lap, id);
}

static void
check_need_ev(void *arg, const struct cl_need *need)
{
	check_id_ev(arg, *need->number & CL_TYPE_ID_MASK);
}

/* A rollback may return to any of the states. */
bool
gw_temp_forget_listed(
    struct gw_temp *t, const struct cl_catalog *c, uint32_t lap)
{
	struct listed x = {c, lap, false};
	const struct cl_object *o;
	struct str key;
	void *oid;

	for (uint32_t i = 0; i < t->n_states; i++)
		CL_EACH_KIND (kind)
			for (size_t at = 0;
			     (o = cl_each(t->states[i], kind, &at));) {
				cl_each_need(o, check_need_ev, &x);
				cl_each_named_role(o, check_id_ev, &x);
			}
	if (x.needed)
		return false;
	for (size_t at = 0; t->oids && map_next(t->oids, &at, &key, &oid);) {
		uint32_t id;

		memcpy(&id, key.p, sizeof id);
		if (cl_id_is_listed_since(c, lap, id))
			(void)map_del(t->oids, key);
	}
	return true;
}
