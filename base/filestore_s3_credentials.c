/* Credentials for S3 from a file that another program renews. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/filestore_s3.h"

#define FILE_MAX 65536u

bool
filestore_s3_is_word(const char *text, const char *forbidden)
{
	for (const char *p = text; *p; p++)
		if (*p <= ' ' || *p > '~' || strchr(forbidden, *p))
			return false;
	return true;
}

/* Takes the text up to the delimiter off `text`, and trims it. */
static struct str
take_until(struct str *text, char delimiter)
{
	struct str item = {text->p, 0};

	while (item.len < text->len && text->p[item.len] != delimiter)
		item.len++;
	*text = str_skip(*text, item.len + 1);
	while (item.len && isspace((uint8_t)item.p[item.len - 1]))
		item.len--;
	while (item.len && isspace((uint8_t)item.p[0]))
		item = str_skip(item, 1);
	return item;
}

bool
filestore_s3_parse_credentials(
    struct arena *a, struct str text, struct s3_conf *conf)
{
	const char *key_id = "", *secret = "", *token = "";
	bool in_default = true;

	while (text.len) {
		struct str line = take_until(&text, '\n');
		struct str name = take_until(&line, '=');
		const char *value = arena_cstr(a, take_until(&line, '\n'));

		if (str_has_prefix(name, STR("[")))
			in_default = str_eq(name, STR("[default]"));
		else if (in_default && str_ieq(name, STR("aws_access_key_id")))
			key_id = value;
		else if (in_default &&
			 str_ieq(name, STR("aws_secret_access_key")))
			secret = value;
		else if (in_default && str_ieq(name, STR("aws_session_token")))
			token = value;
	}
	if (!*key_id || !*secret || !filestore_s3_is_word(key_id, ",") ||
	    !filestore_s3_is_word(secret, "") ||
	    !filestore_s3_is_word(token, ""))
		return false;
	conf->key_id = key_id;
	conf->secret = secret;
	conf->token = token;
	return true;
}

const char *
filestore_s3_load_credentials(struct arena *a, struct s3_conf *conf)
{
	int fd =
	    open(conf->credentials_file, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	char *text = arena_alloc_raw(a, FILE_MAX + 1), reason[128];
	ssize_t n = fd < 0 ? -1 : read(fd, text, FILE_MAX + 1);
	int code = n < 0 ? errno : n > (ssize_t)FILE_MAX ? EFBIG : 0;

	if (fd >= 0)
		close(fd);
	if (code)
		return arena_strdup(a, strerror_r(code, reason, sizeof reason));
	return filestore_s3_parse_credentials(a, str_of(text, (size_t)n), conf)
		   ? NULL
		   : "the default profile has no valid aws_access_key_id and "
		     "aws_secret_access_key";
}

void
filestore_s3_renew(struct s3_store *s)
{
	struct arena *a;

	if (!*s->conf->credentials_file)
		return;
	a = arena_new(NULL, "S3 credentials");
	if (filestore_s3_load_credentials(a, &s->signer)) {
		arena_free(a);
		return;
	}
	arena_free(s->credentials);
	s->credentials = a;
}
