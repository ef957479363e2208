#include "base/byte_search.h"
#include "base/guard_copy.h"
#include "wire/copy.h"

/* A line of this length needs no guard_poll. */
#define SHORT_LINE 4096u

/* Has all bytes that make a value need escapes or quotes, and a few others. */
static inline struct byte_set
special_bytes(const struct wire_copy_opts *o)
{
	char mark = o->csv ? o->quote : '\\';

	return (struct byte_set){'\r' + 1, o->delimiter, mark, mark};
}

static void
text_value(struct buf *b, const struct wire_copy_opts *o, struct str v)
{
	static const char letters[] = "btnvfr"; /* from \b to \r */
	const struct byte_set special = special_bytes(o);

	while (v.len) {
		size_t plain = byte_search_polling(v, 0, special);
		char c;

		if (plain)
			guard_append(b, str_of(v.p, plain));
		if (plain == v.len)
			return;
		c = v.p[plain];
		v = str_skip(v, plain + 1);
		if (c >= '\b' || c == o->delimiter)
			buf_u8(b, '\\');
		buf_u8(b,
		    (uint8_t)(c >= '\b' && c <= '\r' ? letters[c - '\b'] : c));
	}
}

static bool
csv_needs_quotes(const struct wire_copy_opts *o, struct str v, bool alone)
{
	const struct byte_set special = special_bytes(o);

	if (str_eq(v, o->null) || (alone && str_eq(v, STR("\\."))))
		return true;
	for (size_t i = 0; (i = byte_search_polling(v, i, special)) < v.len;
	     i++)
		if (v.p[i] == o->delimiter || v.p[i] == o->quote ||
		    v.p[i] == '\n' || v.p[i] == '\r')
			return true;
	return false;
}

static void
csv_value(
    struct buf *b, const struct wire_copy_opts *o, struct str v, bool quotes)
{
	if (quotes)
		guard_quoted(b, v, o->quote, o->escape);
	else
		guard_append(b, v);
}

void
wire_copy_out_begin(struct buf *b, const struct wire_copy_opts *o)
{
	if (!o->binary)
		return;
	buf_str(b, STR(WIRE_COPY_SIGNATURE));
	buf_be32(b, 0); /* flags */
	buf_be32(b, 0); /* length of the header extension */
}

void
wire_copy_out_end(struct buf *b, const struct wire_copy_opts *o)
{
	if (o->binary)
		buf_be16(b, UINT16_MAX);
}

static void
binary_row(struct buf *b, const struct wire_copy_field *fields, uint32_t n)
{
	buf_be16(b, (uint16_t)n);
	for (const struct wire_copy_field *f = fields; f < fields + n; f++) {
		buf_be32(b, f->null ? UINT32_MAX : (uint32_t)f->bytes.len);
		if (!f->null)
			guard_append(b, f->bytes);
	}
}

/* Appends a short line of the text format, unless a value may need escapes. One
 * search covers all values, so they must follow each other in memory. */
static bool
plain_line(struct buf *b, const struct wire_copy_opts *o,
    const struct wire_copy_field *fields, uint32_t n)
{
	struct str all = str_of(fields->bytes.p, 0);
	size_t len = n;
	char *to;

	if (!all.p)
		return false;
	for (const struct wire_copy_field *f = fields; f < fields + n; f++) {
		if (f->bytes.p != all.p + all.len)
			return false;
		all.len += f->bytes.len;
		len += f->null ? o->null.len : f->bytes.len;
	}
	if (len > SHORT_LINE || byte_search(all, 0, special_bytes(o)) < all.len)
		return false;
	to = buf_reserve(b, len);
	b->len += len;
	for (const struct wire_copy_field *f = fields; f < fields + n; f++) {
		const struct str *v = f->null ? &o->null : &f->bytes;

		memcpy(to, v->p, v->len);
		to += v->len;
		*to++ = o->delimiter;
	}
	to[-1] = '\n';
	return true;
}

void
wire_copy_out_line(struct buf *b, const struct wire_copy_opts *o,
    const struct wire_copy_field *fields, uint32_t n)
{
	if (o->binary) {
		binary_row(b, fields, n);
		return;
	}
	if (n && !o->csv && plain_line(b, o, fields, n))
		return;
	for (uint32_t i = 0; i < n; i++) {
		const struct wire_copy_field *f = &fields[i];

		if (i)
			buf_u8(b, (uint8_t)o->delimiter);
		if (f->null)
			buf_str(b, o->null);
		else if (o->csv)
			csv_value(b, o, f->bytes,
			    (o->force_quote && o->force_quote[i]) ||
				csv_needs_quotes(o, f->bytes, n == 1));
		else
			text_value(b, o, f->bytes);
	}
	buf_u8(b, '\n');
}
