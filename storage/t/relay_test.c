/* What a new relay tells the workers that an earlier relay had, and which
 * batches it posts. */
#include "cluster/leases.h"
#include "regress/lib/cu.h"
#include "storage/runtime/peer.h"
#include "storage/t/cluster_rig.h"

#define SEEN 100u /* a serial of the earlier relay */

/* Attaches a worker that knows workers 1 and 2, and has seen that serial. */
static const struct cl_relay_mail *
attach_at(struct second *caller, uint64_t worker, uint64_t poll, uint64_t seen)
{
	struct cl_relay_worker known[] = {{1, 1}, {2, 2}};
	struct cl_relay_poll m = {.worker = worker,
	    .number = (uint16_t)worker,
	    .poll = poll,
	    .attach = 1,
	    .listening = 1,
	    .seen = seen,
	    .completed = seen,
	    .known = known,
	    .n_known = 2};
	const struct cl_relay_mail *mail;
	struct st_reply_msg reply;

	MUST(!st_peer_call(caller->node, nr.r.arena, str_c(nr.conf.listen),
	    CL_MSG_RELAY_POLL, &m, soon(), &reply));
	MUST(reply.kind == CL_MSG_RELAY_MAIL);
	mail = reply.msg;
	MUST(mail->reason == CL_REFUSE_NONE);
	return mail;
}

static const struct cl_relay_mail *
attach(struct second *caller, uint64_t worker, uint64_t poll)
{
	return attach_at(caller, worker, poll, SEEN);
}

static void
two_workers(struct rig *r)
{
	struct second caller;

	(void)r;
	nr_node(&nr);
	start_second(&caller, "second", true);
	settle(&caller);
	CHECK(attach(&caller, 1, 1)->serial == SEEN);
	CHECK(attach(&caller, 2, 1)->serial > SEEN);
	CHECK(attach(&caller, 1, 2)->serial > SEEN);
	stop_second(&caller);
	nr_node_stop(&nr);
}

static void
a_listener_keeps_its_serial_until_every_inherited_worker_has_reported(void)
{
	on_cluster(two_workers);
}

/* Returns the serial of the completed letter. */
static uint64_t
send_letter(
    struct second *caller, uint64_t epoch, uint8_t kind, const void *msg)
{
	/* The addressee does not exist, so no answer is awaited. */
	struct cl_relay_send m = {.epoch = epoch, .to = 99, .kind = kind};
	const struct cl_relay_sent *sent;
	struct st_reply_msg reply;
	struct buf body;

	buf_init(&body, nr.r.arena);
	cl_msg_encode(&body, m.kind, msg);
	m.body = buf_view(&body);
	MUST(!st_peer_call(caller->node, nr.r.arena, str_c(nr.conf.listen),
	    CL_MSG_RELAY_SEND, &m, soon(), &reply));
	sent = reply.msg;
	MUST(reply.kind == CL_MSG_RELAY_SENT && sent->reason == CL_REFUSE_NONE);
	return sent->serial;
}

static uint64_t
send_batch(
    struct second *caller, uint64_t epoch, uint64_t worker, uint64_t sequence)
{
	return send_letter(caller, epoch, CL_MSG_NOTIFY,
	    &(struct cl_notify){.worker = worker, .sequence = sequence});
}

static void
delayed_copies(struct rig *r)
{
	struct second caller;
	uint64_t epoch, serial;

	(void)r;
	nr_node(&nr);
	start_second(&caller, "second", true);
	settle(&caller);
	epoch = attach(&caller, 1, 1)->epoch;
	serial = send_batch(&caller, epoch, 7, 2);
	CHECK(send_batch(&caller, epoch, 8, 1) > serial);
	CHECK(send_batch(&caller, epoch, 7, 2) == serial);
	CHECK(send_batch(&caller, epoch, 7, 1) == serial);
	CHECK(send_batch(&caller, epoch, 7, 3) > serial);
	stop_second(&caller);
	nr_node_stop(&nr);
}

static void
a_completed_batch_is_not_posted_again(void)
{
	on_cluster(delayed_copies);
}

static void
late_workers(struct rig *r)
{
	struct cl_relation_uses table = {20000, 1};
	struct cl_users_get gate = {
	    .gate = 7, .relations = &table, .n_relations = 1};
	const struct cl_relay_mail *mail;
	struct second caller;
	uint64_t epoch, serial;

	(void)r;
	nr_node(&nr);
	start_second(&caller, "second", true);
	settle(&caller);
	epoch = attach(&caller, 1, 1)->epoch;
	(void)send_letter(&caller, epoch, CL_MSG_USERS_GET, &gate);
	serial = send_letter(&caller, epoch, CL_MSG_USERS_GET, &gate);
	mail = attach(&caller, 3, 1);
	CHECK(mail->n_letters == 1 && mail->letters->serial == serial);
	(void)send_letter(&caller, epoch, CL_MSG_USERS_GET,
	    &(struct cl_users_get){.gate = 7, .step = CL_GATE_OPEN});
	CHECK(attach(&caller, 4, 1)->n_letters == 0);
	/* A renewal that the opening has overtaken closes nothing. */
	(void)send_letter(&caller, epoch, CL_MSG_USERS_GET, &gate);
	CHECK(attach(&caller, 5, 1)->n_letters == 0);
	stop_second(&caller);
	nr_node_stop(&nr);
}

static void
a_new_worker_gets_the_closed_gates(void)
{
	on_cluster(late_workers);
}

static void
workers_behind(struct rig *r)
{
	struct second caller;

	(void)r;
	nr_node(&nr);
	start_second(&caller, "second", true);
	settle(&caller);
	CHECK(!attach(&caller, 1, 1)->missed);
	CHECK(!attach_at(&caller, 2, 1, SEEN + 1)->missed);
	CHECK(attach(&caller, 1, 2)->missed == SEEN + 1);
	CHECK(attach(&caller, 3, 1)->missed == SEEN + 1);
	stop_second(&caller);
	nr_node_stop(&nr);
}

static void
a_listener_is_told_what_it_missed_at_the_earlier_relay(void)
{
	on_cluster(workers_behind);
}

CU_MAIN("relay",
    {"a_listener_is_told_what_it_missed_at_the_earlier_relay",
	a_listener_is_told_what_it_missed_at_the_earlier_relay},
    {"a_new_worker_gets_the_closed_gates", a_new_worker_gets_the_closed_gates},
    {"a_completed_batch_is_not_posted_again",
	a_completed_batch_is_not_posted_again},
    {"a_listener_keeps_its_serial_until_every_inherited_worker_has_reported",
	a_listener_keeps_its_serial_until_every_inherited_worker_has_reported})
