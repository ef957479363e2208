/* pg_snapshot and txid_snapshot. A value is its canonical text. */
#ifndef EXPR_SCALAR_XID_SNAPSHOT_H
#define EXPR_SCALAR_XID_SNAPSHOT_H

#include "expr/val.h"

#define EX_TXID_SNAPSHOT 2970u
#define EX_PG_SNAPSHOT   5038u

struct ex_xid_snapshot {
	uint64_t xmin, xmax;
	uint64_t *running; /* ascending, from xmin to below xmax */
	uint32_t n;
};

struct val ex_xid_snapshot_value(
    struct arena *a, uint32_t type, const struct ex_xid_snapshot *s);

#endif
