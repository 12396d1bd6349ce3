# tests/fuzz: every <target>_fuzz.c here is a libFuzzer program and needs no line in this file.
#
#   tests/fuzz/<target>_fuzz.c      defines LLVMFuzzerTestOneInput, linked with libcore.a, libtest.a
#   tests/fuzz/corpus/<target>/     committed inputs: small files, one per thing worth keeping; an
#                                   input that once failed stays there for ever
#
#   make fuzz-check                 replays every corpus, then a fixed short run (part of make check-all)
#   make fuzz                       FUZZ_MINUTES (4) per target; what reaches new code is added to
#                                   its corpus, to be committed
#   make fuzz FUZZ_TARGETS=stream   one target only
#
# The third flavor, $(BUILD)/fuzz, is the core compiled once more with coverage instrumentation.
# fuzz-check does without it: only the target's own file is instrumented, the core is that of the
# other tests, which saves `make check-all` a third of its compiling.
# libFuzzer also gets tests/fuzz/dictionaries/<target>.dict, if there is one.
# An input that fails is kept as $(BUILD)/fuzz/failed/<target>-...; run the target with it as its
# argument to see it again.

FUZZ_ALL := $(patsubst tests/fuzz/%_fuzz.c,%,$(sort $(wildcard tests/fuzz/*_fuzz.c)))
FUZZ_TARGETS ?= $(FUZZ_ALL)
FUZZ_MINUTES ?= 4
FUZZ_RUNS := 1000
FUZZ_LEN := 4096

CC_fuzz = $(ASAN_CC)
FLAGS_fuzz := -O1 -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all \
	-fno-omit-frame-pointer
LINK_fuzz := $(LLD) -fsanitize=fuzzer,address,undefined
$(eval $(call flavor_rules,fuzz))

FUZZ_PROGRAMS := $(FUZZ_TARGETS:%=$(BUILD)/fuzz/%_fuzz)
$(BUILD)/fuzz/%_fuzz: $(BUILD)/fuzz/obj/tests/fuzz/%_fuzz.o $(BUILD)/fuzz/libtest.a \
		$(BUILD)/fuzz/libcore.a
	$(call link_fuzz,$(LIBS_core))
FUZZ_CHECKS := $(FUZZ_TARGETS:%=$(BUILD)/asan/fuzz/%_fuzz)
$(BUILD)/asan/fuzz/%_fuzz: $(BUILD)/fuzz/obj/tests/fuzz/%_fuzz.o $(BUILD)/asan/libtest.a \
		$(BUILD)/asan/libcore.a
	$(call link_fuzz,$(LIBS_core))

# Some targets use private headers, the fixture of a unit test, or a part of the command line tool.
$(BUILD)/fuzz/obj/tests/fuzz/%.o clang-tidy/tests/fuzz/%: COMMON += -Itests/unit/sql -Itests/unit/certs \
	-Itests/unit/node $(EDGE_INCLUDES) -Isrc/frontends/proxy -Isrc/flows/backup -Isrc/flows/certs \
	-Isrc/flows/files -Isrc/node -Isrc/host -Isrc/cli
# $(call fuzz_builds,targets) names both programs of each target.
fuzz_builds = $(foreach t,$(1),$(BUILD)/fuzz/$(t)_fuzz $(BUILD)/asan/fuzz/$(t)_fuzz)
$(BUILD)/fuzz/cron_fuzz $(BUILD)/fuzz/cli_fuzz: $(BUILD)/fuzz/libcli.a
$(BUILD)/asan/fuzz/cron_fuzz $(BUILD)/asan/fuzz/cli_fuzz: $(BUILD)/asan/libcli.a
$(BUILD)/fuzz/peer_fuzz: $(BUILD)/fuzz/libhost.a
$(BUILD)/asan/fuzz/peer_fuzz: $(BUILD)/asan/libhost.a
$(call fuzz_builds,cron cli): LIBS_core += $(LIBS_cli)
$(call fuzz_builds,cli peer text): LIBS_core += $(LIBS_test)
$(call fuzz_builds,peer): LIBS_core += $(LIBS_host)
# cli_fuzz.c answers the tool's requests itself.
$(call fuzz_builds,cli): LIBS_core += $(foreach f,cli_ask cli_get_quietly curl_easy_perform,-Xlinker --wrap=$(f))

# One input may take 5 s and one allocation 64 MiB: a decoder that reserves what a length claims
# fails here (W9 of docs/internals/invariants.md).
FUZZ_BOUNDS := -timeout=5 -malloc_limit_mb=64 -max_len=$(FUZZ_LEN) -print_final_stats=0
# What a short run finds goes to a directory that is emptied first, so that each run is the same.
# $(call fuzz_call,target,flavor)
fuzz_call = rm -rf $(BUILD)/fuzz/short/$(1) && mkdir -p $(BUILD)/fuzz/short/$(1) tests/fuzz/corpus/$(1) $(BUILD)/fuzz/failed $(BUILD)/fuzz/found/$(1) && \
	$(BUILD)/$(2)/$(1)_fuzz $(FUZZ_BOUNDS) -artifact_prefix=$(BUILD)/fuzz/failed/$(1)- \
	$(addprefix -dict=,$(wildcard tests/fuzz/dictionaries/$(1).dict))

.PHONY: fuzz-check
fuzz-check: $(FUZZ_CHECKS) ## replay the corpora, then a short fixed run per fuzz target
	@$(RUN) $(foreach t,$(FUZZ_TARGETS),\
		'fuzz/$(t)-corpus=$(call fuzz_call,$(t),asan/fuzz) -runs=0 tests/fuzz/corpus/$(t)' \
		'fuzz/$(t)-run=$(call fuzz_call,$(t),asan/fuzz) -runs=$(FUZZ_RUNS) -seed=1 \
		$(BUILD)/fuzz/short/$(t) tests/fuzz/corpus/$(t)')

fuzz: $(FUZZ_PROGRAMS) ## fuzz every decoder for FUZZ_MINUTES (4) each
	@$(RUN) $(foreach t,$(FUZZ_TARGETS),\
		'fuzz/$(t):$(shell expr $(FUZZ_MINUTES) \* 60 + 120)=$(call fuzz_call,$(t),fuzz) \
		-max_total_time=$(shell expr $(FUZZ_MINUTES) \* 60) $(BUILD)/fuzz/found/$(t) \
		tests/fuzz/corpus/$(t) && $(BUILD)/fuzz/$(t)_fuzz -merge=1 tests/fuzz/corpus/$(t) \
		$(BUILD)/fuzz/found/$(t)')

CHECK_STEPS += $(if $(BRIEF),,fuzz-check)
CHECK_BUILDS += $(if $(BRIEF),,$(FUZZ_CHECKS))
PROVIDES += fuzz
