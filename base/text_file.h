/* The conventions of text files that people write. Every reader of such a file
 * uses these functions, so that all accept the same files. */
#ifndef BASE_TEXT_FILE_H
#define BASE_TEXT_FILE_H

#include "base/str.h"

/* Removes the byte order mark of UTF-8, if the text begins with one. */
struct str text_without_bom(struct str text);
/* Takes one line and its end off *rest, and returns the line without the end.
 * A line ends with LF, with CR LF, or with CR. */
struct str text_next_line(struct str *rest);
/* Removes white space from both ends. */
struct str text_trimmed(struct str text);
/* Returns why the contents of a file are no text, or NULL. The usual cause is
 * UTF-16. */
const char *text_problem(struct str text);
/* Returns why OpenSSL cannot find the lines of a file, or NULL. Call it after
 * OpenSSL has refused the file. It reads at most the first 64 kB. */
const char *text_pem_problem(const char *path);

#endif
