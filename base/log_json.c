/* Converts a line of the log from logfmt to JSON. */
#include "base/ascii.h"
#include "base/log_text.h"
#include "base/map.h"

static size_t
key_length(struct str s)
{
	size_t n = 0;

	while (n < s.len && ((s.p[n] >= 'a' && s.p[n] <= 'z') ||
				ascii_is_digit(s.p[n]) || s.p[n] == '_'))
		n++;
	return n < s.len && s.p[n] == '=' ? n : 0;
}

/* Returns the length of the JSON escape sequence that starts `s`, or 0. */
static size_t
escape_length(struct str s)
{
	if (s.len < 2 || s.p[0] != '\\')
		return 0;
	if (s.p[1] != 'u')
		return s.p[1] && strchr("\"\\nrt", s.p[1]) ? 2 : 0;
	for (size_t i = 2; i < 6; i++)
		if (i >= s.len || str_hex_digit(s.p[i]) < 0)
			return 0;
	return 6;
}

/* Appends the value up to the character `end` as a string, and returns the text
 * after that character. A line that was cut may lack it. */
static struct str
put_value(struct buf *out, struct str s, char end)
{
	buf_u8(out, '"');
	while (s.len && s.p[0] != end) {
		size_t n = end == '"' ? escape_length(s) : 0;
		char escaped[LOG_ESCAPED_MAX];

		if (n) {
			buf_put(out, s.p, n);
		} else {
			n = log_escape(s, escaped);
			buf_str(out, str_c(escaped));
		}
		s = str_skip(s, n);
	}
	buf_u8(out, '"');
	return str_skip(s, s.len > 0);
}

/* A repeated key, such as the "level" of a feature level, gets underscores. */
static void
put_key(struct buf *out, struct map *used, struct str key)
{
	while (map_get(used, key))
		key = str_c(arena_printf(out->arena, "%.*s_", STR_FMT(key)));
	buf_printf(
	    out, "%s\"%.*s\":", map_count(used) ? "," : "", STR_FMT(key));
	map_put(used, key, used);
}

void
log_put_json(struct buf *out, struct str line)
{
	struct map *used = map_new(out->arena);

	buf_u8(out, '{');
	while (line.len) {
		size_t n = key_length(line);

		if (line.p[0] == ' ') {
			line = str_skip(line, 1);
		} else if (!n) {
			put_key(out, used, STR("text"));
			line = put_value(out, line, '\n');
		} else {
			bool quoted = n + 1 < line.len && line.p[n + 1] == '"';

			put_key(out, used, str_of(line.p, n));
			line = put_value(out, str_skip(line, n + 1 + quoted),
			    quoted ? '"' : ' ');
		}
	}
	buf_u8(out, '}');
}
