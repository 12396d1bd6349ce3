# Linters: of shell and Python scripts in `make check`, of C on demand.
CHECK_STEPS += lint

.PHONY: lint clang-tidy
lint: $(TOOLS)/installed ## shellcheck and ruff on all scripts, mypy on those of the product
	@BUILD=$(BUILD) $(RUN) -v -j $(JOBS) $(foreach l,shellcheck ruff mypy,'$(l)=tests/lint/lint $(l)')

# A file takes seconds, so it is asked about those that differ from the last commit. ALL=1: about all.
C_CHANGED = $(shell git diff --name-only --diff-filter=d HEAD -- '*.[ch]'; \
	git ls-files --others --exclude-standard -- '*.[ch]')
C_ASKED = $(filter-out tests/listener/line/%,$(if $(ALL),$(shell git ls-files -- '*.c'),$(C_CHANGED)))
clang-tidy: ## clang-tidy on changed C files; ALL=1: on all, for long
	@.ci/deps clang-tidy-22
	@$(if $(C_ASKED),$(SELF) -k -j $(JOBS) $(C_ASKED:%=clang-tidy/%),echo 'no C file has changed')
clang-tidy/%: FORCE
	@nice clang-tidy-22 --quiet $* -- -x c $(filter-out -MMD -MP -g,$(COMMON)) \
		$(call extra_flags,$*) $(if $(filter tests/chaos/% tests/interop/% tests/listener/%,$*),-Itests/cluster -Itests/history) 2>/dev/null
