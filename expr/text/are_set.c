/* Character sets and classes of regular expressions. */
#include <stdlib.h>
#include <unicode/uchar.h>

#include "base/order.h"
#include "expr/text/are_int.h"
#include "expr/text/text_int.h"
#include "expr/text/utf8_ctype.h"

bool
ex_are_class_named(struct str name, enum are_class *out)
{
	static const char *const names[ARE_CLASSES] = {"alnum", "alpha",
	    "ascii", "blank", "cntrl", "digit", "graph", "lower", "print",
	    "punct", "space", "upper", "xdigit", "word"};

	for (int i = 0; i < ARE_CLASSES; i++) {
		*out = (enum are_class)i;
		if (str_eq(name, str_c(names[i])))
			return true;
	}
	return false;
}

/* The names of POSIX's portable character set; synonyms are joined by commas.
 */
static const char *const char_names[128] = {"NUL", "SOH", "STX", "ETX", "EOT",
    "ENQ", "ACK", "BEL,alert", "BS,backspace", "HT,tab", "LF,newline",
    "VT,vertical-tab", "FF,form-feed", "CR,carriage-return", "SO", "SI", "DLE",
    "DC1", "DC2", "DC3", "DC4", "NAK", "SYN", "ETB", "CAN", "EM", "SUB", "ESC",
    "IS4,FS", "IS3,GS", "IS2,RS", "IS1,US", "space", "exclamation-mark",
    "quotation-mark", "number-sign", "dollar-sign", "percent-sign", "ampersand",
    "apostrophe", "left-parenthesis", "right-parenthesis", "asterisk",
    "plus-sign", "comma", "hyphen,hyphen-minus", "period,full-stop",
    "slash,solidus", "zero", "one", "two", "three", "four", "five", "six",
    "seven", "eight", "nine", "colon", "semicolon", "less-than-sign",
    "equals-sign", "greater-than-sign", "question-mark",
    "commercial-at", ['['] = "left-square-bracket", "backslash,reverse-solidus",
    "right-square-bracket", "circumflex,circumflex-accent",
    "underscore,low-line",
    "grave-accent", ['{'] = "left-brace,left-curly-bracket", "vertical-line",
    "right-brace,right-curly-bracket", "tilde", "DEL"};

bool
ex_are_char_named(struct str name, uint32_t *out)
{
	*out = ex_char_first(name);
	if (!name.len || ex_char_len(name) == name.len)
		return name.len > 0;
	for (*out = 0; *out < 128; ++*out) {
		struct str list = str_c(char_names[*out]);

		while (list.len)
			if (str_eq(str_next_item(&list), name))
				return true;
	}
	return false;
}

/* For a character beyond ASCII. */
static bool
in_utf8_class(enum are_class which, uint32_t c)
{
	enum { LINE_SEPARATOR = 0x2028, PARAGRAPH_SEPARATOR };
	enum ex_utf8_class class = ex_utf8_class(c);

	switch (which) {
	case ARE_ALNUM:
	case ARE_ALPHA:
	case ARE_WORD:
		return class >= EX_UTF8_ALPHA;
	case ARE_GRAPH:
		return class > EX_UTF8_SPACE;
	case ARE_LOWER:
		return class == EX_UTF8_LOWER || ex_utf8_upper(c) != c;
	case ARE_PRINT:
		return class != EX_UTF8_NONE && c != LINE_SEPARATOR &&
		       c != PARAGRAPH_SEPARATOR;
	case ARE_PUNCT:
		return class == EX_UTF8_PUNCT || class == EX_UTF8_MARK;
	case ARE_SPACE:
		return class == EX_UTF8_SPACE;
	case ARE_UPPER:
		return class == EX_UTF8_UPPER || ex_utf8_lower(c) != c;
	default:
		return false;
	}
}

/* By the properties that Unicode's regular expressions recommend (UTS #18). */
static bool
has_property(enum are_class which, UChar32 c)
{
	switch (which) {
	case ARE_ALNUM:
	case ARE_WORD:
		return u_hasBinaryProperty(c, UCHAR_POSIX_ALNUM);
	case ARE_ALPHA:
		return u_isUAlphabetic(c);
	case ARE_DIGIT:
		return u_isdigit(c);
	case ARE_GRAPH:
		return u_hasBinaryProperty(c, UCHAR_POSIX_GRAPH);
	case ARE_LOWER:
		return u_isULowercase(c);
	case ARE_PRINT:
		return u_hasBinaryProperty(c, UCHAR_POSIX_PRINT);
	case ARE_PUNCT:
		return u_ispunct(c);
	case ARE_SPACE:
		return u_isUWhiteSpace(c);
	case ARE_UPPER:
		return u_isUUppercase(c);
	default:
		return false;
	}
}

bool
ex_are_in_class(enum are_class which, uint32_t c, unsigned flags)
{
	bool unicode = flags & EX_ARE_UNICODE;
	UChar32 u = (UChar32)c;

	if (which == ARE_CNTRL)
		return c < 0x20 || (c >= 0x7f && c <= 0x9f);
	if (c > 0x7f && flags & EX_ARE_UTF8)
		return in_utf8_class(which, c);
	if (c > (unicode ? 0x10ffffu : 0x7fu))
		return false;
	if ((c > 0x7f || which == ARE_SPACE) && flags & EX_ARE_PROPERTIES)
		return has_property(which, u);
	switch (which) {
	case ARE_ALNUM:
		return u_isalnum(u);
	case ARE_ALPHA:
		return u_isalpha(u);
	case ARE_BLANK:
		return c == ' ' || c == '\t';
	case ARE_DIGIT:
		return u_isdigit(u);
	case ARE_GRAPH:
		return u_isgraph(u);
	case ARE_LOWER:
		return u_islower(u);
	case ARE_PRINT:
		return u_isprint(u);
	case ARE_PUNCT:
		return unicode ? u_ispunct(u) : u_isgraph(u) && !u_isalnum(u);
	case ARE_SPACE:
		return unicode ? u_isspace(u) : c == ' ' || (c >= 9 && c <= 13);
	case ARE_UPPER:
		return u_isupper(u);
	case ARE_XDIGIT:
		return c < 0x80 && u_isxdigit(u);
	case ARE_WORD:
		return c == '_' || u_isalnum(u);
	default:
		return c < 0x80;
	}
}

uint32_t
ex_are_lower(uint32_t c, unsigned flags)
{
	if (flags & EX_ARE_UTF8)
		return ex_utf8_lower(c);
	return c < 0x80 || (flags & EX_ARE_UNICODE)
		   ? (uint32_t)u_tolower((UChar32)c)
		   : c;
}

static uint32_t
upper(uint32_t c, unsigned flags)
{
	if (flags & EX_ARE_UTF8)
		return ex_utf8_upper(c);
	return c < 0x80 || (flags & EX_ARE_UNICODE)
		   ? (uint32_t)u_toupper((UChar32)c)
		   : c;
}

void
ex_are_set_add(
    struct arena *a, struct are_set *s, uint32_t first, uint32_t last)
{
	s->intervals =
	    arena_more(a, s->intervals, s->n, &s->cap, sizeof *s->intervals);
	s->intervals[s->n++] = (struct are_interval){first, last};
}

static bool
is_listed(const struct are_set *s, uint32_t c, unsigned flags)
{
	uint32_t low = 0, high = s->n;

	while (low < high) {
		uint32_t mid = (low + high) / 2;

		if (c < s->intervals[mid].first)
			high = mid;
		else if (c > s->intervals[mid].last)
			low = mid + 1;
		else
			return true;
	}
	for (unsigned left = s->classes | s->complements; left;
	     left &= left - 1) {
		int i = __builtin_ctz(left);
		bool in = ex_are_in_class((enum are_class)i, c, flags);

		if ((in ? s->classes : s->complements) >> i & 1)
			return true;
	}
	return false;
}

bool
ex_are_set_has(const struct are_set *s, uint32_t c, unsigned flags)
{
	return is_listed(s, c, flags) != s->negated;
}

/* Adds the small and the capital form of each member. The subject cannot be
 * folded instead: the capital of a dotless i is I, whose small form is i. */
static void
add_cases(struct arena *a, struct are_set *s, unsigned flags)
{
	/* Only the first two planes of Unicode have letters with case. */
	const uint32_t last_cased =
	    flags & (EX_ARE_UNICODE | EX_ARE_UTF8) ? 0x1ffff : 'z';

	if (s->classes & (1u << ARE_LOWER | 1u << ARE_UPPER))
		s->classes |= 1u << ARE_ALPHA;
	for (uint32_t i = 0, n = s->n; i < n; i++) {
		const struct are_interval r = s->intervals[i];

		for (uint32_t c = r.first; c <= r.last && c <= last_cased;
		     c++) {
			const uint32_t forms[] = {
			    ex_are_lower(c, flags), upper(c, flags)};

			for (int k = 0; k < 2; k++)
				if (forms[k] < r.first || forms[k] > r.last)
					ex_are_set_add(
					    a, s, forms[k], forms[k]);
		}
		guard_poll();
	}
}

static void
merge_intervals(struct are_set *s)
{
	uint32_t n = 0;

	if (s->n > 1)
		qsort(s->intervals, s->n, sizeof *s->intervals, order_u32);
	for (uint32_t i = 0; i < s->n; i++) {
		struct are_interval next = s->intervals[i];

		if (!n || next.first > s->intervals[n - 1].last)
			s->intervals[n++] = next;
		else if (next.last > s->intervals[n - 1].last)
			s->intervals[n - 1].last = next.last;
	}
	s->n = n;
}

void
ex_are_set_finish(struct arena *a, struct are_set *s, unsigned flags)
{
	merge_intervals(s);
	if (flags & EX_ARE_ICASE) {
		add_cases(a, s, flags);
		merge_intervals(s);
	}
	for (uint32_t c = 0; c < 128; c++)
		if (ex_are_set_has(s, c, flags))
			s->ascii[c / 64] |= (uint64_t)1 << c % 64;
}
