/* Opens a file store by its address, with the settings of the process. */
#include "base/filestore_conf.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/conf_online.h"
#include "base/filestore_crypt.h"
#include "base/filestore_s3.h"

#define KEY_FILE_MAX 4096u

static struct {
	const char *key_file;
	bool allow_unencrypted;
	struct s3_conf s3;
	struct filestore *simulated;
} process = {.key_file = "", .s3.endpoint = ""};

static struct err *
read_keys(struct arena *a, struct filestore_keys *keys)
{
	int fd = open(process.key_file, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	char text[KEY_FILE_MAX + 1], reason[128];
	ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof text);
	int code = n < 0 ? errno : n > (ssize_t)KEY_FILE_MAX ? EFBIG : 0;
	struct err *e;

	if (fd >= 0)
		close(fd);
	e = code ? ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		       "could not read backup.key_file: %s",
		       strerror_r(code, reason, sizeof reason))
		 : filestore_keys_parse(a, str_of(text, (size_t)n), keys);
	explicit_bzero(text, sizeof text);
	keys->allow_unencrypted = process.allow_unencrypted;
	return e;
}

struct err *
filestore_setup(struct arena *a, const struct conf *c)
{
	struct filestore_keys keys;

	process.key_file = conf_text(c, "backup.key_file");
	process.allow_unencrypted = conf_bool(c, "backup.allow_unencrypted");
	if (*process.key_file)
		TRY(read_keys(a, &keys));
	explicit_bzero(&keys, sizeof keys);
	return filestore_s3_setup(a, c, &process.s3);
}

struct err *
filestore_check_option(
    struct arena *a, const struct conf *c, struct conf_candidate *x)
{
	(void)a;
	(void)c;
	if (filestore_s3_reloads(x->name))
		x->needs_restart = false;
	return NULL;
}

struct err *
filestore_reload(struct arena *a, const struct conf *c)
{
	return filestore_s3_reload(a, c, &process.s3);
}

static void
erase_keys_ev(void *arg)
{
	explicit_bzero(arg, sizeof(struct filestore_keys));
}

void
filestore_simulate(struct filestore *root)
{
	process.simulated = root;
}

static struct err *
open_simulated(struct arena *a, const char *path, struct filestore **out)
{
	struct str top = str_c(filestore_join(a, process.simulated->path, ""));

	if (!str_has_prefix(str_c(path), top))
		return filestore_error(a, ENOENT, "open directory", path);
	return filestore_sub(process.simulated, a, path + top.len, false, out);
}

struct err *
filestore_open(
    struct arena *a, const char *path, bool create, struct filestore **out)
{
	struct filestore_keys *keys = NULL;

	*out = NULL;
	if (process.simulated)
		return open_simulated(a, path, out);
	if (*process.key_file) {
		keys = NEW(a, struct filestore_keys);
		arena_cleanup(a, erase_keys_ev, keys);
		TRY(read_keys(a, keys));
	}
	TRY(filestore_is_remote(path)
		? filestore_s3_open(a, &process.s3, path, out)
		: filestore_dir_open(a, path, create, out));
	if (keys)
		*out = filestore_encrypted(a, *out, keys);
	return NULL;
}
