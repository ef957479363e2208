/* The fiber that starts the jobs of pg_cron, if its gateway gets the lock. */
#ifndef GATEWAY_CRON_LAUNCHER_H
#define GATEWAY_CRON_LAUNCHER_H

struct gw_worker;

/* For one worker of each gateway. The fiber ends with the worker. */
void gw_cron_start(struct gw_worker *w);

#endif
