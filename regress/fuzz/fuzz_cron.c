/* Schedules of jobs and of backups. The next time of an accepted one lies
 * ahead, also in a zone whose clocks change. */
#include "base/cron.h"

#define HOUR_US  (UINT64_C(3600) * 1000000)
#define START_US (500000 * HOUR_US)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int32_t
offset(void *zone, uint64_t us)
{
	(void)zone;
	return (us - HOUR_US) / (1000 * HOUR_US) % 2 ? 3600 : 7200;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	const char *text = arena_cstr(a, str_of(data, size));
	struct cron c;

	if (!cron_parse(a, text, &c))
		ASSERT(
		    cron_next(&c, START_US) - START_US - 1 < 400000 * HOUR_US);
	if (!cron_parse_job(a, text, &c))
		ASSERT(cron_next_in(&c, START_US, offset, NULL) > START_US);
	arena_free(a);
	return 0;
}
