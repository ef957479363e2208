/* The cases of backup_test.c for feature level 10. */

/* ---- packs ---- */

/* Returns how many names in the first base's folder have that prefix. */
static size_t
count_files(const char *prefix)
{
	const char **names;
	size_t n, found = 0;

	OK(filestore_list(store, a, "base-000001", &names, &n));
	for (size_t i = 0; i < n; i++)
		found += str_has_prefix(str_c(names[i]), str_c(prefix));
	return found;
}

/* Adds a segment for each millisecond, and packs with a window of 2. */
static void
add_packed(struct cl_archive *ar, uint64_t until_ms)
{
	for (uint64_t ms = CL_STAMP_MS(cl_archive_state(ar).until) + 1;
	     ms <= until_ms; ms++) {
		OK(add_segment(ar, ms, 0));
		OK(cl_archive_pack(ar, a, 2));
		OK(cl_archive_check(ar, a));
	}
}

static void
packs_replace_old_segments(void)
{
	struct str rows[KEYS], key, value, pack;
	struct cl_archive *ar;
	struct cl_cut *cut;

	begin();
	ar = claimed_by(1);
	OK(add_base(ar, 1));
	add_packed(ar, 12);
	OK(cl_cut_open_unmerged(store, a, CL_CUT_LATEST, &cut));
	cl_archive_free(ar);
	ar = claimed_by(2);
	add_packed(ar, 60);
	CHECK(count_files("segment-") <= 20 && count_files("pack-") <= 20);
	for (uint64_t ms = 2; ms <= 60; ms++) {
		OK(read_cut(AT(ms), rows));
		CHECK(str_eq(rows[1], row_of(ms, STR("s"))));
	}
	/* This reader has listed files that are gone by now. */
	for (int i = 0; i < 13; i++)
		OK(cl_cut_next_version(cut, &key, &value));
	CHECK(str_eq(value, row_of(1, STR("r"))));
	OK(filestore_replace(
	    store, a, "base-000001/pack-0000000049-0000000056", STR("x")));
	CHECK_STR(periods(), "1-60 ");
	add_packed(ar, 90);
	CHECK_STR(periods(), "1-90 ");
	pack = content_of("base-000001/pack-0000000001-0000000008");
	OK(filestore_replace(
	    store, a, "base-000001/pack-0000000009-0000000016", pack));
	CHECK(says(verify(), "XX001", "pack-0000000009-0000000016"));
	CHECK_STR(periods(), "1-9 ");
	OK(filestore_remove(
	    store, a, "base-000001/pack-0000000009-0000000016"));
	CHECK(says(cl_archive_check(ar, a), "58P01", "segment-0000000009"));
	OK(filestore_replace(
	    store, a, "base-000001/pack-0000000089-0000000090", pack));
	CHECK(says(cl_archive_check(ar, a), "XX001", "newer than HEAD"));
	cl_archive_free(ar);
}

/* ---- pieces and incremental backups ---- */

#define TABLES 3u

static struct str
table_key(uint32_t n)
{
	struct buf b;

	buf_init(&b, a);
	cl_key_prefix(&b, TABLE + n * TABLES / KEYS, CL_SLOT_ORDERED);
	buf_be32(&b, n);
	return buf_view(&b);
}

/* Writes the rows in a random order, and makes that backup `store`. */
static struct err *
back_up(struct filestore *root, uint64_t ms, const struct str rows[KEYS],
    const char *parent)
{
	struct cl_backup_source *source = source_at(ms);
	uint32_t start = (uint32_t)vec_below(KEYS);
	struct cl_backup *b;
	struct err *e;

	source->level = CL_FEATURE_BACKUP_PIECES;
	OK(filestore_sub(
	    root, a, arena_printf(a, "%u", (unsigned)ms), true, &store));
	OK(cl_backup_begin(store, a, source, &b));
	e = parent ? cl_backup_set_parent(b, a, parent) : NULL;
	for (uint32_t i = 0; !e && i < KEYS; i++) {
		uint32_t n = (start + 7 * i) % KEYS;

		if (rows[n].len)
			OK(cl_backup_put(b, a, table_key(n), rows[n]));
	}
	if (!e)
		OK(cl_backup_finish(b, a, NULL));
	cl_backup_free(b);
	return e;
}

static bool
is_of_table(void *table, const struct cl_piece *p)
{
	return p->table == *(uint32_t *)table;
}

/* Expects exactly these rows in key order; only those of `table`, unless 0. */
static void
expect_rows(const struct str rows[KEYS], uint32_t table)
{
	struct str key, value;
	struct cl_cut *cut;

	OK(cl_cut_open(store, a, CL_CUT_LATEST, &cut));
	if (table)
		cl_cut_select(cut, is_of_table, &table);
	for (uint32_t n = 0; n < KEYS; n++) {
		if (!rows[n].len ||
		    (table && table != TABLE + n * TABLES / KEYS))
			continue;
		OK(cl_cut_next(cut, &key, &value));
		CHECK(str_eq(key, table_key(n)) && str_eq(value, rows[n]));
	}
	OK(cl_cut_next(cut, &key, &value));
	CHECK(!key.len);
}

/* The excerpts together have exactly these rows. */
static void
expect_excerpts(const struct str rows[KEYS])
{
	struct cl_excerpts *all;
	struct str key, value;
	struct cl_excerpt *x;
	struct cl_cut *cut;
	uint32_t missing = 0;

	OK(cl_cut_open(store, a, CL_CUT_LATEST, &cut));
	all = cl_excerpts_new(a, cut);
	for (uint32_t n = 0; n < KEYS; n++)
		missing += rows[n].len > 0;
	for (uint32_t i = 0; cl_cut_piece(cut, i); i++) {
		struct buf b;

		buf_init(&b, a);
		cl_excerpts_put(all, i, &b);
		OK(cl_excerpt_open(store, a, buf_view(&b), &x));
		for (;; missing--) {
			struct cur c;

			OK(cl_excerpt_next(x, &key, &value));
			if (!key.len)
				break;
			c = cur_of(str_skip(key, CL_KEY_PREFIX));
			CHECK(str_eq(value, rows[cur_be32(&c)]));
		}
	}
	CHECK(!missing);
}

static void
incremental_backups_match_a_model(void)
{
	struct str rows[KEYS] = {0};
	struct cl_backup_report report;
	struct filestore *root;

	begin();
	root = store;
	for (uint32_t ms = 1; ms <= 12; ms++) {
		size_t bytes = 0;

		for (uint32_t n = 0; n < KEYS; n++) {
			bool changes = ms == 1 || !vec_below(5);

			if (changes)
				rows[n] = vec_below(4) ? row_of(ms, STR("row"))
						       : STR_NONE;
			if (rows[n].len)
				bytes +=
				    table_key(n).len + changes * rows[n].len;
		}
		OK(back_up(root, ms, rows,
		    ms > 1 ? arena_printf(a, "dir/%u/", ms - 1) : NULL));
		OK(cl_backup_verify(store, a, &report));
		CHECK(report.format == 4 && report.in_bases.bytes == bytes);
		for (uint32_t table = TABLE; table < TABLE + TABLES; table++)
			expect_rows(rows, table);
		expect_rows(rows, 0);
		expect_excerpts(rows);
	}
	OK(filestore_remove(root, a, "3/rows-00"));
	CHECK(says(verify(), "58P01", "dir/3/rows-00"));
	CHECK(
	    says(back_up(root, 20, rows, "dir/12"), "58P01", "dir/3/rows-00"));
	CHECK(says(back_up(root, 20, rows, "other/2"), "22023", "beside"));
	OK(filestore_remove_folder(root, a, "1"));
	CHECK(says(back_up(root, 1, rows, "dir/2"), "22023", "later time"));
	OK(back_up(root, 1, (struct str[KEYS]){row_of(1, STR("x"))}, NULL));
	CHECK(
	    says(back_up(root, 20, rows, "dir/2"), "XX001", "dir/1/MANIFEST"));
}

static void
an_inherited_row_must_exist(void)
{
	struct str rows[KEYS] = {0};
	struct filestore *root;

	begin();
	root = store;
	rows[0] = row_of(1, STR("r"));
	OK(back_up(root, 5, rows, NULL));
	rows[1] = rows[0];
	OK(back_up(root, 6, rows, "dir/5"));
	CHECK(says(verify(), "XX001", "earlier backup lacks"));
}

static void
an_excerpt_names_one_backup(void)
{
	struct str rows[KEYS] = {0}, key, value;
	struct filestore *root, *own;
	struct cl_excerpt *x;
	struct cl_cut *cut;
	struct buf b;

	begin();
	root = store;
	rows[0] = row_of(1, STR("r"));
	OK(back_up(root, 5, rows, NULL));
	own = store;
	OK(cl_cut_open(store, a, CL_CUT_LATEST, &cut));
	buf_init(&b, a);
	cl_excerpts_put(cl_excerpts_new(a, cut), 0, &b);
	CHECK(str_eq(buf_view(&b),
	    vec_unhex("01 00000000 01 00 0000000000000000 0000050000000000 01 "
		      "00000000 8f00000000000000 a2e2eca43fc8b2e5 "
		      "0c00000000000000 3f00000000000000 0000000000000000 "
		      "f421d1c9f3cd2617 0100000000000000 1800000000000000 "
		      "0a00004000800100000000 0a00004000800100000000")));
	rows[0] = row_of(1, STR("s"));
	OK(back_up(root, 6, rows, NULL));
	CHECK(says(cl_excerpt_open(store, a, buf_view(&b), &x), "XX001",
	    "not the file"));
	for (size_t i = 0; i < b.len; i++) {
		struct err *e;

		CHECK(cl_excerpt_open(own, a, str_of(b.p, i), &x) != NULL);
		b.p[i] ^= 0x81;
		e = cl_excerpt_open(own, a, buf_view(&b), &x);
		if (!e && !cl_excerpt_next(x, &key, &value))
			CHECK(str_eq(value, row_of(1, STR("r"))));
		b.p[i] ^= 0x81;
	}
}

/* ---- guests ---- */

/* Begins file `number` with the row of key n. */
static struct cl_export *
export_row(const struct cl_invitation *to, uint64_t number, uint32_t n)
{
	struct cl_export *x;

	OK(cl_export_begin(store, a, to, number, 0, &x));
	OK(cl_export_add(x, table_key(n), row_of(1, STR("r"))));
	return x;
}

static void
only_adopted_files_of_guests_remain(void)
{
	struct str rows[KEYS] = {0}, entries[3];
	struct cl_backup_source *source;
	struct cl_invitation to;
	struct cl_export *late;
	struct cl_backup *b;
	const char **names;
	struct buf bytes;
	struct cur c;
	size_t n;

	begin();
	source = source_at(10);
	source->level = CL_FEATURE_BACKUP_PIECES;
	source->tag = 0xcd;
	buf_init(&bytes, a);
	OK(cl_backup_begin(store, a, source, &b));
	OK(cl_backup_invite(b, a, &bytes));
	CHECK(str_eq(buf_view(&bytes),
	    vec_unhex("01 03646972 00000000 cd00000000000000 00000a0000000000 "
		      "0000000000000000")));
	c = cur_of(buf_view(&bytes));
	MUST(cl_invitation_get(&c, &to));
	for (uint32_t i = 0; i < 3; i++)
		OK(cl_export_finish(
		    export_row(&to, i, i < 2 ? 0 : KEYS - 1), &entries[i]));
	late = export_row(&to, 3, 0);
	CHECK(says(cl_backup_adopt(b, a, TABLE, entries[2], false), "08P01",
	    "wrongly"));
	OK(cl_backup_adopt(b, a, TABLE, entries[1], true));
	OK(cl_backup_adopt(b, a, TABLE + 2, entries[2], true));
	cl_backup_disown(b, TABLE + 2);
	OK(cl_backup_finish(b, a, NULL));
	cl_backup_free(b);
	CHECK(says(cl_export_finish(late, entries), "58P01", "RUNNING"));
	cl_export_discard(late);
	OK(filestore_list(store, a, "", &names, &n));
	CHECK(n == 2 && has_file("rows-65.00000000000000cd"));
	rows[0] = row_of(1, STR("r"));
	expect_rows(rows, 0);
}

/* ---- golden vectors ---- */

static void
add_golden(const char *const (*files)[2], size_t n)
{
	for (size_t f = 0; f < n; f++)
		OK(filestore_replace(
		    store, a, files[f][0], vec_unhex(files[f][1])));
}

/* A backup and an incremental one, and an archive with two packed segments. */
static void
format_4_and_packs_stay_readable(void)
{
	static const char *const files[][2] = {
	    {"1/MANIFEST", "736b61696462424b04000100000000000000000000000000000"
			   "0000000000000"
			   "000000010203000000000000000000000000000a00000000000"
			   "1000000000001"
			   "00000004000000008f000000000000000efea7874a341efa013"
			   "34ab9be3edf19"
			   "b16c0118018001800a000040008001000000000a00004000800"
			   "1000000000726"
			   "2d650b32b942"},
	    {"1/rows-00", "736b61696462424b01000400230000001a00000028b52ffd201a"
			  "d100000a0000"
			  "40008001000000000e01000000010000000000010801614ab9be"
			  "3edf19b16c01"
			  "0000000000000018000000000000000000000000000000000000"
			  "000000000000"
			  "0000000000000000000000000000000000000000000000000000"
			  "00000000004a"
			  "b9be3edf19b16c0efea7874a341efa"},
	    {"2/MANIFEST", "736b61696462424b04000100000000000000000000000000000"
			   "0013107262d65"
			   "0b32b942010203000000000000000000000000000a000000000"
			   "0020000000000"
			   "0200000004000000008f00000000000000efce2c6fc0cc63820"
			   "133c46cdcc76c"
			   "6e55d30118018001800a000040028001000000270a000040028"
			   "0010000002704"
			   "010000008100000000000000f28f9abae79e0e4a0125a69d39a"
			   "c36d61502010a"
			   "018001800a000040008001000000000a0000400080010000000"
			   "0c598cfce9c47"
			   "943a"},
	    {"2/rows-00", "736b61696462424b01000400230000001a00000028b52ffd201a"
			  "d100000a0000"
			  "40028001000000270e0100000002000000000001080162c46cdc"
			  "c76c6e55d301"
			  "0000000000000018000000000000000000000000000000000000"
			  "000000000000"
			  "0000000000000000000000000000000000000000000000000000"
			  "0000000000c4"
			  "6cdcc76c6e55d3efce2c6fc0cc6382"},
	    {"2/rows-01", "736b61696462424b01000400150000000c00000028b52ffd200c"
			  "6100000a0000"
			  "400080010000000000a69d39ac36d6150201000000000000000a"
			  "000000000000"
			  "0000000000000000000000000000000000000000000000000000"
			  "000000000000"
			  "0000000000000000000000000000000000a69d39ac36d61502f2"
			  "8f9abae79e0e"
			  "4a"},
	    {"HEAD", "736b61696462424b01000200010203000000000000000000000000000"
		     "1000000"
		     "01000000e3bf3456c727b65c000001000000000000000300000000000"
		     "2000000"
		     "00000000e67b2ca93268d83d00000000000000001e010000000000002"
		     "8342d8f"
		     "d210fa2a"},
	    {"base-000001/MANIFEST",
		"736b61696462424b0100010001020300000000000000000000000000060000"
		"00"
		"000001000000000000000000e3bf3456c727b65c"},
	    {"base-000001/pack-0000000001-0000000002",
		"736b61696462424b01000700e3bf3456c727b65c01000000000000008f0173"
		"6b"
		"61696462424b01000500230000001a00000028b52ffd201ad100000a000040"
		"00"
		"0000000000010e0100000002000000000001080173a2df433ce684079c0100"
		"00"
		"00000000001800000000000000e3bf3456c727b65c0100000000000000e3bf"
		"34"
		"56c727b65c000001000000000000000200000000000000000000000000a2df"
		"43"
		"3ce684079cac669a6c887185e38f01736b61696462424b0100050023000000"
		"1a"
		"00000028b52ffd201ad100000a000040000000000000010e01000000030000"
		"00"
		"0000010801730052f6631591425b01000000000000001800000000000000e3"
		"bf"
		"3456c727b65c0200000000000000ac669a6c887185e3000002000000000000"
		"00"
		"03000000000000000000000000000052f6631591425be67b2ca93268d83d09"
		"01"
		"8bf6e4c2c513"},
	};
	struct str rows[KEYS];

	begin();
	add_golden(files, sizeof files / sizeof *files);
	OK(read_cut(AT(2), rows));
	CHECK(str_eq(rows[1], row_of(2, STR("s"))));
	CHECK_STR(periods(), "1-3 ");
	memset(rows, 0, sizeof rows);
	rows[0] = row_of(1, STR("a"));
	rows[KEYS - 1] = row_of(2, STR("b"));
	OK(filestore_sub(store, a, "2", false, &store));
	expect_rows(rows, 0);
}

/* ---- checkpoints ---- */

static void
a_successor_fences_the_writer_of_a_backup(void)
{
	struct cl_backup_progress from;
	struct cl_backup_source *source;
	struct cl_backup_report report;
	struct cl_backup *old, *b, *late;
	const char **names;
	struct buf bytes;
	size_t n;

	begin();
	source = source_at(9);
	source->level = CL_FEATURE_STORED_TASKS;
	source->tag = 7;
	OK(cl_backup_begin(store, a, source, &old));
	OK(cl_backup_checkpoint(old, a, STR("0")));
	buf_init(&bytes, a);
	buf_str(&bytes, content_of("PROGRESS.0000000000000007.new"));
	GOLDEN(&bytes,
	    "736b61696462424b 0100 0800 01000000"
	    "0000000000000000 0000000000000000 0000000000000000 0130"
	    "736b61696462424b 0400 0100 0700000000000000"
	    "000000000000000000000000000000 01020300000000000000000000000000"
	    "0b000000 0000090000000000 00000000 9d035f2c3462ff1e");
	OK(cl_backup_put(old, a, table_key(0), row_of(1, STR("r"))));
	OK(cl_backup_checkpoint(old, a, STR("1")));
	OK(cl_backup_resume(store, a, 0, 7, 3, &from, &b));
	CHECK(str_eq(from.positions, STR("1")));
	CHECK(says(cl_backup_resume(store, a, 0, 7, 2, &from, &late), "55006",
	    "taken over"));
	OK(cl_backup_put(old, a, table_key(1), row_of(1, STR("r"))));
	CHECK(err_is(cl_backup_checkpoint(old, a, STR("")), "55006"));
	CHECK(cl_backup_unfinished(store, a, 0).term == 3);
	cl_backup_withdraw(old);
	cl_backup_free(old);
	OK(cl_backup_put(b, a, table_key(1), row_of(1, STR("r"))));
	OK(cl_backup_checkpoint(b, a, STR("")));
	OK(cl_backup_finish(b, a, NULL));
	cl_backup_free(b);
	OK(cl_backup_verify(store, a, &report));
	OK(filestore_list(store, a, "", &names, &n));
	CHECK(report.in_bases.rows == 2 && n == 3);
}
