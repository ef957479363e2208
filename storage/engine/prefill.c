#include "storage/engine/prefill.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/world_real.h"

#define SPARE_PREFIX "WiredTigerPreplog."
#define CHECK_US     200000u
#define FLUSHES_MIN  64u
#define SMALL_FLUSH  (16u << 10)
/* A flush of the log never waits behind more than this. */
#define STEP_BYTES (1 << 20)

struct st_prefill {
	struct world *world;
	const char *dir;
	struct timer timer;
	_Atomic uint64_t flushes, bytes; /* since the last look for a file */
	void *thread;                    /* NULL while none runs */
	int fd;                          /* the thread's file */
	off_t size;
	_Atomic bool done, stopping, unsupported;
};

/* WiredTiger may begin to use the file at any moment, so this marks its pages
 * as changed without writing to them. Without readahead each page is cached on
 * its own, and a later flush writes only the pages that it has changed. */
static bool
fill_step(int fd, off_t at, size_t n)
{
	void *m = mmap(NULL, n, PROT_READ | PROT_WRITE, MAP_SHARED, fd, at);
	bool ok;

	if (m == MAP_FAILED)
		return false;
	ok = madvise(m, n, MADV_RANDOM) == 0 &&
	     madvise(m, n, MADV_POPULATE_WRITE) == 0;
	munmap(m, n);
	return ok &&
	       sync_file_range(fd, at, (off_t)n,
		   SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) == 0;
}

static void
fill_main(void *arg)
{
	struct st_prefill *p = arg;
	off_t at = 0;

	while (at < p->size && !atomic_load(&p->stopping)) {
		off_t n = p->size - at < STEP_BYTES ? p->size - at : STEP_BYTES;

		if (!fill_step(p->fd, at, (size_t)n))
			break;
		at += n;
	}
	/* Linux before 5.14 cannot do it at all. */
	atomic_store(&p->unsupported, at == 0);
	atomic_store(&p->done, true);
}

/* Reserved blocks that were never written count as a hole. */
static bool
open_if_unfilled(struct st_prefill *p, int dir_fd, const char *name)
{
	struct stat st;

	p->fd = openat(dir_fd, name, O_RDWR | O_CLOEXEC);
	if (p->fd < 0)
		return false;
	p->size = fstat(p->fd, &st) == 0 ? st.st_size : 0;
	if (p->size > 0 && lseek(p->fd, 0, SEEK_HOLE) < p->size)
		return true;
	close(p->fd);
	return false;
}

static bool
find_unfilled(struct st_prefill *p)
{
	DIR *d = opendir(p->dir);
	const struct dirent *ent;
	bool found = false;

	if (!d)
		return false;
	while (!found && (ent = readdir(d)))
		found = str_has_prefix(str_c(ent->d_name), STR(SPARE_PREFIX)) &&
			open_if_unfilled(p, dirfd(d), ent->d_name);
	closedir(d);
	return found;
}

static bool
flushes_are_small(struct st_prefill *p)
{
	uint64_t flushes;

	if (atomic_load(&p->flushes) < FLUSHES_MIN)
		return false;
	flushes = atomic_exchange(&p->flushes, 0);
	return atomic_exchange(&p->bytes, 0) / flushes < SMALL_FLUSH;
}

static void
join_filler(struct st_prefill *p)
{
	world_real_join(p->thread);
	p->thread = NULL;
	close(p->fd);
}

static void
check_ev(void *arg)
{
	struct st_prefill *p = arg;

	if (p->thread && atomic_exchange(&p->done, false))
		join_filler(p);
	if (!p->thread && !atomic_load(&p->unsupported) &&
	    flushes_are_small(p) && find_unfilled(p))
		world_real_thread("skaidb-prefill", fill_main, p, &p->thread);
	timer_set(p->world, &p->timer, world_mono_us(p->world) + CHECK_US,
	    check_ev, p);
}

struct st_prefill *
st_prefill_start(struct world *w, const char *dir)
{
	struct st_prefill *p = NEW(w->arena, struct st_prefill);

	p->world = w;
	p->dir = dir;
	check_ev(p);
	return p;
}

void
st_prefill_stop(struct st_prefill *p)
{
	timer_clear(p->world, &p->timer);
	atomic_store(&p->stopping, true);
	if (p->thread)
		join_filler(p);
}

void
st_prefill_flushed(struct st_prefill *p, uint64_t bytes)
{
	atomic_fetch_add(&p->bytes, bytes);
	atomic_fetch_add(&p->flushes, 1);
}
