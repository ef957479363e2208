/* citext: text that compares as lower() of it does under the database's locale,
 * which is C. Only ASCII letters are folded, so keys depend on no library.
 *
 * The row form is the text as written. The key form is the folded text. */
#ifndef EXPR_EXTENSION_CITEXT_CITEXT_H
#define EXPR_EXTENSION_CITEXT_CITEXT_H

#include "expr/extension/extension.h"

/* Returns the text in lower case. It copies only if that differs. */
struct str ex_citext_fold(struct arena *a, struct str s);

/* Pattern matching and the string functions. */
extern const struct ex_funcs ex_funcs_citext_match;
/* Whether f is one of those. */
bool ex_citext_is_match(const struct ex_func *f);

#endif
