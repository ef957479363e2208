#include "base/log_queue.h"

#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/list.h"
#include "base/map.h"
#include "base/metrics.h"
#include "base/world_real.h"

/* The quota of a source is a token bucket, in bytes. */
#define BURST      (INT64_C(1) << 20)
#define PER_SECOND (INT64_C(64) << 10)
#define LINE_BYTES 512u /* the fields that every line has */

/* A source's queue holds the events of the largest transaction. */
#define SOURCE_QUEUE_MAX (8u << 20)
/* Beyond this total, a source may queue only one line. */
#define QUEUES_MAX (64u << 20)
/* Further sources share one entry. Only those with a debt or a queue count. */
#define SOURCES_MAX 8192u
#define OTHERS      STR(" kind=others")

#define INLINE_MAX                                                             \
	100u /* lines that a source writes itself in one PAUSE_US              \
	      */
#define PAUSE_US  10000u
#define SECOND_US 1000000u

struct line {
	struct list link;
	struct arena *arena;
	struct str text;
};

struct source {
	struct list link;    /* in `sources` */
	struct list waiting; /* in `turns`, while it has something to write */
	struct arena *arena;
	struct str name;
	int64_t balance;
	uint64_t charged_us;
	struct list lines;
	size_t queued; /* bytes */
	uint64_t left_out, report_us;
	uint64_t inline_until_us;
	unsigned written_inline;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t work = PTHREAD_COND_INITIALIZER;
static struct arena *arena; /* NULL before the first line */
static struct map *by_name;
static struct list sources, turns;
static size_t queued;
static bool has_writer, flushing;

/* Most of a pipe stays free for the other lines, whose writers would block. A
 * socket reports POLLOUT only while a good part of its buffer is free. */
static bool
has_room(size_t bytes)
{
	struct pollfd p = {.fd = STDERR_FILENO, .events = POLLOUT};
	int used = 0, size = fcntl(STDERR_FILENO, F_GETPIPE_SZ);

	if (size > 0 && ioctl(STDERR_FILENO, FIONREAD, &used) == 0)
		return !used || (size_t)used + bytes <= (size_t)size / 4;
	return poll(&p, 1, 0) == 1;
}

/* ---- sources; the caller holds the lock ---- */

static void
refill(struct source *s, uint64_t now_us)
{
	int64_t earned =
	    (int64_t)((now_us - s->charged_us) / 1000) * PER_SECOND / 1000;

	if (!earned)
		return;
	s->balance = s->balance + earned < BURST ? s->balance + earned : BURST;
	s->charged_us = now_us;
}

/* Each call visits two sources and adds at most one, so idle ones cannot pile
 * up. */
static void
forget_idle(uint64_t now_us)
{
	for (int i = 0; i < 2 && !list_empty(&sources); i++) {
		struct source *s =
		    LIST_ENTRY(list_pop(&sources), struct source, link);

		refill(s, now_us);
		if (s->balance < BURST || s->queued || s->left_out ||
		    now_us < s->inline_until_us) {
			list_push(&sources, &s->link);
			continue;
		}
		(void)map_del(by_name, s->name);
		arena_free(s->arena);
	}
}

static struct source *
source_named(struct str name, uint64_t now_us)
{
	struct source *s;
	struct arena *a;

	if (!arena) {
		arena = arena_new(NULL, "log queue");
		by_name = map_new(arena);
		list_init(&sources);
		list_init(&turns);
	}
	forget_idle(now_us);
	if (map_count(by_name) >= SOURCES_MAX && !map_get(by_name, name))
		name = OTHERS;
	if ((s = map_get(by_name, name)) != NULL)
		return s;
	a = arena_new(arena, "log source");
	s = NEW(a, struct source);
	*s = (struct source){.arena = a,
	    .name = arena_str(a, name),
	    .balance = BURST,
	    .charged_us = now_us};
	list_init(&s->lines);
	list_push(&sources, &s->link);
	map_put(by_name, name, s);
	return s;
}

/* ---- the writer ---- */

/* Moves the count of omitted lines into a line. */
static struct str
take_report(struct source *s, struct arena *a, uint64_t now_us)
{
	struct buf fields;

	buf_init(&fields, a);
	buf_printf(
	    &fields, " lines=%" PRIu64 "%.*s", s->left_out, STR_FMT(s->name));
	s->left_out = 0;
	s->report_us = now_us + SECOND_US;
	return log_format(NULL, LOG_WARN, "log", "left_out", &fields);
}

/* Writes the source's next line. Returns false if none is due or fits. */
static bool
write_next(struct source *s)
{
	uint64_t now_us = clock_mono_us();
	struct line *l;

	if (s->left_out && (flushing || now_us >= s->report_us) &&
	    has_room(LINE_BYTES + s->name.len)) {
		struct arena *a = arena_new(NULL, "log line");

		log_write(take_report(s, a, now_us));
		arena_free(a);
		return true;
	}
	if (!s->queued)
		return false;
	l = LIST_ENTRY(s->lines.next, struct line, link);
	if (!has_room(l->text.len))
		return false;
	log_write(l->text);
	s->queued -= l->text.len;
	queued -= l->text.len;
	list_del(&l->link);
	arena_free(l->arena);
	return true;
}

/* A source whose line does not fit keeps its turn, so that short lines cannot
 * starve long ones. Returns whether the writer should pause. */
static bool
take_turn(size_t *idle_turns)
{
	struct source *s = LIST_ENTRY(turns.next, struct source, waiting);
	bool wrote = write_next(s);

	if (!wrote && s->queued)
		return true;
	list_del(&s->waiting);
	if (s->queued || s->left_out)
		list_push(&turns, &s->waiting);
	*idle_turns = wrote ? 0 : *idle_turns + 1;
	return *idle_turns >= map_count(by_name);
}

static void
writer_main(void *arg)
{
	(void)arg;
	for (size_t idle_turns = 0;;) {
		bool pause;

		pthread_mutex_lock(&lock);
		while (list_empty(&turns))
			pthread_cond_wait(&work, &lock);
		pause = take_turn(&idle_turns);
		pthread_mutex_unlock(&lock);
		if (pause) {
			idle_turns = 0;
			(void)usleep(PAUSE_US);
		}
	}
}

/* Precedes the change that gives the source something to write. If the thread
 * cannot start, the next call tries again. */
static void
await_turn(struct source *s)
{
	static void *thread;

	if (!s->queued && !s->left_out)
		list_push(&turns, &s->waiting);
	if (!has_writer)
		has_writer =
		    world_real_try_thread("log", writer_main, NULL, &thread);
	pthread_cond_signal(&work);
}

static void
leave_out(struct source *s)
{
	await_turn(s);
	s->left_out++;
	metric_inc(M_LOG_LINES_DROPPED);
}

/* ---- the interface ---- */

/* A simulation has a sink, and must not depend on the real clock. */
bool
log_admit(struct str source, size_t bytes)
{
	struct source *s;
	uint64_t now_us;
	bool admitted;

	if (log_has_sink())
		return true;
	pthread_mutex_lock(&lock);
	now_us = clock_mono_us();
	s = source_named(source, now_us);
	refill(s, now_us);
	admitted = s->balance > 0;
	if (admitted)
		s->balance -= (int64_t)(LINE_BYTES + bytes);
	else
		leave_out(s);
	pthread_mutex_unlock(&lock);
	return admitted;
}

/* The caller may be a Raft loop, so the writer gets the bulk of a burst. */
static bool
writes_inline(struct source *s, size_t bytes, uint64_t now_us)
{
	if (now_us >= s->inline_until_us) {
		s->inline_until_us = now_us + PAUSE_US;
		s->written_inline = 0;
	}
	return !s->queued && s->written_inline++ < INLINE_MAX &&
	       has_room(bytes);
}

static void
enqueue(struct source *s, struct str text)
{
	struct arena *a = arena_new(s->arena, "queued log line");
	struct line *l = NEW(a, struct line);

	*l = (struct line){.arena = a, .text = arena_str(a, text)};
	await_turn(s);
	list_push(&s->lines, &l->link);
	s->queued += text.len;
	queued += text.len;
}

void
log_queue(struct world *w, enum log_level level, const char *area,
    const char *event, struct str source, const struct buf *fields)
{
	struct str text = log_format(w, level, area, event, fields);
	struct source *s;
	uint64_t now_us;

	if (log_has_sink()) {
		log_write(text);
		return;
	}
	pthread_mutex_lock(&lock);
	now_us = clock_mono_us();
	s = source_named(source, now_us);
	if (writes_inline(s, text.len, now_us))
		log_write(text);
	else if (s->queued >= (queued < QUEUES_MAX ? SOURCE_QUEUE_MAX : 1))
		leave_out(s);
	else
		enqueue(s, text);
	pthread_mutex_unlock(&lock);
}

static bool
has_lost_reader(void)
{
	struct pollfd p = {.fd = STDERR_FILENO};

	return poll(&p, 1, 0) == 1;
}

enum log_outcome
log_try(struct str line)
{
	enum log_outcome outcome = LOG_BUSY;

	pthread_mutex_lock(&lock);
	if (log_has_sink() || has_room(line.len))
		outcome = log_write(line) ? LOG_WRITTEN : LOG_FAILED;
	else if (has_lost_reader())
		outcome = LOG_FAILED;
	pthread_mutex_unlock(&lock);
	return outcome;
}

void
log_queue_flush(void)
{
	for (uint64_t end_us = clock_mono_us() + SECOND_US;
	     clock_mono_us() < end_us; (void)usleep(PAUSE_US)) {
		bool done;

		pthread_mutex_lock(&lock);
		flushing = true;
		done = !has_writer || list_empty(&turns);
		pthread_mutex_unlock(&lock);
		if (done)
			return;
	}
}

void
log_put_host(struct buf *source, const char *peer)
{
	const char *port = strrchr(peer, ':');

	log_put_text(source, "host",
	    port ? str_of(peer, (size_t)(port - peer)) : str_c(peer),
	    LINE_BYTES);
}
