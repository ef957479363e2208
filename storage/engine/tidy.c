#include "storage/engine/tidy.h"

#define WORTH_BYTES  (8u << 20) /* less is not worth a checkpoint */
#define DROPPED_PART 20u        /* of the files, to disturb a busy node */
#define PURGE_END_US 300000u    /* without a further slice */
#define QUIET_US     5000000u
#define QUIET_BYTES  (256u << 10) /* written in that time, at most */
#define AFTERMATH_US 60000000u
/* On a busy machine a compaction can use up its time before it moves a block.
 */
#define DROP_RETRIES 3u
/* Beside writers, a compaction can end although blocks are not free yet, or a
 * page was just written to the end of the file. So it is repeated after a drop,
 * at these distances, from the last one to the first. */
static const uint64_t repeat_us[] = {45000000, 15000000, 5000000};

void
st_tidy_note(struct st_tidy *t, uint64_t now_us, const struct st_churn *c)
{
	t->since.written += c->written;
	t->since.dropped += c->dropped;
	t->since.trimmed |= c->trimmed;
	if (c->dropped)
		t->dropped_us = now_us;
	if (c->dropped || c->uncommitted)
		t->repeat_from_us = now_us;
	t->quiet_written += c->written + c->dropped;
	if (t->quiet_written > QUIET_BYTES || c->uncommitted) {
		t->quiet_written = 0;
		t->quiet_from_us = now_us;
	}
}

static bool
repeat_is_due(const struct st_tidy *t, uint64_t now_us)
{
	return t->repeats &&
	       now_us >= t->repeat_from_us + repeat_us[t->repeats - 1];
}

bool
st_tidy_follows_drop(const struct st_tidy *t, uint64_t now_us)
{
	return t->since.dropped || t->shrinking || repeat_is_due(t, now_us);
}

bool
st_tidy_begin(struct st_tidy *t, uint64_t now_us, uint64_t file_bytes)
{
	const struct st_churn *c = &t->since;
	bool quiet = now_us >= t->quiet_from_us + QUIET_US;
	bool much = c->written + c->dropped >= WORTH_BYTES;
	bool dropped = c->dropped >= WORTH_BYTES &&
		       c->dropped >= file_bytes / DROPPED_PART &&
		       now_us >= t->dropped_us + PURGE_END_US;
	bool trimmed = c->trimmed && now_us < t->aftermath_until_us;
	bool repeats = repeat_is_due(t, now_us);

	/* On a busy node each checkpoint frees further blocks, so a compaction
	 * could go on for ever. */
	if (!dropped && !repeats && !t->shrinking &&
	    !(quiet && (much || trimmed || t->unfinished)))
		return false;
	if (dropped) {
		t->retries = DROP_RETRIES;
		t->repeats = sizeof repeat_us / sizeof *repeat_us;
	} else if (repeats && !t->shrinking) {
		t->repeats--;
	}
	if (dropped || repeats || t->shrinking)
		t->repeat_from_us = now_us;
	if (much)
		t->aftermath_until_us = now_us + AFTERMATH_US;
	t->since = (struct st_churn){.written = 0};
	t->quiet_from_us = t->unfinished ? t->quiet_from_us : now_us;
	t->unfinished = t->shrinking = false;
	return true;
}

void
st_tidy_end(struct st_tidy *t, bool finished, bool shrank)
{
	t->unfinished = !finished;
	t->shrinking = !finished && (shrank || t->retries > 0);
	if (finished)
		t->retries = 0;
	else if (!shrank && t->retries > 0)
		t->retries--;
}
