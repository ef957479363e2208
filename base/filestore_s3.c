/* A file store on a prefix of an S3 bucket: opening, listing and removing. A
 * folder exists as long as it has a file. */
#include "base/filestore_s3.h"

#include <errno.h>
#include <stdatomic.h>

#include "base/clock.h"
#include "base/log.h"

#define PAGES_MAX         10000u
#define LISTING_BYTES_MAX (256u << 20)
#define DELETE_BATCH      1000u
#define NO_BULK_US        3600000000u

/* Until then, the process removes files one by one. */
static _Atomic uint64_t no_bulk_until_us;

static const char *
folder_prefix(const struct s3_store *s, struct arena *a, const char *folder)
{
	return arena_printf(a, "%s%s%s", s->prefix, folder, *folder ? "/" : "");
}

/* ---- listings ---- */

struct listing {
	struct s3_store *store;
	const char *prefix, *root;
	/* The query for the page after this one, which is empty at first. */
	const char *(*query)(const struct listing *l, struct arena *a,
	    const struct s3_document *page);
	int (*take)(const struct listing *l, struct arena *a,
	    const struct s3_document *page);
	struct filestore_names *names;
};

/* A page must say whether it is the last, or a listing could look complete. */
static int
walk(const struct listing *l, struct arena *parent)
{
	struct arena *a = arena_new(parent, "S3 listing"),
		     *scratch = arena_new(a, "page");
	const char *first = l->query(l, a, &(struct s3_document){0}),
		   *query = first;
	size_t bytes_max = arena_bytes(parent) + LISTING_BYTES_MAX;
	int code = 0;

	for (unsigned n = 1; !code; n++) {
		struct s3_request r = {
		    .method = "GET", .query = query, .root = l->root};
		const char *more;

		arena_reset(scratch);
		code = filestore_s3_send(l->store, scratch, &r);
		if (!code)
			code = l->take(l, scratch, &r.document);
		more = filestore_s3_field(&r.document, "IsTruncated");
		if (code || strcmp(more, "false") == 0)
			break;
		query = l->query(l, a, &r.document);
		if (strcmp(more, "true") != 0 || strcmp(query, r.query) == 0 ||
		    strcmp(query, first) == 0)
			code = filestore_s3_malformed();
		else if (n == PAGES_MAX || arena_bytes(parent) > bytes_max)
			code = filestore_fail(ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    NULL, "the listing is too long");
	}
	arena_free(a);
	return code;
}

/* Returns "name=value&", or nothing for an empty value. */
static const char *
parameter(struct arena *a, const char *name, const char *value)
{
	return *value ? arena_printf(a, "%s=%s&", name,
			    filestore_s3_escape(a, value, false))
		      : "";
}

static const char *
names_query(
    const struct listing *l, struct arena *a, const struct s3_document *page)
{
	return arena_printf(a, "%sdelimiter=%%2F&list-type=2&prefix=%s",
	    parameter(a, "continuation-token",
		filestore_s3_field(page, "NextContinuationToken")),
	    filestore_s3_escape(a, l->prefix, false));
}

static int
take_names(
    const struct listing *l, struct arena *a, const struct s3_document *page)
{
	(void)a;
	return filestore_s3_names(page, l->prefix, l->names)
		   ? 0
		   : filestore_s3_malformed();
}

/* Reservations exclude each other only if a listing shows all earlier writes.
 */
static int
hide_marker(const struct s3_store *s, struct filestore_names *names)
{
	for (uint32_t i = 0; i < names->n; i++)
		if (strcmp(names->list[i], s->marker) == 0) {
			names->list[i] = names->list[--names->n];
			return 0;
		}
	return filestore_fail(ERRCODE_IO_ERROR, NULL,
	    "the S3 server does not list a file that it has acknowledged");
}

static int
s3_list(
    struct filestore *store, const char *folder, struct filestore_names *names)
{
	struct s3_store *s = s3_of(store);
	struct listing l = {s, folder_prefix(s, names->arena, folder),
	    "ListBucketResult", names_query, take_names, names};
	int code = walk(&l, names->arena);

	if (code)
		return code;
	if (*folder)
		return names->n ? 0 : ENOENT;
	return s->reserved ? hide_marker(s, names) : 0;
}

/* ---- removing ---- */

static const char *
uploads_query(
    const struct listing *l, struct arena *a, const struct s3_document *page)
{
	return arena_printf(a, "%s%s%suploads=",
	    parameter(
		a, "key-marker", filestore_s3_field(page, "NextKeyMarker")),
	    parameter(a, "prefix", l->prefix),
	    parameter(a, "upload-id-marker",
		filestore_s3_field(page, "NextUploadIdMarker")));
}

static int
abort_listed(
    const struct listing *l, struct arena *a, const struct s3_document *page)
{
	const char *key = "", *id = "";

	for (uint32_t i = 0; i < page->n; i++) {
		struct s3_request r = {.method = "DELETE"};
		int code;

		if (strcmp(page->fields[i].path, "Upload/Key") == 0)
			key = page->fields[i].text;
		if (strcmp(page->fields[i].path, "Upload/UploadId") == 0)
			id = page->fields[i].text;
		if (!*key || !*id)
			continue;
		if (!str_has_prefix(str_c(key), str_c(l->prefix)) ||
		    strstr(arena_printf(a, "/%s/", key), "/../"))
			return filestore_s3_malformed();
		r.name = key + strlen(l->store->prefix);
		r.query = arena_printf(
		    a, "uploadId=%s", filestore_s3_escape(a, id, false));
		code = filestore_s3_send(l->store, a, &r);
		if (code && r.status != 404)
			return code;
		key = id = "";
	}
	return 0;
}

static int
s3_abort_uploads(struct filestore *store, struct arena *a, const char *folder)
{
	struct listing l = {s3_of(store),
	    folder_prefix(s3_of(store), a, folder),
	    "ListMultipartUploadsResult", uploads_query, abort_listed, NULL};

	return walk(&l, a);
}

/* Writers remove a name before they create it. A needless DELETE could time
 * out, arrive late and remove the new file, so this looks first. */
static int
s3_remove(struct filestore *store, const char *name)
{
	struct s3_request look = {
	    .method = "GET", .name = name, .len = 1, .cleanup = true};
	struct s3_request r = {
	    .method = "DELETE", .name = name, .cleanup = true};
	struct arena *a = arena_new(NULL, "S3 request");
	int code = filestore_s3_send(s3_of(store), a, &look);

	filestore_s3_forget(s3_of(store), name);
	if (!code)
		code = filestore_s3_send(s3_of(store), a, &r);
	arena_free(a);
	return code;
}

/* Returns whether one request has removed all the files. */
static bool
remove_in_bulk(
    struct s3_store *s, const char *prefix, const char **names, uint32_t n)
{
	struct s3_request r = {.method = "POST",
	    .query = "delete=",
	    .root = "DeleteResult",
	    .lengthy = true,
	    .quiet = true};
	struct arena *a = arena_new(NULL, "S3 request");
	struct buf b;
	bool removed;

	buf_init(&b, a);
	buf_str(&b, STR("<Delete><Quiet>true</Quiet>"));
	for (uint32_t i = 0; i < n; i++) {
		buf_str(&b, STR("<Object>"));
		filestore_s3_put_element(
		    &b, "Key", arena_printf(a, "%s%s", prefix, names[i]));
		buf_str(&b, STR("</Object>"));
	}
	buf_str(&b, STR("</Delete>"));
	r.body = buf_view(&b);
	removed = !filestore_s3_send(s, a, &r);
	arena_free(a);
	return removed;
}

static int
remove_singly(
    struct s3_store *s, const char *folder, const char **names, uint32_t n)
{
	struct arena *a = arena_new(NULL, "S3 request");
	int code = 0;

	for (uint32_t i = 0; !code && i < n; i++) {
		struct s3_request r = {.method = "DELETE"};

		arena_reset(a);
		r.name = arena_printf(a, "%s/%s", folder, names[i]);
		code = filestore_s3_send(s, a, &r);
		if (code == ENOENT)
			code = 0;
	}
	arena_free(a);
	return code;
}

/* Servers without bulk deletion answer in many ways, some of which look like
 * other failures. So after any failure, the single requests decide. */
static int
remove_batch(struct s3_store *s, struct arena *a, const char *folder,
    const char **names, uint32_t n)
{
	bool tries_bulk = clock_mono_us() >= atomic_load(&no_bulk_until_us);
	int code;

	if (tries_bulk &&
	    remove_in_bulk(s, folder_prefix(s, a, folder), names, n))
		return 0;
	code = remove_singly(s, folder, names, n);
	if (!code && tries_bulk) {
		atomic_store(&no_bulk_until_us, clock_mono_us() + NO_BULK_US);
		LOG(NULL, LOG_INFO, "s3", "no_bulk_delete", "hint=\"%s\"",
		    "files are removed one by one for an hour");
	}
	return code;
}

static int
s3_remove_folder(struct filestore *store, struct arena *a, const char *folder)
{
	struct s3_store *s = s3_of(store);
	struct filestore_names names = {.arena = a};
	int code = s3_abort_uploads(store, a, folder);

	filestore_s3_forget(s, NULL);
	if (!code)
		code = s3_list(store, folder, &names);
	for (uint32_t i = 0; !code && i < names.n; i += DELETE_BATCH)
		code = remove_batch(s, a, folder, names.list + i,
		    names.n - i < DELETE_BATCH ? names.n - i : DELETE_BATCH);
	/* Servers that have real directories go on listing an empty one. */
	if (!code)
		filestore_s3_discard(
		    s, a, arena_printf(a, "%s/", folder), NULL);
	return code;
}

/* ---- opening ---- */

/* Of two writers that each create a marker and then list, at least one sees the
 * other's marker. */
static int
s3_lock(struct filestore *store, enum filestore_locking how)
{
	struct arena *a = arena_new(NULL, "S3 request");
	struct s3_store *s = s3_of(store);
	int code = 0;

	if (how == FILESTORE_RESERVE) {
		s->reserved = true;
		code = filestore_s3_replace(
		    store, a, s->marker, NULL, STR("unfinished\n"));
	}
	if (s->reserved && (code || how == FILESTORE_UNLOCK)) {
		filestore_s3_discard(s, a, s->marker, NULL);
		s->reserved = false;
	}
	arena_free(a);
	return code;
}

static struct err *
s3_sub(struct filestore *store, struct arena *a, const char *folder,
    bool create, struct filestore **out)
{
	(void)create;
	return filestore_s3_open(
	    a, s3_of(store)->conf, filestore_join(a, store->path, folder), out);
}

static void
close_ev(void *arg)
{
	filestore_s3_forget(arg, NULL);
	filestore_s3_disconnect(&s3_of(arg)->connections);
}

struct err *
filestore_s3_open(struct arena *a, const struct s3_conf *conf,
    const char *address, struct filestore **out)
{
	static const struct filestore_ops ops = {filestore_s3_create,
	    filestore_s3_append, filestore_s3_close, filestore_s3_size,
	    filestore_s3_read, s3_list, s3_remove, filestore_s3_replace,
	    s3_lock, s3_sub, s3_remove_folder, s3_abort_uploads};
	struct str host = filestore_s3_host(conf->endpoint);
	struct s3_store *s = NEW(a, struct s3_store);
	const char *bucket;

	/* The address is not quoted, because it may contain credentials. */
	if (!filestore_s3_address(a, address, &bucket, &s->prefix))
		return err_hint(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
				    "invalid S3 address"),
		    "Use s3://bucket/prefix, without credentials, \".\" or "
		    "\"..\".");
	if (!host.len)
		return err_hint(
		    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			"could not open \"%s\": no S3 server is configured",
			address),
		    "Set s3.endpoint and the credentials for it.");
	s->scheme = arena_cstr(
	    a, str_of(conf->endpoint, (size_t)(host.p - conf->endpoint)));
	s->host = conf->path_style
		      ? arena_cstr(a, host)
		      : arena_printf(a, "%s.%.*s", bucket, STR_FMT(host));
	s->root = conf->path_style ? arena_printf(a, "/%s", bucket) : "";
	s->store =
	    (struct filestore){.ops = &ops, .path = arena_strdup(a, address)};
	s->conf = conf;
	s->marker = filestore_unique_draft(a, "writer");
	arena_cleanup(a, close_ev, s);
	*out = &s->store;
	return NULL;
}
