#include "storage/runtime/minutes.h"

#include "base/order.h"

#define RECORD       'y' /* in KV_META */
#define FORMAT       1u
#define GATEWAYS_MAX 1024u

struct job {
	struct arena *arena; /* a root */
	const void *request;
	struct cl_minutes out;
};

/* Returns NULL unless the value is a record. *ids gets its gateways. */
static struct cl_minute *
decode(struct arena *a, struct str value, struct cur *ids)
{
	struct cl_minutes *list;
	void *msg;

	*ids = cur_of(value);
	if (cur_u8(ids) != FORMAT ||
	    cl_msg_decode(a, CL_MSG_MINUTES, cur_lenstr(ids), &msg))
		return NULL;
	list = msg;
	return list->n_items == 1 && ids->left % 8 == 0 ? list->items : NULL;
}

static void
add(struct cl_minute *to, const struct cl_minute *x)
{
	to->gateways += x->gateways;
	to->sessions += x->sessions;
	to->statements += x->statements;
	to->statement_us += x->statement_us;
	to->errors += x->errors;
	to->nodes_down = (uint32_t)u64_max(to->nodes_down, x->nodes_down);
	to->cpu_us = u64_max(to->cpu_us, x->cpu_us);
	to->flush_us = u64_max(to->flush_us, x->flush_us);
	to->disk_bytes = u64_max(to->disk_bytes, x->disk_bytes);
}

bool
st_minute_merge(struct buf *out, struct str stored, uint64_t gateway,
    const struct cl_minute *in)
{
	struct cl_minute sum = *in;
	struct buf body, ids;
	struct cur c;
	const struct cl_minute *old = decode(out->arena, stored, &c);

	buf_init(&ids, out->arena);
	if (old && old->number == in->number) {
		if (c.left / 8 >= GATEWAYS_MAX)
			return false;
		while (c.left) {
			uint64_t id = cur_le64(&c);

			if (id == gateway)
				return false;
			buf_le64(&ids, id);
		}
		add(&sum, old);
	}
	buf_le64(&ids, gateway);
	buf_init(&body, out->arena);
	cl_msg_encode(&body, CL_MSG_MINUTES, &(struct cl_minutes){&sum, 1});
	buf_u8(out, FORMAT);
	buf_lenstr(out, buf_view(&body));
	buf_str(out, buf_view(&ids));
	return true;
}

static void
add_job(struct kv *kv, void *arg)
{
	struct job *j = arg;
	const struct cl_minutes_add *m = j->request;
	struct buf key, value;
	struct str stored;

	if (!m->n_items)
		return;
	buf_init(&key, j->arena);
	buf_u8(&key, RECORD);
	buf_be16(&key, (uint16_t)(m->items->number % CL_MINUTES_KEPT));
	if (!kv_get(kv, KV_META, buf_view(&key), &stored))
		stored = STR("");
	buf_init(&value, j->arena);
	if (st_minute_merge(&value, stored, m->gateway, m->items))
		kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
}

static void
get_job(struct kv *kv, void *arg)
{
	struct job *j = arg;
	const struct cl_minutes_get *m = j->request;
	const struct str prefix = str_of(&(const char){RECORD}, 1);
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str key, value;

	j->out = (struct cl_minutes){
	    .items = NEW_N(j->arena, struct cl_minute, CL_MINUTES_KEPT)};
	for (bool more = kv_seek(c, prefix, &key, &value);
	     more && str_has_prefix(key, prefix) &&
	     j->out.n_items < CL_MINUTES_KEPT;
	     more = kv_next(c, &key, &value)) {
		struct cur ids;
		const struct cl_minute *x = decode(j->arena, value, &ids);

		if (x && x->number >= m->since)
			j->out.items[j->out.n_items++] = *x;
	}
	kv_close(c);
}

static struct err *
serve(struct st_request *r, const void *request, bool writes)
{
	enum engine_result result = ENGINE_FULL;
	struct st_node *n = r->node;
	struct job j = {.request = request};
	struct st_scratch *scratch;

	if (n->state != ST_NODE_SERVING)
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node is not serving");
	scratch = st_scratch_new(n, "metrics history");
	j.arena = scratch->arena;
	if (!writes)
		result = engine_run(
		    n->engine, ENGINE_LANE_ANY, ENGINE_READ, get_job, &j);
	else if (engine_writable(n->engine))
		result = engine_run(
		    n->engine, ST_LANE_META, ENGINE_WRITE, add_job, &j);
	if (result == ENGINE_OK)
		st_reply(r, CL_MSG_MINUTES, &j.out);
	st_scratch_free(scratch);
	return result == ENGINE_OK
		   ? NULL
		   : ERR(r->arena, ERRCODE_DISK_FULL,
			 "the node has no disk space for statistics");
}

struct err *
st_minutes_add(struct st_request *r, void *msg)
{
	return serve(r, msg, true);
}

struct err *
st_minutes_get(struct st_request *r, void *msg)
{
	return serve(r, msg, false);
}
