/* Lookup of the files that are compiled into the gateway. */
#include "gateway/ui/ui.h"

#include "gateway/ui/embedded.h"

static const struct {
	const char *extension, *type;
} media_types[] = {
    {".html", "text/html; charset=utf-8"},
    {".js", "text/javascript; charset=utf-8"},
    {".css", "text/css; charset=utf-8"},
    {".svg", "image/svg+xml"},
};

static const struct gw_embedded_file *
find(struct str directory, struct str name)
{
	for (const struct gw_embedded_file *f = gw_embedded_files; f->path;
	     f++) {
		struct str path = str_c(f->path);

		if (str_has_prefix(path, directory) &&
		    str_eq(str_skip(path, directory.len), name))
			return f;
	}
	return NULL;
}

static const char *
media_type(const char *path)
{
	const char *extension = strrchr(path, '.');
	size_t count = sizeof(media_types) / sizeof(media_types[0]);

	for (size_t i = 0; extension && i < count; i++)
		if (strcmp(extension, media_types[i].extension) == 0)
			return media_types[i].type;
	return "application/octet-stream";
}

bool
gw_embedded(const char *path, struct str *body)
{
	const struct gw_embedded_file *f = find(STR(""), str_c(path));

	if (!f)
		return false;
	*body = str_of(f->bytes, f->size);
	return true;
}

const char *
gw_embedded_next(const char *directory, size_t *at)
{
	while (gw_embedded_files[*at].path) {
		const char *path = gw_embedded_files[(*at)++].path;

		if (str_has_prefix(str_c(path), str_c(directory)))
			return path + strlen(directory);
	}
	return NULL;
}

bool
gw_ui_file(struct str path, const char **type, struct str *body)
{
	const struct gw_embedded_file *f =
	    find(STR("gateway/ui/web/"), path.len ? path : STR("index.html"));

	if (!f)
		return false;
	*type = media_type(f->path);
	*body = str_of(f->bytes, f->size);
	return true;
}
