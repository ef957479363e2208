/* What the views of the planner's statistics share. */
#ifndef GATEWAY_SYSTEM_PG_CATALOG_PG_STATS_H
#define GATEWAY_SYSTEM_PG_CATALOG_PG_STATS_H

#include "gateway/analyze/analyze.h"
#include "gateway/system/objects.h"

#define GW_DISTRIBUTION_COLUMNS                                                \
	"inherited bool, null_frac float4, avg_width int4, n_distinct "        \
	"float4, "                                                             \
	"most_common_vals text[], most_common_freqs float4[], "                \
	"histogram_bounds text[], correlation float4, "                        \
	"most_common_elems text[], most_common_elem_freqs float4[], "          \
	"elem_count_histogram float4[]"

/* Sets those columns. */
struct err *gw_set_distribution(struct gw_fill *f, const struct cl_table *t,
    const struct sql_distribution *d);
/* Sets a column of type text[] to the values' text. `dims` may be NULL. */
struct ex_dims;
struct err *gw_set_values(struct gw_fill *f, const char *column,
    const struct val *values, uint32_t n, const struct ex_dims *dims);
/* Sets an array of float4 or float8. Both leave the column NULL if n is 0. */
struct err *gw_set_fractions(struct gw_fill *f, const char *column,
    uint32_t type, const float *fractions, uint32_t n);
/* Whether the role owns the table, and no policy applies to it. */
bool gw_sees_all_rows(const struct gw_fill *f, const struct cl_table *t);

/* Visits the tables among the candidates with their latest analyses, which are
 * NULL if the nodes do not answer. */
typedef struct err *gw_analysis_visit(struct gw_fill *f,
    const struct cl_object *table, const struct cl_analysis *latest);
struct err *gw_each_analysis(struct gw_fill *f,
    const struct gw_candidates *list, gw_analysis_visit *visit);

/* pg_attribute.c */
struct str gw_index_column_name(struct gw_index_column x);

/* ---- pg_stats_ext.c ---- */

/* The names of the bits of cl_statistics.kinds. */
#define GW_STATISTICS_KINDS 3u
extern const char *const gw_statistics_kinds[GW_STATISTICS_KINDS];
/* Prints the expressions of a statistics object. */
struct err *gw_statistics_exprs(
    const struct sql_print *p, uint32_t id, struct str *out);

#endif
