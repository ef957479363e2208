#include "cluster/id_census.h"

#include "base/mutate.h"
#include "cluster/loss.h"
#include "cluster/needs.h"
#include "cluster/options.h"

#define STEP_OBJECTS 256u
#define WORD_BITS    64u
#define SIZE_CLASSES 32u /* a range's class is the log2 of its length */
/* CL_ID_FIRST takes three bytes, and a 32-bit number at most five. */
#define VARINT_MIN 3u
#define VARINT_MAX 5u

struct cl_id_census {
	struct arena *arena;
	struct cl_id_range all;
	uint64_t *excluded; /* a bit for each id, from all.first */
	enum cl_kind kind;  /* with `at`, the next object */
	size_t at;
};

void
cl_id_census_exclude(struct cl_id_census *s, struct cl_id_range ids)
{
	uint32_t id = ids.first > s->all.first ? ids.first : s->all.first;
	uint32_t end = ids.end < s->all.end ? ids.end : s->all.end;

	while (id < end) {
		uint32_t bit = id - s->all.first, shift = bit % WORD_BITS;
		uint32_t n = WORD_BITS - shift;

		if (n > end - id)
			n = end - id;
		s->excluded[bit / WORD_BITS] |= UINT64_MAX >> (WORD_BITS - n)
								  << shift;
		id += n;
	}
}

struct cl_id_census *
cl_id_census_new(struct arena *a, struct cl_id_range all, struct str only)
{
	struct cl_id_census *s = NEW(a, struct cl_id_census);
	struct cl_id_range listed;
	uint32_t id = all.first;

	*s = (struct cl_id_census){a, all, .kind = CL_PLACEMENT};
	s->excluded = NEW_N(a, uint64_t, (all.end - all.first) / WORD_BITS + 1);
	for (; cl_id_ranges_next(only, id, &listed); id = listed.end)
		cl_id_census_exclude(s, (struct cl_id_range){id, listed.first});
	if (only.len)
		cl_id_census_exclude(s, (struct cl_id_range){id, all.end});
	return s;
}

/* ---- the numbers in an object ---- */

/* The OIDs of types, collations and primary keys have flags above the id. */
static void
exclude_number(struct cl_id_census *s, uint32_t number)
{
	uint32_t id = number & CL_TYPE_ID_MASK;

	cl_id_census_exclude(s, (struct cl_id_range){id, id + 1});
}

/* The byte before a varint may have its top bit set too, so every length that
 * ends at a byte without that bit is tried. */
static void
exclude_varints(struct cl_id_census *s, struct str bytes)
{
	const uint8_t *p = (const uint8_t *)bytes.p;

	for (size_t last = 0; last < bytes.len; last++) {
		uint64_t number = p[last];

		if (p[last] & 0x80)
			continue;
		for (size_t n = 1;
		     n < VARINT_MAX && n <= last && p[last - n] & 0x80; n++) {
			number = number << 7 | (p[last - n] & 0x7f);
			if (n + 1 >= VARINT_MIN && number <= UINT32_MAX)
				exclude_number(s, (uint32_t)number);
		}
	}
}

/* These ACLs may name dropped roles and schemas, in fields of 32 bits. */
static void
exclude_acls(struct cl_id_census *s, struct str acls)
{
	for (size_t at = 0; at + sizeof(uint32_t) <= acls.len; at++) {
		struct cur c = cur_of(str_skip(acls, at));

		exclude_number(s, cur_le32(&c));
	}
}

/* A database keeps the settings of a dropped role, named "ROLE_ID:name". */
static void
exclude_settings(struct cl_id_census *s, struct str list)
{
	struct str name, value;

	while (cl_options_next(&list, &name, &value)) {
		const char *colon = memchr(name.p, ':', name.len);
		uint64_t role;

		if (colon &&
		    str_u64(str_of(name.p, (size_t)(colon - name.p)), &role))
			exclude_number(s, (uint32_t)role);
	}
}

/* Only these ids are in a placement. Its other numbers are no ids. */
static void
exclude_placement(struct cl_id_census *s, const struct cl_placement *p)
{
	struct cur marks = cur_of(p->lost);

	exclude_number(s, p->adoptions.table);
	while (marks.left && cur_ok(&marks)) {
		exclude_number(s, cur_be32(&marks));
		(void)cur_be16(&marks);
	}
}

/* A default names its sequence in decimal digits. */
static void
exclude_need(void *arg, const struct cl_need *need)
{
	exclude_number(arg, *need->number);
}

static void
exclude_object(
    struct cl_id_census *s, struct buf *scratch, const struct cl_object *o)
{
	if (o->kind == CL_PLACEMENT) {
		exclude_placement(s, &o->u.placement);
		return;
	}
	/* A constraint trigger also has the following id. */
	cl_id_census_exclude(s, (struct cl_id_range){o->id, o->id + 2});
	if (o->kind == CL_SHARDS || mutate("census_sees_only_own_ids"))
		return;
	scratch->len = 0;
	cl_object_encode(scratch, o);
	exclude_varints(s, buf_view(scratch));
	cl_each_need(o, exclude_need, s);
	if (o->kind == CL_ROLE)
		exclude_acls(s, o->u.role.default_acl);
	if (o->kind == CL_DATABASE)
		exclude_settings(s, o->u.database.settings);
	if (o->kind == CL_EXTENSION) {
		exclude_acls(s, o->u.extension.acls);
		exclude_acls(s, o->u.extension.initial_acls);
	}
}

bool
cl_id_census_step(struct cl_id_census *s, const struct cl_catalog *c)
{
	struct arena *a = arena_new(s->arena, "census step");
	struct buf scratch;

	buf_init(&scratch, a);
	for (uint32_t n = 0; n < STEP_OBJECTS && s->kind <= CL_KIND_MAX; n++) {
		const struct cl_object *o = cl_each(c, s->kind, &s->at);

		if (o) {
			exclude_object(s, &scratch, o);
		} else {
			s->kind++;
			s->at = 0;
		}
	}
	arena_free(a);
	return s->kind <= CL_KIND_MAX;
}

/* ---- the result ---- */

/* Returns the first id from `id` on whose bit is `excluded`, or the end. */
static uint32_t
find(const struct cl_id_census *s, uint32_t id, bool excluded)
{
	while (id < s->all.end) {
		uint32_t bit = id - s->all.first;
		uint64_t word = s->excluded[bit / WORD_BITS];

		word = (excluded ? word : ~word) >> bit % WORD_BITS;
		if (word) {
			id += (uint32_t)__builtin_ctzll(word);
			break;
		}
		id += WORD_BITS - bit % WORD_BITS;
	}
	return id < s->all.end ? id : s->all.end;
}

/* Replaces *r by the next range of candidates. */
static bool
next_range(const struct cl_id_census *s, struct cl_id_range *r)
{
	r->first = find(s, r->end, false);
	r->end = find(s, r->first, true);
	return r->first < r->end;
}

static unsigned
size_class(struct cl_id_range r)
{
	return 31u - (unsigned)__builtin_clz(r.end - r.first);
}

struct str
cl_id_census_result(
    const struct cl_id_census *s, uint32_t ranges_max, uint32_t ids_max)
{
	uint32_t quota[SIZE_CLASSES] = {0};
	struct cl_id_range r = {.end = s->all.first};
	struct buf ranges;

	while (next_range(s, &r))
		quota[size_class(r)]++;
	for (unsigned k = SIZE_CLASSES; k--;) {
		if (quota[k] > ranges_max)
			quota[k] = ranges_max;
		ranges_max -= quota[k];
	}
	buf_init(&ranges, s->arena);
	for (r.end = s->all.first; ids_max && next_range(s, &r);) {
		if (!quota[size_class(r)])
			continue;
		quota[size_class(r)]--;
		if (r.end - r.first > ids_max)
			r.end = r.first + ids_max;
		ids_max -= r.end - r.first;
		cl_id_ranges_put(&ranges, r);
	}
	return buf_view(&ranges);
}
