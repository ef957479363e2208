/* Samples a replica's rows for the planner's statistics. It takes no lock, and
 * waits for no transaction. */
#ifndef STORAGE_READ_SAMPLE_H
#define STORAGE_READ_SAMPLE_H

#include "storage/runtime/conn.h"

/* Answers SAMPLE_GET. */
struct err *st_sample_serve(struct st_request *r, void *msg);

#endif
