/* How cl_each_with_name finds the owner of a NOT NULL constraint.
 *
 * A stored name leads to its table. A derived one, OWNER_COLUMN_not_null,
 * begins with its owner's name, unless that was cut to fit. An owner whose name
 * may be cut is therefore also listed under its stem, which no cut reaches. */
#ifndef CLUSTER_NOT_NULL_NAME_H
#define CLUSTER_NOT_NULL_NAME_H

#include "base/buf.h"

/* The key of the stored name in cl_column.not_null. */
#define CL_NOT_NULL_NAME STR("name")
/* Up to this length, the names of owner and column together are never cut. */
#define CL_NOT_NULL_UNCUT 48u
#define CL_NOT_NULL_STEM  20u

static inline struct str
cl_not_null_stem(struct str name)
{
	return name.len > CL_NOT_NULL_STEM ? str_of(name.p, CL_NOT_NULL_STEM)
					   : STR_NONE;
}

#endif
