/* Collations. The default one follows the locale of the database, which the
 * functions here do not know: they describe it as C (see sql/bind/locale.h).
 * Languages come from ICU, or from libc_order.h. The built-in ones are
 * deterministic: texts are equal only if their bytes are. For the others see
 * equality.h.
 *
 * A built-in collation's number spells its name, so it needs no catalog and
 * means the same in every version. Catalogs store it (golden values in
 * t/text_test.c):
 *
 *   bits 29-30  style of the name    bits 25-28  script
 *   bits 15-24  region               bits 0-14   language
 *
 * The number of a user-defined one has style 0, its class in bits 27-28, and
 * its catalog id below them. */
#ifndef EXPR_TEXT_COLLATION_H
#define EXPR_TEXT_COLLATION_H

#include "cluster/level.h"
#include "expr/text/order_key.h"

#define EX_COLLATION_DEFAULT 0u

enum ex_collation_class {   /* numbers are stored */
	EX_COLLATE_ASCII,   /* byte order, and only ASCII letters have case */
	EX_COLLATE_UNICODE, /* byte order */
	EX_COLLATE_LANGUAGE,
	EX_COLLATE_NONDETERMINISTIC
};
#define EX_USER_COLLATION(class, id) ((uint32_t)(class) << 27 | (id))
#define EX_LOCALE_MAX                150

/* The built-in collations of PostgreSQL 17, from CL_FEATURE_LOCALES on. */
#define EX_COLLATION_PG_C_UTF8 5u
#define EX_COLLATION_UNICODE   6u
/* That of PostgreSQL 18, from CL_FEATURE_POSTGRES_18 on, and its locale. */
#define EX_COLLATION_PG_UNICODE_FAST 7u
#define EX_LOCALE_UNICODE_FAST       STR("PG_UNICODE_FAST")

enum ex_collation_class ex_collation_class(uint32_t collation);

static inline bool
ex_collation_is_recent(uint32_t collation)
{
	return collation >= EX_COLLATION_PG_C_UTF8 &&
	       collation <= EX_COLLATION_PG_UNICODE_FAST;
}

/* The first version of PostgreSQL that lists a built-in collation. */
static inline uint32_t
ex_collation_version(uint32_t collation)
{
	if (collation == EX_COLLATION_PG_UNICODE_FAST)
		return 18;
	return ex_collation_is_recent(collation) ? 17 : 15;
}

static inline bool
ex_collation_is_deterministic(uint32_t collation)
{
	return collation >> 27 != EX_COLLATE_NONDETERMINISTIC;
}

/* Looks up a name such as "C", "de-AT-x-icu" or "en_US.utf8". */
bool ex_collation_find(struct str name, uint32_t *out);
/* NULL if the number is not that of a collation. */
const char *ex_collation_name(struct arena *a, uint32_t collation);
bool ex_collation_orders_bytes(uint32_t collation);
/* Whether case and character classes follow Unicode. */
bool ex_collation_knows_unicode(uint32_t collation);
/* A string type, or an array of one. */
bool ex_type_is_collatable(uint32_t type);
/* 42804 for any other type. */
struct err *ex_check_collatable(struct arena *a, uint32_t type);

/* Wherever a function takes an ICU locale, that may have rules (tailoring.h).
 * For ordering, it may also name the built-in order (cluster/locale.h). */

/* Returns the version of the rules for an ICU locale; 22023 for a bad locale.
 */
struct err *ex_locale_version(
    struct arena *a, struct str locale, struct str *out);
/* The sort key of a string. `collation` is a built-in number or a locale. */
struct err *ex_sort_key(const struct ex_ctx *ctx, struct val collation,
    struct val v, struct buf *key);
/* ICU's, for UTF-16. Returns the size that the key needs with a final zero,
 * or 0 for a bad locale. It yields only with an `offload` arena, as
 * guard_offload does. */
size_t ex_sort_key_into(struct arena *offload, struct str locale,
    const uint16_t *text, int32_t len, uint8_t *key, size_t size);
/* Polls until such calls need not compile the collation's rules. */
void ex_await_collator(struct val collation);
/* Unicode's stream-safe format has no more combining marks in a row. */
#define EX_USUAL_MARKS 30
/* Whether the bytes have more than n combining marks in a row, in UTF-8. The
 * time of a sort key grows with the square of such a run. Polls. */
bool ex_has_more_marks(struct str s, int32_t n);
/* Compares two short texts, without their bytes as the last resort. Returns 0
 * for a bad locale too, for rules that are not compiled yet, and in the
 * built-in order for all texts with the same letters. */
int ex_collated_compare(struct str locale, struct str x, struct str y);
/* Returns as much of a prefix as has the same weights whatever follows it. */
struct str ex_stable_prefix(struct str locale, struct str prefix);
/* The major version of the library. Sort keys can change with it. */
int ex_icu_version(void);

/* (text, collation) */
#define EX_FN_COLLATED_LOWER   1420212u
#define EX_FN_COLLATED_UPPER   1420213u
#define EX_FN_COLLATED_INITCAP 1420214u
/* As lower(), but any string type keeps its type and its trailing blanks. */
#define EX_FN_COLLATED_FOLD 1420215u
/* casefold() by Unicode's simple or full mapping. Both take only the text. */
#define EX_FN_SIMPLE_CASEFOLD (CL_FUNCTIONS_18_FROM + 12)
#define EX_FN_FULL_CASEFOLD   (CL_FUNCTIONS_18_FROM + 13)
/* initcap() under pg_unicode_fast */
#define EX_FN_FULL_INITCAP (CL_FUNCTIONS_18_FROM + 25)
/* The variant of one of these that takes an ICU locale instead of a number. */
#define EX_FN_WITH_LOCALE(id) ((id) + 2080000u - EX_FN_COLLATION_KEY)
#define EX_FN_COLLATION_FOR   3162u /* the binder computes it */
/* Whether e calls either variant of EX_FN_COLLATED_FOLD. */
bool ex_is_collated_fold(const struct expr *e);

/* The variant of a function on regular expressions for the collations that
 * use ICU's classes; NULL for any other function. */
const struct ex_func *ex_unicode_variant(const struct ex_func *f);

/* Closes the thread's collators. */
void ex_collations_fini(void);

#endif
