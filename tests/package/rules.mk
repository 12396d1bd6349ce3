# What `make deb` and `make tar` make, on clean machines. Not in `make check`: it wants to be root.
.PHONY: package-test
package-test: ## run the README and the production guide on three clean Debian machines, in containers
	@.ci/deps debootstrap systemd-container lintian jq
	@$(SELF) deb DEB_VERSION=$(VERSION)+newer
	@$(SELF) deb tar
	@lintian --allow-root --fail-on error,warning $(DEB)/*.changes
	@BUILD=$(BUILD) tests/package/package $(BUILD)/gossamer_$(VERSION)_*.deb \
		$(BUILD)/gossamer_$(VERSION)+newer_*.deb $(BUILD)/$(TAR).tar.gz
