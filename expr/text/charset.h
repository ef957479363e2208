/* Character set conversion. All text inside the server is UTF-8; a client or a
 * COPY file may use another of PostgreSQL's encodings. Every encoding here
 * agrees with ASCII on characters of one byte below 0x80. */
#ifndef EXPR_TEXT_CHARSET_H
#define EXPR_TEXT_CHARSET_H

#include "base/buf.h"
#include "base/err.h"

/* Which byte sequences form a character. */
enum ex_charset_form {
	EX_FORM_UTF8, /* also SQL_ASCII: bytes pass unconverted */
	EX_FORM_BYTE,
	EX_FORM_EUC,
	EX_FORM_EUC_JP,
	EX_FORM_EUC_TW,
	EX_FORM_SJIS,
	EX_FORM_DOUBLE,
	EX_FORM_GB18030
};

struct ex_charset {
	const char *name; /* as PostgreSQL spells it */
	int id;           /* pg_char_to_encoding() */
	enum ex_charset_form form;
	const char *converter; /* ICU's; NULL: there is none */
	const char *aliases;   /* lower case, each followed by a blank */
};

/* Finds an encoding by name or alias, ignoring case and punctuation, or by its
 * number. Returns NULL if PostgreSQL has no such encoding. */
const struct ex_charset *ex_charset_find(struct str name);
const struct ex_charset *ex_charset_of(int id);
/* 0A000 for the few encodings that cannot be converted. The functions below
 * take only encodings that pass this check. */
struct err *ex_charset_usable(struct arena *a, const struct ex_charset *c);

/* Converts to UTF-8, or from it. *out is `in` itself if no byte changes, and
 * otherwise lives in `a`. 22021 for an invalid byte sequence or NUL, 22P05 for
 * a character that the other encoding lacks. */
struct err *ex_charset_decode(struct arena *a, const struct ex_charset *c,
    struct str in, struct str *out);
struct err *ex_charset_encode(struct arena *a, const struct ex_charset *c,
    struct str in, struct str *out);
/* As ex_charset_decode, for a piece of a stream: an incomplete character at the
 * end is left in *in. After an error, *out is the text before it. */
struct err *ex_charset_decode_piece(struct arena *a, const struct ex_charset *c,
    struct str *in, struct str *out);
/* As ex_charset_encode, with '?' for each character that has no equivalent. */
struct str ex_charset_encode_lossy(
    struct arena *a, const struct ex_charset *c, struct str in);

#endif
