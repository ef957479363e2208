/* One contract for the file store on a directory and the one in memory. */
#include <sys/stat.h>
#include <unistd.h>

#include "base/filestore.h"
#include "regress/lib/cu.h"

static bool
fails(const struct err *e, const char *sqlstate)
{
	return e && err_is(e, sqlstate);
}

static bool
holds(struct filestore *s, struct arena *a, const char *name, struct str bytes)
{
	char room[16];
	size_t got;

	return !filestore_read(s, a, name, 0, room, sizeof room, &got) &&
	       str_eq(str_of(room, got), bytes);
}

/* Leaves the store empty. */
static void
check_contract(struct filestore *s, struct arena *a)
{
	struct filestore_file *f, *again;
	const char **names;
	uint64_t size;
	size_t n;
	char c;

	MUST(!filestore_create(s, a, "folder/b", &f));
	CHECK(!filestore_append(f, a, STR("one")));
	CHECK(!filestore_append(f, a, STR("two")));
	CHECK(!filestore_finish(f, a));
	CHECK(fails(
	    filestore_create(s, a, "folder/b", &again), FILESTORE_EXISTS));
	CHECK(holds(s, a, "folder/b", STR("onetwo")));
	CHECK(!filestore_size(s, a, "folder/b", &size) && size == 6);
	CHECK(!filestore_read(s, a, "folder/b", 3, &c, 1, &n) && c == 't');
	CHECK(!filestore_read(s, a, "folder/b", 7, &c, 1, &n) && n == 0);

	CHECK(!filestore_replace(s, a, "a", STR("first")));
	CHECK(!filestore_replace(s, a, "a", STR("next")));
	CHECK(holds(s, a, "a", STR("next")));
	MUST(!filestore_list(s, a, "", &names, &n) && n == 2);
	CHECK_STR(names[0], "a");
	CHECK_STR(names[1], "folder");
	MUST(!filestore_list(s, a, "folder", &names, &n) && n == 1);
	CHECK_STR(names[0], "b");

	CHECK(!filestore_remove(s, a, "a") && !filestore_remove(s, a, "a"));
	CHECK(!filestore_remove(s, a, "folder/b"));
	CHECK(!filestore_remove(s, a, "folder"));
	CHECK(fails(filestore_size(s, a, "a", &size), FILESTORE_MISSING));
	CHECK(fails(
	    filestore_list(s, a, "folder", &names, &n), FILESTORE_MISSING));

	CHECK(!filestore_lock(s, a));
	CHECK(fails(filestore_lock(s, a), ERRCODE_OBJECT_IN_USE));
	filestore_unlock(s);
	CHECK(!filestore_lock(s, a));
}

static void
memory_keeps_the_contract(void)
{
	struct arena *a = arena_new(NULL, "test");

	check_contract(filestore_memory(a, "memory"), a);
	arena_free(a);
}

static void
a_directory_keeps_the_contract(void)
{
	struct arena *a = arena_new(NULL, "test"),
		     *first = arena_new(a, "first");
	char path[] = "/tmp/skaidb-filestore.XXXXXX";
	struct filestore *s, *other;
	struct stat st;

	MUST(mkdtemp(path) && chmod(path, 0755) == 0);
	CHECK(
	    fails(filestore_open(a, arena_printf(a, "%s/x/y", path), true, &s),
		FILESTORE_MISSING));
	MUST(!filestore_open(first, path, true, &s));
	check_contract(s, a);
	CHECK(stat(path, &st) == 0 && (st.st_mode & 0777) == 0700);
	MUST(!filestore_open(a, path, false, &other));
	CHECK(fails(filestore_lock(other, a), ERRCODE_OBJECT_IN_USE));
	arena_free(first);
	CHECK(!filestore_lock(other, a));
	CHECK(rmdir(path) == 0);
	arena_free(a);
}

CU_MAIN("filestore", {"memory_keeps_the_contract", memory_keeps_the_contract},
    {"a_directory_keeps_the_contract", a_directory_keeps_the_contract})
