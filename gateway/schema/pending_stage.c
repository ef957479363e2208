/* Turns a change that was decided against a transaction's view into holds in
 * the stored catalog. */
#include "base/mutate.h"
#include "cluster/key_name.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/schema/empty.h"
#include "gateway/schema/event_log.h"
#include "gateway/schema/not_null.h"
#include "gateway/schema/pending_change.h"
#include "gateway/worker/worker.h"

/* Below CL_FEATURE_LARGE_DDL, one catalog entry publishes a transaction. This
 * bounds its size, in which a hold costs its object, its keys and their
 * conditions. */
#define PUBLISH_BYTES_MAX (3u << 20)
#define HOLD_BYTES        320u
/* One entry takes a change of up to so many batches. */
#define ENTRY_BATCHES 6u
/* A change of so many objects may lose every race against small ones. */
#define SLOW_CLAIMS 64u

struct staging {
	struct gw_change *ch;
	struct gw_pending *pending;
	const struct cl_catalog *after; /* the transaction's view to be */
	const struct cl_propose *as;    /* the change as it was decided */
	struct cl_ddl *ddl;             /* against the stored catalog */
	uint32_t txn;
	struct cl_hold *holds; /* one for each claim */
	uint32_t n;
	struct cl_index
	    *indexes; /* new ones on tables that the block has written */
	uint32_t n_indexes;
	bool moves;
};

bool
gw_pending_takes(struct gw_change *ch, const struct gw_claims *claims)
{
	const struct gw_pending *p = ch->stmt->pending;

	if (!gw_pending_active(ch->stmt))
		return false;
	if (!ch->apart || p->registering)
		return claims->n || p->view->txn;
	/* The change has no conflict, so any hold is the transaction's own. */
	for (uint32_t i = 0; i < claims->n; i++)
		if (cl_find(ch->stored, CL_HOLD, claims->items[i].after->id))
			return true;
	return false;
}

/* ---- what takes effect at once ---- */

/* Ids, placements and shard lists are not transactional. A placement that goes
 * with a dropped table goes when that is published. */
static void
pass_through(struct staging *x)
{
	const struct cl_propose *as = x->as;
	size_t n;
	const struct cl_object **changed = cl_ddl_objects(x->ch->ddl, &n);

	cl_ddl_in_turn(x->ddl);
	for (uint32_t i = 0; i < as->n_conds; i++) {
		enum cl_kind kind;
		uint32_t id;

		if (cl_object_key_read(as->conds[i].key, &kind, &id) &&
		    kind < CL_ROLE && cl_find(x->ch->stored, kind, id))
			cl_ddl_require(x->ddl, kind, id);
	}
	for (size_t i = 0; i < n; i++) {
		const struct cl_object *o = changed[i];

		if (gw_is_transactional(o->kind) || o->deleted)
			continue;
		if (o->kind == CL_COUNTER)
			cl_ddl_take_as(x->ddl, &o->u.counter);
		else if (cl_find(x->ch->stored, o->kind, o->id))
			cl_ddl_replace(x->ddl, o);
		else
			cl_ddl_create(x->ddl, o);
		x->moves |= o->kind == CL_PLACEMENT &&
			    cl_placement_moves(&o->u.placement);
	}
}

/* ---- holds ---- */

static struct str
encoded(struct arena *a, const struct cl_object *o)
{
	struct buf b;

	buf_init(&b, a);
	cl_object_encode(&b, o);
	return buf_view(&b);
}

static bool
keeps_checks(
    struct arena *a, const struct cl_table *t, const struct cl_table *old)
{
	for (uint32_t i = 0; i < old->n_checks; i++) {
		uint32_t k = 0;

		while (k < t->n_checks && !str_eq(t->checks[k].condition.text,
					      old->checks[i].condition.text))
			k++;
		if (k == t->n_checks &&
		    !gw_has_not_null_like(a, t, &old->checks[i]))
			return false;
	}
	return true;
}

/* Whether the table differs from its committed definition only by further
 * constraints. Rows that are written meanwhile then suit both. */
static bool
only_stricter(
    struct arena *a, const struct cl_hold *h, const struct cl_object *after)
{
	struct cl_object o = *after, old = {0};
	struct cl_table *t = &o.u.table;
	struct cl_column *columns;

	if (after->deleted ||
	    cl_object_decode(a, CL_TABLE, h->id, h->before, &old) ||
	    t->n_columns != old.u.table.n_columns ||
	    !keeps_checks(a, t, &old.u.table))
		return false;
	columns = NEW_N(a, struct cl_column, t->n_columns + 1);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		columns[i] = t->columns[i];
		columns[i].not_null = old.u.table.columns[i].not_null;
		if (!(old.u.table.columns[i].flags & CL_COL_NOT_NULL))
			columns[i].flags &= ~CL_COL_NOT_NULL;
	}
	t->columns = columns;
	t->checks = old.u.table.checks;
	t->n_checks = old.u.table.n_checks;
	t->version = old.u.table.version;
	t->placement = old.u.table.placement;
	t->goes_to = old.u.table.goes_to;
	cl_key_name_copy(t, &old.u.table);
	return str_eq(encoded(a, &o), h->before);
}

/* A table that is empty, or is new and has only rows of the write set, needs no
 * backfill. Outside a block, one takes no more entries than a hold would. On
 * any table that the block has written, the gateway adds the entry rows, since
 * the nodes cannot see the rows as the transaction has them. */
static void
plan_build(struct staging *x, struct cl_index *index)
{
	const struct gw_stmt *s = x->ch->stmt;
	struct cl_hold table;

	if (index->state != CL_INDEX_BUILDING)
		return;
	if (gw_pending_uses_rows(s, index->table)) {
		x->indexes[x->n_indexes++] = *index;
		index->entries_supplied = cl_index_has_entries(index);
	}
	if (cl_hold_read(x->ch->own,
		cl_find(x->ch->stored, CL_HOLD, index->table), &table) &&
	    table.created && !table.loaded) {
		index->state = CL_INDEX_PUBLIC;
		index->version = 0;
	} else if (x->pending->block && !index->copy_of &&
		   !gw_pending_uses_rows(s, index->table) &&
		   gw_assume_empty(x->ch, index->table)) {
		index->state = CL_INDEX_PUBLIC;
		if (gw_pending_is_new(s, index->table))
			index->version = 0;
	}
}

/* A new name hold gets its id from number_holds. */
static void
make_name_hold(struct staging *x, const struct gw_claim *c, struct cl_hold *h)
{
	const struct cl_key_name k = {
	    c->after->id, c->after->u.table.pkey_name};
	struct gw_change *ch = x->ch;

	if (!cl_key_name_find(ch->own, ch->stored, x->txn, k.table, h))
		*h = (struct cl_hold){.txn = x->txn};
	cl_key_name_put(ch->own, h, &k);
	gw_hold_note(ch, x->after, c, h);
}

static void
number_holds(struct staging *x)
{
	for (uint32_t i = 0; i < x->n; i++)
		if (!x->holds[i].id)
			x->holds[i].id = cl_ddl_ids(x->ddl, 1);
}

/* Both definitions in a table's hold get the same name for its key, so that
 * they follow the committed one. The view may show another by now. A key that
 * the transaction has added has no committed name. */
static void
keep_key_name(struct gw_change *ch, const struct cl_hold *h, struct cl_table *t)
{
	struct cl_object before;

	if (cl_has_level(ch->stored, CL_FEATURE_LOCK_RULES) &&
	    !cl_object_decode(ch->own, CL_TABLE, h->id, h->before, &before) &&
	    cl_table_has_key(&before.u.table))
		cl_key_name_copy(t, &before.u.table);
}

/* Otherwise claim_below_renamed has claimed the children. */
static bool
renames_parent(const struct staging *x, const struct cl_hold *h,
    const struct cl_object *stored, const struct cl_object *o)
{
	const struct cl_table *t = &o->u.table;

	/* A rewrite drops the old id, under which others know the table. */
	if (o->deleted)
		return h->renames_parent;
	if (o->kind != CL_TABLE || !stored || h->created ||
	    !(t->partitioning.strategy || t->was_inherited) ||
	    (t->schema == stored->u.table.schema &&
		str_eq(t->name, stored->u.table.name)))
		return false;
	return h->renames_parent ||
	       (x->pending->is_strict &&
		   gw_has_level(x->ch->stmt, CL_FEATURE_LOCK_RULES));
}

static void
make_hold(struct staging *x, const struct gw_claim *c, struct cl_hold *h)
{
	const struct cl_object *after = c->after;
	struct gw_change *ch = x->ch;
	const struct cl_object *stored =
	    cl_find(ch->stored, after->kind, after->id);
	struct cl_object o = *after;
	bool keeps_key_name = stored && o.kind == CL_TABLE;

	if (cl_hold_read(ch->own, cl_find(ch->stored, CL_HOLD, o.id), h)) {
		keeps_key_name = cl_key_name_is_kept(ch->own, h);
	} else {
		*h = (struct cl_hold){.id = o.id,
		    .txn = x->txn,
		    .kind = o.kind,
		    .created = !stored,
		    .exposed = !c->passive,
		    .passive = c->passive,
		    .loaded = !stored && o.unnamed};
		if (stored && o.kind == CL_TABLE)
			h->before = encoded(ch->own, stored);
		if (!stored && o.kind == CL_INDEX)
			plan_build(x, &o.u.index);
	}
	ASSERT(h->txn == x->txn && h->kind == o.kind);
	/* ROLLBACK TO may have raised the version since the hold began. */
	if (h->passive && !c->passive && !mutate("hold_stays_passive")) {
		h->before = encoded(ch->own, stored);
		h->passive = false;
	}
	if (keeps_key_name && !o.deleted)
		keep_key_name(ch, h, &o.u.table);
	h->minor = c->minor;
	h->local = c->local;
	h->lockable = c->lockable;
	h->keeps_keys = h->passive && (h->keeps_keys || c->keeps_keys);
	h->awaits_parent = h->passive && (h->awaits_parent || c->awaits_parent);
	h->renames_parent = renames_parent(x, h, stored, &o);
	h->dropped = o.deleted;
	h->after = o.deleted ? STR_NONE : encoded(ch->own, &o);
	gw_hold_note(ch, x->after, c, h);
}

/* Whether other sessions may use the object as the change leaves it. */
static bool
is_harmless(
    struct staging *x, const struct cl_hold *h, const struct cl_object *after)
{
	if (h->kind == CL_TABLE)
		return !h->created && only_stricter(x->ch->own, h, after);
	return !h->dropped && (h->kind == CL_INDEX || h->kind == CL_FOREIGN);
}

/* Whether it is, or belongs to, a table that the transaction creates. */
static bool
is_private(const struct staging *x, const struct cl_object *o)
{
	const struct cl_object *table;

	if (o->deleted || (o->kind != CL_TABLE && o->kind != CL_INDEX))
		return false;
	table = cl_find(x->ch->stored, CL_TABLE,
	    o->kind == CL_TABLE ? o->id : o->u.index.table);
	return !table || table->unnamed;
}

/* An online change is exposed as a whole or not at all. Returns which. */
static bool
make_holds(struct staging *x, const struct gw_claims *claims)
{
	bool online = x->ch->online && !x->pending->block;

	for (uint32_t i = 0; i < x->n; i++) {
		const struct cl_object *o = claims->items[i].after;
		struct cl_hold *h = &x->holds[i];

		(claims->items[i].names_key ? make_name_hold : make_hold)(
		    x, &claims->items[i], h);
		if (is_private(x, o))
			h->exposed = false;
		else
			online = online && h->exposed && is_harmless(x, h, o);
	}
	for (uint32_t i = 0; i < x->n; i++)
		x->holds[i].exposed &= online;
	return online;
}

bool
gw_pending_exposes(struct gw_change *ch, const struct gw_claims *claims)
{
	struct gw_pending *p = ch->stmt->pending;

	return ch->online && !p->block &&
	       make_holds(
		   &(struct staging){.ch = ch,
		       .pending = p,
		       .after = cl_ddl_outcome(ch->ddl),
		       .txn = p->view->txn,
		       .holds = NEW_N(ch->own, struct cl_hold, claims->n + 1),
		       .n = claims->n,
		       .indexes =
			   NEW_N(ch->own, struct cl_index, claims->n + 1)},
		   claims);
}

static struct err *
check_size(const struct staging *x)
{
	struct cl_hold_cursor cursor = {0};
	size_t bytes = 0;
	struct cl_hold h;

	if (gw_has_level(x->ch->stmt, CL_FEATURE_LARGE_DDL))
		return NULL;
	for (uint32_t i = 0; i < x->n; i++)
		bytes += HOLD_BYTES + x->holds[i].after.len;
	while (cl_hold_next(x->ch->own, x->ch->stored, x->txn, &cursor, &h))
		bytes +=
		    HOLD_BYTES +
		    (h.after.len > h.before.len ? h.after.len : h.before.len);
	if (bytes <= PUBLISH_BYTES_MAX)
		return NULL;
	return err_hint(ERR(x->ch->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "too many schema changes in one transaction"),
	    "Split it into several transactions, or use ALTER CLUSTER SET "
	    "FEATURE LEVEL %d.",
	    CL_FEATURE_LEVEL);
}

/* ---- the change ---- */

static struct err *
find_record(struct staging *x)
{
	struct gw_pending *p = x->pending;
	struct cl_pending record = {.database = p->database}, announced;
	struct cl_object o;

	x->txn = p->view->txn;
	if (x->txn)
		return gw_pending_is_own(p, x->ch->stored)
			   ? NULL
			   : gw_pending_lost(x->ch->arena);
	/* gw_pending_announce or gw_pending_reserve may have stored it. */
	if (cl_pending_find(x->ch->stored, p->outcome, &announced)) {
		x->txn = announced.id;
		return NULL;
	}
	x->txn = record.id = cl_ddl_ids(x->ddl, 1);
	memcpy(record.outcome, p->outcome, sizeof record.outcome);
	o = cl_pending_object(x->ch->own, &record);
	cl_ddl_create(x->ddl, &o);
	return NULL;
}

/* One entry, with some of the holds. `ch` has its own arena and catalog. */
struct batch {
	struct gw_change ch;
	uint32_t first, end;
};

/* The stored catalog with only this batch applied. The worker has it already,
 * unless the catalog's log has other entries before or after the batch. */
static struct cl_catalog *
stored_after(const struct batch *b)
{
	struct cl_catalog *now = gw_catalog_now(b->ch.stmt->worker->catalog);

	return !b->ch.unseen && cl_catalog_version(now) ==
				    cl_catalog_version(b->ch.stored) + 1
		   ? now
		   : cl_ddl_outcome(b->ch.ddl);
}

static void
remember(struct staging *x, const struct batch *b)
{
	struct gw_pending *p = x->pending;
	uint32_t mark = p->n_undo;

	if (!p->undo_arena)
		p->undo_arena = arena_new(p->arena, "schema undo");
	for (uint32_t i = b->first; i < b->end; i++) {
		const struct cl_object *old =
		    cl_find(x->ch->stored, CL_HOLD, x->holds[i].id);

		p->undo = arena_more(p->undo_arena, p->undo, p->n_undo,
		    &p->undo_cap, sizeof *p->undo);
		p->undo[p->n_undo++] = (struct gw_undo){x->holds[i].id,
		    old ? arena_str(p->undo_arena, old->u.record.body)
			: STR_NONE};
	}
	p->view->txn = x->txn;
	p->moved |= x->moves;
	if (p->block && p->n_undo > mark)
		gw_pending_follow(p, p->undo + mark, p->n_undo - mark,
		    b->ch.stored, stored_after(b));
}

/* Whatever became of the proposal, the transaction will not commit. */
static struct err *
unanswered(struct gw_change *ch)
{
	ch->stmt->pending->doomed = true;
	return gw_stmt_unreached(ch->stmt, ch->arena,
	    "The catalog leader did not confirm the change.");
}

static struct err *
propose(struct staging *x, struct batch *b, bool *again)
{
	struct gw_change *ch = &b->ch;
	struct err *e;

	x->pending->proposed = true;
	e = gw_change_propose(ch, ch->ddl, again);
	if (err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN))
		return unanswered(ch);
	if (e || *again)
		return e;
	remember(x, b);
	ch->stmt->remains = true;
	return ch->unseen ? unanswered(ch) : NULL;
}

/* Proposes the ids, placements and record, with the first `n` holds. */
static struct err *
store_first(struct staging *x, uint32_t n, bool *again)
{
	struct batch b = {.ch = *x->ch, .end = n};
	/* A change without holds takes effect at once. */
	int64_t event = x->n ? 0 : gw_event_attach(x->ch, x->ddl);

	b.ch.ddl = x->ddl;
	for (uint32_t i = 0; i < n; i++)
		gw_hold_store(x->ch, x->ddl, &x->holds[i], false);
	TRY(propose(x, &b, again));
	if (event && !*again)
		gw_event_applied(x->ch, event);
	return NULL;
}

/* ---- a change of several entries ---- */

/* A hold of a table has both definitions, and the table is stored too. */
static size_t
staged_bytes(struct gw_change *ch, const struct gw_claims *claims)
{
	size_t bytes = 2 * cl_ddl_bytes(ch->ddl);

	for (uint32_t i = 0; i < claims->n; i++) {
		uint32_t id = claims->items[i].after->id;
		const struct cl_object *table =
					   cl_find(ch->stored, CL_TABLE, id),
				       *hold = cl_find(ch->stored, CL_HOLD, id);

		bytes += HOLD_BYTES + (hold ? hold->u.record.body.len : 0) +
			 (table ? 3 * encoded(ch->own, table).len : 0);
	}
	return bytes;
}

bool
gw_pending_is_large(
    struct gw_change *ch, const struct gw_claims *claims, bool losing)
{
	struct gw_stmt *s = ch->stmt;
	size_t bytes;

	if (claims->n < 2 || ch->apart || !s->pending ||
	    !(s->locks || s->alone) || !gw_has_level(s, CL_FEATURE_LARGE_DDL))
		return false;
	if (losing && claims->n >= SLOW_CLAIMS && !ch->online)
		return true;
	bytes = gw_pending_active(s) ? staged_bytes(ch, claims)
				     : cl_ddl_bytes(ch->ddl);
	return bytes > ENTRY_BATCHES * gw_batch_bytes(s);
}

static void
sort_holds(struct staging *x)
{
	struct cl_hold *sorted = NEW_N(x->ch->own, struct cl_hold, x->n);
	uint32_t n = 0;

	for (uint32_t step = CL_HOLD_STEPS; step-- > 0;)
		for (uint32_t i = 0; i < x->n; i++)
			if (cl_hold_step(&x->holds[i]) == step)
				sorted[n++] = x->holds[i];
	x->holds = sorted;
}

static bool
is_unchanged(const struct staging *x, const struct batch *b, enum cl_kind kind,
    uint32_t id)
{
	const struct cl_object *then = cl_find(x->ch->stored, kind, id),
			       *now = cl_find(b->ch.stored, kind, id);

	return then && now ? then->stamp == now->stamp : then == now;
}

/* Requires that the placements which the change has used stay as it left them.
 */
static bool
keeps_placements(const struct staging *x, struct batch *b)
{
	const struct cl_object *then, *now;
	enum cl_kind kind;
	uint32_t id;

	for (uint32_t i = 0; i < x->as->n_conds; i++) {
		if (!cl_object_key_read(x->as->conds[i].key, &kind, &id) ||
		    kind != CL_PLACEMENT ||
		    !(then = cl_find(x->after, kind, id)))
			continue;
		now = cl_find(b->ch.stored, kind, id);
		if (!now ||
		    !str_eq(encoded(b->ch.own, then), encoded(b->ch.own, now)))
			return false;
		cl_ddl_require(b->ch.ddl, kind, id);
	}
	return true;
}

/* Returns false if the change must be decided again. The reservation stops
 * other DDL, but nodes still move tables, and inserts add columns to open
 * tables. */
static bool
fill_batch(const struct staging *x, struct batch *b)
{
	struct gw_change *ch = &b->ch;
	size_t limit = gw_batch_bytes(ch->stmt);
	struct cl_pending record;
	struct cl_object o;

	if (!cl_pending_read(
		cl_find(ch->stored, CL_PENDING, x->txn), &record) ||
	    !record.reserved || !keeps_placements(x, b))
		return false;
	for (b->end = b->first; b->end < x->n; b->end++) {
		const struct cl_hold *h = &x->holds[b->end];

		if (gw_batch_is_full(ch->ddl, limit, h))
			break;
		if (!is_unchanged(x, b, CL_TABLE, h->id) ||
		    !is_unchanged(x, b, CL_HOLD, h->id))
			return false;
		gw_hold_store(ch, ch->ddl, h, false);
	}
	record.reserved = b->end < x->n;
	o = cl_pending_object(ch->own, &record);
	cl_ddl_replace(ch->ddl, &o);
	cl_ddl_in_turn(ch->ddl);
	return true;
}

static struct err *
store_batches(struct staging *x, bool *again)
{
	struct gw_stmt *s = x->ch->stmt;
	uint32_t mark = gw_pending_mark(x->pending);
	struct batch b = {.ch = *x->ch};
	unsigned losses = 0;

	sort_holds(x);
	while (b.first < x->n) {
		uint64_t version = gw_catalog_version(s->worker->catalog);
		bool lost = false;
		struct err *e;

		b.ch.own = arena_new(x->ch->own, "batch of holds");
		b.ch.stored = gw_catalog_now(s->worker->catalog);
		b.ch.ddl = cl_ddl_new(b.ch.own, b.ch.stored);
		*again = !fill_batch(x, &b);
		e = *again ? gw_pending_cut(x->pending, b.ch.arena, mark)
			   : propose(x, &b, &lost);
		arena_free(b.ch.own);
		if (!lost)
			gw_stmt_progress(s);
		if (e || *again)
			return e;
		if (lost)
			TRY(gw_change_await_winner(
			    s, b.ch.arena, ++losses, version));
		else
			b.first = b.end;
	}
	x->pending->reserved = false;
	return NULL;
}

/* ---- all steps ---- */

static struct err *
fill_indexes(const struct staging *x)
{
	struct gw_change *ch = x->ch;

	for (uint32_t i = 0; i < x->n_indexes; i++) {
		const struct cl_index *index = &x->indexes[i];

		if (cl_index_has_entries(index))
			TRY(gw_await_old_writes(
			    ch->stmt, ch->arena, index->table));
		TRY(gw_pending_index_fill(ch->stmt, ch->arena, index->id));
	}
	return NULL;
}

struct err *
gw_pending_stage(struct gw_change *ch, const struct cl_propose *as,
    const struct gw_claims *claims, bool *again)
{
	struct gw_pending *p = ch->stmt->pending;
	struct staging x = {.ch = ch,
	    .pending = p,
	    .as = as,
	    .after = cl_ddl_outcome(ch->ddl),
	    .ddl = cl_ddl_new(ch->own, ch->stored),
	    .holds = NEW_N(ch->own, struct cl_hold, claims->n + 1),
	    .n = claims->n,
	    .indexes = NEW_N(ch->own, struct cl_index, claims->n + 1)};
	uint32_t mark = gw_pending_mark(p);
	bool remained = ch->stmt->remains;

	if (p->doomed)
		return gw_pending_lost(ch->arena);
	TRY(gw_pending_identify(
	    p, ch->stmt, ch->arena, gw_rowlocks_of(ch->stmt), p->outcome));
	pass_through(&x);
	TRY(find_record(&x));
	(void)make_holds(&x, claims);
	number_holds(&x);
	TRY(check_size(&x));
	if (claims->large)
		gw_stmt_progress(ch->stmt);
	TRY(store_first(&x, claims->large ? 0 : x.n, again));
	if (claims->large && !*again)
		TRY(store_batches(&x, again));
	if (*again)
		return NULL;
	if (!gw_confirm_empty(ch, claims)) {
		ch->found_rows = *again = true;
		TRY(gw_pending_cut(p, ch->arena, mark));
		ch->stmt->remains = remained;
		return gw_stmt_check(ch->stmt, ch->arena);
	}
	if (x.n)
		gw_event_queue(ch, mark);
	return fill_indexes(&x);
}
