/* The options of the wal2json plugin. */
#include <ctype.h>

#include "gateway/replication/wal2json.h"

#define VERSION_MAX 2u

static struct err *
bad_value(
    struct arena *a, const char *sqlstate, const struct wire_param_pair *option)
{
	return ERR(a, sqlstate,
	    "could not parse value \"%.*s\" for parameter \"%.*s\"",
	    STR_FMT(option->value), STR_FMT(option->name));
}

/* ---- lists ---- */

static void
skip_spaces(struct str *text)
{
	while (text->len && isspace((unsigned char)*text->p))
		*text = str_skip(*text, 1);
}

static bool
take_char(struct str *text, char c)
{
	if (!text->len || *text->p != c)
		return false;
	*text = str_skip(*text, 1);
	return true;
}

/* Takes the text up to a space, a comma or `end`. A backslash makes the next
 * character part of it. */
static struct str
take_word(struct arena *a, struct str *text, char end, bool has_wildcard)
{
	size_t i = 0;
	struct buf word;

	buf_init(&word, a);
	for (; i < text->len; i++) {
		char c = text->p[i];

		if (c == ',' || c == end || isspace((unsigned char)c))
			break;
		i += c == '\\' && i + 1 < text->len;
		buf_u8(&word, (uint8_t)text->p[i]);
	}
	has_wildcard &= i == 1 && *text->p == '*';
	*text = str_skip(*text, i);
	return has_wildcard ? STR_NONE : str_c(buf_cstr(&word));
}

/* Appends the items of `text`. Returns false if it is malformed. */
static bool
read_list(
    struct arena *a, struct str text, bool of_tables, struct gw_json_list *list)
{
	list->given = true;
	skip_spaces(&text);
	if (!text.len)
		return true;
	do {
		struct gw_json_pattern item = {STR_NONE, STR_NONE};

		skip_spaces(&text);
		if (!text.len || *text.p == ',')
			return false;
		if (of_tables)
			item.schema = take_word(a, &text, '.', true);
		if (of_tables && !take_char(&text, '.'))
			return false;
		item.name = take_word(a, &text, ',', of_tables);
		list->items = arena_more(
		    a, list->items, list->n, &list->cap, sizeof *list->items);
		list->items[list->n++] = item;
		skip_spaces(&text);
	} while (take_char(&text, ','));
	return !text.len;
}

bool
gw_json_list_has(
    const struct gw_json_list *list, struct str schema, struct str name)
{
	for (uint32_t i = 0; i < list->n; i++) {
		const struct gw_json_pattern *p = &list->items[i];

		if ((!p->schema.p || str_eq(p->schema, schema)) &&
		    (!p->name.p || str_eq(p->name, name)))
			return true;
	}
	return false;
}

static bool
is_action(struct str word)
{
	return str_eq(word, STR("insert")) || str_eq(word, STR("update")) ||
	       str_eq(word, STR("delete")) || str_eq(word, STR("truncate"));
}

static bool
is_number(struct str word)
{
	uint64_t unused;

	return str_u64(word, &unused);
}

/* ---- options ---- */

static struct err *
read_list_option(struct arena *a, struct arena *keep,
    const struct wire_param_pair *p, struct gw_json_options *o)
{
	const struct list_option {
		const char *name;
		struct gw_json_list *list;
		bool of_tables, replaces;
		bool (*admits)(struct str word);
	} known[] = {{"actions", &o->actions, false, true, is_action},
	    {"add-tables", &o->added_tables, true, true, NULL},
	    {"filter-tables", &o->filtered_tables, true, false, NULL},
	    {"add-msg-prefixes", &o->added_prefixes, false, false, NULL},
	    {"filter-msg-prefixes", &o->filtered_prefixes, false, false, NULL},
	    {"filter-origins", &o->filtered_origins, false, false, is_number}};
	const struct list_option *k = known;

	while (!str_eq(p->name, str_c(k->name)))
		if (++k == known + sizeof known / sizeof *known)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "option \"%.*s\" = \"%.*s\" is unknown",
			    STR_FMT(p->name), STR_FMT(p->value));
	if (k->replaces)
		k->list->n = 0;
	if (!read_list(keep, p->value, k->of_tables, k->list))
		return bad_value(a, ERRCODE_INVALID_NAME, p);
	for (uint32_t i = 0; k->admits && i < k->list->n; i++)
		if (!k->admits(k->list->items[i].name))
			return bad_value(a, ERRCODE_INVALID_PARAMETER_VALUE, p);
	return NULL;
}

static struct err *
read_version(struct arena *a, const struct wire_param_pair *p, uint64_t *out)
{
	if (!str_u64(p->value, out))
		return bad_value(a, ERRCODE_INVALID_PARAMETER_VALUE, p);
	if (*out && *out <= VERSION_MAX)
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "client sent format-version=%.*s but the server supports 1 to %u",
	    STR_FMT(p->value), VERSION_MAX);
}

static struct err *
read_option(struct arena *a, struct arena *keep,
    const struct wire_param_pair *p, struct gw_json_options *o)
{
	const struct {
		const char *name;
		bool *value;
	} flags[] = {{"include-xids", &o->xids},
	    {"include-timestamp", &o->timestamp},
	    {"include-origin", &o->origin}, {"include-lsn", &o->lsn},
	    {"include-transaction", &o->transaction},
	    {"include-schemas", &o->schemas}, {"include-types", &o->types},
	    {"include-typmod", &o->typmod},
	    {"include-type-oids", &o->type_oids},
	    {"include-domain-data-type", &o->base_types},
	    {"include-column-positions", &o->positions},
	    {"include-not-null", &o->not_null},
	    {"include-default", &o->defaults}, {"include-pk", &o->primary_key},
	    {"numeric-data-types-as-string", &o->numbers_as_strings},
	    {"pretty-print", &o->pretty}, {"write-in-chunks", &o->in_chunks}};

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		if (str_eq(p->name, str_c(flags[i].name)))
			return gw_option_bool(a, p, flags[i].value);
	return str_eq(p->name, STR("format-version"))
		   ? read_version(a, p, &o->version)
		   : read_list_option(a, keep, p, o);
}

struct err *
gw_json_options_read(struct arena *a, struct arena *keep,
    const struct wire_param_pair *options, uint32_t n,
    struct gw_json_options *out)
{
	*out = (struct gw_json_options){.version = 1,
	    .transaction = true,
	    .schemas = true,
	    .types = true,
	    .typmod = true};
	for (uint32_t i = 0; i < n; i++)
		TRY(read_option(a, keep, &options[i], out));
	out->base_types &= out->types;
	/* Version 2 accepts these options, and ignores them. */
	if (out->version > 1) {
		out->pretty = false;
		out->typmod = true;
	}
	return NULL;
}
