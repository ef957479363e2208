#include "sql/bind/text_object.h"

#include "cluster/catalog_kind.h"
#include "expr/fts/config.h"
#include "expr/scalar/reg.h"
#include "expr/text/collation.h"
#include "sql/access/need.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"

/* ---- from names ---- */

const struct cl_object *
sql_unaccent_extension(const struct sql_env *env)
{
	return cl_find_name(
	    env->catalog, CL_EXTENSION, env->database, STR("unaccent"));
}

static uint32_t
reg_type(enum cl_kind kind)
{
	return kind == CL_TS_CONFIG ? EX_REGCONFIG : EX_REGDICTIONARY;
}

static uint32_t
built_in(const struct sql_env *env, enum cl_kind kind, struct str name)
{
	uint32_t number;

	if (kind != CL_COLLATION)
		return ex_ts_builtin(reg_type(kind), name);
	if (!ex_collation_find(name, &number) ||
	    (ex_collation_is_recent(number) &&
		!cl_has_level(env->catalog, ex_collation_version(number) == 18
						? CL_FEATURE_POSTGRES_18
						: CL_FEATURE_LOCALES)))
		return 0;
	return ex_collation_oid(number);
}

/* The installed extension that has a member of this name, or NULL. */
static const struct cl_object *
extension_with(const struct sql_env *env, enum cl_kind kind, struct str name)
{
	return kind == CL_TS_DICTIONARY && str_eq(name, STR("unaccent"))
		   ? sql_unaccent_extension(env)
		   : NULL;
}

uint32_t
sql_text_object_in(const struct sql_env *env, enum cl_kind kind,
    uint32_t schema, struct str name)
{
	const struct cl_object *o = extension_with(env, kind, name);

	if (o && o->u.extension.schema == schema)
		return TS_UNACCENT_DICTIONARY;
	if (schema == SQL_SCHEMA_CATALOG)
		return built_in(env, kind, name);
	o = cl_find_name(env->catalog, kind, schema, name);
	return o ? o->id : 0;
}

/* Earlier releases let users give their own collations the recent names. */
static bool
yields(enum cl_kind kind, uint32_t oid)
{
	uint32_t number;

	return kind == CL_COLLATION && ex_builtin_collation(oid, &number) &&
	       ex_collation_is_recent(number);
}

static uint32_t
on_path(const struct sql_env *env, enum cl_kind kind, struct str name)
{
	const struct sql_schemas path = sql_schemas_for(env, NULL);
	uint32_t oid = 0;

	for (uint32_t i = 0; i < path.n && (!oid || yields(kind, oid)); i++) {
		uint32_t found = sql_schema_at(&path, i) == CL_SCHEMA_TEMP
				     ? 0
				     : sql_text_object_in(env, kind,
					   sql_schema_at(&path, i), name);

		oid = found ? found : oid;
	}
	return oid;
}

static const struct cl_reference *
find_note(const struct sql_stored_names *s, enum cl_kind kind,
    const struct sql_name *n)
{
	for (uint32_t i = 0; i < s->n; i++) {
		const struct cl_reference *r = &s->references[i];

		if (r->kind == kind && str_eq(r->name, str_c(n->name)) &&
		    str_eq(r->qualifier, str_c(n->schema)))
			return r;
	}
	return NULL;
}

/* A name without a note did not mean a user's object when it was stored. */
static uint32_t
as_stored(
    const struct sql_env *env, enum cl_kind kind, const struct sql_name *n)
{
	const struct cl_reference *r = find_note(env->stored, kind, n);

	if (r)
		return cl_find(env->catalog, kind, r->id) ? r->id : 0;
	return extension_with(env, kind, str_c(n->name))
		   ? TS_UNACCENT_DICTIONARY
		   : built_in(env, kind, str_c(n->name));
}

static void
take_note(const struct sql_env *env, enum cl_kind kind,
    const struct sql_name *n, uint32_t oid)
{
	const struct cl_object *o = cl_find(env->catalog, kind, oid);
	struct sql_stored_names *s = env->stored;
	struct cl_reference *list;

	if (oid == TS_UNACCENT_DICTIONARY)
		sql_stored_note_extension(env, sql_unaccent_extension(env)->id);
	if (!o || find_note(s, kind, n))
		return;
	s->references = list = arena_more(s->arena,
	    (void *)(uintptr_t)s->references, s->n, &s->cap, sizeof *list);
	list[s->n++] = (struct cl_reference){.kind = kind,
	    .id = oid,
	    .schema = cl_object_parent_id(o),
	    .qualifier = arena_str(s->arena, str_c(n->schema)),
	    .name = arena_str(s->arena, str_c(n->name))};
}

struct err *
sql_text_object_find(struct arena *a, const struct sql_env *env,
    enum cl_kind kind, const struct sql_name *n, uint32_t *oid)
{
	*oid = env->stored && !env->stored->recording ? as_stored(env, kind, n)
						      : 0;
	if (*oid)
		return NULL;
	if (n->schema) {
		uint32_t schema = sql_schema_id(
		    env->catalog, env->database, str_c(n->schema));

		TRY(sql_check_database(a, env, n));
		if (!schema)
			return cl_undefined(a, CL_SCHEMA, str_c(n->schema));
		TRY(sql_require_schema(a, env, schema));
		*oid = sql_text_object_in(env, kind, schema, str_c(n->name));
	} else {
		*oid = on_path(env, kind, str_c(n->name));
	}
	if (!*oid)
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "%s \"%s%s%s\"%s does not exist", cl_kind_name(kind),
		    n->schema ? n->schema : "", n->schema ? "." : "", n->name,
		    kind == CL_COLLATION ? " for encoding \"UTF8\"" : "");
	if (env->stored && env->stored->recording)
		take_note(env, kind, n, *oid);
	return NULL;
}

struct err *
sql_check_collation(struct arena *a, const struct sql_env *env,
    const struct sql_name *n, uint32_t type, uint32_t *number)
{
	struct err *e;
	uint32_t oid;

	if (!n)
		return NULL;
	if ((e = ex_check_collatable(a, type)))
		return err_at(e, n->position);
	e = sql_text_object_find(a, env, CL_COLLATION, n, &oid);
	/* Earlier releases ignored the schema of a built-in collation. */
	if (e && !(oid = built_in(env, CL_COLLATION, str_c(n->name))))
		return err_at(e, n->position);
	*number = sql_collation_number(env->catalog, oid);
	return NULL;
}

/* ---- to names ---- */

struct sql_text_object
sql_text_object(
    struct arena *a, const struct sql_env *env, enum cl_kind kind, uint32_t oid)
{
	const struct cl_object *o = cl_find(env->catalog, kind, oid);
	struct sql_text_object out = {.schema = SQL_SCHEMA_CATALOG};
	uint32_t number;

	if (o && cl_object_shown_in(env->catalog, o, env->database)) {
		out.name = arena_cstr(a, cl_object_label(o));
		out.schema = cl_object_parent_id(o);
	} else if (kind == CL_TS_DICTIONARY && oid == TS_UNACCENT_DICTIONARY &&
		   (o = sql_unaccent_extension(env))) {
		out.name = "unaccent";
		out.schema = o->u.extension.schema;
	} else if (kind != CL_COLLATION) {
		out.name = ex_ts_name(a, reg_type(kind), oid);
	} else if (ex_builtin_collation(oid, &number)) {
		out.name = ex_collation_name(a, number);
	}
	out.visible = out.name && on_path(env, kind, str_c(out.name)) == oid;
	return out;
}

const char *
sql_text_object_name(
    struct arena *a, const struct sql_env *env, enum cl_kind kind, uint32_t oid)
{
	struct sql_text_object o = sql_text_object(a, env, kind, oid);
	struct buf b;

	if (!o.name)
		return NULL;
	buf_init(&b, a);
	if (!o.visible) {
		ex_put_ident(&b, sql_schema_name(env->catalog, o.schema));
		buf_u8(&b, '.');
	}
	ex_put_ident(&b, str_c(o.name));
	return buf_cstr(&b);
}

/* ---- collations ---- */

static enum ex_collation_class
class_of(const struct cl_collation *c)
{
	if (c->nondeterministic)
		return EX_COLLATE_NONDETERMINISTIC;
	if (c->icu || cl_locale_language(c->locale).len)
		return EX_COLLATE_LANGUAGE;
	return cl_locale_is_c(&(struct cl_locale){.ctype = c->ctype})
		   ? EX_COLLATE_ASCII
		   : EX_COLLATE_UNICODE;
}

uint32_t
sql_collation_number(const struct cl_catalog *c, uint32_t oid)
{
	const struct cl_object *o = cl_find(c, CL_COLLATION, oid);
	uint32_t number;

	if (o)
		return EX_USER_COLLATION(class_of(&o->u.collation), oid);
	return ex_builtin_collation(oid, &number) ? number : 0;
}

struct cl_collation
sql_collation(struct arena *a, const struct cl_catalog *c, uint32_t number)
{
	const struct cl_object *o =
	    cl_find(c, CL_COLLATION, cl_collation_id(number));
	const char *name = ex_collation_name(a, number);
	const char *suffix = name ? strstr(name, "-x-icu") : NULL;
	struct cl_collation out = {.id = ex_collation_oid(number),
	    .schema = SQL_SCHEMA_CATALOG,
	    .owner = CL_ROLE_POSTGRES,
	    .name = str_c(name),
	    .icu = suffix};

	if (o)
		return o->u.collation;
	out.icu |= number == EX_COLLATION_UNICODE;
	out.builtin = ex_collation_is_recent(number) && !out.icu;
	if (out.icu)
		out.locale =
		    suffix ? str_of(name, (size_t)(suffix - name)) : STR("und");
	else if (out.builtin)
		out.locale = out.ctype = number == EX_COLLATION_PG_C_UTF8
					     ? STR("C.UTF-8")
					     : EX_LOCALE_UNICODE_FAST;
	else if (number)
		out.locale = out.ctype =
		    str_eq(out.name, STR("ucs_basic")) ? STR("C") : out.name;
	return out;
}

const char *
sql_collation_label(
    struct arena *a, const struct cl_catalog *c, uint32_t number)
{
	return arena_cstr(a, sql_collation(a, c, number).name);
}

const char *
sql_collation_name(struct arena *a, const struct sql_env *env, uint32_t number)
{
	const char *name = sql_text_object_name(
	    a, env, CL_COLLATION, ex_collation_oid(number));

	return name ? name : sql_collation_label(a, env->catalog, number);
}

const char *
sql_stored_collation_name(
    struct arena *a, const struct sql_env *stored, const struct sql_name *name)
{
	uint32_t number = 0;

	(void)sql_check_collation(a, stored, name, EX_TEXT, &number);
	return sql_collation_name(a, stored, number);
}

struct str
sql_collation_case(const struct cl_collation *c)
{
	struct str locale = c->icu ? c->locale : cl_locale_language(c->ctype);

	return locale.len && !c->builtin ? locale : STR("und");
}

struct str
sql_collation_order(const struct cl_locale *l, const struct cl_collation *c)
{
	struct str order = c->icu ? c->locale : cl_language_order(l, c->locale);

	return order.len ? order : STR("und");
}

struct err *
sql_collation_version(struct arena *a, const struct cl_locale *l,
    const struct cl_collation *c, struct str *out)
{
	*out = STR_NONE;
	return class_of(c) < EX_COLLATE_LANGUAGE
		   ? NULL
		   : ex_locale_version(a, sql_collation_order(l, c), out);
}

struct str
sql_equality_locale(
    struct arena *a, const struct cl_catalog *c, uint32_t number)
{
	struct cl_collation def;

	if (ex_collation_is_deterministic(number))
		return STR_NONE;
	/* Only ICU has such collations, so no database matters. */
	def = sql_collation(a, c, number);
	return arena_str(a, sql_collation_order(&(struct cl_locale){0}, &def));
}
