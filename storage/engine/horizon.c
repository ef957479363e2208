#include "storage/engine/horizon.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "storage/engine/wt_private.h"

#define FORMAT  1u
#define CHECKED (ST_HORIZON_BYTES - 4)

static void
put_le(uint8_t *p, uint64_t v, int bytes)
{
	for (int i = 0; i < bytes; i++)
		p[i] = (uint8_t)(v >> (8 * i));
}

void
st_horizon_encode(const struct st_horizon *h, uint8_t *out)
{
	put_le(out, FORMAT, 4);
	put_le(out + 4, h->mark, 8);
	put_le(out + 12, h->log_file, 4);
	put_le(out + CHECKED, st_wal_crc32c(0, out, CHECKED), 4);
}

struct st_horizon
st_horizon_read(struct arena *a, const char *dir)
{
	const char *path = arena_printf(a, "%s/" ST_HORIZON_FILE, dir);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	uint8_t bytes[ST_HORIZON_BYTES] = {0};
	struct st_horizon h, none = {0};
	struct cur c = cur_of(str_of(bytes, sizeof bytes));
	ssize_t n;

	if (fd < 0)
		return none;
	n = read(fd, bytes, sizeof bytes);
	close(fd);
	if (n != ST_HORIZON_BYTES || cur_le32(&c) != FORMAT)
		return none;
	h.mark = cur_le64(&c);
	h.log_file = cur_le32(&c);
	return cur_le32(&c) == st_wal_crc32c(0, bytes, CHECKED) ? h : none;
}

struct err *
st_horizon_open(struct arena *a, const char *dir, struct st_horizon last,
    struct st_horizon_writer *w)
{
	struct err *e;

	w->now = last;
	w->fd = -1;
	w->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (w->dir_fd >= 0)
		w->fd = openat(w->dir_fd, ST_HORIZON_FILE,
		    O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (w->fd >= 0)
		return NULL;
	e = ERR(a, ERRCODE_IO_ERROR,
	    "could not open \"%s/" ST_HORIZON_FILE "\": %s", dir,
	    strerror(errno));
	if (w->dir_fd >= 0)
		close(w->dir_fd);
	return e;
}

static bool
has_log_file(const struct st_horizon_writer *w, uint32_t number)
{
	char name[sizeof ST_LOG_PREFIX + 10];

	(void)snprintf(name, sizeof name, ST_LOG_PREFIX "%010u", number);
	return faccessat(w->dir_fd, name, F_OK, 0) == 0;
}

uint64_t
st_horizon_next(struct st_horizon_writer *w)
{
	/* The engine may have written and removed several files since. */
	if (!has_log_file(w, w->now.log_file))
		w->now.log_file = st_wal_newest(w->dir_fd);
	while (has_log_file(w, w->now.log_file + 1))
		w->now.log_file++;
	return ++w->now.mark;
}

void
st_horizon_flushed(struct st_horizon_writer *w)
{
	uint8_t bytes[ST_HORIZON_BYTES];

	st_horizon_encode(&w->now, bytes);
	/* If this fails, an older horizon stays, which is true as well. */
	(void)!pwrite(w->fd, bytes, sizeof bytes, 0);
}

void
st_horizon_close(struct st_horizon_writer *w)
{
	close(w->fd);
	close(w->dir_fd);
}
