/* The encodings of collations and text search objects. */
#ifndef CLUSTER_CATALOG_TEXT_H
#define CLUSTER_CATALOG_TEXT_H

#include "cluster/catalog.h"

struct reader;

static inline bool
cl_is_text_object(enum cl_kind kind)
{
	return kind == CL_COLLATION || kind == CL_TS_CONFIG ||
	       kind == CL_TS_DICTIONARY;
}

void cl_collation_put(struct buf *b, const struct cl_object *o);
void cl_collation_read(struct reader *r, struct cl_object *o);
void cl_ts_config_put(struct buf *b, const struct cl_object *o);
void cl_ts_config_read(struct reader *r, struct cl_object *o);
void cl_ts_dictionary_put(struct buf *b, const struct cl_object *o);
void cl_ts_dictionary_read(struct reader *r, struct cl_object *o);

#endif
