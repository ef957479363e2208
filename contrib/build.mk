# Rules for GNU make that contrib/build adds to the generated Makefile, to shorten
# the build. The tarball and the Debian package are built without them.

# Automake's dependency tracking starts five more processes for each file.
CPPFLAGS += -MD -MP
DEPENDENCIES := $(wildcard */*.d */*/*.d */*/*/*.d)
$(DEPENDENCIES): ;
include $(DEPENDENCIES)
MAKEFLAGS += --no-builtin-rules
# Each file's rule starts a shell, and configure has chosen bash, which starts slowly.
%.o: private SHELL = /bin/sh

# These folders run for DDL, administration and recovery, or once for a statement
# that is prepared. -O1 compiles them in three quarters of the time.
COLD = $(addprefix gateway/,admin analyze auth backup largeobject relay schema \
    settings system task) \
    $(addprefix gateway/commands/,access cluster define index inherit partition \
    restore routine sequence table type view) \
    $(addprefix sql/,access analyze ast bind define explain parse plpgsql print \
    rewrite) \
    $(addprefix storage/,member placement recover repair) cluster/backup
LEVEL =
ifneq ($(filter -O2,$(CFLAGS)),)
$(COLD:=/%.o): private LEVEL = -O1
# The processors reorder instructions themselves.
CFLAGS += -fno-schedule-insns2
endif
CFLAGS += $(LEVEL)

# Most files of a layer include these headers, so they are compiled once for each
# level of optimization. That can hide a missing #include, which regress/lint/variants
# finds.
HEADERS_sql = sql/sql.h
HEADERS_gateway = sql/sql.h gateway/worker/stmt.h gateway/worker/worker.h
HEADERS_storage = storage/runtime/node_int.h

define precompile # LAYER, LEVEL, OBJECTS
precompiled/$1$2.h.gch: private LEVEL = $2
precompiled/$1$2.h.gch: config.h base/errcodes.h $(top_srcdir)/contrib/build.mk
	@mkdir -p precompiled
	@printf '#include "%s"\n' config.h $(HEADERS_$1) >precompiled/$1$2.h
	$$(AM_V_GEN)$$(COMPILE) -x c-header -c -o $$@ precompiled/$1$2.h
$3: precompiled/$1$2.h.gch
$3: private DEFS += -include precompiled/$1$2.h
endef

ifdef PRECOMPILE
# The parser is below those headers.
objects = $(filter-out sql/parse/%,$($1_lib$1_a_OBJECTS))
cold = $(if $(filter -O2,$(CFLAGS)),$(filter $(COLD:=/%),$(objects)))
$(foreach layer,sql gateway storage, \
    $(eval $(call precompile,$(layer),,$(filter-out $(call cold,$(layer)),$(call objects,$(layer))))) \
    $(eval $(call precompile,$(layer),-O1,$(call cold,$(layer)))))
endif
