/* Functions that describe an object as the system catalogs show it, which is in
 * the transaction's snapshot (session/txn/txn_definitions.h). They must decide
 * nothing by privileges, and run no code of users. */
#ifndef GATEWAY_SYSTEM_DESCRIBING_H
#define GATEWAY_SYSTEM_DESCRIBING_H

#include "expr/func_define.h"

struct gw_describer {
	struct err *(*body)(const struct ex_ctx *ctx, const struct val *args,
	    uint32_t n, struct val *out);
	bool finds_newer;
};
struct err *gw_describe_call(struct gw_describer how, const struct ex_ctx *ctx,
    const struct val *args, uint32_t n, struct val *out);

#define GW_DESCRIBER(name, finds_newer)                                        \
	BODY(name##_body);                                                     \
	BODY(name)                                                             \
	{                                                                      \
		return gw_describe_call(                                       \
		    (struct gw_describer){name##_body, finds_newer}, ctx,      \
		    args, n, out);                                             \
	}                                                                      \
	BODY(name##_body)

/* Both take the place of BODY. With the first, an object that the snapshot
 * lacks is described as it is now, since the statement can name it. */
#define DEFINITION_BODY(name) GW_DESCRIBER(name, true)
#define SNAPSHOT_BODY(name)   GW_DESCRIBER(name, false)

#endif
