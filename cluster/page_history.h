/* What a page of a raw scan says about the history of its replica. */
#ifndef CLUSTER_PAGE_HISTORY_H
#define CLUSTER_PAGE_HISTORY_H

#include "cluster/msg.h"

/* Whether the replica has discarded row versions that the scan asks for. */
static inline bool
cl_page_lacks_history(const struct cl_page *p)
{
	return p->reason ? p->reason == CL_REFUSE_TOO_OLD ||
			       p->reason == CL_REFUSE_DROPPED
			 : p->exact_from != 0;
}

#endif
