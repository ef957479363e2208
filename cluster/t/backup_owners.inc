/* A part of backup_test.c: the owners of an archive, and its followers. */

static const uint8_t successor[16] = {9, 8, 7};

static struct cl_archive_view
view(void)
{
	struct cl_archive_view v;

	OK(cl_archive_view(store, a, cluster, &v));
	return v;
}

static void
take_stamp(void *arg, struct str key, struct str value)
{
	struct cl_row_head head;

	(void)key;
	MUST(cl_row_head(value, &head));
	buf_printf(arg, "%u ", (unsigned)CL_STAMP_MS(head.stamp));
}

/* Returns the times of the versions and the end, such as "20 30 -> 30". */
static const char *
tail_after(uint64_t ms)
{
	struct cl_archive_view v = view();
	struct cl_tail_result r;
	struct err *e;
	struct buf b;

	buf_init(&b, a);
	e = cl_tail_read(store, a,
	    &(struct cl_tail_request){&v, &(struct cl_tail_cursor){0}, AT(ms),
		UINT64_MAX, take_stamp, &b},
	    &r);
	if (e)
		return e->sqlstate;
	buf_printf(&b, "-> %u%s%s", (unsigned)CL_STAMP_MS(r.until),
	    r.inexact ? " inexact" : "", r.changes_owner ? " new owner" : "");
	return buf_cstr(&b);
}

static void
a_follower_stops_at_gaps_and_omissions(void)
{
	struct cl_archive *ar;

	begin();
	ar = claimed_by(7);
	OK(add_base(ar, 10));
	OK(add_segment(ar, 20, 0));
	OK(add_segment(ar, 30, 0));
	CHECK_STR(tail_after(10), "20 30 -> 30");
	CHECK_STR(tail_after(25), "30 -> 30");
	CHECK_STR(tail_after(30), "-> 30");
	CHECK_STR(tail_after(5), "72000");
	OK(add_segment(ar, 40, 35));
	CHECK_STR(tail_after(30), "40 -> 40 inexact");
	omit(TABLE, AT(40), CL_OMISSION_OPEN);
	OK(add_segment(ar, 50, 0));
	CHECK_STR(tail_after(40), "57P03");
	CHECK(view().end == AT(50) && view().whole_end == AT(40));
	omitted.n = 0;
	OK(add_base(ar, 60));
	OK(add_segment(ar, 70, 0));
	CHECK_STR(tail_after(40), "72000");
	CHECK_STR(tail_after(60), "70 -> 70");
	CHECK(says(
	    cl_archive_view(store, a, successor, &(struct cl_archive_view){0}),
	    "55000", "another cluster"));
	cl_archive_free(ar);
}

/* The successor's catalog has only key 4. */
static void
resume_at(struct cl_archive *ar, uint64_t ms)
{
	struct cl_segment *s = cl_segment_begin(ar, AT(ms));

	OK(cl_segment_add(s, a, key_of(4), row_of(ms, STR("new"))));
	cl_segment_resume(s);
	OK(cl_segment_finish(s, a, 0, NULL));
	cl_segment_free(s);
}

static void
a_new_owner_continues_the_chain_with_its_catalog(void)
{
	struct cl_archive *ar;
	struct str rows[KEYS];
	struct cl_backup *b;

	begin();
	ar = claimed_by(7);
	OK(add_base(ar, 10));
	OK(add_segment(ar, 20, 0));
	/* This chain ends before its predecessor. */
	OK(cl_archive_base(ar, a, source_at(25), &b));
	OK(add_segment(ar, 30, 0));
	OK(cl_archive_base_finish(ar, a, b, NULL));
	cl_backup_free(b);
	OK(cl_archive_take_over(ar, a, successor, 8, 0));
	MUST(cl_archive_state(ar).until == AT(30));
	resume_at(ar, 40);
	OK(add_segment(ar, 50, 0));
	CHECK(memcmp(view().owner, successor, sizeof successor) == 0);
	CHECK_STR(tail_after(20), "30 40 -> 40 new owner");
	OK(read_cut(AT(39), rows));
	CHECK(rows[0].len && !rows[4].len);
	OK(read_cut(AT(50), rows));
	CHECK(!rows[0].len && rows[4].len && rows[1].len);
	OK(verify());
	cl_archive_free(ar);
}

static void
read_owners(struct str bytes)
{
	struct cur c = cur_of(bytes);
	struct cl_ownership o = cl_ownership_get(&c, a);

	if (cur_ok(&c))
		(void)cl_ownership_catalog_from(&o, AT(1));
}

static void
owners_and_reports_are_stable(void)
{
	struct cl_takeover t = {{1}, {2}, 0x30, 0x40, true};
	struct cl_head head = {.term = 1, .ownership = {true, 0x50, 1, &t}};
	struct cl_standby_reports found;
	struct buf b;

	begin();
	buf_init(&b, a);
	cl_ownership_put(&b, &head.ownership);
	GOLDEN(&b,
	    "01 5000000000000000 01000000 01000000000000000000000000000000 "
	    "02000000000000000000000000000000 3000000000000000 "
	    "4000000000000000 01");
	vec_hostile(buf_view(&b), read_owners);
	buf_init(&b, a);
	buf_str(&b, cl_head_encode(a, &head));
	GOLDEN(&b,
	    "736b61696462424b040002000100000000000000000000000000000000000000"
	    "0001500000000000000001000000010000000000000000000000000000000200"
	    "0000000000000000000000000000300000000000000040000000000000000100"
	    "00000000000000000000000000000000000000cf5c08fc9af36643");
	OK(cl_standby_report_write(store, a,
	    &(struct cl_standby_report){STR("west"), 12, 0x60, 0x70}));
	buf_init(&b, a);
	buf_str(&b, content_of("standbys/west"));
	GOLDEN(&b,
	    "736b61696462424b0100090004776573740c0000006000000000000000700000"
	    "0000000000b175789b1a756711");
	OK(filestore_replace(store, a, "standbys/east", STR("damaged")));
	OK(cl_standby_reports_read(store, a, 0x70, &found));
	CHECK(found.n == 1 && found.items[0].position == 0x60);
	OK(cl_standby_reports_read(store, a, 2 * CL_STANDBY_SILENCE, &found));
	CHECK(found.n == 0);
}
