#include "expr/text/tailoring.h"

#include <stdio.h>
#include <unicode/uchar.h>
#include <unicode/unorm2.h>
#include <unicode/ustring.h>

#include "expr/text/collation.h"

#define SEPARATOR '\n'
/* The rules of Chinese, Japanese and Korean are longer. */
#define BASE_UNITS_MAX 4096
/* ICU adds all canonically equivalent spellings of a string, whose number grows
 * exponentially with its decomposed length. */
#define STRING_MAX 6
#define RANGES_MAX 1000 /* characters in all ranges, such as a-z */

struct str
ex_tailored_locale(struct str tailored)
{
	const char *end =
	    tailored.len ? memchr(tailored.p, SEPARATOR, tailored.len) : NULL;

	return end ? str_of(tailored.p, (size_t)(end - tailored.p)) : tailored;
}

struct str
ex_tailored_rules(struct str tailored)
{
	size_t len = ex_tailored_locale(tailored).len;

	return len < tailored.len ? str_skip(tailored, len + 1) : STR_NONE;
}

struct err *
ex_rules_unsupported(struct arena *a)
{
	return err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			      "these collation rules are not supported"),
	    "Rules may have %d bytes, strings of %d characters and marks, and "
	    "%d characters in ranges. They cannot have imports or sets, nor "
	    "extend the rules of Chinese, Japanese or Korean.",
	    EX_RULES_MAX, STRING_MAX, RANGES_MAX);
}

struct err *
ex_tailored(
    struct arena *a, struct str locale, struct str rules, struct str *out)
{
	if (ex_tailored_locale(locale).len < locale.len)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "a locale name cannot contain a newline");
	if (rules.len > EX_RULES_MAX)
		return ex_rules_unsupported(a);
	*out = rules.len ? str_c(arena_printf(a, "%.*s%c%.*s", STR_FMT(locale),
			       SEPARATOR, STR_FMT(rules)))
			 : locale;
	return NULL;
}

/* A pass over rules that finds their strings and ranges. ICU checks the syntax.
 */
struct scan {
	const UChar *p;
	int32_t at, len;
	bool quoted;
	bool is_list; /* after <* and the like: each character is a string */
	int32_t string, ranges;
	UChar32 previous, range_from;
};

static int32_t
decomposed_length(UChar32 c)
{
	UErrorCode status = U_ZERO_ERROR;
	const UNormalizer2 *nfd = unorm2_getNFDInstance(&status);
	int32_t n = unorm2_getDecomposition(nfd, c, NULL, 0, &status);

	return n > 0 ? n : 1;
}

static void
scan_literal(struct scan *s, UChar32 c)
{
	if (s->range_from && c > s->range_from)
		s->ranges += c - s->range_from;
	s->range_from = 0;
	s->previous = c;
	s->string = (s->is_list ? 0 : s->string) + decomposed_length(c);
}

/* Skips a setting in brackets, unless it imports rules or has a set. */
static bool
scan_setting(struct scan *s)
{
	const UChar *from = s->p + s->at;
	int32_t n = 0;

	while (s->at + n < s->len && from[n] != ']')
		n++;
	s->at += n;
	return !u_memchr(from, '[', n) &&
	       !u_strFindFirst(from, n, u"import", -1);
}

static bool
scan_syntax(struct scan *s, UChar32 c)
{
	if (c == '#')
		while (s->at < s->len &&
		       !u_strchr(u"\n\f\r\x85\x2028\x2029", s->p[s->at]))
			s->at++;
	else if (c == '-')
		s->range_from = s->previous;
	else if (c == '*' || c == '&' || c == '<' || c == '=' || c == ';' ||
		 c == ',')
		s->is_list = c == '*';
	/* A prefix and its string are closed over together. */
	if (c != '|')
		s->string = 0;
	return c != '[' || scan_setting(s);
}

static bool
is_quick(const UChar *rules, int32_t len)
{
	struct scan s = {.p = rules, .len = len};

	while (s.at < len && s.string <= STRING_MAX && s.ranges <= RANGES_MAX) {
		UChar32 c;

		U16_NEXT(rules, s.at, len, c);
		if (c == '\'') {
			s.quoted = !s.quoted;
		} else if (!s.quoted && c == '\\' && s.at < len) {
			U16_NEXT(rules, s.at, len, c);
			scan_literal(&s, c);
		} else if (s.quoted || c >= 0x80 || u_isalnum(c)) {
			scan_literal(&s, c);
		} else if (!u_isWhitespace(c) && !scan_syntax(&s, c)) {
			return false;
		}
	}
	return s.string <= STRING_MAX && s.ranges <= RANGES_MAX;
}

/* As in PostgreSQL 17, the keywords of the locale no longer apply. */
UCollator *
ex_tailor(struct str tailored, UErrorCode *status)
{
	static _Thread_local UChar all[BASE_UNITS_MAX + EX_RULES_MAX + 1];
	struct str name = ex_tailored_locale(tailored);
	struct str rules = ex_tailored_rules(tailored);
	char text[EX_LOCALE_MAX + 1];
	int32_t n_base, n = 0;
	const UChar *own;
	UCollator *base;
	bool fits;

	if (name.len > EX_LOCALE_MAX)
		*status = U_ILLEGAL_ARGUMENT_ERROR;
	(void)snprintf(text, sizeof text, "%.*s", STR_FMT(name));
	base = ucol_open(text, status);
	if (U_FAILURE(*status))
		return NULL;
	own = ucol_getRules(base, &n_base);
	fits = n_base <= BASE_UNITS_MAX && rules.len <= EX_RULES_MAX;
	if (fits) {
		u_memcpy(all, own, n_base);
		u_strFromUTF8(all + n_base, EX_RULES_MAX + 1, &n, rules.p,
		    (int32_t)rules.len, status);
	}
	ucol_close(base);
	if (U_SUCCESS(*status) && !(fits && is_quick(all + n_base, n)))
		*status = U_UNSUPPORTED_ERROR;
	return U_FAILURE(*status)
		   ? NULL
		   : ucol_openRules(all, n_base + n, UCOL_DEFAULT,
			 UCOL_DEFAULT_STRENGTH, NULL, status);
}
