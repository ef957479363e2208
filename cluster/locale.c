#include "cluster/locale.h"

#include "cluster/catalog.h"

static const struct cl_locale locale_c;

static bool
is_c(struct str name)
{
	return !name.len || str_eq(name, STR("C")) ||
	       str_eq(name, STR("POSIX"));
}

struct str
cl_locale_language(struct str name)
{
	const char *dot = name.len ? memchr(name.p, '.', name.len) : NULL;

	if (dot)
		name.len = (size_t)(dot - name.p);
	return is_c(name) ? STR_NONE : name;
}

/* The C library has no rules of its own for these languages, except in Canada.
 * Keys depend on this choice. EXPLAIN shows the name. */
struct str
cl_language_order(const struct cl_locale *l, struct str name)
{
	static const char orders[][sizeof "en_US\n"] = {
	    "en_US\n", "de_DE\n", "fr_FR\n", "it_IT\n", "nl_NL\n", "pt_BR\n"};

	name = cl_locale_language(name);
	if (!l->libc_order || name.len < sizeof "en_" ||
	    str_eq(str_skip(name, 2), STR("_CA")))
		return name;
	for (size_t i = 0; i < sizeof orders / sizeof *orders; i++)
		if (memcmp(name.p, orders[i], sizeof "en_" - 1) == 0)
			return str_of(orders[i], sizeof *orders - 1);
	return name;
}

struct str
cl_locale_order(const struct cl_locale *l)
{
	return l->provider == CL_PROVIDER_ICU ? l->name
	       : l->provider == CL_PROVIDER_LIBC
		   ? cl_language_order(l, l->collate)
		   : STR_NONE;
}

bool
cl_order_is_built_in(struct str order)
{
	return order.len &&
	       memchr(order.p, '\n', order.len) == order.p + order.len - 1;
}

bool
cl_order_uses_icu(struct str order)
{
	return order.len && !cl_order_is_built_in(order);
}

static struct str
order_in_icu(struct cl_locale l)
{
	l.libc_order = false;
	return cl_locale_order(&l);
}

/* In the C library, only Turkish and Azerbaijani have case rules of their own.
 */
struct str
cl_locale_case(const struct cl_locale *l)
{
	if (l->provider == CL_PROVIDER_ICU)
		return l->name;
	return l->provider == CL_PROVIDER_LIBC &&
		       (str_has_prefix(l->ctype, STR("tr_")) ||
			   str_has_prefix(l->ctype, STR("az_")))
		   ? cl_locale_language(l->ctype)
		   : STR_NONE;
}

static bool
is_turkic(struct str name)
{
	size_t n = 0;

	while (
	    n < name.len && (name.p[n] | 32) >= 'a' && (name.p[n] | 32) <= 'z')
		n++;
	name.len = n;
	return str_ieq(name, STR("tr")) || str_ieq(name, STR("az"));
}

/* As in PostgreSQL, text search follows LC_CTYPE under every provider. */
uint32_t
cl_locale_turkic(const struct cl_locale *l)
{
	return (is_turkic(cl_locale_case(l)) ? CL_TURKIC_CITEXT : 0) |
	       (is_turkic(l->ctype) ? CL_TURKIC_SEARCH : 0);
}

enum cl_ctype
cl_locale_ctype(const struct cl_locale *l)
{
	if (cl_locale_case(l).len)
		return CL_CTYPE_ICU;
	return is_c(l->provider == CL_PROVIDER_LIBC ? l->ctype : l->name)
		   ? CL_CTYPE_ASCII
		   : CL_CTYPE_UTF8;
}

bool
cl_locale_same(const struct cl_locale *x, const struct cl_locale *y)
{
	return x->turkic == y->turkic &&
	       cl_locale_ctype(x) == cl_locale_ctype(y) &&
	       str_eq(cl_locale_case(x), cl_locale_case(y)) &&
	       str_eq(order_in_icu(*x), order_in_icu(*y));
}

bool
cl_locale_is_c(const struct cl_locale *l)
{
	return cl_locale_same(l, &locale_c);
}

const struct cl_locale *
cl_database_locale(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o =
	    c ? cl_find(c, CL_DATABASE, database) : NULL;

	return o ? &o->u.database.locale : &locale_c;
}
