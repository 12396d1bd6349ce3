# The simulator in `make check`, its tests of itself, and the planted bugs (docs/internals/simulator.md).
#
#   SIM_SEEDS=1-300   SIM_ASAN_SEEDS=301-335   what sim-check runs
#   SIM_SCALE=10      the number of seeds of each profile; BRIEF runs one, without sanitizers
#   SOAK_HOURS=8      FROM=12345               the length and the first seed of `make soak`
#   MUTANTS="a b"     MUTANT_SECONDS=600       the planted bugs of sim-mutants, and the CPU time for each
SIM_SEEDS ?= $(if $(BRIEF),1-20,1-300)
SIM_ASAN_SEEDS ?= 301-335
SIM_SCALE ?= $(if $(BRIEF),1,10)
SOAK_HOURS ?= 8

CHECK_STEPS += sim-meta
CHECK_BESIDE += sim-check $(if $(BRIEF),sim-patches,sim-mutants)
# These steps get only the CPU time that the others leave. mutants.sh limits each search separately.
LIMIT_sim-check := 3000
LIMIT_sim-mutants := 7200
PROVIDES += soak
.PHONY: deletes replay day year

SIM_RELEASE := $(BUILD)/release/simtest
SIM_ASAN := $(BUILD)/asan/simtest
SIM_CHECKED := $(SIM_RELEASE) $(if $(BRIEF),,$(SIM_ASAN))
CHECK_BUILDS += $(SIM_CHECKED)

# A mutant runs only briefly, so it is built for a short compilation and link.
MUTANT_LINK := $(LLD) -s -no-pie -Wl,--build-id=none
SIM_MUTANT_ENV = BUILD='$(BUILD)' CC='$(CC)' JOBS='$(JOBS)' \
	FLAGS='$(filter-out -MMD -MP -g,$(COMMON)) $(filter-out -g1,$(FLAGS_release)) -Og -Isrc/node -Isrc/values/redis $(EDGE_INCLUDES)' \
	LIBS='$(MUTANT_LINK) $(LIBS_core)'

.PHONY: sim-check sim-meta sim-mutants sim-patches
sim-check: $(SIM_CHECKED) ## the simulator over its fixed seeds, both builds
	@$(HUGE_PAGES) SIM_SCALE=$(SIM_SCALE) tests/sim/swarm.sh check $(BUILD) $(SIM_SEEDS) $(SIM_ASAN_SEEDS)

sim-meta: $(SIM_CHECKED) ## tests of the simulator: canary, equal runs, rare paths
	@tests/sim/swarm.sh meta $(BUILD)

sim-mutants: $(SIM_RELEASE) ## find a seed that detects each planted bug; MUTANTS=NAME: only that one
	@$(HUGE_PAGES) $(SIM_MUTANT_ENV) tests/sim/mutants.sh search $(MUTANTS)

sim-patches: ## the patch of every planted bug still applies
	@tests/sim/mutants.sh apply

deletes: $(SIM_RELEASE) ## seeds of profile deletes until DELETES (10000000) rows were deleted
	@DELETES=$(DELETES) FROM=$(FROM) tests/sim/swarm.sh deletes $(BUILD)

replay: $(SIM_RELEASE) ## a million recorded packets again: in order, shuffled, after restarts, elsewhere
	@REPLAY_PACKETS=1000000 $(SIM_RELEASE) --profile replay --seed $(or $(FROM),1)

DAYS ?= 1-200
day: $(SIM_RELEASE) ## seeds DAYS of profile day, each a simulated day of 16 peers
	@DAY_HOURS=24 $(SIM_RELEASE) --profile day --seeds $(DAYS)

year: $(SIM_RELEASE) ## seeds of profile all, until their clocks have advanced by a year
	@FROM=$(FROM) tests/sim/swarm.sh year $(BUILD)

soak: $(SIM_RELEASE) $(SIM_ASAN) ## fresh simulator seeds for SOAK_HOURS
	@SOAK_HOURS=$(SOAK_HOURS) FROM=$(FROM) tests/sim/swarm.sh soak $(BUILD)
