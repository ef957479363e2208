/* Typed values in keys: the order of the bytes is the order of the values, and
 * what a key can give back is equal to what went in. The first bytes pick type
 * and order, the rest are two values in their binary form. */
#include "base/err.h"
#include "base/ordered_map.h"
#include "expr/exclusion/search.h"
#include "expr/type.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int
sign(int x)
{
	return (x > 0) - (x < 0);
}

/* The key of v alone, read back. */
static struct str
key_of(struct arena *a, const struct ex_type *t, enum cl_tag tag,
    struct cl_key_order o, struct val v)
{
	struct buf b;
	struct cur c;
	struct val back;

	buf_init(&b, a);
	ex_key_put(&b, tag, o, v);
	c = cur_of(buf_view(&b));
	ASSERT(ex_key_get(&c, o, a, tag ? 0 : t->oid, &back));
	ASSERT(cur_done(&c));
	ASSERT(!back.null);
	if (!tag)
		ASSERT(t->cmp(v, back) == 0);
	return buf_view(&b);
}

/* The value's row form gives the value back. */
static void
row_form(struct arena *a, const struct ex_type *t, struct val v)
{
	struct buf b;
	struct val back = {.type = t->oid};

	buf_init(&b, a);
	t->row_enc(&b, v);
	ASSERT(t->row_dec(a, buf_view(&b), &back));
	ASSERT(!t->cmp || t->cmp(v, back) == 0);
}

static void
pair(struct arena *a, const struct ex_type *t, uint8_t how, struct str x,
    struct str y)
{
	struct cl_key_order o = {how & 1, how & 2};
	enum cl_tag tag = how & 4 ? t->tag : CL_TAG_NONE;
	struct val vx, vy;
	struct str kx, ky;

	if (ex_recv(a, t->oid, -1, x, &vx) || ex_recv(a, t->oid, -1, y, &vy))
		return;
	row_form(a, t, vx);
	row_form(a, t, vy);
	if (!t->cmp || !t->key_enc)
		return;
	kx = key_of(a, t, tag, o, vx);
	ky = key_of(a, t, tag, o, vy);
	ASSERT(
	    sign(str_cmp(kx, ky)) == sign(t->cmp(vx, vy)) * (o.desc ? -1 : 1));
}

static struct str
entry_key(struct arena *a, struct str footprint)
{
	struct buf b;

	buf_init(&b, a);
	ex_key_put(&b, CL_TAG_NONE, CL_KEY_ASC, val_int(EX_INT8, 0));
	ex_key_put(&b, CL_TAG_NONE, CL_KEY_ASC, val_str(EX_BYTEA, footprint));
	return buf_view(&b);
}

/* A search for the conflicts of an exclusion entry ends on any keys. */
static void
conflicts(struct arena *a, struct str x, struct str y)
{
	struct ordered_item *set = NULL;
	struct ex_conflict_search s;
	struct str found;

	(void)ordered_put(&set, a, x);
	(void)ordered_put(&set, a, y);
	(void)ex_conflict_owner(a, y);
	ex_conflict_init(&s, a, 0);
	ex_conflict_begin(&s, x);
	if (ex_conflict_next(&s, ex_seek_ordered, set, &found))
		ASSERT(str_eq(found, y) &&
		       !ex_conflict_next(&s, ex_seek_ordered, set, &found));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	const struct ex_type *t;
	struct str rest;
	size_t n = 0, cut;

	while (ex_type_at(n))
		n++;
	if (size >= 3) {
		t = ex_type_at(data[0] % n);
		if (data[1] & 4) /* an open table keeps what its tag says */
			t = ex_type(ex_type_of_tag(t->tag));
		rest = str_of(data + 3, size - 3);
		cut = rest.len * data[2] / 256;
		conflicts(a, str_of(rest.p, cut), str_skip(rest, cut));
		conflicts(a, entry_key(a, str_of(rest.p, cut)),
		    entry_key(a, str_skip(rest, cut)));
		if (t && t->recv && t->row_enc)
			pair(a, t, data[1], str_of(rest.p, cut),
			    str_skip(rest, cut));
	}
	arena_free(a);
	return 0;
}
