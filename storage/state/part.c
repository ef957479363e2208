#include "storage/state/part.h"

#include "cluster/chunk.h"
#include "cluster/key.h"

/* The usual encoded sizes of a Prepare without keys, and of the kind and the
 * lengths of a write. */
#define HEAD_BYTES        112u
#define KEY_FRAMING_BYTES 4u

/* Nobody waits for a part to be granted its locks. */
static void
granted_ev(struct st_lock_req *req)
{
	(void)req;
}

void
st_part_reference_put(struct buf *b, uint64_t index)
{
	buf_u8(b, ST_PART_REFERENCE);
	buf_le64(b, index);
}

bool
st_part_reference_get(struct str record, uint64_t *index)
{
	struct cur c = cur_of(record);

	if (cur_u8(&c) != ST_PART_REFERENCE)
		return false;
	*index = cur_le64(&c);
	return cur_done(&c);
}

size_t
st_part_bytes(const struct st_entry *e)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < e->n_shared; i++)
		bytes += e->shared[i].len;
	for (uint32_t i = 0; i < e->n_writes; i++)
		bytes += e->writes[i].key.len + e->writes[i].value.len;
	return bytes;
}

static void
make_wants(struct st_part *p)
{
	const struct st_entry *e = &p->e;
	size_t count = (size_t)e->n_shared + e->n_writes;
	struct st_lock_want *wants =
	    NEW_N(p->arena, struct st_lock_want, count + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < e->n_shared; i++)
		wants[n++].key = e->shared[i];
	for (uint32_t i = 0; i < e->n_writes; i++) {
		wants[n].lock = CL_ROW_UPDATE;
		wants[n].writes = e->writes[i].kind != CL_WRITE_LOCK;
		wants[n++].key = e->writes[i].key;
	}
	st_lock_req_init(&p->locks, wants, n);
	p->memory = count * sizeof *wants + p->size;
	p->n_keys = p->locks.n;
}

static void
make_runs(struct st_part *p, bool fingerprints)
{
	struct st_lock_req *r = &p->locks;

	st_lock_req_init(r, NULL, 0);
	p->memory = sizeof *p;
	r->n_runs =
	    st_key_runs_of(p->arena, &p->e, fingerprints, &r->runs, &p->memory);
	for (uint32_t i = 0; i < r->n_runs; i++) {
		r->runs[i].req = r;
		p->n_keys += r->runs[i].n_keys;
	}
}

static void
copy_entry(struct st_part *p, const struct st_entry *e)
{
	struct err *err;
	struct buf b;

	buf_init(&b, p->rows);
	buf_reserve(&b, p->size);
	st_entry_encode(&b, e);
	p->bytes = buf_view(&b);
	p->size = b.len;
	err = st_entry_decode(p->rows, p->bytes, &p->e);
	ASSERT(!err);
}

/* A part that only refers to its log entry shares that entry's rows. The log
 * keeps an entry in memory until it is applied or its leader has stepped down,
 * and by then the part is written or dropped. */
struct st_part *
st_part_new(
    struct arena *parent, const struct st_entry *e, enum st_part_form form)
{
	struct arena *a = arena_new(parent, "prepared part");
	struct st_part *p = NEW(a, struct st_part);
	struct st_entry bare = *e;

	p->arena = a;
	p->rows = arena_new(a, "prepared rows");
	p->large = form != ST_PART_WHOLE;
	p->in_log = p->large && (e->part & CL_PART_PUSHABLE);
	p->size = HEAD_BYTES + st_part_bytes(e) +
		  ((size_t)e->n_shared + e->n_writes) * KEY_FRAMING_BYTES;
	bare.n_riders = 0;
	bare.riders = NULL;
	if (p->in_log)
		p->e = bare;
	else
		copy_entry(p, &bare);
	/* The list outlasts the rows. */
	if (e->n_participants)
		p->e.participants = arena_dup(a, e->participants,
		    e->n_participants * sizeof *e->participants);
	if (p->large)
		make_runs(p, form == ST_PART_FINGERPRINTS);
	else
		make_wants(p);
	p->locks.granted = granted_ev;
	p->locks.prepared = true;
	p->locks.age = e->age;
	p->locks.txn = e->txn;
	p->locks.owner = p;
	p->deletions = cl_chunk_deletions(e->writes, e->n_writes);
	return p;
}

void
st_part_written(struct st_part *p)
{
	if (!p->rows || !p->large)
		return;
	p->e.shared = NULL;
	p->e.writes = NULL;
	p->e.n_shared = p->e.n_writes = 0;
	p->bytes = STR_NONE;
	arena_free(p->rows);
	p->rows = NULL;
}

/* As st_part_writes understands an upper bound. */
static bool
is_below(struct str key, struct str to)
{
	if (cl_key_is_interleaved(to) && to.len == CL_KEY_PREFIX)
		return memcmp(key.p, to.p, sizeof(uint32_t)) <= 0;
	return !to.len || cl_key_cmp(key, to) < 0;
}

static bool
is_in_slots(struct str key, struct str from, struct str to)
{
	return !cl_key_is_interleaved(from) || !cl_key_is_interleaved(to) ||
	       (cl_key_slot_of(from) <= cl_key_slot_of(key) &&
		   cl_key_slot_of(key) <= cl_key_slot_of(to));
}

bool
st_part_writes(const struct st_part *p, struct str from, struct str to)
{
	const struct st_lock_req *r = &p->locks;

	for (uint32_t i = 0; i < r->n_runs; i++)
		if ((r->runs[i].holds & ST_RUN_WRITES) &&
		    cl_key_cmp(r->runs[i].last, from) >= 0 &&
		    is_below(r->runs[i].first, to))
			return true;
	for (uint32_t i = st_lock_req_from(r, from);
	     i < r->n && is_below(r->wants[i].key, to); i++)
		if (r->wants[i].writes &&
		    is_in_slots(r->wants[i].key, from, to))
			return true;
	return false;
}

static bool
run_guards(const struct st_key_run *run, const struct cl_catalog *c)
{
	struct cur key = cur_of(run->first);

	return run->fences || ((run->holds & ST_RUN_SHARED) &&
				  cl_is_referred(c, cur_be32(&key)));
}

bool
st_part_guards(const struct st_part *p, const struct cl_catalog *c)
{
	uint32_t last = 0;

	for (uint32_t i = 0; i < p->locks.n_runs; i++)
		if (run_guards(&p->locks.runs[i], c))
			return true;
	for (uint32_t i = 0; i < p->locks.n; i++) {
		const struct st_lock_want *w = &p->locks.wants[i];
		uint32_t table;
		uint16_t slot;
		struct str pk;

		if (w->writes)
			continue;
		/* Only for a parent that is about to go. */
		if (w->lock == CL_ROW_UPDATE)
			return true;
		if (!cl_key_split(w->key, &table, &slot, &pk) || table == last)
			continue;
		if (cl_is_referred(c, table))
			return true;
		last = table;
	}
	return false;
}
