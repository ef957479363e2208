#include "wire/copy.h"

#include "base/byte_search.h"

/* The first line end of a file decides what all of them must be. */
enum line_end { END_UNKNOWN, END_LF, END_CR, END_CRLF };

struct wire_copy_in {
	struct arena *arena;
	const struct wire_copy_opts *o;
	uint32_t n_columns;
	struct arena *hold; /* of buf: renewed when it has been eaten */
	struct buf buf;
	size_t at;      /* start of the line being looked for */
	size_t scanned; /* from `at`: bytes already searched for its end */
	bool in_quote;  /* state of the CSV search at `scanned` */
	enum line_end line_end;
	bool in_line; /* `line` counts the line at `at` already */
	bool ended;
	bool finished; /* \. seen, or the end passed */
	bool header_pending;
	uint64_t line;
	struct str raw;
};

void
wire_copy_defaults(struct wire_copy_opts *o, bool csv)
{
	memset(o, 0, sizeof *o);
	o->csv = csv;
	o->delimiter = csv ? ',' : '\t';
	o->quote = '"';
	o->escape = '"';
	o->null = csv ? STR("") : STR("\\N");
}

struct wire_copy_in *
wire_copy_in_new(
    struct arena *a, const struct wire_copy_opts *o, uint32_t n_columns)
{
	struct wire_copy_in *in = NEW(a, struct wire_copy_in);

	in->arena = a;
	in->o = o;
	in->n_columns = n_columns;
	in->hold = arena_new(a, "copy buffer");
	buf_init(&in->buf, in->hold);
	in->header_pending = o->header || o->binary;
	return in;
}

void
wire_copy_in_feed(struct wire_copy_in *in, struct str piece)
{
	size_t left = in->buf.len - in->at;

	if (in->finished)
		return;
	/* Move the rest to a fresh buffer once most of this one is eaten, so
	 * that the buffer stays as small as its largest line. */
	if (in->at > 65536 && left < in->at) {
		struct arena *old = in->hold;
		struct str rest = str_of(in->buf.p + in->at, left);

		in->hold = arena_new(in->arena, "copy buffer");
		buf_init(&in->buf, in->hold);
		buf_str(&in->buf, rest);
		in->at = 0;
		arena_free(old);
	}
	buf_str(&in->buf, piece);
}

void
wire_copy_in_end(struct wire_copy_in *in)
{
	in->ended = true;
}

bool
wire_copy_in_finished(const struct wire_copy_in *in)
{
	return in->finished;
}

uint64_t
wire_copy_in_line(const struct wire_copy_in *in)
{
	return in->line;
}

struct str
wire_copy_in_raw(const struct wire_copy_in *in)
{
	return in->raw;
}

/* What the search for the end of a line has found. */
struct found {
	enum {
		FOUND_NOTHING, /* the byte is data */
		FOUND_SHORT,   /* more input is needed to decide */
		FOUND_LINE,
		FOUND_MARKER /* the end-of-data marker */
	} what;
	size_t skip; /* bytes that belong to it, after the first */
};

static struct err *
stray_line_end(const struct wire_copy_in *in, struct arena *a, char c)
{
	const char *what = c == '\r' ? "carriage return" : "newline";
	struct err *e = ERR(a, ERRCODE_BAD_COPY_FILE_FORMAT,
	    "%s %s found in data", in->o->csv ? "unquoted" : "literal", what);

	if (in->o->csv)
		return err_hint(
		    e, "Use quoted CSV field to represent %s.", what);
	return err_hint(
	    e, "Use \"\\%c\" to represent %s.", c == '\r' ? 'r' : 'n', what);
}

/* `rest` begins with CR or LF, outside of quotes. */
static struct err *
at_line_end(
    struct wire_copy_in *in, struct arena *a, struct str rest, struct found *f)
{
	enum line_end seen = END_LF;

	if (rest.p[0] == '\r') {
		bool look =
		    in->line_end == END_UNKNOWN || in->line_end == END_CRLF;

		if (look && rest.len == 1 && !in->ended) {
			f->what = FOUND_SHORT;
			return NULL;
		}
		seen = look && rest.len > 1 && rest.p[1] == '\n' ? END_CRLF
								 : END_CR;
	}
	if (in->line_end != END_UNKNOWN && in->line_end != seen)
		return stray_line_end(in, a, rest.p[0]);
	in->line_end = seen;
	*f = (struct found){FOUND_LINE, seen == END_CRLF};
	return NULL;
}

/* `rest` begins with a backslash: anywhere in text, first on its line in CSV.
 * Followed by a period and a line end, it ends the data. */
static struct err *
at_backslash(
    struct wire_copy_in *in, struct arena *a, struct str rest, struct found *f)
{
	static const struct str ends[] = {[END_UNKNOWN] = {"", 0},
	    [END_LF] = {"\n", 1},
	    [END_CR] = {"\r", 1},
	    [END_CRLF] = {"\r\n", 2}};
	struct str end = ends[in->line_end], after;
	bool period = rest.len > 1 && rest.p[1] == '.', line_end;

	if (!in->ended &&
	    rest.len < (period ? 3u + (in->line_end == END_CRLF) : 2u)) {
		f->what = FOUND_SHORT;
		return NULL;
	}
	if (!period) {
		f->skip = !in->o->csv && rest.len > 1;
		return NULL;
	}
	after = str_of(rest.p + 2, rest.len - 2);
	line_end = after.len && (after.p[0] == '\r' || after.p[0] == '\n');
	if (!after.len || (line_end && str_has_prefix(after, end))) {
		f->what = FOUND_MARKER;
		return NULL;
	}
	if (in->o->csv && (!line_end || in->line_end == END_CRLF))
		return NULL;
	return ERR(a, ERRCODE_BAD_COPY_FILE_FORMAT, "end-of-copy marker %s",
	    line_end ? "does not match previous newline style" : "corrupt");
}

/* `rest` begins inside the quotes of a CSV field. */
static void
in_quotes(struct wire_copy_in *in, struct str rest, struct found *f)
{
	const struct wire_copy_opts *o = in->o;
	char c = rest.p[0];

	if (c == o->escape && o->escape != o->quote) {
		if (rest.len == 1 && !in->ended)
			f->what = FOUND_SHORT;
		f->skip = rest.len > 1 &&
			  (rest.p[1] == o->quote || rest.p[1] == o->escape);
	} else if (c == o->quote) {
		in->in_quote = false;
	} else if (c == (in->line_end == END_LF ? '\n' : '\r')) {
		in->line++;
	}
}

/* The offset of the next byte that can matter outside of quotes. */
static size_t
next_special(const struct wire_copy_in *in, struct str data, size_t i)
{
	char mark = in->o->csv ? in->o->quote : '\\';

	if (!i && data.p[0] == '\\')
		return 0;
	return byte_search(data, i, (struct byte_set){0, mark, '\n', '\r'});
}

/* Advances in->scanned to the end of the line that `data` begins with, or as
 * far as can be decided. */
static struct err *
find_line_end(
    struct wire_copy_in *in, struct arena *a, struct str data, struct found *f)
{
	while (in->scanned < data.len) {
		struct str rest;

		if (!in->in_quote)
			in->scanned = next_special(in, data, in->scanned);
		rest = str_of(data.p + in->scanned, data.len - in->scanned);
		if (!rest.len)
			break;
		*f = (struct found){FOUND_NOTHING, 0};
		if (in->in_quote)
			in_quotes(in, rest, f);
		else if (rest.p[0] == '\r' || rest.p[0] == '\n')
			TRY(at_line_end(in, a, rest, f));
		else if (in->o->csv && rest.p[0] == in->o->quote)
			in->in_quote = true;
		else if (!in->o->no_marker)
			TRY(at_backslash(in, a, rest, f));
		if (f->what != FOUND_NOTHING)
			return NULL;
		in->scanned += 1 + f->skip;
	}
	f->what = FOUND_SHORT;
	return NULL;
}

/* The next raw line without its end; *have as wire_copy_in_next. */
static struct err *
take_line(
    struct wire_copy_in *in, struct arena *a, struct str *line, bool *have)
{
	size_t n = in->buf.len - in->at;
	struct str data = n ? str_of(in->buf.p + in->at, n) : STR("");
	struct found f;

	*have = false;
	in->raw = STR_NONE;
	in->line += !in->in_line;
	in->in_line = true;
	TRY(find_line_end(in, a, data, &f));
	if (in->scanned > WIRE_COPY_LINE_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "COPY line %llu is longer than %u bytes",
		    (unsigned long long)in->line, WIRE_COPY_LINE_MAX);
	if (f.what == FOUND_SHORT && !in->ended)
		return NULL;
	in->finished = f.what != FOUND_LINE;
	if (in->finished && !in->scanned)
		return NULL;
	*line = in->raw = str_of(data.p, in->scanned);
	if (in->in_quote)
		return ERR(a, ERRCODE_BAD_COPY_FILE_FORMAT,
		    "unterminated CSV quoted field");
	in->at += in->finished ? n : in->scanned + 1 + f.skip;
	in->scanned = 0;
	in->in_line = false;
	*have = true;
	return NULL;
}

struct fields {
	struct arena *a;
	struct wire_copy_field *v;
	uint32_t n;
	uint32_t cap;
};

static inline void
add_field(struct fields *f, bool null, struct str bytes)
{
	if (f->n == f->cap) {
		uint32_t cap = f->cap ? f->cap * 2 : 16;

		f->v = arena_grow(
		    f->a, f->v, f->cap * sizeof *f->v, cap * sizeof *f->v);
		f->cap = cap;
	}
	f->v[f->n++] = (struct wire_copy_field){.null = null, .bytes = bytes};
}

/* `raw` is the last field as it was written. */
static inline void
note_default(const struct wire_copy_opts *o, struct fields *f, struct str raw)
{
	if (o->default_marker.p)
		f->v[f->n - 1].is_default = str_eq(raw, o->default_marker);
}

/* One escape after its backslash at s.p[*i]; *i moves to its last character. */
static char
text_escape(struct str s, size_t *i)
{
	char c = s.p[*i];
	int v = 0, digits = 0;

	switch (c) {
	case 'b':
		return '\b';
	case 'f':
		return '\f';
	case 'n':
		return '\n';
	case 'r':
		return '\r';
	case 't':
		return '\t';
	case 'v':
		return '\v';
	case 'x':
		while (digits < 2 && *i + 1 < s.len &&
		       str_hex_digit(s.p[*i + 1]) >= 0) {
			v = v * 16 + str_hex_digit(s.p[++*i]);
			digits++;
		}
		return digits ? (char)v : 'x';
	default:
		break;
	}
	if (c < '0' || c > '7')
		return c;
	v = c - '0';
	for (digits = 1; digits < 3 && *i + 1 < s.len && s.p[*i + 1] >= '0' &&
			 s.p[*i + 1] <= '7';
	     digits++)
		v = v * 8 + (s.p[++*i] - '0');
	return (char)v;
}

/* Finds the field from `start` to the next delimiter. Returns false if `mark`
 * comes first, and *field then ends there. */
static inline bool
plain_field(
    struct str line, size_t start, char delimiter, char mark, struct str *field)
{
	size_t end = byte_search(
	    line, start, (struct byte_set){0, delimiter, mark, mark});

	*field = str_of(line.p + start, end - start);
	return end == line.len || line.p[end] == delimiter;
}

/* A longer field is unescaped in the input buffer, to save its memory. */
#define IN_PLACE_MIN (4u << 20)

static bool
is_long_field(struct str line, size_t start, char delimiter)
{
	return line.len - start > IN_PLACE_MIN &&
	       !memchr(line.p + start, delimiter, IN_PLACE_MIN + 1);
}

static void
text_fields(const struct wire_copy_opts *o, struct str line, struct fields *f)
{
	size_t start = 0;

	for (;;) {
		struct buf b;
		size_t i = start;
		struct str raw;

		if (plain_field(line, start, o->delimiter, '\\', &raw)) {
			add_field(f, str_eq(raw, o->null), raw);
			note_default(o, f, raw);
			start += raw.len + 1;
			if (start > line.len)
				return;
			continue;
		}
		buf_init(&b, f->a);
		if (is_long_field(line, start, o->delimiter)) {
			b.p = (uint8_t *)(uintptr_t)raw.p;
			b.cap = line.len - start;
		}
		for (; i < line.len && line.p[i] != o->delimiter; i++) {
			if (line.p[i] == '\\' && i + 1 < line.len) {
				i++;
				buf_u8(&b, (uint8_t)text_escape(line, &i));
			} else {
				buf_u8(&b, (uint8_t)line.p[i]);
			}
		}
		raw = str_of(line.p + start, i - start);
		add_field(f, str_eq(raw, o->null), buf_view(&b));
		f->v[f->n - 1].escaped = true;
		note_default(o, f, raw);
		if (i >= line.len)
			return;
		start = i + 1;
	}
}

/* One CSV field from *i on; *quoted when any part stood in quotes. */
static struct str
csv_field(const struct wire_copy_opts *o, struct str line, size_t *i,
    struct arena *a, bool *quoted)
{
	struct buf b;
	struct str plain;
	bool in_quote = false;

	*quoted = false;
	if (plain_field(line, *i, o->delimiter, o->quote, &plain)) {
		*i += plain.len;
		return plain;
	}
	buf_init(&b, a);
	for (; *i < line.len; ++*i) {
		char c = line.p[*i];
		bool next = *i + 1 < line.len;

		if (!in_quote && c == o->delimiter)
			break;
		if (!in_quote && c == o->quote) {
			in_quote = *quoted = true;
		} else if (in_quote && c == o->escape && next &&
			   (line.p[*i + 1] == o->quote ||
			       line.p[*i + 1] == o->escape)) {
			buf_u8(&b, (uint8_t)line.p[++*i]);
		} else if (in_quote && c == o->quote) {
			in_quote = false;
		} else {
			buf_u8(&b, (uint8_t)c);
		}
	}
	return buf_view(&b);
}

static void
csv_fields(const struct wire_copy_opts *o, uint32_t n_columns, struct str line,
    struct fields *f)
{
	size_t i = 0;

	for (;;) {
		bool quoted, known = f->n < n_columns;
		uint32_t col = f->n;
		struct str v = csv_field(o, line, &i, f->a, &quoted);
		const bool *force = quoted ? o->force_null : o->force_not_null;
		bool forced = known && force && force[col];
		bool null = str_eq(v, o->null) && quoted == forced;

		add_field(f, null, v);
		if (!quoted)
			note_default(o, f, v);
		if (i >= line.len)
			return;
		i++;
	}
}

/* ---- the binary format ---- */

#define FLAG_OIDS (1u << 16)

static struct cur
unread(const struct wire_copy_in *in)
{
	size_t n = in->buf.len - in->at;

	return cur_of(n ? str_of(in->buf.p + in->at, n) : STR(""));
}

static struct err *
malformed(struct arena *a, const char *message)
{
	return ERR(a, ERRCODE_BAD_COPY_FILE_FORMAT, "%s", message);
}

/* Something is incomplete: an error only if no more input can complete it. */
static struct err *
incomplete(const struct wire_copy_in *in, struct arena *a, const char *message)
{
	if (in->ended)
		return malformed(a, message);
	if (in->buf.len - in->at <= WIRE_COPY_LINE_MAX)
		return NULL;
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "COPY row is longer than %u bytes", WIRE_COPY_LINE_MAX);
}

static struct err *
binary_header(struct wire_copy_in *in, struct arena *a)
{
	const struct str signature = STR(WIRE_COPY_SIGNATURE);
	const char *unknown = "COPY file signature not recognized";
	struct cur c = unread(in);
	uint32_t flags, extension;

	if (!str_eq(cur_bytes(&c, signature.len), signature))
		return cur_ok(&c) ? malformed(a, unknown)
				  : incomplete(in, a, unknown);
	flags = cur_be32(&c);
	if (!cur_ok(&c))
		return incomplete(
		    in, a, "invalid COPY file header (missing flags)");
	if (flags & FLAG_OIDS)
		return malformed(a, "invalid COPY file header (WITH OIDS)");
	if (flags >> 16)
		return malformed(
		    a, "unrecognized critical flags in COPY file header");
	extension = cur_be32(&c);
	if (!cur_ok(&c))
		return incomplete(
		    in, a, "invalid COPY file header (missing length)");
	(void)cur_bytes(&c, extension);
	if (!cur_ok(&c))
		return incomplete(
		    in, a, "invalid COPY file header (wrong length)");
	in->at = in->buf.len - c.left;
	in->header_pending = false;
	return NULL;
}

static struct err *
binary_row(struct wire_copy_in *in, struct fields *f, bool *have)
{
	const char *cut = "unexpected EOF in COPY data";
	struct cur c = unread(in);
	int count;

	in->line += !in->in_line;
	in->in_line = true;
	if (!c.left)
		return NULL;
	count = (int16_t)cur_be16(&c);
	if (!cur_ok(&c))
		return incomplete(in, f->a, cut);
	if (count == -1)
		return c.left ? malformed(
				    f->a, "received copy data after EOF marker")
			      : NULL;
	if (count != (int)in->n_columns)
		return ERR(f->a, ERRCODE_BAD_COPY_FILE_FORMAT,
		    "row field count is %d, expected %u", count, in->n_columns);
	while (f->n < in->n_columns) {
		int32_t len = (int32_t)cur_be32(&c);

		if (len < -1)
			return malformed(f->a, "invalid field size");
		if (len > (int32_t)WIRE_VALUE_MAX)
			return ERR(f->a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "COPY field of %d bytes exceeds the maximum size "
			    "of a value, 64 MB",
			    (int)len);
		add_field(f, len < 0, cur_bytes(&c, len < 0 ? 0 : (size_t)len));
		if (!cur_ok(&c))
			return incomplete(in, f->a, cut);
	}
	in->at = in->buf.len - c.left;
	in->in_line = false;
	*have = true;
	return NULL;
}

static struct err *
binary_next(struct wire_copy_in *in, struct fields *f, bool *have)
{
	if (in->header_pending)
		TRY(binary_header(in, f->a));
	return in->header_pending ? NULL : binary_row(in, f, have);
}

/* ---- any format ---- */

static struct err *
text_next(struct wire_copy_in *in, struct fields *f, bool *have)
{
	struct str raw = STR_NONE;
	bool skip;

	do {
		*have = false;
		if (!in->finished)
			TRY(take_line(in, f->a, &raw, have));
		if (!*have)
			return NULL;
		skip = in->header_pending && !in->o->header_match;
		in->header_pending = false;
	} while (skip);
	if (in->o->csv)
		csv_fields(in->o, in->n_columns, raw, f);
	else
		text_fields(in->o, raw, f);
	return NULL;
}

struct err *
wire_copy_in_next(struct wire_copy_in *in, struct arena *line,
    struct wire_copy_field **fields, uint32_t *n, bool *have)
{
	struct fields f = {.a = line};

	*fields = NULL;
	*n = 0;
	*have = false;
	TRY((in->o->binary ? binary_next : text_next)(in, &f, have));
	if (*have) {
		*fields = f.v;
		*n = f.n;
	}
	return NULL;
}
