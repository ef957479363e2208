#include "cluster/backup/standbys.h"

#include "cluster/backup/format_int.h"
#include "cluster/site.h"

#define FOLDER "standbys"

static const char *
file_name(struct arena *a, struct str name)
{
	ASSERT(cl_site_name_is_valid(name));
	return arena_printf(a, FOLDER "/%.*s", STR_FMT(name));
}

void
cl_standby_report_put(struct buf *b, const struct cl_standby_report *r)
{
	buf_lenstr(b, r->name);
	buf_le32(b, r->level);
	buf_le64(b, r->position);
	buf_le64(b, r->seen_end);
}

struct cl_standby_report
cl_standby_report_get(struct cur *c)
{
	struct cl_standby_report r = {.name = cur_lenstr(c)};

	r.level = cur_le32(c);
	r.position = cur_le64(c);
	r.seen_end = cur_le64(c);
	c->bad |= !cl_site_name_is_valid(r.name) || r.position > INT64_MAX ||
		  r.seen_end > INT64_MAX;
	return r;
}

struct err *
cl_standby_report_write(
    struct filestore *s, struct arena *a, const struct cl_standby_report *r)
{
	struct buf b;

	buf_init(&b, a);
	cl_header_put(&b, CL_FILE_STANDBY, 1);
	cl_standby_report_put(&b, r);
	(void)cl_small_seal(&b);
	return filestore_replace(s, a, file_name(a, r->name), buf_view(&b));
}

struct err *
cl_standby_report_remove(struct filestore *s, struct arena *a, struct str name)
{
	return filestore_remove(s, a, file_name(a, name));
}

/* A later release may append fields. */
static struct err *
read_report(struct filestore *s, struct arena *a, struct str name,
    struct cl_standby_report *out)
{
	const struct cl_file f = {s, a, file_name(a, name)};
	struct cl_small file;

	TRY(cl_small_read(&f, CL_FILE_STANDBY, &file));
	*out = cl_standby_report_get(&file.body);
	return cur_ok(&file.body) ? NULL
				  : cl_file_damaged(&f, "it is malformed");
}

struct err *
cl_standby_reports_read(struct filestore *s, struct arena *a, cl_stamp end,
    struct cl_standby_reports *out)
{
	const char **names;
	size_t n = 0;
	struct err *e = filestore_list(s, a, FOLDER, &names, &n);

	out->n = 0;
	if (e)
		return err_is(e, FILESTORE_MISSING) ? NULL : e;
	for (size_t i = 0; i < n && out->n < CL_STANDBYS_MAX; i++) {
		struct cl_standby_report *r = &out->items[out->n];

		if (!cl_site_name_is_valid(str_c(names[i])))
			continue;
		e = read_report(s, a, str_c(names[i]), r);
		if (e && !err_is(e, FILESTORE_MISSING) &&
		    !err_is(e, ERRCODE_DATA_CORRUPTED))
			return e;
		out->n += !e && r->seen_end + CL_STANDBY_SILENCE > end;
	}
	return NULL;
}
