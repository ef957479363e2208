#include "wire/replication.h"

static bool
read_half(struct str text, uint64_t *value)
{
	for (size_t i = 0; i < text.len; i++) {
		int digit = str_hex_digit(text.p[i]);

		if (digit < 0)
			return false;
		*value = *value << 4 | (uint64_t)digit;
	}
	return text.len && text.len <= 8;
}

bool
wire_lsn_read(struct str text, uint64_t *lsn)
{
	const char *slash = text.len ? memchr(text.p, '/', text.len) : NULL;
	size_t at = slash ? (size_t)(slash - text.p) : 0;
	uint64_t high = 0, low = 0;
	bool ok = slash && read_half(str_of(text.p, at), &high) &&
		  read_half(str_skip(text, at + 1), &low);

	*lsn = ok ? high << 32 | low : 0;
	return ok;
}

struct err *
wire_stream_read(
    struct arena *a, struct str body, struct wire_stream_message *out)
{
	struct cur c = cur_of(body);
	uint8_t type = cur_u8(&c);

	*out =
	    (struct wire_stream_message){.type = (enum wire_stream_type)type};
	if (type == WIRE_STREAM_FEEDBACK)
		return NULL;
	out->lsn = cur_be64(&c);
	if (type == WIRE_STREAM_DATA) {
		(void)cur_be64(&c); /* the end of the sender's log */
	} else if (type == WIRE_STREAM_STATUS) {
		out->flushed = cur_be64(&c);
		out->applied = cur_be64(&c);
	} else if (type != WIRE_STREAM_KEEPALIVE) {
		c.bad = true;
	}
	out->time_us = cur_be64(&c) + WIRE_EPOCH_US;
	if (type == WIRE_STREAM_DATA)
		out->data = cur_bytes(&c, c.left);
	else
		out->wants_reply = cur_u8(&c) != 0;
	return cur_done(&c)
		   ? NULL
		   : ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			 "invalid replication message of type 0x%02X", type);
}

/* Data names its own position as the end of the log, because a subscriber takes
 * the higher of the two for what it has received. */
void
wire_stream_put(struct buf *b, const struct wire_stream_message *m)
{
	size_t at = wire_begin(b, WIRE_COPY_DATA);

	ASSERT(m->type != WIRE_STREAM_FEEDBACK);
	buf_u8(b, (uint8_t)m->type);
	buf_be64(b, m->lsn);
	if (m->type == WIRE_STREAM_DATA) {
		buf_be64(b, m->lsn);
	} else if (m->type == WIRE_STREAM_STATUS) {
		buf_be64(b, m->flushed);
		buf_be64(b, m->applied);
	}
	buf_be64(b, m->time_us - WIRE_EPOCH_US);
	if (m->type == WIRE_STREAM_DATA)
		buf_str(b, m->data);
	else
		buf_u8(b, m->wants_reply);
	wire_end(b, at);
}

void
wire_copy_both(struct buf *b)
{
	size_t at = wire_begin(b, 'W');

	buf_u8(b, 0);   /* text */
	buf_be16(b, 0); /* columns */
	wire_end(b, at);
}
