/* The credentials for S3, which all stores of the process share. They come from
 * the options, from a file that another program renews, or from a token
 * service.
 *
 * No thread waits for another one's request to the token service, so each can
 * be canceled on its own. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/filestore_s3.h"
#include "base/log.h"
#include "base/order.h"
#include "base/text_file.h"

#define FILE_MAX 65536u
/* While the credentials are valid, a faulty token service costs one thread at
 * most the first of these times, and then is left alone for up to the second.
 */
#define EARLY_TIMEOUT_US 2000000u
#define EARLY_PAUSE_US   30000000u
/* Requests stop using credentials this long before they expire. */
#define MARGIN_US 60000000u

static struct {
	pthread_mutex_t lock;
	struct s3_signer signer;
	struct arena *arena; /* a root, with the credentials */
	/* Monotonic times of a web identity's credentials; 0: there are none.
	 */
	uint64_t renew_us, expires_us;
} shared = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* ---- files ---- */

const char *
filestore_s3_load_text(struct arena *a, const char *path, struct str *out)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	char *text = arena_alloc_raw(a, FILE_MAX + 1), reason[128];
	ssize_t n = fd < 0 ? -1 : read(fd, text, FILE_MAX + 1);
	int code = n < 0 ? errno : n > (ssize_t)FILE_MAX ? EFBIG : 0;

	if (fd >= 0)
		close(fd);
	*out = text_without_bom(str_of(text, code ? 0 : (size_t)n));
	return code ? arena_strdup(a, strerror_r(code, reason, sizeof reason))
		    : text_problem(*out);
}

/* Takes the text up to the delimiter off `text`, and trims it. */
static struct str
take_until(struct str *text, char delimiter)
{
	struct str item = {text->p, 0};

	while (item.len < text->len && text->p[item.len] != delimiter)
		item.len++;
	*text = str_skip(*text, item.len + 1);
	return text_trimmed(item);
}

static struct str
unquoted(struct str value)
{
	return value.len >= 2 && (value.p[0] == '"' || value.p[0] == '\'') &&
		       value.p[value.len - 1] == value.p[0]
		   ? str_of(value.p + 1, value.len - 2)
		   : value;
}

bool
filestore_s3_parse_credentials(
    struct arena *a, struct str text, struct s3_credentials *out)
{
	struct s3_credentials c = {"", "", ""};
	bool in_default = true;

	while (text.len) {
		struct str line = text_next_line(&text);
		struct str name = take_until(&line, '=');
		const char *value = arena_cstr(a, unquoted(text_trimmed(line)));

		if (str_has_prefix(name, STR("[")))
			in_default = str_has_prefix(name, STR("[default]"));
		else if (in_default && str_ieq(name, STR("aws_access_key_id")))
			c.key_id = value;
		else if (in_default &&
			 str_ieq(name, STR("aws_secret_access_key")))
			c.secret = value;
		else if (in_default && str_ieq(name, STR("aws_session_token")))
			c.token = value;
	}
	if (!filestore_s3_are_valid(&c))
		return false;
	*out = c;
	return true;
}

const char *
filestore_s3_load_credentials(
    struct arena *a, const char *path, struct s3_credentials *out)
{
	struct str text;
	const char *problem = filestore_s3_load_text(a, path, &text);

	if (problem || filestore_s3_parse_credentials(a, text, out))
		return problem;
	return "the default profile has no valid aws_access_key_id and "
	       "aws_secret_access_key";
}

/* ---- the shared state ---- */

static struct s3_credentials
copy(struct arena *a, const struct s3_credentials *c)
{
	return (struct s3_credentials){arena_strdup(a, c->key_id),
	    arena_strdup(a, c->secret), arena_strdup(a, c->token)};
}

/* The caller holds the lock. */
static bool
are_current(const struct s3_credentials *c)
{
	const struct s3_credentials *now = &shared.signer.credentials;

	return shared.arena && strcmp(c->key_id, now->key_id) == 0 &&
	       strcmp(c->secret, now->secret) == 0 &&
	       strcmp(c->token, now->token) == 0;
}

/* The caller holds the lock. */
static void
make_current(const struct s3_credentials *c)
{
	if (are_current(c))
		return;
	arena_free(shared.arena);
	shared.arena = arena_new(NULL, "S3 credentials");
	shared.signer.credentials = copy(shared.arena, c);
}

static bool
is_same_identity(const struct s3_access *x, const struct s3_access *y)
{
	return x->source == S3_FROM_WEB_IDENTITY && y->source == x->source &&
	       strcmp(x->file, y->file) == 0 && strcmp(x->role, y->role) == 0 &&
	       strcmp(x->session, y->session) == 0 &&
	       strcmp(x->sts_endpoint, y->sts_endpoint) == 0;
}

void
filestore_s3_set_access(
    const struct s3_access *access, const struct s3_credentials *keys)
{
	pthread_mutex_lock(&shared.lock);
	if (!is_same_identity(access, &shared.signer.access)) {
		shared.signer.epoch++;
		shared.renew_us = shared.expires_us = 0;
		make_current(keys);
	}
	shared.signer.access = *access;
	pthread_mutex_unlock(&shared.lock);
}

/* Gives new credentials to the signer and, unless a reload has replaced their
 * source in the meantime, to the process. */
static void
adopt(struct arena *a, struct s3_signer *signer, const struct s3_grant *grant,
    uint64_t start_us)
{
	signer->credentials = copy(a, &grant->credentials);
	pthread_mutex_lock(&shared.lock);
	if (signer->epoch == shared.signer.epoch) {
		make_current(&grant->credentials);
		shared.renew_us = start_us + grant->lasts_us / 2;
		shared.expires_us = start_us + grant->lasts_us -
				    u64_min(grant->lasts_us / 10, MARGIN_US);
	}
	pthread_mutex_unlock(&shared.lock);
}

/* The last credentials stay in use while the file is missing or incomplete,
 * since its writer may not replace it atomically. */
static void
renew_from_file(struct arena *a, struct s3_signer *signer)
{
	struct arena *scratch = arena_new(a, "credentials file");
	struct s3_grant grant = {.lasts_us = 0};

	if (!filestore_s3_load_credentials(
		scratch, signer->access.file, &grant.credentials))
		adopt(a, signer, &grant, 0);
	arena_free(scratch);
}

static const struct s3_sts_failure *
renew_from_service(struct arena *a, const char *ca_file, uint64_t timeout_us,
    struct s3_signer *signer)
{
	struct arena *scratch = arena_new(a, "token service");
	uint64_t start_us = clock_mono_us();
	struct s3_sts_failure *kept = NULL;
	struct s3_grant grant;
	const struct s3_sts_failure *failure = filestore_s3_assume_role(
	    scratch, &signer->access, ca_file, timeout_us, &grant);

	if (failure) {
		kept = arena_dup(a, failure, sizeof *failure);
		kept->text = arena_strdup(a, failure->text);
		LOG(NULL, LOG_WARN, "s3", "renewal_failed", "why=\"%s\"",
		    kept->text);
	} else {
		adopt(a, signer, &grant, start_us);
	}
	arena_free(scratch);
	return kept;
}

const struct s3_sts_failure *
filestore_s3_signer(
    struct arena *a, const struct s3_conf *conf, struct s3_signer *out)
{
	uint64_t now_us = clock_mono_us();
	uint64_t early_us = u64_min(conf->timeout_us, EARLY_TIMEOUT_US);
	bool valid, due;

	pthread_mutex_lock(&shared.lock);
	ASSERT(shared.arena);
	*out = shared.signer;
	out->credentials = copy(a, &shared.signer.credentials);
	valid = now_us < shared.expires_us;
	due = valid && now_us >= shared.renew_us;
	if (due)
		shared.renew_us =
		    now_us + early_us +
		    u64_min((shared.expires_us - now_us) / 4, EARLY_PAUSE_US);
	pthread_mutex_unlock(&shared.lock);

	if (out->access.source == S3_FROM_FILE)
		renew_from_file(a, out);
	else if (out->access.source == S3_FROM_WEB_IDENTITY && !valid)
		return renew_from_service(
		    a, conf->ca_file, conf->timeout_us, out);
	else if (due)
		(void)renew_from_service(a, conf->ca_file, early_us, out);
	return NULL;
}

bool
filestore_s3_may_renew(const struct s3_signer *signer)
{
	bool reloaded;

	pthread_mutex_lock(&shared.lock);
	reloaded = signer->epoch != shared.signer.epoch;
	pthread_mutex_unlock(&shared.lock);
	return reloaded || signer->access.source != S3_FROM_OPTIONS;
}

void
filestore_s3_distrust(const struct s3_signer *signer, bool expired)
{
	pthread_mutex_lock(&shared.lock);
	if (are_current(&signer->credentials)) {
		shared.renew_us = 0;
		if (expired)
			shared.expires_us = 0;
	}
	pthread_mutex_unlock(&shared.lock);
}
