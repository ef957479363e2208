/* One contract for all file stores, and the format of encrypted files. */
#include <sys/stat.h>
#include <unistd.h>

#include "base/filestore_backend.h"
#include "base/filestore_conf.h"
#include "base/filestore_crypt.h"
#include "base/world_real.h"
#include "regress/lib/cu.h"
#include "regress/lib/filestore_memory.h"

enum { HEADER = 52, CHUNK = 65536, SEALED = CHUNK + 16, RACERS = 3, WINS = 10 };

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
static struct err *
write_file(
    struct filestore *s, struct arena *a, const char *name, struct str bytes)
{
	struct filestore_file *f;

	TRY(filestore_create(s, a, name, &f));
	TRY(filestore_append(f, a, str_of(bytes.p, bytes.len / 3)));
	TRY(filestore_append(f, a, str_skip(bytes, bytes.len / 3)));
	return filestore_finish(f, a);
}

static struct str
pattern(struct arena *a, size_t len)
{
	uint8_t *p = arena_alloc(a, len + 1);

	for (size_t i = 0; i < len; i++)
		p[i] = (uint8_t)(i % 251 + (i >> 16));
	return str_of(p, len);
}

static void
check_ranges(struct filestore *s, struct arena *parent, size_t size)
{
	struct arena *a = arena_new(parent, "ranges");
	struct str bytes = pattern(a, size), all;
	size_t len = size / 7 + 1, got;
	void *to = arena_alloc(a, len);

	MUST(!write_file(s, a, "f", bytes));
	for (size_t at = 0; at <= size; at += len - len / 9) {
		MUST(!filestore_read(s, a, "f", at, to, len, &got));
		CHECK(got == (size - at < len ? size - at : len));
		CHECK(memcmp(to, bytes.p + at, got) == 0);
	}
	CHECK(!filestore_read(s, a, "f", size + SEALED, to, 1, &got) && !got);
	CHECK(!filestore_load(s, a, "f", size, &all) && str_eq(all, bytes));
	CHECK(!size || filestore_load(s, a, "f", size - 1, &all));
	CHECK(!filestore_remove(s, a, "f"));
	arena_free(a);
}

static void
check_swaps(struct filestore *s, struct arena *a)
{
	const char *name = "swapped";

	CHECK(fails(
	    filestore_swap(s, a, name, STR("0"), STR("1")), FILESTORE_CHANGED));
	CHECK(!filestore_swap(s, a, name, STR_NONE, STR("1")));
	CHECK(fails(
	    filestore_swap(s, a, name, STR_NONE, STR("2")), FILESTORE_CHANGED));
	CHECK(!filestore_swap(s, a, name, STR("1"), STR("12")));
	CHECK(fails(
	    filestore_swap(s, a, name, STR("1"), STR("3")), FILESTORE_CHANGED));
	CHECK(holds(s, a, name, STR("12")) && !filestore_remove(s, a, name));
}

static void
check_sub_store(struct filestore *s, struct arena *a, size_t files)
{
	struct filestore *sub;
	const char **names;
	size_t n;

	MUST(!filestore_sub(s, a, "sub", true, &sub));
	CHECK(!filestore_reserve(sub, a));
	for (size_t i = 0; i < files; i++)
		MUST(
		    !write_file(sub, a, arena_printf(a, "<%zu&", i), STR("x")));
	CHECK(!filestore_list(sub, a, "", &names, &n) && n == files);
	filestore_unlock(sub);
	CHECK(holds(s, a, "sub/<0&", STR("x")));
	CHECK(!filestore_remove_folder(s, a, "sub"));
	CHECK(!filestore_remove_folder(s, a, "sub"));
	CHECK(!filestore_list(s, a, "", &names, &n) && n == 0);
}

static void
check_contract(struct filestore *s, struct arena *a)
{
	struct filestore_file *f;
	const char **names;
	uint64_t size;
	size_t n;
	char c;

	CHECK(!filestore_abort_uploads(s, a, ""));
	check_swaps(s, a);
	/* S3 lists and removes 1,000 files at a time. */
	check_sub_store(
	    s, a, filestore_is_remote(filestore_path(s)) ? 1001 : 3);
	check_ranges(s, a, 0);
	for (size_t len = CHUNK - 1; len <= CHUNK + 1; len++)
		check_ranges(s, a, len);
	check_ranges(s, a, 10 << 20);

	MUST(!filestore_create(s, a, "folder/b", &f));
	CHECK(!filestore_append(f, a, STR("one")));
	CHECK(!filestore_append(f, a, STR("two")));
	CHECK(!filestore_finish(f, a));
	CHECK(fails(
	    write_file(s, a, "folder/b", STR("again")), FILESTORE_EXISTS));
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

/* Increments a counter. The file also names its writer, to make it unique. */
static void
race(void *path)
{
	struct arena *a = arena_new(NULL, "racer");
	struct filestore *s;
	struct str old;

	MUST(!filestore_open(a, path, false, &s));
	for (int won = 0, tries = 0; won < WINS; tries++) {
		MUST(tries < 10000 && !filestore_load(s, a, "n", 64, &old));
		won += !filestore_swap(s, a, "n", old,
		    str_c(arena_printf(a, "%ld %p",
			strtol(arena_cstr(a, old), NULL, 10) + 1, (void *)s)));
	}
	arena_free(a);
}

/* regress/cluster/object_storage.py runs this with the address of an S3 store.
 */
static void
a_configured_store_loses_no_swap(void)
{
	static const struct conf_item items[] = {FILESTORE_CONF_ITEMS, {0}};
	char dir[] = "/tmp/skaidb-filestore.XXXXXX", *argv[] = {dir, NULL};
	char *address = getenv("SKAIDB_TEST_STORE");
	struct arena *a = arena_new(NULL, "test");
	void *threads[RACERS];
	struct filestore *s;
	struct str count;
	struct conf *c;

	MUST(mkdtemp(dir));
	if (!address)
		address = dir;
	MUST(!conf_load(a, "test", items, 1, argv, &c) &&
	     !filestore_setup(a, c));
	MUST(!filestore_open(a, address, true, &s));
	check_contract(s, a);
	MUST(!filestore_replace(s, a, "n", STR("0")));
	for (int i = 0; i < RACERS; i++)
		world_real_thread("racer", race, address, &threads[i]);
	for (int i = 0; i < RACERS; i++)
		world_real_join(threads[i]);
	/* A swap that reports an error may have taken effect. */
	MUST(!filestore_load(s, a, "n", 64, &count));
	CHECK(strtol(arena_cstr(a, count), NULL, 10) >= (long)RACERS * WINS);
	CHECK(!filestore_remove(s, a, "n") && rmdir(dir) == 0);
	arena_free(a);
}

/* ---- encryption ---- */

/* Each digit stands for the key that repeats it. */
static struct filestore *
with_keys(struct arena *a, struct filestore *inner, const char *digits)
{
	struct filestore_keys *keys = NEW(a, struct filestore_keys);
	struct buf text;

	buf_init(&text, a);
	for (; *digits; digits++) {
		for (int i = 0; i < 64; i++)
			buf_u8(&text, (uint8_t)*digits);
		buf_str(&text, STR("\r\n\n# comment\n"));
	}
	MUST(!filestore_keys_parse(a, buf_view(&text), keys));
	return filestore_encrypted(a, inner, keys);
}

static void
encryption_keeps_the_contract(void)
{
	struct arena *a = arena_new(NULL, "test");

	check_contract(with_keys(a, filestore_memory(a, "memory"), "1"), a);
	arena_free(a);
}

static struct err *
decrypt(struct arena *a, const char *keys, const char *name, struct str stored,
    struct str *plain)
{
	struct filestore *s = filestore_memory(a, "memory");

	MUST(!filestore_replace(s, a, name, stored));
	return filestore_load(
	    *keys ? with_keys(a, s, keys) : s, a, name, SIZE_MAX, plain);
}

/* Made by another implementation. The first chunk's ciphertext is all zeros. */
static struct buf
golden(struct arena *a)
{
	struct buf b;

	buf_init(&b, a);
	buf_str(
	    &b, STR("\x53\x4b\x41\x49\x43\x52\x59\x50\x01\x00\x00\x00\x99"
		    "\x7d\x11\xa8\xc3\x21\xc9\xe3\x73\x73\x73\x73\x73\x73"
		    "\x73\x73\x73\x73\x73\x73\x73\x73\x73\x73\x73\x73\x73"
		    "\x73\x73\x73\x73\x73\x73\x73\x73\x73\x73\x73\x73\x73"));
	buf_put(&b, arena_alloc(a, CHUNK), CHUNK);
	buf_str(&b, STR("\xee\xbe\x5e\x38\x2f\x9f\xa6\x0f\x4d\xbd\xeb\x2d\x94"
			"\x8c\xea\x6d"));
	buf_str(&b, STR("\xf8\xde\xd7\xf2\xbf\x4c\x4b\xb8\xfa\x8a\x00\x39\xce"
			"\x26\x5d\x99\x08\x4b\x78\xb8\xcb\xe6"));
	return b;
}

static void
format_1_needs_its_key_and_name(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct buf b = golden(a);
	struct str file = buf_view(&b), plain;

	MUST(!decrypt(a, "21", "moved/f", file, &plain));
	CHECK(str_has_prefix(plain, STR("\x77\x83\x57\x3c")));
	CHECK(str_eq(str_skip(plain, CHUNK), STR("golden")));
	CHECK(fails(decrypt(a, "1", "g", file, &plain), "XX001"));
	CHECK(fails(decrypt(a, "2", "f", file, &plain), "F0000"));
	CHECK(fails(decrypt(a, "", "f", file, &plain), "F0000"));
	CHECK(fails(decrypt(a, "1", "f", STR("unencrypted"), &plain), "F0000"));
	b.p[8]++;
	CHECK(fails(decrypt(a, "1", "f", file, &plain), "0A000"));
	arena_free(a);
}

static void
changes_of_encrypted_files_are_detected(void)
{
	struct arena *a = arena_new(NULL, "test"),
		     *scratch = arena_new(a, "one");
	struct filestore *s = filestore_memory(a, "memory");
	struct str files[2], plain;
	struct buf b = golden(a);

	for (size_t i = 0; i < b.len; i = i == 100 ? CHUNK : i + 1) {
		CHECK(
		    decrypt(scratch, "1", "f", str_of(b.p, i), &plain) != NULL);
		b.p[i] ^= 1;
		CHECK(decrypt(scratch, "1", "f", buf_view(&b), &plain) != NULL);
		b.p[i] ^= 1;
		arena_reset(scratch);
	}
	buf_u8(&b, 0);
	CHECK(fails(decrypt(a, "1", "f", buf_view(&b), &plain), "XX001"));

	for (int i = 0; i < 2; i++) {
		MUST(!filestore_replace(
		    with_keys(a, s, "12"), a, "f", pattern(a, 150000)));
		MUST(!filestore_read_whole(s, a, "f", SIZE_MAX, &files[i]));
	}
	b.len = 0;
	buf_str(&b, files[0]);
	CHECK(!decrypt(a, "1", "f", buf_view(&b), &plain));
	/* A chunk from another position, and one from another file. */
	memcpy(b.p + HEADER, files[0].p + HEADER + SEALED, SEALED);
	CHECK(fails(decrypt(a, "1", "f", buf_view(&b), &plain), "XX001"));
	memcpy(b.p + HEADER, files[1].p + HEADER, SEALED);
	CHECK(fails(decrypt(a, "1", "f", buf_view(&b), &plain), "XX001"));
	arena_free(a);
}

/* The last case changes the settings of the process. */
CU_MAIN("filestore", {"memory_keeps_the_contract", memory_keeps_the_contract},
    {"a_directory_keeps_the_contract", a_directory_keeps_the_contract},
    {"encryption_keeps_the_contract", encryption_keeps_the_contract},
    {"format_1_needs_its_key_and_name", format_1_needs_its_key_and_name},
    {"changes_of_encrypted_files_are_detected",
	changes_of_encrypted_files_are_detected},
    {"a_configured_store_loses_no_swap", a_configured_store_loses_no_swap})
