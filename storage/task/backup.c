#include "storage/task/backup.h"

#include "cluster/backup/export.h"

#define FILE_BYTES_MAX (256u << 20)

struct page {
	struct st_task_page *task;
	struct cl_invitation to;
	uint64_t file_bytes;
	cl_stamp since;
	bool proven; /* this node has reached the store before */

	struct arena *files; /* a root, since other threads use it */
	struct cl_export *export;
	const struct cl_row *rows;
	uint32_t n_rows;
	struct str entry;
	struct err *error;
};

/* ---- beside the loop ---- */

static void
begin_file(void *arg)
{
	struct page *p = arg;
	struct filestore *store;

	p->error = filestore_open(
	    p->files, arena_cstr(p->files, p->to.address), false, &store);
	if (!p->error)
		p->error = cl_export_begin(store, p->files, &p->to,
		    p->task->m->attempt, p->since, &p->export);
}

static void
add_rows(void *arg)
{
	struct page *p = arg;

	for (uint32_t i = 0; !p->error && i < p->n_rows; i++)
		p->error =
		    cl_export_add(p->export, p->rows[i].key, p->rows[i].value);
}

static void
finish_file(void *arg)
{
	struct page *p = arg;

	p->error = cl_export_finish(p->export, &p->entry);
}

static void
discard_file(void *arg)
{
	struct page *p = arg;

	if (p->export)
		cl_export_discard(p->export);
}

/* ---- in the request's fiber ---- */

static struct err *
offload(struct page *p, void (*fn)(void *arg))
{
	struct arena *a = p->task->arena;

	filestore_offload(p->task->node->world, WORLD_FOREVER, fn, p);
	if (!p->error)
		return NULL;
	if (err_is(p->error, ERRCODE_QUERY_CANCELED) ||
	    (p->proven && err_is(p->error, ERRCODE_IO_ERROR)))
		return ERR(
		    a, ERRCODE_CANNOT_CONNECT_NOW, "%s", p->error->message);
	return err_copy(a, p->error);
}

static bool
decode(struct page *p)
{
	struct cur args = cur_of(p->task->m->args);
	struct cur input = cur_of(p->task->m->input);

	if (!cl_invitation_get(&args, &p->to))
		return false;
	p->file_bytes = cur_varint(&args);
	while (cur_ok(&args) && args.left)
		p->proven |= cur_varint(&args) == p->task->node->id.member;
	p->since = cur_le64(&input);
	return cur_done(&args) && cur_done(&input) && p->file_bytes &&
	       p->file_bytes <= FILE_BYTES_MAX;
}

/* The store is opened only for rows, so a refused page sends it no request. */
static struct err *
write_file(struct page *p)
{
	struct st_task_page *task = p->task;
	struct arena *a = arena_new(task->arena, "rows");

	while (st_task_has_rows(task) && task->out.bytes < p->file_bytes) {
		arena_reset(a);
		TRY(st_task_read(task, a, &p->rows, &p->n_rows));
		if (!p->n_rows)
			continue;
		if (!p->export)
			TRY(offload(p, begin_file));
		TRY(offload(p, add_rows));
	}
	if (p->export)
		TRY(offload(p, finish_file));
	task->out.output = arena_str(task->arena, p->entry);
	return NULL;
}

static void
free_files_ev(void *arg)
{
	arena_free(arg);
}

struct err *
st_backup_page(struct st_task_page *task)
{
	struct page p = {.task = task};
	struct err *e;

	if (!decode(&p))
		return ERR(task->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed page of a backup");
	p.files = arena_new(NULL, "backup file");
	arena_cleanup(task->arena, free_files_ev, p.files);
	e = write_file(&p);
	if (e)
		filestore_offload(
		    task->node->world, WORLD_FOREVER, discard_file, &p);
	return e;
}
