#include "gateway/settings/audit_settings.h"

static const struct {
	const char *name;
	unsigned classes;
} words[] = {{"READ", GW_AUDIT_READ}, {"WRITE", GW_AUDIT_WRITE},
    {"FUNCTION", GW_AUDIT_FUNCTION}, {"ROLE", GW_AUDIT_ROLE},
    {"DDL", GW_AUDIT_DDL}, {"MISC", GW_AUDIT_MISC | GW_AUDIT_MISC_SET},
    {"MISC_SET", GW_AUDIT_MISC_SET}, {"ALL", 2 * GW_AUDIT_MISC_SET - 1},
    {"NONE", 0}};
#define N_WORDS (sizeof words / sizeof *words)

bool
gw_audit_classes(const char *text, unsigned *out)
{
	struct str rest = str_c(text), word;

	*out = 0;
	while ((word = str_next_item(&rest)).len) {
		const bool subtracts = word.p[0] == '-';
		size_t i = 0;

		word = str_skip(word, subtracts);
		while (i < N_WORDS && !str_ieq(word, str_c(words[i].name)))
			i++;
		if (i == N_WORDS)
			return false;
		*out = subtracts ? *out & ~words[i].classes
				 : *out | words[i].classes;
	}
	return true;
}

const char *
gw_audit_class_name(enum gw_audit_class c)
{
	size_t i = 0;

	while (!(words[i].classes & c))
		i++;
	return words[i].name;
}
