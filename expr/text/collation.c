/* Names of collations, and the functions that apply one through ICU. */
#include "expr/text/collation.h"

#include <stdio.h>
#include <unicode/uchar.h>
#include <unicode/ucol.h>
#include <unicode/uloc.h>
#include <unicode/unorm2.h>
#include <unicode/uset.h>
#include <unicode/ustring.h>

#include "base/guard_offload.h"
#include "base/sandbox.h"
#include "cluster/catalog.h"
#include "expr/extension/citext/citext.h"
#include "expr/text/compiled_rules.h"
#include "expr/text/libc_order.h"
#include "expr/text/regexp_int.h"
#include "expr/text/text_int.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define LOCALE_SIZE  (EX_LOCALE_MAX + 1)
#define CACHE_MAX    16
#define LONG_TEXT    2048  /* UTF-16 units whose sort key may take long */
#define CASE_PIECE   16384 /* units whose case is mapped at a time */
#define CASE_SEAM    2048
#define FIRST_MARK   0x300
#define SCAN_MARKS   512 /* in a row, which take ICU some milliseconds */
/* A tailored locale whose rules are empty. */
#define EMPTY_TAILORING STR("und\n")

/* The positions in these four lists are stored: only append. */
static const char *const fixed_names[] = {"default", "C", "POSIX", "ucs_basic",
    "C.utf8", "pg_c_utf8", "unicode", "pg_unicode_fast"};
enum { C_UTF8 = 4 };
enum style { FIXED, ICU, LIBC_UTF8, LIBC };
static const char *const suffixes[] = {"", "-x-icu", ".utf8", ""};
static const char *const scripts[] = {"", "Latn", "Cyrl", "Hans", "Hant",
    "Arab", "Deva", "Guru", "Adlm", "Tfng", "Vaii", "Beng", "Olck"};
static const char *const numeric_regions[] = {"001", "150", "419"};
#define NUMERIC_REGION (27u << 5) /* no letter has these bits */

static enum style
style_of(uint32_t collation)
{
	return (enum style)(collation >> 29 & 3);
}

/* Five bits for each letter. */
static uint32_t
pack(struct str letters)
{
	uint32_t bits = 0;

	for (size_t i = 0; i < letters.len; i++)
		bits = bits << 5 | (letters.p[i] & 31);
	return bits;
}

static char *
unpack(char *out, uint32_t bits, char before_a)
{
	for (int shift = 10; shift >= 0; shift -= 5)
		if (bits >> shift & 31)
			*out++ = (char)(before_a + (char)(bits >> shift & 31));
	return out;
}

/* Writes "zh_Hant_TW" with the given separator; false for a bad number. */
static bool
locale_of(uint32_t collation, char separator, char out[LOCALE_SIZE])
{
	uint32_t script = collation >> 25 & 15, region = collation >> 15 & 1023;

	if (collation >> 31 || script >= COUNT(scripts) ||
	    region >= NUMERIC_REGION + COUNT(numeric_regions))
		return false;
	memset(out, 0, LOCALE_SIZE);
	out = unpack(out, collation & 0x7fff, 'a' - 1);
	if (script)
		out += snprintf(out, 6, "%c%.4s", separator, scripts[script]);
	if (region)
		*out++ = separator;
	if (region >= NUMERIC_REGION)
		memcpy(out, numeric_regions[region - NUMERIC_REGION], 3);
	else
		unpack(out, region, 'A' - 1);
	return true;
}

const char *
ex_collation_name(struct arena *a, uint32_t collation)
{
	enum style style = style_of(collation);
	char locale[LOCALE_SIZE];

	if (style == FIXED)
		return collation < COUNT(fixed_names) ? fixed_names[collation]
						      : NULL;
	if (!locale_of(collation, style == ICU ? '-' : '_', locale))
		return NULL;
	return arena_printf(a, "%s%s", locale, suffixes[style]);
}

static bool
position_in(const char *const *list, size_t n, struct str s, uint32_t *out)
{
	for (*out = 0; *out < n; ++*out)
		if (str_eq(s, str_c(list[*out])))
			return true;
	return false;
}

/* The bits for "de-AT". Any other text gives bits that spell another name. */
static uint32_t
pack_locale(struct str s, char separator)
{
	uint32_t bits = 0, i;

	for (bool first = true; s.len; first = false) {
		const char *end = memchr(s.p, separator, s.len);
		struct str part =
		    str_of(s.p, end ? (size_t)(end - s.p) : s.len);

		if (first)
			bits = pack(part) & 0x7fff;
		else if (position_in(scripts, COUNT(scripts), part, &i))
			bits |= i << 25;
		else if (position_in(
			     numeric_regions, COUNT(numeric_regions), part, &i))
			bits |= (NUMERIC_REGION + i) << 15;
		else
			bits |= (pack(part) & 1023) << 15;
		s = str_skip(s, part.len + 1);
	}
	return bits;
}

static bool
is_available(uint32_t collation)
{
	char locale[LOCALE_SIZE];

	locale_of(collation, '_', locale);
	if (style_of(collation) != ICU && !strchr(locale, '_'))
		return false;
	for (int32_t i = uloc_countAvailable(); i-- > 0;)
		if (strcmp(uloc_getAvailable(i), locale) == 0)
			return true;
	return strcmp(locale, "und") == 0;
}

static bool
drop_suffix(struct str *s, struct str suffix)
{
	if (s->len < suffix.len ||
	    !str_eq(str_skip(*s, s->len - suffix.len), suffix))
		return false;
	s->len -= suffix.len;
	return true;
}

bool
ex_collation_find(struct str name, uint32_t *out)
{
	char locale[LOCALE_SIZE], separator = '_';
	enum style style = LIBC;

	if (position_in(fixed_names, COUNT(fixed_names), name, out))
		return true;
	if (drop_suffix(&name, STR("-x-icu"))) {
		style = ICU;
		separator = '-';
	} else if (drop_suffix(&name, STR(".utf8")) ||
		   drop_suffix(&name, STR(".UTF-8"))) {
		style = LIBC_UTF8;
	}
	*out = C_UTF8;
	if (style == LIBC_UTF8 && str_eq(name, STR("C")))
		return true;
	*out = (uint32_t)style << 29 | pack_locale(name, separator);
	return locale_of(*out, separator, locale) &&
	       str_eq(name, str_c(locale)) && is_available(*out);
}

enum ex_collation_class
ex_collation_class(uint32_t collation)
{
	if (style_of(collation) != FIXED || collation == EX_COLLATION_UNICODE)
		return EX_COLLATE_LANGUAGE;
	return collation == C_UTF8 || ex_collation_is_recent(collation)
		   ? EX_COLLATE_UNICODE
		   : (enum ex_collation_class)(collation >> 27 & 3);
}

bool
ex_collation_orders_bytes(uint32_t collation)
{
	return ex_collation_class(collation) < EX_COLLATE_LANGUAGE;
}

bool
ex_collation_knows_unicode(uint32_t collation)
{
	return ex_collation_class(collation) != EX_COLLATE_ASCII;
}

bool
ex_type_is_collatable(uint32_t type)
{
	if (ex_type_elem(type))
		type = ex_type_elem(type);
	return type == EX_TEXT || type == EX_VARCHAR || type == EX_BPCHAR ||
	       type == EX_NAME || ex_is_citext(type);
}

const struct ex_func *
ex_unicode_variant(const struct ex_func *f)
{
	const struct ex_funcs *areas[] = {&ex_funcs_regexp, &ex_funcs_split};

	for (size_t k = 0; k < COUNT(areas); k++)
		for (size_t i = 0; i + 1 < areas[k]->n; i++)
			if (&areas[k]->p[i] == f &&
			    f[1].id - EX_UNICODE_ID < EX_UNICODE_IDS)
				return f + 1;
	return NULL;
}

/* ---- ICU ---- */

struct collator {
	UCollator *icu;     /* NULL: the entry is free */
	uint32_t collation; /* 0: it was opened by its locale */
	size_t len;
	char locale[LOCALE_SIZE + EX_RULES_MAX]; /* with its rules */
	/* The characters that a contraction can continue; made on demand. */
	USet *continued;
};
static _Thread_local struct collator cache[CACHE_MAX];
static _Thread_local unsigned next_victim;

static void
evict(struct collator *c)
{
	if (c->icu)
		ucol_close(c->icu);
	if (c->continued)
		uset_close(c->continued);
	c->icu = NULL;
	c->continued = NULL;
}

void
ex_collations_fini(void)
{
	for (size_t i = 0; i < CACHE_MAX; i++)
		evict(&cache[i]);
}

static struct err *
icu_error(const struct ex_ctx *ctx, UErrorCode status)
{
	return U_SUCCESS(status)
		   ? NULL
		   : ERR(ctx->arena, ERRCODE_INTERNAL_ERROR,
			 "collation failed: %s", u_errorName(status));
}

static struct err *
locale_arg(const struct ex_ctx *ctx, struct val v, char out[LOCALE_SIZE])
{
	uint32_t collation = (uint32_t)v.u.i;

	if (v.type == EX_TEXT) {
		v.u.s = ex_tailored_locale(v.u.s);
		if (v.u.s.len > EX_LOCALE_MAX)
			return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "locale name is too long");
		(void)snprintf(out, LOCALE_SIZE, "%.*s", STR_FMT(v.u.s));
		return NULL;
	}
	if (!cl_collation_id(collation) &&
	    locale_of(collation == C_UTF8 || ex_collation_is_recent(collation)
			  ? 0
			  : collation,
		'_', out))
		return NULL;
	return ERR(ctx->arena, ERRCODE_UNDEFINED_OBJECT,
	    "collation %u does not exist", collation);
}

/* A collator is valid until the caller yields. */
static struct collator *
cached_collator(struct val v)
{
	for (struct collator *c = cache; c < cache + CACHE_MAX; c++)
		if (c->icu && (v.type == EX_TEXT
				      ? str_eq(v.u.s, str_of(c->locale, c->len))
				      : v.u.i && c->collation == v.u.i))
			return c;
	return NULL;
}

static struct collator *
open_collator(uint32_t collation, struct str locale, UErrorCode *status)
{
	struct str name = ex_tailored_locale(locale);
	char text[LOCALE_SIZE];
	struct collator *c;
	UCollator *icu;

	if (name.len > EX_LOCALE_MAX || locale.len > sizeof c->locale) {
		*status = U_ILLEGAL_ARGUMENT_ERROR;
		return NULL;
	}
	(void)snprintf(text, sizeof text, "%.*s", STR_FMT(name));
	icu = name.len < locale.len ? ex_rules_open(locale, status)
				    : ucol_open(text, status);
	if (U_FAILURE(*status))
		return NULL;
	c = &cache[next_victim++ % CACHE_MAX];
	evict(c);
	c->icu = icu;
	c->collation = collation;
	c->len = locale.len;
	if (locale.len)
		memcpy(c->locale, locale.p, locale.len);
	return c;
}

static struct err *
collator_of(const struct ex_ctx *ctx, struct val v, struct collator **out)
{
	struct collator *c = cached_collator(v);
	UErrorCode status = U_ZERO_ERROR;
	char locale[LOCALE_SIZE];

	if (!c) {
		TRY(locale_arg(ctx, v, locale));
		c = v.type == EX_TEXT ? open_collator(0, v.u.s, &status)
				      : open_collator((uint32_t)v.u.i,
					    str_c(locale), &status);
	}
	*out = c;
	if (c)
		return NULL;
	if (v.type == EX_TEXT && ex_tailored_rules(v.u.s).len)
		return ex_rules_error(ctx->arena, v.u.s, status);
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "could not open collator for locale \"%s\": %s", locale,
	    u_errorName(status));
}

/* Returns NULL for a bad locale. */
static struct collator *
collator_for(struct str locale)
{
	struct collator *c = cached_collator(val_str(EX_TEXT, locale));

	return c ? c : open_collator(0, locale, &(UErrorCode){U_ZERO_ERROR});
}

static bool
lacks_rules(struct str locale)
{
	return ex_tailored_rules(locale).len &&
	       !cached_collator(val_str(EX_TEXT, locale)) &&
	       ex_rules_are_pending(locale);
}

/* Outside guards the caller cannot fail, so the wait outlasts a cancel. */
void
ex_await_collator(struct val collation)
{
	struct arena *errors;
	struct err *e;

	if (collation.type != EX_TEXT || !lacks_rules(collation.u.s))
		return;
	errors = guard_arena("await rules");
	while ((e = ex_rules_await(errors, collation.u.s))) {
		guard_fail(e);
		arena_reset(errors);
	}
	arena_free(errors);
}

struct key_call {
	const UCollator *icu;
	const UChar *text;
	uint8_t *key;
	int32_t len, size;
};

static void
call_icu(void *arg)
{
	struct key_call *k = arg;

	k->size = ucol_getSortKey(k->icu, k->text, k->len, k->key, k->size);
}

static void
close_collator(void *collator)
{
	ucol_close(collator);
}

/* The cache may close its collators during a yield, but not this one. */
static UCollator *
own_collator(struct arena *a, const UCollator *shared, UErrorCode *status)
{
	UCollator *icu = ucol_clone(shared, status);

	if (icu)
		arena_cleanup(a, close_collator, icu);
	return icu;
}

/* With `offload` this can yield, so the collator must be the caller's own. It
 * then abandons the guard of an interrupted statement, since a loop over such
 * keys may have no check of its own. */
static size_t
sort_key(struct arena *offload, struct key_call k)
{
	struct err *e;

	if (!offload) {
		call_icu(&k);
		return (size_t)k.size;
	}
	guard_offload(offload, call_icu, &k);
	if ((e = guard_check_ambient(offload)))
		guard_fail(e);
	return (size_t)k.size;
}

size_t
ex_sort_key_into(struct arena *offload, struct str locale, const uint16_t *text,
    int32_t len, uint8_t *key, size_t size)
{
	struct collator *c = collator_for(locale);
	const UCollator *own = c && offload ? own_collator(offload, c->icu,
						  &(UErrorCode){U_ZERO_ERROR})
					    : NULL;

	return c ? sort_key(own ? offload : NULL,
		       (struct key_call){
			   own ? own : c->icu, text, key, len, (int32_t)size})
		 : 0;
}

int
ex_collated_compare(struct str locale, struct str x, struct str y)
{
	struct collator *c;

	if (cl_order_is_built_in(locale))
		return ex_libc_compare_letters(x, y);
	c = lacks_rules(locale) ? NULL : collator_for(locale);
	return c ? (int)ucol_strcollUTF8(c->icu, x.p, (int32_t)x.len, y.p,
		       (int32_t)y.len, &(UErrorCode){U_ZERO_ERROR})
		 : 0;
}

/* Returns NULL if ICU fails. */
static USet *
find_continued(const UCollator *icu)
{
	USet *contractions = uset_openEmpty(), *out = uset_openEmpty();
	UErrorCode status = U_ZERO_ERROR;

	ucol_getContractionsAndExpansions(
	    icu, contractions, NULL, true, &status);
	for (int32_t i = 0;
	     U_SUCCESS(status) && i < uset_getItemCount(contractions); i++) {
		UChar units[64];
		UChar32 c;
		int32_t n = uset_getItem(
		    contractions, i, &c, &c, units, COUNT(units), &status);

		for (int32_t at = 0; U_SUCCESS(status) && at < n;) {
			U16_NEXT(units, at, n, c);
			if (at < n)
				uset_add(out, c);
		}
	}
	uset_close(contractions);
	if (U_SUCCESS(status))
		return out;
	uset_close(out);
	return NULL;
}

/* A character is a safe end if no mark can be reordered with it, no contraction
 * continues it, and it is not part of a number that is weighed as a whole. */
static struct str
icu_stable_prefix(struct str locale, struct str prefix)
{
	UErrorCode status = U_ZERO_ERROR;
	const UNormalizer2 *nfd = unorm2_getNFDInstance(&status);
	const uint8_t *p = (const uint8_t *)prefix.p;
	struct collator *c = collator_for(locale);
	int32_t at = prefix.len < LONG_TEXT ? (int32_t)prefix.len : LONG_TEXT;
	bool numbers;

	if (c && !c->continued)
		c->continued = find_continued(c->icu);
	if (!c || !c->continued || U_FAILURE(status))
		return STR("");
	numbers = ucol_getAttribute(c->icu, UCOL_NUMERIC_COLLATION, &status) ==
		  UCOL_ON;
	while (at) {
		size_t end = (size_t)at;
		UChar32 last;

		U8_PREV(p, 0, at, last);
		if (last >= 0 && unorm2_isInert(nfd, last) &&
		    !uset_contains(c->continued, last) &&
		    !(numbers && u_isdigit(last)))
			return str_of(p, end);
	}
	return STR("");
}

struct str
ex_stable_prefix(struct str locale, struct str prefix)
{
	return cl_order_is_built_in(locale) ? ex_libc_stable_prefix(prefix)
					    : icu_stable_prefix(locale, prefix);
}

int
ex_icu_version(void)
{
	static _Thread_local UVersionInfo version;

	if (!version[0])
		u_getVersion(version);
	return version[0];
}

/* ICU gives all collators from rules the same version, so this function need
 * not compile them. */
struct err *
ex_locale_version(struct arena *a, struct str locale, struct str *out)
{
	const struct ex_ctx ctx = {.arena = a};
	char text[U_MAX_VERSION_STRING_LENGTH];
	UVersionInfo version;
	struct collator *c;

	if (cl_order_is_built_in(locale)) {
		*out = STR(EX_LIBC_ORDER_VERSION);
		return NULL;
	}
	TRY(collator_of(
	    &ctx, val_str(EX_TEXT, ex_tailored_locale(locale)), &c));
	if (ex_tailored_rules(locale).len)
		TRY(collator_of(&ctx, val_str(EX_TEXT, EMPTY_TAILORING), &c));
	ucol_getVersion(c->icu, version);
	u_versionToString(version, text);
	*out = arena_str(a, str_c(text));
	return NULL;
}

/* A text that seems to end when the statement is interrupted. */
struct polled_text {
	UCharIterator iterator;
	UCharIteratorNext *next;
};

static UChar32
next_unit(UCharIterator *it)
{
	if (guard_interrupted())
		it->limit = it->index;
	return ((struct polled_text *)it)->next(it);
}

static bool
is_mark(UChar32 c)
{
	return c >= FIRST_MARK &&
	       u_getIntPropertyValue(c, UCHAR_LEAD_CANONICAL_COMBINING_CLASS);
}

/* Counts the marks around a position, but no more than `most`. */
static int32_t
marks_around(struct str s, int32_t at, int32_t most)
{
	const uint8_t *p = (const uint8_t *)s.p;
	int32_t n = 0;
	UChar32 c;

	U8_SET_CP_START(p, 0, at);
	for (int32_t i = at; n < most && i < (int32_t)s.len; n++) {
		U8_NEXT(p, i, (int32_t)s.len, c);
		if (!is_mark(c))
			break;
	}
	for (int32_t i = at; n && n < most && i > 0; n++) {
		U8_PREV(p, 0, i, c);
		if (!is_mark(c))
			break;
	}
	return n;
}

/* A mark has at least two bytes, so no such run fits between two probes. */
bool
ex_has_more_marks(struct str s, int32_t n)
{
	for (size_t at = 2 * (size_t)n; at < s.len; at += 2 * (size_t)n) {
		if ((uint8_t)s.p[at] < 0x80)
			continue;
		if (marks_around(s, (int32_t)at, n + 1) > n)
			return true;
		guard_poll();
	}
	return false;
}

/* This yields, so it needs a collator of its own. ICU would begin again for
 * each part of the key, so the key is asked for whole. */
static struct err *
long_key(const struct ex_ctx *ctx, const UCollator *collator,
    struct ex_utf16 text, struct buf *key)
{
	UErrorCode status = U_ZERO_ERROR;
	size_t room = (size_t)text.len;

	do {
		uint32_t state[2] = {0};
		struct polled_text t;

		TRY(ex_room(ctx, key->len * 2));
		room *= 3;
		key->len = 0;
		uiter_setString(&t.iterator, text.p, text.len);
		t.next = t.iterator.next;
		t.iterator.next = next_unit;
		key->len = (size_t)ucol_nextSortKeyPart(collator, &t.iterator,
		    state, buf_reserve(key, room), (int32_t)room, &status);
		guard_poll();
	} while (key->len == room);
	return icu_error(ctx, status);
}

/* ICU's key without its final zero, in one piece. Returns false if ICU fails.
 */
static bool
whole_key(struct arena *offload, const UCollator *icu, struct ex_utf16 text,
    struct buf *key)
{
	size_t n = 2 * (size_t)text.len + 8;

	while (n > key->cap) {
		buf_reserve(key, n);
		n = sort_key(offload, (struct key_call){icu, text.p, key->p,
					  text.len, (int32_t)key->cap});
	}
	key->len = n ? n - 1 : 0;
	return n != 0;
}

/* The request has a locale and a text. An empty reply means a failure. */
static void
serve_key(struct arena *a, struct str request, struct buf *reply)
{
	struct cur in = cur_of(request);
	struct str locale = cur_lenstr(&in);
	struct ex_utf16 text = ex_utf16_of(a, cur_lenstr(&in));
	const struct collator *c = collator_for(locale);

	if (c && whole_key(NULL, c->icu, text, reply))
		reply->len++;
}

/* ICU matches and reorders the marks of one character in quadratic time, and
 * without reading further, so long_key could not poll. */
static struct err *
sandboxed_key(const struct ex_ctx *ctx, const struct collator *c, struct str s,
    struct buf *key)
{
	struct buf request;
	struct str reply;

	buf_init(&request, ctx->arena);
	buf_lenstr(&request, str_of(c->locale, c->len));
	buf_lenstr(&request, s);
	TRY(sandbox_call_cancellable(
	    ctx->arena, serve_key, buf_view(&request), &reply));
	if (!reply.len)
		return icu_error(ctx, U_INTERNAL_PROGRAM_ERROR);
	buf_put(key, reply.p, reply.len - 1);
	return NULL;
}

/* A node's scan has a check, but no way to yield during an offloaded call. */
static bool
would_block_scan(struct str s)
{
	return !guard_state.ambient && guard_may_pause() &&
	       ex_has_more_marks(s, SCAN_MARKS);
}

static struct err *
icu_key(const struct ex_ctx *ctx, struct val collation, struct str s,
    struct buf *key)
{
	struct ex_utf16 text = ex_utf16_of(ctx->arena, s);
	bool costly = ex_has_more_marks(s, EX_USUAL_MARKS);
	bool unbounded = costly && ex_has_more_marks(s, LONG_TEXT);
	bool sandboxed = unbounded || (costly && would_block_scan(s));
	UErrorCode status = U_ZERO_ERROR;
	const UCollator *icu;
	struct collator *c;

	buf_init(key, ctx->arena);
	ex_await_collator(collation);
	TRY(collator_of(ctx, collation, &c));
	if (unbounded && ucol_getAttribute(c->icu, UCOL_NORMALIZATION_MODE,
			     &status) == UCOL_ON)
		return ERR(ctx->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "cannot collate a character with more than %d combining "
		    "marks",
		    LONG_TEXT);
	if (sandboxed)
		return sandboxed_key(ctx, c, s, key);
	icu = costly || text.len > LONG_TEXT
		  ? own_collator(ctx->arena, c->icu, &status)
		  : c->icu;
	TRY(icu_error(ctx, status));
	if (text.len > LONG_TEXT)
		return long_key(ctx, icu, text, key);
	if (!whole_key(costly ? ctx->arena : NULL, icu, text, key))
		return icu_error(ctx, U_INTERNAL_PROGRAM_ERROR);
	return costly ? guard_check_ambient(ctx->arena) : NULL;
}

static struct err *
built_in_key(const struct ex_ctx *ctx, struct str s, struct buf *key)
{
	size_t n = 2 * s.len + 8;

	buf_init(key, ctx->arena);
	while (n > key->cap) {
		TRY(ex_room(ctx, n));
		buf_reserve(key, n);
		n = ex_libc_sort_key(s, NULL, key->p, key->cap);
	}
	key->len = n;
	return NULL;
}

struct err *
ex_sort_key(const struct ex_ctx *ctx, struct val collation, struct val v,
    struct buf *key)
{
	struct str s = ex_without_padding(v).u.s;

	TRY(ex_room(ctx, s.len * 4));
	TRY(collation.type == EX_TEXT && cl_order_is_built_in(collation.u.s)
		? built_in_key(ctx, s, key)
		: icu_key(ctx, collation, s, key));
	return ex_room(ctx, key->len * 2);
}

static struct err *
check_type(const struct ex_ctx *ctx, uint32_t type, bool arrays)
{
	if (ex_type_is_collatable(type) && (arrays || !ex_type_elem(type)))
		return NULL;
	return ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
	    "collations are not supported by type %s",
	    ex_type_format(ctx->arena, type, -1));
}

struct err *
ex_check_collatable(struct arena *a, uint32_t type)
{
	return check_type(&(struct ex_ctx){.arena = a}, type, true);
}

typedef int32_t case_fn(UChar *to, int32_t size, const UChar *from, int32_t len,
    const char *locale, UErrorCode *status);

static int32_t
to_title(UChar *to, int32_t size, const UChar *from, int32_t len,
    const char *locale, UErrorCode *status)
{
	return u_strToTitle(to, size, from, len, NULL, locale, status);
}

struct case_map {
	case_fn *fn;
	char locale[LOCALE_SIZE];
	UErrorCode status;
	UChar *to; /* a character maps to at most three */
};

static size_t
map_piece(struct case_map *m, const UChar *from, int32_t n)
{
	guard_poll();
	return (size_t)m->fn(m->to, 3 * n + 1, from, n, m->locale, &m->status);
}

/* A letter's case can depend on its neighbors. So the pieces of a long text
 * overlap, and their results are joined in the middle of the overlap. */
static struct err *
map_case(const struct ex_ctx *ctx, const struct val *args, case_fn *fn,
    struct val *out)
{
	struct case_map m = {.fn = fn};
	struct ex_utf16 from;
	size_t skip = 0;
	struct buf b;

	TRY(check_type(ctx, args[0].type, false));
	TRY(locale_arg(ctx, args[1], m.locale));
	TRY(ex_room(ctx, args[0].u.s.len * 3));
	from = ex_utf16_of(ctx->arena, args[0].u.s);
	m.to = NEW_N(ctx->arena, UChar,
	    3 * (size_t)(from.len < CASE_PIECE ? from.len : CASE_PIECE) + 1);
	buf_init(&b, ctx->arena);
	for (int32_t at = 0;; at += CASE_PIECE - CASE_SEAM) {
		bool last = from.len - at <= CASE_PIECE;
		size_t seam =
		    last ? 0
			 : map_piece(&m, from.p + at + CASE_PIECE - CASE_SEAM,
			       CASE_SEAM);
		size_t n = map_piece(
		    &m, from.p + at, last ? from.len - at : CASE_PIECE);

		TRY(icu_error(ctx, m.status));
		ASSERT(n >= skip + seam / 2);
		buf_put(&b, m.to + skip, (n - seam / 2 - skip) * sizeof(UChar));
		skip = seam - seam / 2;
		if (last)
			break;
	}
	ex_set_str(out,
	    ex_utf16_text(ctx->arena, (struct ex_utf16){(void *)b.p,
					  (int32_t)(b.len / sizeof(UChar))}));
	return NULL;
}

bool
ex_is_collated_fold(const struct expr *e)
{
	return e->node == EX_CALL && !e->u.func->stored &&
	       (e->u.func->id == EX_FN_COLLATED_FOLD ||
		   e->u.func->id == EX_FN_WITH_LOCALE(EX_FN_COLLATED_FOLD));
}

BODY(lower)
{
	UNUSED(n);
	return map_case(ctx, args, u_strToLower, out);
}

BODY(upper)
{
	UNUSED(n);
	return map_case(ctx, args, u_strToUpper, out);
}

BODY(initcap)
{
	UNUSED(n);
	return map_case(ctx, args, to_title, out);
}

static int32_t
fold_fully(UChar *to, int32_t size, const UChar *from, int32_t len,
    const char *locale, UErrorCode *status)
{
	(void)locale;
	return u_strFoldCase(to, size, from, len, U_FOLD_CASE_DEFAULT, status);
}

/* The simple mapping keeps a character in its plane. */
static int32_t
fold_simply(UChar *to, int32_t size, const UChar *from, int32_t len,
    const char *locale, UErrorCode *status)
{
	int32_t n = 0;

	(void)size, (void)locale, (void)status;
	for (int32_t i = 0; i < len;) {
		UChar32 c;

		U16_NEXT(from, i, len, c);
		c = u_foldCase(c, U_FOLD_CASE_DEFAULT);
		U16_APPEND_UNSAFE(to, n, c);
	}
	return n;
}

/* Whether a cased letter comes next from `at` in that direction, apart from
 * characters that case ignores. */
static bool
adjoins_cased(const UChar *s, int32_t len, int32_t at, bool forward)
{
	while (forward ? at < len : at > 0) {
		UChar32 c;

		if (forward)
			U16_NEXT(s, at, len, c);
		else
			U16_PREV(s, 0, at, c);
		if (!u_hasBinaryProperty(c, UCHAR_CASE_IGNORABLE))
			return u_hasBinaryProperty(c, UCHAR_CASED);
	}
	return false;
}

/* A word is a run of letters and digits, and mappings are the full ones. */
static int32_t
title_runs(UChar *to, int32_t size, const UChar *from, int32_t len,
    const char *locale, UErrorCode *status)
{
	enum { SIGMA = 0x3a3, FINAL_SIGMA = 0x3c2 };
	bool in_word = false;
	int32_t n = 0;

	for (int32_t i = 0; i < len && U_SUCCESS(*status);) {
		const int32_t at = i;
		bool alnum, first;
		UChar32 c;

		U16_NEXT(from, i, len, c);
		alnum = u_hasBinaryProperty(c, UCHAR_POSIX_ALNUM);
		first = !at || alnum != in_word;
		in_word = alnum;
		if (c < 0x80)
			to[n++] = (UChar)(first ? u_toupper(c) : u_tolower(c));
		else if (!first && c == SIGMA &&
			 adjoins_cased(from, len, at, false) &&
			 !adjoins_cased(from, len, i, true))
			to[n++] = FINAL_SIGMA;
		else
			n += (first ? to_title : u_strToLower)(to + n, size - n,
			    from + at, i - at, locale, status);
	}
	return n;
}

#define ROOT_MAPPING(fname, fn)                                                \
	BODY(fname)                                                            \
	{                                                                      \
		UNUSED(n);                                                     \
		return map_case(ctx,                                           \
		    (struct val[]){args[0], val_str(EX_TEXT, STR("und"))}, fn, \
		    out);                                                      \
	}
ROOT_MAPPING(simple_casefold, fold_simply)
ROOT_MAPPING(full_casefold, fold_fully)
ROOT_MAPPING(full_initcap, title_runs)

/* The binder replaces the call if its argument has another collation. */
BODY(collation_for)
{
	UNUSED(n);
	TRY(check_type(ctx, args[0].type, true));
	ex_set_str(
	    out, args[0].type == EX_NAME ? STR("\"C\"") : STR("\"default\""));
	return NULL;
}

#define ANY EX_ANYELEMENT
#define TXT EX_TEXT
#define I4  EX_INT4

static const struct ex_func funcs[] = {
    FN(EX_FN_COLLATED_LOWER, "skaidb_lower", lower, TXT, TXT, I4),
    FN(EX_FN_COLLATED_FOLD, "skaidb_fold", lower, ANY, ANY, I4),
    FN(EX_FN_COLLATED_UPPER, "skaidb_upper", upper, TXT, TXT, I4),
    FN(EX_FN_COLLATED_INITCAP, "skaidb_initcap", initcap, TXT, TXT, I4),
    FN(EX_FN_WITH_LOCALE(EX_FN_COLLATED_LOWER), "skaidb_lower", lower, TXT, TXT,
	TXT),
    FN(EX_FN_WITH_LOCALE(EX_FN_COLLATED_FOLD), "skaidb_fold", lower, ANY, ANY,
	TXT),
    FN(EX_FN_WITH_LOCALE(EX_FN_COLLATED_UPPER), "skaidb_upper", upper, TXT, TXT,
	TXT),
    FN(EX_FN_WITH_LOCALE(EX_FN_COLLATED_INITCAP), "skaidb_initcap", initcap,
	TXT, TXT, TXT),
    FN(EX_FN_SIMPLE_CASEFOLD, "skaidb.collated_casefold", simple_casefold, TXT,
	TXT),
    FN(EX_FN_FULL_CASEFOLD, "skaidb.collated_full_casefold", full_casefold, TXT,
	TXT),
    FN(EX_FN_FULL_INITCAP, "skaidb.collated_full_initcap", full_initcap, TXT,
	TXT),
    FN_NULLS(EX_FN_COLLATION_FOR, "pg_collation_for", collation_for, EX_STABLE,
	TXT, EX_ANY),
};
EX_FUNCS(ex_funcs_collation);
