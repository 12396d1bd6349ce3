# Builds a daemon with one more listener, and tests it (docs/internals/edge.md#adding-a-listener).
# The tables in line/ are appended to copies of those in proto/. Only the files that depend on the
# length of a table are compiled again, without optimization, and are linked before libcore.a.
LINE := $(BUILD)/listener
LINE_TABLES := $(LINE)/proto/listeners.def $(LINE)/proto/config.def
LINE_OBJECTS := $(patsubst %.c,$(LINE)/%.o,tests/listener/line/line.c src/frontends/edge/edge.c src/gossamerd.c) \
	$(patsubst %,$(LINE)/%/folder.o,$(call folders,$(HOST_SOURCES)))
LINE_COMPILE = @mkdir -p $(@D) && echo "  CC    $@" && $(CC) -I$(LINE)/proto $(COMMON) -g0 -O0 -fPIE -iquote .
LISTENER_TEST := $(BUILD)/$(FLAVOR)/test/listener/listener_test
CHECK_STEPS += listener
CHECK_BUILDS += $(LINE)/gossamerd $(LISTENER_TEST)

$(LINE)/proto/%.def: proto/%.def tests/listener/line/%.def
	@mkdir -p $(@D)
	@cat $^ >$@
$(LINE)/%/folder.o: $(BUILD)/lto/obj/%/folder.c $(LINE_TABLES)
	$(LINE_COMPILE) -w -Isrc/host -c $< -o $@
$(LINE)/%.o: %.c $(LINE_TABLES)
	$(LINE_COMPILE) $(WARNINGS) $(EDGE_INCLUDES) -c $< -o $@ $(SAVE_WARNINGS)
$(LINE)/gossamerd: $(LINE_OBJECTS) $(BUILD)/release/libcore.a
	$(call link_release,-Xlinker --wrap=$(ROCKSDB_CRC) $(LIBS_host))

$(BUILD)/$(FLAVOR)/obj/tests/listener/%.o: private COMMON += -Itests/cluster
$(LISTENER_TEST): $(call objects,$(FLAVOR),tests/listener/listener_test.c) $(CLUSTER_LIB) \
		$(BUILD)/$(FLAVOR)/libtest.a $(BUILD)/$(FLAVOR)/libcore.a
	$(call link_$(FLAVOR),$(LIBS_test) $(LIBS_core) -lssl -lcrypto)

.PHONY: listener
listener: $(LINE)/gossamerd $(LISTENER_TEST) ## a daemon with one more listener, with and without TLS
	@GOSSAMERD=$< $(RUN) $(LISTENER_TEST)
