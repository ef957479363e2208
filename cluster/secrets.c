#include "cluster/secrets.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/log.h"
#include "base/program.h"
#include "base/text_file.h"
#include "base/verifier.h"

/* Room for a byte order mark, and for one byte too many. */
#define LINE_MAX_BYTES (VERIFIER_PASSWORD_MAX + 4)
#define KEY_FILE_MAX   4096

static struct err *
first_line(struct arena *a, const char *path, struct str *line)
{
	char *text = arena_alloc(a, LINE_MAX_BYTES);
	FILE *f = fopen(path, "re");
	size_t n = f ? fread(text, 1, LINE_MAX_BYTES, f) : 0;
	int error = !f || ferror(f) ? errno : 0;
	struct str rest;

	if (f)
		(void)fclose(f);
	if (error)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "could not read password file \"%s\": %s", path,
		    strerror(error));
	rest = text_without_bom(str_of(text, n));
	*line = text_next_line(&rest);
	if (!line->len)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the first line of password file \"%s\" is empty", path);
	if (text_problem(*line))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "could not read password file \"%s\": %s", path,
		    text_problem(*line));
	return NULL;
}

static struct err *
make_verifier(
    struct world *w, struct arena *a, const struct conf *c, struct str *out)
{
	const char *path = conf_text(c, "bootstrap_password_file");
	struct str password = str_c(conf_text(c, "bootstrap_password"));
	uint8_t salt[VERIFIER_SALT];
	struct verifier given;

	if (*path && password.len)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "bootstrap_password and bootstrap_password_file cannot "
		    "both "
		    "be set");
	if (*path)
		TRY(first_line(a, path, &password));
	if (!password.len || verifier_parse(password, &given)) {
		*out = password;
		return NULL;
	}
	world_random(w, salt, sizeof salt);
	*out = str_c(verifier_make(a, password, salt));
	return out->len ? NULL
			: ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			      "the bootstrap password must not be longer than "
			      "%d bytes",
			      VERIFIER_PASSWORD_MAX);
}

struct err *
cl_bootstrap_verifier(struct world *w, struct arena *a, const struct conf *c,
    bool creating, struct str *verifier)
{
	struct err *e;

	*verifier = STR_NONE;
	e = make_verifier(w, a, c, verifier);
	if (!creating && verifier->len)
		LOG(w, LOG_INFO, "auth", "bootstrap_password_ignored",
		    "message=\"%s\"",
		    "the bootstrap password applies only to a new cluster; "
		    "ALTER "
		    "ROLE changes passwords");
	return creating ? e : NULL;
}

/* As for PostgreSQL's private key, root may let a group read the file. */
void
cl_key_file_check(struct world *w, const char *path)
{
	struct stat st;

	if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) ||
	    !(st.st_mode &
		(st.st_uid == 0 ? S_IWGRP | S_IRWXO : S_IRWXG | S_IRWXO)))
		return;
	LOG(w, LOG_WARN, "auth", "key_file_permissions",
	    "file=\"%s\" mode=%04o message=\"the cluster key file is readable "
	    "or "
	    "writable by other users, and the key gives full access to the "
	    "cluster\" hint=\"Run chmod 0600 on the file.\"",
	    path, st.st_mode & 0777u);
}

struct err *
cl_key_file_read(struct arena *a, const char *path, struct cl_key_file *out)
{
	char text[KEY_FILE_MAX];
	FILE *f = *path ? fopen(path, "re") : NULL;
	size_t n;

	if (!f)
		return err_hint(
		    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			"could not read the cluster key file \"%s\": %s", path,
			*path ? strerror(errno) : "no file name is set"),
		    "Copy the key file from the cluster's first node, and pass "
		    "its path with --cluster-key-file.");
	n = fread(text, 1, sizeof text, f);
	(void)fclose(f);
	return cl_cluster_key_parse(a, path, str_of(text, n), out);
}

struct key_source {
	const char *path;
	struct cl_keyring *keyring;
};

static void
reload_keys_ev(void *arg)
{
	const struct key_source *s = arg;
	const struct cl_cluster_keys *old = cl_keyring_keys(s->keyring), *keys;
	struct arena *a = arena_new(NULL, "cluster key");
	struct cl_key_file file;
	struct err *e = cl_key_file_read(a, s->path, &file);

	if (!e)
		e = cl_keyring_rotate(s->keyring, a, s->path, file);
	keys = cl_keyring_keys(s->keyring);
	if (e) {
		program_reload_failed(
		    "auth", e, "the cluster keys have not changed");
	} else if (keys != old) {
		LOG(NULL, LOG_INFO, "auth", "cluster_key_reloaded",
		    "current=%016" PRIx64 " previous=%s", keys->current->id,
		    keys->previous
			? arena_printf(a, "%016" PRIx64, keys->previous->id)
			: "none");
		cl_key_file_check(NULL, s->path);
	}
	arena_free(a);
}

void
cl_key_file_use(struct arena *a, const char *path, struct cl_key_file file)
{
	struct key_source *s = NEW(a, struct key_source);
	struct stat st;

	*s = (struct key_source){
	    path, cl_keyring_new(arena_new(NULL, "cluster keys"), file)};
	cl_keyring_install(s->keyring);
	/* A pipe can be read only once. */
	if (stat(path, &st) == 0 && S_ISREG(st.st_mode))
		program_on_reload(reload_keys_ev, s);
}
