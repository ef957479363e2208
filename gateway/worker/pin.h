/* The one cluster that a gateway process serves.  All its workers share a pin,
 * which is set once: by the setting cluster.id, or by a vote of the seeds.
 * From then on no link to a node of another cluster comes up. */
#ifndef GATEWAY_WORKER_PIN_H
#define GATEWAY_WORKER_PIN_H

#include "cluster/identity.h"
#include "gateway/worker/peer.h"

struct gw_pin;
struct gw_pin_file;

/* The pin must outlive the workers. Any thread may use it. */
struct gw_pin *gw_pin_new(struct arena *a);
/* Returns false, and changes nothing, if the pin is set already. */
bool gw_pin_set(struct gw_pin *pin, const uint8_t id[CL_CLUSTER_ID]);
/* Returns false if the pin is not set yet. */
bool gw_pin_get(const struct gw_pin *pin, uint8_t id[CL_CLUSTER_ID]);
/* Before the workers start: makes the pin remember its cluster in a file. */
void gw_pin_use_file(struct gw_pin *pin, const struct gw_pin_file *file);

/* In a fiber: asks the seeds for their cluster until the pin is set, by this
 * worker or another, or until *stop is true. A majority of the seeds decides at
 * once. Otherwise the seeds that answer within a short time decide, unless they
 * are tied or the file names another cluster. A single seed overrules the file
 * only with a majority of the recorded nodes. */
void gw_pin_choose(struct gw_peers *ps, const struct str *seeds, size_t n_seeds,
    const bool *stop);
/* Returns the pin's file, or NULL. */
const struct gw_pin_file *gw_pin_file_of(const struct gw_pin *pin);
/* Whether a majority of the seeds, or the file, has confirmed the choice. */
bool gw_pin_is_confirmed(const struct gw_pin *pin);

#endif
