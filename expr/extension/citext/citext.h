/* citext: text that compares as lower() of it does.
 *
 * Comparing values needs no catalog, so there are three types of that name. In
 * a database with the locale C it is EX_CITEXT, which folds only ASCII letters.
 * In the others it is EX_CITEXT_UTF8, which folds as C.UTF-8 does, or
 * EX_CITEXT_TURKIC, which differs from that only for the letter I.
 *
 * The row form is the text as written. The key form is the folded text. */
#ifndef EXPR_EXTENSION_CITEXT_CITEXT_H
#define EXPR_EXTENSION_CITEXT_CITEXT_H

#include "expr/extension/extension.h"

/* The ids of the members of those two are higher by these. */
#define EX_CITEXT_UTF8_IDS   200u
#define EX_CITEXT_TURKIC_IDS 400u

/* Returns the text of a citext in lower case. */
struct str ex_citext_fold(struct arena *a, struct val v);

/* Pattern matching and the string functions. */
extern const struct ex_funcs ex_funcs_citext_match, ex_funcs_citext_utf8_match,
    ex_funcs_citext_turkic_match;
/* Whether f is one of those for EX_CITEXT. */
bool ex_citext_is_match(const struct ex_func *f);

#endif
