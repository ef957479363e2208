#include "upgrade/catalog/compat.h"

#include <ctype.h>

#include "cluster/options.h"

static bool
is_in_word(char c)
{
	return isalnum((unsigned char)c) || c == '_' || (c & 0x80);
}

struct str
ex_next_word(struct str *text)
{
	struct str word;

	while (text->len && !is_in_word(text->p[0]))
		*text = str_skip(*text, 1);
	for (word = str_of(text->p, 0); text->len && is_in_word(text->p[0]);
	     word.len++)
		*text = str_skip(*text, 1);
	return word;
}

bool
ex_text_depends_on_level(struct str text)
{
	/* The numbers are the microseconds of the largest and the smallest
	 * interval, whose text has become that of the infinities. */
	static const char *const markers[] = {
	    "pg_input_is_valid", "pg_input_error_info", "775807", "775808"};
	struct str before = STR(""), word;

	for (; (word = ex_next_word(&text)).len; before = word) {
		struct str rest = text;

		if (str_ieq(word, STR("exception")) &&
		    (!str_ieq(before, STR("raise")) ||
			str_ieq(ex_next_word(&rest), STR("when"))))
			return true;
		for (size_t i = 0; i < sizeof markers / sizeof *markers; i++)
			if (str_ieq(word, str_c(markers[i])))
				return true;
	}
	return false;
}

uint32_t
ex_routine_level(const struct cl_routine *f)
{
	struct str list = f->settings, name, value;
	uint64_t level;

	while (cl_options_next(&list, &name, &value))
		if (str_ieq(name, STR(EX_COMPAT_SETTING)) &&
		    str_u64(value, &level))
			return (uint32_t)level;
	return 0;
}

bool
ex_routine_follows_level(const struct cl_routine *f)
{
	return !ex_routine_level(f) && ex_text_depends_on_level(f->body.text);
}

void
ex_routine_set_level(struct arena *a, struct cl_routine *f, uint32_t level)
{
	f->settings = cl_options_set(a, f->settings, STR(EX_COMPAT_SETTING),
	    str_c(arena_printf(a, "%u", level)));
}
