/* Messages from their table: msg.def becomes constant arrays of field
 * descriptors here, which the decoder and the printer walk. Lists can be long,
 * so each record also gets its own compiled loops. A node encodes in its turns,
 * so each message gets a compiled encoder.
 * Adding a message is adding an entry to the table. */
#include "cluster/msg.h"

#include "base/cur_inline.h"

enum field_kind {
	FIELD_U8,
	FIELD_U16,
	FIELD_U32,
	FIELD_U64,
	FIELD_OPT,
	FIELD_BYTES,
	FIELD_LIST
};

struct layout;

struct field {
	enum field_kind kind;
	const char *name;
	size_t at;
	size_t count_at; /* of n_<name>; lists */
	uint32_t max;    /* bytes, records */
	/* A list's records. A function, since an initialiser can't name a
	 * table that lies within one. */
	const struct layout *(*record)(void);
	bool optional; /* of a list */
};

struct layout {
	const char *name;
	size_t size; /* of the struct */
	size_t n;
	const struct field *fields;
	/* For n records; NULL in a message. Returns the number of records that
	 * it has read whole. */
	uint32_t (*get)(struct cur *from, void *first, uint32_t n);
};

/* ---- the loops over records ---- */

static inline size_t
varint_size(uint64_t v)
{
	size_t n = 1;

	while (v >>= 7)
		n++;
	return n;
}

static inline size_t
bytes_size(struct str s, size_t max)
{
	ASSERT(s.len <= max);
	return varint_size(s.len) + s.len;
}

static inline uint8_t *
put_int(uint8_t *to, uint64_t v, size_t n)
{
#pragma GCC unroll 8
	for (size_t i = 0; i < n; i++)
		to[i] = (uint8_t)(v >> (8 * i));
	return to + n;
}

static inline uint8_t *
put_varint(uint8_t *to, size_t v)
{
	for (; v >= 0x80; v >>= 7)
		*to++ = (uint8_t)(v | 0x80);
	*to++ = (uint8_t)v;
	return to;
}

static inline uint8_t *
put_bytes(uint8_t *to, struct str s)
{
	to = put_varint(to, s.len);
	if (s.len)
		memcpy(to, s.p, s.len);
	return to + s.len;
}

#define MSG(num, NAME, name, ...)
#define U8(f)  INT(f, uint8_t)
#define U16(f) INT(f, uint16_t)
#define U32(f) INT(f, uint32_t)
#define U64(f) INT(f, uint64_t)

#define INT(f, type)  size += sizeof r->f;
#define BYTES(f, max) size += bytes_size(r->f, (max));
#define RECORD(name, ...)                                                      \
	static size_t measure_##name(const void *first, uint32_t n)            \
	{                                                                      \
		size_t size = 0;                                               \
		for (const struct cl_##name *r = first; n--; r++) {            \
			__VA_ARGS__                                            \
		}                                                              \
		return size;                                                   \
	}
#include "cluster/msg.def"
#undef INT
#undef BYTES
#undef RECORD

#define INT(f, type)  to = put_int(to, r->f, sizeof(type));
#define BYTES(f, max) to = put_bytes(to, r->f);
#define RECORD(name, ...)                                                      \
	static uint8_t *put_all_##name(                                        \
	    uint8_t *to, const void *first, uint32_t n)                        \
	{                                                                      \
		for (const struct cl_##name *r = first; n--; r++) {            \
			__VA_ARGS__                                            \
		}                                                              \
		return to;                                                     \
	}
#include "cluster/msg.def"
#undef INT
#undef BYTES
#undef RECORD

#define INT(f, type) r->f = (type)cur_take_le(&c, sizeof(type));
#define BYTES(f, max)                                                          \
	r->f = cur_take_lenstr(&c);                                            \
	c.bad |= r->f.len > (max);
#define RECORD(name, ...)                                                      \
	static uint32_t get_all_##name(                                        \
	    struct cur *from, void *first, uint32_t n)                         \
	{                                                                      \
		struct cur c = *from, whole = c;                               \
		uint32_t i = 0;                                                \
		for (struct cl_##name *r = first; i < n; i++, r++) {           \
			__VA_ARGS__                                            \
			if (c.bad)                                             \
				break;                                         \
			whole = c;                                             \
		}                                                              \
		*from = whole;                                                 \
		return i;                                                      \
	}
#include "cluster/msg.def"
#undef INT
#undef BYTES
#undef RECORD
#undef MSG

/* ---- the encoders ---- */

static inline size_t
count_size(const void *first, uint32_t n, uint32_t max)
{
	ASSERT(n <= max && (first || !n));
	return varint_size(n);
}

/* Optional zeros at the end are not sent, so `sent` stops before them. */
#define RECORD(name, ...)
#define ADD(bytes, needed)                                                     \
	size += (bytes);                                                       \
	sent = (needed) ? size : sent;
#define ADD_LIST(f, rec, max, needed)                                          \
	size += count_size(m->f, m->n_##f, (max));                             \
	ADD(measure_##rec(m->f, m->n_##f), needed)
#define INT(f, type)          ADD(sizeof m->f, true)
#define OPT(f)                ADD(sizeof m->f, m->f)
#define BYTES(f, max)         ADD(bytes_size(m->f, (max)), true)
#define LIST(f, rec, max)     ADD_LIST(f, rec, max, true)
#define OPT_LIST(f, rec, max) ADD_LIST(f, rec, max, m->n_##f)
#define MSG(num, NAME, name, ...)                                              \
	static size_t size_of_##name(const void *msg)                          \
	{                                                                      \
		const struct cl_##name *m = msg;                               \
		size_t size = 0, sent = 0;                                     \
		__VA_ARGS__                                                    \
		return sent;                                                   \
	}
#include "cluster/msg.def"
#undef INT
#undef OPT
#undef BYTES
#undef LIST
#undef OPT_LIST
#undef MSG

#define INT(f, type)  to = put_int(to, m->f, sizeof(type));
#define OPT(f)        to = to < end ? put_int(to, m->f, sizeof m->f) : to;
#define BYTES(f, max) to = put_bytes(to, m->f);
#define LIST(f, rec, max)                                                      \
	to = put_all_##rec(put_varint(to, m->n_##f), m->f, m->n_##f);
#define OPT_LIST(f, rec, max)                                                  \
	if (to < end) {                                                        \
		LIST(f, rec, max)                                              \
	}
#define MSG(num, NAME, name, ...)                                              \
	static bool encode_##name(                                             \
	    uint8_t *to, const uint8_t *end, const void *msg)                  \
	{                                                                      \
		const struct cl_##name *m = msg;                               \
		__VA_ARGS__                                                    \
		return to == end;                                              \
	}
#include "cluster/msg.def"
#undef INT
#undef OPT
#undef BYTES
#undef LIST
#undef OPT_LIST
#undef MSG

static const struct encoder {
	size_t (*size)(const void *msg);
	bool (*encode)(uint8_t *to, const uint8_t *end, const void *msg);
} encoders[] = {
#define MSG(num, NAME, name, ...) [num] = {size_of_##name, encode_##name},
#include "cluster/msg.def"
};
#undef RECORD
#undef MSG
#undef U8
#undef U16
#undef U32
#undef U64

/* ---- the table ---- */

/* `self` gives the field macros the struct that they are in. */
#define LAYOUT(tag, text, get, ...)                                            \
	static const struct layout *layout_##tag(void)                         \
	{                                                                      \
		typedef struct cl_##tag self;                                  \
		static const struct field fields[] = {__VA_ARGS__};            \
		static const struct layout layout = {text, sizeof(self),       \
		    sizeof fields / sizeof fields[0], fields, get};            \
		return &layout;                                                \
	}
#define FIELD(kind, f) {kind, #f, offsetof(self, f), 0, 0, NULL, false},
#define U8(f)          FIELD(FIELD_U8, f)
#define U16(f)         FIELD(FIELD_U16, f)
#define U32(f)         FIELD(FIELD_U32, f)
#define U64(f)         FIELD(FIELD_U64, f)
#define OPT(f)         FIELD(FIELD_OPT, f)
#define BYTES(f, max)                                                          \
	{FIELD_BYTES, #f, offsetof(self, f), 0, (max), NULL, false},
#define ANY_LIST(f, rec, max, optional)                                        \
	{FIELD_LIST, #f, offsetof(self, f), offsetof(self, n_##f), (max),      \
	    layout_##rec, optional},
#define LIST(f, rec, max)         ANY_LIST(f, rec, max, false)
#define OPT_LIST(f, rec, max)     ANY_LIST(f, rec, max, true)
#define RECORD(name, ...)         LAYOUT(name, #name, get_all_##name, __VA_ARGS__)
#define MSG(num, NAME, name, ...) LAYOUT(name, #NAME, NULL, __VA_ARGS__)
#include "cluster/msg.def"
#undef RECORD
#undef MSG
#undef U8
#undef U16
#undef U32
#undef U64
#undef OPT
#undef BYTES
#undef LIST
#undef OPT_LIST

/* NULL for unknown kinds. */
static const struct layout *
layout_of(unsigned kind)
{
	switch (kind) {
#define RECORD(name, ...)
#define MSG(num, NAME, name, ...)                                              \
	case num:                                                              \
		return layout_##name();
#include "cluster/msg.def"
#undef RECORD
#undef MSG
	default:
		return NULL;
	}
}

const char *
cl_msg_name(uint16_t kind)
{
	const struct layout *l = layout_of(kind);

	return l ? l->name : NULL;
}

/* ---- reaching into structs ---- */

static uint64_t
get_int(const struct field *f, const void *msg)
{
	const void *p = (const char *)msg + f->at;

	switch (f->kind) {
	case FIELD_U8:
		return *(const uint8_t *)p;
	case FIELD_U16:
		return *(const uint16_t *)p;
	case FIELD_U32:
		return *(const uint32_t *)p;
	case FIELD_U64:
	case FIELD_OPT:
		return *(const uint64_t *)p;
	case FIELD_BYTES:
	case FIELD_LIST:
		break;
	}
	UNREACHABLE();
}

static struct str
get_bytes(const struct field *f, const void *msg)
{
	struct str s;

	memcpy(&s, (const char *)msg + f->at, sizeof s);
	ASSERT(s.len <= f->max);
	return s;
}

/* The first record of a list, and how many there are. */
static const char *
get_list(const struct field *f, const void *msg, uint32_t *n)
{
	const char *first;

	memcpy(&first, (const char *)msg + f->at, sizeof first);
	memcpy(n, (const char *)msg + f->count_at, sizeof *n);
	ASSERT(*n <= f->max && (first || !*n));
	return first;
}

static bool
may_omit(const struct field *f, const void *msg)
{
	uint32_t n;

	if (!f->optional)
		return f->kind == FIELD_OPT && !get_int(f, msg);
	(void)get_list(f, msg, &n);
	return !n;
}

/* The fields that are sent: all but the optional zeros at the end. */
static size_t
fields_sent(const struct layout *l, const void *msg)
{
	size_t n = l->n;

	while (may_omit(&l->fields[n - 1], msg))
		n--;
	return n;
}

/* ---- encode ---- */

static const struct encoder *
encoder_of(enum cl_msg_kind kind)
{
	ASSERT((size_t)kind < sizeof encoders / sizeof *encoders &&
	       encoders[kind].size);
	return &encoders[kind];
}

void
cl_msg_write(uint8_t *to, size_t size, enum cl_msg_kind kind, const void *msg)
{
	ASSERT(encoder_of(kind)->encode(to, to + size, msg));
}

void
cl_msg_encode(struct buf *b, enum cl_msg_kind kind, const void *msg)
{
	size_t size = cl_msg_size(kind, msg);

	cl_msg_write(buf_reserve(b, size), size, kind, msg);
	b->len += size;
}

/* ---- size ---- */

static size_t
fixed_size(enum field_kind kind)
{
	switch (kind) {
	case FIELD_U8:
		return 1;
	case FIELD_U16:
		return 2;
	case FIELD_U32:
		return 4;
	case FIELD_U64:
	case FIELD_OPT:
		return 8;
	case FIELD_BYTES:
	case FIELD_LIST:
		return 1; /* at least */
	}
	UNREACHABLE();
}

/* What the smallest encoding of a record takes. */
static size_t
size_min(const struct layout *l)
{
	size_t n = 0;

	for (size_t i = 0; i < l->n; i++)
		n += fixed_size(l->fields[i].kind);
	return n;
}

size_t
cl_msg_size(enum cl_msg_kind kind, const void *msg)
{
	ASSERT(msg);
	return encoder_of(kind)->size(msg);
}

/* ---- decode ---- */

struct decoder {
	struct cur c;
	struct arena *arena;
	const char *failed; /* name of the first field that did */
};

static void decode(struct decoder *d, const struct layout *l, void *msg);

static void
decode_bytes(struct decoder *d, const struct field *f, void *to)
{
	struct str s = cur_lenstr(&d->c);

	if (s.len > f->max)
		d->c.bad = true;
	if (cur_ok(&d->c))
		memcpy(to, &s, sizeof s);
}

/* A zero at the very end would be a second encoding of the same message. */
static void
decode_optional(struct decoder *d, uint64_t *to)
{
	if (!d->c.left)
		return;
	*to = cur_le64(&d->c);
	if (!*to && !d->c.left)
		d->c.bad = true;
}

/* Allocates for no more records than the bytes left can hold. */
static void
decode_list(struct decoder *d, const struct field *f, void *msg)
{
	const struct layout *r = f->record();
	uint64_t n = cur_varint(&d->c);
	uint32_t count = (uint32_t)n;
	char *first;

	if (n > f->max || n > d->c.left / size_min(r) ||
	    (f->optional && !n && !d->c.left))
		d->c.bad = true;
	if (!cur_ok(&d->c) || !n)
		return;
	first = arena_calloc(d->arena, n, r->size);
	/* Decoding a malformed record again finds the field to report. */
	if (r->get(&d->c, first, count) < count) {
		decode(d, r, first);
		ASSERT(!cur_ok(&d->c));
	}
	memcpy((char *)msg + f->at, &first, sizeof first);
	memcpy((char *)msg + f->count_at, &count, sizeof count);
}

static void
decode(struct decoder *d, const struct layout *l, void *msg)
{
	for (size_t i = 0; i < l->n; i++) {
		const struct field *f = &l->fields[i];
		void *to = (char *)msg + f->at;

		switch (f->kind) {
		case FIELD_U8:
			*(uint8_t *)to = cur_u8(&d->c);
			break;
		case FIELD_U16:
			*(uint16_t *)to = cur_le16(&d->c);
			break;
		case FIELD_U32:
			*(uint32_t *)to = cur_le32(&d->c);
			break;
		case FIELD_U64:
			*(uint64_t *)to = cur_le64(&d->c);
			break;
		case FIELD_OPT:
			decode_optional(d, to);
			break;
		case FIELD_BYTES:
			decode_bytes(d, f, to);
			break;
		case FIELD_LIST:
			if (d->c.left || !f->optional)
				decode_list(d, f, msg);
			break;
		}
		if (!cur_ok(&d->c)) {
			if (!d->failed)
				d->failed = f->name;
			return;
		}
	}
}

struct err *
cl_msg_decode(struct arena *a, uint16_t kind, struct str body, void **msg)
{
	const struct layout *l = layout_of(kind);
	struct decoder d = {cur_of(body), a, NULL};
	void *m;

	*msg = NULL;
	if (!l)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "message of unknown kind %u", kind);
	m = arena_alloc(a, l->size);
	decode(&d, l, m);
	if (!cur_ok(&d.c))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed %s message: field \"%s\"", l->name, d.failed);
	if (d.c.left)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed %s message: %zu bytes too many", l->name,
		    d.c.left);
	*msg = m;
	return NULL;
}

/* ---- print ---- */

#define PRINT_BYTES   48u
#define PRINT_RECORDS 8u

/* Quoted, with what is not plain ASCII in hex; the head only of what is
 * long. */
static void
print_bytes(struct buf *b, struct str s)
{
	size_t n = s.len < PRINT_BYTES ? s.len : PRINT_BYTES;

	buf_u8(b, '"');
	for (size_t i = 0; i < n; i++) {
		uint8_t v = (uint8_t)s.p[i];

		if (v < ' ' || v > '~' || v == '"' || v == '\\')
			buf_printf(b, "\\x%02x", v);
		else
			buf_u8(b, v);
	}
	buf_u8(b, '"');
	if (n < s.len)
		buf_printf(b, "..%zu", s.len);
}

static void print_fields(
    struct buf *b, const struct layout *l, const void *msg);

static void
print_list(struct buf *b, const struct field *f, const void *msg)
{
	const struct layout *r = f->record();
	uint32_t n;
	const char *first = get_list(f, msg, &n);

	buf_printf(b, "%u[", n);
	for (uint32_t i = 0; i < n && i < PRINT_RECORDS; i++) {
		if (i)
			buf_u8(b, ' ');
		buf_u8(b, '{');
		print_fields(b, r, first + i * r->size);
		buf_u8(b, '}');
	}
	if (n > PRINT_RECORDS)
		buf_str(b, STR(" .."));
	buf_u8(b, ']');
}

static void
print_fields(struct buf *b, const struct layout *l, const void *msg)
{
	for (size_t i = 0, sent = fields_sent(l, msg); i < sent; i++) {
		const struct field *f = &l->fields[i];

		buf_printf(b, "%s%s=", i ? " " : "", f->name);
		if (f->kind == FIELD_BYTES)
			print_bytes(b, get_bytes(f, msg));
		else if (f->kind == FIELD_LIST)
			print_list(b, f, msg);
		else
			buf_printf(
			    b, "%llu", (unsigned long long)get_int(f, msg));
	}
}

void
cl_msg_print(struct buf *b, uint16_t kind, const void *msg)
{
	const struct layout *l = layout_of(kind);

	if (!l) {
		buf_printf(b, "kind=%u", kind);
		return;
	}
	buf_printf(b, "%s ", l->name);
	print_fields(b, l, msg);
}
