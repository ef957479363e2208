/* The times of the leases that gateways hold (doc/internals/leases.md).
 *
 * RENEW: the holder renews this often.
 * TRUST: it relies on the lease for so long after it sent a request that was
 * answered. LEASE: the granter keeps it for so long after the last request.
 * SILENT: others take the holder for dead after so long.
 *
 * LEASE less TRUST covers clock drift. Processes of two releases work together,
 * so a change must also fit the earlier values. */
#ifndef CLUSTER_LEASES_H
#define CLUSTER_LEASES_H

/* A transaction's row locks. A silent one loses those that another waits for.
 * A new leader waits REPORT for the locks that show a transaction to be alive.
 */
#define CL_ROWS_RENEW_US  1000000u
#define CL_ROWS_SILENT_US 3000000u
#define CL_ROWS_REPORT_US 10000000u
#define CL_ROWS_LEASE_US  15000000u

/* A session's table and advisory locks. A new lock manager keeps inherited
 * locks for one lease. */
#define CL_LOCK_RENEW_US 1000000u
#define CL_LOCK_TRUST_US 10000000u
#define CL_LOCK_LEASE_US 12000000u

/* A worker's cached catalog, and its place in the relay's roster. */
#define CL_CATALOG_RENEW_US 300000u
#define CL_CATALOG_TRUST_US 950000u
#define CL_CATALOG_LEASE_US 1000000u
#define CL_RELAY_SILENT_US  5000000u

/* The gate that a schema change has closed at the workers. */
#define CL_GATE_RENEW_US 1000000u
#define CL_GATE_LEASE_US 3000000u
/* The step of a gate's last letter, which ends the lease early. */
#define CL_GATE_OPEN 2u

/* The history for a worker's snapshots. The nodes' grace period covers a
 * snapshot until its first renewal. */
#define CL_SNAPSHOT_RENEW_US 2000000u
#define CL_SNAPSHOT_LEASE_US 30000000u

/* The history and the status of a backup, a schedule, the archiver or a
 * replication stream. */
#define CL_JOB_RENEW_US     1000000u
#define CL_STREAM_SILENT_US 4000000u
#define CL_JOB_SILENT_US    5000000u
#define CL_JOB_LEASE_US     60000000u
#define CL_ARCHIVE_LEASE_US 900000000ull

/* A parent key's lease ends so long after an applied entry of its group. It is
 * not renewed. */
#define CL_KEY_LEASE CL_STAMP_OF_MS(500)

#if CL_LOCK_TRUST_US >= CL_LOCK_LEASE_US ||                                    \
    CL_CATALOG_TRUST_US >= CL_CATALOG_LEASE_US
#error "a holder must stop trusting a lease before it ends"
#endif
#if 3 * CL_ROWS_RENEW_US > CL_ROWS_SILENT_US ||                                \
    3 * CL_LOCK_RENEW_US > CL_LOCK_TRUST_US ||                                 \
    3 * CL_CATALOG_RENEW_US > CL_CATALOG_TRUST_US ||                           \
    3 * CL_GATE_RENEW_US > CL_GATE_LEASE_US ||                                 \
    3 * CL_SNAPSHOT_RENEW_US > CL_SNAPSHOT_LEASE_US ||                         \
    3 * CL_JOB_RENEW_US > CL_STREAM_SILENT_US
#error "a lease must survive a lost renewal"
#endif

#endif
