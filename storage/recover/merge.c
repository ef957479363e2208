/* Merges the survivors' rows and the replayed writes. A key does not depend on
 * its Raft group, and its versions have rising stamps, so the highest wins. */
#include <stdlib.h>

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/row.h"
#include "storage/recover/state.h"
#include "storage/rows/slice.h"

#define ROWS_FROM STR("\0\0\0\3") /* after the catalog's tables */
#define ROWS_END  STR("\xff")

struct version {
	struct str key, value; /* no value: a deletion */
	cl_stamp stamp;
	/* Of a replayed write: */
	const struct st_rc_replica *replica;
	cl_stamp logged;
	uint32_t number;
};

struct st_rc_merge {
	struct st_recovery *recovery;
	struct version *writes;
	uint32_t n_writes, cap_writes, next_write;
	const struct st_rc_range *ranges;
	uint32_t n_ranges, next_range;
	struct arena *pages;          /* of the readers */
	struct st_rc_reader *readers; /* by survivor; NULL before any range */
	struct str end;               /* of their range */
	struct buf key, value;
	struct buf findings; /* lines about the first corrupt rows */
	uint32_t n_findings;
	struct {
		struct st_rc_shard shard;
		const struct st_rc_replica *replica;
	} authorities[CL_SLOTS_MAX]; /* a cache */
};

struct st_rc_merge *
st_rc_merge_new(struct st_recovery *r)
{
	const struct st_rc_range all = {.from = ROWS_FROM, .to = ROWS_END};
	struct st_rc_merge *m = NEW(r->arena, struct st_rc_merge);

	m->recovery = r;
	m->pages = arena_new(r->arena, "pages");
	st_rc_merge_select(m, arena_dup(r->arena, &all, sizeof all), 1);
	buf_init(&m->findings, r->arena);
	buf_init(&m->key, r->arena);
	buf_init(&m->value, r->arena);
	return m;
}

void
st_rc_merge_select(
    struct st_rc_merge *m, const struct st_rc_range *ranges, uint32_t n)
{
	ASSERT(!m->readers);
	m->ranges = ranges;
	m->n_ranges = n;
}

void
st_rc_merge_add(struct st_rc_merge *m, const struct st_rc_replica *x,
    const struct st_entry *e, const struct cl_write *w, cl_stamp stamp)
{
	struct st_recovery *r = m->recovery;

	/* All outcomes are settled before the first row is merged. */
	ASSERT(!m->readers);
	if (w->kind != CL_WRITE_PUT && w->kind != CL_WRITE_DELETE)
		return;
	m->writes = arena_more(r->arena, m->writes, m->n_writes, &m->cap_writes,
	    sizeof *m->writes);
	m->writes[m->n_writes] = (struct version){w->key,
	    w->kind == CL_WRITE_PUT ? w->value : STR_NONE, stamp, x, e->stamp,
	    m->n_writes};
	m->n_writes++;
	if (stamp > r->newest)
		r->newest = stamp;
}

/* If a transaction writes a key twice, the later write in the log wins. */
static int
write_cmp(const void *a, const void *b)
{
	const struct version *x = a, *y = b;
	int order = cl_key_cmp(x->key, y->key);

	if (order)
		return order;
	if (x->logged != y->logged)
		return x->logged < y->logged ? -1 : 1;
	return (x->number > y->number) - (x->number < y->number);
}

static struct err *
enter_range(struct st_rc_merge *m, struct st_rc_range range)
{
	struct st_recovery *r = m->recovery;

	if (!m->readers && m->n_writes)
		qsort(m->writes, m->n_writes, sizeof *m->writes, write_cmp);
	while (m->next_write < m->n_writes &&
	       cl_key_cmp(m->writes[m->next_write].key, range.from) < 0)
		m->next_write++;
	arena_reset(m->pages);
	m->end = range.to;
	m->readers = NEW_N(m->pages, struct st_rc_reader, r->n);
	for (uint32_t i = 0; i < r->n; i++)
		TRY(st_rc_reader_open_rows(
		    &m->readers[i], &r->survivors[i], m->pages, range));
	return NULL;
}

static struct str
lowest_key(const struct st_rc_merge *m)
{
	struct str key = STR_NONE;

	if (m->next_write < m->n_writes &&
	    cl_key_cmp(m->writes[m->next_write].key, m->end) < 0)
		key = m->writes[m->next_write].key;
	for (uint32_t i = 0; i < m->recovery->n; i++) {
		struct str other = m->readers[i].key;

		if (other.len && (!key.len || cl_key_cmp(other, key) < 0))
			key = other;
	}
	return key;
}

/* *key is empty after the last range. */
static struct err *
next_key(struct st_rc_merge *m, struct str *key)
{
	*key = m->readers ? lowest_key(m) : STR_NONE;
	while (!key->len && m->next_range < m->n_ranges) {
		TRY(enter_range(m, m->ranges[m->next_range++]));
		*key = lowest_key(m);
	}
	return NULL;
}

static const struct st_rc_replica *
authority_of(struct st_rc_merge *m, struct st_rc_shard s)
{
	const uint32_t i = s.number % CL_SLOTS_MAX;
	struct st_rc_shard *cached = &m->authorities[i].shard;

	if (cached->table != s.table || cached->number != s.number) {
		*cached = s;
		m->authorities[i].replica = st_rc_authority(m->recovery, s);
	}
	return m->authorities[i].replica;
}

/* The survivor's replica of the present key, or NULL. */
static const struct st_rc_replica *
replica_at(const struct st_rc_merge *m, const struct st_rc_replica *authority,
    uint32_t survivor)
{
	const struct st_rc_group *g = authority ? authority->group : NULL;
	struct st_gid gid;

	if (!g &&
	    st_slice_group_of(m->recovery->catalog, buf_view(&m->key), &gid))
		g = st_rc_group_find(m->recovery, gid.placement, gid.slot);
	return g ? g->replicas[survivor] : NULL;
}

static bool
is_at_key(const struct st_rc_merge *m, uint32_t survivor)
{
	return cl_key_cmp(m->readers[survivor].key, buf_view(&m->key)) == 0;
}

static bool
is_readable(const struct st_rc_merge *m, uint32_t survivor)
{
	struct cl_row_head h;

	return cl_row_head(m->readers[survivor].value, &h);
}

/* A replica whose row is corrupt must not overrule the other survivors. Sets
 * *doubtful if none of those is known to have as new a version. */
static const struct st_rc_replica *
authority_of_row(struct st_rc_merge *m, struct st_rc_shard s, bool *doubtful)
{
	const struct st_recovery *r = m->recovery;
	const struct st_rc_replica *x = authority_of(m, s);

	*doubtful = false;
	for (uint32_t i = 0; i < r->n; i++)
		*doubtful |= (!x || x->survivor == &r->survivors[i]) &&
			     !is_readable(m, i) && is_at_key(m, i);
	if (!*doubtful)
		return x;
	for (uint32_t i = 0; x && i < r->n; i++)
		if (st_rc_stands_in(x->group->replicas[i], x) &&
		    is_at_key(m, i) && is_readable(m, i))
			*doubtful = false;
	return NULL;
}

static void
note_corrupt(struct st_rc_merge *m, uint32_t table, bool replaced)
{
	const struct st_recovery *r = m->recovery;
	const struct cl_object *o = cl_find(r->catalog, CL_TABLE, table);
	struct str pk = str_skip(buf_view(&m->key), CL_KEY_PREFIX);

	/* The checks derive the entries of indexes from the rows. */
	if ((!o && !cl_catalog_sequence(r->catalog, table)) ||
	    m->n_findings++ >= ST_RC_LISTED_MAX)
		return;
	buf_printf(&m->findings, "  %s", st_rc_name(r, table));
	if (o) {
		buf_printf(&m->findings, ": %srow ",
		    cl_is_chunk(pk) ? "a value of " : "");
		st_rc_put_key(r, &o->u.table,
		    cl_is_chunk(pk) ? cl_chunk_owner(pk) : pk, &m->findings);
	}
	buf_printf(&m->findings, " is corrupt, and %s.\n",
	    replaced ? "the version that replaces it may be outdated" : "LOST");
}

uint32_t
st_rc_merge_report(const struct st_rc_merge *m, struct buf *out)
{
	buf_str(out, buf_view(&m->findings));
	if (m->n_findings > ST_RC_LISTED_MAX)
		buf_printf(out, "  %u more rows are corrupt.\n",
		    m->n_findings - ST_RC_LISTED_MAX);
	return m->n_findings;
}

static void
keep(struct st_rc_merge *m, struct str value)
{
	buf_set(&m->value, value);
}

/* Which survivor's row counts among those with one stamp. */
enum trust { IGNORED, SUSPECT, SOUND, AUTHORITATIVE };

/* The keys and stamps of a corrupt replica may be wrong too. */
static enum trust
trust_in(const struct st_rc_replica *x, const struct st_rc_replica *authority)
{
	if (!x || !x->corrupt)
		return x && x == authority ? AUTHORITATIVE : SOUND;
	return authority && st_rc_stands_in(authority, x) ? IGNORED : SUSPECT;
}

/* Up to its floor the authority may have dropped the tombstone that deleted
 * another survivor's row. */
static struct err *
merge_rows(struct st_rc_merge *m, const struct st_rc_replica *authority,
    cl_stamp *newest)
{
	const uint32_t own =
	    authority ? (uint32_t)(authority->survivor - m->recovery->survivors)
		      : 0;
	struct cl_row_head has = {0, 0}, h;
	enum trust best = IGNORED;

	if (authority && is_at_key(m, own))
		(void)cl_row_head(m->readers[own].value, &has);
	for (uint32_t i = 0; i < m->recovery->n; i++) {
		struct st_rc_reader *in = &m->readers[i];
		enum trust trust;

		if (!is_at_key(m, i))
			continue;
		trust = trust_in(replica_at(m, authority, i), authority);
		if (trust != IGNORED && cl_row_head(in->value, &h) &&
		    (!authority || h.stamp == has.stamp ||
			h.stamp > authority->record.floor ||
			mutate("recover_ignores_floor")) &&
		    (h.stamp > *newest ||
			(h.stamp == *newest && trust > best))) {
			*newest = h.stamp;
			best = trust;
			keep(m, in->value);
		}
		TRY(st_rc_reader_next(in));
	}
	return NULL;
}

/* The authority has already applied, or overruled, what other logs have up to
 * its own stamp. */
static void
merge_writes(struct st_rc_merge *m, const struct st_rc_replica *authority,
    cl_stamp *newest)
{
	for (; m->next_write < m->n_writes; m->next_write++) {
		const struct version *w = &m->writes[m->next_write];

		if (cl_key_cmp(w->key, buf_view(&m->key)) != 0)
			break;
		if (w->stamp < *newest ||
		    (authority && w->replica != authority &&
			w->logged <= authority->record.stamp))
			continue;
		*newest = w->stamp;
		keep(m, w->value);
	}
}

struct err *
st_rc_merge_next(struct st_rc_merge *m, struct str *key, struct str *value)
{
	const struct st_recovery *r = m->recovery;

	TRY(next_key(m, key));
	while (key->len) {
		const struct st_rc_shard s = st_rc_shard_of(r, *key);
		const struct st_rc_replica *authority;
		bool doubtful;
		uint32_t placement;
		cl_stamp newest = 0;
		struct cl_row_head h;

		m->key.len = m->value.len = 0;
		buf_str(&m->key, *key);
		authority = authority_of_row(m, s, &doubtful);
		TRY(merge_rows(m, authority, &newest));
		merge_writes(m, authority, &newest);
		if (doubtful && m->key.len >= CL_KEY_PREFIX)
			note_corrupt(m, s.table, newest != 0);
		*key = buf_view(&m->key);
		*value = buf_view(&m->value);
		if (key->len >= CL_KEY_PREFIX && cl_row_head(*value, &h) &&
		    !(h.flags & CL_ROW_TOMBSTONE) &&
		    cl_catalog_rows_of(r->catalog, s.table, &placement) &&
		    !st_rc_is_of_former_owner(r, s.table, newest)) {
			/* A page of a resync can be ahead of every log. */
			cl_row_set_stamp(m->value.p,
			    newest < r->newest ? newest : r->newest);
			break;
		}
		TRY(next_key(m, key));
	}
	return NULL;
}
