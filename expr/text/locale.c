#include "expr/text/locale.h"

#include <unicode/uloc.h>

#include "cluster/feature.h"
#include "expr/text/collation.h"

static bool
is_known(struct str base)
{
	uint32_t number;

	return str_eq(base, STR("C")) || str_eq(base, STR("POSIX")) ||
	       (base.len && !memchr(base.p, '-', base.len) &&
		   ex_collation_find(base, &number) &&
		   !ex_collation_orders_bytes(number) &&
		   !ex_collation_is_recent(number));
}

struct err *
ex_locale_check_name(struct arena *a, const char *option, struct str name)
{
	const char *dot = name.len ? memchr(name.p, '.', name.len) : NULL;
	struct str base = dot ? str_of(name.p, (size_t)(dot - name.p)) : name;
	struct str encoding = dot ? str_skip(name, base.len + 1) : STR("UTF8");

	if (!is_known(base))
		return err_hint(ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
				    "invalid %s locale name: \"%.*s\"", option,
				    STR_FMT(name)),
		    "If the locale name is specific to ICU, use ICU_LOCALE.");
	if (str_ieq(encoding, STR("UTF8")) || str_ieq(encoding, STR("UTF-8")))
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		"encoding \"UTF8\" does not match locale \"%.*s\"",
		STR_FMT(name)),
	    "Every database has the encoding \"UTF8\".");
}

struct err *
ex_locale_check_builtin(struct arena *a, struct str *name)
{
	if (str_eq(*name, STR("C.UTF8")))
		*name = STR("C.UTF-8");
	return str_eq(*name, STR("C")) || str_eq(*name, STR("C.UTF-8"))
		   ? NULL
		   : ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
			 "invalid locale name \"%.*s\" for builtin provider",
			 STR_FMT(*name));
}

struct err *
ex_locale_actual_version(
    struct arena *a, const struct cl_locale *l, struct str *out)
{
	struct str order = cl_locale_order(l);

	*out = STR_NONE;
	return order.len ? ex_locale_version(a, order, out) : NULL;
}

struct err *
ex_locale_read(
    struct arena *a, struct str text, uint32_t level, struct cl_locale *out)
{
	const struct str suffix = STR("-x-icu");
	uint32_t number;

	*out = (struct cl_locale){.collate = text, .ctype = text};
	if (text.len > suffix.len &&
	    str_eq(str_skip(text, text.len - suffix.len), suffix) &&
	    ex_collation_find(text, &number))
		*out = (struct cl_locale){CL_PROVIDER_ICU, STR("C.UTF-8"),
		    STR("C.UTF-8"),
		    .name = str_of(text.p, text.len - suffix.len)};
	else if (ex_locale_check_name(a, "LC_COLLATE", text))
		return err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				    "invalid locale \"%.*s\"", STR_FMT(text)),
		    "Use a name such as C.UTF-8, en_US.UTF-8 or de-x-icu.");
	if (str_eq(text, STR("C")))
		*out = (struct cl_locale){0};
	out->libc_order = level >= CL_FEATURE_LIBC_ORDER;
	return ex_locale_actual_version(a, out, &out->version);
}

bool
ex_locale_tag(struct arena *a, struct str locale, struct str *out)
{
	char tag[ULOC_FULLNAME_CAPACITY];
	UErrorCode status = U_ZERO_ERROR;
	int32_t len = uloc_toLanguageTag(
	    arena_cstr(a, locale), tag, sizeof tag, true, &status);

	if (U_FAILURE(status))
		return false;
	*out = arena_str(a, str_of(tag, (size_t)len));
	return true;
}

struct err *
ex_locale_check_language(struct arena *a, struct str locale)
{
	char language[ULOC_LANG_CAPACITY] = "";
	UErrorCode status = U_ZERO_ERROR;
	size_t len = (size_t)uloc_getLanguage(
	    arena_cstr(a, locale), language, sizeof language - 1, &status);

	if (U_SUCCESS(status) && (!len || strcmp(language, "und") == 0 ||
				     strcmp(language, "root") == 0))
		return NULL;
	for (int32_t i = 0; U_SUCCESS(status) && i < uloc_countAvailable();
	     i++) {
		const char *known = uloc_getAvailable(i);

		if (strcspn(known, "_") == len && !memcmp(known, language, len))
			return NULL;
	}
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "ICU locale \"%.*s\" has unknown language \"%s\"", STR_FMT(locale),
	    language);
}
