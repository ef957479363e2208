#include "cluster/secrets.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/log.h"
#include "base/verifier.h"

/* Room for a byte order mark, and for one byte too many. */
#define LINE_MAX_BYTES (VERIFIER_PASSWORD_MAX + 4)

static struct err *
first_line(struct arena *a, const char *path, struct str *line)
{
	char *text = arena_alloc(a, LINE_MAX_BYTES);
	FILE *f = fopen(path, "re");
	size_t n = f ? fread(text, 1, LINE_MAX_BYTES, f) : 0;
	int error = !f || ferror(f) ? errno : 0;

	if (f)
		(void)fclose(f);
	if (error)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "could not read password file \"%s\": %s", path,
		    strerror(error));
	*line = str_of(text, 0);
	while (
	    line->len < n && text[line->len] != '\n' && text[line->len] != '\r')
		line->len++;
	if (str_has_prefix(*line, STR("\xef\xbb\xbf")))
		*line = str_skip(*line, 3);
	if (!line->len)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the first line of password file \"%s\" is empty", path);
	if (memchr(line->p, 0, line->len))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "password file \"%s\" contains a zero byte: save it as "
		    "UTF-8 "
		    "text",
		    path);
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
