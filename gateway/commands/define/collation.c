/* CREATE COLLATION and ALTER COLLATION ... REFRESH VERSION. */
#include "expr/text/collation.h"
#include "expr/name_settings.h"
#include "expr/text/locale.h"
#include "expr/text/tailoring.h"
#include "gateway/commands/define/text_object.h"
#include "gateway/kv/rules.h"
#include "sql/bind/locale.h"
#include "sql/bind/version.h"

enum attribute {
	FROM,
	LOCALE,
	COLLATE,
	CTYPE,
	PROVIDER,
	DETERMINISTIC,
	RULES,
	RULES_VERSION,
	ATTRIBUTES
};
static const char *const attribute_names[ATTRIBUTES] = {"from", "locale",
    "lc_collate", "lc_ctype", "provider", "deterministic", "rules", "version"};

static struct err *
conflict(struct arena *a)
{
	return ERR(a, ERRCODE_SYNTAX_ERROR, "conflicting or redundant options");
}

static struct err *
sort_attributes(struct arena *a, const struct sql_define *d,
    const struct sql_attribute **given)
{
	for (uint32_t i = 0; i < d->n_attributes; i++) {
		const struct sql_option *o = &d->attributes[i].option;
		enum attribute k = FROM;

		while (
		    k < ATTRIBUTES && strcmp(o->name, attribute_names[k]) != 0)
			k++;
		if (k == ATTRIBUTES)
			return err_at(
			    ERR(a, ERRCODE_SYNTAX_ERROR,
				"collation attribute \"%s\" not recognized",
				o->name),
			    o->position);
		if (given[k])
			return err_at(conflict(a), o->position);
		given[k] = &d->attributes[i];
	}
	if (given[LOCALE] && (given[COLLATE] || given[CTYPE]))
		return err_detail(conflict(a),
		    "LOCALE cannot be specified together with "
		    "LC_COLLATE or LC_CTYPE.");
	if (given[FROM] && d->n_attributes > 1)
		return err_detail(conflict(a),
		    "FROM cannot be specified together with any "
		    "other options.");
	return NULL;
}

static struct err *
copy(struct gw_portal *p, const struct sql_attribute *from,
    struct cl_collation *out)
{
	struct sql_name name;
	uint32_t number;

	TRY(gw_attribute_name(p->arena, from, &name));
	TRY(gw_without_position(
	    sql_check_collation(p->arena, &p->env, &name, EX_TEXT, &number)));
	if (number == EX_COLLATION_DEFAULT)
		return ERR(p->arena, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "collation \"default\" cannot be copied");
	*out = sql_collation(p->arena, p->env.catalog, number);
	return NULL;
}

static struct err *
read_locale(struct arena *a, const struct sql_attribute **given,
    enum attribute k, struct str *out)
{
	if (!given[k] && !given[LOCALE])
		return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "parameter \"%s\" must be specified", attribute_names[k]);
	return gw_attribute_text(a, given[k] ? given[k] : given[LOCALE], out);
}

/* The locales of libc are those that name a built-in collation. */
static struct err *
find_libc(struct arena *a, struct str locale, uint32_t *number)
{
	const char *text = arena_cstr(a, locale), *dot = strchr(text, '.');

	if (dot && (str_ieq(str_c(dot), STR(".utf8")) ||
		       str_ieq(str_c(dot), STR(".utf-8"))))
		text = arena_printf(a, "%.*s.utf8", (int)(dot - text), text);
	if (ex_collation_find(str_c(text), number) && *number &&
	    !strchr(text, '-') && strcmp(text, "ucs_basic") != 0 &&
	    !ex_collation_is_recent(*number))
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		"could not create locale \"%.*s\": No such file or directory",
		STR_FMT(locale)),
	    "The operating system could not find any locale data for the "
	    "locale name \"%.*s\".",
	    STR_FMT(locale));
}

static struct err *
refuse_icu_options(struct arena *a, const struct sql_attribute **given,
    const struct cl_collation *c)
{
	if (c->nondeterministic)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "nondeterministic collations not supported with this "
		    "provider");
	return given[RULES] ? ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
				  "ICU rules cannot be specified unless locale "
				  "provider is ICU")
			    : NULL;
}

static struct err *
read_builtin(
    struct arena *a, const struct sql_attribute **given, struct cl_collation *c)
{
	c->builtin = true;
	TRY(read_locale(a, given, LOCALE, &c->locale));
	TRY(ex_locale_check_builtin(a, &c->locale));
	c->ctype = c->locale;
	return refuse_icu_options(a, given, c);
}

/* Returns e, sends it as a message or drops it, as icu_validation_level says.
 */
static struct err *
report_locale(struct gw_portal *p, struct err *e)
{
	if (!e || ex_setting_is(&p->ex, "icu_validation_level", "error"))
		return e;
	e->severity = ERR_WARNING;
	if (ex_setting_is(&p->ex, "icu_validation_level", "notice"))
		e->severity = ERR_NOTICE;
	else if (!ex_setting_is(&p->ex, "icu_validation_level", "warning"))
		return NULL;
	gw_session_notice(p->session, e);
	return NULL;
}

/* ICU takes the root order for a language that it does not know, so a mistyped
 * locale would go unnoticed. */
static struct err *
standardize(struct gw_portal *p, struct str *locale)
{
	struct str written = *locale;

	if (!ex_locale_tag(p->arena, written, locale))
		TRY(report_locale(
		    p, ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			   "could not convert locale name \"%.*s\" to language "
			   "tag",
			   STR_FMT(written))));
	if (!str_eq(written, *locale))
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "using standard form \"%.*s\" for ICU locale \"%.*s\"",
		    STR_FMT(*locale), STR_FMT(written));
	return report_locale(p, ex_locale_check_language(p->arena, *locale));
}

static struct err *
read_icu(struct gw_portal *p, const struct sql_attribute **given,
    struct cl_collation *c)
{
	struct arena *a = p->arena;
	struct str rules = STR_NONE;

	c->icu = true;
	TRY(read_locale(a, given, LOCALE, &c->locale));
	if (sql_rules_version(&p->env) >= 17)
		TRY(standardize(p, &c->locale));
	if (given[RULES])
		TRY(gw_attribute_text(a, given[RULES], &rules));
	return ex_tailored(a, c->locale, rules, &c->locale);
}

static struct err *
read_libc(
    struct arena *a, const struct sql_attribute **given, struct cl_collation *c)
{
	uint32_t order, ctype;

	TRY(read_locale(a, given, COLLATE, &c->locale));
	TRY(read_locale(a, given, CTYPE, &c->ctype));
	TRY(refuse_icu_options(a, given, c));
	TRY(find_libc(a, c->locale, &order));
	TRY(find_libc(a, c->ctype, &ctype));
	if (!ex_collation_orders_bytes(order) &&
	    !ex_collation_knows_unicode(ctype))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a language's LC_COLLATE with LC_CTYPE \"C\" is not "
		    "supported");
	return NULL;
}

static struct err *
read_definition(struct gw_portal *p, const struct sql_attribute **given,
    struct cl_collation *c)
{
	struct arena *a = p->arena;
	struct str provider = STR("libc"), text = STR("true");
	struct val deterministic;

	if (given[DETERMINISTIC] &&
	    given[DETERMINISTIC]->option.kind != SQL_OPT_NONE)
		TRY(gw_attribute_text(a, given[DETERMINISTIC], &text));
	if (ex_in(a, &ex_env_default, EX_BOOL, -1, text, &deterministic))
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "deterministic requires a Boolean value");
	c->nondeterministic = !deterministic.u.b;
	if (given[PROVIDER])
		TRY(gw_attribute_text(a, given[PROVIDER], &provider));
	if (str_ieq(provider, STR("libc")))
		return read_libc(a, given, c);
	if (str_ieq(provider, STR("builtin")))
		return read_builtin(a, given, c);
	if (!str_ieq(provider, STR("icu")))
		return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "unrecognized collation provider: %.*s", STR_FMT(provider));
	return read_icu(p, given, c);
}

static struct err *
create(struct gw_portal *p, const struct sql_define *d)
{
	const struct sql_attribute *given[ATTRIBUTES] = {NULL};
	struct cl_object o = {.kind = CL_COLLATION};
	struct cl_collation *c = &o.u.collation;

	TRY(sort_attributes(p->arena, d, given));
	TRY(given[FROM] ? copy(p, given[FROM], c)
			: read_definition(p, given, c));
	if (c->builtin || given[RULES])
		TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_COLLATION));
	TRY(sql_collation_version(
	    p->arena, sql_locale(&p->env), c, &c->version));
	if (given[RULES])
		TRY(gw_rules_prepare(&p->stmt, p->arena, c->locale));
	if (given[RULES_VERSION])
		TRY(gw_attribute_text(
		    p->arena, given[RULES_VERSION], &c->version));
	return gw_text_object_create(p, &o);
}

static struct err *
set_version(struct gw_portal *p, struct cl_object *o)
{
	return sql_collation_version(p->arena, sql_locale(&p->env),
	    &o->u.collation, &o->u.collation.version);
}

/* Indexes record ICU's version themselves, so this cannot hide a mismatch. */
static struct err *
refresh_version(struct gw_portal *p, const struct sql_define *d)
{
	struct str was = STR_NONE, is = STR_NONE;
	const struct cl_object *o;
	uint32_t oid;

	TRY(sql_text_object_find(
	    p->arena, &p->env, CL_COLLATION, &d->objects->name, &oid));
	if ((o = cl_find(p->env.catalog, CL_COLLATION, oid))) {
		was = o->u.collation.version;
		TRY(sql_collation_version(
		    p->arena, sql_locale(&p->env), &o->u.collation, &is));
		TRY(gw_text_object_alter(p, set_version));
	}
	if (str_eq(was, is))
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "version has not changed");
	else
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "changing version from %.*s to %.*s", STR_FMT(was),
		    STR_FMT(is));
	return NULL;
}

const struct gw_definable gw_collations = {.kind = CL_COLLATION,
    .find = gw_text_object_find,
    .create = create,
    .alter = refresh_version};
