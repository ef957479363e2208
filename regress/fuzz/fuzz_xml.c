/* An input is an XPath expression, a newline, and xml in its binary form. */
#include "expr/xml/request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
run_all(struct arena *a, struct str path, struct str text)
{
	struct ex_xml_column columns[] = {
	    {path, true, false}, {STR("."), false, true}};
	struct ex_xml_request r = {
	    .text = text, .path = path, .columns = columns, .n_columns = 2};
	struct cur items;

	for (r.task = 0; r.task <= EX_XML_ROWS; r.task++) {
		struct err *e = ex_xml_run(a, &r, &items);

		ASSERT(!e || str_utf8(str_c(e->detail), NULL));
		while (!e && items.left) {
			struct val v = ex_xml_next_item(&items);

			ASSERT(cur_ok(&items) &&
			       (v.null || str_utf8(v.u.s, NULL)));
		}
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
	struct arena *a = arena_new(NULL, "fuzz");
	struct str all = str_of(data, size),
		   path = str_of(data, end ? end - data : 0);
	struct str text = end ? str_skip(all, path.len + 1) : all;
	struct buf b = {.arena = a};
	struct val v;

	if (!ex_recv(a, EX_XML, -1, text, &v))
		ex_send(&b, v);
	if (str_utf8(all, NULL))
		run_all(a, path, text);
	arena_free(a);
	return 0;
}
