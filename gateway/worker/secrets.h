/* A gateway's rows of skaidb.secrets. */
#ifndef GATEWAY_WORKER_SECRETS_H
#define GATEWAY_WORKER_SECRETS_H

#include "gateway/worker/worker.h"

/* Answers the letter SECRETS_GET. */
void gw_secrets_serve(struct gw_worker *w, struct buf *answer);

#endif
