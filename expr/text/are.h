/* Regular expressions with PostgreSQL's syntax and matching rules: advanced
 * regular expressions (AREs), and the POSIX extended and basic forms.
 *
 * A match starts as early as possible and is the longest one, or the shortest
 * if the pattern prefers that. Matching simulates a nondeterministic automaton,
 * so it takes polynomial time unless the pattern has back references. */
#ifndef EXPR_TEXT_ARE_H
#define EXPR_TEXT_ARE_H

#include "expr/expr.h"

enum ex_are_flag {
	EX_ARE_ICASE = 1,
	EX_ARE_NEWLINE_STOP = 2,   /* . and [^x] do not match a newline */
	EX_ARE_NEWLINE_ANCHOR = 4, /* ^ and $ match at line boundaries */
	EX_ARE_EXPANDED = 8,       /* white space and comments are ignored */
	EX_ARE_LITERAL = 16,
	EX_ARE_BASIC = 32,
	EX_ARE_EXTENDED = 64,
	EX_ARE_UNICODE = 128, /* classes and case are ICU's */
	EX_ARE_UTF8 = 256,    /* they are those of C.UTF-8 */
	/* With EX_ARE_UNICODE: classes are those of pg_unicode_fast. */
	EX_ARE_PROPERTIES = 512
};
/* Applies one option letter to *flags; false if it is not an option. */
bool ex_are_option(char letter, unsigned *flags);

/* Byte offsets. `from` is SIZE_MAX for a group that took no part. */
struct ex_span {
	size_t from, to;
};

/* A compiled pattern together with the text that it searches. */
struct ex_are;

/* Compiles the pattern, or takes it from the thread's cache. Fails with 2201B
 * if it is invalid. After success the caller must call ex_are_close. This
 * function and those that search can yield (ex_work_check). */
struct err *ex_are_open(const struct ex_ctx *ctx, struct str pattern,
    unsigned flags, struct str text, struct ex_are **out);
void ex_are_close(struct ex_are *re);
/* The number of capturing groups. */
uint32_t ex_are_groups(const struct ex_are *re);
/* Finds the first match that starts at or after byte `from`. *out is NULL if
 * there is none. Otherwise it holds the match and then, if `groups` is set, the
 * capturing groups; it is valid until the next search. */
struct err *ex_are_find(
    struct ex_are *re, size_t from, bool groups, const struct ex_span **out);
/* Reports whether the pattern matches anywhere in the text. */
struct err *ex_are_test(const struct ex_ctx *ctx, struct str pattern,
    unsigned flags, struct str text, bool *out);
/* Frees the thread's cache. */
void ex_are_fini(void);

#endif
