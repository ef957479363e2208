/* Where a node shortens its reports of transactions and locks. A reply does not
 * say that it is shortened, so a gateway compares it with these limits. All
 * releases have the same ones. */
#ifndef CLUSTER_REPORT_LIMITS_H
#define CLUSTER_REPORT_LIMITS_H

/* For one Raft group, and for all transaction blocks of a node. A page has room
 * for at least two of each. */
#define CL_REPORT_ENTRIES   1000u
#define CL_REPORT_KEY_BYTES (1u << 20)

#endif
