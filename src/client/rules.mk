# libgossamer, the client for C, and its examples. It is a static library: programs bring it along.
CLIENT := $(BUILD)/client
CLIENT_C := $(patsubst src/client/c/%.c,%,$(wildcard src/client/c/*.c))
CLIENT_PROGRAMS := $(patsubst %.c,$(CLIENT)/%,$(notdir $(wildcard src/client/c/examples/*.c tests/clients/*.c)))
CLIENT_FLAGS = -std=c23 -D_GNU_SOURCE $(WARNINGS) -O2 -fPIC -g -MMD -MP -Isrc/client/c
CLIENT_LIBS := -lcurl -ljansson

$(CLIENT)/%.o: src/client/c/%.c
	@mkdir -p $(@D)
	@echo "  CC    client $<"
	@$(CC) $(CLIENT_FLAGS) -c $< -o $@ $(SAVE_WARNINGS)
$(CLIENT)/libgossamer.a: $(CLIENT_C:%=$(CLIENT)/%.o)
	@rm -f $@ && $(AR) rcD $@ $^
vpath %.c src/client/c/examples tests/clients
$(CLIENT_PROGRAMS): $(CLIENT)/%: %.c $(CLIENT)/libgossamer.a
	@echo "  LINK  $@"
	@$(CC) $(CLIENT_FLAGS) $(filter %.c %.a,$^) -o $@ $(CLIENT_LIBS) -lpthread $(SAVE_WARNINGS)
