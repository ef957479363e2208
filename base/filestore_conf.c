/* Opens a file store by its address, with the settings of the process. */
#include "base/filestore_conf.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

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

/* An error must not show the value. */
static struct err *
take_word(struct arena *a, const struct conf *c, const char *name,
    const char *forbidden, const char **out)
{
	*out = conf_text(c, name);
	if (!**out)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "s3.endpoint requires %s", name);
	return filestore_s3_is_word(*out, forbidden)
		   ? NULL
		   : ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			 "%s contains an invalid character", name);
}

static struct err *
read_credentials(struct arena *a, const struct conf *c, struct s3_conf *s3)
{
	const char *problem;

	if (*s3->credentials_file) {
		problem = filestore_s3_load_credentials(a, s3);
		return problem ? ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				     "could not read s3.credentials_file: %s",
				     problem)
			       : NULL;
	}
	TRY(take_word(a, c, "s3.access_key_id", ",", &s3->key_id));
	TRY(take_word(a, c, "s3.secret_access_key", "", &s3->secret));
	return *s3->token ? take_word(a, c, "s3.session_token", "", &s3->token)
			  : NULL;
}

static struct err *
read_s3(struct arena *a, const struct conf *c, struct s3_conf *s3)
{
	*s3 = (struct s3_conf){.endpoint = conf_text(c, "s3.endpoint"),
	    .ca_file = conf_text(c, "s3.ca_file"),
	    .token = conf_text(c, "s3.session_token"),
	    .credentials_file = conf_text(c, "s3.credentials_file"),
	    .path_style = conf_bool(c, "s3.path_style"),
	    .part_size = (size_t)conf_int(c, "s3.part_size"),
	    .timeout_us = (uint64_t)conf_int(c, "s3.timeout"),
	    .retry_us = (uint64_t)conf_int(c, "s3.retry_time"),
	    .retries = (unsigned)conf_int(c, "s3.retries")};
	if (!*s3->endpoint)
		return NULL;
	if (!filestore_s3_host(s3->endpoint).len)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "s3.endpoint must be https://host[:port] or "
		    "http://host[:port]");
	TRY(take_word(a, c, "s3.region", ":/,", &s3->region));
	TRY(read_credentials(a, c, s3));
	if (*s3->ca_file && access(s3->ca_file, R_OK) != 0)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "could not read s3.ca_file: %s", strerror(errno));
	return filestore_s3_init(a);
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
	return read_s3(a, c, &process.s3);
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
