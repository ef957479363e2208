/* Keeps allocations from failing inside WiredTiger, which could then omit a
 * page from its next checkpoint (doc/internals/wiredtiger.md).
 *
 * WiredTiger has no hook for its allocator. So this replaces entries in the
 * libraries' global offset tables, which covers all threads, and leaves the
 * allocations of other libraries free to fail. The same tables let
 * engine_wt_readers.c time the reads of pages, engine_wt_writes.c wait for disk
 * space, and engine_wt_plain.c skip a compression. */
#include <dirent.h>
#include <errno.h>
#include <link.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/memory_heap.h"
#include "base/sanitize.h"
#include "storage/engine/engine_wt_int.h"

#define RESERVE_MAX (56u << 20)
#define LIMIT_SHARE 32u

#ifdef __x86_64__
#define RELOCATION(kind) R_X86_64_##kind
#else
#define RELOCATION(kind) R_AARCH64_##kind
#endif

/* ---- the replacements ---- */

/* Returns NULL only after the deadline, upon which the node exits. */
static void *
insist(size_t bytes, size_t alignment)
{
	unsigned tries = 0;
	void *p = memory_heap_borrow(bytes, alignment);

	while (!p && memory_await(&tries))
		if (posix_memalign(
			&p, alignment ? alignment : sizeof p, bytes) != 0 &&
		    !(p = memory_heap_borrow(bytes, alignment)))
			p = memory_heap_draw(bytes, alignment);
	if (!p)
		errno = ENOMEM;
	return p;
}

static void *
patient_malloc(size_t bytes)
{
	void *p = malloc(bytes);

	return p ? p : insist(bytes, 0);
}

static void *
patient_calloc(size_t n, size_t size)
{
	void *p = calloc(n, size);
	size_t bytes;

	if (p || __builtin_mul_overflow(n, size, &bytes))
		return p;
	p = insist(bytes, 0);
	return p ? memset(p, 0, bytes) : NULL;
}

static void *
move_block(void *old, size_t bytes)
{
	size_t had = malloc_usable_size(old);
	void *p = insist(bytes, 0);

	if (p && old) {
		memcpy(p, old, had < bytes ? had : bytes);
		free(old);
	}
	return p;
}

static void *
patient_realloc(void *old, size_t bytes)
{
	size_t wanted = bytes ? bytes : 1;
	void *p = realloc(old, wanted);

	return p ? p : move_block(old, wanted);
}

static int
patient_memalign(void **out, size_t alignment, size_t bytes)
{
	int error = posix_memalign(out, alignment, bytes);

	return error == ENOMEM && (*out = insist(bytes, alignment)) ? 0 : error;
}

/* C++'s operator new, whose blocks operator delete passes to free. */
static void *
patient_new(size_t bytes)
{
	void *p = patient_malloc(bytes ? bytes : 1);

	if (!p)
		abort();
	return p;
}

static DIR *
patient_opendir(const char *path)
{
	unsigned tries = 0;
	DIR *d;

	while (!(d = opendir(path)) && errno == ENOMEM && memory_await(&tries))
		continue;
	return d;
}

typedef void function(void);

struct redirection {
	const char *name;
	function *fn;
};

static const struct redirection file_calls[] = {
    {"pread", (function *)st_wt_timed_pread},
    {"pread64", (function *)st_wt_timed_pread},
    {"pwrite", (function *)st_wt_patient_pwrite},
    {"pwrite64", (function *)st_wt_patient_pwrite},
    {"open", (function *)st_wt_patient_open},
    {"open64", (function *)st_wt_patient_open},
    {"rename", (function *)st_wt_patient_rename},
    {NULL, NULL},
};

static const struct redirection allocations[] = {
    {"malloc", (function *)patient_malloc},
    {"calloc", (function *)patient_calloc},
    {"realloc", (function *)patient_realloc},
    {"posix_memalign", (function *)patient_memalign},
    {"_Znwm", (function *)patient_new},
    {"_Znam", (function *)patient_new},
    {"opendir", (function *)patient_opendir},
    {"pthread_create", (function *)memory_start_thread},
    {NULL, NULL},
};

static function *
find_redirection(const struct redirection *r, const char *name)
{
	while (r->name && strcmp(name, r->name) != 0)
		r++;
	return r->fn;
}

static function *
replacement(const char *name, bool has_snappy)
{
	function *fn = find_redirection(file_calls, name);

	if (has_snappy && strcmp(name, "snappy_compress") == 0)
		return (function *)st_wt_compress;
	/* A sanitizer's malloc does not return from a failure. */
	if (WITH_ASAN || WITH_TSAN)
		return fn;
	return fn ? fn : find_redirection(allocations, name);
}

/* ---- the tables ---- */

struct library {
	uintptr_t base;
	uintptr_t tags[DT_JMPREL + 1]; /* of its dynamic section */
	uintptr_t sealed, sealed_end; /* pages that the loader made read-only */
	bool has_snappy;
};

static uintptr_t
page_of(uintptr_t address)
{
	return address & -(uintptr_t)getpagesize();
}

/* Some loaders add the base to these addresses, and others do not. */
static const void *
table(const struct library *l, int tag)
{
	return (const void *)(l->tags[tag] +
			      (l->tags[tag] < l->base ? l->base : 0));
}

static void
set_entry(const struct library *l, uintptr_t entry, function *fn)
{
	bool sealed = entry >= l->sealed && entry < l->sealed_end;
	void *page = (void *)page_of(entry);

	if (sealed && mprotect(page, 1, PROT_READ | PROT_WRITE) != 0)
		return;
	__atomic_store_n((function **)entry, fn, __ATOMIC_RELEASE);
	if (sealed)
		(void)mprotect(page, 1, PROT_READ);
}

static void
redirect(const struct library *l, int tag, int size_tag)
{
	const Elf64_Sym *symbols = table(l, DT_SYMTAB);
	const char *names = table(l, DT_STRTAB);
	const Elf64_Rela *r = table(l, tag);

	for (size_t n = l->tags[size_tag] / sizeof *r; n--; r++) {
		uint64_t type = ELF64_R_TYPE(r->r_info);
		function *fn;

		if (type != RELOCATION(JUMP_SLOT) &&
		    type != RELOCATION(GLOB_DAT))
			continue;
		fn =
		    replacement(names + symbols[ELF64_R_SYM(r->r_info)].st_name,
			l->has_snappy);
		if (fn)
			set_entry(l, l->base + r->r_offset, fn);
	}
}

static int
visit_library(struct dl_phdr_info *info, size_t size, void *arg)
{
	struct library l = {
	    .base = info->dlpi_addr, .has_snappy = *(bool *)arg};

	(void)size;
	if (!strstr(info->dlpi_name, "/libwiredtiger") &&
	    !strstr(info->dlpi_name, "/libsnappy"))
		return 0;
	for (unsigned i = 0; i < info->dlpi_phnum; i++) {
		const Elf64_Phdr *h = &info->dlpi_phdr[i];
		uintptr_t at = l.base + h->p_vaddr;

		if (h->p_type == PT_GNU_RELRO) {
			l.sealed = page_of(at);
			l.sealed_end = page_of(at + h->p_memsz);
		}
		if (h->p_type != PT_DYNAMIC)
			continue;
		for (const Elf64_Dyn *d = (const void *)at; d->d_tag; d++)
			if (d->d_tag > 0 && d->d_tag <= DT_JMPREL)
				l.tags[d->d_tag] = d->d_un.d_val;
	}
	redirect(&l, DT_JMPREL, DT_PLTRELSZ);
	redirect(&l, DT_RELA, DT_RELASZ);
	return 0;
}

void
st_wt_protect_allocations(void)
{
	uint64_t share = memory_mapping_limit() / LIMIT_SHARE;
	bool has_snappy = st_wt_find_snappy();

	if (!(WITH_ASAN || WITH_TSAN))
		memory_heap_set_aside(
		    share && share < RESERVE_MAX ? share : RESERVE_MAX);
	(void)dl_iterate_phdr(visit_library, &has_snappy);
}
