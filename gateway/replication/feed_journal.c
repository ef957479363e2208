/* Reads an interval of the journal, and sends its records in commit order.
 *
 * Transactions on different nodes may share a stamp. They take the LSNs up to
 * it in the order of their keys, so that the last one has the stamp itself. */
#include <stdlib.h>

#include "base/order.h"
#include "cluster/hierarchy.h"
#include "cluster/journal.h"
#include "cluster/row.h"
#include "cluster/system_column.h"
#include "gateway/kv/snapshot.h"
#include "gateway/replication/feed_int.h"

/* A consumer may confirm the end of a commit, plus one, without confirming the
 * next one. */
#define LSNS_PER_COMMIT   2u
#define COMMITS_PER_STAMP (CL_STAMP_STEP / LSNS_PER_COMMIT)
/* More stamps than this are sorted on another thread. */
#define SORT_IN_PLACE_MAX 50000u
/* The nodes' change lists serve a reader that is at most so far behind. One
 * that has caught up with its range scans would read their pieces again. */
#define RECENT             CL_STAMP_OF_MS(5000)
#define RECENT_AFTER_RANGE CL_STAMP_OF_MS(60000)
#define FIRST_XID          3u /* PostgreSQL reserves the lower ones */

/* ---- reading ---- */

struct collector {
	struct gw_feed_pass *pass;
	cl_stamp since;
	cl_stamp oldest_later; /* key time of the pieces after the interval */
	struct arena *piece;   /* of the one that was decompressed last */
};

static struct err *
add_piece(
    struct gw_feed_pass *p, cl_stamp stamp, struct str pk, struct str bytes)
{
	struct val value = val_str(EX_BYTEA, bytes);
	char key[sizeof stamp + CL_JOURNAL_KEY_BYTES];

	for (size_t i = 0; i < sizeof stamp; i++)
		key[i] = (char)(stamp >> (56 - 8 * i));
	memcpy(key + sizeof stamp, pk.p, CL_JOURNAL_KEY_BYTES);
	TRY(gw_feed_count(p, stamp, sizeof key + bytes.len));
	return sql_sorter_add(p->changes, str_of(key, sizeof key), &value);
}

static struct err *
take_pieces(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	struct collector *x = arg;
	struct gw_feed_pass *p = x->pass;

	for (const struct cl_row *row = page->rows;
	     row < page->rows + page->n_rows; row++) {
		struct str pk = str_skip(row->key, CL_KEY_PREFIX), bytes;
		struct cl_journal_key k;
		struct cl_row_head head;

		if (!cl_row_head(row->value, &head) ||
		    !cl_journal_key_get(pk, &k))
			return cl_journal_malformed(a);
		if (head.flags & CL_ROW_TOMBSTONE || head.stamp <= x->since ||
		    k.database != p->feed->use->slot.database)
			continue;
		if (head.stamp > p->copy.until) {
			x->oldest_later = cl_stamp_min(x->oldest_later, k.time);
			continue;
		}
		/* A page of compressed pieces can expand a thousandfold. */
		if (k.size > row->value.len)
			TRY(gw_stmt_breathe(p->feed->f.job->stmt, a));
		arena_reset(x->piece);
		TRY(cl_journal_piece_get(x->piece, row->value, &bytes));
		TRY(add_piece(p, head.stamp, pk, bytes));
		if (k.number)
			continue;
		p->commits = arena_more(p->arena, p->commits, p->n_commits,
		    &p->cap_commits, sizeof *p->commits);
		p->commits[p->n_commits++] = head.stamp;
	}
	return NULL;
}

static struct err *
scan(struct collector *x, struct gw_copy what)
{
	struct gw_raw_table table = {CL_TABLE_OUTCOMES, CL_PLACEMENT_DEFAULT};
	struct gw_feed_pass *p = x->pass;

	what.tables = &table;
	what.n_tables = 1;
	what.names = p->copy.names;
	p->bytes = p->lead = 0;
	p->n_commits = 0;
	sql_sorter_free(p->changes);
	p->changes = gw_feed_sorter(p, p->arena, 1);
	return gw_copy_rows(p->feed->f.job, p->arena, &what, take_pieces, x);
}

/* Pieces never change, so the present rows are as good as their history. A
 * piece's time is below its stamp, but by no fixed amount. So the range begins
 * with the oldest piece that an earlier scan has left over. That bound holds
 * for the commits which the first of those scans could see. */
static struct err *
scan_range(struct collector *x, struct gw_snapshot *now)
{
	struct gw_feed_pass *p = x->pass;
	struct gw_feed_state *feed = p->feed;
	uint32_t database = feed->use->slot.database;
	bool bounded = p->copy.until <= feed->bounded_until;
	struct err *e;

	TRY(gw_snapshot_take(now, feed->f.job->stmt, p->arena, p->copy.until));
	x->oldest_later = p->copy.until;
	e = scan(x, (struct gw_copy){
			.until = cl_stamp_max(now->kept.stamp, p->copy.until),
			.start = cl_journal_bound(p->arena, database,
			    bounded ? feed->oldest_time : 0),
			.end = cl_journal_bound(
			    p->arena, database, p->copy.until + 1)});
	p->oldest_time = x->oldest_later;
	p->bounded_until = bounded ? feed->bounded_until : now->kept.stamp;
	/* The slot has lost nothing. */
	if (err_is(e, ERRCODE_SNAPSHOT_TOO_OLD))
		return ERR(p->arena, ERRCODE_SERIALIZATION_FAILURE,
		    "the replication journal moved while it was read");
	return e;
}

struct err *
gw_feed_collect_journal(struct gw_feed_pass *p)
{
	struct gw_owner *owner = &p->feed->use->owner;
	struct collector x = {
	    p, p->feed->f.position, 0, arena_new(p->arena, "piece")};
	struct gw_snapshot *now;
	struct err *e = NULL;
	bool passed =
	    p->feed->bounded_until && p->copy.until > p->feed->bounded_until;
	bool recent = x.since + (passed ? RECENT_AFTER_RANGE : RECENT) >
		      cl_stamp_of_us(gw_peers_time_us(owner->worker->peers));

	if (recent)
		e = scan(&x, (struct gw_copy){.since = x.since,
				 .until = p->copy.until,
				 .start = cl_journal_bound(p->arena,
				     p->feed->use->slot.database, 0)});
	if (!recent || err_is(e, ERRCODE_SNAPSHOT_TOO_OLD)) {
		now = gw_snapshot_new(p->arena, owner->worker);
		e = scan_range(&x, now);
		gw_snapshot_unref(now);
	}
	TRY(e);
	/* Unread pieces are removed only after the slot is dropped or lost. */
	TRY(gw_owner_catch_up(owner, p->arena));
	return gw_slot_check(p->feed->use, p->arena);
}

/* ---- one record ---- */

struct reader {
	struct gw_feed_pass *pass;
	struct arena *row, *record;
	/* The next piece; `more` is false after the last one. */
	bool more;
	cl_stamp stamp;
	struct cl_journal_key key;
	struct str bytes;

	uint32_t records; /* that are done */
	struct cl_journal_head head;
	struct buf partial; /* of an entry that goes on in the next piece */
	struct gw_feed_epoch *epoch;
	struct gw_feed_epoch
	    *own; /* the same, after the record's definitions */
	const struct cl_object **defined; /* that are not in it yet */
	uint32_t n_defined, cap_defined;
};

static struct err *
next_piece(struct reader *r)
{
	struct val *row;
	struct str key;
	struct cur in;

	TRY(sql_sorter_next(r->pass->changes, &key, &row));
	r->more = row != NULL;
	if (!row)
		return NULL;
	in = cur_of(key);
	r->stamp = cur_be64(&in);
	(void)cl_journal_key_get(str_skip(key, sizeof r->stamp), &r->key);
	r->bytes = row[0].u.s;
	return NULL;
}

static struct err *
note_definition(struct reader *r, const struct cl_journal_entry *e)
{
	const struct cl_catalog *view = r->epoch->env.catalog;
	struct cl_object *o = NEW(r->record, struct cl_object);

	*o = (struct cl_object){.kind = (enum cl_kind)e->flags, .id = e->id};
	if (e->object.len)
		TRY(cl_object_decode(r->record, o->kind, o->id,
		    arena_str(r->record, e->object), o));
	o->deleted = !e->object.len;
	o->version = cl_catalog_version(view) + 1;
	o->stamp = r->stamp;
	for (uint32_t i = 0; i < r->n_defined && e->flags == CL_TABLE; i++)
		if (r->defined[i]->kind == o->kind &&
		    r->defined[i]->id == o->id)
			r->defined[i] = r->defined[--r->n_defined];
	r->defined = arena_more(r->record, r->defined, r->n_defined,
	    &r->cap_defined, sizeof(const struct cl_object *));
	r->defined[r->n_defined++] = o;
	return NULL;
}

static void
use_epoch(struct reader *r, struct gw_feed_epoch *epoch, bool own)
{
	ex_user_types_use(&epoch->types);
	if (r->own)
		arena_free(r->own->arena);
	r->epoch = epoch;
	r->own = own ? epoch : NULL;
	r->n_defined = 0;
}

static void
apply_definitions(struct reader *r)
{
	const struct cl_catalog *view = r->epoch->env.catalog;

	use_epoch(r,
	    gw_feed_epoch_new(r->pass->feed,
		cl_catalog_apply(view, cl_catalog_version(view) + 1, r->defined,
		    r->n_defined),
		r->stamp, NULL),
	    true);
}

static struct err *
send_truncate(struct reader *r, const struct cl_journal_entry *e)
{
	struct gw_feed_state *feed = r->pass->feed;
	struct gw_shown_table **tables = NEW_N(
	    r->row, struct gw_shown_table *, e->oids.len / sizeof(uint32_t));
	uint32_t n = 0;

	for (struct cur in = cur_of(e->oids); in.left;) {
		const struct cl_table *stored =
		    cl_table_by_oid(r->epoch->env.catalog, cur_be32(&in));
		struct gw_feed_table *t =
		    stored ? gw_feed_table_of(feed, r->epoch, stored->id)
			   : NULL;

		if (!t || t->shown.table != t->stored ||
		    !(t->operations & CL_PUBLISH_TRUNCATE))
			continue;
		TRY(t->refusal);
		tables[n++] = &t->shown;
	}
	if (!n)
		return NULL;
	TRY(gw_feed_begin(feed, r->row));
	return feed->f.output.plugin->truncate(
	    &feed->f.output, r->row, tables, n, e->flags);
}

static struct err *
send_message(struct reader *r, const struct cl_journal_entry *e)
{
	struct gw_feed_state *feed = r->pass->feed;
	struct gw_output *o = &feed->f.output;

	if (!o->wants_messages)
		return NULL;
	if (!r->head.standalone)
		TRY(gw_feed_begin(feed, r->row));
	else if (!feed->f.in_transaction)
		o->lsn = gw_output_end_lsn(o);
	return o->plugin->message(o, r->row,
	    &(struct gw_message_event){
		!r->head.standalone, e->prefix, e->content});
}

static struct err *
take_entry(struct reader *r, const struct cl_journal_entry *e)
{
	struct gw_feed_state *feed = r->pass->feed;

	if (e->kind == CL_JOURNAL_DEFINITION)
		return note_definition(r, e);
	if (r->n_defined)
		apply_definitions(r);
	arena_reset(r->row);
	feed->f.output.lsn++;
	if (e->kind == CL_JOURNAL_MESSAGE)
		return send_message(r, e);
	if (e->kind == CL_JOURNAL_TRUNCATE)
		return send_truncate(r, e);
	return gw_feed_send_entry(feed, r->row, r->epoch, e);
}

static struct err *
take_bytes(struct reader *r, struct str bytes)
{
	struct cl_journal_entry e;
	struct cur in;

	if (r->partial.len) {
		buf_str(&r->partial, bytes);
		bytes = buf_view(&r->partial);
		TRY(arena_check(r->record));
	}
	in = cur_of(bytes);
	while (cl_journal_entry_get(&in, &e))
		TRY(take_entry(r, &e));
	if (in.bad)
		return cl_journal_malformed(r->pass->arena);
	if (!r->partial.len)
		buf_str(&r->partial, str_of(in.p, in.left));
	else if (in.left < r->partial.len)
		memmove(r->partial.p, in.p, in.left);
	r->partial.len = in.left;
	return NULL;
}

/* As in PostgreSQL, the LSNs of a transaction's changes rise, and may be below
 * those of the previous commit. */
static struct err *
begin_record(struct reader *r)
{
	struct gw_output *o = &r->pass->feed->f.output;
	struct cur in = cur_of(r->bytes);

	if (r->key.number || !cl_journal_head_get(&in, &r->head) ||
	    r->head.changes >= o->commit_lsn)
		return cl_journal_malformed(r->pass->arena);
	r->bytes = str_of(in.p, in.left);
	use_epoch(r, gw_feed_epoch_at(r->pass, r->stamp), false);
	arena_reset(r->record);
	r->defined = NULL;
	r->cap_defined = 0;
	buf_init(&r->partial, r->record);
	o->stamp = r->stamp;
	o->origin = arena_str(r->record, r->head.origin);
	o->lsn = o->commit_lsn - r->head.changes - 1;
	if (r->pass->feed->f.in_transaction)
		return NULL;
	o->xid = (uint32_t)(r->head.xid ? r->head.xid
					: cl_xid_of_stamp(o->commit_lsn));
	if (r->head.standalone)
		o->xid = 0;
	else if (o->xid < FIRST_XID)
		o->xid += FIRST_XID;
	return NULL;
}

static struct err *
send_record(struct reader *r)
{
	struct gw_feed *f = &r->pass->feed->f;
	struct cl_journal_key at = r->key;
	uint64_t bytes = 0;
	bool wanted;

	TRY(begin_record(r));
	wanted = f->output.commit_lsn > f->position &&
		 !(f->output.only_local && f->output.origin.len);
	do {
		if (r->key.number != at.number++)
			return cl_journal_malformed(r->pass->arena);
		bytes += r->bytes.len;
		TRY(gw_stmt_breathe(f->job->stmt, r->pass->arena));
		if (wanted)
			TRY(take_bytes(r, r->bytes));
		TRY(next_piece(r));
	} while (r->more && r->stamp == f->output.stamp &&
		 r->key.writer == at.writer && r->key.time == at.time);
	r->records++;
	return bytes == r->head.bytes && !r->partial.len
		   ? NULL
		   : cl_journal_malformed(r->pass->arena);
}

/* ---- the interval ---- */

static void
sort_commits(void *arg)
{
	struct gw_feed_pass *p = arg;

	qsort(p->commits, p->n_commits, sizeof *p->commits, order_u64);
}

/* Of the next record. If a stamp has too many, the first ones share an LSN. */
static uint64_t
commit_lsn(const struct reader *r)
{
	const struct gw_feed_pass *p = r->pass;
	uint32_t later = 0;

	while (later < COMMITS_PER_STAMP - 1 &&
	       r->records + later + 1 < p->n_commits &&
	       p->commits[r->records + later + 1] == r->stamp)
		later++;
	return r->stamp - (uint64_t)later * LSNS_PER_COMMIT;
}

/* Records with the same LSN are sent as one transaction. */
static struct err *
send_all(struct reader *r)
{
	struct gw_feed_state *feed = r->pass->feed;
	struct gw_output *o = &feed->f.output;

	if (r->pass->n_commits > SORT_IN_PLACE_MAX)
		fiber_compute(
		    feed->use->owner.worker->world, sort_commits, r->pass);
	else if (r->pass->n_commits)
		sort_commits(r->pass);
	TRY(next_piece(r));
	while (r->more && !feed->f.enough && commit_lsn(r) <= feed->f.last) {
		o->commit_lsn = commit_lsn(r);
		do
			TRY(send_record(r));
		while (r->more && commit_lsn(r) == o->commit_lsn);
		TRY(gw_feed_commit(feed, r->row));
	}
	return NULL;
}

struct err *
gw_feed_send_journal(struct gw_feed_pass *p)
{
	struct reader r = {.pass = p,
	    .row = arena_new(p->arena, "row"),
	    .record = arena_new(p->arena, "record")};
	struct gw_feed_state *feed = p->feed;
	struct err *e = send_all(&r);

	if (e)
		e = err_copy(p->arena, e);
	use_epoch(&r, p->epochs[0], false);
	feed->f.output.origin = STR_NONE;
	if (e || feed->f.enough || !p->bounded_until)
		return e;
	feed->oldest_time = p->oldest_time;
	feed->bounded_until = p->bounded_until;
	return NULL;
}
