#include "cluster/tally.h"

#include "base/mutate.h"
#include "cluster/catalog_link.h"

#define FORMAT 1u

void
cl_tally_add(struct cl_tally *to, const struct cl_tally *more)
{
	for (size_t i = 0; i < CL_N_KINDS; i++)
		if (i != CL_N_VACUUM_US)
			to->n[i] += more->n[i];
		else if (more->n[i] > to->n[i])
			to->n[i] = more->n[i];
}

bool
cl_tally_merge(struct cl_tally *to, const struct cl_tally *other)
{
	bool changed = other->since > to->since;

	if (other->since < to->since && !mutate("counters_survive_reset"))
		return false;
	if (changed)
		*to = *other;
	for (size_t i = 0; i < CL_N_KINDS; i++)
		if (other->n[i] > to->n[i]) {
			to->n[i] = other->n[i];
			changed = true;
		}
	return changed;
}

struct str
cl_tally_encode(struct arena *a, const struct cl_tally *t)
{
	size_t n = CL_N_KINDS;
	struct buf b;

	while (n && !t->n[n - 1])
		n--;
	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_varint(&b, t->since);
	for (size_t i = 0; i < n; i++)
		buf_varint(&b, t->n[i]);
	return buf_view(&b);
}

struct cl_tally
cl_tally_decode(struct str bytes)
{
	struct cur c = cur_of(bytes);
	struct cl_tally t = {0};

	if (cur_u8(&c) != FORMAT)
		return t;
	t.since = cur_varint(&c);
	for (size_t i = 0; i < CL_N_KINDS && c.left; i++)
		t.n[i] = cur_varint(&c);
	return cur_ok(&c) ? t : (struct cl_tally){0};
}

bool
cl_tally_has_object(const struct cl_catalog *c, uint32_t id)
{
	size_t at = 0;

	id &= ~CL_TALLY_KEY;
	return id < CL_ID_FIRST || cl_relation_by_id(c, id) ||
	       cl_find(c, CL_DATABASE, id) ||
	       cl_linked(c, CL_LINK_OID, id, &at);
}
