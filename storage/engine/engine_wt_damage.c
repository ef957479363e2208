/* damage.h on WiredTiger: recognizes damaged files and gives them up. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/log_text.h"
#include "base/program.h"
#include "storage/engine/engine_wt_int.h"
#include "storage/engine/files.h"
#include "storage/engine/quarantine.h"
#include "storage/engine/wt_private.h"

#define FIELD_MAX   600u /* bytes in the log */
#define CHECK_TRIES 20
#define PAGED_FILES (KV_FILES + 1u)
#define ADVICE                                                                 \
	"Keep the directory, check the disk, and follow the manual's "         \
	"recovery procedure for a damaged file."

static struct st_wt *
store_of(struct engine_damage *d)
{
	return CONTAINER(d, struct st_wt, damage);
}

static const char *
file_name(uint32_t file)
{
	return file < KV_FILES ? st_wt_uris[file] + strlen("file:")
			       : ST_WT_METADATA;
}

/* Returns WiredTiger's error number. */
static int
read_metadata(
    const struct st_wt *e, struct arena *a, uint32_t file, const char **out)
{
	WT_SESSION *s;
	WT_CURSOR *c;
	int r = e->conn->open_session(e->conn, NULL, NULL, &s);

	if (r != 0)
		return r;
	r = s->open_cursor(s, "metadata:", NULL, NULL, &c);
	if (r == 0) {
		c->set_key(c, file < KV_FILES ? st_wt_uris[file] : "metadata:");
		r = c->search(c);
	}
	if (r == 0)
		r = c->get_value(c, out);
	if (r == 0)
		*out = arena_strdup(a, *out);
	(void)s->close(s, NULL);
	return r;
}

/* ---- at the start ---- */

static struct err *
check_size(struct arena *a, const char *dir, const char *name, off_t least)
{
	const char *path = arena_printf(a, "%s/%s", dir, name);
	struct stat st;
	bool found = stat(path, &st) == 0;

	if (!found && errno != ENOENT)
		return st_file_error(a, "examine", path);
	if (found && st.st_size >= least)
		return NULL;
	return ERR(a, ERRCODE_DATA_CORRUPTED,
	    "data directory \"%s\" is incomplete: file \"%s\" is %s", dir, name,
	    found ? "truncated" : "missing");
}

/* Whether an earlier start is known to have created that file. Older releases
 * wrote a flush horizon, but had no history. */
static bool
was_created(const struct st_wt *e, struct arena *a, uint32_t file)
{
	return st_file_exists(a, e->conf.dir, ST_MEMBER_FILE) ||
	       (file != KV_HISTORY &&
		   st_file_exists(a, e->conf.dir, ST_HORIZON_FILE));
}

/* WiredTiger would silently create missing files again, without the data. */
struct err *
st_wt_check_files(const struct st_wt *e, struct arena *a)
{
	const char *dir = e->conf.dir;

	for (uint32_t f = 0; f < PAGED_FILES; f++) {
		if (was_created(e, a, f))
			TRY(check_size(a, dir, file_name(f), ST_BLOCK_UNIT));
		if (st_file_exists(a, dir, file_name(f)))
			TRY(check_size(a, dir, "WiredTiger", 0));
	}
	if (!was_created(e, a, KV_FILES))
		return NULL;
	TRY(check_size(a, dir, ST_WT_TURTLE, 1));
	return st_wt_check_turtle(a, dir);
}

struct err *
st_wt_check_metadata(const struct st_wt *e, struct arena *a)
{
	const char *record;

	for (uint32_t f = 0; f < KV_FILES; f++)
		if (was_created(e, a, f) &&
		    read_metadata(e, a, f, &record) == WT_NOTFOUND)
			return ERR(a, ERRCODE_DATA_CORRUPTED,
			    "metadata file \"" ST_WT_METADATA
			    "\" is damaged: it "
			    "does not list \"%s\"",
			    file_name(f));
	return NULL;
}

/* ---- giving the files up ---- */

static const char *program_hint;

void
st_wt_set_damage_hint(const char *hint)
{
	program_hint = hint;
}

static const char *
op_obstacle(struct engine_damage *d, struct arena *a)
{
	const struct st_wt *e = store_of(d);

	if (!e->conf.auto_rebuild)
		return "automatic rebuilding is off";
	return st_quarantine_obstacle(
	    a, e->conf.dir, world_wall_us(e->world) / 1000000);
}

struct err *
st_wt_condemn(struct st_wt *e, struct arena *a, struct err *damage)
{
	const char *obstacle = op_obstacle(&e->damage, a);
	struct err *failure =
	    obstacle ? NULL : st_quarantine_begin(a, e->conf.dir);
	struct buf fields;

	if (failure)
		obstacle = failure->message;
	if (obstacle && program_hint)
		err_hint(damage, "%s", program_hint);
	else if (obstacle)
		err_hint(damage,
		    "This node does not rebuild itself: %s. " ADVICE, obstacle);
	else
		err_hint(damage,
		    "This node moves its files to %s/" ST_QUARANTINE_DIR
		    " and is rebuilt from the other replicas. Check the disk.",
		    e->conf.dir);
	buf_init(&fields, a);
	log_put_text(&fields, "why", str_c(damage->message), FIELD_MAX);
	log_put_text(&fields, "hint", str_c(damage->hint), FIELD_MAX);
	LOG(NULL, LOG_ERROR, "engine", "damaged", "dir=%s%s", e->conf.dir,
	    buf_cstr(&fields));
	return obstacle ? damage : NULL;
}

/* WiredTiger cannot be closed after a panic, so only a new process can go on.
 * Other threads that meet the damage wait at the lock until this one ends. */
static void
op_abandon(struct engine_damage *d, const char *what)
{
	struct st_wt *e = store_of(d);
	struct arena *a = arena_new(NULL, "damage");

	pthread_mutex_lock(&e->quarantine);
	if (!st_wt_condemn(e, a, ERR(a, ERRCODE_DATA_CORRUPTED, "%s", what)))
		program_restart();
	_exit(ENGINE_WT_EXIT);
}

void
st_wt_notice_damage(struct st_wt *e, int error, const char *message)
{
	const char *name = ST_WT_LOOKASIDE;
	char symptom[96], what[192];

	if (!st_wt_describe_damage(error, message, symptom, sizeof symptom))
		return;
	for (uint32_t f = 0; f < PAGED_FILES && !strstr(message, name); f++)
		name = file_name(f);
	snprintf(what, sizeof what, "data file \"%s\" is damaged: %s", name,
	    symptom);
	op_abandon(&e->damage, what);
}

/* ---- requests of the node ---- */

static struct err *
op_record(struct engine_damage *d, struct arena *a, struct str membership)
{
	struct st_wt *e = store_of(d);
	struct err *err;

	pthread_mutex_lock(&e->quarantine);
	err = st_quarantine_record(a, e->conf.dir, membership);
	pthread_mutex_unlock(&e->quarantine);
	return err;
}

static struct err *
op_discard(struct engine_damage *d, struct arena *a)
{
	struct st_wt *e = store_of(d);
	struct err *err;

	pthread_mutex_lock(&e->quarantine);
	err = st_quarantine_discard(a, e->conf.dir);
	pthread_mutex_unlock(&e->quarantine);
	return err;
}

static struct err *
op_save_row(
    struct engine_damage *d, struct arena *a, struct str key, struct str value)
{
	struct st_wt *e = store_of(d);
	struct err *err;

	pthread_mutex_lock(&e->quarantine);
	err = st_quarantine_row(a, e->conf.dir, key, value);
	pthread_mutex_unlock(&e->quarantine);
	return err;
}

static struct err *
op_check(struct engine_damage *d, struct arena *a, struct st_page_position *at)
{
	const struct st_wt *e = store_of(d);
	struct st_page_check c = {.dir = e->conf.dir,
	    .name = file_name(at->file),
	    .offset = at->offset};
	struct err *err = NULL;

	TRY(st_wt_check_files(e, a));
	/* A failure counts only if no checkpoint has ended meanwhile. */
	for (int tries = 0; !tries || err; tries++) {
		const char *now;
		int r = read_metadata(e, a, at->file, &now);

		if (r != 0 || tries == CHECK_TRIES)
			return ERR(a, ERRCODE_IO_ERROR,
			    "could not read a checkpoint of \"%s\": %s", c.name,
			    wiredtiger_strerror(r ? r : EBUSY));
		if (err && strcmp(now, c.metadata) == 0)
			return err;
		c.metadata = now;
		err = st_page_check(a, &c);
	}
	at->offset = c.offset;
	if (!at->offset)
		at->file = at->file < KV_FILES ? at->file + 1 : 0;
	return NULL;
}

void
st_wt_damage_init(struct st_wt *e)
{
	pthread_mutex_init(&e->quarantine, NULL);
	e->damage = (struct engine_damage){.record = op_record,
	    .discard = op_discard,
	    .save_row = op_save_row,
	    .check = op_check,
	    .obstacle = op_obstacle,
	    .abandon = op_abandon};
}
