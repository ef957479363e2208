/* Runs one script of an extension, as nested statements of CREATE EXTENSION or
 * ALTER EXTENSION. */
#include "expr/func.h"
#include "gateway/commands/extension/extension.h"
#include "gateway/extension/script_text.h"
#include "gateway/schema/membership.h"
#include "gateway/session/identity.h"
#include "gateway/session/nested.h"
#include "gateway/settings/settings_info.h"
#include "gateway/worker/access.h"
#include "sql/bind/system.h"
#include "upgrade/catalog/compat.h"

struct running {
	struct gw_portal *p;
	struct arena *arena; /* of the text and its trees */
	const struct gw_script *script;
	const struct cl_catalog *catalog; /* before the script */
	const struct cl_extension *extension;
	struct str sql;
};

void
gw_extension_catch_up(struct gw_portal *p)
{
	struct cl_catalog *c =
	    gw_catalog_retain(gw_txn_catalog(p->session), p->arena);

	p->stmt.catalog = c;
	gw_session_env(p->session, c, &p->ex, p->path, &p->env);
}

/* ---- privileges ---- */

static bool
needs_other_role(const struct gw_portal *p, const struct gw_script *script)
{
	return script->control.superuser &&
	       !gw_session_info(p->session).superuser;
}

struct err *
gw_script_authorize(
    struct gw_portal *p, const char *name, const struct gw_script *script)
{
	const char *verb = script->from ? "update" : "create";
	const bool trusted = script->control.trusted;

	if (!needs_other_role(p, script) ||
	    (trusted && !gw_may(&p->stmt, p->arena, CL_DATABASE,
			    p->env.database, CL_CREATE)))
		return NULL;
	return err_hint(
	    ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		"permission denied to %s extension \"%s\"", verb, name),
	    "Must %s to %s this extension.",
	    trusted ? "have CREATE privilege on current database"
		    : "be superuser",
	    verb);
}

/* ---- the text ---- */

static const struct cl_extension *
required_at(const struct running *r, uint32_t i)
{
	return &cl_find(r->catalog, CL_EXTENSION, r->extension->required[i])
		    ->u.extension;
}

static struct err *
expand(struct running *r)
{
	const struct gw_control *c = &r->script->control;
	const struct ex_charset *charset =
	    ex_charset_find(str_c(c->encoding ? c->encoding : "UTF8"));
	struct arena *a = r->arena;
	struct gw_placeholder *list =
	    NEW_N(a, struct gw_placeholder, r->extension->n_required + 3);
	struct str text;
	uint32_t n = 0;

	list[n++] = (struct gw_placeholder){
	    "@extowner@", gw_session_info(r->p->session).user, "owner"};
	if (!c->relocatable)
		list[n++] = (struct gw_placeholder){"@extschema@",
		    sql_schema_name(r->catalog, r->extension->schema),
		    "schema"};
	if (c->module_pathname)
		list[n++] = (struct gw_placeholder){
		    "MODULE_PATHNAME", str_c(c->module_pathname), NULL};
	for (uint32_t i = 0; i < r->extension->n_required; i++)
		list[n++] = (struct gw_placeholder){
		    arena_printf(a, "@extschema:%.*s@",
			STR_FMT(required_at(r, i)->name)),
		    sql_schema_name(r->catalog, required_at(r, i)->schema),
		    "schema"};
	TRY(ex_charset_usable(a, charset));
	TRY(ex_charset_decode(a, charset, r->script->text, &text));
	return gw_script_expand(a, text, list, n, &r->sql);
}

/* An error's position would count in a text that the client has not sent.
 * `position` is in characters, from 1. */
static struct err *
in_script(const struct running *r, struct err *e, int position)
{
	unsigned line = 1;
	const char *place;

	for (size_t i = 0; i < r->sql.len && position > 0; i++) {
		position -= (r->sql.p[i] & 0xc0) != 0x80;
		line += position > 0 && r->sql.p[i] == '\n';
	}
	place =
	    arena_printf(e->arena, "extension script file \"%s\", near line %u",
		r->script->file, line);
	e->position = 0;
	return e->context ? err_context(e, "%s\n%s", e->context, place)
			  : err_context(e, "%s", place);
}

/* ---- statements ---- */

static struct err *
discard_ev(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *vals)
{
	(void)arg;
	(void)a;
	(void)plan;
	(void)vals;
	return NULL;
}

static struct err *
check_statement(struct arena *a, const struct sql_stmt *stmt)
{
	if (stmt->kind == SQL_STMT_TRANSACTION)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "transaction control statements are not allowed within an "
		    "extension script");
	if (stmt->kind == SQL_STMT_COPY || stmt->kind == SQL_STMT_USE)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not allowed within an extension script",
		    sql_tag(stmt));
	return NULL;
}

static struct err *
run_statement(const struct running *r, const struct sql_stmt *stmt)
{
	struct gw_session *s = r->p->session;
	struct gw_statement *st;
	struct err *e;

	TRY(check_statement(r->arena, stmt));
	TRY(gw_stmt_breathe(&r->p->stmt, r->arena));
	st = gw_statement_new(s);
	st->stmt = stmt;
	st->no_params = stmt->kind != SQL_STMT_PREPARE;
	e = gw_statement_plan(s, st, r->arena);
	if (!e) {
		struct gw_portal *inner = gw_portal_new(s, st);

		e = gw_portal_run_nested(
		    s, inner, 0, &(struct gw_sink){.row = discard_ev});
		if (e)
			e = err_copy(r->arena, e);
		gw_portal_free(inner);
	}
	gw_statement_unref(st);
	return e;
}

static struct err *
run_statements(const struct running *r)
{
	struct sql_stmt *stmts;
	size_t n = 0;
	struct err *e =
	    gw_session_parse(r->p->session, r->arena, r->sql, &stmts, &n);

	if (e)
		return in_script(r, e, e->position);
	for (size_t i = 0; i < n; i++)
		if ((e = run_statement(r, &stmts[i])))
			return in_script(r, e,
			    e->position ? e->position : stmts[i].position);
	return NULL;
}

/* ---- settings ---- */

/* pg_temp comes last, so that no temporary object hides another one. */
static const char *
search_path(const struct running *r)
{
	struct buf b;

	buf_init(&b, r->arena);
	ex_put_ident(&b, sql_schema_name(r->catalog, r->extension->schema));
	for (uint32_t i = 0; i < r->extension->n_required; i++) {
		if (required_at(r, i)->schema == SQL_SCHEMA_CATALOG)
			continue;
		buf_str(&b, STR(", "));
		ex_put_ident(
		    &b, sql_schema_name(r->catalog, required_at(r, i)->schema));
	}
	buf_str(&b, STR(", pg_temp"));
	return buf_cstr(&b);
}

/* Beyond PostgreSQL's settings, it fixes those by which a session could make
 * the script's names mean other objects. */
static struct err *
run_with_settings(const struct running *r)
{
	struct gw_settings *settings = gw_session_settings(r->p->session);
	const bool quiet =
	    strcmp(gw_setting_get(settings, "client_min_messages"), "error") ==
	    0;
	struct {
		const char *name, *value, *saved;
	} list[] = {{"search_path", search_path(r), NULL},
	    {"client_min_messages", quiet ? "error" : "warning", NULL},
	    {"check_function_bodies", "off", NULL},
	    {EX_COMPAT_SETTING, "current", NULL},
	    {"skaidb.database_qualifiers", "off", NULL}};
	struct err *e = NULL;
	size_t n = 0;

	for (; !e && n < sizeof list / sizeof *list; n++) {
		list[n].saved =
		    gw_setting_save(settings, r->arena, list[n].name);
		e = gw_setting_set(settings, r->arena, list[n].name,
		    list[n].value, GW_SET_LOCAL);
	}
	if (!e)
		e = run_statements(r);
	while (n--) {
		struct err *restoring = gw_setting_set(settings, r->arena,
		    list[n].name, list[n].saved, GW_SET_LOCAL);

		e = e ? e : restoring;
	}
	return e;
}

/* The activation keeps a procedure in the script from committing. */
static struct err *
run_as_script(const struct running *r)
{
	struct gw_session *s = r->p->session;
	struct gw_ops *ops = r->p->stmt.ops;
	const uint32_t definer = gw_identity_definer(s);
	const bool elevated = needs_other_role(r->p, r->script);
	struct gw_activation act = {.procedure = false};
	struct err *e;

	TRY(gw_activation_begin(s, r->arena, &act));
	if (elevated)
		(void)gw_identity_set_definer(s, CL_ROLE_POSTGRES);
	ops->extension = r->extension->id;
	e = run_with_settings(r);
	ops->extension = 0;
	if (elevated)
		(void)gw_identity_set_definer(s, definer);
	gw_activation_end(s, &act);
	return e;
}

struct err *
gw_script_run(
    struct gw_portal *p, uint32_t extension, const struct gw_script *script)
{
	struct running r = {.p = p, .script = script};
	const struct cl_object *o;
	struct err *e;

	/* The nested statements are retried one by one, never the script. */
	p->spent = true;
	gw_extension_catch_up(p);
	r.catalog = p->env.catalog;
	o = cl_find(r.catalog, CL_EXTENSION, extension);
	if (!o)
		return ERR(p->arena, ERRCODE_SERIALIZATION_FAILURE,
		    "the transaction's schema changes were undone");
	r.extension = &o->u.extension;
	TRY(gw_script_authorize(
	    p, arena_cstr(p->arena, r.extension->name), script));
	r.arena = arena_new(p->arena, "extension script");
	e = expand(&r);
	if (!e)
		e = run_as_script(&r);
	if (e)
		e = err_copy(p->arena, e);
	arena_free(r.arena);
	TRY(e);
	gw_extension_catch_up(p);
	return gw_membership_record(&p->stmt, p->arena, extension, r.catalog);
}
