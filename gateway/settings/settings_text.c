/* The values of a SET statement as one text. */
#include "base/buf.h"
#include "gateway/settings/settings_int.h"

/* One value of SET as text. */
static struct err *
arg_text(struct arena *a, const struct sql_expr *e, const char **out)
{
	switch (e->kind) {
	case SQL_E_STRING:
	case SQL_E_NUMERIC:
		*out = e->u.text;
		return NULL;
	case SQL_E_INT:
		*out = arena_printf(a, "%lld", (long long)e->u.integer);
		return NULL;
	case SQL_E_BOOL:
		*out = e->u.boolean ? "true" : "false";
		return NULL;
	case SQL_E_CAST: /* SET TIME ZONE INTERVAL '...' */
		*out = arena_printf(a, "INTERVAL '%s'", e->args[0]->u.text);
		return NULL;
	default:
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "the value of a configuration parameter must be a "
		    "constant");
	}
}

/* In a list, a name that is no plain identifier keeps its quotes. */
static void
put_list_item(struct buf *b, const char *text)
{
	bool plain = *text && !(*text >= '0' && *text <= '9');

	for (const char *p = text; *p && plain; p++)
		plain = (*p >= 'a' && *p <= 'z') || (*p >= '0' && *p <= '9') ||
			*p == '_';
	if (plain)
		buf_str(b, str_c(text));
	else
		buf_quoted(b, str_c(text), '"');
}

struct err *
gw_setting_text(struct arena *a, const char *name, const struct sql_exprs *args,
    const char **out)
{
	const struct setting *d = gw_setting_find(name);
	bool list = d && (d->flags & SETTING_LIST);
	struct buf b;

	ASSERT(args->n > 0);
	if (args->n > 1 && !list)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "SET %s takes only one argument", name);
	if (!list || strcmp(d->name, "search_path") != 0)
		if (args->n == 1)
			return arg_text(a, args->items[0], out);
	buf_init(&b, a);
	for (uint32_t k = 0; k < args->n; k++) {
		const char *text;

		TRY(arg_text(a, args->items[k], &text));
		buf_str(&b, k ? STR(", ") : STR(""));
		if (strcmp(d->name, "search_path") == 0)
			put_list_item(&b, text);
		else
			buf_str(&b, str_c(text));
	}
	*out = buf_cstr(&b);
	return NULL;
}
