#include "wire/client.h"

void
wire_startup_put(struct buf *b, struct str user, struct str database,
    const char *const *settings)
{
	size_t at = b->len;

	buf_be32(b, 0);
	buf_be32(b, WIRE_PROTOCOL_3);
	buf_terminated(b, STR("user"));
	buf_terminated(b, user);
	buf_terminated(b, STR("database"));
	buf_terminated(b, database);
	for (; *settings; settings++)
		buf_terminated(b, str_c(*settings));
	buf_u8(b, 0);
	wire_end(b, at);
}

void
wire_message_put(struct buf *b, char type, struct str body)
{
	size_t at = wire_begin(b, type);

	buf_str(b, body);
	wire_end(b, at);
}

void
wire_text_message_put(struct buf *b, char type, struct str text)
{
	size_t at = wire_begin(b, type);

	buf_terminated(b, text);
	wire_end(b, at);
}

struct str
wire_error_field(struct str body, uint8_t code)
{
	struct cur c = cur_of(body);
	uint8_t found;

	while ((found = cur_u8(&c))) {
		struct str value = cur_cstr(&c);

		if (found == code)
			return value;
	}
	return STR_NONE;
}

static const char *
copy_field(struct arena *a, struct str body, uint8_t code)
{
	struct str value = wire_error_field(body, code);
	char *copy = value.p ? arena_cstr(a, value) : NULL;

	if (copy && !str_utf8(value, NULL))
		for (size_t i = 0; i < value.len; i++)
			if (copy[i] & 0x80)
				copy[i] = '?';
	return copy;
}

struct err *
wire_error_read(struct arena *a, struct str body)
{
	const char *state = copy_field(a, body, 'C');
	const char *message = copy_field(a, body, 'M');
	uint64_t position;
	struct err *e;

	if (!state || strlen(state) != 5 ||
	    strspn(state, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") != 5)
		state = ERRCODE_PROTOCOL_VIOLATION;
	e = ERR(
	    a, state, "%s", message ? message : "an error without a message");
	if (str_eq(wire_error_field(body, 'S'), STR("FATAL")))
		e->severity = ERR_FATAL;
	e->detail = copy_field(a, body, 'D');
	e->hint = copy_field(a, body, 'H');
	e->context = copy_field(a, body, 'W');
	e->schema = copy_field(a, body, 's');
	e->table = copy_field(a, body, 't');
	e->column = copy_field(a, body, 'c');
	e->constraint = copy_field(a, body, 'n');
	if (str_u64(wire_error_field(body, 'P'), &position) &&
	    position <= INT32_MAX)
		e->position = (int)position;
	return e;
}

bool
wire_row_read(struct str body, struct str *values, uint32_t n)
{
	struct cur c = cur_of(body);

	if (cur_be16(&c) != n)
		return false;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t len = cur_be32(&c);

		values[i] = len == UINT32_MAX ? STR_NONE : cur_bytes(&c, len);
	}
	return cur_done(&c);
}
