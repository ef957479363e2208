/* Statement text for views and statistics: without constants or passwords. */
#ifndef SQL_PARSE_NORMALIZE_H
#define SQL_PARSE_NORMALIZE_H

#include "base/buf.h"
#include "sql/parse/lex.h"

/* What stands for a password and for all text after it. */
#define SQL_REDACTED " <redacted>"

/* Returns a hash of the tokens of a query, in which constants are replaced by
 * parameters numbered from n_params + 1. Comments, white space and the case of
 * unquoted words do not affect it, and it is the same on every machine. If
 * `out` is not NULL, it receives the text with those parameters. Both cover
 * only the first SQL_NORMALIZE_TOKENS tokens. */
#define SQL_NORMALIZE_TOKENS 16384u
uint64_t sql_normalize(struct str text, uint32_t n_params, struct buf *out);
/* Returns a hash of the text as it is. */
uint64_t sql_hash_text(struct str text);

/* Returns the next run of letters and digits from *at on, also inside quotes
 * and comments, and moves *at to its end. */
struct str sql_next_word(struct str text, size_t *at);
/* Returns the part of the text that may be shown: all of it, or the part up to
 * and including the word PASSWORD if a password may follow, or the scheme of a
 * URL with credentials. The text need not be valid SQL, and the statement may
 * be inside a string or a function body. */
struct str sql_before_password(struct str text);
/* Whether the token t has a place after `last` among the options of a role. */
bool sql_fits_role_options(
    struct str text, struct sql_token last, struct sql_token t);
/* Returns the text before the first token that has no place in CREATE or ALTER
 * ROLE, since a password may follow a wrong keyword, or none. With `invalid`,
 * the text has a syntax error, so its verb may be misspelled too. */
struct str sql_before_stray_value(struct str text, bool invalid);
/* Appends the part that both allow, and SQL_REDACTED if text is left out. */
void sql_put_redacted(struct buf *out, struct str text);

#endif
