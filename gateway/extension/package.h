/* Reads the files of extensions from the directories of extension_path. A
 * *package* is an extension as its files describe it.
 *
 * All functions yield, because another thread reads the files. A cancel or the
 * statement's deadline ends the wait (57014). Their results live in `a`. */
#ifndef GATEWAY_EXTENSION_PACKAGE_H
#define GATEWAY_EXTENSION_PACKAGE_H

#include "gateway/extension/control.h"
#include "gateway/extension/versions.h"

struct gw_stmt;

struct gw_package {
	const char *name;
	const char *directory; /* of its scripts and secondary control files */
	bool bundled;          /* its files are compiled in */
	struct gw_control control;
	struct gw_versions versions;
};

/* Whether the extension has files that are compiled in. A built-in extension
 * may have them, for the members that SQL defines. It does not yield. */
bool gw_package_is_bundled(const char *name);

/* 0A000 if this gateway has no control file for the name. */
struct err *gw_package_open(struct gw_stmt *s, struct arena *a,
    const char *name, struct gw_package **out);

struct gw_script {
	const char *file;          /* without its directory */
	const char *from, *to;     /* `from` is NULL for an installation */
	struct gw_control control; /* of the version `to` */
	struct str text;           /* not decoded, and with its placeholders */
};

struct gw_scripts {
	struct gw_script *items;
	uint32_t n;
};

/* Reads the scripts along a path. With `install`, the first one installs the
 * path's first version. 0A000 if one of them needs code in C. */
struct err *gw_package_scripts(struct gw_stmt *s, struct arena *a,
    const char *name, struct gw_version_path path, bool install,
    struct gw_scripts *out);

/* A version that can be installed. */
struct gw_offer {
	const struct gw_package *package;
	const char *version;
	struct gw_control control;
};

struct gw_offers {
	struct gw_offer *items; /* by package and version */
	uint32_t n, cap;
};

/* Leaves out what needs C or has unreadable files, and the built-in extensions
 * without files. */
struct err *gw_package_offers(
    struct gw_stmt *s, struct arena *a, struct gw_offers *out);

#endif
