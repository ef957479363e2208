/* Opens a file store by its address, with the settings of the process. */
#include "base/filestore_conf.h"

#include <errno.h>

#include "base/conf_online.h"
#include "base/filestore_keys.h"
#include "base/filestore_s3.h"

static struct {
	struct s3_conf s3;
	struct filestore *simulated;
} process = {.s3.endpoint = ""};

struct err *
filestore_setup(struct arena *a, const struct conf *c)
{
	TRY(filestore_keys_setup(a, conf_text(c, "backup.key_file"),
	    conf_bool(c, "backup.allow_unencrypted")));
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
	struct filestore_keys *keys;

	*out = NULL;
	if (process.simulated)
		return open_simulated(a, path, out);
	TRY(filestore_keys_read(a, &keys));
	TRY(filestore_is_remote(path)
		? filestore_s3_open(a, &process.s3, path, out)
		: filestore_dir_open(a, path, create, out));
	if (keys)
		*out = filestore_encrypted(a, *out, keys);
	return NULL;
}
