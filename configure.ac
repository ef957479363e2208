dnl Tests only what the code or the build branches on.
AC_INIT([skaidb], [0.6.0])
AC_PREREQ([2.69])
AC_CONFIG_SRCDIR([base/arena.h])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIRS([m4])
AC_CONFIG_HEADERS([config.h])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects -Wall -Werror tar-pax parallel-tests])
AM_SILENT_RULES([yes])

AC_PROG_CC
AM_PROG_AR
AC_PROG_RANLIB
AC_PROG_INSTALL
AC_PROG_AWK
PKG_PROG_PKG_CONFIG

SK_WARNINGS
SK_HARDENING
SK_OPTIONS

PKG_CHECK_MODULES([LIBEVENT], [libevent libevent_openssl libevent_pthreads])
PKG_CHECK_MODULES([OPENSSL], [openssl])
PKG_CHECK_MODULES([S3], [libcurl >= 7.88 expat])
PKG_CHECK_MODULES([LDAP], [ldap >= 2.5 lber])
PKG_CHECK_MODULES([XCRYPT], [libxcrypt])
PKG_CHECK_MODULES([XML], [libxml-2.0])
PKG_CHECK_MODULES([CJOSE], [cjose >= 0.6.2])
PKG_CHECK_MODULES([JANSSON], [jansson])
PKG_CHECK_MODULES([ICU], [icu-uc icu-i18n])
PKG_CHECK_MODULES([XXHASH], [libxxhash])
PKG_CHECK_MODULES([ZSTD], [libzstd])
PKG_CHECK_MODULES([LZ4], [liblz4])
PKG_CHECK_MODULES([ZLIB], [zlib])
PKG_CHECK_MODULES([GEO], [geos >= 3.11 proj >= 9.1])
AC_CHECK_LIB([stemmer], [sb_stemmer_new], [AC_SUBST([STEMMER_LIBS], [-lstemmer])],
  [AC_MSG_ERROR([libstemmer is required (Debian: libstemmer-dev)])])
PKG_CHECK_MODULES([PCRE2], [libpcre2-8])
PKG_CHECK_MODULES([INIH], [inih])
SK_WIREDTIGER
PKG_CHECK_MODULES([LIBPQ], [libpq])
AC_SEARCH_LIBS([pthread_create], [pthread])
AC_SEARCH_LIBS([pow], [m])
PKG_CHECK_MODULES([GMP], [gmp])
PKG_CHECK_MODULES([CUNIT], [cunit])
SK_PG_QUERY
dnl The sanitizers bring an allocator of their own.
AC_ARG_WITH([jemalloc],
    [AS_HELP_STRING([--without-jemalloc], [use the C library's malloc in nodes])])
AS_IF([test "$with_jemalloc" != no && test "$enable_sanitizers" = no &&
    test "$enable_fuzzing" = no], [PKG_CHECK_MODULES([JEMALLOC], [jemalloc])])

AC_ARG_WITH([systemdsystemunitdir],
    [AS_HELP_STRING([--with-systemdsystemunitdir=DIR], [where units go])],
    [], [with_systemdsystemunitdir='${prefix}/lib/systemd/system'])
AC_SUBST([systemdsystemunitdir], [$with_systemdsystemunitdir])

AC_CONFIG_FILES([Makefile])
AC_OUTPUT
