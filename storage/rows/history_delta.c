#include "storage/rows/history_delta.h"

#include "base/mutate.h"
#include "storage/engine/checksums.h"

/* A shorter match would not pay for its step. */
#define MATCH_MIN 8u

static uint32_t
checksum_of(struct str row)
{
	return st_checksum(str_of(row.p, 0), 0, row);
}

bool
st_version_head(struct str version, struct cl_row_head *h)
{
	uint8_t header[CL_ROW_HEADER];

	if (!st_is_delta(version))
		return cl_row_head(version, h);
	if (version.len < CL_ROW_HEADER + ST_CHECKSUM_BYTES)
		return false;
	memcpy(header, version.p, sizeof header);
	header[0] = CL_ROW_FORMAT;
	return cl_row_head(str_of(header, sizeof header), h) &&
	       !(h->flags & CL_ROW_TOMBSTONE);
}

/* ---- encoding ---- */

struct encoder {
	struct buf *out;
	const char *old, *later; /* the first bytes that no step has used */
	struct str match;        /* in the old version; it may still grow */
	const char *source;      /* of the match, in the later version */
};

static void
put_step(struct encoder *e)
{
	buf_lenstr(e->out, str_of(e->old, (size_t)(e->match.p - e->old)));
	buf_varint(e->out, (uint64_t)(e->source - e->later));
	buf_varint(e->out, e->match.len);
	e->old = e->match.p + e->match.len;
	e->later = e->source + e->match.len;
}

static void
add_match(struct encoder *e, const char *old, const char *later, size_t len)
{
	if (old != e->match.p + e->match.len ||
	    later != e->source + e->match.len) {
		if (e->match.len >= MATCH_MIN)
			put_step(e);
		e->match = str_of(old, 0);
		e->source = later;
	}
	e->match.len += len;
}

/* A changed value often keeps its beginning and its end. */
static void
match_ends(struct encoder *e, struct str old, struct str later)
{
	size_t most = old.len < later.len ? old.len : later.len;
	size_t head = 0, tail = 0;

	while (head + MATCH_MIN <= most &&
	       memcmp(old.p + head, later.p + head, MATCH_MIN) == 0)
		head += MATCH_MIN;
	while (head + tail + MATCH_MIN <= most &&
	       memcmp(old.p + old.len - tail - MATCH_MIN,
		   later.p + later.len - tail - MATCH_MIN, MATCH_MIN) == 0)
		tail += MATCH_MIN;
	add_match(e, old.p, later.p, head);
	add_match(e, old.p + old.len - tail, later.p + later.len - tail, tail);
}

struct columns {
	struct cl_row_cur rest;
	struct cl_row_col col;
	struct str bytes; /* of `col`, as it is encoded */
};

static bool
next_column(struct columns *c)
{
	const uint8_t *from = c->rest.c.p;

	if (!cl_row_step(&c->rest, &c->col))
		return false;
	c->bytes = str_of(from, (size_t)(c->rest.c.p - from));
	return true;
}

static void
match_columns(struct encoder *e, struct str old, struct str later)
{
	struct columns a = {.rest = cl_row_columns(old)};
	struct columns b = {.rest = cl_row_columns(later)};

	while (next_column(&a)) {
		while (b.col.id < a.col.id)
			if (!next_column(&b))
				return;
		if (b.col.id != a.col.id)
			continue;
		if (str_eq(a.bytes, b.bytes))
			add_match(e, a.bytes.p, b.bytes.p, a.bytes.len);
		else
			match_ends(e, a.col.v, b.col.v);
	}
}

bool
st_delta_make(struct buf *out, struct str old, struct str later)
{
	struct encoder e = {.out = out};

	if (old.len < ST_WIDE_ROW || later.len < old.len / 2)
		return false;
	e.match.p = e.old = old.p + CL_ROW_HEADER;
	e.source = e.later = later.p + CL_ROW_HEADER;
	out->len = 0;
	buf_u8(out, ST_DELTA_FORMAT);
	buf_put(out, old.p + 1, CL_ROW_HEADER - 1);
	buf_le32(out, checksum_of(old));
	match_columns(&e, old, later);
	if (e.match.len >= MATCH_MIN)
		put_step(&e);
	e.match = str_of(old.p + old.len, 0);
	e.source = e.later;
	if (out->len + (size_t)(e.match.p - e.old) > old.len / 2)
		return false;
	if (e.old != e.match.p)
		put_step(&e);
	return true;
}

/* ---- decoding ---- */

bool
st_delta_apply(struct buf *out, struct str delta, struct str later)
{
	struct cur steps = cur_of(delta), source = cur_of(later);
	struct cl_row_head h;
	uint32_t sum;

	if (!st_is_delta(delta) || !st_version_head(delta, &h))
		return false;
	buf_set(out, cur_bytes(&steps, CL_ROW_HEADER));
	out->p[0] = CL_ROW_FORMAT;
	sum = cur_le32(&steps);
	(void)cur_bytes(&source, CL_ROW_HEADER);
	while (steps.left && cur_ok(&steps) && cur_ok(&source)) {
		buf_str(out, cur_lenstr(&steps));
		(void)cur_bytes(&source, cur_varint(&steps));
		buf_str(out, cur_bytes(&source, cur_varint(&steps)));
	}
	return cur_ok(&steps) && cur_ok(&source) &&
	       (checksum_of(buf_view(out)) == sum || mutate("delta_unchecked"));
}
