/* The parts of the file store on S3. Functions that return an int follow the
 * convention of filestore_backend.h. Real world only. */
#ifndef BASE_FILESTORE_S3_H
#define BASE_FILESTORE_S3_H

#include "base/buf.h"
#include "base/filestore_backend.h"

struct conf;

/* No message may contain a text of the next three structs. */

/* The options that only a restart changes. */
struct s3_conf {
	const char *endpoint, *region, *ca_file;
	const char *default_sts_endpoint; /* empty: there is none */
	bool path_style;
	size_t part_size;
	uint64_t timeout_us, retry_us;
	unsigned retries;
};

struct s3_credentials {
	const char *key_id, *secret, *token; /* the token may be empty */
};

enum s3_source { S3_FROM_OPTIONS, S3_FROM_FILE, S3_FROM_WEB_IDENTITY };

/* The options that a reload changes. The texts last as long as the process. */
struct s3_access {
	enum s3_source source; /* of the credentials */
	const char *file;      /* with credentials or a web identity token */
	const char *role, *session, *sts_endpoint; /* of a web identity */
	const char *encryption, *kms_key_id;       /* either may be empty */
};

/* More than the files that a restore merges at once. */
#define S3_CACHED_MAX 36u

struct s3_store {
	struct filestore store;
	const struct s3_conf *conf;
	const char *scheme; /* with "://" */
	const char *host;
	const char *root;   /* "/bucket"; empty if the host names the bucket */
	const char *prefix; /* empty, or ends in a slash */
	const char *marker; /* the file of filestore_reserve */
	bool reserved;
	bool conditions_work; /* the server has passed the test for swaps */
	void *connections;    /* libcurl's multi handle */
	bool failing;         /* the last request used up its retries */
	bool has_worked;      /* the server has accepted a request */
	uint64_t no_cleanup_until_us;
	struct s3_cached *cached[S3_CACHED_MAX]; /* the last used is first */
};

static inline struct s3_store *
s3_of(struct filestore *s)
{
	return CONTAINER(s, struct s3_store, store);
}

struct err *filestore_s3_open(struct arena *a, const struct s3_conf *conf,
    const char *address, struct filestore **out);

/* ---- filestore_s3_parse.c ---- */

/* An element without children. Its path omits the root: "Contents/Key". */
struct s3_field {
	const char *path, *text;
};

struct s3_document {
	const char *root;
	struct s3_field *fields;
	uint32_t n;
};

/* On failure, *out has no fields and its root is empty. */
bool filestore_s3_xml(
    struct arena *a, struct str text, struct s3_document *out);
/* Whether an error document can begin like this text. */
bool filestore_s3_begins_error(struct str text);
/* The text of the first such field, or "". */
const char *filestore_s3_field(const struct s3_document *d, const char *path);
/* The code of the first error that the document reports, or "". */
const char *filestore_s3_error_code(const struct s3_document *d);
/* A server may send the status 200 before it knows the result. Returns the
 * usual status of the error that such a reply reports, and otherwise `status`.
 */
long filestore_s3_status(long status, const struct s3_document *d);
/* Adds the names directly below `prefix` that a page of a listing has. */
bool filestore_s3_names(const struct s3_document *page, const char *prefix,
    struct filestore_names *names);
/* Parses a Content-Range. On success, *first < *end <= *size. */
bool filestore_s3_range(
    const char *text, uint64_t *first, uint64_t *end, uint64_t *size);
/* The host and port of an endpoint; empty if the endpoint is malformed. */
struct str filestore_s3_host(const char *endpoint);
bool filestore_s3_address(struct arena *a, const char *address,
    const char **bucket, const char **prefix);
/* Percent-encodes as Signature Version 4 requires. A path keeps its slashes. */
const char *filestore_s3_escape(struct arena *a, const char *text, bool path);
void filestore_s3_put_element(
    struct buf *b, const char *name, const char *text);
/* Whether the text can go into a header. */
bool filestore_s3_is_word(const char *text, const char *forbidden);
/* Whether the credentials are complete and can go into headers. */
bool filestore_s3_are_valid(const struct s3_credentials *c);
/* Returns a server's error code, or "no error code" if it is malformed or could
 * reveal one of the secrets. Their list ends with NULL. */
const char *filestore_s3_shown_code(
    const char *code, const char *const *secrets);

/* ---- filestore_s3_conf.c ---- */

/* Checks the options and puts them into effect. Call it once, before threads
 * start. `a` and `c` must last as long as the process. */
struct err *filestore_s3_setup(
    struct arena *a, const struct conf *c, struct s3_conf *out);
/* Puts the options of struct s3_access into effect, also for open stores. After
 * an error nothing has changed. */
struct err *filestore_s3_reload(
    struct arena *a, const struct conf *c, const struct s3_conf *conf);
/* Whether filestore_s3_reload reads this option. */
bool filestore_s3_reloads(const char *name);
/* Reads and checks those options, and sends no request. *keys has empty texts
 * for a web identity. */
struct err *filestore_s3_read_access(struct arena *a, const struct conf *c,
    const struct s3_conf *conf, struct s3_access *out,
    struct s3_credentials *keys);
/* The token service that AWS's variables name, or else AWS's own if the S3
 * endpoint is one of AWS, or else "". */
const char *filestore_s3_default_sts(
    struct arena *a, const char *endpoint, const char *region);

/* ---- filestore_s3_http.c ---- */

#define S3_HEADERS_MAX 12u

struct s3_headers {
	struct {
		const char *name, *value;
	} list[S3_HEADERS_MAX];
	uint32_t n;
};

enum s3_outcome {
	S3_DONE,
	S3_MALFORMED,
	S3_BROKEN,
	S3_UNTRUSTED, /* the server's certificate could not be verified */
	S3_TIMED_OUT,
	S3_INTERRUPTED,
	/* These two are not outcomes of filestore_s3_exchange. */
	S3_REFUSED,
	S3_NO_CREDENTIALS
};

/* One HTTP request and its reply. */
struct s3_exchange {
	const char *method, *url, *ca_file;
	struct s3_headers headers;
	const struct str *body; /* NULL: the method has none */
	uint64_t timeout_us;    /* for each 64 kB */
	size_t reply_max;
	struct buf *reply;

	/* After S3_DONE. A missing header is empty, or 0. */
	long status;
	const char *etag, *range, *encryption;
	int64_t date; /* seconds since 1970 */
	/* After S3_BROKEN or S3_UNTRUSTED. It does not name the server. */
	const char *why;
};

/* Once, before threads start. */
struct err *filestore_s3_init(struct arena *a);
/* Add headers in alphabetical order, with names in lower case. */
void filestore_s3_header(
    struct s3_headers *h, const char *name, const char *value);
/* Makes one attempt. *connections is NULL at first, and keeps connections open
 * until filestore_s3_disconnect. */
enum s3_outcome filestore_s3_exchange(
    void **connections, struct arena *a, struct s3_exchange *x);
void filestore_s3_disconnect(void **connections);

/* ---- filestore_s3_sts.c ---- */

struct s3_sts_failure {
	const char *sqlstate, *hint; /* literals; the hint may be NULL */
	const char *text;
	bool is_outage; /* it should end without a change of the options */
};

struct s3_grant {
	struct s3_credentials credentials;
	uint64_t lasts_us; /* more than 0 */
};

/* Reads the token from its file. Returns the problem, or NULL. */
const char *filestore_s3_load_token(
    struct arena *a, const char *path, const char **token);
/* Takes the reply to AssumeRoleWithWebIdentity. `now` is in seconds since 1970.
 * Returns false unless the credentials are valid and expire after `now`. */
bool filestore_s3_parse_grant(
    const struct s3_document *reply, int64_t now, struct s3_grant *out);
/* Makes one attempt to exchange the token for credentials. Returns NULL after
 * success. */
const struct s3_sts_failure *filestore_s3_assume_role(struct arena *a,
    const struct s3_access *access, const char *ca_file, uint64_t timeout_us,
    struct s3_grant *out);

/* ---- filestore_s3_credentials.c ---- */

/* What one attempt of a request is signed with. */
struct s3_signer {
	struct s3_access access;
	struct s3_credentials credentials;
	uint64_t epoch; /* grows when a reload replaces the credentials */
};

/* Reads a text file of at most 64 kB. Returns the problem, or NULL. */
const char *filestore_s3_load_text(
    struct arena *a, const char *path, struct str *out);
/* Takes the profile "default" of a shared credentials file. Returns false, and
 * changes nothing, unless its credentials are valid. */
bool filestore_s3_parse_credentials(
    struct arena *a, struct str text, struct s3_credentials *out);
/* The same for a file. Returns the problem, or NULL. */
const char *filestore_s3_load_credentials(
    struct arena *a, const char *path, struct s3_credentials *out);

/* The next four functions share the state of the process, and are thread-safe.
 */

/* Copies `keys`. An unchanged web identity keeps its credentials. */
void filestore_s3_set_access(
    const struct s3_access *access, const struct s3_credentials *keys);
/* Gives the current credentials, for which it may wait for the token service.
 * Returns NULL after success. */
const struct s3_sts_failure *filestore_s3_signer(
    struct arena *a, const struct s3_conf *conf, struct s3_signer *out);
/* Whether a later signer may have other credentials. */
bool filestore_s3_may_renew(const struct s3_signer *signer);
/* Makes the next signer ask the token service, unless the credentials have been
 * renewed already. Unless they have `expired`, they stay in use if that fails.
 */
void filestore_s3_distrust(const struct s3_signer *signer, bool expired);

/* ---- filestore_s3_request.c ---- */

#define S3_IF_MISSING ""

struct s3_request {
	const char *method;
	const char *name; /* NULL: the bucket */
	/* In the form that is signed: encoded, sorted, and with "=" after each
	 * name. May be NULL. */
	const char *query;
	const char *condition; /* the expected ETag, S3_IF_MISSING or NULL */
	struct str body;
	uint64_t offset; /* of the range to read, if len is not 0 */
	size_t len;
	bool creates;     /* it begins an object, and so names its encryption */
	const char *root; /* of the XML reply; NULL: none is expected */
	bool needs_etag;  /* a reply without one is incomplete */
	bool lengthy;     /* the server may work for long before it replies */
	bool cleanup;     /* gives up early on a server that is failing */
	bool quiet;       /* keeps the description of an earlier failure */

	/* Results. */
	long status; /* by filestore_s3_status */
	const char *etag;
	bool etag_differs; /* it is an MD5 sum, but not that of `body` */
	bool encrypted;    /* the request or the reply names an encryption */
	uint64_t size;     /* of the whole object, after reading a range */
	struct buf reply;
	struct s3_document document;
};

/* Sends a request, with retries. ENOENT: the object is missing.
 * FILESTORE_MISMATCH: the condition does not hold. */
int filestore_s3_send(
    struct s3_store *s, struct arena *a, struct s3_request *r);
/* The failure for a reply that makes no sense. */
int filestore_s3_malformed(void);

/* ---- filestore_s3_sign.c ---- */

/* Adds the x-amz headers and the signature. `path` is encoded. */
void filestore_s3_sign(struct arena *a, const char *region,
    const struct s3_signer *signer, const struct s3_request *r,
    const char *path, struct s3_headers *h);
const char *filestore_s3_hex(struct arena *a, const uint8_t *bytes, size_t n);

/* ---- filestore_s3_read.c ---- */

int filestore_s3_size(
    struct filestore *store, const char *name, uint64_t *size);
int filestore_s3_read(struct filestore *store, const char *name,
    uint64_t offset, void *to, size_t len, size_t *got);
/* Drops a file from the cache; NULL: all files. */
void filestore_s3_forget(struct s3_store *s, const char *name);

/* ---- filestore_s3_write.c ---- */

int filestore_s3_create(struct filestore_file *f);
int filestore_s3_append(struct filestore_file *f, struct str bytes);
int filestore_s3_close(struct filestore_file *f, bool durable);
int filestore_s3_replace(struct filestore *store, struct arena *a,
    const char *name, const struct str *expected, struct str bytes);
/* Tries to remove a file, or its upload if `upload_id` is not NULL. */
void filestore_s3_discard(struct s3_store *s, struct arena *a, const char *name,
    const char *upload_id);

#endif
