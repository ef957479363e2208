#include "cluster/key_name.h"

#include "cluster/catalog_codec.h"
#include "cluster/catalog_link.h"
#include "cluster/feature.h"

#define FORMAT 1u

/* No other hold is both created and passive. */
void
cl_key_name_put(struct arena *a, struct cl_hold *h, const struct cl_key_name *k)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_varint(&b, k->table);
	buf_lenstr(&b, k->name);
	h->kind = CL_INDEX;
	h->created = h->passive = true;
	h->after = buf_view(&b);
}

bool
cl_key_name_read(const struct cl_hold *h, struct cl_key_name *out)
{
	struct reader r = {.c = cur_of(h->after)};

	if (h->kind != CL_INDEX || !h->created || !h->passive ||
	    cur_u8(&r.c) != FORMAT)
		return false;
	out->table = read_u32(&r);
	out->name = cur_lenstr(&r.c);
	return cur_done(&r.c) && out->name.len;
}

/* All other names begin with a digit. */
struct str
cl_key_name_claim(struct arena *a, uint32_t table)
{
	return str_c(arena_printf(a, "key:%u", table));
}

bool
cl_key_name_find(struct arena *a, const struct cl_catalog *c, uint32_t txn,
    uint32_t table, struct cl_hold *out)
{
	uint32_t key = cl_hold_name_key(txn, cl_key_name_claim(a, table));
	struct cl_key_name k;
	size_t at = 0;

	while (cl_hold_read(a, cl_linked(c, CL_LINK_HELD_NAMES, key, &at), out))
		if (out->txn == txn && cl_key_name_read(out, &k) &&
		    k.table == table)
			return true;
	return false;
}

bool
cl_key_name_is_kept(struct arena *a, const struct cl_hold *h)
{
	struct cl_object was, is;

	if (h->kind != CL_TABLE || !h->before.len)
		return false;
	return h->dropped ||
	       (!cl_object_decode(a, h->kind, h->id, h->before, &was) &&
		   !cl_object_decode(a, h->kind, h->id, h->after, &is) &&
		   str_eq(was.u.table.pkey_name, is.u.table.pkey_name));
}

/* Earlier releases store an uncommitted name. */
void
cl_key_name_follow(struct arena *a, const struct cl_catalog *stored,
    const struct cl_hold *h, struct cl_table *t)
{
	const struct cl_table *now = cl_catalog_table(stored, h->id);

	if (now && !str_eq(now->pkey_name, t->pkey_name) &&
	    cl_has_level(stored, CL_FEATURE_LOCK_RULES) &&
	    cl_key_name_is_kept(a, h))
		cl_key_name_copy(t, now);
}
