#include "gateway/settings/settings_checks.h"

#include <strings.h>

#include "gateway/settings/settings_int.h"
#include "sql/parse/lex.h"

/* From this encoding on, a character's second byte can look like a backslash.
 */
#define FIRST_CLIENT_ONLY_ENCODING 35

static bool
allows_backslash_quote(const struct gw_settings *s)
{
	const char *mode = gw_setting_get(s, "backslash_quote");

	if (strcmp(mode, "safe_encoding") == 0)
		return gw_settings_derived(s)->charset->id <
		       FIRST_CLIENT_ONLY_ENCODING;
	return strcmp(mode, "on") == 0;
}

static bool
escapes_quote(struct str sql, struct sql_token t)
{
	if (t.kind != SQL_TOK_LITERAL ||
	    (sql.p[t.start] != 'E' && sql.p[t.start] != 'e'))
		return false;
	for (size_t i = t.start; i + 1 < t.end; i++)
		if (sql.p[i] == '\\' && sql.p[++i] == '\'')
			return true;
	return false;
}

struct err *
gw_check_backslash_quote(
    const struct gw_settings *s, struct arena *a, struct str sql)
{
	struct sql_lexer lexer = {sql, 0};
	struct sql_token t;
	int32_t position = 1;

	if (!sql.len || !memchr(sql.p, '\\', sql.len) ||
	    allows_backslash_quote(s))
		return NULL;
	do {
		t = sql_lex_next(&lexer);
		if (t.kind == SQL_TOK_END)
			return NULL;
	} while (!escapes_quote(sql, t));
	for (size_t i = 0; i < t.start; i++)
		position += (sql.p[i] & 0xc0) != 0x80;
	return err_at(
	    err_hint(ERR(a, "22P06", "unsafe use of \\' in a string literal"),
		"Use '' to write quotes in strings. \\' is insecure in "
		"client-only encodings."),
	    position);
}

struct err *
gw_check_body_quotes(
    const struct gw_settings *s, struct arena *a, struct str body)
{
	struct err *e = gw_check_backslash_quote(s, a, body);

	if (e)
		e->position = 0;
	return e;
}

static bool
is_tablespace(const char *name)
{
	return !*name || strcmp(name, "pg_default") == 0 ||
	       strcmp(name, "pg_global") == 0;
}

static struct err *
check_tablespaces(struct arena *a, struct str list)
{
	struct sql_lexer lexer = {list, 0};

	for (struct sql_token t;
	     (t = sql_lex_next(&lexer)).kind != SQL_TOK_END;) {
		const char *name =
		    t.kind == SQL_TOK_WORD ||
			    (t.kind == SQL_TOK_QUOTED && list.p[t.start] == '"')
			? sql_token_name(a, list, t)
			: "";

		if (!is_tablespace(name))
			return ERR(a, ERRCODE_UNDEFINED_OBJECT,
			    "tablespace \"%s\" does not exist", name);
	}
	return NULL;
}

static struct err *
invalid_value(struct arena *a, const char *name, const char *value)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "invalid value for parameter \"%s\": \"%s\"", name, value);
}

struct err *
gw_check_storage_setting(struct arena *a, const char *name, const char *value)
{
	if (strcasecmp(name, "temp_tablespaces") == 0)
		return check_tablespaces(a, str_c(value));
	if (strcasecmp(name, "default_tablespace") == 0 &&
	    !is_tablespace(value))
		return invalid_value(a, name, value);
	if (strcasecmp(name, "default_table_access_method") == 0 &&
	    strcmp(value, "heap") != 0)
		return invalid_value(a, name, value);
	return NULL;
}

static bool
is_check_list(const char *list)
{
	if (!strcasecmp(list, "all") || !strcasecmp(list, "none"))
		return true;
	while (*(list += strspn(list, ", "))) {
		struct str word = str_of(list, strcspn(list, ", "));

		if (!str_ieq(word, STR("shadowed_variables")) &&
		    !str_ieq(word, STR("strict_multi_assignment")) &&
		    !str_ieq(word, STR("too_many_rows")))
			return false;
		list += word.len;
	}
	return true;
}

struct err *
gw_check_plpgsql_setting(struct arena *a, const char *name, const char *value)
{
	bool valid = true, flag;

	if (!strcasecmp(name, "plpgsql.variable_conflict"))
		valid = !strcasecmp(value, "error") ||
			!strcasecmp(value, "use_variable") ||
			!strcasecmp(value, "use_column");
	else if (!strcasecmp(name, "plpgsql.check_asserts") ||
		 !strcasecmp(name, "plpgsql.print_strict_params"))
		valid = gw_setting_parse_bool(value, &flag);
	else if (!strcasecmp(name, "plpgsql.extra_warnings") ||
		 !strcasecmp(name, "plpgsql.extra_errors"))
		valid = is_check_list(value);
	return valid ? NULL : invalid_value(a, name, value);
}

bool
gw_setting_flag(const struct gw_settings *s, const char *name, bool otherwise)
{
	const char *text = gw_setting_get(s, name);
	bool flag;

	return text && gw_setting_parse_bool(text, &flag) ? flag : otherwise;
}
