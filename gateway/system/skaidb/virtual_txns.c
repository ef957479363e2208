/* skaidb.transactions: what is under way; __txnlog__: what the logs know of
 * transactions.  Both are made of what the members say about each group. */
#include <stdlib.h>

#include "base/map.h"
#include "cluster/report_limits.h"
#include "gateway/kv/forward.h"
#include "gateway/kv/source_int.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/system/skaidb/open_commits.h"
#include "gateway/system/skaidb/pages.h"
#include "gateway/system/skaidb/virtual_int.h"
#include "gateway/worker/access.h"
#include "gateway/worker/shortened.h"

struct txns {
	struct arena *arena;
	struct cl_txn_info *items;
	uint32_t n, cap;
	bool shortened;
};

/* Blocks belong to no group. */
static bool
same_source(const struct cl_txn_info *a, const struct cl_txn_info *b)
{
	return !a->txn_stamp == !b->txn_stamp && a->placement == b->placement &&
	       a->slot == b->slot;
}

static bool
take(void *arg, uint32_t member, const void *answer, void *next)
{
	const struct cl_txns *page = answer;
	struct cl_txns_get *from = next;
	struct txns *t = arg;

	(void)member;
	for (uint32_t i = 0; i < page->n_txns; i++) {
		t->items = arena_more(
		    t->arena, t->items, t->n, &t->cap, sizeof *t->items);
		t->items[t->n++] = page->txns[i];
		/* The entries of a source are adjacent, and in one page. */
		if (i + 1 >= CL_REPORT_ENTRIES)
			t->shortened |= same_source(&page->txns[i],
			    &page->txns[i + 1 - CL_REPORT_ENTRIES]);
	}
	from->placement = page->next_placement;
	from->slot = page->next_slot;
	return page->more;
}

static int
cmp(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

/* Blocks have no name: they are told apart by their age. */
static int
cmp_name(const struct cl_txn_info *a, const struct cl_txn_info *b)
{
	int r = cmp(a->txn_stamp, b->txn_stamp);

	if (!r)
		r = cmp(a->txn_member, b->txn_member);
	if (!r)
		r = cmp(a->txn_placement, b->txn_placement);
	if (!r)
		r = cmp(a->txn_slot, b->txn_slot);
	if (!r && !a->txn_stamp)
		r = cmp(a->age, b->age);
	return r;
}

/* By transaction, and then by group. */
static int
by_name(const void *x, const void *y)
{
	const struct cl_txn_info *a = x, *b = y;
	int r = cmp_name(a, b);

	if (!r)
		r = cmp(a->placement, b->placement);
	if (!r)
		r = cmp(a->slot, b->slot);
	return r ? r : cmp(a->stamp, b->stamp);
}

static struct err *
ask(struct gw_stmt *stmt, struct arena *a, bool all, struct txns *out)
{
	struct cl_txns_get first = {.all = all};
	struct gw_pages what = {.ask = CL_MSG_TXNS_GET,
	    .answer = CL_MSG_TXNS,
	    .first = &first,
	    .size = sizeof first,
	    .take = take,
	    .arg = out};

	*out = (struct txns){.arena = a};
	gw_pages_ask(stmt->worker, a, gw_facts_deadline(stmt), &what);
	TRY(gw_stmt_check(stmt, a));
	if (out->n)
		qsort(out->items, out->n, sizeof *out->items, by_name);
	return NULL;
}

static struct err *
ask_for_view(struct gw_stmt *stmt, struct arena *a, bool all, struct txns *out)
{
	TRY(ask(stmt, a, all, out));
	if (out->shortened)
		gw_warn_shortened(stmt, a, "transactions", "Raft group or node",
		    CL_REPORT_ENTRIES);
	return NULL;
}

static struct val
name_of(struct arena *a, const struct cl_txn_info *t)
{
	if (!t->txn_stamp)
		return val_null(EX_TEXT);
	return val_str(
	    EX_TEXT, str_c(arena_printf(a, "%u.%u.%u-%llx-%u", t->txn_placement,
			 t->txn_slot, t->txn_epoch,
			 (unsigned long long)t->txn_stamp, t->txn_member)));
}

struct err *
gw_await_open_commits(struct gw_stmt *s, struct arena *a, uint64_t limit_us)
{
	uint64_t until_us = world_mono_us(s->worker->world) + limit_us;
	struct arena *own = arena_new(a, "commits");
	cl_stamp last = 0; /* of those that the first round has found */
	bool open = true;

	for (unsigned round = 1; open; round++) {
		struct txns facts;

		TRY(ask(s, own, false, &facts));
		if (round == 1 && facts.n)
			last = facts.items[facts.n - 1].txn_stamp;
		open = false;
		for (uint32_t i = 0; i < facts.n; i++)
			open |= facts.items[i].state == CL_TXN_PREPARED &&
				facts.items[i].txn_stamp <= last;
		arena_reset(own);
		gw_stmt_progress(s);
		open = open && world_mono_us(s->worker->world) < until_us &&
		       gw_stmt_backoff(s, round);
	}
	return gw_stmt_check(s, a);
}

/* ---- skaidb.transactions ---- */

enum { ID, NAME, STATE, AGE_MS, PLACEMENT, SLOT, GROUPS, KEYS, SIZE, WAITING };

static const struct sql_virtual_column open_columns[] = {
    [ID] = {"id", EX_UUID},
    [NAME] = {"name", EX_TEXT},
    [STATE] = {"state", EX_TEXT},
    [AGE_MS] = {"age_ms", EX_INT8},
    [PLACEMENT] = {"placement", EX_INT8},
    [SLOT] = {"slot", EX_INT8},
    [GROUPS] = {"groups", EX_INT8},
    [KEYS] = {"keys", EX_INT8},
    [SIZE] = {"bytes", EX_INT8},
    [WAITING] = {"waiting", EX_INT8},
};

/* What all say of one transaction. */
struct txn {
	const struct cl_txn_info *first;
	uint8_t state;
	uint64_t age, keys, bytes;
	uint32_t groups; /* with parts */
	uint32_t left;   /* that have not heard the decision */
	uint32_t waiting;
	struct str outcome;
};

/* Of all that is said of it, the latest step. */
static uint8_t
later(uint8_t a, uint8_t b)
{
	return a > b ? a : b;
}

/* Takes the facts of one transaction, from `i` on; returns where others begin.
 */
static uint32_t
sum_up(const struct txns *t, uint32_t i, struct txn *x)
{
	const struct cl_txn_info *last = NULL;

	*x = (struct txn){.first = &t->items[i]};
	for (; i < t->n && !cmp_name(x->first, &t->items[i]); i++) {
		const struct cl_txn_info *f = &t->items[i];

		x->state = later(x->state, f->state);
		x->keys += f->keys;
		x->bytes += f->state == CL_TXN_PREPARED ? f->bytes : 0;
		x->waiting += f->waiting;
		x->left += f->groups;
		if (f->age)
			x->age = f->age;
		/* Forwarding records sort after the ids of transactions. */
		if (f->outcome.len &&
		    (!x->outcome.len || str_cmp(f->outcome, x->outcome) < 0))
			x->outcome = f->outcome;
		if (f->state != CL_TXN_PREPARED)
			continue;
		x->groups += !last || last->placement != f->placement ||
			     last->slot != f->slot;
		last = f;
	}
	return i;
}

static const char *
state_name(uint8_t state)
{
	switch (state) {
	case CL_TXN_OPEN:
		return "open";
	case CL_TXN_WAITING:
		return "waiting";
	case CL_TXN_PREPARED:
		return "prepared";
	case CL_TXN_ABORTED:
		return "aborting";
	default:
		return "committing";
	}
}

static struct val
id_of(struct arena *a, struct str outcome)
{
	struct cur c = cur_of(outcome);
	struct val v;

	if (!outcome.len || !ex_key_get(&c, CL_KEY_ASC, a, EX_UUID, &v) ||
	    (uint8_t)v.u.s.p[0] >= GW_FORWARD_ARRIVAL)
		return val_null(EX_UUID);
	return v;
}

static void
add_row(const struct gw_stmt *stmt, struct arena *a, const struct txn *x,
    struct sql_virtual_rows *out)
{
	const struct cl_txn_info *f = x->first;
	struct val *v = sql_virtual_add(out);

	v[ID] = id_of(a, x->outcome);
	v[NAME] = name_of(a, f);
	v[STATE] = val_str(EX_TEXT, str_c(state_name(x->state)));
	v[AGE_MS] = gw_virtual_age(stmt, x->age ? x->age : f->txn_stamp);
	v[KEYS] = val_count(x->keys);
	v[WAITING] = val_count(x->waiting);
	if (!f->txn_stamp)
		return;
	v[PLACEMENT] = val_count(f->txn_placement);
	v[SLOT] = val_count(f->txn_slot);
	v[GROUPS] = val_count(x->groups > x->left ? x->groups : x->left);
	v[SIZE] = val_count(x->bytes);
}

/* A block that is being committed is the transaction of its age: what its
 * session has locked belongs to that. Blocks stand first. */
static void
join_blocks(struct arena *a, struct txn *all, uint32_t n, uint32_t blocks)
{
	struct map *by_age = map_new(a);

	for (uint32_t i = blocks; i < n; i++)
		if (all[i].age)
			map_put(by_age, MAP_KEY(&all[i].age), &all[i]);
	for (uint32_t i = 0; i < blocks; i++) {
		struct txn *x = map_get(by_age, MAP_KEY(&all[i].age));

		if (!x)
			continue;
		x->waiting += all[i].waiting;
		if (all[i].outcome.len)
			x->outcome = all[i].outcome;
		all[i].first = NULL;
	}
}

static struct err *
fill_open(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *s, struct arena *a, struct sql_virtual_rows *out)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	uint32_t n = 0, blocks = 0;
	struct txns facts;
	struct txn *all;

	(void)t;
	(void)env;
	TRY(ask_for_view(stmt, a, false, &facts));
	all = NEW_N(a, struct txn, facts.n + 1);
	for (uint32_t i = 0; i < facts.n;) {
		i = sum_up(&facts, i, &all[n]);
		/* Given up, and nothing is left of it. */
		if (all[n].state == CL_TXN_ABORTED && !all[n].groups)
			continue;
		blocks += !all[n].first->txn_stamp;
		n++;
	}
	join_blocks(a, all, n, blocks);
	for (uint32_t i = 0; i < n; i++)
		if (all[i].first)
			add_row(stmt, a, &all[i], out);
	return NULL;
}

const struct sql_virtual gw_virtual_transactions = {
    "skaidb", "transactions", GW_COLUMNS(open_columns), fill_open};

/* ---- __txnlog__ ---- */

enum {
	LOG_NAME,
	LOG_STAMP,
	LOG_PLACEMENT,
	LOG_SLOT,
	LOG_EPOCH,
	LOG_STATE,
	LOG_BYTES,
	LOG_AGE_MS
};

static const struct sql_virtual_column log_columns[] = {
    [LOG_NAME] = {"name", EX_TEXT},
    [LOG_STAMP] = {"stamp", EX_INT8},
    [LOG_PLACEMENT] = {"placement", EX_INT8},
    [LOG_SLOT] = {"slot", EX_INT8},
    [LOG_EPOCH] = {"epoch", EX_INT8},
    [LOG_STATE] = {"state", EX_TEXT},
    [LOG_BYTES] = {"bytes", EX_INT8},
    [LOG_AGE_MS] = {"age_ms", EX_INT8},
};

static const char *const log_states[] = {[CL_TXN_PREPARED] = "prepared",
    [CL_TXN_COMMITTED] = "committed",
    [CL_TXN_SETTLED] = "settled",
    [CL_TXN_ABORTED] = "aborted"};

/* Logs are those of placements, which databases share: a database has those
 * where it has tables. */
static struct map *
placements_of(struct arena *a, const struct sql_env *env)
{
	struct map *m = map_new(a);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(env->catalog, CL_TABLE, &at)))
		if (o->u.table.database == env->database)
			map_put(m, MAP_KEY(&o->u.table.placement), m);
	return m;
}

static struct err *
fill_log(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *s, struct arena *a, struct sql_virtual_rows *out)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	const struct map *placements = placements_of(a, env);
	struct txns facts;

	TRY(gw_may_look(stmt, a, t->name));
	TRY(ask_for_view(stmt, a, true, &facts));
	for (uint32_t i = 0; i < facts.n; i++) {
		const struct cl_txn_info *f = &facts.items[i];
		struct val *v;

		if (!map_get(placements, MAP_KEY(&f->placement)) ||
		    f->state >= sizeof log_states / sizeof *log_states ||
		    !log_states[f->state])
			continue;
		v = sql_virtual_add(out);
		v[LOG_NAME] = name_of(a, f);
		v[LOG_STAMP] = val_count(f->stamp);
		v[LOG_PLACEMENT] = val_count(f->placement);
		v[LOG_SLOT] = val_count(f->slot);
		v[LOG_EPOCH] = val_count(f->epoch);
		v[LOG_STATE] = val_str(EX_TEXT, str_c(log_states[f->state]));
		v[LOG_BYTES] = val_count(f->bytes);
		v[LOG_AGE_MS] = gw_virtual_age(stmt, f->stamp);
	}
	return NULL;
}

const struct sql_virtual gw_virtual_txnlog = {
    NULL, "__txnlog__", GW_COLUMNS(log_columns), fill_log};
