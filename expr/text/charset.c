#include "expr/text/charset.h"

#include "base/ascii.h"

#include <unicode/ucnv.h>

#include "base/guard.h"

#define CHAR_BYTES_MAX 4

#define BYTE(name, id, converter, aliases)                                     \
	{                                                                      \
		name, id, EX_FORM_BYTE, converter, aliases                     \
	}

/* In the order of their numbers. */
static const struct ex_charset charsets[] = {
    {"SQL_ASCII", 0, EX_FORM_UTF8, NULL, ""},
    {"EUC_JP", 1, EX_FORM_EUC_JP, "EUC-JP", ""},
    {"EUC_CN", 2, EX_FORM_EUC, "GB2312", ""},
    {"EUC_KR", 3, EX_FORM_EUC, "windows-949", ""},
    {"EUC_TW", 4, EX_FORM_EUC_TW, "EUC-TW", ""},
    {"EUC_JIS_2004", 5, EX_FORM_EUC_JP, NULL, ""},
    {"UTF8", 6, EX_FORM_UTF8, NULL, "unicode "},
    {"MULE_INTERNAL", 7, EX_FORM_DOUBLE, NULL, ""},
    BYTE("LATIN1", 8, "ISO-8859-1", "iso88591 "),
    BYTE("LATIN2", 9, "ISO-8859-2", "iso88592 "),
    BYTE("LATIN3", 10, "ISO-8859-3", "iso88593 "),
    BYTE("LATIN4", 11, "ISO-8859-4", "iso88594 "),
    BYTE("LATIN5", 12, "ISO-8859-9", "iso88599 "),
    BYTE("LATIN6", 13, "ISO-8859-10", "iso885910 "),
    BYTE("LATIN7", 14, "ISO-8859-13", "iso885913 "),
    BYTE("LATIN8", 15, "ISO-8859-14", "iso885914 "),
    BYTE("LATIN9", 16, "ISO-8859-15", "iso885915 "),
    BYTE("LATIN10", 17, NULL, "iso885916 "),
    BYTE("WIN1256", 18, "windows-1256", "windows1256 "),
    BYTE("WIN1258", 19, "windows-1258", "windows1258 abc tcvn tcvn5712 vscii "),
    BYTE("WIN866", 20, "cp866", "windows866 alt "),
    BYTE("WIN874", 21, "windows-874", "windows874 "),
    BYTE("KOI8R", 22, "KOI8-R", "koi8 "),
    BYTE("WIN1251", 23, "windows-1251", "windows1251 win "),
    BYTE("WIN1252", 24, "windows-1252", "windows1252 "),
    BYTE("ISO_8859_5", 25, "ISO-8859-5", ""),
    BYTE("ISO_8859_6", 26, "ISO-8859-6", ""),
    BYTE("ISO_8859_7", 27, "ISO-8859-7", ""),
    BYTE("ISO_8859_8", 28, "ISO-8859-8", ""),
    BYTE("WIN1250", 29, "windows-1250", "windows1250 "),
    BYTE("WIN1253", 30, "windows-1253", "windows1253 "),
    BYTE("WIN1254", 31, "windows-1254", "windows1254 "),
    BYTE("WIN1255", 32, "windows-1255", "windows1255 "),
    BYTE("WIN1257", 33, "windows-1257", "windows1257 "),
    BYTE("KOI8U", 34, "KOI8-U", ""),
    {"SJIS", 35, EX_FORM_SJIS, "windows-932",
	"shiftjis mskanji win932 windows932 "},
    {"BIG5", 36, EX_FORM_DOUBLE, "windows-950", "win950 windows950 "},
    {"GBK", 37, EX_FORM_DOUBLE, "windows-936", "win936 windows936 "},
    {"UHC", 38, EX_FORM_DOUBLE, "windows-949", "win949 windows949 "},
    {"GB18030", 39, EX_FORM_GB18030, "gb18030", ""},
    {"JOHAB", 40, EX_FORM_DOUBLE, NULL, ""},
    {"SHIFT_JIS_2004", 41, EX_FORM_SJIS, NULL, ""},
};
#define N_CHARSETS (sizeof charsets / sizeof *charsets)
#define UTF8       (&charsets[6])

/* ---- names ---- */

#define NAME_MAX_BYTES 64

/* Keeps the letters, in lower case, and the digits. */
static struct str
plain_name(struct str name, char plain[NAME_MAX_BYTES])
{
	size_t n = 0;

	for (size_t i = 0; i < name.len && n < NAME_MAX_BYTES; i++) {
		char c = name.p[i];

		if (c >= 'A' && c <= 'Z')
			c = (char)(c - 'A' + 'a');
		if ((c >= 'a' && c <= 'z') || ascii_is_digit(c))
			plain[n++] = c;
	}
	return str_of(plain, n);
}

static bool
has_name(const struct ex_charset *c, struct str name)
{
	char own[NAME_MAX_BYTES];

	for (const char *p = c->aliases; *p; p += strcspn(p, " ") + 1)
		if (str_eq(str_of(p, strcspn(p, " ")), name))
			return true;
	return str_eq(plain_name(str_c(c->name), own), name);
}

const struct ex_charset *
ex_charset_find(struct str name)
{
	char plain[NAME_MAX_BYTES];

	if (str_eq(name, STR("UTF8")))
		return UTF8;
	name = plain_name(name, plain);
	for (size_t i = 0; i < N_CHARSETS; i++)
		if (has_name(&charsets[i], name))
			return &charsets[i];
	return NULL;
}

const struct ex_charset *
ex_charset_of(int id)
{
	return id >= 0 && (size_t)id < N_CHARSETS ? &charsets[id] : NULL;
}

struct err *
ex_charset_usable(struct arena *a, const struct ex_charset *c)
{
	if (c->converter || c->form == EX_FORM_UTF8)
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "conversion between %s and UTF8 is not supported", c->name);
}

/* ---- characters ---- */

/* How many bytes the character has that `s` begins with, by its first bytes. */
static size_t
char_length(enum ex_charset_form form, struct str s)
{
	uint8_t c = (uint8_t)s.p[0];

	if (c < 0x80 || form == EX_FORM_BYTE)
		return 1;
	switch (form) {
	case EX_FORM_UTF8:
		return c >= 0xf8 || c < 0xc0 ? 1
					     : 2u + (c >= 0xe0) + (c >= 0xf0);
	case EX_FORM_EUC_JP:
		return c == 0x8f ? 3 : 2;
	case EX_FORM_EUC_TW:
		return c == 0x8e ? 4 : 2;
	case EX_FORM_SJIS:
		return c >= 0xa1 && c <= 0xdf ? 1 : 2;
	case EX_FORM_GB18030:
		return s.len > 1 && ascii_is_digit(s.p[1]) ? 4 : 2;
	default:
		return 2;
	}
}

static bool
between(char c, unsigned low, unsigned high)
{
	return (uint8_t)c >= low && (uint8_t)c <= high;
}

static bool
well_formed_euc(enum ex_charset_form form, struct str s)
{
	bool shifted = form != EX_FORM_EUC && between(s.p[0], 0x8e, 0x8f);

	for (size_t i = shifted; i < s.len; i++)
		if (!between(s.p[i], 0xa1, 0xfe))
			return false;
	return true;
}

/* `s` has the length that char_length gives. */
static bool
well_formed(enum ex_charset_form form, struct str s)
{
	if (form == EX_FORM_UTF8)
		return str_utf8(s, NULL);
	if (memchr(s.p, 0, s.len) || s.len == 1)
		return s.len == 1 && s.p[0];
	switch (form) {
	case EX_FORM_SJIS:
		return (between(s.p[0], 0x81, 0x9f) ||
			   between(s.p[0], 0xe0, 0xfc)) &&
		       between(s.p[1], 0x40, 0xfc) && s.p[1] != 0x7f;
	case EX_FORM_GB18030:
		return between(s.p[0], 0x81, 0xfe) &&
		       (s.len == 4
			       ? between(s.p[2], 0x81, 0xfe) &&
				     between(s.p[3], '0', '9')
			       : between(s.p[1], 0x40, 0xfe) && s.p[1] != 0x7f);
	case EX_FORM_DOUBLE:
		return true;
	default:
		return well_formed_euc(form, s);
	}
}

static const char *
hex_bytes(struct arena *a, struct str s)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < s.len; i++)
		buf_printf(&b, "%s0x%02x", i ? " " : "", (uint8_t)s.p[i]);
	return buf_cstr(&b);
}

/* ---- conversion ---- */

struct conversion {
	struct arena *arena;
	const struct ex_charset *from, *to;
	bool partial; /* more input may follow */
	bool lossy;
	UConverter *icu;
	struct buf out;
};

/* ICU's tables fill the gaps of a code page with control characters, or with
 * private use characters; PostgreSQL leaves them undefined. */
static bool
fills_gap(const struct ex_charset *c, UChar32 code)
{
	bool iso = strncmp(c->converter, "ISO-", 4) == 0;

	if (c->form == EX_FORM_GB18030)
		return false;
	return code < (iso ? 0x80 : 0xa0) || (code >= 0xe000 && code <= 0xf8ff);
}

/* Characters for which vendors disagree, and PostgreSQL chose otherwise than
 * ICU. */
static const struct variant {
	int charset;
	uint32_t bytes;
	UChar32 code;
} variants[] = {
    /* EUC_JP */
    {1, 0x8fa2c3, 0xffe4},
    /* EUC_CN */
    {2, 0xa3a7, 0xff07},
    /* EUC_TW */
    {4, 0xa1a6, 0x30fb},
    {4, 0xa1b6, 0xfe31},
    {4, 0xa1b8, 0xfe32},
    {4, 0xa1b9, 0x2013},
    {4, 0xa1ea, 0x2032},
    {4, 0xa1eb, 0x2035},
    {4, 0xa2c2, 0xfe66},
    {4, 0xa2c3, 0xfe65},
    {4, 0xa2d3, 0x2641},
    {4, 0xa2d4, 0x2609},
    {4, 0xa2dd, 0x2016},
    {4, 0xa2de, 0xff5c},
    {4, 0xa4bf, 0x5344},
    /* SJIS */
    {35, 0xfa4a, 0x2160},
    {35, 0xfa4b, 0x2161},
    {35, 0xfa4c, 0x2162},
    {35, 0xfa4d, 0x2163},
    {35, 0xfa4e, 0x2164},
    {35, 0xfa4f, 0x2165},
    {35, 0xfa50, 0x2166},
    {35, 0xfa51, 0x2167},
    {35, 0xfa52, 0x2168},
    {35, 0xfa53, 0x2169},
    {35, 0xfa58, 0x3231},
    {35, 0xfa59, 0x2116},
    {35, 0xfa5a, 0x2121},
    /* GB18030 */
    {39, 0xa8bc, 0xe7c7},
    {39, 0x8135f437, 0x1e3f},
    /* BIG5 */
    {36, 0xa145, 0x2022},
    {36, 0xa14e, 0xff64},
    {36, 0xa15a, 0xfffd},
    {36, 0xa1c2, 0x203e},
    {36, 0xa1c3, 0xfffd},
    {36, 0xa1c5, 0xfffd},
    {36, 0xa1e3, 0x223c},
    {36, 0xa1f2, 0x2641},
    {36, 0xa1f3, 0x2609},
    {36, 0xa1fe, 0xfffd},
    {36, 0xa240, 0xfffd},
    {36, 0xa241, 0xff0f},
    {36, 0xa242, 0xff3c},
    {36, 0xa244, 0xa5},
    {36, 0xa246, 0xa2},
    {36, 0xa247, 0xa3},
    {36, 0xa2a4, 0x2550},
    {36, 0xa2a5, 0x255e},
    {36, 0xa2a6, 0x256a},
    {36, 0xa2a7, 0x2561},
    {36, 0xa2cc, 0xfffd},
    {36, 0xa2ce, 0xfffd},
};

/* Searches by either `bytes` or `code`; the other is 0. */
static const struct variant *
find_variant(const struct ex_charset *c, uint32_t bytes, UChar32 code)
{
	size_t i =
	    c->form == EX_FORM_BYTE ? 0 : sizeof variants / sizeof *variants;

	while (i-- > 0)
		if (variants[i].charset == c->id &&
		    (variants[i].bytes == bytes || variants[i].code == code))
			return &variants[i];
	return NULL;
}

static UChar32
preferred_code(const struct ex_charset *c, struct str s, UChar32 code)
{
	const struct variant *v;
	uint32_t bytes = 0;

	for (size_t i = 0; i < s.len; i++)
		bytes = bytes << 8 | (uint8_t)s.p[i];
	v = find_variant(c, bytes, 0);
	return v ? v->code : code;
}

static bool
put_variant(struct conversion *cv, UChar32 code)
{
	const struct variant *v =
	    code == 0xfffd ? NULL : find_variant(cv->to, 0, code);

	for (int shift = 24; v && shift >= 0; shift -= 8)
		if (v->bytes >> shift)
			buf_u8(&cv->out, (uint8_t)(v->bytes >> shift));
	return v != NULL;
}

/* EUC_JP has IBM's extensions twice. ICU writes the codes in rows 89 to 92, and
 * PostgreSQL those in the supplementary plane, which ICU only reads. */
static bool
put_supplementary(struct conversion *cv, UChar32 code)
{
	for (unsigned i = 0; i < 94 * 94; i++) {
		const char bytes[] = {
		    '\x8f', (char)(0xa1 + i / 94), (char)(0xa1 + i % 94)};
		UErrorCode status = U_ZERO_ERROR;
		const char *p = bytes;

		guard_poll();
		ucnv_resetToUnicode(cv->icu);
		if (ucnv_getNextUChar(cv->icu, &p, p + sizeof bytes, &status) ==
		    code) {
			buf_put(&cv->out, bytes, sizeof bytes);
			return true;
		}
	}
	return false;
}

static bool
decode_char(struct conversion *cv, struct str s)
{
	const char *p = s.p, *end = s.p + s.len;
	UErrorCode status = U_ZERO_ERROR;
	uint8_t bytes[CHAR_BYTES_MAX];
	UChar32 code = ucnv_getNextUChar(cv->icu, &p, end, &status);
	size_t n = 0;

	if (U_FAILURE(status) || p != end || fills_gap(cv->from, code))
		return false;
	code = preferred_code(cv->from, s, code);
	U8_APPEND_UNSAFE(bytes, n, code);
	buf_put(&cv->out, bytes, n);
	return true;
}

static bool
encode_char(struct conversion *cv, struct str s)
{
	char bytes[CHAR_BYTES_MAX * 2];
	UErrorCode status = U_ZERO_ERROR;
	UChar units[2];
	UChar32 code;
	int32_t n = 0, at = 0;
	struct str made;

	U8_NEXT_UNSAFE(s.p, at, code);
	if (put_variant(cv, code))
		return true;
	U16_APPEND_UNSAFE(units, n, code);
	n = ucnv_fromUChars(cv->icu, bytes, sizeof bytes, units, n, &status);
	if (U_FAILURE(status) || !n || fills_gap(cv->to, code))
		return false;
	made = str_of(bytes, (size_t)n);
	if (char_length(cv->to->form, made) != made.len ||
	    !well_formed(cv->to->form, made) ||
	    preferred_code(cv->to, made, code) != code)
		return false;
	if (cv->to->form == EX_FORM_EUC_JP && between(bytes[0], 0xf9, 0xfc))
		return put_supplementary(cv, code);
	buf_str(&cv->out, made);
	return true;
}

static size_t
ascii_prefix(struct str s)
{
	size_t n = 0;

	while (n < s.len && between(s.p[n], 1, 0x7f))
		n++;
	return n;
}

static struct err *
invalid_bytes(struct arena *a, const struct ex_charset *c, struct str s)
{
	size_t n = char_length(c->form, s);

	return ERR(a, ERRCODE_CHARACTER_NOT_IN_REPERTOIRE,
	    "invalid byte sequence for encoding \"%s\": %s", c->name,
	    hex_bytes(a, str_of(s.p, n < s.len ? n : s.len)));
}

/* Characters are converted one by one, so that an error names its bytes. */
static struct err *
convert_chars(struct conversion *cv, struct str *in)
{
	for (;;) {
		size_t n = ascii_prefix(*in);
		struct str one;

		guard_poll();
		buf_put(&cv->out, in->p, n);
		*in = str_skip(*in, n);
		if (!in->len)
			return NULL;
		one = str_of(in->p, char_length(cv->from->form, *in));
		if (one.len > in->len && cv->partial)
			return NULL;
		if (one.len > in->len || !well_formed(cv->from->form, one)) {
			if (!cv->lossy)
				return invalid_bytes(cv->arena, cv->from, *in);
			one.len = 1;
			buf_u8(&cv->out, '?');
		} else if (!(cv->to == UTF8 ? decode_char : encode_char)(
			       cv, one)) {
			if (!cv->lossy)
				return ERR(cv->arena,
				    ERRCODE_UNTRANSLATABLE_CHARACTER,
				    "character with byte sequence %s in "
				    "encoding \"%s\" has no equivalent in "
				    "encoding \"%s\"",
				    hex_bytes(cv->arena, one), cv->from->name,
				    cv->to->name);
			buf_u8(&cv->out, '?');
		}
		*in = str_skip(*in, one.len);
	}
}

static void
close_converter(void *icu)
{
	ucnv_close(icu);
}

static struct err *
convert(struct conversion *cv, struct str *in, struct str *out)
{
	const struct ex_charset *c = cv->to == UTF8 ? cv->from : cv->to;
	UErrorCode status = U_ZERO_ERROR;
	struct guard_undo undo;
	struct err *e;

	*out = *in;
	if (ascii_prefix(*in) == in->len) {
		in->len = 0;
		return NULL;
	}
	*out = STR("");
	cv->icu = ucnv_open(c->converter, &status);
	if (U_FAILURE(status))
		return ERR(cv->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "could not open the ICU converter for encoding \"%s\": %s",
		    c->name, u_errorName(status));
	ucnv_setToUCallBack(
	    cv->icu, UCNV_TO_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
	ucnv_setFromUCallBack(
	    cv->icu, UCNV_FROM_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
	buf_init(&cv->out, cv->arena);
	guard_undo_push(&undo, close_converter, cv->icu);
	e = convert_chars(cv, in);
	guard_undo_pop(&undo);
	ucnv_close(cv->icu);
	*out = buf_view(&cv->out);
	return e;
}

static struct err *
check_utf8(struct arena *a, bool partial, struct str *in, struct str *out)
{
	size_t good = in->len;
	bool valid = str_utf8(*in, &good);

	*out = valid ? *in : str_of(in->p, good);
	*in = str_skip(*in, out->len);
	if (valid || (partial && char_length(EX_FORM_UTF8, *in) > in->len))
		return NULL;
	return invalid_bytes(a, UTF8, *in);
}

struct err *
ex_charset_decode(
    struct arena *a, const struct ex_charset *c, struct str in, struct str *out)
{
	struct conversion cv = {.arena = a, .from = c, .to = UTF8};

	return c->form == EX_FORM_UTF8 ? check_utf8(a, false, &in, out)
				       : convert(&cv, &in, out);
}

struct err *
ex_charset_decode_piece(struct arena *a, const struct ex_charset *c,
    struct str *in, struct str *out)
{
	struct conversion cv = {
	    .arena = a, .from = c, .to = UTF8, .partial = true};

	return c->form == EX_FORM_UTF8 ? check_utf8(a, true, in, out)
				       : convert(&cv, in, out);
}

struct err *
ex_charset_encode(
    struct arena *a, const struct ex_charset *c, struct str in, struct str *out)
{
	struct conversion cv = {.arena = a, .from = UTF8, .to = c};

	*out = in;
	return c->form == EX_FORM_UTF8 ? NULL : convert(&cv, &in, out);
}

struct str
ex_charset_encode_lossy(
    struct arena *a, const struct ex_charset *c, struct str in)
{
	struct conversion cv = {
	    .arena = a, .from = UTF8, .to = c, .lossy = true};
	struct str rest = in, out;

	return c->form == EX_FORM_UTF8 || convert(&cv, &rest, &out) ? in : out;
}
