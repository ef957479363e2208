/* What builds of an earlier feature level understand.  The lists behind these
 * functions describe released builds and never change, so every type, function
 * and expression node that is added later needs CL_FEATURE_TYPES without being
 * listed anywhere.  CL_FEATURE_TEXT_SEARCH is needed by the types of text
 * search, by any call that takes or returns one, and by the function ids below.
 */
#ifndef CLUSTER_LEVEL_H
#define CLUSTER_LEVEL_H

#include "cluster/catalog.h"

/* The ids of functions and aggregates that need CL_FEATURE_TEXT_SEARCH. */
#define CL_CONTENT_FUNCTIONS_FROM 1700000u
#define CL_CONTENT_FUNCTIONS_TO   1799999u

/* The ids of functions and aggregates that need level 9. */
#define CL_SAFETY_FUNCTIONS_FROM 2000000u
#define CL_SAFETY_FUNCTIONS_TO   2999999u

/* The ids of functions that need CL_FEATURE_ZONED_CALLS. */
#define CL_ZONED_FUNCTIONS_FROM 3100000u
#define CL_ZONED_FUNCTIONS_TO   3109999u

/* The forms of upgrade/catalog/former.h. */
#define CL_FORMER_FUNCTIONS_FROM 3110000u
#define CL_FORMER_FUNCTIONS_TO   3110099u

/* The results of ex_form_17 (expr/corrected.h). */
#define CL_FUNCTIONS_17_FROM 3110100u
#define CL_FUNCTIONS_17_TO   3110199u
/* Those of ex_form_18, and the binder's own (sql/bind/bind_int.h). */
#define CL_FUNCTIONS_18_FROM 3110200u
#define CL_FUNCTIONS_18_TO   3110299u

/* The ids of functions that need CL_FEATURE_LOCALES. So do the ids from
 * CL_UTF8_VARIANTS on (ex_utf8_variant). */
#define CL_LOCALE_FUNCTIONS_FROM 1063000u
#define CL_LOCALE_FUNCTIONS_TO   1063199u
#define CL_UTF8_VARIANTS         200000000u
/* The ids from here on need CL_FEATURE_TURKIC_CASE (ex_turkic_variant). */
#define CL_TURKIC_VARIANTS 300000000u

/* The lowest feature level whose builds know the type with this OID. */
uint32_t cl_type_level(uint32_t type);
/* The same for the function or aggregate with this id. */
uint32_t cl_function_level(uint64_t id);
/* The lowest feature level whose builds can decode an expression that
 * ex_encode wrote.  Safe on any bytes; empty bytes are no expression. */
uint32_t cl_expr_level(struct str tree);
/* The highest level among the column types of a table, and among the column
 * types and expressions of an index. */
uint32_t cl_table_level(const struct cl_table *t);
uint32_t cl_index_level(const struct cl_index *x);
/* The same for the fields or the base type of a user-defined type. */
uint32_t cl_user_type_level(const struct cl_type *t);

/* Whether a built-in type, or the element type of an array, came after the row
 * tags were used up. Open tables cannot hold it. */
bool cl_is_late_type(uint32_t type);

#endif
