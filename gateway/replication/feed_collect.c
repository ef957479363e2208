/* Turns the row versions of an interval into changes, and sorts them by stamp,
 * phase, table and primary key. */
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/system_column.h"
#include "gateway/replication/feed_int.h"

struct collector {
	struct gw_feed_pass *pass;
	struct arena *scratch;
	struct gw_feed_change
	    whole; /* stamp and table while a fresh one is read */
};

/* ---- records ---- */

/* Tables are usually younger than those that they refer to. So this order suits
 * most consumers that check foreign keys. */
static uint32_t
table_order(enum gw_feed_phase phase, uint32_t id)
{
	return phase == GW_PHASE_DELETE ? ~id : id;
}

struct err *
gw_feed_add(struct sql_sorter *to, struct arena *a, enum gw_feed_phase phase,
    const struct gw_feed_change *c)
{
	const struct val row[] = {
	    val_str(EX_BYTEA, phase == GW_PHASE_INSERT || !c->before.len
				  ? STR("")
				  : c->before),
	    val_str(EX_BYTEA, phase == GW_PHASE_DELETE || !c->after.len
				  ? STR("")
				  : c->after)};
	struct buf key;

	buf_init(&key, a);
	buf_be64(&key, c->stamp);
	buf_u8(&key, (uint8_t)phase);
	buf_be32(&key, table_order(phase, c->table->stored->id));
	buf_str(&key, c->pk);
	return sql_sorter_add(to, buf_view(&key), row);
}

struct err *
gw_feed_next(struct gw_feed_pass *p, struct sql_sorter *from,
    enum gw_feed_phase *phase, struct gw_feed_change *c, bool *more)
{
	struct val *row;
	struct str key;
	struct cur in;
	uint32_t id;

	*more = false;
	TRY(sql_sorter_next(from, &key, &row));
	*more = row != NULL;
	if (!row)
		return NULL;
	in = cur_of(key);
	c->stamp = cur_be64(&in);
	*phase = (enum gw_feed_phase)cur_u8(&in);
	id = table_order(*phase, cur_be32(&in));
	c->table = map_get(gw_feed_epoch_at(p, c->stamp)->tables, MAP_KEY(&id));
	c->pk = cur_bytes(&in, in.left);
	c->before = row[0].u.s;
	c->after = row[1].u.s;
	ASSERT(c->table && cur_done(&in));
	return NULL;
}

static struct err *
add(struct collector *x, enum gw_feed_phase phase,
    const struct gw_feed_change *c)
{
	struct gw_feed_pass *p = x->pass;

	TRY(gw_feed_count(p, c->stamp,
	    CL_KEY_PREFIX + c->pk.len + c->before.len + c->after.len));
	arena_reset(x->scratch);
	if (phase == GW_PHASE_UPDATE)
		gw_feed_note_update(p, x->scratch, c);
	return gw_feed_add(p->changes, x->scratch, phase, c);
}

/* ---- versions ---- */

static struct str
live(struct str version)
{
	struct cl_row_head h;

	return cl_row_head(version, &h) && !(h.flags & CL_ROW_TOMBSTONE)
		   ? version
		   : STR_NONE;
}

static struct str
data_of(struct str row)
{
	return str_skip(str_of(row.p, cl_row_data_bytes(row)), CL_ROW_HEADER);
}

/* A row that was only locked gets a new version with the old xmin. */
static bool
was_only_locked(const struct gw_feed_change *c)
{
	return str_eq(data_of(c->before), data_of(c->after)) &&
	       cl_row_xmin(c->before) == cl_row_xmin(c->after);
}

static struct err *
add_change(struct collector *x, const struct gw_feed_change *c)
{
	if (c->before.len && c->after.len && !cl_row_is_newcomer(c->after))
		return was_only_locked(c) ? NULL : add(x, GW_PHASE_UPDATE, c);
	if (c->before.len)
		TRY(add(x, GW_PHASE_DELETE, c));
	return c->after.len ? add(x, GW_PHASE_INSERT, c) : NULL;
}

static struct err *
take_versions(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	struct collector *x = arg;

	for (uint32_t i = 0; i < page->n_rows; i++) {
		const struct cl_row *row = &page->rows[i];
		struct gw_feed_change c = {.after = live(row->value)};
		const struct gw_feed_epoch *epoch;
		struct cl_row_head head;
		uint16_t slot;
		uint32_t id;

		if (!cl_row_head(row->value, &head) ||
		    !cl_key_split(row->key, &id, &slot, &c.pk))
			return ERR(a, ERRCODE_DATA_CORRUPTED,
			    "a node sent a malformed row");
		if (head.stamp <= x->pass->copy.since)
			continue;
		c.stamp = head.stamp;
		epoch = gw_feed_epoch_at(x->pass, c.stamp);
		c.table = map_get(epoch->tables, MAP_KEY(&id));
		if (!c.table || (c.table->fresh && c.stamp == epoch->from))
			continue;
		if (i + 1 < page->n_rows && str_eq(row[1].key, row->key))
			c.before = live(row[1].value);
		TRY(add_change(x, &c));
	}
	return NULL;
}

/* ---- tables that a commit has made or emptied ---- */

static struct err *
take_rows(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	struct collector *x = arg;

	(void)a;
	for (uint32_t i = 0; i < page->n_rows; i++) {
		x->whole.pk = str_skip(page->rows[i].key, CL_KEY_PREFIX);
		x->whole.after = page->rows[i].value;
		if (!cl_is_chunk(x->whole.pk))
			TRY(add(x, GW_PHASE_INSERT, &x->whole));
	}
	return NULL;
}

static struct err *
add_fresh(struct collector *x, struct gw_feed_table *t, cl_stamp stamp)
{
	struct gw_feed_pass *p = x->pass;

	x->whole = (struct gw_feed_change){.stamp = stamp, .table = t};
	if (t->truncated && !mutate("feed_omits_truncate"))
		TRY(add(x, GW_PHASE_TRUNCATE, &x->whole));
	return t->stored->partitioning.strategy
		   ? NULL
		   : gw_feed_read(p, p->arena, t,
			 &(struct gw_copy){
			     .until = stamp, .end = CL_CHUNKS_FROM},
			 take_rows, x);
}

struct err *
gw_feed_read(struct gw_feed_pass *p, struct arena *a,
    const struct gw_feed_table *t, struct gw_copy *what, gw_copy_fn *fn,
    void *arg)
{
	struct err *e;

	what->tables = p->copy.tables;
	while (what->tables->id != t->stored->id)
		ASSERT(++what->tables < p->copy.tables + p->copy.n_tables);
	what->n_tables = 1;
	what->names = p->copy.names;
	e = gw_copy_rows(p->feed->f.job, a, what, fn, arg);
	p->copy.too_old |= what->too_old;
	return e;
}

struct err *
gw_feed_collect(struct gw_feed_pass *p)
{
	struct collector x = {
	    .pass = p, .scratch = arena_new(p->arena, "change")};
	struct str id;
	void *t;

	p->changes = gw_feed_sorter(p, p->arena, 2);
	p->copy.changes = true;
	TRY(gw_copy_rows(
	    p->feed->f.job, p->arena, &p->copy, take_versions, &x));
	for (uint32_t i = 1; i < p->n_epochs; i++)
		for (size_t at = 0;
		     map_next(p->epochs[i]->tables, &at, &id, &t);)
			if (((struct gw_feed_table *)t)->fresh)
				TRY(add_fresh(&x, t, p->epochs[i]->from));
	return NULL;
}
