#include "base/filestore_keys.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/log.h"

#define KEY_FILE_MAX 4096u

static struct {
	const char *path;
	bool allow_unencrypted;
	struct arena *arena; /* of reloaded keys */
	const struct filestore_keys *_Atomic loaded;
} process = {.path = ""};

static void
erase_keys_ev(void *arg)
{
	explicit_bzero(arg, sizeof(struct filestore_keys));
}

struct err *
filestore_keys_read(struct arena *a, struct filestore_keys **keys)
{
	char text[KEY_FILE_MAX + 1], reason[128];
	struct err *e;
	int fd, code;
	ssize_t n;

	*keys = NULL;
	if (!*process.path)
		return NULL;
	*keys = NEW(a, struct filestore_keys);
	arena_cleanup(a, erase_keys_ev, *keys);
	fd = open(process.path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	n = fd < 0 ? -1 : read(fd, text, sizeof text);
	code = n < 0 ? errno : n > (ssize_t)KEY_FILE_MAX ? EFBIG : 0;
	if (fd >= 0)
		close(fd);
	e = code ? ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		       "could not read backup.key_file: %s",
		       strerror_r(code, reason, sizeof reason))
		 : filestore_keys_parse(a, str_of(text, (size_t)n), *keys);
	explicit_bzero(text, sizeof text);
	(*keys)->allow_unencrypted = process.allow_unencrypted;
	return e;
}

struct err *
filestore_keys_setup(struct arena *a, const char *path, bool allow_unencrypted)
{
	struct filestore_keys *keys;

	process.path = path;
	process.allow_unencrypted = allow_unencrypted;
	process.arena = arena_new(NULL, "backup keys");
	TRY(filestore_keys_read(a, &keys));
	process.loaded = keys;
	return NULL;
}

static bool
has_key(const struct filestore_keys *keys, const struct filestore_key *key)
{
	for (uint32_t i = 0; i < keys->n; i++)
		if (memcmp(&keys->list[i], key, sizeof *key) == 0)
			return true;
	return false;
}

struct err *
filestore_reload_keys(struct arena *a)
{
	const struct filestore_keys *old = process.loaded;
	struct filestore_keys *keys;

	TRY(filestore_keys_read(a, &keys));
	if (!keys || memcmp(keys->list, old->list, sizeof keys->list) == 0)
		return NULL;
	/* The archive could not read its own HEAD. */
	if (!has_key(keys, &old->list[0]))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "backup.key_file lacks the key that is in use; keep that "
		    "key on a later line");
	process.loaded = arena_dup(process.arena, keys, sizeof *keys);
	LOG(NULL, LOG_INFO, "backup", "keys_reloaded", "keys=%u", keys->n);
	return NULL;
}

const struct filestore_keys *
filestore_loaded_keys(void)
{
	return process.loaded;
}

void
filestore_follow_reloads(struct filestore *s)
{
	filestore_share_keys(s, &process.loaded);
}
