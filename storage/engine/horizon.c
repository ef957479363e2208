#include "storage/engine/horizon.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "storage/engine/wt_private.h"

#define FORMAT  1u
#define CHECKED (ST_HORIZON_BYTES - 4)
#define BOOT_ID "/proc/sys/kernel/random/boot_id"

static const char torn_note[ST_HORIZON_NOTE] = "torn";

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

/* Fills what the file lacks with zeros. */
static void
read_start(const char *path, void *out, size_t size)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	memset(out, 0, size);
	if (fd < 0)
		return;
	(void)!read(fd, out, size);
	close(fd);
}

struct st_horizon
st_horizon_read(struct arena *a, const char *dir)
{
	uint8_t bytes[ST_HORIZON_BYTES + ST_HORIZON_NOTE];
	const uint8_t *note = bytes + ST_HORIZON_BYTES;
	struct st_horizon h, none = {0};
	char boot[ST_HORIZON_NOTE];
	struct cur c;

	read_start(
	    arena_printf(a, "%s/" ST_HORIZON_FILE, dir), bytes, sizeof bytes);
	read_start(BOOT_ID, boot, sizeof boot);
	c = cur_of(str_of(bytes, sizeof bytes));
	h.torn = none.torn = memcmp(note, torn_note, sizeof torn_note) == 0;
	h.exact = boot[0] && memcmp(note, boot, sizeof boot) == 0;
	if (cur_le32(&c) != FORMAT)
		return none;
	h.mark = cur_le64(&c);
	h.log_file = cur_le32(&c);
	return cur_le32(&c) == st_wal_crc32c(0, bytes, CHECKED) ? h : none;
}

/* A failure matters only if this start is interrupted too. */
void
st_horizon_note_torn(struct arena *a, const char *dir)
{
	int fd = open(arena_printf(a, "%s/" ST_HORIZON_FILE, dir),
	    O_WRONLY | O_DSYNC | O_CLOEXEC);

	if (fd < 0)
		return;
	(void)!pwrite(fd, torn_note, sizeof torn_note, ST_HORIZON_BYTES);
	close(fd);
}

struct err *
st_horizon_open(struct arena *a, const char *dir, struct st_horizon last,
    struct st_horizon_writer *w)
{
	struct err *e;

	w->now = last;
	w->fd = -1;
	read_start(BOOT_ID, w->boot, sizeof w->boot);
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
	uint8_t bytes[ST_HORIZON_BYTES + ST_HORIZON_NOTE];

	st_horizon_encode(&w->now, bytes);
	memcpy(bytes + ST_HORIZON_BYTES, w->boot, sizeof w->boot);
	/* If this fails, an older horizon stays, which is true but not exact.
	 */
	if (pwrite(w->fd, bytes, sizeof bytes, 0) != (ssize_t)sizeof bytes)
		(void)!ftruncate(w->fd, ST_HORIZON_BYTES);
}

void
st_horizon_close(struct st_horizon_writer *w)
{
	close(w->fd);
	close(w->dir_fd);
}
