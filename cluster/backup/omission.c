#include "cluster/backup/omission.h"

#define NAMES_SHOWN 4u
/* In a stored placement id: a bitmap of groups and `keys` follow the name. */
#define HAS_GROUPS (1u << 31)

void
cl_omissions_add(
    struct cl_omissions *all, struct arena *a, const struct cl_omission *o)
{
	all->items = arena_more(a, all->items, all->n, &all->cap, sizeof *o);
	all->items[all->n++] = *o;
}

void
cl_omissions_copy(
    struct cl_omissions *to, struct arena *a, const struct cl_omissions *from)
{
	to->n = 0;
	for (uint32_t i = 0; i < from->n; i++)
		cl_omissions_add(to, a, &from->items[i]);
}

static bool
covers(const struct cl_omission *o, cl_stamp stamp)
{
	return o->after < stamp && stamp < o->until;
}

struct cl_omissions
cl_omissions_at(const struct cl_omissions *all, struct arena *a, cl_stamp stamp)
{
	struct cl_omissions some = {0};

	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].id && covers(&all->items[i], stamp))
			cl_omissions_add(&some, a, &all->items[i]);
	return some;
}

const struct cl_omission *
cl_omissions_find(const struct cl_omissions *all, uint32_t id, cl_stamp stamp)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].id == id && covers(&all->items[i], stamp))
			return &all->items[i];
	return NULL;
}

static struct cl_group_set
groups_of(const struct cl_omission *o)
{
	return cl_group_set_any(&o->groups) ? o->groups
					    : cl_group_set_complement(NULL);
}

struct cl_group_set
cl_omissions_groups(const struct cl_omissions *all, uint32_t id, cl_stamp stamp)
{
	struct cl_group_set missing = {0}, more;

	for (uint32_t i = 0; i < all->n; i++) {
		if (all->items[i].id != id || !covers(&all->items[i], stamp))
			continue;
		more = groups_of(&all->items[i]);
		cl_group_set_unite(&missing, &more);
	}
	return missing;
}

/* Only an omission of the base covers the stamp 1. */
static bool
base_lacks_all(const struct cl_omissions *all, uint32_t id)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].id == id && covers(&all->items[i], 1) &&
		    !cl_group_set_any(&all->items[i].groups))
			return true;
	return false;
}

static uint64_t
base_keys(const struct cl_omissions *all, uint32_t id)
{
	uint64_t sum = 0;

	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].id == id && covers(&all->items[i], 1))
			sum += all->items[i].keys;
	return sum;
}

/* A group may have gained keys between the two bases. */
bool
cl_omissions_grow(
    const struct cl_omissions *earlier, const struct cl_omissions *later)
{
	for (uint32_t i = 0; i < later->n; i++) {
		struct cl_group_set more = groups_of(&later->items[i]), before;
		uint32_t id = later->items[i].id;

		if (later->items[i].after)
			continue;
		if (!earlier)
			return true;
		if (base_lacks_all(earlier, id))
			continue;
		before = cl_omissions_groups(earlier, id, 1);
		cl_group_set_subtract(&more, &before);
		if (cl_group_set_any(&more) ||
		    base_keys(earlier, id) != base_keys(later, id))
			return true;
	}
	return false;
}

cl_stamp
cl_omissions_last_whole(const struct cl_omissions *all, cl_stamp stamp)
{
	cl_stamp before;

	do {
		before = stamp;
		for (uint32_t i = 0; i < all->n; i++)
			if (all->items[i].id && covers(&all->items[i], stamp))
				stamp = all->items[i].after;
	} while (stamp != before);
	return stamp;
}

cl_stamp
cl_omissions_read_until(const struct cl_omissions *all, cl_stamp stamp)
{
	cl_stamp end = stamp;

	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_omission *o = &all->items[i];

		if (!o->id && covers(o, stamp) && o->until > end)
			end = o->until;
	}
	return end;
}

cl_stamp
cl_omissions_segment_floor(const struct cl_omissions *all, cl_stamp from)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].after && all->items[i].after < from)
			from = all->items[i].after;
	return from;
}

/* An index has the name of its table. */
const char *
cl_omissions_text(const struct cl_omissions *all, struct arena *a)
{
	uint32_t shown[NAMES_SHOWN], n = 0;
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < all->n; i++) {
		uint32_t k = 0;

		while (k < n && shown[k] != all->items[i].owner)
			k++;
		if (k < n)
			continue;
		if (n == NAMES_SHOWN) {
			buf_str(&b, STR(" and others"));
			break;
		}
		buf_printf(&b, "%s\"%s\"", n ? ", " : "", all->items[i].name);
		shown[n++] = all->items[i].owner;
	}
	return buf_cstr(&b);
}

void
cl_omissions_put(struct buf *b, const struct cl_omissions *all)
{
	buf_varint(b, all->n);
	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_omission *o = &all->items[i];
		struct str groups =
		    str_of(o->groups.bits, sizeof o->groups.bits);

		while (groups.len && !groups.p[groups.len - 1])
			groups.len--;
		buf_le32(b, o->id);
		buf_le32(b, o->owner);
		buf_le32(b, o->placement | (groups.len ? HAS_GROUPS : 0));
		buf_le64(b, o->after);
		buf_le64(b, o->until);
		buf_lenstr(b, str_c(o->name));
		if (groups.len) {
			buf_lenstr(b, groups);
			buf_le64(b, o->keys);
		}
	}
}

static void
get_groups(struct cur *c, struct cl_group_set *out)
{
	struct str bits = cur_lenstr(c);

	c->bad |=
	    !bits.len || bits.len > sizeof out->bits || !bits.p[bits.len - 1];
	if (cur_ok(c))
		memcpy(out->bits, bits.p, bits.len);
}

struct cl_omissions
cl_omissions_get(struct cur *c, struct arena *a)
{
	struct cl_omissions all = {0};

	for (uint64_t n = cur_varint(c); n && cur_ok(c); n--) {
		struct cl_omission o = {.id = cur_le32(c)};
		struct str name;

		o.owner = cur_le32(c);
		o.placement = cur_le32(c);
		o.after = cur_le64(c);
		o.until = cur_le64(c);
		name = cur_lenstr(c);
		if (o.placement & HAS_GROUPS) {
			get_groups(c, &o.groups);
			o.keys = cur_le64(c);
		}
		o.placement &= ~HAS_GROUPS;
		c->bad |= o.after >= o.until || name.len >= sizeof o.name ||
			  !str_utf8(name, NULL);
		if (cur_ok(c) && name.len)
			memcpy(o.name, name.p, name.len);
		cl_omissions_add(&all, a, &o);
	}
	return all;
}
