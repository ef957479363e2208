#include "gateway/worker/secrets.h"

#include <stdatomic.h>
#include <unistd.h>

#include "base/conf.h"
#include "base/utf8.h"
#include "cluster/secret_list.h"
#include "gateway/worker/peer_renewal.h"

static struct str
gateway_name(const struct gw_worker *w, struct arena *a)
{
	char host[CL_NAME_MAX + 1] = "";

	/* Only a real process has settings. */
	if (!w->settings)
		return STR("simulated");
	(void)gethostname(host, sizeof host - 1);
	return utf8_clip(str_c(arena_printf(a, "%s %s", host,
			     conf_text(w->settings, "listen"))),
	    CL_NAME_MAX);
}

/* Two gateways can have the same name. */
static uint64_t
process_id(struct world *w)
{
	static _Atomic uint64_t id;
	uint64_t none = 0;

	(void)atomic_compare_exchange_strong(
	    &id, &none, world_random_u64(w) | 1);
	return id;
}

void
gw_secrets_serve(struct gw_worker *w, struct buf *answer)
{
	struct arena *a = arena_new(w->world->arena, "secrets");
	struct cl_secret_list list;

	cl_secret_list_init(&list, a, gw_peers_keyring(w->peers), false);
	list.msg.gateway = gateway_name(w, a);
	list.msg.process = process_id(w->world);
	cl_msg_encode(answer, CL_MSG_SECRETS, &list.msg);
	arena_free(a);
}
