# One non-recursive Makefile; each folder adds its fragment.  Libraries are
# linked in layer order: an arrow of the include graph never points back.
ACLOCAL_AMFLAGS = -I m4
AM_CPPFLAGS = $(WIREDTIGER_CFLAGS) \
    -D_GNU_SOURCE -include config.h -I$(top_builddir) \
    -I$(top_srcdir) -I$(builddir) $(XML_CFLAGS) $(GEO_CFLAGS) $(SK_FORTIFY)
# Errors name their source file: as it is called in the tree.
AM_CFLAGS = $(SK_CFLAGS) $(SK_HARDEN) -fmacro-prefix-map=$(top_srcdir)/=
AM_LDFLAGS = $(SK_HARDEN_LD)

bin_PROGRAMS =
noinst_PROGRAMS =
noinst_LIBRARIES =
check_PROGRAMS =
check_LIBRARIES =
EXTRA_PROGRAMS =
nodist_man_MANS =
BUILT_SOURCES =
CLEANFILES =
EXTRA_DIST = CONTRIBUTING.md COPYING NEWS README.md SECURITY.md .ci/run \
    .clang-format .clang-tidy .dockerignore \
    .flake8 .shellcheckrc debian/changelog debian/control debian/copyright \
    debian/rules debian/skaidb.docs debian/skaidb.postinst debian/skaidb.postrm \
    debian/skaidb.prerm debian/source
TESTS = $(check_PROGRAMS)

# A manual page from PAGE.in, its options as the program of that name knows them.
MAKE_MANUAL = $(AM_V_GEN)./$(@:.8=) --print-manual >$@.options && \
    sed -e '/^@OPTIONS@$$/{r $@.options' -e 'd;}' $(srcdir)/$@.in >$@.tmp && \
    rm $@.options && mv $@.tmp $@

# What a program of each layer links.
BASE_LIBS = base/libbase.a $(LIBEVENT_LIBS) $(INIH_LIBS) $(XXHASH_LIBS) \
    $(OPENSSL_LIBS) $(S3_LIBS) $(LDAP_LIBS)
CLUSTER_LIBS = cluster/libcluster.a $(BASE_LIBS) $(ZSTD_LIBS) $(LZ4_LIBS)
EXPR_LIBS = expr/libexpr.a $(CLUSTER_LIBS) $(ICU_LIBS) $(GMP_LIBS) \
    $(PCRE2_LIBS) $(JANSSON_LIBS) $(STEMMER_LIBS) \
    $(XCRYPT_LIBS) $(XML_LIBS) $(ZLIB_LIBS) $(GEO_LIBS)
WIRE_LIBS = wire/libwire.a $(BASE_LIBS) $(ICU_LIBS)
SQL_LIBS = sql/libsql.a $(EXPR_LIBS) $(PGQUERY_LIBS)
STORAGE_LIBS = storage/libstorage.a raft/libraft.a $(EXPR_LIBS)
GATEWAY_LIBS = gateway/libgateway.a wire/libwire.a $(SQL_LIBS) $(CJOSE_LIBS)

include base/module.am
include raft/module.am
include cluster/module.am
include expr/module.am
include wire/module.am
include sql/module.am
include storage/module.am
include gateway/module.am
include upgrade/module.am
include skaidb/module.am
include regress/module.am
include contrib/module.am
include doc/module.am

# For regress/unit/run.
check-programs: $(check_LIBRARIES) $(check_PROGRAMS)
list-checks:
	@for t in $(check_PROGRAMS); do echo $$t; done

# For regress/lint/distributed.
list-distributed:
	@echo $(DISTFILES)

# Every header compiles alone.
check-headers: $(BUILT_SOURCES)
	@cd $(srcdir) && ls base/*.h raft/*.h cluster/*.h expr/*.h wire/*.h sql/*.h \
	  storage/*.h gateway/*.h */*/*.h gateway/*/*/*.h sql/*/*/*.h | \
	grep -v ^build/ | \
	xargs -P 2 -I HEADER sh -c 'echo "#include \"HEADER\"" | \
	  $(CC) -I$(abs_top_builddir) $(AM_CPPFLAGS) $(CPPFLAGS) \
	    $(JANSSON_CFLAGS) $(AM_CFLAGS) \
	    -fsyntax-only -x c -'
.PHONY: check-programs check-headers list-checks list-distributed
