/* COPY's text, CSV and binary formats: lines of fields out of a byte stream
 * that comes in arbitrary pieces, and fields into lines.  Values are bytes
 * here; types are the caller's. */
#ifndef WIRE_COPY_H
#define WIRE_COPY_H

#include "base/buf.h"
#include "base/err.h"
#include "wire/oversize.h"

#define WIRE_COPY_LINE_MAX  WIRE_TEXT_MAX
#define WIRE_COPY_SIGNATURE "PGCOPY\n\377\r\n\0"

struct wire_copy_opts {
	bool binary; /* the other options do not apply then */
	bool csv;
	char delimiter;
	char quote;  /* CSV */
	char escape; /* CSV */
	struct str null;
	struct str default_marker; /* on input; p is NULL if there is none */
	bool header;
	bool header_match;
	bool no_marker; /* on input, \. is data, as in CSV since version 18 */
	/* By column position, CSV only; NULL = none. */
	const bool *force_quote;
	const bool *force_not_null;
	const bool *force_null;
};

/* Defaults of the format: text: tab and \N; csv: comma, quote, empty null. */
void wire_copy_defaults(struct wire_copy_opts *o, bool csv);

struct wire_copy_field {
	bool null;
	struct str bytes;
	bool is_default; /* it is the default marker */
	/* On input: it had escape sequences, which may stand for any byte. */
	bool escaped;
};

struct wire_copy_in;

/* The reader lives in `a`; opts must outlive it. */
struct wire_copy_in *wire_copy_in_new(
    struct arena *a, const struct wire_copy_opts *o, uint32_t n_columns);
/* Hands over a piece of the stream (copied). */
void wire_copy_in_feed(struct wire_copy_in *in, struct str piece);
void wire_copy_in_end(struct wire_copy_in *in);
/* The next line's fields, in `line` (reset by the caller between lines) or in
 * what was fed: good until the next line or feed. *n is the number of
 * fields. *have false: more input is needed, or at the end, none
 * is left. 22P04 on malformed lines. Lines end with LF, CR or CR LF, all in the
 * same way as the first. \. at the end of a line ends the data. */
struct err *wire_copy_in_next(struct wire_copy_in *in, struct arena *line,
    struct wire_copy_field **fields, uint32_t *n, bool *have);
/* Whether the data has ended, so that further input is ignored. */
bool wire_copy_in_finished(const struct wire_copy_in *in);
/* Where it is, for errors: how many lines have been read, those within quotes
 * included, and the last one (or what there is of it) as it came, good as long
 * as its fields. */
uint64_t wire_copy_in_line(const struct wire_copy_in *in);
struct str wire_copy_in_raw(const struct wire_copy_in *in);

/* Append what the binary format has before its first row and after its last;
 * nothing in the other formats. */
void wire_copy_out_begin(struct buf *b, const struct wire_copy_opts *o);
void wire_copy_out_end(struct buf *b, const struct wire_copy_opts *o);
/* Appends one row: in text and CSV a line, with its newline. That is fastest if
 * the fields' bytes follow each other in memory. */
void wire_copy_out_line(struct buf *b, const struct wire_copy_opts *o,
    const struct wire_copy_field *fields, uint32_t n);

#endif
