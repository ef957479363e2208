/* The default parser. Each scan_ function tries one kind of token from an
 * offset and returns its end, or 0 if the text is not of that kind. Stored
 * vectors and indexes depend on where tokens end, so these rules must not
 * change. */
#include "base/guard.h"
#include "expr/fts/fts_int.h"
#include "expr/text/text_int.h"
#include "expr/text/utf8_ctype.h"

#define NESTING_MAX 16
/* What ex_ts_utf8_byte returns. */
enum { AS_LETTER = 0x80, AS_SPACE = '\v', AS_OTHER = 0x7f };

struct found {
	enum ts_token_type type; /* TS_END: nothing */
	size_t end;
	size_t host_end; /* TS_URL */
};

static struct found scan_token(struct ts_parser *p, size_t at);

static enum ex_utf8_class
class_at(struct str text, size_t at)
{
	for (int i = 0; i < 3 && at && (text.p[at] & 0xc0) == 0x80; i++)
		at--;
	return ex_utf8_class(ex_char_first(str_skip(text, at)));
}

int
ex_ts_utf8_byte(struct str text, size_t at)
{
	enum ex_utf8_class class = class_at(text, at);

	return class >= EX_UTF8_ALPHA   ? AS_LETTER
	       : class == EX_UTF8_SPACE ? AS_SPACE
					: AS_OTHER;
}

static inline int
byte(const struct ts_parser *p, size_t at)
{
	int c = ts_byte(p->text, at);

	return c >= 128 && p->utf8 ? ex_ts_utf8_byte(p->text, at) : c;
}

static inline size_t
skip(const struct ts_parser *p, size_t at, bool (*in_class)(int))
{
	while (in_class(byte(p, at))) {
		guard_poll();
		at++;
	}
	return at;
}

static struct found
token(enum ts_token_type type, size_t end)
{
	return (struct found){end ? type : TS_END, end, 0};
}

static bool
is_label_char(int c)
{
	return ascii_is_letter(c) || ascii_is_digit(c);
}

static bool
starts_file_name(int c)
{
	return is_label_char(c) || c == '_';
}

static bool
is_file_char(int c)
{
	return starts_file_name(c) || c == '-';
}

static bool
is_url_char(int c)
{
	return c > ' ' && c < 127 && !strchr("\"<>\\^`{|}", c);
}

static bool
starts_xml_name(int c)
{
	return ascii_is_letter(c) || c == ':' || c == '_';
}

static bool
is_xml_name_char(int c)
{
	return ts_is_alnum(c) || ts_is_one_of(c, ":_.-");
}

static bool
is_hex_digit(int c)
{
	return str_hex_digit((char)c) >= 0;
}

/* ---- hosts, URLs and e-mail addresses ---- */

/* From "@". What follows must be a host when it is read as a token. */
static size_t
scan_email(struct ts_parser *p, size_t at)
{
	struct found f;

	if (byte(p, at) != '@' || p->nesting == NESTING_MAX ||
	    !is_label_char(byte(p, at + 1)))
		return 0;
	p->nesting++;
	f = scan_token(p, at + 1);
	p->nesting--;
	return f.type == TS_HOST ? f.end : 0;
}

/* From the start of the token. Labels are joined by ".", "-" or "_", and a host
 * ends with the last label that follows a dot and is two or more letters. */
static struct found
scan_host(struct ts_parser *p, size_t from)
{
	size_t at = skip(p, from, is_label_char), host = 0, end;

	while (ts_is_one_of(byte(p, at), ".-_") &&
	       is_label_char(byte(p, at + 1))) {
		guard_poll();
		end = skip(p, at + 1, is_label_char);
		if (byte(p, at) == '.' && end - at > 2 &&
		    skip(p, at + 1, ascii_is_letter) == end)
			host = end;
		at = end;
	}
	p->scanned += at - from;
	if ((end = scan_email(p, at)) != 0)
		return token(TS_EMAIL, end);
	if (!host)
		return token(TS_END, 0);
	if (byte(p, host) == ':' && ascii_is_digit(byte(p, host + 1)))
		host = skip(p, host + 1, ascii_is_digit);
	if (p->nesting || byte(p, host) != '/' ||
	    !is_url_char(byte(p, host + 1)))
		return token(TS_HOST, host);
	return (struct found){TS_URL, skip(p, host, is_url_char), host};
}

/* ---- file names ---- */

/* After "..": whether a path may end here. */
static bool
ends_parent(const struct ts_parser *p, size_t at)
{
	return at == p->text.len || byte(p, at) == '/' ||
	       ascii_is_space(byte(p, at));
}

/* From a "/" or "." that continues a path. */
static size_t
scan_path(struct ts_parser *p, size_t from)
{
	size_t at = from, end = 0;

	for (;;) {
		bool slash = byte(p, at) == '/';

		guard_poll();
		if (!slash && byte(p, at) != '.')
			break;
		at++;
		if (slash && byte(p, at) == '.' && byte(p, at + 1) == '.') {
			at += 2;
			if (ends_parent(p, at))
				end = at;
			if (byte(p, at) != '/')
				break;
			continue;
		}
		if (slash && ts_is_one_of(byte(p, at), ".~") &&
		    byte(p, ++at) == '/')
			continue;
		if (!starts_file_name(byte(p, at)))
			break;
		end = at = skip(p, at, is_file_char);
	}
	p->scanned += at - from;
	return end;
}

/* From a "~" or "." at the start of a token. */
static size_t
scan_relative_path(struct ts_parser *p, size_t at)
{
	size_t end = 0, longer;

	if (byte(p, at) == '~' && starts_file_name(byte(p, at + 1)))
		end = at = skip(p, at + 1, is_file_char);
	else if (byte(p, at) == '.' && byte(p, at + 1) == '.' &&
		 ends_parent(p, at + 2))
		end = at = at + 2;
	else if (byte(p, ++at) != '/')
		return 0;
	longer = scan_path(p, at);
	return longer ? longer : end;
}

/* ---- numbers ---- */

static size_t
scan_exponent(const struct ts_parser *p, size_t at)
{
	if ((byte(p, at++) | 32) != 'e')
		return 0;
	at += byte(p, at) == '+' || byte(p, at) == '-';
	return ascii_is_digit(byte(p, at)) ? skip(p, at, ascii_is_digit) : 0;
}

static bool
at_fraction(const struct ts_parser *p, size_t at)
{
	return byte(p, at) == '.' && ascii_is_digit(byte(p, at + 1));
}

/* From the end of an integer: a fraction, an exponent or a version. */
static struct found
scan_number_tail(const struct ts_parser *p, size_t at)
{
	unsigned dots = 0;
	size_t end;

	for (; at_fraction(p, at); dots++)
		at = skip(p, at + 1, ascii_is_digit);
	if (dots > 1)
		return token(TS_VERSION, at);
	if ((end = scan_exponent(p, at)) != 0)
		return token(TS_SFLOAT, end);
	return token(TS_FLOAT, dots ? at : 0);
}

static struct found
scan_signed(const struct ts_parser *p, size_t at)
{
	size_t end = skip(p, at + 1, ascii_is_digit);
	struct found f = scan_number_tail(p, end);

	if (end == at + 1)
		return token(TS_END, 0);
	if (f.type == TS_VERSION)
		return token(TS_BLANK, at + 1);
	return f.type ? f : token(TS_INT, end);
}

/* ---- words ---- */

enum { ASCII_LETTERS = 1, OTHER_LETTERS = 2, DIGITS = 4 };

/* A run of letters and digits; adds what it consists of to *classes. A mark
 * continues a run, but starts none. */
static inline size_t
scan_run(const struct ts_parser *p, size_t at, unsigned *classes)
{
	for (const size_t from = at;; at++) {
		int c = byte(p, at);

		guard_poll();
		if (ascii_is_letter(c))
			*classes |= ASCII_LETTERS;
		else if (c >= 128 || (c == AS_OTHER && at > from &&
					 class_at(p->text, at) == EX_UTF8_MARK))
			*classes |= OTHER_LETTERS;
		else if (ascii_is_digit(c))
			*classes |= DIGITS;
		else
			return at;
	}
}

static enum ts_token_type
by_classes(unsigned classes, enum ts_token_type ascii,
    enum ts_token_type letters, enum ts_token_type mixed)
{
	return classes & DIGITS          ? mixed
	       : classes & OTHER_LETTERS ? letters
					 : ascii;
}

/* From the end of a word. Each further part has at least one letter. */
static struct found
scan_hyphenated(const struct ts_parser *p, size_t at, unsigned classes)
{
	size_t end = 0;

	while (byte(p, at) == '-') {
		unsigned part = 0;

		guard_poll();
		at = scan_run(p, at + 1, &part);
		if (!(part & ~(unsigned)DIGITS))
			break;
		classes |= part;
		end = at;
	}
	return token(
	    by_classes(classes, TS_ASCIIHWORD, TS_HWORD, TS_NUMHWORD), end);
}

/* From a letter or digit. */
static struct found
scan_word(struct ts_parser *p, size_t from)
{
	unsigned classes = 0;
	size_t end = scan_run(p, from, &classes), longer;
	size_t digits = skip(p, from, ascii_is_digit);
	int next = byte(p, end);
	bool is_plain_word = classes & OTHER_LETTERS && !(classes & DIGITS);
	struct found f;

	if (digits > from && (longer = scan_exponent(p, digits)) != 0)
		return token(TS_SFLOAT, longer);
	if (next != ' ' && !(classes & OTHER_LETTERS) &&
	    (f = scan_host(p, from)).type)
		return f;
	if (classes == DIGITS && (f = scan_number_tail(p, end)).type)
		return f;
	if (classes & OTHER_LETTERS && !is_plain_word &&
	    (longer = scan_email(p, end)) != 0)
		return token(TS_EMAIL, longer);
	if (!is_plain_word &&
	    (next == '/' || (next == '.' && classes != DIGITS)) &&
	    (longer = scan_path(p, end)) != 0)
		return token(TS_FILE, longer);
	if (classes == DIGITS)
		return token(TS_UINT, end);
	if (next == '-' && (f = scan_hyphenated(p, end, classes)).type)
		return f;
	if (classes == ASCII_LETTERS && next == ':' &&
	    str_has_prefix(str_skip(p->text, end), STR("://")))
		return token(TS_PROTOCOL, end + 3);
	return token(
	    by_classes(classes, TS_ASCIIWORD, TS_LETTERS, TS_NUMWORD), end);
}

/* The next part of a hyphenated word, or the hyphen before one. */
static struct found
scan_part(const struct ts_parser *p, size_t at)
{
	unsigned classes = 0;
	size_t end = scan_run(p, at, &classes);

	if (byte(p, at) == '-' && ts_is_alnum(byte(p, at + 1)))
		return token(TS_BLANK, at + 1);
	return token(by_classes(classes, TS_ASCIIPART, TS_PART, TS_NUMPART),
	    classes & ~(unsigned)DIGITS ? end : 0);
}

/* ---- XML ---- */

static size_t
scan_entity(struct ts_parser *p, size_t at)
{
	size_t from = at + 1, end = from;

	if (byte(p, from) == '#' && (byte(p, from + 1) | 32) == 'x')
		end = skip(p, from += 2, is_hex_digit);
	else if (byte(p, from) == '#')
		end = skip(p, ++from, ascii_is_digit);
	else if (starts_xml_name(byte(p, from)))
		end = skip(p, from, is_xml_name_char);
	return end > from && byte(p, end) == ';' ? end + 1 : 0;
}

/* Up to and including ">". */
static size_t
scan_attributes(struct ts_parser *p, size_t at)
{
	for (int quote = 0, c; (c = byte(p, at)) != 0; at++, p->scanned++) {
		guard_poll();
		if (quote && c == '\\')
			at++;
		else if (quote)
			quote = c == quote ? 0 : quote;
		else if (c == '"' || c == '\'')
			quote = c;
		else if (c == '>')
			return at + 1;
		else if (!is_label_char(c) && !ascii_is_space(c) &&
			 !strchr("=-_#/:.&?%~", c))
			break;
	}
	return 0;
}

static size_t
scan_comment(struct ts_parser *p, size_t at)
{
	for (; at < p->text.len; at++, p->scanned++) {
		guard_poll();
		if (str_has_prefix(str_skip(p->text, at), STR("-->")))
			return at + 3;
	}
	return 0;
}

static size_t
scan_tag(struct ts_parser *p, size_t from)
{
	int first = byte(p, from + 1), second = byte(p, from + 2);
	bool closing = first == '/';
	size_t start = from + 1 + closing, at;
	struct str name;

	if (first == '!' && second == '-' && byte(p, from + 3) == '-')
		return scan_comment(p, from + 4);
	if ((first == '!' && (second | 32) == 'd') ||
	    (first == '?' && second == 'x'))
		return scan_attributes(p, from + 3);
	if (closing ? !ascii_is_letter(second) : !starts_xml_name(first))
		return 0;
	at = skip(p, start, is_xml_name_char);
	if (byte(p, at) == '/')
		return byte(p, at + 1) == '>' ? at + 2 : 0;
	if (byte(p, at) != '>' && !ascii_is_space(byte(p, at)))
		return 0;
	name = str_of(p->text.p + start, at - start);
	if (str_ieq(name, STR("script")) || str_ieq(name, STR("style")))
		p->in_script = !closing;
	return scan_attributes(p, at);
}

/* ---- any token ---- */

static size_t
scan_blank(const struct ts_parser *p, size_t at)
{
	for (at++; at < p->text.len; at++) {
		int c = byte(p, at);

		guard_poll();
		if (c == '<' ||
		    (!p->in_script && (ts_is_alnum(c) || c == '-' || c == '+' ||
					  c == '&' || c == '/')))
			break;
	}
	return at;
}

static struct found
scan_token(struct ts_parser *p, size_t at)
{
	int c = byte(p, at);
	struct found f = {TS_END, 0, 0};

	if (c == '<')
		f = token(TS_TAG, scan_tag(p, at));
	else if (p->in_script || c == ' ')
		f.type = TS_END;
	else if (ts_is_alnum(c))
		f = scan_word(p, at);
	else if (c == '-' || c == '+')
		f = scan_signed(p, at);
	else if (c == '&')
		f = token(TS_ENTITY, scan_entity(p, at));
	else if (c == '/')
		f = token(TS_FILE, scan_path(p, at));
	else if (c == '~' || c == '.')
		f = token(TS_FILE, scan_relative_path(p, at));
	return f.type ? f : token(TS_BLANK, scan_blank(p, at));
}

struct err *
ex_ts_token(struct ts_parser *p, struct ts_effort *e, struct ts_token *out)
{
	size_t from = p->at;
	struct found f = {TS_END, from, 0};

	p->scanned = 0;
	if (from < p->host_end)
		f = token(TS_HOST, p->host_end);
	else if (from < p->url_end)
		f = token(TS_URL_PATH, p->url_end);
	else if (p->in_parts)
		p->in_parts = (f = scan_part(p, from)).type != TS_END;
	if (!f.type && from == p->text.len) {
		*out = (struct ts_token){TS_END, STR_NONE};
		return NULL;
	}
	if (!f.type)
		f = scan_token(p, from);
	*out =
	    (struct ts_token){f.type, str_of(p->text.p + from, f.end - from)};
	if (f.type == TS_URL) {
		p->host_end = f.host_end;
		p->url_end = f.end;
	} else if (f.type >= TS_NUMHWORD && f.type <= TS_HWORD) {
		p->in_parts = true;
	} else {
		p->at = f.end;
	}
	return ts_spend(e, p->scanned + out->text.len);
}
