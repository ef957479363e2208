/* Storage parameters of indexes, with PostgreSQL's names and limits. */
#include "cluster/options.h"
#include "expr/type.h"
#include "gateway/commands/index/index.h"
#include "gateway/schema/table_options.h"
#include "sql/define/bind_opclass.h"

enum parameter_type { BOOLEAN, INTEGER, BUFFERING, WORD };

static const struct parameter {
	const char *method, *name;
	enum parameter_type type;
	int32_t min, max;
} parameters[] = {
    {"btree", "fillfactor", INTEGER, 10, 100},
    {"btree", "deduplicate_items", BOOLEAN, 0, 0},
    {"hash", "fillfactor", INTEGER, 10, 100},
    {"gist", "fillfactor", INTEGER, 10, 100},
    {"gist", "buffering", BUFFERING, 0, 0},
    {"spgist", "fillfactor", INTEGER, 10, 100},
    {"gin", "fastupdate", BOOLEAN, 0, 0},
    {"gin", "gin_pending_list_limit", INTEGER, 64, INT32_MAX},
    {"brin", "pages_per_range", INTEGER, 1, 131072},
    {"brin", "autosummarize", BOOLEAN, 0, 0},
    {"search", "analyzer", WORD, 0, 0}, /* index_search.c checks it */
    {"search", "refresh_ms", INTEGER, 0, INT32_MAX},
    {"hnsw", "m", INTEGER, 2, 100},
    {"hnsw", "ef_construction", INTEGER, 4, 1000},
    {"ivfflat", "lists", INTEGER, 1, 32768},
};

static struct err *
invalid(struct arena *a, const char *type, const struct parameter *p,
    const char *text)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "invalid value for %s option \"%s\": %s", type, p->name, text);
}

static struct err *
check_value(struct arena *a, const struct parameter *p, const char *text)
{
	struct str value = str_c(text);
	struct val v;

	if (p->type == WORD)
		return NULL;
	if (p->type == INTEGER)
		return sql_check_number_option(a,
		    &(struct sql_number_option){p->name, p->min, .max = p->max},
		    text);
	if (p->type == BOOLEAN)
		return ex_in(a, &ex_env_default, EX_BOOL, -1, value, &v)
			   ? invalid(a, "boolean", p, text)
			   : NULL;
	if (str_ieq(value, STR("on")) || str_ieq(value, STR("off")) ||
	    str_ieq(value, STR("auto")))
		return NULL;
	return err_detail(invalid(a, "enum", p, text),
	    "Valid values are \"on\", \"off\", and \"auto\".");
}

static const struct parameter *
parameter_of(struct str method, const struct sql_option *o)
{
	for (size_t i = 0; i < sizeof parameters / sizeof *parameters; i++)
		if (!o->space && strcmp(o->name, parameters[i].name) == 0 &&
		    str_eq(method.len ? method : STR("btree"),
			str_c(parameters[i].method)))
			return &parameters[i];
	return NULL;
}

struct err *
gw_index_options_set(struct arena *a, struct str method,
    const struct sql_options *options, struct str *list)
{
	for (uint32_t i = 0; i < options->n; i++) {
		const struct sql_option *o = &options->items[i];
		const struct parameter *p = parameter_of(method, o);
		const char *text = "true";

		if (!p)
			return gw_without_position(gw_option_unknown(a, o));
		if (sql_option_find(options, o->name) != o)
			return gw_without_position(gw_option_repeated(a, o));
		if (o->kind != SQL_OPT_NONE)
			TRY(sql_option_text(a, o, &text));
		TRY(check_value(a, p, text));
		*list = cl_options_set(a, *list, str_c(o->name), str_c(text));
	}
	return NULL;
}

struct err *
gw_key_clauses_read(struct arena *a, const struct sql_constraint *c,
    uint32_t n_columns, struct gw_key_clauses *out)
{
	struct str *include = NEW_N(a, struct str, c->n_including + 1);

	*out = (struct gw_key_clauses){include, c->n_including, STR_NONE};
	if (n_columns + c->n_including > CL_INDEX_COLUMNS_MAX)
		return ERR(a, ERRCODE_TOO_MANY_COLUMNS,
		    "cannot use more than %d columns in an index",
		    CL_INDEX_COLUMNS_MAX);
	for (uint32_t i = 0; i < c->n_including; i++)
		include[i] = str_c(c->including[i]);
	TRY(gw_check_tablespace(a, c->tablespace));
	return gw_index_options_set(a, STR_NONE, &c->options, &out->options);
}
