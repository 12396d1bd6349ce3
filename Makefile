# Gossamer's one Makefile. `make help` lists the targets.
#
#   BUILD=dir    where everything built goes (build)         ROOMS="base wire ..."  rooms in libcore.a
#   CC=gcc       compiler of the release build               ASAN_CC=clang-22       of the other one
#   CC and PKG_CONFIG of another architecture cross-compile (docs/how-to/install.md#cross-compile-for-arm64)
#   SAN=1|0      tests with sanitizers, or on the release build
#   BRIEF=1      the shorter form of a test step, as in `make check`; implies SAN=0 (docs/internals/testing.md)
#   DEBUG=-g     describes variables to a debugger in the build with sanitizers
#
# $(BUILD)/lto/ is the programs that are shipped, optimised across files and compiled by the folder;
# $(BUILD)/release/ the same code as ordinary objects, which tests link in no time; $(BUILD)/asan/ is clang -O1
# with ASan and UBSan; $(BUILD)/trial/ is the programs at -O1, which `make up` builds in half the time.
# Sources are found by wildcard, dependencies are written by the compiler.
#
# A directory under tests/ that needs more than this file gives has its own tests/<x>/rules.mk:
#   CHECK_STEPS += x            `make check` gains the step x, which runs `make x`; several run at a time
#   CHECK_ALONE += x            the same, for a step that needs the machine to itself
#   CHECK_BESIDE += x           the same, for a step that ignores the clock and gets the spare CPU time
#   LIMIT_x := 900              seconds after which the step fails (600)
#   CHECK_BUILDS += file        what `make check` builds beforehand, in parallel
#   PROVIDES += x               when x is one of bench fuzz chaos soak
# and the rule for x. A step ends with the line `N passed, N failed` (tests/run prints it), or its
# exit status counts as one test. `SKIP name: reason` at the start of a line is a named skip.
# Objects of any .c file: $(BUILD)/asan/obj/<path>.o and $(BUILD)/release/obj/<path>.o.

BUILD ?= build
SAN ?= $(if $(BRIEF),0,1)
ASAN_CC ?= clang-22
PREFIX ?= /usr/local
VERSION := 0.3.0
JOBS ?= $(shell nproc)
ifeq ($(origin CC),default)
CC := gcc
endif
ifeq ($(origin AR),default)
AR := $(shell $(CC) -print-prog-name=ar)
endif
ARCHITECTURE := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine)))

CORE_ROOMS := base wire seal edge swim kad place balance hint quorum sync crdt store catalog table flow files certs redis backup dns proxy h2 script sql node
ROOMS ?= $(CORE_ROOMS)
# A module is a folder of src, or of one of these groups.
GROUPS := mesh replica values flows frontends
module_folder = $(wildcard src/$(1) $(GROUPS:%=src/%/$(1)))
# The protocols that build on the module edge are linked as a part of it.
EDGE_PROTOCOLS := $(filter-out $(CORE_ROOMS:%=src/frontends/%),$(wildcard src/frontends/*))
EDGE_INCLUDES := -Isrc/frontends -Isrc/frontends/edge
FLAVOR := $(if $(filter 0,$(SAN)),release,asan)
# The directory of the programs that the tests of real peers run.
TESTED := $(BUILD)/$(FLAVOR)
TESTED_PROGRAMS := $(TESTED)/gossamerd $(TESTED)/gossamer

# ---------------------------------------------------------------- libraries
# What the build needs, and the Debian package that provides it. .ci/libraries explains the notation.
LLHTTP := /usr/share/llhttp
LIBRARIES := libsodium=libsodium-dev msgpack-c|msgpack=libmsgpack-c-dev|libmsgpack-dev ev.h=libev-dev \
	libllhttp|$(LLHTTP)/llhttp.c=libllhttp-dev|node-llhttp libnghttp2=libnghttp2-dev openssl=libssl-dev \
	libcurl=libcurl4-openssl-dev jansson=libjansson-dev libfyaml=libfyaml-dev expat=libexpat1-dev \
	libcrypto=libssl-dev libxxhash=libxxhash-dev libzstd=libzstd-dev zlib=zlib1g-dev uthash.h=uthash-dev \
	hiredis=libhiredis-dev smartcols=libsmartcols-dev libedit=libedit-dev \
	lua5.1=liblua5.1-0-dev liblua5.1.a=liblua5.1-0-dev sqlite3=libsqlite3-dev libsqlite3.a=libsqlite3-dev \
	rocksdb=librocksdb-dev librocksdb.a=librocksdb-dev
PKG_CONFIG ?= $(if $(filter %-linux-gnu-gcc,$(CC)),$(CC:%gcc=%))pkg-config
pkg_config = $(strip $(shell $(PKG_CONFIG) $(1) 2>/dev/null))
INSTALLED := $(call pkg_config,--list-all | cut -d ' ' -f 1)
MODULES := $(foreach l,$(LIBRARIES),$(firstword $(filter $(INSTALLED),$(subst |, ,$(firstword $(subst =, ,$(l)))))))
libs = $(call pkg_config,--libs $(filter $(MODULES),$(1)))
# Debian 12 has llhttp only as source code, which is then compiled with the core.
LLHTTP_FILES := $(if $(filter libllhttp,$(MODULES)),,$(wildcard $(LLHTTP)/*.c))
# Relative paths are dropped: Debian 13's msgpack-c.pc names `include`, which would be this project's folder.
INCLUDES := $(patsubst -I%,-isystem %,$(filter-out -I/usr/include -I/usr/include/$(ARCHITECTURE)-%, \
	$(sort $(filter -I/%,$(call pkg_config,--cflags-only-I $(MODULES))))) $(if $(LLHTTP_FILES),-I/usr/share/include/llhttp))
# Some files depend on the internals of these libraries, so an upgrade recompiles everything.
STATIC_VERSIONS := $(call pkg_config,--modversion lua5.1 sqlite3 rocksdb)

# ---------------------------------------------------------------- flags
# `make check` and `make quick` set WERROR=-Werror. Every compilation saves its diagnostics beside its
# output. With WERROR, only the files that had any are compiled again, so none is hidden by an earlier `make`.
WARNINGS := -Wall -Wextra -Wconversion -Wshadow -Wvla -Wformat=2 $(WERROR) -Werror=format-security
SAVE_WARNINGS = 2>$@.new; status=$$?; cat $@.new >&2; mv $@.new $@.warnings; exit $$status
COMMON := -std=c23 -D_GNU_SOURCE -DGOSSAMER_VERSION='"$(VERSION)"' -Iinclude -Iproto $(INCLUDES) -MMD -MP -g
CC_release = $(CC)
CC_lto = $(CC)
CC_trial = $(CC)
CC_asan = $(ASAN_CC)
DEBUG ?= -g1
FLAGS_asan := $(DEBUG) -O1 -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer
# Optimising these files takes longer than it saves.
UNOPTIMISED_release := tests/unit/% tests/cluster/%
UNOPTIMISED_asan := $(UNOPTIMISED_release) src/cli/% src/host/%
UNIT_asan := -O0
UNIT_release := -O0 -U_FORTIFY_SOURCE
# Tests are many programs, and lld links one in a third of the time. make keeps the other cores busy.
LLD := $(if $(shell $(CC) -fuse-ld=lld -Wl,--version 2>/dev/null),-fuse-ld=lld -Xlinker --threads=1 -Xlinker -O0)
LINK_asan := $(LLD) -Wl,--as-needed -fsanitize=address,undefined
is_sanitized = $(findstring -fsanitize=,$(FLAGS_$(1)))
# The functions of base are small and everywhere, so gcc optimises the programs across files. `make LTO=`
# makes them of the ordinary objects, for quick links.
LTO := $(if $(findstring gcc,$(notdir $(CC))),-flto)
AR_lto = $(if $(LTO),--plugin $(dir $(shell $(CC) -print-prog-name=lto-wrapper))liblto_plugin.so)
# gcc on x86-64 clears and copies structs by `rep stos` and `rep movs`, which take longer to begin than
# a loop over vectors takes for a few hundred bytes.
VECTORS := vector_loop:2048:noalign,libcall:-1:noalign
STRUCTS_x86_64 := $(if $(findstring gcc,$(notdir $(CC))),-mmemset-strategy=$(VECTORS) -mmemcpy-strategy=$(VECTORS))
CPU_x86_64 := -fcf-protection=full
# char is unsigned on arm64 by default. Make it signed, as it is where the tests run.
CPU_aarch64 := -mbranch-protection=standard -fsigned-char
HARDENED := -D_FORTIFY_SOURCE=3 -fstack-protector-strong -fstack-clash-protection \
	$(CPU_$(ARCHITECTURE)) -ftrivial-auto-var-init=zero -fPIE $(STRUCTS_$(ARCHITECTURE))
# -g1 gives the lines of a backtrace. Describing variables takes gcc much longer.
FLAGS_release := -g1 -O2 $(HARDENED)
FLAGS_lto := -g1 -O2 $(HARDENED) $(LTO)
FLAGS_trial := -g1 -O1 $(HARDENED)
LINK_hardened := -pie -Wl,--as-needed,-z,relro,-z,now,-z,noexecstack
LINK_release := $(LLD) $(LINK_hardened)
LINK_trial := $(LINK_release)
LINK_lto := $(LINK_hardened) $(if $(LTO),-flto=auto $(FLAGS_lto))
# Only tests may include the headers of tests/lib. The private headers of a module are also visible to
# its unit tests and its subfolders.
extra_flags = $(foreach d,src/node src/host src/cli src/values/redis,$(if $(filter $(d)/%,$(1)),-I$(d))) \
	$(if $(filter src/frontends/edge/% $(EDGE_PROTOCOLS:=/%) tests/unit/edge/%,$(1)),$(EDGE_INCLUDES)) \
	$(if $(filter tests/%,$(1)),-Itests/lib) \
	$(if $(filter tests/unit/%,$(1)),$(foreach m,$(word 3,$(subst /, ,$(1))),-I$(call module_folder,$(m)) -Itests/unit/$(m))) \
	$(if $(filter tests/store/%,$(1)),-Isrc/host)

# Lua is linked statically, so that src/values/script can intercept calls inside it (docs/internals/scripts.md#counting-work).
LUA_WRAPPED := luaS_newlstr luaH_next luaH_set luaH_setnum luaD_precall luaC_step luaC_fullgc luaL_pushresult \
	lua_rawgeti lua_checkstack lua_lessthan lua_isnumber lua_tonumber lua_tointeger luaK_concat luaK_infix luaU_undump
LIBS_lua := $(foreach f,$(LUA_WRAPPED),-Xlinker --wrap=$(f) -u __wrap_$(f)) -l:liblua5.1.a
# So is SQLite, parts of which src/values/sql replaces (docs/internals/sql.md#private-parts-of-sqlite).
SQLITE_WRAPPED := sqlite3AtoF sqlite3MemCompare sqlite3VdbeFindCompare sqlite3Fts3Init sqlite3Fts5Init sqlite3RtreeInit \
	sqlite3_str_appendf
LIBS_sqlite := $(foreach f,$(SQLITE_WRAPPED),-Xlinker --wrap=$(f) -u __wrap_$(f)) -l:libsqlite3.a
LIBS_core := $(LIBS_sqlite) $(LIBS_lua) -lm \
	$(call libs,libsodium libcrypto expat libxxhash msgpack-c msgpack jansson libllhttp libzstd zlib)
LIBS_host := -lev $(call libs,libnghttp2 rocksdb libfyaml openssl) $(LIBS_core) -lpthread
# RocksDB is a part of the daemon (docs/internals/storage.md#why-rocksdb); with sanitizers, and in tests, it is a shared one.
# Its checksum is replaced by host_rocks_crc.c.
ROCKSDB_CRC := _ZN7rocksdb6crc32c6ExtendEjPKcm
ROCKSDB_release := -Wl,--wrap=$(ROCKSDB_CRC),-u,__wrap_$(ROCKSDB_CRC) \
	-Wl,-Bstatic -lrocksdb -lsnappy -lbz2 -llz4 -lgflags -Wl,-Bdynamic -l:libstdc++.so.6 -lm
ROCKSDB_lto := $(ROCKSDB_release)
ROCKSDB_trial := $(ROCKSDB_release)
LIBS_cli := $(LIBS_lua) -lm \
	$(call libs,libcurl expat hiredis smartcols libedit jansson libfyaml libzstd zlib libsodium libcrypto libxxhash)
LIBS_test := -lcmocka -lm

# ---------------------------------------------------------------- packages
DEPS_BUILD := gcc libc6-dev binutils make pkgconf bash mawk procps curl \
	$(sort $(foreach l,$(LIBRARIES),$(word 2,$(subst =, ,$(l)))))
DEPS_TEST := $(if $(BRIEF),,clang-22 llvm-22 lld-22 libclang-rt-22-dev) lld patch libcmocka-dev jq iproute2 \
	shellcheck bind9-dnsutils nghttp2-client redis-tools util-linux xdg-utils zsh fish chromium docker-compose
# Debian's packages of these programs conflict with their makers' own, so any installed version is accepted.
unless_installed = $(if $(shell command -v $(1)),,$(2))
DEPS_PROGRAMS = $(call unless_installed,npm,npm) $(call unless_installed,kubectl,kubernetes-client)
TOOLS := $(BUILD)/tools
# For scripts that import a package of tests/requirements.txt.
PYTHON := $(TOOLS)/bin/python -B
CLANG_FORMAT := CLANG_FORMAT=$(abspath $(TOOLS))/bin/clang-format
TEST_TOOLS := $(TOOLS)/installed $(TOOLS)/bin/promtool

# ---------------------------------------------------------------- files
core_sources = $(foreach d,$(foreach r,$(ROOMS),$(call module_folder,$(r))) $(if $(filter edge,$(ROOMS)),$(EDGE_PROTOCOLS)),\
	$(wildcard $(d)/*.c $(d)/*/*.c))
objects = $(patsubst %.c,$(BUILD)/$(1)/obj/%.o,$(2))
CORE_SOURCES := $(core_sources)
LLHTTP_SOURCES := $(if $(filter edge,$(ROOMS)),$(LLHTTP_FILES))
UI_SOURCES := $(if $(filter edge,$(ROOMS)),src/ui/embed.S)
HOST_SOURCES := $(wildcard src/host/*.c src/host/*/*.c)
CLI_SOURCES := $(wildcard src/cli/*.c src/cli/*/*.c)
UNIT_ROOMS := $(ROOMS) $(if $(HOST_SOURCES),host) $(if $(CLI_SOURCES),cli)
test_programs = $(patsubst tests/%.c,$(BUILD)/$(FLAVOR)/test/%,$(wildcard $(1)))
# The models of strong keys run none of the product's code, so they need no sanitizers, and BRIEF skips them.
MODELS := strong_register snapshot log change_log
LAWS := $(filter-out $(MODELS:%=$(BUILD)/$(FLAVOR)/test/laws/%_test),$(call test_programs,tests/laws/*_test.c)) \
	$(if $(BRIEF),,$(MODELS:%=$(BUILD)/release/test/laws/%_test))
SIM_SOURCES := $(wildcard tests/sim/*.c)
# Compiling a folder at a time saves reading the headers for each file. It makes small rebuilds slower.
folders = $(patsubst %/,%,$(sort $(dir $(1))))
product_objects = $(if $(filter lto trial,$(1)),$(patsubst %,$(BUILD)/$(1)/obj/%/folder.o,$(call folders,$(2))),$(call objects,$(1),$(2)))
RUN := tests/run -l $(BUILD)/log
SELF := $(MAKE) --no-print-directory
# Compilers and the simulator spend less time in page faults if malloc uses transparent huge pages.
HUGE_PAGES := GLIBC_TUNABLES=glibc.malloc.hugetlb=1

.SUFFIXES:
.SECONDARY:
.DELETE_ON_ERROR:
.PHONY: all lib release-lib unit laws sim deps deps-test deps-build up down check check-all tidy tidy-report bench \
	fuzz chaos soak install clean help asan-bins FORCE

all: $(BUILD)/gossamerd $(BUILD)/gossamer ## the daemon and the command line tool (release build)

lib: $(BUILD)/asan/libcore.a ## libcore.a of $(ROOMS) with sanitizers
release-lib: $(BUILD)/release/libcore.a ## the same, release build
asan-bins: $(BUILD)/asan/gossamerd $(BUILD)/asan/gossamer ## both programs with sanitizers

# ---------------------------------------------------------------- compiling and linking, all flavors
# An archive depends on the list of its objects too, so that another ROOMS or a removed file counts;
# an object on the flags it was compiled with. Those are compared while this file is read, because make 4.3
# can rebuild every object that depends on a forced file, even if that file has not changed.
flags_text = $(strip $(subst ',,$(subst ",,$(CC_$(1)) $(COMMON) $(filter-out -Werror,$(WARNINGS)) $(FLAGS_$(1)) $(UNIT_$(1)) $(STATIC_VERSIONS))))
quoted = $(patsubst %,'%',$(1))
force_unless_saved = $(if $(subst <$(1)>,,<$(strip $(file <$(2)))>),FORCE)
# A dependency file is renamed into place, because other steps of `make check` read it meanwhile.
define flavor_rules
$(BUILD)/$(1)/obj/%.o: %.c $(BUILD)/$(1)/flags.list
	@mkdir -p $$(@D)
	@echo "  CC    $(1) $$<"
	@$$(CC_$(1)) $$(COMMON) $$(WARNINGS) $$(FLAGS_$(1)) $$(call extra_flags,$$<) \
		$$(if $$(filter $$(UNOPTIMISED_$(1)),$$<),$$(UNIT_$(1))) -MF $$@.dep -c $$< -o $$@ $$(SAVE_WARNINGS)
	@mv $$@.dep $$(@:.o=.d)

$(BUILD)/$(1)/obj/%.o: %.S $(wildcard src/ui/*) $(BUILD)/$(1)/flags.list
	@mkdir -p $$(@D)
	@echo "  AS    $(1) $$<"
	@$$(CC_$(1)) -c $$< -o $$@

$(BUILD)/$(1)/obj/llhttp/%.o: $(LLHTTP)/%.c $(BUILD)/$(1)/flags.list
	@mkdir -p $$(@D)
	@echo "  CC    $(1) $$<"
	@$$(CC_$(1)) -std=gnu11 -w -g -MMD -MP -DLLHTTP_STRICT_MODE=1 $(INCLUDES) \
		$$(FLAGS_$(1)) $$(if $$(filter asan,$(1)),-O0) -c $$< -o $$@

LIBCORE_$(1) := $$(call product_objects,$(1),$$(CORE_SOURCES)) \
	$$(patsubst $(LLHTTP)/%.c,$(BUILD)/$(1)/obj/llhttp/%.o,$$(LLHTTP_SOURCES)) \
	$$(patsubst %.S,$(BUILD)/$(1)/obj/%.o,$$(UI_SOURCES)) \
	$(if $(call is_sanitized,$(1)),$(call objects,$(1),tests/lib/sanitizer.c))
LIBHOST_$(1) := $$(call product_objects,$(1),$$(HOST_SOURCES))
LIBCLI_$(1) := $$(call product_objects,$(1),$$(CLI_SOURCES))
LIBTEST_$(1) := $$(call objects,$(1),$$(filter-out %_test.c %/sanitizer.c,$$(wildcard tests/lib/*.c tests/unit/*/*.c)))

$(BUILD)/$(1)/libcore.a: $$(LIBCORE_$(1)) $(BUILD)/$(1)/libcore.list
$(BUILD)/$(1)/libhost.a: $$(LIBHOST_$(1)) $(BUILD)/$(1)/libhost.list
$(BUILD)/$(1)/libcli.a: $$(LIBCLI_$(1)) $(BUILD)/$(1)/libcli.list
$(BUILD)/$(1)/libtest.a: $$(LIBTEST_$(1)) $(BUILD)/$(1)/libtest.list
$(BUILD)/$(1)/%.a:
	@echo "  AR    $$@"
	@rm -f $$@
	@$$(AR) rcD $$(AR_$(1)) $$@ $$(filter %.o,$$^)
$(BUILD)/$(1)/flags.list: $(call force_unless_saved,$(call flags_text,$(1)),$(BUILD)/$(1)/flags.list)
	@CC='$(CC)' PKG_CONFIG='$(PKG_CONFIG)' .ci/libraries $(call quoted,$(LIBRARIES))
	@mkdir -p $$(@D)
	@echo '$(call flags_text,$(1))' >$$@
$(BUILD)/$(1)/libcore.list: OBJECTS = $$(LIBCORE_$(1))
$(BUILD)/$(1)/libhost.list: OBJECTS = $$(LIBHOST_$(1))
$(BUILD)/$(1)/libcli.list: OBJECTS = $$(LIBCLI_$(1))
$(BUILD)/$(1)/libtest.list: OBJECTS = $$(LIBTEST_$(1))
$(BUILD)/$(1)/%.list: FORCE
	@mkdir -p $$(@D)
	@echo '$$(OBJECTS)' | cmp -s - $$@ || echo '$$(OBJECTS)' >$$@

# $$(call link_$(1),libraries) links everything the rule names.
link_$(1) = @mkdir -p $$(@D) && echo "  LINK  $$@" && \
	$$(CC_$(1)) $$(LINK_$(1)) $$(filter %.o,$$^) $$(filter %.a,$$^) -o $$@ $$(1)

$(BUILD)/$(1)/gossamerd: $(BUILD)/$(1)/obj/src/gossamerd.o $(BUILD)/$(1)/libhost.a $(BUILD)/$(1)/libcore.a
	$$(call link_$(1),$$(ROCKSDB_$(1)) $(LIBS_host))
$(BUILD)/$(1)/gossamer: $(BUILD)/$(1)/obj/src/gossamer.o $(BUILD)/$(1)/libcli.a $(BUILD)/$(1)/libcore.a
	$$(call link_$(1),$(LIBS_cli))
$(BUILD)/$(1)/simtest: $$(call objects,$(1),$$(SIM_SOURCES)) $(BUILD)/$(1)/libtest.a $(BUILD)/$(1)/libcore.a
	$$(call link_$(1),$(LIBS_core))
$(BUILD)/$(1)/test/%: $(BUILD)/$(1)/obj/tests/%.o $(BUILD)/$(1)/libtest.a $(BUILD)/$(1)/libcore.a
	$$(call link_$(1),$(LIBS_test) $(LIBS_core))
$(BUILD)/$(1)/test/unit/host/%: $(BUILD)/$(1)/obj/tests/unit/host/%.o $(BUILD)/$(1)/libtest.a \
		$(BUILD)/$(1)/libhost.a $(BUILD)/$(1)/libcore.a
	$$(call link_$(1),$(LIBS_test) $(LIBS_host))
$(BUILD)/$(1)/test/unit/cli/%: $(BUILD)/$(1)/obj/tests/unit/cli/%.o $(BUILD)/$(1)/libtest.a \
		$(BUILD)/$(1)/libcli.a $(BUILD)/$(1)/libcore.a
	$$(call link_$(1),$(LIBS_test) $(LIBS_cli))
endef
$(foreach f,asan release lto trial,$(eval $(call flavor_rules,$(f))))
# gcc warns of every text that might not fit its buffer, which is harmless in a test.
$(BUILD)/release/obj/tests/%.o: private WARNINGS += -Wno-format-truncation
# LeakSanitizer needs no instrumented code, so unit tests also detect leaks in the release build.
$(BUILD)/release/unit/% $(BUILD)/release/test/unit/%: private LINK_release += -fsanitize=leak

# A file that includes the sources of a folder, and forgets the macros of each.
define folder_rule
$(BUILD)/lto/obj/$(1)/folder.c: FORCE
	@mkdir -p $$(@D)
	@text=$$$$(sed -nE '1F; s/^# *define (\w+).*/#undef \1/p' -s $(wildcard $(1)/*.c) | sed 's/^src.*/#include "&"/'); \
		echo "$$$$text" | cmp -s - $$@ || echo "$$$$text" >$$@
$(foreach f,lto trial,$(BUILD)/$(f)/obj/$(1)/folder.o): $(BUILD)/%/obj/$(1)/folder.o: \
		$(BUILD)/lto/obj/$(1)/folder.c $(BUILD)/%/flags.list
	@mkdir -p $$(@D)
	@echo "  CC    $$* $(1)"
	@$$(CC_$$*) $$(COMMON) $$(WARNINGS) $$(FLAGS_$$*) -iquote . -ffile-prefix-map=./= $$(call extra_flags,$(1)/) \
		-c $$< -o $$@ $$(SAVE_WARNINGS)
$(BUILD)/lto/obj/$(1)/folder.ok: $(BUILD)/lto/obj/$(1)/folder.c $(wildcard $(1)/*.c)
	@$$(CC_lto) $$(filter-out -M%,$$(COMMON)) -iquote . $$(call extra_flags,$(1)/) -fsyntax-only $$< && touch $$@
endef
FOLDERS := $(call folders,$(CORE_SOURCES) $(HOST_SOURCES) $(CLI_SOURCES))
$(foreach f,$(FOLDERS),$(eval $(call folder_rule,$(f))))

PROGRAMS := $(if $(LTO),lto,release)
$(BUILD)/gossamerd $(BUILD)/gossamer: $(BUILD)/%: $(BUILD)/$(PROGRAMS)/% $(BUILD)/programs.list
	@install -m 755 $< $@
$(BUILD)/programs.list: $(call force_unless_saved,$(PROGRAMS),$(BUILD)/programs.list)
	@mkdir -p $(@D)
	@echo '$(PROGRAMS)' >$@

# ---------------------------------------------------------------- tests
# The unit tests of a room are one program, for a hundred links take longer than their tests. Those in a
# folder `alone` replace functions of the product and are a program each, as any test can be:
#
#   build/asan/unit/swim swim_table_test          of the room's program
#   build/asan/test/unit/swim/swim_table_test     by itself, quicker to build
define room_rules
ALONE_$(1) := $$(call test_programs,tests/unit/$(1)/alone/*_test.c)
TOGETHER_$(1) := $$(filter-out $$(wildcard tests/unit/$(1)/alone/*), \
	$$(wildcard tests/unit/$(1)/*_test.c tests/unit/$(1)/*/*_test.c))
UNIT_$(1) := $(BUILD)/$(FLAVOR)/unit/$(1) $$(ALONE_$(1))
$(BUILD)/$(FLAVOR)/unit/$(1): $$(call objects,$(FLAVOR),$$(TOGETHER_$(1))) $(BUILD)/$(FLAVOR)/libtest.a \
		$(if $(filter host cli,$(1)),$(BUILD)/$(FLAVOR)/lib$(1).a) $(BUILD)/$(FLAVOR)/libcore.a
	$$(call link_$(FLAVOR),$$(LIBS_test) $$(LIBS_$(or $(filter host cli,$(1)),core)))
.PHONY: unit-$(1)
unit-$(1): $$(UNIT_$(1))
	@$$(RUN) $$(call unit_items,$(1),%)
endef
$(foreach r,$(CORE_ROOMS) host cli,$(eval $(call room_rules,$(r))))
UNIT := $(foreach r,$(UNIT_ROOMS),$(UNIT_$(r)))
# What tests/run shall run: the test files of a room whose names fit a pattern.
unit_items = $(foreach t,$(filter $(2),$(basename $(notdir $(TOGETHER_$(1))))),'unit/$(1)/$(t)=$(BUILD)/$(FLAVOR)/unit/$(1) $(t)') \
	$(filter $(2),$(ALONE_$(1)))

unit: $(UNIT) ## every unit test; unit-<room> for one room
	@$(RUN) -j $(JOBS) $(foreach r,$(UNIT_ROOMS),$(call unit_items,$(r),%))

.PHONY: unit-core
unit-core: ## the unit tests that read no clock: all but those of host and cli
	@$(HUGE_PAGES) $(SELF) -s -j$(JOBS) $(foreach r,$(ROOMS),$(UNIT_$(r)))
	@$(RUN) -j $(JOBS) $(foreach r,$(ROOMS),$(call unit_items,$(r),%))

.PHONY: manual
manual: $(UNIT) ## print the reference tables of docs/ from the tables in the code
	@MANUAL=write $(RUN) $(foreach r,$(UNIT_ROOMS),$(call unit_items,$(r),%_manual_test))

laws: $(LAWS) ## exhaustive small spaces
	@$(RUN) -j $(JOBS) $(foreach t,$(LAWS),laws/$(notdir $(t)):$(LIMIT_laws)=$(t))

sim: $(if $(SIM_SOURCES),$(BUILD)/$(FLAVOR)/simtest) ## build the simulator (tests/sim/rules.mk runs it)

tidy: $(TOOLS)/installed ## format, limits, include direction, purity
	@$(SELF) -j$(JOBS) release-lib $(if $(LTO),,$(FOLDERS:%=$(BUILD)/lto/obj/%/folder.ok))
	@$(CLANG_FORMAT) tests/tidy/self
	@$(CLANG_FORMAT) python3 tests/tidy/tidy.py --build $(BUILD)

.PHONY: format
format: $(TOOLS)/installed ## format the C files that differ from the last commit
	@$(if $(C_CHANGED),$(TOOLS)/bin/clang-format -i $(C_CHANGED))

tidy-report: ## measured sizes of files and functions
	@python3 tests/tidy/tidy.py --report

CHECK_STEPS := tidy $(addprefix unit-,$(filter-out $(ROOMS),$(UNIT_ROOMS)))
CHECK_ALONE :=
CHECK_BESIDE := unit-core $(if $(LAWS),laws)
# The steps of CHECK_BESIDE compile their own tests, while the other steps mostly wait for real peers.
CHECK_BUILDS := $(TEST_TOOLS) all $(TESTED_PROGRAMS) $(TESTED)/libtest.a $(UNIT_host) $(UNIT_cli)
PROVIDES :=
LIMIT_unit-core := 3000
LIMIT_laws := 1800
LIMIT_build := 1200

include $(wildcard src/client/rules.mk) $(wildcard tests/*/rules.mk configs/rules.mk)

.PHONY: check-builds
check-builds: $(CHECK_BUILDS)

check_item = '$(1):$(or $(LIMIT_$(1)),600)=$(SELF) $(1)'
check-all quick: export WERROR := -Werror
check: ## the test suite, on one build of the product; the last line is `N passed, N failed`
	@$(SELF) BRIEF=1 LTO= check-all
check-all: deps-test ## the same with the slow tests, sanitizers and link-time optimization
	@$(RUN) -v -j $(if $(BRIEF),4,2) -a 'build:$(LIMIT_build)=$(HUGE_PAGES) $(SELF) -j$(JOBS) check-builds' \
		$(foreach s,$(CHECK_ALONE),-a $(call check_item,$(s))) \
		$(foreach s,$(CHECK_BESIDE),-b $(call check_item,$(s))) \
		$(foreach s,$(CHECK_STEPS),$(call check_item,$(s)))

# tidy needs the release objects anyway, and tests run several times faster without sanitizers.
.PHONY: quick quick-steps quick-builds
quick: ## tidy, unit tests of changed modules and a short simulation; SINCE=commit
	@changed=$$(tests/changed-modules $(SINCE)) && $(SELF) SAN=0 LTO= CHANGED="$$(echo $$changed)" quick-steps
QUICK_MODULES := $(filter $(CHANGED),$(UNIT_ROOMS))
quick-builds: $(BUILD)/release/simtest $(foreach m,$(QUICK_MODULES),$(UNIT_$(m)))
quick-steps:
	@echo 'changed modules: $(or $(QUICK_MODULES),none)'
	@$(SELF) -j$(JOBS) quick-builds || { echo '0 passed, 1 failed'; false; }
	@$(RUN) -j $(JOBS) $(call check_item,tidy) 'sim=$(BUILD)/release/simtest --seeds 1-20' \
		$(foreach m,$(QUICK_MODULES),$(call unit_items,$(m),%))

MISSING_TARGETS := $(filter-out $(PROVIDES),bench fuzz chaos soak)
$(MISSING_TARGETS):
	@echo "make $@: not part of this tree yet (it would come from tests/*/rules.mk)"; false

# ---------------------------------------------------------------- running and installing
deps: deps-test ## install the missing packages, for building and testing
	@$(SELF) -s $(TEST_TOOLS)
deps-test:
	@.ci/deps $(call quoted,$(DEPS_BUILD) $(DEPS_TEST) $(DEPS_PROGRAMS))
deps-build:
	@.ci/deps $(call quoted,$(DEPS_BUILD))

$(TOOLS)/installed: tests/requirements.txt
	@echo "  PIP   $(TOOLS)"
	@python3 -m venv $(TOOLS)
	@$(TOOLS)/bin/pip install -q --disable-pip-version-check --no-compile --only-binary :all: -r $<
	@touch $@
# On Debian 12, installing the package would also start a Prometheus server, so the program is only unpacked.
$(TOOLS)/bin/promtool:
	@echo "  APT   $@"
	@mkdir -p $(@D) && cd $(TOOLS) && { apt-get -qq download promtool 2>/dev/null || apt-get -qq download prometheus; }
	@dpkg-deb --fsys-tarfile $(TOOLS)/prom*.deb | tar -x -C $(TOOLS) --strip-components 2 ./usr/bin/promtool
	@rm $(TOOLS)/prom*.deb

up: deps-build ## build and start five peers on this machine
	@$(HUGE_PAGES) $(SELF) -j$(JOBS) $(if $(wildcard $(BUILD)/lto/gossamerd),,PROGRAMS=trial) all
	@BUILD=$(BUILD) cluster-scripts/up 5

down: ## stop what `make up` started
	@BUILD=$(BUILD) cluster-scripts/down

clean: ## remove $(BUILD)
	rm -rf $(BUILD)

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "  make %-14s %s\n", $$1, $$2}' $(filter-out %.d,$(MAKEFILE_LIST))

find_built = $(shell find -H $(BUILD) \( -path $(BUILD)/roots -o -path $(BUILD)/old -o -path $(TOOLS) \) -prune -o $(1) -type f -print 2>/dev/null)
$(if $(WERROR),$(basename $(call find_built,-name '*.warnings' -size +0))): FORCE
-include $(call find_built,-name '*.d')
