#include "gateway/commands/database_locale.h"

#include "expr/func.h"
#include "expr/text/locale.h"
#include "expr/text/tailoring.h"
#include "gateway/commands/command.h"
#include "gateway/kv/rules.h"
#include "gateway/schema/ddl_int.h"
#include "sql/bind/compatibility.h"

enum option {
	LOCALE,
	COLLATE,
	CTYPE,
	PROVIDER,
	ICU_LOCALE,
	ICU_RULES,
	BUILTIN_LOCALE,
	COLLATION_VERSION,
	COMPATIBILITY_LEVEL,
	N_OPTIONS
};
static const char *const names[N_OPTIONS] = {"locale", "lc_collate", "lc_ctype",
    "locale_provider", "icu_locale", "icu_rules", "builtin_locale",
    "collation_version", "compatibility_level"};
static const char *const providers[] = {[CL_PROVIDER_LIBC] = "libc",
    [CL_PROVIDER_ICU] = "icu",
    [CL_PROVIDER_BUILTIN] = "builtin"};
#define N_PROVIDERS (sizeof providers / sizeof *providers)
#define VERSION_MAX 63

bool
gw_is_locale_option(const char *name)
{
	for (size_t i = 0; i < N_OPTIONS; i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return false;
}

/* An option that is absent, empty or DEFAULT stays empty. */
static struct err *
read_options(
    struct arena *a, const struct sql_options *options, struct str *given)
{
	for (size_t i = 0; i < N_OPTIONS; i++) {
		const struct sql_option *o = sql_option_find(options, names[i]);
		const char *text = NULL;

		if (o && o->kind != SQL_OPT_NONE)
			TRY(sql_option_text(a, o, &text));
		given[i] = str_c(text);
	}
	if (given[COLLATION_VERSION].len > VERSION_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "collation version is too long");
	return NULL;
}

static struct err *
read_provider(struct arena *a, struct str text, uint32_t *out)
{
	if (!text.len)
		return NULL;
	for (*out = 0; *out < N_PROVIDERS; ++*out)
		if (str_ieq(text, str_c(providers[*out])))
			return NULL;
	return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
	    "unrecognized locale provider: %.*s", STR_FMT(text));
}

/* With the provider ICU, LOCALE may be a name that only ICU knows. */
static struct err *
read_category(struct arena *a, const struct str *given, enum option which,
    uint32_t provider, struct str *out)
{
	struct str name = given[which].len ? given[which] : given[LOCALE];
	struct err *e;

	if (!name.len)
		return NULL;
	/* Earlier releases ignored the case of these. */
	if (str_ieq(name, STR("C")) || str_ieq(name, STR("POSIX")))
		name = name.len == 1 ? STR("C") : STR("POSIX");
	else if (str_has_prefix(name, STR("c.")))
		name =
		    str_c(arena_printf(a, "C%.*s", STR_FMT(str_skip(name, 1))));
	e = ex_locale_check_name(
	    a, which == COLLATE ? "LC_COLLATE" : "LC_CTYPE", name);
	if (!e)
		*out = str_eq(name, STR("C")) ? STR_NONE : name;
	return given[which].len || provider != CL_PROVIDER_ICU ? e : NULL;
}

static struct err *
check_provider_options(
    struct arena *a, const struct str *given, uint32_t provider)
{
	const char *what =
	    given[BUILTIN_LOCALE].len && provider != CL_PROVIDER_BUILTIN
		? "BUILTIN_LOCALE"
	    : provider == CL_PROVIDER_ICU ? NULL
	    : given[ICU_LOCALE].len       ? "ICU locale"
	    : given[ICU_RULES].len        ? "ICU rules"
					  : NULL;

	if (what)
		return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "%s cannot be specified unless locale provider is %s", what,
		    *what == 'B' ? "builtin" : "ICU");
	return NULL;
}

/* Sets the locale of the provider ICU or builtin. */
static struct err *
read_name(struct arena *a, const struct str *given, struct cl_locale *l)
{
	bool icu = l->provider == CL_PROVIDER_ICU;
	struct str own = given[icu ? ICU_LOCALE : BUILTIN_LOCALE];
	struct str rules = given[ICU_RULES].len ? given[ICU_RULES]
						: ex_tailored_rules(l->name);

	l->name = ex_tailored_locale(l->name);
	if (own.len || given[LOCALE].len)
		l->name = own.len ? own : given[LOCALE];
	if (!l->name.len)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "LOCALE or %s must be specified",
		    icu ? "ICU_LOCALE" : "BUILTIN_LOCALE");
	return icu ? ex_tailored(a, l->name, rules, &l->name)
		   : ex_locale_check_builtin(a, &l->name);
}

static struct err *
incompatible(
    struct arena *a, const struct cl_locale *l, const struct cl_locale *from)
{
	const char *what = "LC_CTYPE";
	struct str x = l->ctype, y = from->ctype;

	if (l->provider != from->provider) {
		what = "locale provider";
		x = str_c(providers[l->provider % N_PROVIDERS]);
		y = str_c(providers[from->provider % N_PROVIDERS]);
	} else if (l->provider != CL_PROVIDER_LIBC) {
		what = l->provider == CL_PROVIDER_ICU ? "ICU locale" : "locale";
		x = ex_tailored_locale(l->name);
		y = ex_tailored_locale(from->name);
		if (str_eq(x, y)) {
			what = "set of ICU rules";
			x = ex_tailored_rules(l->name);
			y = ex_tailored_rules(from->name);
		}
	} else if (!str_eq(l->collate, from->collate)) {
		what = "collation";
		x = l->collate;
		y = from->collate;
	}
	return err_hint(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "new %s (%.*s) is incompatible with the %s of the "
			    "template database (%.*s)",
			    what, STR_FMT(x.len ? x : STR("C")), what,
			    STR_FMT(y.len ? y : STR("C"))),
	    "Use the same %s as in the template database, or use template0 as "
	    "template.",
	    what);
}

/* Sets *level to the feature level whose rules for text the database gets. */
static struct err *
read_level(struct gw_portal *p, struct str given, const struct cl_locale *from,
    bool empty, uint32_t *level)
{
	int64_t n;

	if (!given.len) {
		bool newest =
		    empty ? gw_has_level(&p->stmt, CL_FEATURE_LIBC_ORDER) &&
				!sql_written_for(
				    p->arena, &p->env, SQL_RELEASE_10)
			  : from->libc_order;

		*level = newest ? CL_FEATURE_LEVEL : SQL_RELEASE_10;
		return NULL;
	}
	if (!str_i64(given, &n) || n < 1 || n > CL_FEATURE_LEVEL)
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "COMPATIBILITY_LEVEL must be a feature level from 1 to %d",
		    CL_FEATURE_LEVEL);
	*level = (uint32_t)n;
	if (!empty && from->libc_order != (*level >= CL_FEATURE_LIBC_ORDER))
		return err_hint(ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
				    "COMPATIBILITY_LEVEL is incompatible with "
				    "that of the template database"),
		    "Use template0 as template.");
	return *level < CL_FEATURE_LIBC_ORDER
		   ? NULL
		   : gw_need(p->stmt.worker, p->arena, GW_NEED_BUILTIN_ORDER);
}

struct err *
gw_database_locale(struct gw_portal *p, const struct sql_options *options,
    const struct cl_locale *from, bool empty, struct cl_locale *out)
{
	struct arena *a = p->arena;
	struct str given[N_OPTIONS];
	uint32_t level = 0;

	*out = (struct cl_locale){from->provider, arena_str(a, from->collate),
	    arena_str(a, from->ctype), .name = arena_str(a, from->name)};
	TRY(read_options(a, options, given));
	TRY(read_provider(a, given[PROVIDER], &out->provider));
	TRY(read_category(a, given, COLLATE, out->provider, &out->collate));
	TRY(read_category(a, given, CTYPE, out->provider, &out->ctype));
	TRY(check_provider_options(a, given, out->provider));
	if (out->provider != from->provider)
		out->name = STR_NONE;
	if (out->provider != CL_PROVIDER_LIBC)
		TRY(read_name(a, given, out));
	/* Copied keys rely on the order and the case rules of the template. */
	TRY(read_level(p, given[COMPATIBILITY_LEVEL], from, empty, &level));
	out->libc_order = level >= CL_FEATURE_LIBC_ORDER;
	if (empty ? level >= CL_FEATURE_TURKIC_CASE : from->turkic != 0)
		out->turkic = cl_locale_turkic(out);
	TRY(ex_locale_actual_version(a, out, &out->version));
	if (!str_eq(out->name, from->name))
		TRY(gw_rules_prepare(&p->stmt, a, out->name));
	if (!empty && !cl_locale_same(out, from))
		return incompatible(a, out, from);
	if (out->version.len && (given[COLLATION_VERSION].len || !empty))
		out->version = given[COLLATION_VERSION].len
				   ? given[COLLATION_VERSION]
				   : arena_str(a, from->version);
	if (cl_locale_is_c(out) &&
	    !gw_has_level(&p->stmt, CL_FEATURE_LOCALES)) {
		*out = (struct cl_locale){0};
		return NULL;
	}
	return gw_need(p->stmt.worker, a, GW_NEED_LOCALE);
}

static void
put_option(struct buf *b, const char *name, struct str value)
{
	buf_printf(b, " %s ", name);
	buf_quoted(b, value, '\'');
}

const char *
gw_database_with_locale(
    struct arena *a, struct str name, const struct cl_locale *l)
{
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, STR("CREATE DATABASE "));
	ex_quote_ident(&b, name, false);
	buf_printf(&b, " TEMPLATE template0 LOCALE_PROVIDER %s",
	    providers[l->provider % N_PROVIDERS]);
	put_option(&b, "LC_COLLATE", l->collate.len ? l->collate : STR("C"));
	put_option(&b, "LC_CTYPE", l->ctype.len ? l->ctype : STR("C"));
	if (l->provider != CL_PROVIDER_LIBC)
		put_option(&b,
		    l->provider == CL_PROVIDER_ICU ? "ICU_LOCALE"
						   : "BUILTIN_LOCALE",
		    ex_tailored_locale(l->name));
	if (ex_tailored_rules(l->name).len)
		put_option(&b, "ICU_RULES", ex_tailored_rules(l->name));
	buf_printf(&b, " COMPATIBILITY_LEVEL %u",
	    l->libc_order ? CL_FEATURE_LIBC_ORDER : (unsigned)SQL_RELEASE_10);
	return buf_cstr(&b);
}

struct refresh {
	struct arena *arena;
	uint32_t database;
	struct str was, is;
};

static struct err *
decide_refresh(struct gw_change *ch, void *arg)
{
	struct refresh *r = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_DATABASE, r->database);
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_INVALID_CATALOG_NAME,
		    "the database was dropped while the statement ran");
	o = *old;
	r->was = arena_str(r->arena, o.u.database.locale.version);
	TRY(ex_locale_actual_version(r->arena, &o.u.database.locale, &r->is));
	ch->nothing = str_eq(r->was, r->is);
	o.u.database.locale.version = r->is;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_refresh_database_locale(struct gw_portal *p, uint32_t database)
{
	struct refresh r = {p->arena, .database = database};

	TRY(gw_change_run(&p->stmt, p->arena, decide_refresh, &r));
	if (str_eq(r.was, r.is))
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "version has not changed");
	else
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "changing version from %.*s to %.*s", STR_FMT(r.was),
		    STR_FMT(r.is));
	return NULL;
}
