#include "storage/rows/key_list.h"

#include "cluster/key.h"

enum { PLAIN = 1, COMPRESSED = 2 };

void
st_key_list_init(struct st_key_list *l, struct arena *a, bool compressed)
{
	*l = (struct st_key_list){.compressed = compressed};
	buf_init(&l->bytes, a);
}

/* Remembers the key's beginning, and returns how much of it is not new. */
static size_t
share(struct st_key_list *l, struct str pk)
{
	size_t len = pk.len < sizeof l->last ? pk.len : sizeof l->last;
	size_t most = len < l->last_len ? len : l->last_len, shared = 0;

	while (shared < most && l->last[shared] == (uint8_t)pk.p[shared])
		shared++;
	for (size_t i = shared; i < len; i++)
		l->last[i] = (uint8_t)pk.p[i];
	l->last_len = (uint8_t)len;
	return shared;
}

void
st_key_list_add(struct st_key_list *l, struct str key, cl_stamp stamp)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct buf *b = &l->bytes;

	if (!b->len) {
		buf_u8(b, l->compressed ? COMPRESSED : PLAIN);
		l->stamp = 0;
		l->last_len = 0;
	}
	if (l->compressed) {
		size_t shared = share(l, pk);

		buf_u8(b, (uint8_t)(2 * shared + (stamp != l->stamp)));
		pk = str_skip(pk, shared);
	}
	if (!l->compressed || stamp != l->stamp)
		buf_be64(b, stamp);
	l->stamp = stamp;
	buf_be16(b, cl_key_slot_of(key));
	buf_lenstr(b, pk);
}

void
st_key_reader_open(
    struct st_key_reader *r, struct str list, uint32_t table, struct buf *key)
{
	uint8_t format;

	*r = (struct st_key_reader){.items = cur_of(list), .key = key};
	format = cur_u8(&r->items);
	r->compressed = format == COMPRESSED;
	if (format != PLAIN && format != COMPRESSED)
		r->items = cur_of(STR_NONE);
	key->len = 0;
	cl_key_prefix(key, table, 0);
}

bool
st_key_reader_next(struct st_key_reader *r)
{
	uint8_t head = r->compressed ? cur_u8(&r->items) : 1;
	size_t kept = CL_KEY_PREFIX + head / 2u;
	struct str slot, rest;

	if (head % 2)
		r->stamp = cur_be64(&r->items);
	slot = cur_bytes(&r->items, sizeof(uint16_t));
	rest = cur_lenstr(&r->items);
	if (!cur_ok(&r->items) || kept > r->key->len)
		return false;
	memcpy(r->key->p + sizeof(uint32_t), slot.p, slot.len);
	r->key->len = kept;
	buf_str(r->key, rest);
	return true;
}
