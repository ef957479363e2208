#include "gateway/lock/writers.h"

#include "base/mutate.h"
#include "cluster/feature.h"
#include "gateway/kv/source_int.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/relay/relay.h"
#include "sql/bind/compatibility.h"

/* So many keys of any length fit into a letter. */
#define ASKED_MAX (CL_RELAY_BODY_MAX / CL_KEY_MAX / 2)
/* After a wait, the later rows are read again in steps of this size. */
#define REREAD_MAX 1024u
/* A holder is unknown while its grant is on the way to its gateway. */
#define ASKS_MAX  3u
#define ANSWER_US 1000000u

struct awaiting {
	struct sql_source *src;
	struct arena *arena;
	const struct sql_get_req *what;
	const struct str *keys;
	struct sql_row *rows;
	bool *found;
};

/* A row that was locked, or has gone. */
struct doubt {
	size_t at; /* among the keys */
	enum { HOLDER_UNKNOWN, ONLY_LOCKED, WRITTEN } state;
	cl_stamp writer; /* the age of its transaction, if WRITTEN */
};

static struct err *
read_run(
    const struct awaiting *w, struct sql_lock_req lock, size_t from, size_t n)
{
	struct sql_get_req what = *w->what;

	what.lock = lock;
	memset(w->rows + from, 0, n * sizeof *w->rows);
	return gw_source_get(w->src, w->arena, &what, w->keys + from, n,
	    w->rows + from, w->found + from);
}

/* FOR SHARE conflicts with every lock under which a row can be written. */
static struct sql_lock_req
against_writers(enum sql_row_wait wait)
{
	return (struct sql_lock_req){
	    .strength = SQL_ROW_SHARE, .wait = wait, .always = true};
}

/* A gateway may claim a lock that it has lost, so a writer's claim wins. */
static void
take_holders(const struct cl_row_holders *in, struct doubt *ds, uint32_t n)
{
	for (uint32_t i = 0; i < in->n_holders; i++) {
		const struct cl_row_holder *h = &in->holders[i];

		if (h->key >= n || ds[h->key].state == WRITTEN)
			continue;
		ds[h->key].state = ONLY_LOCKED;
		if (h->written && !mutate("writer_taken_for_locker")) {
			ds[h->key].state = WRITTEN;
			ds[h->key].writer = h->age;
		}
	}
}

/* Returns false if the gateways have not all answered. */
static bool
ask_holders(const struct awaiting *w, struct doubt *ds, uint32_t n)
{
	struct gw_stmt *s = gw_source_of(w->src)->stmt;
	struct arena *a = arena_new(w->arena, "row holders");
	struct cl_row_holders_get m = {.table = w->what->table->id,
	    .keys = NEW_N(a, struct cl_link_key, n),
	    .n_keys = n};
	const struct gw_letter letter = {.kind = CL_MSG_ROW_HOLDERS_GET,
	    .msg = &m,
	    .deadline_us = gw_stmt_within(s, ANSWER_US)};
	const struct cl_relay_sent *sent = NULL;
	bool answered;

	for (uint32_t i = 0; i < n; i++)
		m.keys[i].key = w->keys[ds[i].at];
	if (s->worker->relay)
		sent = gw_relay_send(s->worker->relay, a, &letter);
	answered = sent != NULL;
	for (uint32_t i = 0; answered && i < sent->n_answers; i++) {
		void *in;

		if (!cl_msg_decode(
			a, CL_MSG_ROW_HOLDERS, sent->answers[i].body, &in))
			take_holders(in, ds, n);
	}
	arena_free(a);
	return answered;
}

bool
gw_writers_none(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, struct str key)
{
	const struct awaiting w = {s, a, what, &key, NULL, NULL};
	struct doubt d = {0};

	return ask_holders(&w, &d, 1) && d.state == ONLY_LOCKED;
}

/* Reads rows whose holders had not written them when they answered. */
static struct err *
read_locked(const struct awaiting *w, const struct doubt *ds, uint32_t n)
{
	struct awaiting some = *w;
	struct str *keys = NEW_N(w->arena, struct str, n + 1);

	some.keys = keys;
	some.rows = NEW_N(w->arena, struct sql_row, n + 1);
	some.found = NEW_N(w->arena, bool, n + 1);
	for (uint32_t i = 0; i < n; i++)
		keys[i] = w->keys[ds[i].at];
	if (n)
		TRY(read_run(&some, (struct sql_lock_req){0}, 0, n));
	for (uint32_t i = 0; i < n; i++) {
		w->rows[ds[i].at] = some.rows[i];
		w->found[ds[i].at] = some.found[i];
	}
	return NULL;
}

/* Most holders end within moments, which is cheaper to await than to ask about.
 * A holder that stays unknown may be a writer. */
static struct err *
await_row(const struct awaiting *w, struct doubt *d)
{
	struct sql_lock_req lock = against_writers(SQL_ROW_AWAIT);

	for (unsigned i = 0; d->state == HOLDER_UNKNOWN && i < ASKS_MAX; i++) {
		struct sql_lock_req briefly = lock;
		bool busy = false;
		struct err *e;

		briefly.busy = &busy;
		e = read_run(w, briefly, d->at, 1);
		if (!busy)
			return e;
		if (!ask_holders(w, d, 1))
			break;
	}
	if (d->state == ONLY_LOCKED)
		return read_locked(w, d, 1);
	lock.holder = d->writer;
	lock.busy = w->what->lock.busy;
	return read_run(w, lock, d->at, 1);
}

/* Resolves the first doubts, up to one that may take a wait. Returns that one
 * in *awaited, or NULL. */
static struct err *
resolve(const struct awaiting *w, struct doubt *ds, uint32_t n,
    struct doubt **awaited)
{
	uint32_t locked = 0;

	if (n > 1)
		(void)ask_holders(w, ds, n);
	while (locked < n && ds[locked].state == ONLY_LOCKED)
		locked++;
	*awaited = locked < n ? &ds[locked] : NULL;
	TRY(read_locked(w, ds, locked));
	return *awaited ? await_row(w, *awaited) : NULL;
}

struct err *
gw_writers_await(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	const struct awaiting w = {s, a, what, keys, rows, found};
	struct doubt ds[ASKED_MAX], *awaited;

	ASSERT(gw_has_level(gw_source_of(s)->stmt, CL_FEATURE_ROW_HOLDERS));
	/* The rows from `at` up to `read` were read after the last wait. */
	for (size_t at = 0, read = 0; at < n;) {
		uint32_t k = 0;

		if (at == read) {
			read = at && n - at > REREAD_MAX ? at + REREAD_MAX : n;
			TRY(read_run(
			    &w, against_writers(SQL_ROW_PEEK), at, read - at));
		}
		for (; at < read && k < ASKED_MAX; at++)
			if (!found[at])
				ds[k++] = (struct doubt){.at = at};
		if (!k)
			continue;
		TRY(resolve(&w, ds, k, &awaited));
		if (awaited)
			at = read = awaited->at + 1;
	}
	return NULL;
}

/* ---- duplicates ---- */

static const struct cl_table *
table_of_owners(const struct gw_duplicates *d)
{
	return cl_catalog_table(d->env->catalog, d->table->index->table);
}

bool
gw_duplicates_have_owners(const struct gw_duplicates *d)
{
	const struct gw_stmt *s = gw_source_of(d->src)->stmt;

	return d->table->index && (s->locks || s->alone) &&
	       !cl_id_is_temp(d->table->id) && table_of_owners(d) &&
	       gw_has_level(s, CL_FEATURE_ROW_HOLDERS) &&
	       !sql_written_for(d->arena, d->env, SQL_RELEASE_11) &&
	       !mutate("owner_not_awaited");
}

static struct err *
get_unwritten(const struct gw_duplicates *d, struct sql_get_req what,
    const struct str *keys, size_t n, struct sql_row *rows, bool *found)
{
	what.lock = against_writers(SQL_ROW_WRITERS);
	what.lock.busy = d->busy;
	return d->src->ops->get(d->src, d->arena, &what, keys, n, rows, found);
}

struct err *
gw_duplicates_await_owners(
    const struct gw_duplicates *d, const struct str *owners, size_t n)
{
	return get_unwritten(d,
	    (struct sql_get_req){.table = table_of_owners(d)}, owners, n,
	    NEW_N(d->arena, struct sql_row, n), NEW_N(d->arena, bool, n));
}

/* An owner that keeps its entry through one wait is not awaited again, so that
 * later writers cannot starve the statement. */
struct err *
gw_duplicates_find(const struct gw_duplicates *d, const struct str *keys,
    size_t n, struct sql_row *rows, bool *found)
{
	const struct gw_stmt *s = gw_source_of(d->src)->stmt;
	const uint32_t column = d->table->n_columns; /* of the owner's key */
	const struct sql_get_req what = {.table = d->table,
	    .columns = &column,
	    .n_columns = gw_duplicates_have_owners(d)};
	struct str *awaited = NEW_N(d->arena, struct str, n);
	struct str *owners = NEW_N(d->arena, struct str, n);

	for (;;) {
		size_t k = 0;

		TRY(get_unwritten(d, what, keys, n, rows, found));
		for (size_t i = 0; what.n_columns && i < n; i++)
			if (found[i] &&
			    !str_eq(rows[i].vals->u.s, awaited[i]) &&
			    gw_rowlocks_granted(s->locks,
				d->table->index->table,
				rows[i].vals->u.s) < SQL_ROW_SHARE)
				owners[k++] = awaited[i] = rows[i].vals->u.s;
		if (!k)
			return NULL;
		TRY(gw_duplicates_await_owners(d, owners, k));
	}
}
