#include "sql/change/series_rules.h"

struct err *
sql_series_refusal(struct arena *a, struct str table, const char *what)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s is not supported for time-series table \"%.*s\"", what,
	    STR_FMT(table));
}

struct err *
sql_series_refuse(struct arena *a, const struct cl_table *t, const char *what)
{
	return t->series.window_us ? sql_series_refusal(a, t->name, what)
				   : NULL;
}
