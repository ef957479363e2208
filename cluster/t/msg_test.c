#include "cluster/locks.h"
#include "cluster/msg.h"

#include "cluster/t/vec.h"

#define ID16 STR("0123456789abcdef")

#include "cluster/t/msg_samples.inc"

#define N_SAMPLES (sizeof samples / sizeof *samples)

static struct buf
encoded(const struct sample *s)
{
	struct buf b;

	buf_init(&b, vec_arena());
	cl_msg_encode(&b, s->kind, s->msg);
	return b;
}

static void
messages_have_their_vectors(void)
{
	for (size_t i = 0; i < N_SAMPLES; i++) {
		struct buf b = encoded(&samples[i]);

		GOLDEN(&b, samples[i].hex);
	}
}

static void
the_table_has_no_message_without_a_sample(void)
{
	size_t known = 0;

	for (unsigned kind = 0; kind <= UINT16_MAX; kind++)
		known += cl_msg_name((uint16_t)kind) != NULL;
	/* Further samples of a message follow its first one. */
	for (size_t i = 1; i < N_SAMPLES; i++)
		known += samples[i].kind == samples[i - 1].kind;
	CHECK(known == N_SAMPLES);
	CHECK_STR(cl_msg_name(CL_MSG_PROPOSE), "PROPOSE");
	CHECK(cl_msg_name(999) == NULL);
}

static void
messages_come_back(void)
{
	for (size_t i = 0; i < N_SAMPLES; i++) {
		struct buf b = encoded(&samples[i]), again;
		void *msg;

		MUST(!cl_msg_decode(
		    b.arena, (uint16_t)samples[i].kind, buf_view(&b), &msg));
		buf_init(&again, b.arena);
		cl_msg_encode(&again, samples[i].kind, msg);
		CHECK(str_eq(buf_view(&again), buf_view(&b)));
	}
}

static void
fields_come_back_where_they_were(void)
{
	struct buf b = encoded(&samples[12]);
	const struct cl_propose *p;
	void *msg;

	MUST(samples[12].kind == CL_MSG_PROPOSE);
	MUST(!cl_msg_decode(b.arena, CL_MSG_PROPOSE, buf_view(&b), &msg));
	p = msg;
	CHECK(p->placement == 1 && p->slot == 2 && p->epoch == 3);
	CHECK(str_eq(p->session, ID16) && p->sequence == 4 && p->send == 1);
	CHECK(p->deadline == 5 && p->answered == 6);
	MUST(p->n_conds == 2 && p->n_writes == 2);
	CHECK(p->conds[1].kind == CL_COND_STAMP);
	CHECK(p->conds[1].arg == 0x0102030405060708);
	CHECK(str_eq(p->writes[0].value, STR("vvv")));
	CHECK(p->writes[1].kind == CL_WRITE_DELETE && !p->writes[1].value.len);
}

static void
size_is_what_encode_writes(void)
{
	for (size_t i = 0; i < N_SAMPLES; i++) {
		struct buf b = encoded(&samples[i]);

		CHECK(cl_msg_size(samples[i].kind, samples[i].msg) == b.len);
	}
	for (size_t n = 0; n <= CL_VALUE_MAX; n = n * 2 + 1) {
		struct arena *a = vec_arena();
		struct cl_status s = {str_of(arena_alloc(a, n + 1), n)};
		struct buf b;

		buf_init(&b, a);
		cl_msg_encode(&b, CL_MSG_STATUS, &s);
		CHECK(cl_msg_size(CL_MSG_STATUS, &s) == b.len);
	}
}

static void
messages_print_on_one_line(void)
{
	struct buf b;

	for (size_t i = 0; i < N_SAMPLES; i++) {
		buf_init(&b, vec_arena());
		cl_msg_print(&b, (uint16_t)samples[i].kind, samples[i].msg);
		CHECK(!memchr(b.p, '\n', b.len));
		CHECK(str_has_prefix(buf_view(&b),
		    str_c(cl_msg_name((uint16_t)samples[i].kind))));
	}
	buf_init(&b, vec_arena());
	cl_msg_print(&b, CL_MSG_ROWS, &rows_msg);
	CHECK_STR(buf_cstr(&b), "ROWS reason=2 "
				"elsewhere=2[{placement=1 slot=2 epoch=3 "
				"leader=4} {placement=1 slot=5 epoch=6 "
				"leader=0}] rows=2[{key=\"k\" value=\"v\"} "
				"{key=\"kk\" value=\"\"}]");
}

static void
a_long_field_prints_its_head(void)
{
	struct cl_status s = {.json = {NULL, 0}};
	struct arena *a = vec_arena();
	struct buf b;

	s.json = str_of(arena_alloc(a, 100), 100);
	buf_init(&b, a);
	cl_msg_print(&b, CL_MSG_STATUS, &s);
	CHECK(str_has_prefix(buf_view(&b), STR("STATUS json=\"\\x00\\x00")));
	CHECK(b.len == 13 + 48 * 4 + 1 + 5);
}

static struct err *
decode_hex(uint16_t kind, const char *hex)
{
	void *msg;
	struct arena *a = vec_arena();

	return cl_msg_decode(a, kind, vec_unhex(hex), &msg);
}

static void
what_is_malformed_is_named(void)
{
	struct err *e = decode_hex(999, "");

	MUST(e != NULL);
	CHECK(err_is(e, ERRCODE_PROTOCOL_VIOLATION));
	CHECK_STR(e->message, "message of unknown kind 999");
	e = decode_hex(CL_MSG_PING, "01");
	MUST(e != NULL);
	CHECK_STR(e->message, "malformed PING message: field \"sent\"");
	e = decode_hex(CL_MSG_PING, "0100000000000000 00");
	MUST(e != NULL);
	CHECK_STR(e->message, "malformed PING message: 1 bytes too many");
	/* A proof of 33 bytes. */
	e = decode_hex(CL_MSG_PROVE,
	    "21 0000000000000000000000000000000000000000000000000000000000"
	    "00000000");
	MUST(e != NULL);
	CHECK_STR(e->message, "malformed PROVE message: field \"proof\"");
	/* A record's field. */
	e = decode_hex(CL_MSG_ROWS, "00 00 01 05 00");
	MUST(e != NULL);
	CHECK_STR(e->message, "malformed ROWS message: field \"key\"");
}

static void
an_optional_list_is_sent_unless_it_is_empty(void)
{
	struct cl_shard_ref shard = {1, STR("a"), STR("b")};
	struct cl_scan m = {.shards = &shard, .n_shards = 1};
	struct buf b = encoded(&(struct sample){CL_MSG_SCAN, &m, NULL});
	void *msg;

	GOLDEN(&b, "00 00000000 00 00000000 00 00 00 00 00 0000000000000000 "
		   "00000000 00 0000000000000000 0000000000000000 "
		   "0000000000000000 0000000000000000 0000000000000000 "
		   "0000000000000000 0000000000000000 0000000000000000 "
		   "01 0100 0161 0162");
	CHECK(cl_msg_size(CL_MSG_SCAN, &m) == b.len);
	MUST(!cl_msg_decode(b.arena, CL_MSG_SCAN, buf_view(&b), &msg));
	m = *(struct cl_scan *)msg;
	CHECK(m.n_shards == 1 && str_eq(m.shards->end, STR("b")));
	b.len -= 7;
	buf_u8(&b, 0);
	CHECK(cl_msg_decode(b.arena, CL_MSG_SCAN, buf_view(&b), &msg) != NULL);
}

static void
pages_count_rows_and_locks_tell_their_wait(void)
{
	struct buf b = encoded(&(struct sample){CL_MSG_PAGE,
	    &(struct cl_page){.removed = 1, .taken = 2, .joined = 3}, NULL});

	GOLDEN(&b, "00 00 00 00 0000000000000000 0000000000000000 00 "
		   "0000000000000000 0000000000000000 0000000000000000 "
		   "0100000000000000 0200000000000000 0300000000000000");
	b = encoded(&(struct sample){
	    CL_MSG_LOCK, &(struct cl_lock){.waited_us = 9}, NULL});
	GOLDEN(&b, "00 0000000000000000 00 00 0000000000000000 00000000 00 "
		   "0900000000000000");
	b = encoded(
	    &(struct sample){CL_MSG_LOCK, &(struct cl_lock){.since = 7}, NULL});
	GOLDEN(&b, "00 0000000000000000 00 00 0000000000000000 00000000 00 "
		   "0000000000000000 0700000000000000");
	b = encoded(&(struct sample){CL_MSG_LOCK,
	    &(struct cl_lock){.mode = CL_LOCK_AWAIT, .holder = 5}, NULL});
	GOLDEN(&b, "00 0000000000000000 04 00 0000000000000000 00000000 00 "
		   "0000000000000000 0000000000000000 0500000000000000");
	b = encoded(&(struct sample){CL_MSG_READ,
	    &(struct cl_read){
		.since = &(struct cl_point_time){7}, .n_since = 1},
	    NULL});
	GOLDEN(&b, "00 00 0000000000000000 0000000000000000 0000000000000000 "
		   "0000000000000000 01 0700000000000000");
	b = encoded(&(struct sample){CL_MSG_ROWS,
	    &(struct cl_rows){
		.occupants = &(struct cl_occupancy){CL_OCCUPANT_OTHER},
		.n_occupants = 1},
	    NULL});
	GOLDEN(&b, "00 00 00 0000000000000000 0000000000000000 00 "
		   "0000000000000000 01 02");
}

static void
gateways_report_and_drive_commits(void)
{
	struct cl_commit_notice commit = {1, 2, 3, 4, 5, 6, 7, 8, 0, 9, 1};
	struct buf b = encoded(&(struct sample){CL_MSG_UNLOCK,
	    &(struct cl_unlock){.commits = &commit, .n_commits = 1}, NULL});

	GOLDEN(&b, "00 0000000000000000 00000000 01 01000000 0200 03000000 "
		   "04000000 0500 06000000 0700000000000000 08000000 "
		   "0000000000000000 0900000000000000 01");
	b = encoded(&(struct sample){CL_MSG_READ,
	    &(struct cl_read){.commits = &commit, .n_commits = 1}, NULL});
	GOLDEN(&b, "00 00 0000000000000000 0000000000000000 0000000000000000 "
		   "0000000000000000 00 01 01000000 0200 03000000 "
		   "04000000 0500 06000000 0700000000000000 08000000 "
		   "0000000000000000 0900000000000000 01");
	b = encoded(&(struct sample){CL_MSG_COMMIT,
	    &(struct cl_commit){.txn_stamp = 7, .txn_member = 8}, NULL});
	GOLDEN(&b, "00 0000000000000000 00000000 0000000000000000 "
		   "0000000000000000 0000000000000000 00 00 00 "
		   "0000000000000000 0700000000000000 0800000000000000");
	b = encoded(&(struct sample){
	    CL_MSG_PROPOSED, &(struct cl_proposed){.txn_stamp = 7}, NULL});
	GOLDEN(&b, "00 00 00000000 0000000000000000 0000000000000000 00000000 "
		   "00 0000000000000000 0000000000000000 0700000000000000");
}

static void
commits_carry_draws(void)
{
	struct cl_attached_draw draw = {STR("d"), 7};
	struct buf b = encoded(&(struct sample){CL_MSG_PROPOSE,
	    &(struct cl_propose){.draws = &draw, .n_draws = 1}, NULL});

	GOLDEN(&b, "00000000 0000 00000000 00 0000000000000000 00000000 "
		   "0000000000000000 0000000000000000 00 00 "
		   "0000000000000000 01 0164 0700000000000000");
	b = encoded(&(struct sample){CL_MSG_COMMIT,
	    &(struct cl_commit){.draws = &draw, .n_draws = 1, .predicted = 1},
	    NULL});
	GOLDEN(&b, "00 0000000000000000 00000000 0000000000000000 "
		   "0000000000000000 0000000000000000 00 00 00 "
		   "0000000000000000 0000000000000000 0000000000000000 "
		   "01 0164 0700000000000000 0100000000000000");
	b = encoded(&(struct sample){CL_MSG_PREPARE,
	    &(struct cl_prepare){.draws = &draw, .n_draws = 1, .predicted = 1},
	    NULL});
	GOLDEN(&b, "00000000 0000 00000000 00000000 0000 00000000 "
		   "0000000000000000 00000000 00000000 0000000000000000 "
		   "0000000000000000 00000000 00000000 0000000000000000 "
		   "00 00 0000000000000000 0000000000000000 "
		   "01 0164 0700000000000000 0100000000000000");
	b = encoded(&(struct sample){CL_MSG_PROPOSED,
	    &(struct cl_proposed){.drawn = 2, .first_drawn = 7}, NULL});
	GOLDEN(&b, "00 00 00000000 0000000000000000 0000000000000000 00000000 "
		   "00 0000000000000000 0000000000000000 0000000000000000 "
		   "0200000000000000 0700000000000000");
}

static void
optional_fields_end_at_the_last_that_is_set(void)
{
	struct cl_read m = {.consistency = 1, .snapshot = 7};
	const struct sample s = {CL_MSG_READ, &m, NULL};
	struct buf b = encoded(&s);
	void *msg;

	GOLDEN(&b, "01 00 0700000000000000");
	m = (struct cl_read){.consistency = 1, .strict = 1};
	b = encoded(&s);
	GOLDEN(&b, "01 00 0000000000000000 0100000000000000");
	CHECK(cl_msg_size(CL_MSG_READ, &m) == b.len);
	MUST(!cl_msg_decode(b.arena, CL_MSG_READ, buf_view(&b), &msg));
	m = *(struct cl_read *)msg;
	CHECK(m.snapshot == 0 && m.strict == 1);
	m.intent = 0x383;
	b = encoded(&s);
	GOLDEN(&b, "01 00 0000000000000000 0100000000000000 8303000000000000");
	CHECK(decode_hex(CL_MSG_READ, "01 00 07000000") != NULL);
	b = encoded(&(struct sample){
	    CL_MSG_PROPOSED, &(struct cl_proposed){.logged = 9}, NULL});
	GOLDEN(&b,
	    "00 00 00000000 0000000000000000 0000000000000000 00000000 00 "
	    "0900000000000000");
	b = encoded(&(struct sample){
	    CL_MSG_CHANGE_ROW, &(struct cl_change_row){.after = 9}, NULL});
	GOLDEN(&b, "00000000 0000 00000000 00 0000000000000000 00000000 "
		   "0000000000000000 00000000 00 00 0900000000000000");
	b = encoded(&(struct sample){
	    CL_MSG_RESOLVED, &(struct cl_resolved){.prepared = 9}, NULL});
	GOLDEN(&b, "00 00000000 0900000000000000");
	b = encoded(&(struct sample){
	    CL_MSG_PREPARE, &(struct cl_prepare){.routed = 9}, NULL});
	GOLDEN(&b, "00000000 0000 00000000 00000000 0000 00000000 "
		   "0000000000000000 00000000 00000000 0000000000000000 "
		   "0000000000000000 00000000 00000000 0000000000000000 "
		   "00 00 0000000000000000 0900000000000000");
	b = encoded(&(struct sample){
	    CL_MSG_PREPARE, &(struct cl_prepare){.parallel = 1}, NULL});
	GOLDEN(&b, "00000000 0000 00000000 00000000 0000 00000000 "
		   "0000000000000000 00000000 00000000 0000000000000000 "
		   "0000000000000000 00000000 00000000 0000000000000000 "
		   "00 00 0100000000000000");
}

static void
a_count_allocates_no_more_than_its_bytes_can_hold(void)
{
	struct arena *a = arena_new(NULL, "bounded");
	void *msg;

	/* 65536 rows announced, two bytes of them there. */
	CHECK(cl_msg_decode(a, CL_MSG_ROWS, vec_unhex("00 00 808004 0000"),
		  &msg) != NULL);
	CHECK(msg == NULL);
	/* 65537 are too many even with their bytes. */
	CHECK(cl_msg_decode(a, CL_MSG_ROWS, vec_unhex("00 00 818004"), &msg) !=
	      NULL);
	CHECK(arena_bytes(a) < 16384);
	arena_free(a);
}

static uint16_t hostile_kind;

static void
read_anything(struct str bytes)
{
	struct arena *a = arena_new(NULL, "hostile");
	struct buf b;
	void *msg;

	if (!cl_msg_decode(a, hostile_kind, bytes, &msg)) {
		buf_init(&b, a);
		cl_msg_encode(&b, (enum cl_msg_kind)hostile_kind, msg);
		CHECK(str_eq(buf_view(&b), bytes));
		cl_msg_print(&b, hostile_kind, msg);
	}
	CHECK(arena_bytes(a) < 100000);
	arena_free(a);
}

static void
hostile_messages_are_refused_without_harm(void)
{
	for (size_t i = 0; i < N_SAMPLES; i++) {
		struct buf b = encoded(&samples[i]);

		hostile_kind = (uint16_t)samples[i].kind;
		vec_hostile(buf_view(&b), read_anything);
	}
}

CU_MAIN("msg", {"messages_have_their_vectors", messages_have_their_vectors},
    {"the_table_has_no_message_without_a_sample",
	the_table_has_no_message_without_a_sample},
    {"messages_come_back", messages_come_back},
    {"fields_come_back_where_they_were", fields_come_back_where_they_were},
    {"size_is_what_encode_writes", size_is_what_encode_writes},
    {"messages_print_on_one_line", messages_print_on_one_line},
    {"a_long_field_prints_its_head", a_long_field_prints_its_head},
    {"what_is_malformed_is_named", what_is_malformed_is_named},
    {"an_optional_list_is_sent_unless_it_is_empty",
	an_optional_list_is_sent_unless_it_is_empty},
    {"gateways_report_and_drive_commits", gateways_report_and_drive_commits},
    {"commits_carry_draws", commits_carry_draws},
    {"pages_count_rows_and_locks_tell_their_wait",
	pages_count_rows_and_locks_tell_their_wait},
    {"optional_fields_end_at_the_last_that_is_set",
	optional_fields_end_at_the_last_that_is_set},
    {"a_count_allocates_no_more_than_its_bytes_can_hold",
	a_count_allocates_no_more_than_its_bytes_can_hold},
    {"hostile_messages_are_refused_without_harm",
	hostile_messages_are_refused_without_harm})
