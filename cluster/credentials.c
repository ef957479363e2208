#include "cluster/credentials.h"

#include "base/mutate.h"
#include "base/tls.h"
#include "base/tls_trust.h"

#define PAUSE_MIN_US 500000u
#define PAUSE_MAX_US 8000000u
/* With the handshake, a renewal must take less than the 10 s for which a
 * connection to a distrusted node stays open. */
#define SPREAD_US 4000000u

struct cl_credentials
cl_credentials_begin(struct world *w)
{
	struct cl_credentials c = {.tls_generation = tls_generation()};

	if (tls_process()->cluster_mode != TLS_OFF)
		c.renewal_delay_us = world_random_below(w, SPREAD_US);
	return c;
}

bool
cl_credentials_revoked(
    const struct cl_credentials *c, const struct cl_keyring *r)
{
	return (c->key && !cl_keyring_has(r, c->key)) ||
	       (c->via_key && !cl_keyring_has(r, c->via_key));
}

bool
cl_renewal_begin(struct cl_renewal *x, const struct cl_credentials *c,
    const struct cl_keyring *r, uint64_t now_us)
{
	const struct cl_cluster_keys *keys = cl_keyring_keys(r);
	uint64_t tls = tls_generation();

	if ((c->tls_generation == tls && c->key->id == keys->current->id &&
		(!c->via_key || c->via_key->id == keys->current->id)) ||
	    mutate("connection_never_renewed"))
		return false;
	if (x->generation != keys->generation + tls)
		*x = (struct cl_renewal){.generation = keys->generation + tls,
		    .due_us = now_us + c->renewal_delay_us};
	if (now_us < x->due_us)
		return false;
	x->pause_us = x->pause_us ? 2 * x->pause_us : PAUSE_MIN_US;
	if (x->pause_us > PAUSE_MAX_US)
		x->pause_us = PAUSE_MAX_US;
	x->due_us = now_us + x->pause_us;
	return true;
}
