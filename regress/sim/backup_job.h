/* A backup into a store in memory, taken by a fiber of a gateway's process. */
#ifndef REGRESS_SIM_BACKUP_JOB_H
#define REGRESS_SIM_BACKUP_JOB_H

#include "regress/sim/drive.h"

struct backup_job {
	struct fleet_gateway *gateway;
	uint32_t boots; /* of the gateway, at the start */
	struct filestore *store;
	/* As in gw_base_target. They may be set until the caller yields. */
	const char *parent;
	uint64_t file_bytes;
	uint32_t resumes_in;
	bool done, succeeded;
	cl_stamp stamp; /* if it has succeeded */
	struct sim_pg_result result;
};

/* Returns NULL if the gateway does not serve. The job lives in the simulation's
 * arena. */
struct backup_job *backup_job_start(struct client *c, uint32_t gateway);
/* Waits until the job or its gateway has ended, and fails the run on an error
 * that no fault explains. */
void backup_job_wait(struct client *c, struct backup_job *j);

/* The same for any store. The wait accepts any error, and returns `succeeded`.
 */
struct backup_job *backup_job_start_to(
    struct client *c, uint32_t gateway, struct filestore *store);
bool backup_job_join(struct client *c, struct backup_job *j);

#endif
