#include "gateway/extension/control.h"

#include <ctype.h>

#include "base/buf.h"
#include "base/text_file.h"
#include "expr/text/charset.h"
#include "sql/parse/lex.h"

/* ---- names ---- */

static struct err *
check_name(struct arena *a, struct str name, const char *kind, const char *noun)
{
	const char *rule = NULL;

	if (!name.len)
		rule = "be empty";
	else if (memmem(name.p, name.len, "--", 2))
		rule = "contain \"--\"";
	else if (name.p[0] == '-' || name.p[name.len - 1] == '-')
		rule = "begin or end with \"-\"";
	else if (memchr(name.p, '/', name.len))
		rule = "contain directory separator characters";
	if (!rule)
		return NULL;
	return err_detail(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			      "invalid %s name: \"%.*s\"", kind, STR_FMT(name)),
	    "%s names must not %s.", noun, rule);
}

struct err *
gw_check_extension_name(struct arena *a, struct str name)
{
	return check_name(a, name, "extension", "Extension");
}

struct err *
gw_check_version_name(struct arena *a, struct str name)
{
	return check_name(a, name, "extension version", "Version");
}

/* ---- lines ---- */

static const char *
skip_blanks(const char *p)
{
	return p + strspn(p, " \t\r");
}

/* Reads the escape after a backslash, and returns the text that follows it. */
static const char *
read_escape(const char *p, struct buf *value)
{
	static const char letters[] = "bfnrt", meanings[] = "\b\f\n\r\t";
	const char *letter = strchr(letters, *p), *start = p;
	unsigned octal = 0;

	while (p - start < 3 && *p >= '0' && *p <= '7')
		octal = octal * 8 + (unsigned)(*p++ - '0');
	if (p > start) {
		buf_u8(value, (uint8_t)octal);
		return p;
	}
	buf_u8(value, (uint8_t)(letter ? meanings[letter - letters] : *p));
	return p + 1;
}

/* Returns the text after the value, or NULL if there is no value. */
static const char *
read_value(const char *p, struct buf *value)
{
	if (*p != '\'') {
		size_t n = strcspn(p, " \t\r#'=");

		buf_put(value, p, n);
		return n ? p + n : NULL;
	}
	for (p++; *p && (*p != '\'' || p[1] == '\'');) {
		if (*p == '\\' && p[1]) {
			p = read_escape(p + 1, value);
			continue;
		}
		buf_u8(value, (uint8_t)*p);
		p += *p == '\'' ? 2 : 1;
	}
	return *p ? p + 1 : NULL;
}

/* Splits "name = value # comment". The name is empty for a line without one.
 * Returns false if the line is malformed. */
static bool
read_line(const char *p, struct str *name, struct buf *value)
{
	*name = str_of(p = skip_blanks(p), 0);
	while (isalnum((unsigned char)*p) || *p == '_' || *p == '.')
		p++;
	name->len = (size_t)(p - name->p);
	p = skip_blanks(p);
	if (name->len)
		p = read_value(skip_blanks(p + (*p == '=')), value);
	if (!p || !str_utf8(buf_view(value), NULL))
		return false;
	p = skip_blanks(p);
	return !*p || *p == '#';
}

/* ---- values ---- */

static struct err *
read_bool(struct arena *a, struct str name, const char *value, bool *out)
{
	static const struct {
		const char *word;
		size_t least; /* letters */
		bool meaning;
	} words[] = {{"true", 1, true}, {"false", 1, false}, {"yes", 1, true},
	    {"no", 1, false}, {"on", 2, true}, {"off", 2, false},
	    {"1", 1, true}, {"0", 1, false}};
	const struct str given = str_c(value);

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (given.len >= words[i].least &&
		    given.len <= strlen(words[i].word) &&
		    str_ieq(given, str_of(words[i].word, given.len))) {
			*out = words[i].meaning;
			return NULL;
		}
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "parameter \"%.*s\" requires a Boolean value", STR_FMT(name));
}

/* Returns the text after one identifier, or NULL if there is none. */
static const char *
read_identifier(const char *p, struct buf *name)
{
	if (*p != '"') {
		for (; *p && !strchr(", \t\r", *p); p++)
			buf_u8(name,
			    (uint8_t)(*p >= 'A' && *p <= 'Z' ? *p + 32 : *p));
		return name->len ? p : NULL;
	}
	for (p++; *p && (*p != '"' || p[1] == '"'); p += *p == '"' ? 2 : 1)
		buf_u8(name, (uint8_t)*p);
	return *p ? p + 1 : NULL;
}

static struct err *
read_names(struct arena *a, struct str parameter, const char *p,
    struct gw_extension_names *out)
{
	*out = (struct gw_extension_names){0};
	if (!*skip_blanks(p))
		return NULL;
	while (out->n < GW_CONTROL_NAMES_MAX) {
		struct buf name;
		char *text;

		buf_init(&name, a);
		p = read_identifier(skip_blanks(p), &name);
		if (!p)
			break;
		sql_name_cut(text = buf_cstr(&name));
		out->items = arena_more(
		    a, out->items, out->n, &out->cap, sizeof *out->items);
		out->items[out->n++] = str_c(text);
		p = skip_blanks(p);
		if (!*p)
			return NULL;
		if (*p++ != ',')
			break;
	}
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "parameter \"%.*s\" must be a list of at most %u extension names",
	    STR_FMT(parameter), GW_CONTROL_NAMES_MAX);
}

/* ---- files ---- */

struct reading {
	struct arena *arena;
	const char *file;
	struct gw_control *control;
	bool secondary;
};

static struct err *
set_parameter(const struct reading *r, struct str name, char *value)
{
	struct gw_control *c = r->control;
	const struct {
		const char *name;
		const char **text;
		bool *flag;
		struct gw_extension_names *names;
		bool primary;
	} all[] = {{"comment", .text = &c->comment},
	    {"default_version", .text = &c->default_version, .primary = true},
	    {"directory", .text = &c->directory, .primary = true},
	    {"encoding", .text = &c->encoding},
	    {"module_pathname", .text = &c->module_pathname},
	    {"no_relocate", .names = &c->no_relocate},
	    {"relocatable", .flag = &c->relocatable},
	    {"requires", .names = &c->required}, {"schema", .text = &c->schema},
	    {"superuser", .flag = &c->superuser},
	    {"trusted", .flag = &c->trusted}};

	for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
		if (!str_eq(name, str_c(all[i].name)))
			continue;
		if (all[i].primary && r->secondary)
			return ERR(r->arena, ERRCODE_SYNTAX_ERROR,
			    "parameter \"%s\" cannot be set in a secondary "
			    "extension control file",
			    all[i].name);
		if (all[i].flag)
			return read_bool(r->arena, name, value, all[i].flag);
		if (all[i].names)
			return read_names(r->arena, name, value, all[i].names);
		if (all[i].text == &c->schema)
			sql_name_cut(value);
		*all[i].text = value;
		return NULL;
	}
	return ERR(r->arena, ERRCODE_SYNTAX_ERROR,
	    "unrecognized parameter \"%.*s\" in file \"%s\"", STR_FMT(name),
	    r->file);
}

static struct err *
check_control(struct arena *a, const struct gw_control *c)
{
	if (c->encoding && !ex_charset_find(str_c(c->encoding)))
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "\"%s\" is not a valid encoding name", c->encoding);
	if (c->schema && !*c->schema)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "parameter \"schema\" must not be empty");
	if (c->relocatable && c->schema)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "parameter \"schema\" cannot be specified when "
		    "\"relocatable\" is true");
	return NULL;
}

struct err *
gw_control_parse(struct arena *a, const char *file, struct str text,
    const struct gw_control *primary, struct gw_control *out)
{
	const struct reading r = {a, file, out, primary != NULL};

	*out = primary ? *primary : (struct gw_control){.superuser = true};
	if (text_problem(text))
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "could not read file \"%s\": %s", file, text_problem(text));
	text = text_without_bom(text);
	for (unsigned number = 1; text.len; number++) {
		const char *line = arena_cstr(a, text_next_line(&text));
		struct buf value;
		struct str name;

		buf_init(&value, a);
		if (!read_line(line, &name, &value))
			return ERR(a, ERRCODE_SYNTAX_ERROR,
			    "syntax error in file \"%s\" line %u", file,
			    number);
		if (name.len)
			TRY(set_parameter(&r, name, buf_cstr(&value)));
	}
	return check_control(a, out);
}
