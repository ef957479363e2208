/* CREATE FUNCTION and CREATE PROCEDURE. */
#include "cluster/roles.h"
#include "gateway/commands/create.h"
#include "gateway/commands/routine/routine.h"
#include "gateway/plpgsql/call.h"
#include "gateway/routine/routine.h"
#include "gateway/session/identity.h"
#include "gateway/settings/settings_checks.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/stored.h"
#include "sql/bind/trace.h"
#include "sql/parse/lex.h"
#include "sql/routine/call.h"

static struct err *
read_language(
    struct gw_portal *p, const struct sql_routine *tree, struct cl_routine *f)
{
	const char *name = tree->language;

	f->language = CL_LANGUAGE_SQL;
	if (!name && !tree->standard_body)
		return ERR(p->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "no language specified");
	if (!name || strcmp(name, "sql") == 0)
		return NULL;
	f->language = CL_LANGUAGE_PLPGSQL;
	if (strcmp(name, "plpgsql") == 0)
		return NULL;
	if (strcmp(name, "c") != 0 && strcmp(name, "internal") != 0)
		return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
		    "language \"%s\" does not exist", name);
	/* Schemas for hosted servers catch this error, and fall back to SQL. */
	if (!cl_role_is_superuser(p->env.catalog, p->env.role) &&
	    !sql_written_for(p->arena, &p->env, SQL_RELEASE_11))
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied for language %s", name);
	return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "language \"%s\" is not supported", name);
}

/* ---- the body ---- */

/* The end of the statement, from RETURN or BEGIN ATOMIC on. */
static struct str
standard_body(struct str text)
{
	struct sql_lexer x = {text, 0};
	struct sql_token t;
	bool past_args = false;
	int depth = 0;

	while ((t = sql_lex_next(&x)).kind != SQL_TOK_END) {
		struct sql_lexer ahead = x;

		depth += sql_token_is_char(text, t, '(') -
			 sql_token_is_char(text, t, ')');
		past_args |= depth > 0;
		if (past_args && !depth &&
		    (sql_token_is_word(text, t, "return") ||
			(sql_token_is_word(text, t, "begin") &&
			    sql_token_is_word(
				text, sql_lex_next(&ahead), "atomic"))))
			break;
	}
	return str_skip(text, t.start);
}

static int
characters(const char *from, const char *to)
{
	int n = 0;

	for (; from < to; from++)
		n += (*from & 0xc0) != 0x80;
	return n;
}

/* Turns a position in the body into one in the client's text. */
static struct err *
in_body(struct gw_portal *p, const struct cl_routine *f, struct err *e)
{
	const struct sql_stmt *stmt = p->st->stmt;
	struct str text = stmt->text, body = f->body.text;
	size_t at = text.len >= body.len ? text.len - body.len + 1 : 0;

	if (!e || !e->position)
		return e;
	while (at && memcmp(text.p + at - 1, body.p, body.len) != 0)
		at--;
	e->position = at ? stmt->position + e->position - 1 +
			       characters(text.p, text.p + at - 1)
			 : 0;
	return e;
}

static bool
is_pseudo_type(uint32_t type)
{
	return type == EX_UNKNOWN || (ex_type_kind(type) == EX_KIND_BUILTIN &&
					 ex_type(type)->category == 'P');
}

static struct err *
check_sql_types(struct arena *a, const struct cl_routine *f)
{
	if (is_pseudo_type(f->returns) && f->returns != EX_RECORD &&
	    f->returns != EX_VOID && !ex_type_is_polymorphic(f->returns))
		return ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "SQL functions cannot return type %s",
		    ex_type_format(a, f->returns, -1));
	for (uint32_t i = 0; i < f->n_args; i++) {
		uint32_t type = f->args[i].type;

		if (!cl_arg_is_input(&f->args[i]) || !is_pseudo_type(type))
			continue;
		if (!ex_type_is_polymorphic(type))
			return ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
			    "SQL functions cannot have arguments of type %s",
			    ex_type_format(a, type, -1));
		if (f->standard_body)
			return ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
			    "SQL function with unquoted function body cannot "
			    "have polymorphic arguments");
	}
	return NULL;
}

static bool
checks_bodies(struct gw_session *s)
{
	return !strcmp(
	    gw_setting_get(gw_session_settings(s), "check_function_bodies"),
	    "on");
}

/* A table can gain a column after a function has begun to return its rows. The
 * function then fails when it is called, but its dump must restore. */
static struct err *
bind_statements(
    struct gw_portal *p, const struct sql_env *env, const struct cl_routine *f)
{
	struct err *e = sql_body_check(p->arena, env, f);
	struct cl_routine without_result = *f;

	if (!err_is(e, ERRCODE_INVALID_FUNCTION_DEFINITION) ||
	    checks_bodies(p->session))
		return e;
	without_result.returns = EX_VOID;
	return sql_body_check(p->arena, env, &without_result);
}

/* A standard body is bound now, and its names keep their meaning. */
static struct err *
bind_standard_body(struct gw_portal *p, struct cl_routine *f)
{
	const struct sql_env *env = sql_recording_env(p->arena, &p->env);
	struct sql_stmt *stmts;
	size_t n;

	TRY(in_body(p, f, sql_body_parse(p->arena, f, &stmts, &n)));
	for (size_t i = 0; i < n; i++)
		if (stmts[i].kind > SQL_STMT_MERGE &&
		    stmts[i].kind != SQL_STMT_UNSUPPORTED)
			return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "%s is not yet supported in unquoted SQL function "
			    "body",
			    sql_tag(&stmts[i]));
	/* See sql_needs_writable. */
	if (!checks_bodies(p->session))
		(void)sql_trace_start(p->arena, env);
	TRY(in_body(p, f, bind_statements(p, env, f)));
	f->body = sql_recorded(env, f->body.text);
	return NULL;
}

static struct err *
read_body(
    struct gw_portal *p, const struct sql_routine *tree, struct cl_routine *f)
{
	bool sql = f->language == CL_LANGUAGE_SQL;

	if (!tree->body == !tree->standard_body)
		return ERR(p->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "%s function body specified",
		    tree->body ? "duplicate" : "no");
	if (tree->standard_body && !sql)
		return ERR(p->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "inline SQL function body only valid for language SQL");
	if (tree->two_bodies)
		return ERR(p->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "only one AS item needed for language \"%s\"",
		    tree->language);
	f->standard_body = tree->standard_body;
	f->body.text =
	    tree->body ? str_c(tree->body) : standard_body(p->st->stmt->text);
	if (sql)
		TRY(check_sql_types(p->arena, f));
	return f->standard_body ? bind_standard_body(p, f) : NULL;
}

/* ---- the check of a body ---- */

struct checking {
	struct gw_portal *p;
	struct sql_env env;
	const struct cl_routine *routine;
};

static struct err *
check_names_ev(void *arg)
{
	struct checking *x = arg;
	struct gw_portal *p = x->p;
	const struct cl_routine *f = x->routine;

	if (!checks_bodies(p->session))
		return NULL;
	if (f->language == CL_LANGUAGE_PLPGSQL)
		return gw_pl_check_types(p->session, p->arena, f);
	gw_identity_renew_path(p->session, &x->env);
	return in_body(p, f, sql_body_check(p->arena, &x->env, f));
}

/* An error that release 0.5.0 did not give is a warning for its programs. */
static struct err *
refuse_or_warn(struct gw_portal *p, struct err *e)
{
	if (!e || str_has_prefix(str_c(e->sqlstate), STR("57")))
		return e;
	if (!sql_written_for(p->arena, &p->env, SQL_RELEASE_11))
		return sql_hint_release_11(e);
	e->severity = ERR_WARNING;
	gw_session_notice(p->session, e);
	return NULL;
}

/* PL/pgSQL has one name space for inputs and outputs. A dump must restore, so
 * without check_function_bodies this only warns. */
static struct err *
check_argument_names(struct gw_portal *p, const struct cl_routine *f)
{
	for (uint32_t i = 0; i < f->n_args; i++)
		for (uint32_t k = 0; k < i && f->args[i].name.len; k++) {
			struct err *e;

			if (!str_eq(f->args[k].name, f->args[i].name))
				continue;
			e = ERR(p->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
			    "parameter name \"%.*s\" used more than once",
			    STR_FMT(f->args[i].name));
			if (checks_bodies(p->session))
				return refuse_or_warn(p, e);
			e->severity = ERR_WARNING;
			gw_session_notice(p->session, e);
		}
	return NULL;
}

static struct err *
check_syntax(struct gw_portal *p, const struct cl_routine *f)
{
	struct gw_session *s = p->session;
	struct sql_stmt *stmts;
	size_t n;

	if (f->language == CL_LANGUAGE_PLPGSQL) {
		TRY(check_argument_names(p, f));
		return gw_pl_check(s, p->arena, f);
	}
	if (!checks_bodies(s))
		return NULL;
	TRY(gw_check_body_quotes(
	    gw_session_settings(s), p->arena, f->body.text));
	return in_body(p, f, sql_parse(p->arena, f->body.text, &stmts, &n));
}

/* Runs once the catalog has the routine, because the body may call it. */
static struct err *
check_body(
    struct gw_portal *p, const struct sql_env *env, const struct cl_routine *f)
{
	struct checking x = {p, *env, f};

	if (f->standard_body)
		return NULL;
	TRY(check_syntax(p, f));
	if (!f->settings.len || !checks_bodies(p->session))
		return check_names_ev(&x);
	return refuse_or_warn(p, gw_routine_with_settings(p->session, p->arena,
				     f, check_names_ev, &x));
}

struct err *
gw_util_create_routine(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_routine *tree = p->st->stmt->u.routine;
	const struct sql_signature *sig = tree->signatures;
	struct cl_routine f = {.owner = gw_session_info(s).role,
	    .name = str_c(sig->name.name),
	    .form =
		tree->word == SQL_WORD_PROCEDURE ? CL_PROCEDURE : CL_FUNCTION,
	    .volatility = CL_VOLATILE};

	if (tree->word == SQL_WORD_AGGREGATE)
		return gw_create_aggregate(s, p);
	TRY(gw_creation_schema(p, &sig->name, false, &f.schema));
	TRY(read_language(p, tree, &f));
	if (f.language == CL_LANGUAGE_SQL)
		TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_LANGUAGE_SQL));
	TRY(gw_routine_read_args(p, sig, &f));
	TRY(gw_routine_read_result(p, tree->returns, &f));
	TRY(gw_routine_read_options(p, tree, &f));
	TRY(read_body(p, tree, &f));
	return gw_routine_store(p, &f, tree->replace, check_body);
}
