#include "storage/state/gather.h"

/* A session counts as writing for so long after its last entry. */
#define ACTIVE_US 4000u
/* Nothing waits with fewer sessions, or after a smaller batch. */
#define SESSIONS_MIN 8u
#define ENTRIES_MIN  3u
/* Batches are at most so many flushes apart. */
#define FLUSHES_MAX 4u
#define AVERAGE_OF  8u

/* Session ids are random: any byte is a hash. */
void
st_gather_session(struct st_gather *g, const uint8_t *session, uint64_t now_us)
{
	g->seen_us[session[0] % ST_GATHER_SESSIONS] = now_us;
}

void
st_gather_flushed(
    struct st_gather *g, uint32_t entries, uint64_t begun_us, uint64_t now_us)
{
	uint64_t apart;
	uint32_t active = 0;

	g->flush_us =
	    (g->flush_us * (AVERAGE_OF - 1) + now_us - begun_us) / AVERAGE_OF;
	g->wanted = 0;
	if (entries < ENTRIES_MIN)
		return;
	for (uint32_t i = 0; i < ST_GATHER_SESSIONS; i++)
		active += g->seen_us[i] && g->seen_us[i] + ACTIVE_US > now_us;
	if (active < SESSIONS_MIN)
		return;
	apart = g->flush_us * FLUSHES_MAX;
	g->wanted = active / 2;
	g->until_us =
	    begun_us + (apart < ST_GATHER_MAX_US ? apart : ST_GATHER_MAX_US);
}
