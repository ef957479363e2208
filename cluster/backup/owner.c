#include "cluster/backup/owner.h"

#include "cluster/backup/format_int.h"

#define TAKEOVER_BYTES 49u

bool
cl_ownership_is_used(const struct cl_ownership *o)
{
	return o->released || o->writes_until || o->n;
}

struct cl_takeover *
cl_ownership_last(const struct cl_ownership *o)
{
	return o->n ? &o->takeovers[o->n - 1] : NULL;
}

const uint8_t *
cl_ownership_owner(const struct cl_ownership *o, const uint8_t first[16])
{
	return o->n ? o->takeovers[o->n - 1].to : first;
}

const struct cl_takeover *
cl_ownership_lost_by(const struct cl_ownership *o, const uint8_t cluster[16])
{
	for (uint32_t i = o->n; i > 0; i--) {
		const struct cl_takeover *t = &o->takeovers[i - 1];

		if (memcmp(t->from, cluster, sizeof t->from) == 0 &&
		    memcmp(t->to, cluster, sizeof t->to) != 0)
			return t;
	}
	return NULL;
}

cl_stamp
cl_ownership_catalog_from(const struct cl_ownership *o, cl_stamp stamp)
{
	for (uint32_t i = o->n; i > 0; i--) {
		const struct cl_takeover *t = &o->takeovers[i - 1];

		if (t->resumed && t->resumed <= stamp && !t->breaks)
			return t->resumed;
	}
	return 0;
}

void
cl_ownership_put(struct buf *b, const struct cl_ownership *o)
{
	buf_u8(b, o->released);
	buf_le64(b, o->writes_until);
	buf_le32(b, o->n);
	for (uint32_t i = 0; i < o->n; i++) {
		const struct cl_takeover *t = &o->takeovers[i];

		buf_put(b, t->from, sizeof t->from);
		buf_put(b, t->to, sizeof t->to);
		buf_le64(b, t->end);
		buf_le64(b, t->resumed);
		buf_u8(b, t->breaks);
	}
}

struct cl_ownership
cl_ownership_get(struct cur *c, struct arena *a)
{
	struct cl_ownership o = {.released = cur_u8(c) != 0};
	uint32_t n;

	o.writes_until = cur_le64(c);
	n = cur_le32(c);
	c->bad |= o.writes_until > INT64_MAX || n > CL_TAKEOVERS_MAX ||
		  n > c->left / TAKEOVER_BYTES;
	if (!cur_ok(c))
		return o;
	o.takeovers = NEW_N(a, struct cl_takeover, n + 1);
	for (; o.n < n; o.n++) {
		struct cl_takeover *t = &o.takeovers[o.n];

		cl_small_cluster(c, t->from);
		cl_small_cluster(c, t->to);
		t->end = cur_le64(c);
		t->resumed = cur_le64(c);
		t->breaks = cur_u8(c) != 0;
		c->bad |= t->end > INT64_MAX || t->resumed > INT64_MAX ||
			  (t->resumed ? t->resumed <= t->end : t->breaks);
	}
	return o;
}
