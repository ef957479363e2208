/* Lets the scan of a validation continue where another one has stopped. */
#ifndef SQL_CONSTRAINT_POSITION_H
#define SQL_CONSTRAINT_POSITION_H

#include "base/err.h"

/* A position is a primary key, or a key of the index that the scan reads. */
struct sql_position {
	struct str start; /* empty: the first row */
	/* All rows up to this key are valid, `rows` more than before. It may
	 * yield. */
	struct err *(*passed)(struct sql_position *p, struct arena *a,
	    struct str key, uint32_t rows);
};

#endif
