/* The lines of postgresql.conf. A value must survive being quoted again. */
#include "base/buf.h"
#include "gateway/settings/postgres_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
check_round_trip(struct arena *a, const struct gw_postgres_line *l)
{
	struct gw_postgres_lines again = {.n = 0};
	struct buf b;

	buf_init(&b, a);
	buf_printf(&b, " %s = '", l->name);
	for (const char *p = l->value; *p; p++)
		buf_printf(&b, "\\%03o", (uint8_t)*p);
	buf_u8(&b, '\'');
	ASSERT(!gw_postgres_parse(a, "again", buf_view(&b), &again));
	ASSERT(again.n == 1 && !again.items->error);
	ASSERT(strcmp(again.items->name, l->name) == 0);
	ASSERT(strcmp(again.items->value, l->value) == 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct gw_postgres_lines lines = {.n = 0};

	(void)gw_postgres_parse(a, "file", str_of(data, size), &lines);
	for (uint32_t i = 0; i < lines.n; i++)
		if (!lines.items[i].error)
			check_round_trip(a, &lines.items[i]);
	arena_free(a);
	return 0;
}
