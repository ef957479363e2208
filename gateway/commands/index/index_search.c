/* The options of search indexes. A column's analyzer and boost are kept with
 * the column, so that they follow it when it is renamed. */
#include <math.h>

#include "expr/search/analyzer.h"
#include "expr/search/search.h"
#include "gateway/commands/index/index.h"

static struct err *
read_analyzer(struct arena *a, const struct sql_option *o, struct str *out)
{
	const char *text;

	TRY(sql_option_text(a, o, &text));
	*out = str_c(text);
	if (ex_analyzer_find(*out) && str_eq(*out, ex_analyzer_family(*out)))
		return NULL;
	return err_hint(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "analyzer \"%s\" does not exist", text),
	    "The analyzers are: %s.", ex_analyzer_names(a));
}

static struct err *
read_boost(struct arena *a, const struct sql_option *o, uint32_t *out)
{
	const char *text;
	struct val v;

	TRY(sql_option_text(a, o, &text));
	if (ex_in(a, &ex_env_default, EX_FLOAT8, -1, str_c(text), &v) ||
	    !(v.u.d * EX_SEARCH_BOOST_UNIT >= 1 &&
		v.u.d * EX_SEARCH_BOOST_UNIT <= EX_SEARCH_BOOST_MAX))
		return err_detail(
		    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			"invalid value for option \"%s.boost\": %s", o->space,
			text),
		    "Valid values are between \"0.001\" and \"%u\".",
		    EX_SEARCH_BOOST_MAX / EX_SEARCH_BOOST_UNIT);
	*out = (uint32_t)rint(v.u.d * EX_SEARCH_BOOST_UNIT);
	return NULL;
}

static struct err *
given_twice(struct arena *a, const struct sql_option *o)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "parameter \"%s.%s\" specified more than once", o->space, o->name);
}

static struct err *
read_column_option(struct arena *a, const struct cl_table *t,
    const struct sql_option *o, struct cl_index_column *columns, uint32_t n)
{
	const struct cl_column *named = cl_table_column(t, str_c(o->space));
	struct cl_index_column *c = columns;

	while (c < columns + n && (!named || c->column != named->id))
		c++;
	if (c == columns + n)
		return ERR(a, ERRCODE_UNDEFINED_COLUMN,
		    "column \"%s\" of option \"%s.%s\" is not in the search "
		    "index",
		    o->space, o->space, o->name);
	if (!strcmp(o->name, "analyzer"))
		return c->analyzer.len ? given_twice(a, o)
				       : read_analyzer(a, o, &c->analyzer);
	if (!strcmp(o->name, "boost"))
		return c->boost ? given_twice(a, o)
				: read_boost(a, o, &c->boost);
	return err_hint(
	    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		"unrecognized parameter \"%s.%s\"", o->space, o->name),
	    "The options of a column are analyzer and boost.");
}

struct err *
gw_search_index_options(struct arena *a, const struct cl_table *t,
    const struct sql_options *options, uint32_t level, struct cl_index *x)
{
	struct cl_index_column *columns =
	    arena_dup(a, x->columns, x->n_columns * sizeof *columns);
	struct sql_options own = {
	    NEW_N(a, struct sql_option, options->n + 1), 0};
	const struct sql_option *usual = sql_option_find(options, "analyzer");
	struct str analyzer = STR("standard");

	if (usual)
		TRY(read_analyzer(a, usual, &analyzer));
	for (uint32_t i = 0; i < options->n; i++) {
		const struct sql_option *o = &options->items[i];

		if (o->space)
			TRY(read_column_option(a, t, o, columns, x->n_columns));
		else
			own.items[own.n++] = *o;
	}
	for (uint32_t i = 0; i < x->n_columns; i++) {
		if (!columns[i].analyzer.len)
			columns[i].analyzer = analyzer;
		if (level >= CL_FEATURE_ANALYZER_REVISIONS)
			columns[i].analyzer =
			    ex_analyzer_newest(columns[i].analyzer);
		if (!columns[i].boost)
			columns[i].boost = EX_SEARCH_BOOST_UNIT;
	}
	x->columns = columns;
	return gw_index_options_set(a, x->method, &own, &x->options);
}

struct err *
gw_search_index_check_change(struct arena *a, const struct sql_options *options)
{
	for (uint32_t i = 0; i < options->n; i++)
		if (options->items[i].space ||
		    !strcmp(options->items[i].name, "analyzer"))
			return err_hint(
			    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"changing the analyzers or boosts of a search "
				"index is not supported"),
			    "Create a new search index, and then drop this "
			    "one.");
	return NULL;
}

struct err *
gw_search_index_expected(
    struct arena *a, const struct cl_index *x, const char *name)
{
	if (x && str_eq(x->method, STR("search")))
		return NULL;
	return ERR(
	    a, ERRCODE_WRONG_OBJECT_TYPE, "\"%s\" is not a search index", name);
}
