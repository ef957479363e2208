#include "storage/runtime/life_int.h"

#include "base/log.h"
#include "storage/runtime/record.h"

#define FORMAT 1u

void
st_life_put(struct buf *b, uint32_t incarnation, struct str life)
{
	ASSERT(life.len == ST_LIFE);
	buf_u8(b, FORMAT);
	buf_le32(b, incarnation);
	buf_str(b, life);
}

bool
st_life_get(struct str bytes, uint32_t *incarnation, uint8_t *life)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c);
	struct str v;

	*incarnation = cur_le32(&c);
	v = cur_bytes(&c, ST_LIFE);
	if (format != FORMAT || !cur_done(&c))
		return false;
	memcpy(life, v.p, ST_LIFE);
	return true;
}

/* ---- in memory ---- */

struct st_lives *
st_lives_new(struct arena *a)
{
	struct st_lives *l = NEW(a, struct st_lives);

	l->known = map_new(a);
	return l;
}

struct st_known *
st_known_find(const struct st_node *n, uint32_t member)
{
	return map_get(n->lives->known, MAP_KEY(&member));
}

struct st_known *
st_known(struct st_node *n, uint32_t member)
{
	struct st_known *k = st_known_find(n, member);

	if (!k) {
		k = NEW(n->arena, struct st_known);
		k->announced.member = member;
		map_put(n->lives->known, MAP_KEY(&member), k);
	}
	return k;
}

struct cl_process
st_known_process(const struct st_node *n, uint32_t member)
{
	const struct st_known *k = st_known_find(n, member);

	if (!k)
		return (struct cl_process){.life = STR("")};
	return (struct cl_process){
	    k->incarnation, str_of(k->life, ST_LIFE), k->generation};
}

bool
st_life_begun(const struct st_node *n)
{
	return n->lives->addr.len > 0;
}

void
st_life_begin(struct st_node *n, struct str addr)
{
	n->lives->addr = addr;
	st_lineage_add(&n->lives->lineage, n->arena,
	    (struct cl_process){
		n->id.incarnation, str_of(n->life, ST_LIFE), 0});
}

/* ---- on disk ---- */

struct piece {
	struct piece *next;
	uint32_t member;
	uint32_t incarnation;
	uint8_t life[ST_LIFE];
};

struct load_job {
	struct arena *arena; /* a root */
	struct piece *pieces;
};

static void
load_job(struct kv *kv, void *arg)
{
	struct load_job *j = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	bool more = kv_seek(c, STR("N"), &k, &v);

	j->pieces = NULL;
	while (more && str_has_prefix(k, STR("N"))) {
		struct piece *p = NEW(j->arena, struct piece);
		struct cur at = cur_of(str_skip(k, 1));

		p->member = cur_be32(&at);
		if (cur_done(&at) && st_life_get(v, &p->incarnation, p->life)) {
			p->next = j->pieces;
			j->pieces = p;
		}
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
}

void
st_lives_load(struct st_node *n)
{
	struct st_scratch *s = st_scratch_new(n, "lives");
	struct load_job j = {.arena = s->arena};

	engine_run(n->engine, ST_LANE_META, ENGINE_READ, load_job, &j);
	for (const struct piece *p = j.pieces; p; p = p->next) {
		struct st_known *l = st_known(n, p->member);

		l->incarnation = p->incarnation;
		memcpy(l->life, p->life, ST_LIFE);
	}
	st_scratch_free(s);
}

struct keep {
	struct arena *arena;
	struct st_node *node;
	struct str key, record;
};

static void
keep_fiber(void *arg)
{
	struct keep *k = arg;
	struct st_node *n = k->node;

	/* With a full disk it is known to this process at least. */
	st_record_put(n, k->key, k->record);
	arena_free(k->arena);
	st_background_end(n);
}

/* ---- meeting ---- */

/* The ids of members are never used again. */
bool
st_life_removed(const struct st_node *n, uint32_t member)
{
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_object *o = cl_find(c, CL_COUNTER, 0);

	return o && member < o->u.counter.next_member &&
	       !cl_find(c, CL_MEMBER, member);
}

struct err *
st_life_outdated(struct arena *a, uint32_t member, uint32_t peer,
    enum st_descent why, const struct cl_process *seen)
{
	return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "member %u has an older " ST_LIFE_COPY ": member %u has seen its "
	    "incarnation %u %s",
	    member, peer, seen->incarnation,
	    why == ST_STALE ? "keep running after this copy was made"
			    : "run on another directory");
}

struct err *
st_life_check_member(
    const struct st_node *n, struct arena *a, uint32_t member, struct str life)
{
	if (life.len != ST_LIFE)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed handshake: the node's process id is missing");
	if (member && st_life_removed(n, member))
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "member %u was removed from the cluster", member);
	return NULL;
}

struct err *
st_life_check(struct st_node *n, struct arena *a, uint32_t member,
    uint32_t incarnation, struct str life)
{
	struct cl_process seen = st_known_process(n, member);

	TRY(st_life_check_member(n, a, member, life));
	/* Member 0 waits to become one. st_twin_check covers this node's id. */
	if (!member || member == n->id.member ||
	    incarnation > seen.incarnation ||
	    (incarnation == seen.incarnation && str_eq(life, seen.life)))
		return NULL;
	return st_life_outdated(a, member, n->id.member, ST_DIVERGED, &seen);
}

void
st_life_met(
    struct st_node *n, uint32_t member, uint32_t incarnation, struct str life)
{
	struct st_known *l;
	struct arena *a;
	struct keep *k;
	struct buf b;

	/* A recovery calls nodes without having a directory of its own. */
	if (!n->engine || !member || member == n->id.member)
		return;
	l = st_known(n, member);
	if (incarnation <= l->incarnation || life.len != ST_LIFE)
		return;
	l->incarnation = incarnation;
	l->generation = 0;
	memcpy(l->life, life.p, ST_LIFE);
	a = arena_new(n->arena, "life");
	k = NEW(a, struct keep);
	k->arena = a;
	k->node = n;
	buf_init(&b, a);
	buf_u8(&b, 'N');
	buf_be32(&b, member);
	k->key = buf_view(&b);
	buf_init(&b, a);
	st_life_put(&b, incarnation, life);
	k->record = buf_view(&b);
	st_background(n, "life", keep_fiber, k);
}

void
st_life_look(struct st_node *n)
{
	if (st_life_removed(n, n->id.member))
		st_life_refused(n, "this node was removed from the cluster");
}

void
st_life_refused(struct st_node *n, const char *why)
{
	bool wanted = st_life_removed(n, n->id.member);

	if (n->outdated)
		return;
	n->outdated = arena_strdup(n->arena, why);
	LOG(n->world, wanted ? LOG_INFO : LOG_ERROR, "node", "outdated",
	    "why=\"%s\"", why);
	cond_broadcast(&n->catalog.changed);
	if (n->state == ST_NODE_SERVING)
		n->hooks->stop(n);
}
