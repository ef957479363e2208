/* The marks of leased and revoked locks (cluster/marks.h). Only their parity
 * and their equality count, so they can wrap. */
#ifndef STORAGE_TXN_MARK_H
#define STORAGE_TXN_MARK_H

#include "cluster/marks.h"

/* A group would never leave one of the reserved versions. */
static inline uint32_t
st_mark_next(uint32_t mark)
{
	_Static_assert(CL_SCHEMA_DROPPED % 2 == 1, "the last mark is odd");
	return mark < CL_SCHEMA_DROPPED - 2 ? mark + 1 : 0;
}

#endif
