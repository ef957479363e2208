/* Inverted indexes of one node: after random changes and crashes, the entries,
 * the candidates and the statistics are those of the rows. */
#include <stdlib.h>

#include "expr/inverted/request.h"
#include "regress/lib/cu.h"
#include "storage/index/fill.h"
#include "storage/rows/index_terms.h"
#include "storage/runtime/catalog.h"
#include "storage/t/node_rig.h"

#define SLOTS 4
#define IDS   150
#define WORDS 6

static struct node_rig nr;
static uint32_t table_id, index_id;

static const struct cl_table *
table(void)
{
	return cl_catalog_table(nr.node->catalog.snap, table_id);
}

static void
make_index(const char *libraries)
{
	static const struct cl_index_column v = {
	    .column = 2, .type = EX_TEXT, .analyzer = {"whitespace", 10}};
	struct cl_index x = {.name = STR("words"),
	    .table = table_id,
	    .method = STR("search"),
	    .inverted = true,
	    .columns = &v,
	    .n_columns = 1,
	    .term_libraries = str_c(libraries)};

	index_id = nr_index(&nr, &x);
}

static void
put(int64_t id, const char *text)
{
	CHECK(NR_DO(&nr, .table = table(), .id = id, .v = text) == CL_APPLIED);
}

/* A text is some of the words "a" to "f", each with a blank after it. */
static void
change_rows(unsigned n)
{
	while (n--) {
		char text[16] = "";

		for (int i = 2 * (rand() % 5); i > 0; i -= 2) {
			text[i - 2] = (char)('a' + rand() % WORDS);
			text[i - 1] = ' ';
		}
		put(rand() % IDS, rand() % 5 ? text : NULL);
	}
}

struct answer {
	uint64_t rows, counts[WORDS];
};

static struct answer
ask(struct ex_term_request request)
{
	struct cl_slot_ref slots[SLOTS];
	struct cl_scan m = {.placement = CL_PLACEMENT_DEFAULT,
	    .slots = slots,
	    .n_slots = SLOTS,
	    .table = table_id,
	    .bytes = 1};
	struct st_scan_ask scan = {.node = nr.node,
	    .arena = nr.r.arena,
	    .m = &m,
	    .inverted = index_id,
	    .deadline_us = WORLD_FOREVER};
	struct answer sum = {0};
	struct cl_page page = {0};
	struct buf b;

	for (uint16_t i = 0; i < SLOTS; i++)
		slots[i] = (struct cl_slot_ref){i, 1};
	buf_init(&b, nr.r.arena);
	ex_term_request_encode(&b, &request);
	scan.term_request = buf_view(&b);
	for (; !page.done; scan.resume = page.resume) {
		MUST(!st_scan(&scan, &page) && !page.reason);
		for (uint32_t i = 0; i < page.n_rows; i++) {
			struct cur c = cur_of(page.rows[i].value);

			sum.rows++;
			for (int k = 0; !page.rows[i].key.len && c.left; k++)
				sum.counts[k] += cur_varint(&c);
		}
	}
	return sum;
}

static uint64_t
candidates(enum ex_term_op op, struct ex_term_query *args, uint32_t n)
{
	return ask((struct ex_term_request){EX_TERM_CANDIDATES,
		       .query = {op, .args = args, .n_args = n}})
	    .rows;
}

/* With `served`, the index must also leave out all rows that do not match. */
static void
check_answers(bool served)
{
	uint64_t rows = 0, words = 0, both = 0, either = 0, with[WORDS] = {0};
	struct ex_term_query terms[WORDS];
	struct answer got;

	for (int id = 0; id < IDS; id++) {
		const char *v = nr_get(&nr, table(), id);

		if (!v)
			continue;
		rows++;
		words += strlen(v) / 2;
		both += strchr(v, 'a') && strchr(v, 'b');
		either += strchr(v, 'a') || strchr(v, 'b');
		for (int w = 0; w < WORDS; w++)
			with[w] += strchr(v, 'a' + w) != NULL;
	}
	for (int w = 0; w < WORDS; w++)
		terms[w] =
		    (struct ex_term_query){w % 2 ? EX_TERM_PREFIX : EX_TERM_IS,
			.term = str_of(&"abcdef"[w], 1)};
	got = ask((struct ex_term_request){.kind = EX_TERM_TOTALS});
	CHECK(got.counts[0] == rows && got.counts[1] == words);
	got = ask((struct ex_term_request){EX_TERM_ROWS,
	    .query = {EX_TERM_OR, .args = terms, .n_args = WORDS}});
	CHECK(memcmp(got.counts, with, sizeof with) == 0);
	rows = candidates(EX_TERM_AND, terms, 2);
	CHECK(served ? rows == both : rows >= both);
	rows = candidates(EX_TERM_OR, terms, 2);
	CHECK(served ? rows == either : rows >= either);
}

static void
right_job(struct kv *kv, void *arg)
{
	const struct cl_catalog *c = nr.node->catalog.snap;
	struct arena *a = arena_new(NULL, "check");
	bool *right = arg;

	*right = true;
	for (uint16_t i = 0; i < SLOTS; i++)
		*right &=
		    st_index_right(kv, a, c, cl_catalog_index(c, index_id),
			(struct st_gid){CL_PLACEMENT_DEFAULT, i, 1});
	arena_free(a);
}

static bool
entries_are_right(void)
{
	bool right;

	engine_run(
	    nr.node->engine, ENGINE_LANE_ANY, ENGINE_READ, right_job, &right);
	return right;
}

static void
forget_job(struct kv *kv, void *arg)
{
	st_index_forget(kv, arg, index_id, 1, (struct cl_span){1, 1});
}

static void
begin(void)
{
	nr_node(&nr);
	MUST(nr.told.ready);
	table_id = nr_table(&nr, "t")->id;
}

static void
before_crash(struct rig *r)
{
	(void)r;
	begin();
	change_rows(150);
	make_index("");
	change_rows((unsigned)rand() % 40);
}

static void
after_crash(struct rig *r)
{
	nr_node(&nr);
	MUST(nr.told.ready);
	change_rows(30);
	check_answers(false);
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	change_rows(100);
	check_answers(true);
	CHECK(entries_are_right());
	/* Rows change while a slot's entries are cleared and filled in again.
	 */
	st_fill_again(
	    st_group_find(nr.node, CL_PLACEMENT_DEFAULT, 0), index_id);
	check_answers(false);
	change_rows(50);
	rig_sleep(r, 1000000);
	check_answers(true);
	CHECK(entries_are_right());
	/* A slot without the index is answered from its rows. */
	engine_run(nr.node->engine, ENGINE_LANE_ANY, ENGINE_WRITE, forget_job,
	    r->arena);
	check_answers(false);
}

static void
entries_follow_random_changes_and_crashes(void)
{
	for (unsigned seed = 1; seed <= 6; seed++) {
		srand(seed);
		nr_start(&nr, RIG_MEM, SLOTS);
		rig_run(&nr.r, before_crash);
		rig_crash(&nr.r, seed);
		rig_run(&nr.r, after_crash);
		nr_stop(&nr);
	}
}

static struct str
entry_key(int64_t id, struct str rest, bool with_pk)
{
	uint16_t slot;
	struct str row = nr_key(&nr, table(), id, &slot);
	struct buf b;

	buf_init(&b, nr.r.arena);
	cl_key_prefix(&b, index_id, slot);
	buf_str(&b, rest);
	if (with_pk)
		buf_str(&b, str_skip(row, CL_KEY_PREFIX));
	else
		buf_be16(&b, slot);
	return buf_view(&b);
}

static void
has_posting_job(struct kv *kv, void *arg)
{
	bool *found = arg;
	struct str v;

	found[0] =
	    kv_get(kv, KV_INDEX, entry_key(IDS - 1, STR("\0a\0"), true), &v);
	found[1] =
	    kv_get(kv, KV_INDEX, entry_key(IDS - 1, STR("\0f\0"), true), &v);
}

/* Only a sorted round stores some postings of a row long before the others. */
static void
sorted_round(struct rig *r)
{
	bool found[2] = {false, false};

	begin();
	for (int id = 0; id < IDS; id++)
		put(id, "a b c d e f ");
	nr.node->conf.resync_page = 64;
	make_index("");
	for (int i = 0; !found[0]; i++) {
		MUST(i < 100000);
		rig_sleep(r, 100);
		engine_run(nr.node->engine, ST_LANE_META, ENGINE_READ,
		    has_posting_job, found);
	}
	change_rows(20);
	put(IDS - 1, "b f f f f e ");
	CHECK(!found[1]);
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	check_answers(true);
	CHECK(entries_are_right());
}

static uint64_t
brief_jobs(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)arg;
	(void)step;
	return lane == ENGINE_LANE_POOL ? 1000 : 10;
}

static void
rows_change_between_their_sorted_postings(void)
{
	srand(1);
	nr_start(&nr, RIG_MEM, SLOTS);
	nr.r.hooks.delay_us = brief_jobs;
	rig_run(&nr.r, sorted_round);
	nr_stop(&nr);
}

static void
other_libraries(struct rig *r)
{
	(void)r;
	begin();
	change_rows(100);
	make_index("icu-1");
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	change_rows(50);
	check_answers(false);
}

static void
a_node_with_other_libraries_reads_the_rows(void)
{
	nr_run(&nr, SLOTS, other_libraries);
}

static void
golden_job(struct kv *kv, void *arg)
{
	struct str v;

	(void)arg;
	CHECK(kv_get(kv, KV_INDEX, entry_key(1, STR("\0ab\0"), true), &v) &&
	      str_eq(v, STR("\1\2\3")));
	CHECK(kv_get(kv, KV_INDEX, entry_key(1, STR("\376"), true), &v) &&
	      str_eq(v, STR("\1\1\3")));
	CHECK(kv_get(kv, KV_INDEX, entry_key(1, STR("\377"), false), &v) &&
	      str_eq(v, STR("\1\1\3")));
	kv_put(kv, KV_INDEX, entry_key(1, STR("\377"), false), STR("\1\1\4"));
}

static void
golden(struct rig *r)
{
	(void)r;
	begin();
	make_index("");
	CHECK(nr_index_built(&nr, index_id) == CL_INDEX_PUBLIC);
	put(1, "ab c ab");
	CHECK(entries_are_right());
	engine_run(
	    nr.node->engine, ENGINE_LANE_ANY, ENGINE_WRITE, golden_job, NULL);
	CHECK(!entries_are_right());
}

static void
entries_keep_their_format_and_wrong_sums_are_found(void)
{
	nr_run(&nr, SLOTS, golden);
}

CU_MAIN("inverted",
    {"rows_change_between_their_sorted_postings",
	rows_change_between_their_sorted_postings},
    {"entries_follow_random_changes_and_crashes",
	entries_follow_random_changes_and_crashes},
    {"a_node_with_other_libraries_reads_the_rows",
	a_node_with_other_libraries_reads_the_rows},
    {"entries_keep_their_format_and_wrong_sums_are_found",
	entries_keep_their_format_and_wrong_sums_are_found})
