#include "storage/task/backup.h"

#include "cluster/backup/export.h"

#define FILE_BYTES_MAX (256u << 20)

struct page {
	struct st_task_page *task;
	struct cl_invitation to;
	uint64_t file_bytes;
	cl_stamp since;
	bool writes; /* a file, instead of returning the rows */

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

/* Returns false after an error of the store. */
static bool
offload(struct page *p, void (*fn)(void *arg))
{
	filestore_offload(p->task->node->world, WORLD_FOREVER, fn, p);
	return !p->error;
}

static bool
decode(struct page *p)
{
	struct cur args = cur_of(p->task->m->args);
	struct cur input = cur_of(p->task->m->input);

	p->since = cur_le64(&input);
	p->writes = cur_u8(&input);
	if (!p->writes)
		return cur_done(&input);
	if (!cl_invitation_get(&args, &p->to))
		return false;
	p->file_bytes = cur_varint(&args);
	while (cur_ok(&args) && args.left)
		p->writes &= cur_varint(&args) != p->task->node->id.member;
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
		if (p->n_rows && ((!p->export && !offload(p, begin_file)) ||
				     !offload(p, add_rows)))
			return NULL;
	}
	if (p->export)
		(void)offload(p, finish_file);
	return NULL;
}

static struct err *
export_rows(struct page *p, struct buf *out)
{
	struct st_task_page *task = p->task;
	struct err *e;

	p->files = arena_new(NULL, "backup file");
	arena_cleanup(task->arena, arena_free_ev, p->files);
	e = write_file(p);
	if (e || p->error)
		(void)offload(p, discard_file);
	TRY(e);
	if (!p->error) {
		buf_u8(out, CL_EXPORT_FILE);
		buf_str(out, p->entry);
		return NULL;
	}
	if (err_is(p->error, ERRCODE_QUERY_CANCELED))
		return ERR(task->arena, ERRCODE_CANNOT_CONNECT_NOW, "%s",
		    p->error->message);
	buf_u8(out, CL_EXPORT_FAILED);
	buf_u8(out, err_is(p->error, ERRCODE_IO_ERROR));
	buf_lenstr(out, str_c(p->error->message));
	return NULL;
}

/* One read has less than a megabyte, besides its last row. */
static struct err *
return_rows(struct page *p, struct buf *out)
{
	struct st_task_page *task = p->task;

	TRY(st_task_read(task, task->arena, &p->rows, &p->n_rows));
	buf_u8(out, CL_EXPORT_ROWS);
	(void)buf_reserve(out, task->out.bytes + 4 * (size_t)p->n_rows);
	for (uint32_t i = 0; i < p->n_rows; i++) {
		buf_lenstr(out, p->rows[i].key);
		buf_lenstr(
		    out, cl_rows_unless_inherited(p->rows[i].value, p->since));
	}
	return out->len <= CL_VALUE_MAX
		   ? NULL
		   : ERR(task->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			 "a row is too large for a page of a backup");
}

struct err *
st_backup_page(struct st_task_page *task)
{
	struct page p = {.task = task};
	struct buf out;

	if (!decode(&p))
		return ERR(task->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed page of a backup");
	buf_init(&out, task->arena);
	TRY(p.writes ? export_rows(&p, &out) : return_rows(&p, &out));
	task->out.output = buf_view(&out);
	return NULL;
}
