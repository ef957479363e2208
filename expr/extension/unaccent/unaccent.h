/* Removes accents. Indexes store the results, so the rules are a fixed table
 * and do not follow the installed version of ICU. */
#ifndef EXPR_EXTENSION_UNACCENT_UNACCENT_H
#define EXPR_EXTENSION_UNACCENT_UNACCENT_H

#include "base/buf.h"

/* Appends the text without accents. If no rule applies, appends nothing and
 * returns false. */
bool ex_unaccent(struct buf *out, struct str text);

#endif
