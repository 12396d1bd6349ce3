# What `make deb` and `make tar` make, on clean machines. Not in `make check`: it wants to be root.
TEST_DEBS = $(BUILD)/gossamer_$(VERSION)_*.deb $(BUILD)/gossamer_$(VERSION)+newer_*.deb

.PHONY: test-packages package-test gitea-test
test-packages:
	@.ci/deps debootstrap systemd-container lintian jq
	@$(SELF) deb DEB_VERSION=$(VERSION)+newer
	@$(SELF) deb tar
package-test: test-packages ## run the README and the deployment guides on three clean Debian machines, in containers
	@lintian --allow-root --fail-on error,warning $(DEB)/*.changes
	@BUILD=$(BUILD) tests/package/package $(TEST_DEBS) $(BUILD)/$(TAR).tar.gz
gitea-test: test-packages ## upgrade, replace and lose such machines under Gitea; GITEA=the program, with SQLite
	@BUILD=$(BUILD) tests/package/gitea $(TEST_DEBS) $(or $(GITEA),$(error set GITEA to the path of the program))
