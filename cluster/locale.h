/* The locale of a database, which its default collation follows. It never
 * changes, because keys depend on it. Zeroed, it is the locale C. */
#ifndef CLUSTER_LOCALE_H
#define CLUSTER_LOCALE_H

#include "base/buf.h"

enum cl_locale_provider { /* numbers are on disk */
	CL_PROVIDER_LIBC = 0,
	CL_PROVIDER_ICU = 1,
	CL_PROVIDER_BUILTIN = 2
};

struct cl_locale {
	uint32_t provider;
	struct str collate, ctype; /* LC_COLLATE and LC_CTYPE; empty: C */
	struct str name;           /* of the providers ICU and builtin */
	struct str version;        /* of the order; empty: it has none */
	/* What takes I as the capital of the dotless i. A database from before
	 * CL_FEATURE_TURKIC_CASE has 0, whatever its language. */
	uint32_t turkic;
	/* Locales such as en_US have the built-in order of the C library here,
	 * also in collations. A database from before CL_FEATURE_LIBC_ORDER
	 * takes their order from ICU. */
	bool libc_order;
};
#define CL_TURKIC_CITEXT 1u
#define CL_TURKIC_SEARCH 2u

/* Which characters have case, and which are letters. */
enum cl_ctype {
	CL_CTYPE_ASCII,
	CL_CTYPE_UTF8, /* as in C.UTF-8 (expr/text/utf8_ctype.h) */
	CL_CTYPE_ICU
};

/* A name of the C library without its encoding; empty for C, POSIX and
 * C.UTF-8. */
struct str cl_locale_language(struct str name);
/* An order is named by an ICU locale, which may be followed by a newline and
 * rules (expr/text/tailoring.h). A newline without rules selects the built-in
 * order instead (expr/text/libc_order.h). An empty name means byte order. */
struct str cl_locale_order(const struct cl_locale *l);
/* The order that a name of the C library has in a database with locale l. */
struct str cl_language_order(const struct cl_locale *l, struct str name);
bool cl_order_is_built_in(struct str order);
/* Whether an upgrade of ICU can change the order. */
bool cl_order_uses_icu(struct str order);
enum cl_ctype cl_locale_ctype(const struct cl_locale *l);
/* The ICU locale that maps case, for CL_CTYPE_ICU; otherwise empty. */
struct str cl_locale_case(const struct cl_locale *l);
/* Returns `turkic` for a new database. */
uint32_t cl_locale_turkic(const struct cl_locale *l);
/* Whether two locales treat text alike, however they are spelled. They may
 * still differ in `libc_order`. */
bool cl_locale_same(const struct cl_locale *x, const struct cl_locale *y);
/* Whether it treats text as the locale C does. */
bool cl_locale_is_c(const struct cl_locale *l);

struct cl_catalog;
/* Returns the locale C if there is no such database. */
const struct cl_locale *cl_database_locale(
    const struct cl_catalog *c, uint32_t database);

#endif
