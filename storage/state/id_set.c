#include "storage/state/id_set.h"

#include <stdlib.h>

static int
compare_ids(const void *x, const void *y)
{
	uint32_t a = *(const uint32_t *)x, b = *(const uint32_t *)y;

	return (a > b) - (a < b);
}

void
st_id_set_sort(struct st_id_set *s)
{
	uint32_t n = 0;

	if (s->n)
		qsort(s->ids, s->n, sizeof *s->ids, compare_ids);
	for (uint32_t i = 0; i < s->n; i++)
		if (!n || s->ids[n - 1] != s->ids[i])
			s->ids[n++] = s->ids[i];
	s->n = n;
}

void
st_id_set_add(struct st_id_set *s, uint32_t id)
{
	if (s->n == s->cap) {
		st_id_set_sort(s);
		/* Half of the array stays free, so sorts are rare. */
		if (s->n >= s->cap / 2)
			s->ids = arena_more(
			    s->arena, s->ids, s->cap, &s->cap, sizeof id);
	}
	s->ids[s->n++] = id;
}

void
st_id_set_add_all(struct st_id_set *s, const struct st_id_set *more)
{
	for (uint32_t i = 0; i < more->n; i++)
		st_id_set_add(s, more->ids[i]);
}

uint32_t
st_id_set_position(const struct st_id_set *s, uint32_t id)
{
	uint32_t low = 0, high = s->n;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (s->ids[middle] < id)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}
