/* Transactions of a group, from its records. */
#include "storage/state/txns_load.h"

#include "storage/state/txns_int.h"

bool
st_txns_owns(struct str key)
{
	if (!key.len)
		return false;
	switch (key.p[0]) {
	case 'D':
	case 'E':
		return key.len == 1 + ST_TXN_LEN;
	case 'Y':
		return key.len == 1 + ST_TXN_LEN + 4;
	default:
		return false;
	}
}

bool
st_decision_get(struct arena *a, const struct st_txn *id, struct str value,
    struct st_entry *e, bool *settled)
{
	struct cur c = cur_of(value);
	unsigned format = cur_u8(&c);
	struct st_gid *list;
	uint64_t n;

	*e = (struct st_entry){.kind = ST_ENTRY_DECIDE, .txn = *id};
	e->index = cur_le64(&c);
	e->stamp = cur_le64(&c);
	e->outcome = cur_u8(&c);
	e->deadline = cur_le64(&c);
	*settled = cur_u8(&c) != 0;
	n = cur_varint(&c);
	if (!cur_ok(&c) || format != ST_TXNS_FORMAT || n > c.left / ST_GID_LEN)
		return false;
	list = NEW_N(a, struct st_gid, n + 1);
	for (uint64_t i = 0; i < n; i++)
		st_gid_get(&c, &list[i]);
	e->participants = list;
	e->n_participants = (uint32_t)n;
	if (c.left)
		e->committed = cur_le64(&c);
	return cur_done(&c);
}

static bool
load_decision(struct arena *a, struct st_txns *t, const struct st_txn *id,
    struct str value)
{
	struct st_entry e;
	bool settled;

	if (!st_decision_get(a, id, value, &e, &settled) ||
	    st_txns_add(t, id)->decision)
		return false;
	st_txns_add_decision(t, &e);
	if (settled)
		st_txns_settle(t, st_txns_find(t, id)->decision);
	return true;
}

bool
st_resolved_get(const struct st_txn *id, struct str value, struct st_entry *e)
{
	struct cur c = cur_of(value);
	unsigned format = cur_u8(&c);

	*e = (struct st_entry){.kind = ST_ENTRY_RESOLVE, .txn = *id};
	e->index = cur_le64(&c);
	e->deadline = cur_le64(&c);
	return cur_done(&c) && format == ST_TXNS_FORMAT;
}

static bool
load_resolved(struct st_txns *t, const struct st_txn *id, struct str value)
{
	struct st_entry e;

	if (!st_resolved_get(id, value, &e))
		return false;
	st_txns_note(t, &e);
	/* Parts that were resolved are gone from the disk: those that are there
	 * are still to be, though a first step of it came after them. */
	st_txns_find(t, id)->upto = 0;
	return true;
}

static bool
load_part(struct arena *a, struct st_txns *t, const struct st_txn *id,
    uint32_t part, struct str value)
{
	struct st_entry e;
	struct st_part *p;

	if (st_entry_decode(a, value, &e) || e.kind != ST_ENTRY_PREPARE ||
	    !st_txn_eq(&e.txn, id) || e.part != part)
		return false;
	p = st_txns_add_part(t, &e);
	/* It may have had another form when its record was written. */
	p->in_log = st_part_is_pushable(p);
	st_part_written(p);
	return true;
}

struct err *
st_txns_load(
    struct arena *a, struct st_txns *t, struct str key, struct str value)
{
	struct cur c = cur_of(str_skip(key, 1));
	struct st_txn id = st_txn_get(&c);
	bool ok = st_txns_owns(key);

	if (ok && key.p[0] == 'D')
		ok = load_decision(a, t, &id, value);
	else if (ok && key.p[0] == 'E')
		ok = load_resolved(t, &id, value);
	else if (ok)
		ok = load_part(a, t, &id, cur_be32(&c), value);
	return ok ? NULL
		  : ERR(a, ERRCODE_DATA_CORRUPTED,
			"a record of a transaction is malformed");
}

static int
part_cmp(const struct st_part *a, const struct st_part *b)
{
	return a->e.index < b->e.index ? -1 : a->e.index > b->e.index;
}

/* Records come by their keys; entries came by index. */
static void
sort_parts(struct st_txns *t)
{
	struct list sorted, *at;

	list_init(&sorted);
	while ((at = list_pop(&t->parts))) {
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);
		struct list *to = sorted.prev;

		while (to != &sorted &&
		       part_cmp(LIST_ENTRY(to, struct st_part, link), p) > 0)
			to = to->prev;
		list_push(to->next, at);
	}
	while ((at = list_pop(&sorted))) {
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		list_push(&t->parts, at);
		/* In their transaction, too. */
		list_del(&p->mate);
		list_push(&st_txns_find(t, &p->e.txn)->parts, &p->mate);
	}
}

static void
sort_decisions(struct st_txns *t)
{
	struct list sorted, *at;

	list_init(&sorted);
	while ((at = list_pop(&t->decisions))) {
		struct st_decision *d =
		    LIST_ENTRY(at, struct st_decision, link);
		struct list *to = sorted.prev;

		while (
		    to != &sorted &&
		    LIST_ENTRY(to, struct st_decision, link)->stamp > d->stamp)
			to = to->prev;
		list_push(to->next, at);
	}
	while ((at = list_pop(&sorted)))
		list_push(&t->decisions, at);
}

void
st_txns_loaded(struct st_txns *t, uint64_t applied)
{
	t->taken = t->applied = applied;
	sort_parts(t);
	sort_decisions(t);
}
