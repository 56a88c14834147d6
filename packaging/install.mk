# SPDX-License-Identifier: Apache-2.0
# install.mk - the part of the Makefile that installs and uninstalls Aurora

BINDIR      ?= $(PREFIX)/bin
DATADIR     ?= $(PREFIX)/share
MANDIR      ?= $(DATADIR)/man
DOCDIR      ?= $(DATADIR)/doc/aurora
UNITDIR     ?= $(PREFIX)/lib/systemd/system
SYSUSERSDIR ?= $(PREFIX)/lib/sysusers.d
# `aurora public` finds its files relative to the program.
PRIVATEDIR   = $(shell dirname $(call quoted,$(BINDIR)))/lib/aurora

MANUALS := $(patsubst $(BUILD)/%,$(BUILD)/man/%.1,$(PROGRAMS) $(SCRIPTS))
man: $(MANUALS)
$(BUILD)/man/aurora.1: ABOUT := command-line client for Aurora service discovery
$(BUILD)/man/aurora-node.1: ABOUT := node of an Aurora service discovery cluster
$(BUILD)/man/aurora-sim.1: ABOUT := deterministic simulator for Aurora clusters
$(BUILD)/man/aurora-wake.1: ABOUT := wakes a coding agent when it has unread Aurora messages
$(BUILD)/man/%.1: $(BUILD)/% packaging/manual
	$(call say,MAN)
	$(Q)mkdir -p $(@D) && packaging/manual $< "$(ABOUT)" > $@.new && mv -f $@.new $@

# Earlier releases installed these directly in DOCDIR.
OLD_PAGES := openapi.yaml $(addsuffix .md,AGENTS CLI CLIENTS COMMAND-CHECKS \
    COMPARISON CONCEPTS CONFIGURATION CONSUL CONTAINERS DEPLOYING DNS FRAMEWORKS GETTING-STARTED \
    HEALTH-CHECKS HTTP INSTALL INVITATIONS JAVASCRIPT JOBS LIMITS MESSAGES METRICS MODELS \
    MONITORING NETWORKING OPERATIONS PERFORMANCE PROTOCOL PROTOCOL-MESSAGES PROXY PYTHON \
    REFERENCE SECURING SERVICES SIMULATION TROUBLESHOOTING TURN TUTORIAL \
    WEBRTC WEBSOCKET)
DOCUMENTS  = $(or $(shell packaging/documents),$(error packaging/documents has failed))

# Calls $(1) with a mode, a folder and files, for everything that is installed. `install` and
# `uninstall` share this list, so they cannot disagree. A file is SOURCE or SOURCE:NEW_PATH.
COMPLETIONS := packaging/completions
define each_installed
$(call $(1),755,$(BINDIR),$(PROGRAMS) $(SCRIPTS))
$(call $(1),644,$(MANDIR)/man1,$(MANUALS))
$(call $(1),644,$(UNITDIR),$(wildcard packaging/systemd/aurora*))
$(call $(1),644,$(SYSUSERSDIR),packaging/systemd/sysusers.conf:aurora.conf)
$(call $(1),644,$(DATADIR)/aurora/plans,$(wildcard packaging/plans/*.plan))
$(call $(1),644,$(DATADIR)/aurora,packaging/node.conf $(wildcard monitoring/aurora-*))
$(call $(1),644,$(PRIVATEDIR)/public,$(wildcard packaging/public/*))
$(call $(1),644,$(DOCDIR),$(foreach d,$(DOCUMENTS),$(d):$(d)))
$(call $(1),644,$(DATADIR)/bash-completion/completions,\
    $(addprefix $(COMPLETIONS)/aurora:,$(notdir $(PROGRAMS))))
$(call $(1),644,$(DATADIR)/fish/vendor_completions.d,\
    $(addprefix $(COMPLETIONS)/aurora.fish:,$(notdir $(PROGRAMS:=.fish))))
$(call $(1),644,$(DATADIR)/zsh/site-functions,$(COMPLETIONS)/_aurora)
endef
# Most shells leave the tilde in PREFIX=~/.local alone, and quoting would make it a folder's name.
expanded     = $(if $(filter ~ ~/%,$(firstword $(1))),$(HOME)$(subst ^~,,^$(1)),$(1))
staged       = $(call quoted,$(call expanded,$(DESTDIR))$(call expanded,$(1)))
target_of    = $(call staged,$(1)/$(or $(word 2,$(subst :, ,$(2))),$(notdir $(2))))
copy_files   = $(Q)$(foreach f,$(3),\
    install -D -m $(1) $(firstword $(subst :, ,$(f))) $(call target_of,$(2),$(f)) &&) true
list_files   = $(foreach f,$(3),$(call target_of,$(2),$(f)))
define line_end


endef

install: all man
	$(call each_installed,copy_files)
	$(Q)rm -f $(call list_files,,$(DOCDIR),$(OLD_PAGES))
	$(Q)for unit in aurora aurora-containers; do \
	    packaging/relocate $(call staged,$(UNITDIR))/$$unit.service \
	    $(call quoted,$(call expanded,$(BINDIR))) $(call quoted,$(call expanded,$(DOCDIR))) || \
	    exit; done
	@echo Installed in $(call staged,$(PREFIX)). \
	    To run a node as a service, see docs/operate/install.md.

# Stops the service if it runs these programs. Keeps its configuration, key and data, unless PURGE=1.
uninstall:
	$(Q)packaging/uninstall $(call staged,$(BINDIR)) $(if $(filter 1,$(PURGE)),--purge,--keep) --yes \
	    $(subst $(line_end), ,$(call each_installed,list_files)) \
	    $(call list_files,,$(DOCDIR),$(OLD_PAGES))
	$(Q)(cd $(call staged,$(DOCDIR)) && rmdir -p $(sort $(dir $(DOCUMENTS)))) 2>/dev/null || true
	$(Q)rmdir $(call staged,$(DATADIR)/aurora/plans) $(call staged,$(DATADIR)/aurora) \
	    $(call staged,$(DOCDIR)) 2>/dev/null || true

.PHONY: man install uninstall
