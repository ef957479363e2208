#include "storage/recover/survivor.h"

#include "base/log.h"
#include "cluster/identity.h"
#include "cluster/key.h"
#include "storage/member/restore.h"
#include "storage/recover/team.h"
#include "storage/runtime/identity.h"
#include "storage/runtime/record.h"

#define PAGE_BYTES  (512u << 10) /* exceeded by a page's last record */
#define PAGE_MAX    (256u << 20)
#define PAGE_SKIPS  (16u << 20) /* bytes of unwanted rows that end a page */
#define PIECE_BYTES (1u << 20)
#define CALL_US     60000000u
#define CACHE_MAX   (64u << 20) /* each page is read once */

/* ---- the engine ---- */

struct page {
	const struct cl_survivor_get *range;
	struct buf bytes;
	bool more;
};

static bool
is_wanted(const struct cl_survivor_get *range, struct str key)
{
	if (!range->n_slots || key.len < CL_KEY_PREFIX)
		return true;
	for (uint32_t i = 0; i < range->n_slots; i++)
		if (range->slots[i].first <= cl_key_slot_of(key) &&
		    cl_key_slot_of(key) <= range->slots[i].last)
			return true;
	return false;
}

/* After many unwanted rows, one of them ends the page, so that the reader can
 * continue behind it. */
static void
page_job(struct kv *kv, void *arg)
{
	struct page *p = arg;
	struct kv_cur *c = kv_open(kv, (enum kv_file)p->range->file);
	size_t skipped = 0;
	struct str k, v;

	p->bytes.len = 0;
	p->more = false;
	for (bool found = kv_seek(c, p->range->from, &k, &v);
	     found && str_cmp(k, p->range->to) < 0;
	     found = kv_next(c, &k, &v)) {
		p->more = p->bytes.len >= PAGE_BYTES || skipped >= PAGE_SKIPS;
		if (p->more)
			break;
		if (!is_wanted(p->range, k)) {
			skipped += k.len + v.len;
			if (skipped < PAGE_SKIPS)
				continue;
		}
		buf_lenstr(&p->bytes, k);
		buf_lenstr(&p->bytes, v);
	}
	kv_close(c);
}

static struct err *
read_page(struct st_node *n, struct engine *engine,
    const struct cl_survivor_get *range, struct buf *out, bool *more)
{
	struct st_scratch *s = st_scratch_new(n, "survivor");
	struct page p = {.range = range};
	enum engine_result result;

	buf_init(&p.bytes, s->arena);
	result = engine_run(engine, ST_LANE_META, ENGINE_READ, page_job, &p);
	buf_str(out, buf_view(&p.bytes));
	*more = p.more;
	st_scratch_free(s);
	return result == ENGINE_OK ? NULL
				   : ERR(out->arena, ERRCODE_DATA_CORRUPTED,
					 "could not read a survivor's data");
}

static void
fence_job(struct kv *kv, void *arg)
{
	kv_put(kv, KV_META, ST_KEY_SUCCESSOR, *(const struct str *)arg);
}

static struct err *
write_fence(
    struct engine *engine, struct arena *a, const char *dir, struct str id)
{
	if (engine_run(engine, ST_LANE_META, ENGINE_WRITE, fence_job, &id) !=
	    ENGINE_OK)
		return ERR(a, ERRCODE_DISK_FULL,
		    "could not fence data directory \"%s\": its disk is full",
		    dir);
	engine_sync(engine);
	return NULL;
}

/* ---- reading ---- */

static struct err *
bad_reply(const struct st_survivor *s, struct arena *a)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
	    "survivor \"%s\" sent a malformed reply", s->name);
}

static struct err *
call(struct st_survivor *s, struct arena *a, enum cl_msg_kind kind,
    const void *msg, struct st_reply_msg *reply)
{
	struct err *e = s->call(s->client, a, str_c(s->name), kind, msg,
	    world_mono_us(s->client->world) + CALL_US, reply);

	if (e && s->is_new)
		return err_hint(e, ST_RC_TEAM_HINT, s->name);
	if (e && err_is(e, ERRCODE_PROTOCOL_VIOLATION))
		e = ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "node %s does not offer its data", s->name);
	return e ? err_hint(e,
		       "Start node %s with --offer and the same cluster key. "
		       "If it has exited, see its log.",
		       s->name)
		 : NULL;
}

/* Whether the page has whole records, with rising keys within the range.
 * Readers rely on that to parse the keys, to merge them, and to come to an end.
 */
static bool
is_ordered(struct str page, const struct cl_survivor_get *range)
{
	int (*cmp)(struct str, struct str) =
	    range->file == KV_ROWS ? cl_key_cmp : str_cmp;
	struct str last = STR_NONE;

	for (struct cur c = cur_of(page); c.left;) {
		struct str key = cur_lenstr(&c);

		(void)cur_lenstr(&c);
		if (!cur_ok(&c) || cmp(key, last) <= 0 ||
		    cmp(key, range->from) < 0 || str_cmp(key, range->to) >= 0)
			return false;
		last = key;
	}
	return true;
}

/* A record may exceed a frame, so a page arrives in pieces. */
static struct err *
fetch_page(struct st_rc_reader *r, struct arena *a, struct cl_survivor_get *m)
{
	const struct cl_survivor_page *p;
	struct st_reply_msg reply;

	do {
		m->offset = r->page.len;
		TRY(call(r->survivor, a, CL_MSG_SURVIVOR_GET, m, &reply));
		p = reply.msg;
		if (reply.kind != CL_MSG_SURVIVOR_PAGE || p->size > PAGE_MAX ||
		    (!p->bytes.len && (p->size || p->more)))
			return bad_reply(r->survivor, a);
		buf_str(&r->page, p->bytes);
	} while (r->page.len < p->size);
	r->more = p->more;
	return r->page.len == p->size && is_ordered(buf_view(&r->page), m)
		   ? NULL
		   : bad_reply(r->survivor, a);
}

static struct err *
next_page(struct st_rc_reader *r)
{
	struct st_survivor *s = r->survivor;
	struct cl_survivor_get m = {.file = (uint8_t)r->file,
	    .to = r->range.to,
	    .slots = r->range.slots,
	    .n_slots = r->range.n_slots};
	struct arena *a = arena_new(r->arena, "page");

	if (r->key.len)
		buf_set(&r->from, cl_key_after(a, r->key));
	m.from = buf_view(&r->from);
	r->page.len = 0;
	TRY(s->engine ? read_page(s->client, s->engine, &m, &r->page, &r->more)
		      : fetch_page(r, a, &m));
	arena_free(a);
	r->rest = cur_of(buf_view(&r->page));
	return NULL;
}

struct err *
st_rc_reader_next(struct st_rc_reader *r)
{
	if (!r->rest.left && r->more)
		TRY(next_page(r));
	r->key = r->value = STR_NONE;
	if (!r->rest.left)
		return NULL;
	r->key = cur_lenstr(&r->rest);
	r->value = cur_lenstr(&r->rest);
	return NULL;
}

static struct err *
open_range(struct st_rc_reader *r, struct st_survivor *s, struct arena *a,
    enum kv_file file, struct st_rc_range range)
{
	*r = (struct st_rc_reader){.survivor = s,
	    .arena = a,
	    .file = file,
	    .range = range,
	    .more = true};
	buf_init(&r->from, a);
	buf_init(&r->page, a);
	buf_str(&r->from, range.from);
	return st_rc_reader_next(r);
}

struct err *
st_rc_reader_open(struct st_rc_reader *r, struct st_survivor *s,
    struct arena *a, enum kv_file file, struct str from, struct str to)
{
	return open_range(r, s, a, file,
	    (struct st_rc_range){.from = from, .to = arena_str(a, to)});
}

struct err *
st_rc_reader_open_rows(struct st_rc_reader *r, struct st_survivor *s,
    struct arena *a, struct st_rc_range range)
{
	return open_range(r, s, a, KV_ROWS, range);
}

struct err *
st_survivor_get(
    struct st_survivor *s, struct arena *a, struct str key, struct str *out)
{
	struct st_rc_reader r;

	TRY(st_rc_reader_open(&r, s, a, KV_META, key, cl_key_after(a, key)));
	*out = r.key.len && !r.value.len ? STR("") : r.value;
	return NULL;
}

bool
st_survivor_is_remote(const char *name)
{
	return str_has_prefix(str_c(name), STR("unix:")) ||
	       (strchr(name, ':') && !strchr(name, '/'));
}

static struct err *
no_member(struct arena *a, const char *dir)
{
	return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "data directory \"%s\" belongs to no cluster", dir);
}

struct err *
st_survivor_open(struct st_survivor *s, struct arena *a)
{
	struct engine_config conf = st_engine_config(&s->client->conf);
	struct str v;

	s->call = st_peer_call;
	conf.dir = s->name;
	conf.scan_cache_bytes = 0;
	if (conf.cache_bytes > CACHE_MAX)
		conf.cache_bytes = CACHE_MAX;
	if (!st_survivor_is_remote(s->name))
		TRY(engine_open(s->client->world, a, &conf, &s->engine));
	TRY(st_survivor_get(s, a, STR("I"), &v));
	if (!st_identity_get(v, &s->id))
		return no_member(a, s->name);
	TRY(st_survivor_get(s, a, STR("W"), &v));
	s->witness = v.p != NULL;
	return st_survivor_get(s, a, ST_KEY_SUCCESSOR, &s->successor);
}

void
st_survivor_close(struct st_survivor *s)
{
	if (s->engine)
		engine_close(s->engine);
	s->engine = NULL;
}

struct err *
st_survivor_fence(struct st_survivor *s, struct arena *a, struct str successor)
{
	const struct cl_survivor_fence m = {successor};
	struct st_reply_msg reply;

	ASSERT(!s->is_new && successor.len == CL_CLUSTER_ID);
	if (s->engine)
		return write_fence(s->engine, a, s->name, successor);
	TRY(call(s, a, CL_MSG_SURVIVOR_FENCE, &m, &reply));
	return reply.kind == CL_MSG_PONG ? NULL : bad_reply(s, a);
}

/* ---- in the node ---- */

struct err *
st_survivor_check(struct st_node *n, struct arena *a)
{
	struct str id;

	if (st_record_get(n, ST_KEY_PREDECESSOR, n->arena, &id))
		n->predecessor = id;
	if (!st_record_get(n, ST_KEY_SUCCESSOR, a, &id))
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "the cluster of data directory \"%s\" was replaced "
			    "by a recovery",
			    n->conf.dir),
	    "Let this node join the new cluster with an empty directory. If "
	    "the recovery was interrupted, run it again.");
}

struct err *
st_offer(struct st_node *n, struct arena *a)
{
	if (!n->id.known)
		return no_member(a, n->conf.dir);
	LOG(n->world, LOG_INFO, "recover", "offering", "member=%u cluster=%s",
	    n->id.member, cl_cluster_id_text(a, n->id.cluster));
	/* This process must not pass for a member. */
	n->id = (struct st_identity){.known = false};
	n->waits = true;
	st_rest_until(n, WORLD_FOREVER);
	return NULL;
}

static struct err *
serve_page(struct st_request *r, const struct cl_survivor_get *m)
{
	struct cl_survivor_page out;
	struct buf page;
	bool more;

	if (!r->node->engine)
		return ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "this node runs --recover, and offers no data");
	if (m->file >= KV_FILES || !m->from.len)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request for a survivor's data");
	buf_init(&page, r->arena);
	TRY(read_page(r->node, r->node->engine, m, &page, &more));
	out = (struct cl_survivor_page){.size = page.len, .more = more};
	if (m->offset < page.len)
		out.bytes = str_skip(buf_view(&page), m->offset);
	if (out.bytes.len > PIECE_BYTES)
		out.bytes.len = PIECE_BYTES;
	st_reply(r, CL_MSG_SURVIVOR_PAGE, &out);
	return NULL;
}

struct err *
st_offer_serve(struct st_request *r)
{
	const struct cl_survivor_fence *fence;
	struct st_node *n = r->node;
	void *msg;

	TRY(cl_msg_decode(r->arena, r->frame.kind, r->frame.body, &msg));
	if (r->frame.kind == CL_MSG_SURVIVOR_GET)
		return serve_page(r, msg);
	if (r->frame.kind == CL_MSG_RECOVERY_GET && n->recovery) {
		st_rc_team_serve(r, msg);
		return NULL;
	}
	fence = msg;
	if (r->frame.kind != CL_MSG_SURVIVOR_FENCE || n->recovery ||
	    fence->successor.len != CL_CLUSTER_ID)
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node only offers its data to a recovery");
	TRY(write_fence(n->engine, r->arena, n->conf.dir, fence->successor));
	LOG(n->world, LOG_INFO, "recover", "fenced", "successor=%s",
	    cl_cluster_id_text(r->arena, (const uint8_t *)fence->successor.p));
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	return NULL;
}
