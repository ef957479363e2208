#include "wire/oversize.h"

#include "wire/msg.h"

#define PROTOCOL_MAX (1u << 30)
/* The text of a statement, with its name and the types of its parameters. */
#define STATEMENT_MAX (65u << 20)

static bool
has_oversize_parameter(uint8_t type, struct cur c, size_t len)
{
	const uint8_t *first = c.p;
	struct cur formats;
	unsigned n_formats, n, format = 0;

	if (type == WIRE_BIND) {
		(void)cur_cstr(&c);
		(void)cur_cstr(&c);
	} else {
		(void)cur_be32(&c);
	}
	n_formats = cur_be16(&c);
	formats = cur_of(cur_bytes(&c, 2 * (size_t)n_formats));
	n = cur_be16(&c);
	for (unsigned i = 0; i < n && cur_ok(&c); i++) {
		uint32_t size = cur_be32(&c);

		if (i < n_formats)
			format = cur_be16(&formats);
		if (!cur_ok(&c) || size == UINT32_MAX)
			continue;
		if (size > (format ? WIRE_VALUE_MAX : WIRE_TEXT_MAX))
			return size <= len - (size_t)(c.p - first);
		(void)cur_bytes(&c, size);
	}
	return false;
}

bool
wire_is_oversize(uint8_t type, size_t len, struct str start)
{
	if (len <= WIRE_VALUE_MAX || len >= PROTOCOL_MAX)
		return false;
	if (type == WIRE_QUERY || type == WIRE_PARSE)
		return len > STATEMENT_MAX;
	return (type == WIRE_BIND || type == WIRE_FUNCTION_CALL) &&
	       (len + 4 > WIRE_MESSAGE_MAX ||
		   has_oversize_parameter(type, cur_of(start), len));
}
