/* A block is its decoded size as a varint, and then elements. An element is a
 * literal, or a copy of earlier output. The two low bits of its first byte, the
 * tag, tell which. */
#include "storage/engine/unsnappy.h"

#include "base/buf.h"

enum { LITERAL, COPY_1, COPY_2, COPY_4 }; /* by the bytes of the distance */

/* A longer literal has its length after the tag. */
#define TAG_LENGTH_MAX 60u
#define CHUNK          16u
/* decode_common may read and write so many bytes for one element. */
#define MARGIN (1 + 4 * CHUNK)

struct decoder {
	struct cur in;
	uint8_t *start, *at, *end; /* of the output */
};

static size_t
read_number(struct cur *c, size_t bytes)
{
	size_t n = 0;

	for (size_t i = 0; i < bytes; i++)
		n |= (size_t)cur_u8(c) << 8 * i;
	return n;
}

/* A copy may overlap its source, and then repeats it. */
static void
repeat(uint8_t *to, size_t distance, size_t len)
{
	const uint8_t *from = to - distance;

	if (distance == 1) {
		memset(to, *from, len);
		return;
	}
	for (; distance < len; distance *= 2) {
		memcpy(to, from, distance);
		to += distance;
		len -= distance;
	}
	memcpy(to, from, len);
}

/* Decodes one element of any kind. Returns false if it is invalid. */
static bool
decode_any(struct decoder *d)
{
	size_t tag = cur_u8(&d->in), kind = tag & 3, len = (tag >> 2) + 1;
	size_t distance = read_number(&d->in, kind == COPY_4 ? 4 : kind);
	struct str literal = STR_NONE;

	if (kind == LITERAL) {
		if (len > TAG_LENGTH_MAX)
			len = read_number(&d->in, len - TAG_LENGTH_MAX) + 1;
		literal = cur_bytes(&d->in, len);
	} else if (kind == COPY_1) {
		len = (tag >> 2 & 7) + 4;
		distance |= tag >> 5 << 8;
	}
	if (!cur_ok(&d->in) || len > (size_t)(d->end - d->at))
		return false;
	if (literal.len)
		memcpy(d->at, literal.p, len);
	else if (distance && distance <= (size_t)(d->at - d->start))
		repeat(d->at, distance, len);
	else
		return false;
	d->at += len;
	return true;
}

/* What a tag says about its element. */
struct form {
	uint8_t size, len;   /* in the input and in the output */
	uint16_t mask, high; /* give the distance, from the next two bytes */
	uint16_t least;      /* a shorter distance is left to decode_any */
};

#define LEN(t) ((t) % 4 == COPY_1 ? (t) / 4 % 8 + 4 : (t) / 4 + 1)
#define FORM(t)                                                                \
	{                                                                      \
		1 + ((t) % 4 ? (t) % 4 : LEN(t)), LEN(t),                      \
		    (1 << (t) % 4 % COPY_4 * 8) - 1,                           \
		    ((t) % 4 == COPY_1) * ((t) / 32 * 256),                    \
		    (t) % 4 || LEN(t) > TAG_LENGTH_MAX ? LEN(t) : 0            \
	}
#define FORMS_4(t) FORM(t), FORM((t) + 1), FORM((t) + 2), FORM((t) + 3)
#define FORMS_16(t)                                                            \
	FORMS_4(t), FORMS_4((t) + 4), FORMS_4((t) + 8), FORMS_4((t) + 12)
#define FORMS_64(t)                                                            \
	FORMS_16(t), FORMS_16((t) + 16), FORMS_16((t) + 32), FORMS_16((t) + 48)

/* A long literal and COPY_4 get the distance 0, which is below their least. */
static const struct form forms[] = {
    FORMS_64(0), FORMS_64(64), FORMS_64(128), FORMS_64(192)};

static inline void
copy_chunk(uint8_t *to, const uint8_t *from)
{
	uint8_t chunk[CHUNK];

	memcpy(chunk, from, CHUNK);
	memcpy(to, chunk, CHUNK);
}

/* Decodes short literals and copies without overlap, until it meets another
 * element or a margin. It does not branch on their kind, which a processor
 * cannot predict. Later elements overwrite the surplus of the last chunk. */
static void
decode_common(struct decoder *d)
{
	const uint8_t *in = d->in.p, *in_end = in + d->in.left;
	uint8_t *at = d->at, *start = d->start, *end = d->end;

	while (in_end - in >= MARGIN && end - at >= MARGIN) {
		const struct form *f = &forms[*in];
		size_t distance =
		    (size_t)(((in[1] | in[2] << 8) & f->mask) | f->high);
		const uint8_t *sources[2], *from;

		if (distance < f->least || distance > (size_t)(at - start))
			break;
		sources[0] = in + 1;
		sources[1] = at - distance;
		from = sources[distance != 0];
		copy_chunk(at, from);
		for (size_t i = CHUNK; i < f->len; i += CHUNK)
			copy_chunk(at + i, from + i);
		in += f->size;
		at += f->len;
	}
	d->in.p = in;
	d->in.left = (size_t)(in_end - in);
	d->at = at;
}

enum st_unsnappy_result
st_unsnappy(const char *block, size_t block_size, char *to, size_t *size)
{
	struct decoder d = {.in = cur_of(str_of(block, block_size))};
	uint64_t len = cur_varint(&d.in);

	if (!cur_ok(&d.in))
		return ST_UNSNAPPY_INVALID;
	if (len > *size)
		return ST_UNSNAPPY_NO_ROOM;
	d.start = d.at = (uint8_t *)to;
	d.end = d.start + len;
	for (decode_common(&d); d.in.left; decode_common(&d))
		if (!decode_any(&d))
			return ST_UNSNAPPY_INVALID;
	*size = len;
	return d.at == d.end ? ST_UNSNAPPY_OK : ST_UNSNAPPY_INVALID;
}
