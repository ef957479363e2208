/* The parts of the file store on S3. Functions that return an int follow the
 * convention of filestore_backend.h. Real world only. */
#ifndef BASE_FILESTORE_S3_H
#define BASE_FILESTORE_S3_H

#include "base/buf.h"
#include "base/filestore_backend.h"

/* No message may contain one of these texts. */
struct s3_conf {
	const char *endpoint, *region, *ca_file, *key_id, *secret, *token;
	const char *credentials_file; /* empty: the credentials are fixed */
	bool path_style;
	size_t part_size;
	uint64_t timeout_us, retry_us;
	unsigned retries;
};

/* More than the files that a restore merges at once. */
#define S3_CACHED_MAX 36u

struct s3_store {
	struct filestore store;
	const struct s3_conf *conf;
	/* `conf` with the credentials of the last request, and their root
	 * arena.
	 */
	struct s3_conf signer;
	struct arena *credentials;
	const char *scheme; /* with "://" */
	const char *host;
	const char *root;   /* "/bucket"; empty if the host names the bucket */
	const char *prefix; /* empty, or ends in a slash */
	const char *marker; /* the file of filestore_reserve */
	bool reserved;
	bool conditions_work; /* the server has passed the test for swaps */
	void *connections;    /* libcurl's multi handle */
	bool failing;         /* the last request used up its retries */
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
/* The text of the first such field, or "". */
const char *filestore_s3_field(const struct s3_document *d, const char *path);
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

/* ---- filestore_s3_credentials.c ---- */

/* Whether the text can go into a header. */
bool filestore_s3_is_word(const char *text, const char *forbidden);
/* Sets the credentials from the profile "default" of a shared credentials file.
 * Returns false, and changes nothing, unless they are complete. */
bool filestore_s3_parse_credentials(
    struct arena *a, struct str text, struct s3_conf *conf);
/* The same for conf->credentials_file. Returns the problem, or NULL. */
const char *filestore_s3_load_credentials(
    struct arena *a, struct s3_conf *conf);
/* Updates s->signer. It keeps the last credentials while the file is missing or
 * incomplete, since its writer may not replace it atomically. */
void filestore_s3_renew(struct s3_store *s);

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
	const char *root; /* of the XML reply; NULL: none is expected */
	bool lengthy;     /* the server may work for long before it replies */
	bool cleanup;     /* gives up early on a server that is failing */
	bool quiet;       /* keeps the description of an earlier failure */

	/* Results. */
	long status;
	const char *etag;
	bool etag_differs; /* it is an MD5 sum, but not that of `body` */
	uint64_t size;     /* of the whole object, after reading a range */
	struct buf reply;
	struct s3_document document;
};

/* Once, before threads start. */
struct err *filestore_s3_init(struct arena *a);
/* Sends a request, with retries. ENOENT: the object is missing.
 * FILESTORE_MISMATCH: the condition does not hold. */
int filestore_s3_send(
    struct s3_store *s, struct arena *a, struct s3_request *r);
void filestore_s3_disconnect(struct s3_store *s);
/* The failure for a reply that makes no sense. */
int filestore_s3_malformed(void);
/* The failure for an error code in the last reply. */
int filestore_s3_refused(
    const struct s3_store *s, long status, const char *code);

/* ---- filestore_s3_sign.c ---- */

#define S3_HEADERS_MAX 9u

struct s3_headers {
	struct {
		const char *name, *value;
	} list[S3_HEADERS_MAX];
	uint32_t n;
};

/* Add headers in alphabetical order, with names in lower case. */
void filestore_s3_header(
    struct s3_headers *h, const char *name, const char *value);
/* Adds the x-amz headers and the signature. `path` is encoded. */
void filestore_s3_sign(struct arena *a, const struct s3_conf *conf,
    const struct s3_request *r, const char *path, struct s3_headers *h);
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
