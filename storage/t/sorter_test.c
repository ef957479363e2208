/* The external sort of a restore, against qsort. */
#include <errno.h>

#include "base/key_sort.h"
#include "regress/lib/cu.h"
#include "storage/engine/sorter.h"

#define DIR "/tmp"

static int
by_bytes(const void *x, const void *y)
{
	return str_cmp(*(const struct str *)x, *(const struct str *)y);
}

/* Few byte values and long shared prefixes give repeated keys, and keys that
 * differ only in trailing zeros. */
static struct str
random_key(struct arena *a, unsigned *seed, size_t longest)
{
	static const uint8_t bytes[] = {0, 0, 1, 0xff};
	size_t len = 1 + (size_t)rand_r(seed) % longest;
	size_t zeros = (size_t)rand_r(seed) % longest;
	uint8_t *key = arena_alloc(a, len);

	for (size_t i = zeros; i < len; i++)
		key[i] = bytes[rand_r(seed) >> 8 & 3];
	return str_of(key, len);
}

static struct str
value_of(struct str key)
{
	return str_skip(key, key.len / 2 + 1);
}

static void
sort_and_compare(size_t n, size_t longest, size_t memory)
{
	struct arena *a = arena_new(NULL, "test");
	struct st_sorter *s = st_sorter_new(DIR, memory);
	struct str *keys = NEW_N(a, struct str, n + 1), key, value;
	unsigned seed = (unsigned)cu_seed();

	for (size_t i = 0; i < n; i++) {
		keys[i] = random_key(a, &seed, longest);
		MUST(st_sorter_add(s, keys[i], value_of(keys[i])));
	}
	qsort(keys, n, sizeof *keys, by_bytes);
	for (size_t i = 0; i < n; i++) {
		if (i && str_eq(keys[i], keys[i - 1]))
			continue;
		MUST(st_sorter_next(s, &key, &value));
		MUST(str_eq(key, keys[i]) && str_eq(value, value_of(key)));
	}
	CHECK(st_sorter_next(s, &key, &value) && !key.len);
	CHECK(st_sorter_next(s, &key, &value) && !key.len);
	st_sorter_free(s);
	arena_free(a);
}

static void
one_run_is_sorted(void)
{
	sort_and_compare(0, 30, 1 << 20);
	sort_and_compare(1, 30, 1 << 20);
	sort_and_compare(20000, 30, 8 << 20);
	sort_and_compare(2000, 5, 1 << 20);
}

static void
many_runs_are_merged(void)
{
	sort_and_compare(20000, 30, 16 << 10);
	sort_and_compare(300, 30, 1);
}

static void
records_may_exceed_the_read_buffer(void)
{
	sort_and_compare(200, 20000, 64 << 10);
}

static void
a_missing_directory_is_reported(void)
{
	struct st_sorter *s = st_sorter_new("/nonexistent", 1);

	CHECK(st_sorter_add(s, STR("a"), STR_NONE));
	CHECK(!st_sorter_add(s, STR("b"), STR_NONE) && errno == ENOENT);
	st_sorter_free(s);
}

static void
equal_keys_keep_their_order(void)
{
	struct arena *a = arena_new(NULL, "test");
	unsigned seed = (unsigned)cu_seed();

	for (uint32_t n = 0; n < 5000; n += 1 + n / 16) {
		struct sort_item *items = NEW_N(a, struct sort_item, n + 1);

		for (uint32_t i = 0; i < n; i++) {
			struct str key = random_key(a, &seed, 1 + n % 29);

			items[i] = (struct sort_item){
			    0, key.p, (uint32_t)key.len - n % 2, i};
		}
		MUST(!key_sort(a, items, n, NULL, NULL));
		for (struct sort_item *x = items + 1; x < items + n; x++) {
			int order =
			    str_cmp(sort_item_key(x - 1), sort_item_key(x));

			MUST(order ? order < 0 : x[-1].payload < x->payload);
		}
	}
	arena_free(a);
}

CU_MAIN("sorter", {"equal_keys_keep_their_order", equal_keys_keep_their_order},
    {"one_run_is_sorted", one_run_is_sorted},
    {"many_runs_are_merged", many_runs_are_merged},
    {"records_may_exceed_the_read_buffer", records_may_exceed_the_read_buffer},
    {"a_missing_directory_is_reported", a_missing_directory_is_reported})
