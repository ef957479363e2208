#include "expr/index_libraries.h"

#include <stdio.h>
#include <unicode/uversion.h>

#include "expr/fts/stem.h"
#include "expr/index.h"
#include "expr/inverted/opclass.h"
#include "expr/text/collation.h"
#include "expr/text/equality.h"
#include "expr/text/regexp_int.h"

#define ALL_LIBRARIES (EX_LIBRARY_ICU | EX_LIBRARY_STEMMER)
#define ICU_FORMAT    "icu-%d"

/* Word boundaries and case mappings change only with ICU's major version. */
struct str
ex_library_versions(struct arena *a, unsigned libraries)
{
	UVersionInfo icu;
	struct buf text;

	u_getVersion(icu);
	buf_init(&text, a);
	if (libraries & EX_LIBRARY_ICU)
		buf_printf(&text, ICU_FORMAT, icu[0]);
	if (libraries & EX_LIBRARY_STEMMER)
		buf_printf(
		    &text, "%s%s", text.len ? " " : "", ex_stem_version());
	return buf_view(&text);
}

static unsigned
of_function(const struct ex_func *f)
{
	static const struct {
		const char *part; /* of the name */
		unsigned libraries;
	} users[] = {{"normalize", EX_LIBRARY_ICU},
	    {"convert_", EX_LIBRARY_ICU}, {"skaidb.collated_", EX_LIBRARY_ICU},
	    {"pg_trgm.", EX_LIBRARY_ICU}, {"to_tsvector", EX_LIBRARY_STEMMER},
	    {"to_tsquery", EX_LIBRARY_STEMMER},
	    {"ts_lexize", EX_LIBRARY_STEMMER},
	    {"ts_headline", EX_LIBRARY_STEMMER},
	    {"skaidb.search_", ALL_LIBRARIES}};

	if ((f->id >= EX_FN_COLLATED_LOWER && f->id <= EX_FN_COLLATED_FOLD) ||
	    (f->id >= EX_FN_WITH_LOCALE(EX_FN_COLLATED_LOWER) &&
		f->id <= EX_FN_EQUALITY_KEYS) ||
	    ex_plain_id(f) - EX_UNICODE_ID < EX_UNICODE_IDS ||
	    f->id == EX_FN_ORDER_KEY)
		return EX_LIBRARY_ICU;
	for (size_t i = 0; i < sizeof users / sizeof *users; i++)
		if (strstr(f->name, users[i].part))
			return users[i].libraries;
	return 0;
}

static bool
is_built_in_order_key(const struct expr *e)
{
	struct str locale;

	return ex_order_key_operand(e, &locale) && cl_order_is_built_in(locale);
}

/* ex_decode has limited the depth. */
static unsigned
of_tree(const struct expr *e)
{
	unsigned libraries = e->node == EX_CALL && !is_built_in_order_key(e)
				 ? of_function(e->u.func)
				 : 0;

	for (uint32_t i = 0; i < e->n_args; i++)
		libraries |= of_tree(e->args[i]);
	return libraries;
}

static unsigned
of_encoded(struct arena *a, struct str bytes)
{
	struct expr *e;

	return bytes.len && !ex_decode(a, bytes, &e) ? of_tree(e) : 0;
}

/* Apart from the order of the keys. */
static unsigned
of_values(struct arena *a, const struct cl_index *x)
{
	unsigned libraries = of_encoded(a, x->where);

	ASSERT(ex_index_is_stored(x) || x->inverted);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct ex_opclass *class = ex_opclass_of(x, i);

		libraries |= of_encoded(a, x->columns[i].expr) |
			     (x->columns[i].locale.len ? EX_LIBRARY_ICU : 0);
		if (class && class->uses_icu)
			libraries |= EX_LIBRARY_ICU;
	}
	return libraries;
}

struct str
ex_index_libraries(struct arena *a, const struct cl_index *x)
{
	unsigned libraries = of_values(a, x);

	for (uint32_t i = 0; i < x->n_columns; i++)
		if (cl_order_uses_icu(x->columns[i].order_locale))
			libraries |= EX_LIBRARY_ICU;
	return ex_library_versions(a, libraries);
}

struct err *
ex_index_check_libraries(struct arena *a, const struct cl_index *x)
{
	struct str own = STR_NONE;

	if (!x->term_libraries.len)
		return NULL;
	for (unsigned set = 1; set <= ALL_LIBRARIES; set++) {
		own = ex_library_versions(a, set);
		if (str_eq(own, x->term_libraries))
			return NULL;
	}
	return err_hint(
	    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"index \"%.*s\" has a library version mismatch: it was built "
		"with %.*s, and this server has %.*s",
		STR_FMT(x->name), STR_FMT(x->term_libraries), STR_FMT(own)),
	    "Install the same versions of ICU and libstemmer on all machines, "
	    "and run REINDEX.");
}

void
ex_index_set_libraries(struct arena *a, struct cl_index *x)
{
	x->term_libraries = ex_index_libraries(a, x);
	x->portable_values = x->term_libraries.len && !of_values(a, x);
}

struct err *
ex_index_check_entries(struct arena *a, const struct cl_index *x)
{
	return x->portable_values ? NULL : ex_index_check_libraries(a, x);
}

/* With portable values, ICU is the only library that the index records. */
bool
ex_index_order_is_outdated(const struct cl_index *x)
{
	char own[sizeof ICU_FORMAT + 10];

	if (!x->portable_values)
		return false;
	(void)snprintf(own, sizeof own, ICU_FORMAT, ex_icu_version());
	return !str_eq(x->term_libraries, str_c(own));
}
