/* The stored statistics of a table, a tally, and a node's reply with a sample.
 */
#include "cluster/tally.h"
#include "expr/sample/sample.h"
#include "sql/analyze/analyze.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct cl_column columns[] = {
    {1, STR("id"), EX_INT4, .typmod = -1},
    {2, STR("word"), EX_TEXT, .typmod = -1},
    {3, STR("list"), EX_INT4_ARRAY, .typmod = -1}};
static const struct cl_table table = {.id = CL_ID_FIRST,
    .n_columns = 3,
    .columns = columns,
    .n_pkey = 1,
    .pkey = &columns[0].id};

static struct err *
proceed(void *arg, struct arena *a)
{
	(void)arg, (void)a;
	return NULL;
}

static void
analyze(struct arena *a, const struct cl_sample *reply)
{
	struct cl_catalog *c = cl_catalog_new();
	const struct sql_analyze how = {c, 3, .check = proceed};
	struct ex_row_sample *s = ex_sample_new(a, c, &table, 20, 4096);
	struct str stored;

	cl_catalog_keep(c, a);
	ex_sample_merge(s, reply);
	s->total = (uint32_t)reply->visited;
	s->partial = reply->stored > 0;
	ASSERT(!sql_analyze(a, &how, s, &stored));
	(void)sql_statistics_decode(a, stored);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	const struct sql_statistics *s =
	    sql_statistics_decode(a, str_of(data, size));
	struct cl_tally tally = cl_tally_decode(str_of(data, size));
	struct cl_tally again = cl_tally_decode(cl_tally_encode(a, &tally));
	void *reply;

	ASSERT(memcmp(&tally, &again, sizeof tally) == 0);
	if (s)
		ASSERT(sql_statistics_decode(a, sql_statistics_encode(a, s)));
	if (!cl_msg_decode(a, CL_MSG_SAMPLE, str_of(data, size), &reply))
		analyze(a, reply);
	arena_free(a);
	return 0;
}
