#include "sql/parse/annotation.h"

#include <ctype.h>
#include <stdlib.h>

#include "sql/parse/lex.h"

#define OPENING     "/* skaidb:"
#define BLANKS      " \t\r\n"
#define ENTRIES_MAX 32

/* ---- writing ---- */

void
sql_annotation_put(struct buf *entries, const char *name, struct str value)
{
	if (name)
		buf_printf(entries, " %s=", name);
	else
		buf_u8(entries, ',');
	for (size_t i = 0; i < value.len; i++) {
		uint8_t c = (uint8_t)value.p[i];

		if (c < 0x80 &&
		    (isalnum(c) || c == '_' || c == '.' || c == '-'))
			buf_u8(entries, c);
		else
			buf_printf(entries, "%%%02X", (unsigned)c);
	}
}

const char *
sql_annotation_text(struct buf *entries)
{
	if (!entries->len)
		return "";
	return arena_printf(
	    entries->arena, " " OPENING "%s */", buf_cstr(entries));
}

/* ---- reading ---- */

/* The entries of the first annotation that starts a gap between two tokens, or
 * NULL. */
static char *
find(struct arena *a, struct str text)
{
	struct sql_lexer lexer = {.text = text};

	for (size_t end = 0; end < text.len;) {
		struct sql_token t = sql_lex_next(&lexer);
		struct str gap = str_of(text.p + end, t.start - end);
		char *entries, *close;

		end = t.end;
		while (gap.len && isspace((unsigned char)gap.p[0]))
			gap = str_skip(gap, 1);
		if (!str_has_prefix(gap, STR(OPENING)))
			continue;
		entries = arena_cstr(a, str_skip(gap, strlen(OPENING)));
		close = strstr(entries, "*/");
		if (close)
			*close = '\0';
		return entries;
	}
	return NULL;
}

/* Decodes %XX in place. False unless the result is a text that is not empty. */
static bool
decode(char *value)
{
	char *to = value;

	for (const char *p = value; *p; to++) {
		if (*p != '%') {
			*to = *p++;
			continue;
		}
		if (!isxdigit((unsigned char)p[1]) ||
		    !isxdigit((unsigned char)p[2]))
			return false;
		*to = (char)strtol((char[]){p[1], p[2], '\0'}, NULL, 16);
		if (!*to)
			return false;
		p += 3;
	}
	*to = '\0';
	return *value && str_utf8(str_c(value), &(size_t){0});
}

/* An entry with one value is an option with a string, else one with a list. */
static bool
read_entry(struct arena *a, char *entry, struct sql_option *o)
{
	uint32_t cap = 0;

	*o = (struct sql_option){.name = strsep(&entry, "=")};
	for (char *value; (value = strsep(&entry, ","));) {
		struct sql_expr *e = NEW(a, struct sql_expr);

		if (!decode(value))
			return false;
		sql_name_cut(value);
		*e = (struct sql_expr){.kind = SQL_E_STRING, .u.text = value};
		o->list.items = arena_more(a, o->list.items, o->list.n, &cap,
		    sizeof(struct sql_expr *));
		o->list.items[o->list.n++] = e;
		o->text = value;
	}
	o->kind = o->list.n == 1 && !strpbrk(o->text, ", ") ? SQL_OPT_STRING
							    : SQL_OPT_LIST;
	return o->list.n > 0;
}

static void
add_option(struct arena *a, struct sql_options *to, const struct sql_option *o)
{
	struct sql_option *items = NEW_N(a, struct sql_option, to->n + 1);

	if (to->n)
		memcpy(items, to->items, to->n * sizeof *items);
	items[to->n++] = *o;
	to->items = items;
}

static void
add_key(struct arena *a, struct sql_create_table *t, struct sql_exprs key)
{
	struct sql_constraints *list = &t->constraints;
	struct sql_constraint *items =
	    NEW_N(a, struct sql_constraint, list->n + 1);
	const char **columns = NEW_N(a, const char *, key.n);

	for (uint32_t i = 0; i < key.n; i++)
		columns[i] = key.items[i]->u.text;
	if (list->n)
		memcpy(items + 1, list->items, list->n * sizeof *items);
	items[0] = (struct sql_constraint){.kind = SQL_CON_PRIMARY_KEY,
	    .columns = columns,
	    .n_columns = key.n};
	*list = (struct sql_constraints){items, list->n + 1};
}

static void
forget_types(
    struct arena *a, struct sql_create_table *t, struct sql_exprs names)
{
	static const struct sql_typename unknown = {.name.name = "unknown"};

	for (uint32_t i = 0; i < t->n_columns; i++)
		for (uint32_t k = 0; k < names.n; k++)
			if (!strcmp(t->columns[i].name, names.items[k]->u.text))
				t->columns[i].type =
				    arena_dup(a, &unknown, sizeof unknown);
}

static struct err *
make_search(struct arena *a, struct sql_create_index *ci, struct sql_exprs list)
{
	static const char *const options[] = {NULL, "analyzer", "boost"};

	if (list.n != 3 * ci->n_columns || !strcmp(ci->method, "search"))
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "malformed entry in skaidb annotation");
	ci->method = "search";
	for (uint32_t i = 0; i < ci->n_columns; i++) {
		struct sql_expr **values = &list.items[(size_t)3 * i];

		ci->columns[i] =
		    (struct sql_index_elem){.column = values[0]->u.text};
		/* The binder refuses so many columns. */
		for (uint32_t k = 1; k < 3 && i < ENTRIES_MAX; k++)
			add_option(a, &ci->options,
			    &(struct sql_option){.space = values[0]->u.text,
				.name = options[k],
				.kind = SQL_OPT_STRING,
				.text = values[k]->u.text});
	}
	return NULL;
}

static struct err *
apply_entry(struct arena *a, struct sql_stmt *s, const struct sql_option *o)
{
	struct sql_create_table *t = s->u.create_table;

	if (s->kind == SQL_STMT_CREATE_INDEX) {
		if (!strcmp(o->name, "global"))
			return sql_option_bool(
			    a, o, &s->u.create_index->global);
		if (!strcmp(o->name, "search"))
			return make_search(a, s->u.create_index, o->list);
		add_option(a, &s->u.create_index->options, o);
	} else if (!strcmp(o->name, "open") && !t->as) {
		add_key(a, t, o->list);
		t->open = true;
	} else if (!strcmp(o->name, "key") && !t->as) {
		add_key(a, t, o->list);
	} else if (!strcmp(o->name, "constraint") && t->constraints.n &&
		   t->constraints.items[0].kind == SQL_CON_PRIMARY_KEY) {
		t->constraints.items[0].name = o->text;
	} else if (!strcmp(o->name, "untyped") && t->open) {
		forget_types(a, t, o->list);
	} else if (!strcmp(o->name, "keyless") && !t->as) {
		t->open = true;
	} else if (!strcmp(o->name, "mixed") && t->open && t->n_columns) {
		t->n_columns -= !strcmp(
		    t->columns[t->n_columns - 1].name, SQL_TYPES_COLUMN);
		add_option(a, &t->options, o);
	} else {
		add_option(a, &t->options, o);
	}
	return NULL;
}

struct err *
sql_annotation_apply(struct arena *a, struct sql_stmt *s)
{
	char *entries, *rest = NULL;
	uint32_t n = 0;

	if (s->kind != SQL_STMT_CREATE_TABLE &&
	    s->kind != SQL_STMT_CREATE_INDEX)
		return NULL;
	entries = find(a, s->text);
	for (char *entry = entries ? strtok_r(entries, BLANKS, &rest) : NULL;
	     entry; entry = strtok_r(NULL, BLANKS, &rest)) {
		struct sql_option o;

		if (++n > ENTRIES_MAX || !read_entry(a, entry, &o))
			return ERR(a, ERRCODE_SYNTAX_ERROR,
			    "malformed entry in skaidb annotation");
		TRY(apply_entry(a, s, &o));
	}
	return NULL;
}
