/* Callers that misbehave at a node's socket, in the real world. */
#include <stdio.h>

#include "cluster/handshake.h"
#include "regress/lib/cu.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/frames.h"
#include "storage/t/node_rig.h"

#define SLOTS 8

static struct node_rig nr;

struct caller {
	struct net_conn *net;
	bool opened, closed;
	uint16_t kind; /* of the last frame */
	char text[128];
	uint8_t nonce[32], node_nonce[32];
};

static void
caller_opened(void *owner)
{
	((struct caller *)owner)->opened = true;
}

static void
caller_frame(void *owner, struct str bytes)
{
	struct caller *c = owner;
	struct arena *a = arena_new(NULL, "caller");
	struct cl_frame f;
	void *msg;

	if (!cl_frame_read(a, bytes, &f)) {
		c->kind = f.kind;
		if (!cl_msg_decode(a, f.kind, f.body, &msg)) {
			if (f.kind == CL_MSG_FAIL)
				snprintf(c->text, sizeof c->text, "%.*s",
				    STR_FMT(((struct cl_fail *)msg)->message));
			if (f.kind == CL_MSG_WELCOME)
				memcpy(c->node_nonce,
				    ((struct cl_welcome *)msg)->nonce.p, 32);
		}
	}
	arena_free(a);
}

static void
caller_closed(void *owner, const char *why)
{
	struct caller *c = owner;

	(void)why;
	c->closed = true;
	c->net = NULL;
}

static const struct net_events caller_events = {
    .opened = caller_opened, .frame = caller_frame, .closed = caller_closed};

static void
call_in(struct caller *c)
{
	struct err *e;

	*c = (struct caller){.kind = 0};
	e = net_connect(
	    nr.r.world, nr.r.arena, nr.conf.listen, &caller_events, c, &c->net);
	MUST(e == NULL);
	for (int i = 0; i < 1000 && !c->opened; i++)
		rig_sleep(&nr.r, 1000);
	MUST(c->opened);
}

static void
send_msg(struct caller *c, enum cl_msg_kind kind, const void *msg)
{
	if (!c->net)
		return;
	c->kind = 0;
	st_send(nr.node, c->net, nr.r.arena, 1, 0, kind, msg);
	/* In these tests, each FAIL ends its connection. */
	for (int i = 0;
	     i < 3000 && !c->closed && (!c->kind || c->kind == CL_MSG_FAIL);
	     i++)
		rig_sleep(&nr.r, 1000);
}

static struct cl_hello
hello_of(struct caller *c)
{
	return (struct cl_hello){.role = CL_PEER_GATEWAY,
	    .id = 1,
	    .format_min = CL_FORMAT,
	    .format_max = CL_FORMAT,
	    .level = CL_FEATURE_LEVEL,
	    .nonce = str_of(c->nonce, 32)};
}

static void
handshake_as(struct caller *c, uint32_t thread)
{
	struct cl_hello h = hello_of(c);
	uint8_t proof[32];
	struct cl_prove p = {str_of(proof, 32)};

	h.incarnation = thread;
	call_in(c);
	send_msg(c, CL_MSG_HELLO, &h);
	CHECK(c->kind == CL_MSG_WELCOME);
	cl_proof(nr.conf.key, 'c', c->nonce, c->node_nonce, proof);
	send_msg(c, CL_MSG_PROVE, &p);
	CHECK(c->kind == CL_MSG_READY);
}

static void
handshake(struct caller *c)
{
	handshake_as(c, 1);
}

static void
send_short_ping(bool with_checksum, const char *error)
{
	struct caller c;
	struct buf b;

	handshake(&c);
	send_msg(&c, CL_MSG_PING, &(struct cl_ping){1});
	MUST(c.kind == CL_MSG_PONG);
	buf_init(&b, nr.r.arena);
	cl_frame_begin(&b, &(struct cl_frame){.kind = CL_MSG_PING});
	cl_frame_end(&b);
	b.p[b.len - 1] ^= !with_checksum;
	net_send(nr.r.world, c.net, buf_view(&b));
	for (int i = 0; i < 30000 && !c.closed; i++)
		rig_sleep(&nr.r, 1000);
	CHECK(c.closed && strstr(c.text, error));
}

static void
bad_callers(struct rig *r)
{
	struct caller c;
	struct cl_hello h;
	struct cl_ping ping = {1};
	struct cl_ready ready = {1};
	uint8_t junk[200] = {0};
	struct cl_prove p = {str_of(junk, 32)};

	nr_node(&nr);
	memset(junk, 0xaa, sizeof junk);
	/* No handshake. */
	call_in(&c);
	send_msg(&c, CL_MSG_PING, &ping);
	CHECK(c.closed);
	/* Another cluster. */
	call_in(&c);
	h = hello_of(&c);
	h.cluster = STR("0123456789abcdef");
	send_msg(&c, CL_MSG_HELLO, &h);
	CHECK(c.closed);
	CHECK_STR(c.text, "this node belongs to another cluster");
	/* Another format. */
	call_in(&c);
	h = hello_of(&c);
	h.format_min = h.format_max = 9;
	send_msg(&c, CL_MSG_HELLO, &h);
	CHECK(c.closed && strstr(c.text, "of the cluster protocol"));
	/* A wrong proof. */
	call_in(&c);
	h = hello_of(&c);
	send_msg(&c, CL_MSG_HELLO, &h);
	send_msg(&c, CL_MSG_PROVE, &p);
	CHECK(c.closed && strstr(c.text, "key"));
	/* After a right one: a frame that is damaged, one that is no request.
	 */
	handshake(&c);
	junk[0] = 200;
	junk[1] = junk[2] = junk[3] = 0;
	net_send(r->world, c.net, str_of(junk, sizeof junk));
	for (int i = 0; i < 300 && !c.closed; i++)
		rig_sleep(r, 1000);
	CHECK(c.closed);
	handshake(&c);
	send_msg(&c, CL_MSG_READY, &ready);
	CHECK(c.closed);
	send_short_ping(false, "wrong checksum");
	send_short_ping(true, "malformed PING");
	/* The node serves on. */
	handshake(&c);
	send_msg(&c, CL_MSG_PING, &ping);
	CHECK(c.kind == CL_MSG_PONG && !c.closed);
	net_close(r->world, c.net);
	nr_node_stop(&nr);
}

static void
who_misbehaves_loses_only_its_connection(void)
{
	nr_start(&nr, RIG_WT, SLOTS);
	rig_run(&nr.r, bad_callers);
	nr_stop(&nr);
}

static void
fill_the_limit(struct rig *r)
{
	struct caller callers[33], *last = &callers[32];
	struct cl_hello h = hello_of(last);

	nr_node(&nr);
	MUST(nr.node->n_conns == 0);
	nr.node->conf.connections_max = 8;
	/* The second round has only threads beyond the eighth. */
	for (uint32_t highest = 32; highest <= 64; highest += 32) {
		for (uint32_t i = 0; i < 32; i++)
			handshake_as(&callers[i], highest - i);
		call_in(last);
		send_msg(last, CL_MSG_HELLO, &h);
		CHECK(last->closed);
		for (uint32_t i = 0; i < 32; i++) {
			MUST(!callers[i].closed);
			net_close(r->world, callers[i].net);
		}
		while (nr.node->n_conns)
			rig_sleep(r, 1000);
		CHECK(nr.node->n_uncounted_conns == 0);
	}
	nr_node_stop(&nr);
}

static void
a_limit_for_eight_threads_admits_32(void)
{
	nr_start(&nr, RIG_WT, SLOTS);
	rig_run(&nr.r, fill_the_limit);
	nr_stop(&nr);
}

CU_MAIN("conn",
    {"a_limit_for_eight_threads_admits_32",
	a_limit_for_eight_threads_admits_32},
    {"who_misbehaves_loses_only_its_connection",
	who_misbehaves_loses_only_its_connection})
