/* Validates the locales of databases (cluster/locale.h). Names in the style of
 * the C library get their order from libc_order.h or from ICU, so no host needs
 * them installed. */
#ifndef EXPR_TEXT_LOCALE_H
#define EXPR_TEXT_LOCALE_H

#include "base/err.h"
#include "cluster/locale.h"

/* Checks a value of `option`, which is LC_COLLATE or LC_CTYPE: 42809 for an
 * unknown name, and 22023 for another encoding than UTF-8. */
struct err *ex_locale_check_name(
    struct arena *a, const char *option, struct str name);
/* Checks a locale of the provider builtin, and gives it its usual spelling. */
struct err *ex_locale_check_builtin(struct arena *a, struct str *name);
/* Spells an ICU locale as a language tag (BCP 47). False if it has none. */
bool ex_locale_tag(struct arena *a, struct str locale, struct str *out);
/* 22023 if ICU has no rules for the language of the locale. */
struct err *ex_locale_check_language(struct arena *a, struct str locale);
/* Returns the present version of the order; empty for byte order. 22023 if ICU
 * rejects the locale. */
struct err *ex_locale_actual_version(
    struct arena *a, const struct cl_locale *l, struct str *out);
/* Reads the locale of a new cluster: a name of the C library, or an ICU locale
 * with the suffix -x-icu. `level` is the cluster's feature level. */
struct err *ex_locale_read(
    struct arena *a, struct str text, uint32_t level, struct cl_locale *out);

#endif
