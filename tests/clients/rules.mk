# The clients of src/client and their examples, with real peers.
CHECK_STEPS += clients
CHECK_BUILDS += $(CLIENT_PROGRAMS)

.PHONY: clients
clients: all $(CLIENT_PROGRAMS) ## the clients of src/client and their examples, with three peers
	@BUILD=$(BUILD) tests/clients/clients

CHECK_STEPS += openapi $(if $(BRIEF),,client-packages)
DEPS_TEST += git openssl

.PHONY: openapi client-packages
openapi: all ## check the responses of every route against /openapi.json
	@BUILD=$(BUILD) python3 -B tests/clients/openapi.py
$(TOOLS)/node_modules/.bin/tsc:
	@npm install --silent --no-save --no-audit --prefix $(TOOLS) typescript@7.1.2
client-packages: all $(CLIENT_PROGRAMS) $(TOOLS)/node_modules/.bin/tsc $(TOOLS)/installed ## install the clients with pip and npm, and use them over TLS
	@BUILD=$(BUILD) $(PYTHON) tests/clients/packages.py

CHECK_STEPS += files

.PHONY: files
files: $(TESTED_PROGRAMS) $(TOOLS)/installed ## files and S3 through boto3, with three peers
	@BUILD=$(TESTED) $(PYTHON) tests/clients/files.py
	@BUILD=$(TESTED) $(PYTHON) tests/clients/s3_options.py
	@BUILD=$(TESTED) $(PYTHON) tests/clients/s3_versions.py
	@BUILD=$(TESTED) $(PYTHON) tests/clients/s3_access.py
	@BUILD=$(TESTED) $(PYTHON) tests/clients/s3_retention.py

CHECK_STEPS += $(if $(BRIEF),,rollbacks)

.PHONY: rollbacks
rollbacks: $(TESTED_PROGRAMS) ## rollbacks at three peers; KEYS=N: the size of a FLUSHDB
	@BUILD=$(TESTED) python3 -B tests/clients/rollbacks.py

CHECK_STEPS += credentials

.PHONY: credentials
credentials: $(TESTED_PROGRAMS) $(TOOLS)/installed ## every kind of credential on every route, before and after it ends
	@BUILD=$(TESTED) $(PYTHON) tests/clients/credentials.py
	@BUILD=$(TESTED) python3 -B tests/clients/revocation.py

CHECK_STEPS += sql-random

.PHONY: sql-random sql-random-long
sql-random: all ## compare random SQL at five peers with SQLite; STATEMENTS=N SEED=N
	@BUILD=$(BUILD) python3 -B tests/clients/sql_random.py
sql-random-long: all ## the same with 50,000 statements
	@BUILD=$(BUILD) STATEMENTS=50000 python3 -B tests/clients/sql_random.py

CHECK_STEPS += races

.PHONY: races
races: all ## conditional writes through three peers that are killed; RACES=10000 runs more
	@BUILD=$(BUILD) python3 -B tests/clients/races.py

CHECK_STEPS += sites

.PHONY: sites
sites: $(TESTED_PROGRAMS) ## static sites, with three peers
	@BUILD=$(TESTED) python3 -B tests/clients/sites.py

CHECK_STEPS += backends

.PHONY: backends
backends: $(TESTED_PROGRAMS) ## the proxy with HTTPS and HTTP/2 instances
	@BUILD=$(TESTED) python3 -B tests/clients/backends.py

CHECK_STEPS += apply placement proxy-cache status

.PHONY: apply placement proxy-cache status
status: $(TESTED_PROGRAMS) ## the warnings of `gossamer status` and `doctor`, with one peer
	@BUILD=$(TESTED) python3 -B tests/clients/status.py
apply: $(TESTED_PROGRAMS) ## `gossamer apply`, with one peer
	@BUILD=$(TESTED) python3 -B tests/clients/apply.py
placement: $(TESTED_PROGRAMS) ## moves and backups of `together` namespaces, with one peer
	@BUILD=$(TESTED) python3 -B tests/clients/placement.py
proxy-cache: $(TESTED)/gossamerd ## revalidation in the proxy's cache, with one peer
	@BUILD=$(TESTED) python3 -B tests/clients/proxy_cache.py

CHECK_STEPS += backups
DEPS_TEST += faketime

# Only the command line tool is under test, so the peers run without sanitizers.
.PHONY: backups
backups: all $(TESTED)/gossamer ## incremental and encrypted backups, to directories and S3
	@BUILD=$(BUILD) TOOL=$(TESTED)/gossamer python3 -B tests/clients/backups.py

CHECK_STEPS += snapshots

.PHONY: snapshots
snapshots: $(BUILD)/gossamerd $(TESTED)/gossamer ## backups during bank transfers and faults; BACKUPS=100 takes more
	@BUILD=$(BUILD) TOOL=$(TESTED)/gossamer python3 -B tests/clients/snapshots.py

CHECK_STEPS += apps

.PHONY: apps
apps: $(TESTED_PROGRAMS) $(TOOLS)/installed ## applications, managed certificates, daily backups and drains, with three peers
	@BUILD=$(TESTED) $(PYTHON) tests/clients/apps.py
	@BUILD=$(TESTED) $(PYTHON) tests/clients/isolation.py
