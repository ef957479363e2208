/* A thread that takes a checkpoint when the write-ahead log has grown enough.
 *
 * WiredTiger's own option for this, checkpoint.log_size, is unsafe: writers
 * then signal a condition variable that each WT_CONNECTION.reconfigure frees.
 */
#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/world_real.h"
#include "storage/engine/engine_wt_int.h"

#define CHECK_MS 100
/* Recovery takes about 3 us for each key, however short it is and however well
 * the log compresses it. So a key counts as at least this much log. */
#define KEY_BYTES 64u

struct st_wt_checkpointer {
	struct st_wt *store;
	void *thread;
	int stop; /* an eventfd */
};

struct log_size {
	uint64_t newest; /* the number of the file that is being written */
	uint64_t bytes;  /* without that file, which is preallocated */
};

/* Measures the log files from the number `first` on. */
static struct log_size
measure_log(const char *dir, uint64_t first)
{
	struct log_size size = {first, 0};
	uint64_t newest_bytes = 0;
	const struct dirent *file;
	DIR *d = opendir(dir);

	if (!d)
		return size;
	while ((file = readdir(d))) {
		struct stat st;
		uint64_t number;

		if (!str_has_prefix(str_c(file->d_name), STR(ST_LOG_PREFIX)))
			continue;
		number =
		    strtoull(file->d_name + strlen(ST_LOG_PREFIX), NULL, 10);
		if (number < first ||
		    fstatat(dirfd(d), file->d_name, &st, 0) != 0)
			continue;
		size.bytes += (uint64_t)st.st_size;
		if (number >= size.newest) {
			size.newest = number;
			newest_bytes = (uint64_t)st.st_size;
		}
	}
	closedir(d);
	size.bytes -= newest_bytes;
	return size;
}

int
st_wt_checkpoint(struct st_wt *e, WT_SESSION *s, const char *config)
{
	atomic_store(&e->logged_keys, 0);
	return s->checkpoint(s, config);
}

void
st_wt_checkpoint_once(void *store)
{
	struct st_wt *e = store;
	WT_SESSION *s;
	int r = e->conn->open_session(e->conn, NULL, NULL, &s);

	if (r == 0) {
		r = st_wt_checkpoint(e, s, NULL);
		(void)s->close(s, NULL);
	}
	if (r != 0)
		LOG(NULL, LOG_WARN, "engine", "checkpoint_failed",
		    "error=\"%s\"", wiredtiger_strerror(r));
}

static bool
is_due(struct st_wt *e, uint64_t log_bytes)
{
	uint64_t limit = e->conf.checkpoint_log_bytes;

	return atomic_load(&e->logged_keys) >= limit / KEY_BYTES ||
	       (log_bytes && log_bytes + e->conf.log_file_bytes / 2 >= limit);
}

static void
checkpointer_main(void *arg)
{
	struct st_wt_checkpointer *c = arg;
	const struct engine_config *conf = &c->store->conf;
	WT_CONNECTION *conn = c->store->conn;
	uint64_t first = measure_log(conf->dir, 0).newest;
	struct pollfd stop = {.fd = c->stop, .events = POLLIN};
	WT_SESSION *s;
	int r = conn->open_session(conn, NULL, NULL, &s);

	while (r == 0 && poll(&stop, 1, CHECK_MS) <= 0) {
		if (!is_due(c->store, measure_log(conf->dir, first).bytes))
			continue;
		r = st_wt_checkpoint(c->store, s, NULL);
		first = measure_log(conf->dir, first).newest;
	}
	if (r != 0)
		st_wt_die(c->store, "checkpoint", r);
	(void)s->close(s, NULL);
}

struct st_wt_checkpointer *
st_wt_checkpointer_start(struct st_wt *e)
{
	struct st_wt_checkpointer *c =
	    NEW(e->world->arena, struct st_wt_checkpointer);

	c->store = e;
	c->stop = eventfd(0, EFD_CLOEXEC);
	if (c->stop < 0)
		st_wt_die(e, "eventfd", errno);
	world_real_thread("skaidb-ckpt", checkpointer_main, c, &c->thread);
	return c;
}

void
st_wt_checkpointer_stop(struct st_wt_checkpointer *c)
{
	(void)eventfd_write(c->stop, 1);
	world_real_join(c->thread);
	close(c->stop);
}
