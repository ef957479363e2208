#include "expr/extension/fuzzystrmatch/phonetic.h"

#include "base/guard.h"

struct word {
	struct str text;
	int64_t at;
	bool slavic;
};

static char
byte_at(const struct word *w, int64_t i)
{
	char letter;

	if (i < 0)
		return 0;
	if (i >= (int64_t)w->text.len)
		return ' ';
	letter = ex_sound_letter(w->text.p[i]);
	return (char)(letter ? letter : w->text.p[i]);
}

static bool
is_among(const char *set, char c)
{
	return c && strchr(set, c);
}

static const char *
next_item(const char *p)
{
	return p + 1 + (*p == '[' ? strcspn(p, "]") : 0);
}

static bool
item_matches(const struct word *w, const char *p, int64_t i)
{
	switch (*p) {
	case '^':
		return i == -1;
	case '$':
		return i == (int64_t)w->text.len;
	case '?':
		return i >= 0;
	case 'a':
		return ex_sound_letter(byte_at(w, i)) != 0;
	case '[':
		return memchr(p + 1, byte_at(w, i), strcspn(p + 1, "]"));
	case '~':
		return w->slavic;
	case '=':
		return byte_at(w, w->at - 1) == byte_at(w, w->at);
	default:
		return byte_at(w, i) == *p;
	}
}

static bool
pattern_matches(const struct word *w, const char *pattern, const char *end)
{
	int64_t before = 0, i;
	const char *p;

	for (p = pattern; p < end && *p != '.'; p = next_item(p))
		before++;
	if (p < end)
		i = w->at - before;
	else
		i = *pattern == '^' ? -1 : (int64_t)w->text.len + 1 - before;
	for (p = pattern; p < end; p = next_item(p))
		if (*p != '.' && !item_matches(w, p, i++))
			return false;
	return true;
}

static bool
condition_holds(const struct word *w, const char *p)
{
	while (*p) {
		bool negated = *p == '!', found = false;
		const char *end;

		p += negated;
		do {
			end = p + strcspn(p, "|&");
			found = found || pattern_matches(w, p, end);
			p = end + (*end != 0);
		} while (*end == '|');
		if (found == negated)
			return false;
	}
	return true;
}

static void
apply_rule(struct word *w, const struct ex_sound_rule *r, bool alternate,
    struct buf *b)
{
	const char *slash = strchr(r->code, '/');
	const char *code = alternate && slash ? slash + 1 : r->code;

	if (*code == '*')
		buf_u8(b, (uint8_t)byte_at(w, w->at));
	else
		buf_put(b, code, strcspn(code, "/"));
	ASSERT(r->advance > 0);
	w->at += r->advance;
	w->at += is_among(r->absorbs, byte_at(w, w->at));
}

struct str
ex_sound_code(struct arena *a, const struct ex_sound_rule *rules,
    struct str text, bool alternate, size_t limit)
{
	struct word w = {.text = text};
	struct buf b;

	for (; w.at < (int64_t)text.len && !w.slavic; w.at++) {
		guard_poll();
		w.slavic = condition_holds(&w, ".[WK]|.CZ");
	}
	buf_init(&b, a);
	for (w.at = 0; w.at < (int64_t)text.len && b.len < limit;) {
		const struct ex_sound_rule *r = rules;
		char c = byte_at(&w, w.at);

		guard_poll();
		while (r->letters && !(is_among(r->letters, c) &&
					 condition_holds(&w, r->condition)))
			r++;
		if (r->letters)
			apply_rule(&w, r, alternate, &b);
		else
			w.at++;
	}
	return str_of(buf_cstr(&b), b.len < limit ? b.len : limit);
}
