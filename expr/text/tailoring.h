/* ICU locales with rules of their own (ICU_RULES).
 *
 * A tailored locale is one string: the locale, a newline, and the rules. The
 * catalog, expressions and indexes hold it wherever they hold a locale, from
 * CL_FEATURE_LOCALES on. */
#ifndef EXPR_TEXT_TAILORING_H
#define EXPR_TEXT_TAILORING_H

#include <unicode/ucol.h>

#include "base/err.h"

#define EX_RULES_MAX 2000 /* bytes */

/* Joins a locale and rules, which may be empty. */
struct err *ex_tailored(
    struct arena *a, struct str locale, struct str rules, struct str *out);
struct str ex_tailored_locale(struct str tailored);
struct str ex_tailored_rules(struct str tailored); /* empty: none */

/* Compiles a tailored locale. ICU cannot be interrupted, so the costliest kinds
 * of rules fail with U_UNSUPPORTED_ERROR. Others can still take minutes; see
 * compiled_rules.h. */
UCollator *ex_tailor(struct str tailored, UErrorCode *status);
/* The error for that status. */
struct err *ex_rules_unsupported(struct arena *a);

#endif
