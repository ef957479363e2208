#include "gateway/extension/package.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/blocking.h"
#include "base/map.h"
#include "base/order.h"
#include "expr/extension/extension.h"
#include "gateway/extension/script_text.h"
#include "gateway/ui/ui.h"
#include "gateway/worker/stmt.h"
#include "gateway/worker/worker.h"

#define CONTROL_BYTES_MAX (64u << 10)
#define PATH_BYTES_MAX    (256u << 20) /* of the scripts of one statement */
#define ENTRIES_MAX       100000u      /* of a directory */
#define NAME_BYTES_MAX    63u
/* The files that are compiled in appear in a directory that no extension_path
 * can name. */
#define BUNDLED        ",bundled"
#define BUNDLED_SOURCE "gateway/extension/bundled"

/* Work for another thread, which may outlast the statement. So the job and all
 * that it uses are in `arena`. */
struct job {
	struct err *(*run)(struct job *j);
	struct arena *arena;
	struct err *err;
	struct str directories;
	struct map *listings; /* struct listing by directory */

	const char *name;
	struct gw_package *package;
	struct gw_version_path path;
	bool install;
	struct gw_scripts scripts;
	struct gw_offers offers;
};

static struct job *
job_new(struct err *(*run)(struct job *j), const char *name)
{
	struct arena *a = arena_new(NULL, "extension files");
	struct job *j = NEW(a, struct job);

	*j = (struct job){run, a, .name = arena_strdup(a, name)};
	return j;
}

static void
run_ev(void *arg)
{
	struct job *j = arg;

	j->listings = map_new(j->arena);
	j->err = j->run(j);
}

/* Logins and long statements need the worker's own thread, which a file system
 * that hangs would take from them. After an error the job is gone. */
static struct err *
run_job(struct gw_stmt *s, struct arena *a, struct job *j)
{
	const struct blocking_call call = {
	    j->arena, "extension_path", run_ev, j};
	struct world *w = s->worker->world;
	enum blocking_result result = BLOCKING_DONE;

	j->directories =
	    arena_str(j->arena, str_c(s->worker->conf->extension_path));
	gw_stmt_progress(s);
	if (w->ops->compute) {
		result = blocking_run(w, a, call, s->deadline_us);
	} else {
		run_ev(j);
		arena_adopt(a, j->arena);
	}
	if (result == BLOCKING_DONE)
		return j->err ? err_copy(a, j->err) : NULL;
	if (result != BLOCKING_BUSY)
		TRY(gw_stmt_check(s, a));
	return ERR(a, ERRCODE_INSUFFICIENT_RESOURCES,
	    "too many statements are waiting for the files in extension_path");
}

/* ---- files ---- */

static struct err *
unreadable(struct arena *a, const char *path, const char *why)
{
	return ERR(a, ERRCODE_IO_ERROR, "could not read \"%s\": %s", path, why);
}

static struct err *
read_open(
    struct arena *a, int fd, const char *path, size_t max, struct str *out)
{
	struct stat st;
	size_t len = 0;
	char *text;

	if (fstat(fd, &st))
		return unreadable(a, path, strerror(errno));
	if (!S_ISREG(st.st_mode))
		return unreadable(a, path, "it is not a regular file");
	if ((uint64_t)st.st_size > max)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "file \"%s\" is larger than %zu bytes", path, max);
	text = arena_alloc_raw(a, (size_t)st.st_size + 1);
	while (len < (size_t)st.st_size) {
		ssize_t n = read(fd, text + len, (size_t)st.st_size - len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return unreadable(a, path,
			    n ? strerror(errno) : "it has become shorter");
		len += (size_t)n;
	}
	*out = str_of(text, len);
	return NULL;
}

static bool
is_absent(int error)
{
	return error == ENOENT || error == ENOTDIR || error == ENAMETOOLONG;
}

/* out->p is NULL if there is no such file. */
static struct err *
read_file(struct arena *a, const char *path, size_t max, struct str *out)
{
	struct err *e;
	int fd;

	*out = STR_NONE;
	if (str_has_prefix(str_c(path), STR(BUNDLED))) {
		(void)gw_embedded(arena_printf(a, BUNDLED_SOURCE "%s",
				      path + strlen(BUNDLED)),
		    out);
		return NULL;
	}
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return is_absent(errno) ? NULL
					: unreadable(a, path, strerror(errno));
	e = read_open(a, fd, path, max, out);
	(void)close(fd);
	return e;
}

struct listing {
	struct str *names; /* sorted */
	uint32_t n, cap;
};

static void
add_name(struct arena *a, struct listing *l, const char *name)
{
	l->names = arena_more(a, l->names, l->n, &l->cap, sizeof *l->names);
	l->names[l->n++] = arena_str(a, str_c(name));
}

static const struct listing *
list_bundled(struct arena *a)
{
	struct listing *l = NEW(a, struct listing);
	const char *name;

	for (size_t at = 0; (name = gw_embedded_next(BUNDLED_SOURCE "/", &at));)
		add_name(a, l, name);
	qsort(l->names, l->n, sizeof *l->names, order_str);
	return l;
}

/* A missing directory is empty. */
static struct err *
list_directory(struct job *j, const char *path, const struct listing **out)
{
	struct listing *l = map_get(j->listings, str_c(path));
	const struct dirent *entry;
	DIR *d;

	if ((*out = strcmp(path, BUNDLED) == 0 ? list_bundled(j->arena) : l))
		return NULL;
	*out = l = NEW(j->arena, struct listing);
	d = opendir(path);
	if (!d)
		return is_absent(errno)
			   ? NULL
			   : unreadable(j->arena, path, strerror(errno));
	while (l->n <= ENTRIES_MAX && (entry = readdir(d)))
		add_name(j->arena, l, entry->d_name);
	(void)closedir(d);
	if (l->n > ENTRIES_MAX)
		return unreadable(j->arena, path, "it has too many files");
	if (l->n)
		qsort(l->names, l->n, sizeof *l->names, order_str);
	map_put(j->listings, str_c(path), l);
	return NULL;
}

/* Takes the prefix and the suffix off *name, if it has both. */
static bool
strip(struct str *name, struct str prefix, struct str suffix)
{
	if (name->len < prefix.len + suffix.len ||
	    !str_has_prefix(*name, prefix) ||
	    !str_eq(str_skip(*name, name->len - suffix.len), suffix))
		return false;
	*name =
	    str_of(name->p + prefix.len, name->len - prefix.len - suffix.len);
	return true;
}

/* ---- packages ---- */

static struct err *
read_versions(struct job *j, struct gw_package *p)
{
	const struct str prefix =
	    str_c(arena_printf(j->arena, "%s--", p->name));
	const struct listing *l;

	TRY(list_directory(j, p->directory, &l));
	for (uint32_t i = 0; i < l->n; i++) {
		struct str part = l->names[i];

		if (strip(&part, prefix, STR(".sql")))
			TRY(gw_versions_add(j->arena, &p->versions, part));
	}
	gw_versions_finish(j->arena, &p->versions);
	return NULL;
}

/* As in PostgreSQL, a relative `directory` starts at the parent of the control
 * file's directory. */
static const char *
script_directory(struct arena *a, struct str home, const char *directory)
{
	if (!directory)
		return arena_cstr(a, home);
	return directory[0] == '/'
		   ? directory
		   : arena_printf(a, "%.*s/../%s", STR_FMT(home), directory);
}

static struct err *
not_available(struct arena *a, const char *name)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "extension \"%s\" is not available", name);
}

/* PostGIS's other extensions cannot work, even if their files are present. */
static struct err *
refuse_companion(struct arena *a, const char *name)
{
	static const char *const companions[] = {"postgis_raster",
	    "postgis_sfcgal", "postgis_tiger_geocoder", "postgis_topology"};

	for (size_t i = 0; i < sizeof companions / sizeof *companions; i++)
		if (str_has_prefix(str_c(name), str_c(companions[i])))
			return err_detail(not_available(a, name),
			    "The built-in postgis has geometry and geography, "
			    "but no rasters, topologies, SFCGAL or geocoder.");
	return NULL;
}

bool
gw_package_is_bundled(const char *name)
{
	const char *file;

	for (size_t at = 0;
	     (file = gw_embedded_next(BUNDLED_SOURCE "/", &at));) {
		struct str stem = str_c(file);

		if (strip(&stem, STR(""), STR(".control")) &&
		    str_eq(stem, str_c(name)))
			return true;
	}
	return false;
}

/* Returns the next directory of *rest, then that of the bundled extensions, and
 * then an empty text. */
static struct str
next_directory(struct str *rest, bool *at_end)
{
	struct str home = str_next_item(rest);

	if (home.len || *at_end)
		return home;
	*at_end = true;
	return STR(BUNDLED);
}

/* The first directory with a control file wins. No file replaces a built-in
 * extension, and none that names a library replaces a bundled one. */
static struct err *
open_package(struct job *j, const char *name, struct gw_package **out)
{
	struct str rest =
	    ex_extension_named(str_c(name)) ? STR("") : j->directories;
	struct str home, text;
	struct arena *a = j->arena;
	bool at_end = false;

	TRY(gw_check_extension_name(a, str_c(name)));
	TRY(refuse_companion(a, name));
	while ((home = next_directory(&rest, &at_end)).len) {
		const char *file =
		    arena_printf(a, "%.*s/%s.control", STR_FMT(home), name);
		struct gw_package *p;

		TRY(read_file(a, file, CONTROL_BYTES_MAX, &text));
		if (!text.p)
			continue;
		*out = p = NEW(a, struct gw_package);
		p->name = arena_strdup(a, name);
		TRY(gw_control_parse(a, file, text, NULL, &p->control));
		if (p->control.module_pathname && gw_package_is_bundled(name))
			continue;
		p->bundled = str_eq(home, STR(BUNDLED));
		p->directory = script_directory(a, home, p->control.directory);
		return read_versions(j, p);
	}
	return err_hint(not_available(a, name),
	    "The view pg_available_extensions lists the extensions that are "
	    "built in, or have files in this gateway's extension_path.");
}

static struct err *
open_job(struct job *j)
{
	return open_package(j, j->name, &j->package);
}

struct err *
gw_package_open(struct gw_stmt *s, struct arena *a, const char *name,
    struct gw_package **out)
{
	struct job *j = job_new(open_job, name);

	TRY(run_job(s, a, j));
	*out = j->package;
	return NULL;
}

/* ---- scripts ---- */

static struct err *
read_control(struct arena *a, const struct gw_package *p, const char *version,
    struct gw_control *out)
{
	const char *file = arena_printf(
	    a, "%s/%s--%s.control", p->directory, p->name, version);
	struct str text;

	TRY(read_file(a, file, CONTROL_BYTES_MAX, &text));
	return gw_control_parse(a, file, text, &p->control, out);
}

/* The script that leads to the path's version number i. */
static struct gw_script
script_at(struct arena *a, const struct gw_package *p,
    struct gw_version_path path, uint32_t i)
{
	struct gw_script s = {
	    .from = i ? path.names[i - 1] : NULL, .to = path.names[i]};

	s.file = i ? arena_printf(a, "%s--%s--%s.sql", p->name, s.from, s.to)
		   : arena_printf(a, "%s--%s.sql", p->name, s.to);
	return s;
}

static struct err *
read_script(struct arena *a, const struct gw_package *p, struct gw_script *s)
{
	const char *path = arena_printf(a, "%s/%s", p->directory, s->file);

	TRY(read_control(a, p, s->to, &s->control));
	TRY(read_file(a, path, GW_SCRIPT_BYTES_MAX, &s->text));
	if (!s->text.p)
		return unreadable(a, path, strerror(ENOENT));
	s->text = gw_script_without_echo(a, s->text);
	if (!gw_script_needs_c(s->text))
		return NULL;
	return err_hint(
	    err_detail(not_available(a, p->name),
		"Its script \"%s\" needs code written in C.", s->file),
	    "The server loads no external code, so only extensions in SQL and "
	    "PL/pgSQL can be added.");
}

static struct err *
scripts_job(struct job *j)
{
	struct gw_scripts *all = &j->scripts;

	TRY(open_job(j));
	all->items = NEW_N(j->arena, struct gw_script, j->path.n);
	for (uint32_t i = !j->install; i < j->path.n; i++) {
		all->items[all->n] =
		    script_at(j->arena, j->package, j->path, i);
		TRY(read_script(j->arena, j->package, &all->items[all->n++]));
		if (arena_bytes(j->arena) > PATH_BYTES_MAX)
			return ERR(j->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "the scripts of extension \"%s\" are too large for "
			    "one statement",
			    j->package->name);
	}
	return NULL;
}

struct err *
gw_package_scripts(struct gw_stmt *s, struct arena *a, const char *name,
    struct gw_version_path path, bool install, struct gw_scripts *out)
{
	struct job *j = job_new(scripts_job, name);

	j->install = install;
	j->path = (struct gw_version_path){
	    NEW_N(j->arena, const char *, path.n), path.n};
	for (uint32_t i = 0; i < path.n; i++)
		j->path.names[i] = arena_strdup(j->arena, path.names[i]);
	TRY(run_job(s, a, j));
	*out = j->scripts;
	return NULL;
}

/* ---- what can be installed ---- */

/* `verdicts` has a bool for each script that was read before. */
static bool
is_usable(struct job *j, struct map *verdicts, struct gw_package *p,
    const char *version)
{
	struct arena *a = arena_new(j->arena, "scripts");
	const struct gw_version_path path =
	    gw_install_path(a, &p->versions, version);
	bool usable = path.n > 0;

	for (uint32_t i = 0; usable && i < path.n; i++) {
		struct gw_script s = script_at(a, p, path, i);
		bool *known = map_get(verdicts, str_c(s.file));

		if (!known) {
			struct arena *text = arena_new(a, "script");

			known = NEW(j->arena, bool);
			*known = !read_script(text, p, &s);
			map_put(verdicts, str_c(s.file), known);
			arena_free(text);
		}
		usable = *known;
	}
	arena_free(a);
	return usable;
}

/* As in PostgreSQL, the first script's version decides the schema and the
 * comment. */
static void
offer_versions(struct job *j, struct gw_package *p)
{
	struct map *verdicts = map_new(j->arena);
	struct gw_offers *all = &j->offers;

	for (uint32_t i = 0; i < p->versions.n; i++) {
		const struct gw_version *v = p->versions.items[i];
		struct gw_offer offer = {.package = p, .version = v->name};
		struct gw_control first;

		if (!is_usable(j, verdicts, p, v->name) ||
		    read_control(j->arena, p, v->name, &offer.control) ||
		    read_control(j->arena, p, v->origin->name, &first))
			continue;
		offer.control.schema = first.schema;
		offer.control.comment = first.comment;
		all->items = arena_more(
		    j->arena, all->items, all->n, &all->cap, sizeof offer);
		all->items[all->n++] = offer;
	}
}

static struct err *
offers_job(struct job *j)
{
	struct str rest = j->directories, home;
	struct map *seen = map_new(j->arena);
	const struct listing *l;
	bool at_end = false;

	while ((home = next_directory(&rest, &at_end)).len) {
		if (list_directory(j, arena_cstr(j->arena, home), &l))
			continue;
		for (uint32_t i = 0; i < l->n; i++) {
			struct str name = l->names[i];
			struct gw_package *p = NULL;

			if (!strip(&name, STR(""), STR(".control")) ||
			    name.len > NAME_BYTES_MAX ||
			    !str_utf8(name, NULL) || map_get(seen, name))
				continue;
			map_put(seen, name, j);
			if (!open_package(j, arena_cstr(j->arena, name), &p))
				offer_versions(j, p);
		}
	}
	return NULL;
}

struct err *
gw_package_offers(struct gw_stmt *s, struct arena *a, struct gw_offers *out)
{
	struct job *j = job_new(offers_job, "");

	TRY(run_job(s, a, j));
	*out = j->offers;
	return NULL;
}
