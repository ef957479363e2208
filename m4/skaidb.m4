dnl Warnings for both compilers, the ones only gcc knows, hardening, options.

AC_DEFUN([SK_FLAG], [
AS_VAR_PUSHDEF([sk_var], [sk_cv_flag_$2])
AC_CACHE_CHECK([whether $CC takes $2], [sk_var], [
    sk_save=$CFLAGS
    CFLAGS="$CFLAGS -Werror $2"
    AC_COMPILE_IFELSE([AC_LANG_SOURCE([int sk_probe;])],
        [AS_VAR_SET([sk_var], [yes])], [AS_VAR_SET([sk_var], [no])])
    CFLAGS=$sk_save
])
AS_VAR_IF([sk_var], [yes], [$1="$[]$1 $2"])
AS_VAR_POPDEF([sk_var])
])

AC_DEFUN([SK_WARNINGS], [
SK_CFLAGS="-std=c11 -fno-common -fno-strict-aliasing"
dnl Stored keys and hashes must be the same on all processors.
SK_CFLAGS="$SK_CFLAGS -fsigned-char -ffp-contract=off"
m4_foreach_w([sk_f], [-Wall -Wextra -Wshadow -Wconversion -Wno-sign-conversion
    -Wstrict-prototypes -Wmissing-prototypes -Wold-style-definition
    -Wpointer-arith -Wcast-qual -Wformat=2 -Wundef -Wvla -Walloca
    -Wwrite-strings -Wnull-dereference -Wimplicit-fallthrough -Wdate-time
    -Wframe-larger-than=8192 -Wcast-align=strict -Wjump-misses-init
    -Wduplicated-cond -Wduplicated-branches -Wlogical-op
    -Wformat-signedness -ftrivial-auto-var-init=zero],
    [SK_FLAG([SK_CFLAGS], sk_f)
])
dnl With this pass, gcc 12.2 on x86-64 can miscompile "a & *p ? a & *p : *p": it
dnl moves the load behind the instruction that uses its value.
SK_FLAG([SK_CFLAGS], [-fno-peephole2])
AC_SUBST([SK_CFLAGS])])

AC_DEFUN([SK_HARDENING], [
SK_HARDEN= SK_HARDEN_LD=
m4_foreach_w([sk_f], [-fstack-protector-strong -fstack-clash-protection
    -fcf-protection -mbranch-protection=standard -fPIE], [SK_FLAG([SK_HARDEN], sk_f)
])
dnl A fiber's stack has a guard of one page, and gcc expects 64 kB on arm64.
SK_FLAG([SK_HARDEN], [--param=stack-clash-protection-guard-size=12])
SK_HARDEN_LD="-pie -Wl,-z,relro,-z,now"
SK_FORTIFY="-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2"
AC_SUBST([SK_HARDEN]) AC_SUBST([SK_HARDEN_LD])])

AC_DEFUN([SK_SWITCH], [dnl name, help, then
AC_ARG_ENABLE([$1], [AS_HELP_STRING([--enable-$1], [$2])], [],
    [AS_TR_SH([enable_$1])=no])
AS_IF([test "$AS_TR_SH([enable_$1])" != no], [$3])])

AC_DEFUN([SK_OPTIONS], [
SK_SWITCH([werror], [warnings are errors (CI)], [SK_CFLAGS="$SK_CFLAGS -Werror"])
SK_SWITCH([sanitizers], [AddressSanitizer and UBSan, or a list: thread], [
    AS_IF([test "$enable_sanitizers" = yes], [enable_sanitizers=address,undefined])
    SK_CFLAGS="$SK_CFLAGS -fsanitize=$enable_sanitizers -fno-omit-frame-pointer -fno-sanitize-recover=all"
    SK_HARDEN_LD="$SK_HARDEN_LD -fsanitize=$enable_sanitizers"
    SK_FORTIFY=])
SK_SWITCH([arena-debug], [each arena piece is a malloc of its own], [
    AC_DEFINE([ARENA_DEBUG], [1], [Each arena piece is a malloc of its own])])
SK_SWITCH([mutations], [TEST ONLY: switches that break one rule each], [
    AC_DEFINE([MUTATIONS], [1], [Switches that break one rule each])])
SK_SWITCH([fault-functions], [TEST ONLY: SQL functions that crash or count steps], [
    AC_DEFINE([FAULT_FUNCTIONS], [1], [SQL functions for tests])])
AM_CONDITIONAL([FAULT_FUNCTIONS], [test "$enable_fault_functions" != no])
SK_SWITCH([coverage], [gcov], [SK_CFLAGS="$SK_CFLAGS --coverage"
    SK_HARDEN_LD="$SK_HARDEN_LD --coverage" SK_FORTIFY=])
SK_SWITCH([fuzzing], [libFuzzer targets (CC=clang)], [
    SK_CFLAGS="$SK_CFLAGS -fsanitize=fuzzer-no-link,address,undefined"
    SK_HARDEN_LD="$SK_HARDEN_LD -fsanitize=address,undefined" SK_FORTIFY=])
AC_SUBST([SK_FORTIFY])
AM_CONDITIONAL([FUZZING], [test "$enable_fuzzing" != no])
AM_CONDITIONAL([MUTATIONS], [test "$enable_mutations" != no])])

dnl libpg_query 17: the one that contrib/build-pg-query made, or else the system's.
AC_DEFUN([SK_PG_QUERY], [
AC_ARG_VAR([PG_QUERY_HEADERS], [directory with the postgres.h of libpg_query 17])
AC_ARG_VAR([PG_QUERY_LIBS], [linker arguments for libpg_query 17])
sk_dir=/usr/local/lib/libpg_query-17
AS_IF([test -z "$PG_QUERY_HEADERS" && test -f $sk_dir/libpg_query.a],
    [sk_libs=$sk_dir/libpg_query.a sk_dir=$sk_dir/include],
    [sk_libs=-lpg_query sk_dir=${PG_QUERY_HEADERS:-/usr/include/pg_query/postgres}])
PGQUERY_LIBS=${PG_QUERY_LIBS:-$sk_libs}
AS_IF([grep "define PG_MAJORVERSION_NUM 17" "$sk_dir/pg_config.h" >/dev/null 2>&1], [],
    [AC_MSG_ERROR([libpg_query 17 is missing: run contrib/deps build, or see "Other systems" in doc/manual/install.md])])
sk_save=$LIBS
LIBS="$PGQUERY_LIBS $LIBS"
AC_CHECK_FUNC([makeJsonBehavior], [],
    [AC_MSG_ERROR([$PGQUERY_LIBS is not libpg_query 17; see PG_QUERY_LIBS])])
LIBS=$sk_save
PG_SERVER_CFLAGS="-isystem $sk_dir"
AC_SUBST([PGQUERY_LIBS])
AC_SUBST([PG_SERVER_CFLAGS])])

dnl The programs must load the library whose header they were compiled with, so one
dnl outside the linker's own directories gets a run path.
AC_DEFUN([SK_WIREDTIGER], [
PKG_CHECK_MODULES([WIREDTIGER], [wiredtiger], [],
    [AC_MSG_ERROR([WiredTiger is missing (Debian: libwiredtiger-dev); see "Other systems" in doc/manual/install.md])])
for sk_flag in $WIREDTIGER_LIBS; do
    AS_CASE([$sk_flag], [-L/*],
        [WIREDTIGER_LIBS="$WIREDTIGER_LIBS -Wl,-rpath,${sk_flag@%:@-L}"])
done
AC_MSG_CHECKING([the version of WiredTiger])
sk_save=$CPPFLAGS
CPPFLAGS="$WIREDTIGER_CFLAGS $CPPFLAGS"
AC_COMPUTE_INT([sk_major], [WIREDTIGER_VERSION_MAJOR], [#include <wiredtiger.h>])
AC_COMPUTE_INT([sk_minor], [WIREDTIGER_VERSION_MINOR], [#include <wiredtiger.h>])
CPPFLAGS=$sk_save
AC_MSG_RESULT([$sk_major.$sk_minor])
AS_CASE([$sk_major.$sk_minor], [3.2|11.3], [],
    [AC_MSG_ERROR([WiredTiger must be version 3.2 or 11.3; see doc/manual/storage-engine.md])])
dnl Version 3.2 lacks WT-10461 and WT-10584 (doc/internals/wiredtiger.md).
AC_COMPILE_IFELSE([AC_LANG_SOURCE([[
#if !defined(__x86_64__) && !(defined(__AARCH64EL__) && $sk_major == 11)
#error unsupported processor
#endif
]])], [],
    [AC_MSG_ERROR([skaidb needs x86-64, or arm64 with WiredTiger 11.3; see "Other systems" in doc/manual/install.md])])])
