/* The bytes of a large object. A page may be missing, or shorter than
 * GW_LO_PAGE. */
#include <inttypes.h>

#include "expr/func_define.h"
#include "gateway/largeobject/object.h"

#define BATCH ((size_t)512 * GW_LO_PAGE) /* bytes that one statement writes */

static struct val
page_of(int64_t offset)
{
	return val_int(EX_INT4, offset / GW_LO_PAGE);
}

static void
extend(struct buf *b, size_t length)
{
	static const char zeros[GW_LO_PAGE];

	while (b->len < length)
		buf_put(b, zeros,
		    length - b->len < sizeof zeros ? length - b->len
						   : sizeof zeros);
}

/* ---- reading ---- */

/* A range of the object, and those of its bytes that have arrived. */
struct window {
	int64_t start, end;
	struct buf *bytes;
};

/* Takes an offset and the data there, in any order. */
static struct err *
take_piece(void *arg, struct arena *a, const struct val *row)
{
	const struct window *w = arg;
	const struct str data = row[1].u.s;
	const int64_t at = row[0].u.i, after = at + (int64_t)data.len;
	const int64_t from = at > w->start ? at : w->start;
	const int64_t to = after < w->end ? after : w->end;

	if (to <= w->start)
		return NULL;
	if (to - w->start > (int64_t)EX_VALUE_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "large object read request is too large");
	extend(w->bytes, (size_t)(to - w->start));
	if (from < to)
		memcpy(w->bytes->p + (from - w->start), data.p + (from - at),
		    (size_t)(to - from));
	return arena_check(a);
}

/* The size comes as an empty piece, from the same snapshot as the pages. */
struct err *
gw_lo_read(struct gw_lo *x, uint32_t oid, int64_t offset, int64_t length,
    struct buf *out)
{
	struct window w = {offset, offset + length, out};

	if (w.end > GW_LO_SIZE_MAX)
		w.end = GW_LO_SIZE_MAX;
	if (w.end <= offset)
		return NULL;
	return gw_lo_execute(x,
	    "SELECT size, pg_catalog.bytea '' FROM objects WHERE loid = $1 "
	    "UNION ALL SELECT pageno * $4, data FROM pages "
	    "WHERE loid = $1 AND pageno BETWEEN $2 AND $3",
	    GW_LO_PARAMS(val_int(EX_OID, oid), page_of(offset),
		page_of(w.end - 1), val_int(EX_INT8, GW_LO_PAGE)),
	    take_piece, &w);
}

/* ---- writing ---- */

/* Reads the page that contains `boundary`, if that cuts it in two. */
static struct err *
read_edge(struct gw_lo *x, const struct gw_large_object *o, int64_t boundary,
    struct window *w)
{
	if (boundary % GW_LO_PAGE == 0 ||
	    boundary - boundary % GW_LO_PAGE >= o->size)
		return NULL;
	return gw_lo_execute(x,
	    "SELECT pageno * $3, data FROM pages "
	    "WHERE loid = $1 AND pageno = $2",
	    GW_LO_PARAMS(val_int(EX_OID, o->oid), page_of(boundary),
		val_int(EX_INT8, GW_LO_PAGE)),
	    take_piece, w);
}

/* Replaces the pages of a window that starts at a page; at least one. */
static struct err *
put_pages(struct gw_lo *x, uint32_t oid, const struct window *w)
{
	const struct str bytes = buf_view(w->bytes);

	return gw_lo_execute(x,
	    "INSERT INTO pages SELECT $1, $2 + i, substr($4, i * $5 + 1, $5) "
	    "FROM generate_series(0, $3) i "
	    "ON CONFLICT (loid, pageno) DO UPDATE SET data = excluded.data",
	    GW_LO_PARAMS(val_int(EX_OID, oid), page_of(w->start),
		page_of(bytes.len ? (int64_t)bytes.len - 1 : 0),
		val_str(EX_BYTEA, bytes), val_int(EX_INT4, GW_LO_PAGE)),
	    NULL, NULL);
}

struct err *
gw_lo_write(
    struct gw_lo *x, struct gw_large_object *o, int64_t offset, struct str data)
{
	const int64_t end = offset + (int64_t)data.len;
	struct buf bytes;

	if (!data.len)
		return NULL;
	if (end > GW_LO_SIZE_MAX)
		return ERR(x->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid large object write request size: %zu", data.len);
	buf_init(&bytes, x->arena);
	while (data.len) {
		const size_t kept = (size_t)(offset % GW_LO_PAGE);
		const size_t n =
		    data.len < BATCH - kept ? data.len : BATCH - kept;
		struct window w = {
		    offset - (int64_t)kept, GW_LO_SIZE_MAX, &bytes};

		bytes.len = 0;
		TRY(read_edge(x, o, offset, &w));
		offset += (int64_t)n;
		if (offset < o->size && (!kept || kept + n > GW_LO_PAGE))
			TRY(read_edge(x, o, offset, &w));
		extend(&bytes, kept + n);
		memcpy(bytes.p + kept, data.p, n);
		TRY(put_pages(x, o->oid, &w));
		data = str_skip(data, n);
	}
	if (end <= o->size)
		return NULL;
	o->size = end;
	return gw_lo_save(x, o);
}

/* The last page is stored even in a hole, so that pg_largeobject shows the
 * size. */
struct err *
gw_lo_truncate(struct gw_lo *x, struct gw_large_object *o, int64_t size)
{
	struct buf bytes;
	struct window w = {size - size % GW_LO_PAGE, size, &bytes};

	if (size < 0 || size > GW_LO_SIZE_MAX)
		return ERR(x->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid large object truncation target: %" PRId64, size);
	buf_init(&bytes, x->arena);
	TRY(read_edge(x, o, size, &w));
	extend(&bytes, (size_t)(size - w.start));
	TRY(put_pages(x, o->oid, &w));
	if (size < o->size)
		TRY(gw_lo_execute(x,
		    "DELETE FROM pages WHERE loid = $1 AND pageno > $2",
		    GW_LO_PARAMS(val_int(EX_OID, o->oid), page_of(size)), NULL,
		    NULL));
	o->size = size;
	return gw_lo_save(x, o);
}
