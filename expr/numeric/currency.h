/* The conventions that lc_monetary selects. They are built in, so that a result
 * does not depend on the locales that a gateway's host has installed. */
#ifndef EXPR_NUMERIC_CURRENCY_H
#define EXPR_NUMERIC_CURRENCY_H

#include "expr/type.h"

struct ex_currency {
	/* Amounts are written as -<symbol>1,234.56. NULL for a locale with
	 * another format, which is not supported. */
	const char *symbol;
	bool has_cents; /* the unit has two decimal places */
};

/* For literals in stored SQL, which must not depend on the reader's setting.
 * It accepts the symbol of every supported locale. */
extern const struct ex_currency ex_currency_any;

/* Returns NULL for the C locale. */
const struct ex_currency *ex_currency_of(const char *locale);
/* Skips the symbol of a supported currency, or of C, if *s starts with it. */
bool ex_currency_skip(const struct ex_currency *c, struct str *s);
/* As ex_out, for a literal in a printed definition. Under an unsupported locale
 * money has the format of C: another server could misread a bare number. */
void ex_out_literal(struct buf *b, const struct ex_env *env, struct val v);
/* 0A000 for an operation that the session's locale does not support. */
struct err *ex_currency_unsupported(struct arena *a, const char *operation);

#endif
