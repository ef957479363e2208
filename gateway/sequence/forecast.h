/* Predicts the next value of a sequence from the draws of all workers of this
 * gateway. A prediction counts only if a draw confirms it
 * (doc/internals/leader-evaluation.md). */
#ifndef GATEWAY_SEQUENCE_FORECAST_H
#define GATEWAY_SEQUENCE_FORECAST_H

#include "gateway/sequence/sequence.h"

/* For gw_worker.forecasts. A worker without them creates its own. */
struct gw_forecasts *gw_forecasts_new(struct arena *a);

/* Returns false if the value is unknown, or recent predictions were wrong. */
bool gw_forecast_next(struct gw_worker *w, uint32_t sequence, int64_t *out);

/* The same for a statement that has to restart if the value is wrong. It also
 * returns false for a sequence that is so busy that its draws share requests.
 */
bool gw_forecast_reliable(struct gw_worker *w, uint32_t sequence, int64_t *out);
/* Makes gw_forecast_reliable return false for the next draws. */
void gw_forecast_suspend(struct gw_worker *w, uint32_t sequence);
/* Whether no draw is in flight. */
bool gw_forecast_is_idle(struct gw_worker *w, uint32_t sequence);

/* These surround a draw. The first returns the value that it should get, and
 * the second takes NULL after a failure. */
int64_t gw_forecast_begin(
    struct gw_worker *w, uint32_t sequence, uint64_t want);
void gw_forecast_end(struct gw_worker *w, uint32_t sequence, int64_t expected,
    const struct gw_draw *got);

#endif
