#include "storage/state/id_set.h"

#include "base/order.h"

void
st_id_set_sort(struct st_id_set *s)
{
	s->n =
	    (uint32_t)order_distinct(s->ids, s->n, sizeof *s->ids, order_u32);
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
	return order_rank(&id, s->ids, s->n, sizeof *s->ids, order_u32);
}
