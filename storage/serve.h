/* The dispatcher of requests. */
#ifndef STORAGE_SERVE_H
#define STORAGE_SERVE_H

#include "storage/runtime/conn.h"

/* Runs the request and answers it. */
void st_serve(struct st_request *r);

#endif
