#include "cluster/backup/export.h"

#include <fnmatch.h>
#include <inttypes.h>

#include "base/filestore_crypt.h"
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/backup/blocks_int.h"
#include "cluster/backup/writer_int.h"

#define INVITATION_FORMAT 1u
#define MARKER_TEXT       STR("A backup is being written here.\n")

struct cl_export {
	const char *marker;
	cl_stamp since;
	struct cl_rows_writer file;
};

/* Removers of backups know such a name as that of a draft. */
static const char *
marker_name(struct arena *a, uint32_t base, uint64_t tag)
{
	const char *name =
	    arena_printf(a, "RUNNING.%016" PRIx64 FILESTORE_DRAFT, tag);

	return base ? filestore_join(a, cl_base_folder(a, base), name) : name;
}

/* ---- the writer ---- */

struct err *
cl_backup_invite(struct cl_backup *b, struct arena *a, struct buf *out)
{
	const struct cl_backup_source *source = &b->manifest.source;

	ASSERT(source->tag && b->manifest.has_pieces && !b->invited);
	b->invited = true;
	buf_u8(out, INVITATION_FORMAT);
	buf_lenstr(out, str_c(filestore_path(b->store)));
	buf_le32(out, b->base);
	buf_le64(out, source->tag);
	buf_le64(out, source->stamp);
	buf_le64(out, filestore_key_id(b->store));
	return filestore_replace(
	    b->store, a, marker_name(a, b->base, source->tag), MARKER_TEXT);
}

struct err *
cl_backup_adopt(struct cl_backup *b, struct arena *a, uint32_t table,
    struct str entry, bool check)
{
	struct cl_manifest_file file;
	struct cur c = cur_of(arena_str(b->arena, entry));
	struct cl_manifest alone = b->manifest;
	struct cl_rows_reader reader;
	bool sound = cl_manifest_file_get(&c, b->arena, &file) &&
		     cur_done(&c) && file.n_pieces &&
		     cl_stream_is_guest(file.stream);

	for (uint32_t i = 0; sound && i < file.n_pieces; i++)
		sound = file.pieces[i].table == table;
	if (!sound)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "a node described its backup file wrongly");
	if (check) {
		alone.files = &file;
		cl_rows_reader_init(&reader, b->store, a);
		TRY(cl_rows_open_listed(&reader, b->base, &alone, 0));
	}
	cl_backup_keep_file(b, &file);
	cl_manifest_file_count(&file, &b->adopted);
	return NULL;
}

void
cl_backup_disown(struct cl_backup *b, uint32_t table)
{
	struct cl_backup_totals gone = {0};

	if (mutate("backup_table_twice"))
		return;
	for (const struct cl_guest_file *f =
		 map_del(b->guests, MAP_KEY(&table));
	     f; f = f->next) {
		cl_manifest_file_count(&f->entry, &gone);
		b->n_adopted--;
	}
	b->adopted.rows -= gone.rows;
	b->adopted.bytes -= gone.bytes;
	b->adopted.stored -= gone.stored;
}

bool
cl_is_guest_file(const char *name)
{
	const char *dot = strchr(name, '.');
	struct str prefix = STR("rows-");
	uint64_t number;

	return dot && cl_is_backup_file(name) &&
	       str_has_prefix(str_c(name), prefix) &&
	       str_u64(str_skip(str_of(name, (size_t)(dot - name)), prefix.len),
		   &number) &&
	       number <= UINT32_MAX && cl_stream_is_guest((uint32_t)number);
}

/* The marker goes first. A guest whose file the listing misses therefore finds
 * no marker afterwards, and removes that file itself. */
struct err *
cl_guests_dismiss(struct cl_backup *b, struct arena *a, bool keep_adopted)
{
	const struct cl_manifest *m = &b->manifest;
	const char *folder = b->base ? cl_base_folder(a, b->base) : "", **names;
	struct map *kept = map_new(a);
	const char *tagged = arena_printf(a, "*.%016" PRIx64, m->source.tag);
	size_t n;

	TRY(filestore_remove(
	    b->store, a, marker_name(a, b->base, m->source.tag)));
	TRY(filestore_list(b->store, a, folder, &names, &n));
	for (uint32_t i = 0; keep_adopted && i < m->n; i++)
		map_put(kept,
		    str_c(cl_rows_name(a, 0, m->files[i].kind,
			m->files[i].stream, m->source.tag)),
		    b);
	for (size_t i = 0; i < n; i++)
		if (cl_is_backup_file(names[i]) &&
		    fnmatch(tagged, names[i], 0) == 0 &&
		    !map_get(kept, str_c(names[i])))
			TRY(filestore_remove(b->store, a,
			    b->base ? filestore_join(a, folder, names[i])
				    : names[i]));
	return NULL;
}

/* ---- a guest ---- */

bool
cl_invitation_get(struct cur *c, struct cl_invitation *out)
{
	unsigned format = cur_u8(c);

	out->address = cur_lenstr(c);
	out->base = cur_le32(c);
	out->tag = cur_le64(c);
	out->stamp = cur_le64(c);
	out->key_id = cur_le64(c);
	return cur_ok(c) && format == INVITATION_FORMAT && out->tag &&
	       out->address.len;
}

static struct err *
find_marker(const struct cl_export *x)
{
	struct str text;

	return filestore_load(
	    x->file.store, x->file.arena, x->marker, MARKER_TEXT.len, &text);
}

struct err *
cl_export_begin(struct filestore *s, struct arena *a,
    const struct cl_invitation *to, uint64_t number, cl_stamp since,
    struct cl_export **out)
{
	struct cl_export *x = *out = NEW(a, struct cl_export);
	uint32_t stream = (uint32_t)number + CL_BACKUP_STREAMS_MAX;

	*x = (struct cl_export){marker_name(a, to->base, to->tag), since,
	    {.store = s,
		.arena = a,
		.name =
		    cl_rows_name(a, to->base, CL_FILE_ROWS, stream, to->tag),
		.limits = {CL_FILE_ROWS, 0, to->stamp, since != 0},
		.stream = stream,
		.has_pieces = true}};
	if (number > INT32_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "the backup has too many files");
	if (filestore_key_id(s) != to->key_id)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the node and the gateway do not have the same first key "
		    "in "
		    "backup.key_file");
	return find_marker(x);
}

struct err *
cl_export_add(struct cl_export *x, struct str key, struct str value)
{
	return cl_rows_write(&x->file, x->file.arena, key,
	    cl_rows_unless_inherited(value, x->since));
}

struct err *
cl_export_finish(struct cl_export *x, struct str *entry)
{
	struct cl_manifest_file file;
	struct buf b;

	*entry = STR_NONE;
	if (!x->file.trailer.rows)
		return NULL;
	TRY(cl_rows_finish(&x->file, x->file.arena));
	if (!mutate("export_outlives_backup"))
		TRY(find_marker(x));
	file = cl_rows_entry(&x->file);
	buf_init(&b, x->file.arena);
	cl_manifest_file_put(&b, &file);
	*entry = buf_view(&b);
	return NULL;
}

void
cl_export_discard(struct cl_export *x)
{
	cl_rows_discard(&x->file);
}
