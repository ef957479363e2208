/* The numbers in the messages of exchanges (doc/internals/exchange.md). */
#ifndef CLUSTER_EXCHANGE_H
#define CLUSTER_EXCHANGE_H

enum cl_exchange_action {
	CL_EXCHANGE_OPEN = 1,
	CL_EXCHANGE_RENEW = 2,
	CL_EXCHANGE_DROP = 3, /* one stream */
	CL_EXCHANGE_CLOSE = 4
};

/* A node closes an exchange that has not been renewed for this long. */
#define CL_EXCHANGE_LEASE_US 15000000u
#define CL_EXCHANGE_RENEW_US 2000000u

/* The most bytes in one EXCHANGE_ROWS. */
#define CL_EXCHANGE_PIECE_MAX (1u << 20)

#endif
