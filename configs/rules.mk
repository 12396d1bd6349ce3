# Installing, and packages: what `make install`, `make deb` and `make tar` are made of.
#   PREFIX=/usr/local   DESTDIR=   for packages: a folder that stands for /
#   DEB_VERSION=        of the Debian package, if not that of the programs
ETC := $(if $(filter /usr /usr/local,$(PREFIX)),/etc,$(PREFIX)/etc)
DEB_VERSION ?= $(VERSION)
DEB := $(BUILD)/deb
TAR := gossamer-$(VERSION)-linux-$(ARCHITECTURE)
MANUAL := $(addprefix $(BUILD)/share/,gossamer.1 gossamerd.8 $(foreach s,bash zsh fish,complete.$(s) daemon.$(s)))
UNIT_DIR ?= $(PREFIX)/lib/systemd/system
LIB_DIR ?= $(PREFIX)/lib
UNITS := gossamerd.service gossamer-backup-agent.service
install deb tar $(MANUAL): export SOURCE_DATE_EPOCH = $(shell git log -1 --format=%ct 2>/dev/null || date +%s)
# The packages that $(DEPS_BUILD) names, with commas.
EMPTY :=
COMMA := ,
BUILD_DEPENDS = $(subst $(EMPTY) $(EMPTY),$(COMMA) ,$(strip $(DEPS_BUILD)))
# $(call outdated,prefix,suffix): packages of other versions, which the manual's wildcards would also match.
outdated = $(filter-out $(BUILD)/$(1)$(VERSION)%,$(wildcard $(BUILD)/$(1)*$(2)))

.PHONY: install deb tar

$(BUILD)/share/%.1: $(BUILD)/% ; @mkdir -p $(@D) && $< help --man >$@
$(BUILD)/share/%.8: $(BUILD)/% ; @mkdir -p $(@D) && $< help --man >$@
$(BUILD)/share/complete.%: $(BUILD)/gossamer ; @mkdir -p $(@D) && $< completion $* >$@
$(BUILD)/share/daemon.%: $(BUILD)/gossamerd ; @mkdir -p $(@D) && $< completion $* >$@
DOC_DIR = $(PREFIX)/share/doc/gossamer
ZSH_DIR = $(PREFIX)/share/zsh/$(if $(filter /usr,$(PREFIX)),vendor-completions,site-functions)

# $(call put,mode,file,place below /)
put = install -D -m $(1) $(2) '$(DESTDIR)$(3)'
install: all $(MANUAL) $(CLIENT)/libgossamer.a ## programs, unit, pages, completions and libgossamer below $(DESTDIR)$(PREFIX)
	@$(call put,755,$(BUILD)/gossamerd,$(PREFIX)/bin/gossamerd)
	@$(call put,755,$(BUILD)/gossamer,$(PREFIX)/bin/gossamer)
	@$(call put,644,$(BUILD)/share/gossamer.1,$(PREFIX)/share/man/man1/gossamer.1)
	@$(call put,644,$(BUILD)/share/gossamerd.8,$(PREFIX)/share/man/man8/gossamerd.8)
	@$(call put,644,$(BUILD)/share/complete.bash,$(PREFIX)/share/bash-completion/completions/gossamer)
	@$(call put,644,$(BUILD)/share/daemon.bash,$(PREFIX)/share/bash-completion/completions/gossamerd)
	@$(call put,644,$(BUILD)/share/complete.zsh,$(ZSH_DIR)/_gossamer)
	@$(call put,644,$(BUILD)/share/daemon.zsh,$(ZSH_DIR)/_gossamerd)
	@$(call put,644,$(BUILD)/share/complete.fish,$(PREFIX)/share/fish/vendor_completions.d/gossamer.fish)
	@$(call put,644,$(BUILD)/share/daemon.fish,$(PREFIX)/share/fish/vendor_completions.d/gossamerd.fish)
	@mkdir -p '$(DESTDIR)$(DOC_DIR)/examples' && cp -r README.md CHANGELOG.md docs '$(DESTDIR)$(DOC_DIR)/'
	@cp configs/prometheus/gossamer.rules.yml configs/grafana/gossamer.json '$(DESTDIR)$(DOC_DIR)/examples/'
	@$(call put,644,configs/systemd/gossamer.sysusers,$(PREFIX)/lib/sysusers.d/gossamer.conf)
	@$(foreach u,$(UNITS),$(call put,644,configs/systemd/$(u),$(UNIT_DIR)/$(u)) &&) true
	@$(call put,644,src/client/c/gossamer.h,$(PREFIX)/include/gossamer.h)
	@$(call put,644,$(CLIENT)/libgossamer.a,$(LIB_DIR)/libgossamer.a)
	@$(call put,644,src/client/c/libgossamer.pc.in,$(LIB_DIR)/pkgconfig/libgossamer.pc)
	@sed -i 's|@PREFIX@|$(PREFIX)|; s|@LIB_DIR@|$(LIB_DIR)|; s|@VERSION@|$(VERSION)|' '$(DESTDIR)$(LIB_DIR)/pkgconfig/libgossamer.pc'
	@[ -e '$(DESTDIR)$(ETC)/gossamer/gossamer.yaml' ] || \
		$(call put,644,configs/gossamer.example.yaml,$(ETC)/gossamer/gossamer.yaml)
	@[ -e '$(DESTDIR)$(ETC)/gossamer/gossamerd.env' ] || \
		$(call put,600,configs/systemd/gossamerd.env,$(ETC)/gossamer/gossamerd.env)
	@[ -n '$(DESTDIR)' ] || [ ! -d /run/systemd/system ] || [ '$(ETC)' != /etc ] || \
		{ systemd-sysusers '$(PREFIX)/lib/sysusers.d/gossamer.conf' && systemctl daemon-reload; }
	@echo 'installed below $(DESTDIR)$(PREFIX); settings: $(DESTDIR)$(ETC)/gossamer'

deb: deps-build ## a Debian package, build/gossamer_*.deb
	@$(SELF) all $(MANUAL)
	@.ci/deps debhelper build-essential
	@rm -rf $(DEB) && mkdir -p $(DEB)/gossamer && cp -r configs/debian $(DEB)/gossamer/debian
	@sed -i 's/@BUILD_DEPENDS@/$(BUILD_DEPENDS)/' $(DEB)/gossamer/debian/control
	@printf 'gossamer (%s) unstable; urgency=medium\n\n  * See CHANGELOG.md.\n\n -- %s  %s\n' '$(DEB_VERSION)' \
		"$$(sed -n 's/^Maintainer: //p' configs/debian/control)" \
		"$$(date -uRd @$(SOURCE_DATE_EPOCH))" >$(DEB)/gossamer/debian/changelog
	@cd $(DEB)/gossamer && GOSSAMER='$(CURDIR)' BUILD='$(BUILD)' dpkg-buildpackage -b -us -uc >../log 2>&1 || \
		{ tail -n 30 ../log; false; }
	@rm -f $(call outdated,gossamer_,.deb) $(call outdated,libgossamer-dev_,.deb)
	@cp $(DEB)/gossamer_*.deb $(DEB)/libgossamer-dev_*.deb $(BUILD)/ && ls $(BUILD)/gossamer_$(DEB_VERSION)_*.deb

tar: all $(MANUAL) ## both programs with their libraries, for machines without Debian's packages
	@.ci/deps patchelf
	@rm -rf $(BUILD)/tar $(call outdated,gossamer-,.tar.gz)
	@$(SELF) install PREFIX=/ ETC=/share DESTDIR=$(abspath $(BUILD)/tar/$(TAR)) >/dev/null
	@strip $(BUILD)/tar/$(TAR)/bin/*
	@cp LICENSE $(BUILD)/tar/$(TAR)/share/doc/gossamer/
	@configs/tar $(BUILD)/tar/$(TAR) $(BUILD)/$(TAR).tar.gz && ls $(BUILD)/$(TAR).tar.gz
