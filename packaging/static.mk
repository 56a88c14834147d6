# SPDX-License-Identifier: Apache-2.0
# static.mk - the part of the Makefile that builds programs for any Linux

STATIC := $(BUILD)/static
static: $(STATIC)/aurora $(STATIC)/aurora-node $(STATIC)/aurora-sim $(STATIC)/install

# The linker always warns that glibc may load libraries for name lookups, which packaging/static.c
# prevents, so show its output only if linking fails.
LINKED := $(STATIC)/aurora $(BUILD)/linked/aurora-node $(STATIC)/aurora-sim
$(STATIC)/aurora: $(BUILD)/tools/main.o $(call archives,$(USES_tools))
$(BUILD)/linked/aurora-node: $(BUILD)/node/main.o $(call archives,$(USES_node))
$(STATIC)/aurora-sim: $(BUILD)/sim/main.o $(call archives,$(USES_sim))
$(LINKED): $(BUILD)/version.o $(BUILD)/packaging/static.o $(BUILD)/curl/libcurl.a
	$(call say,LINK)
	$(Q)mkdir -p $(@D)
	$(Q)said=$$($(CC) -static-pie -s -o $@ $^ $(LINK) $(LDFLAGS) -L$(BUILD)/curl $(LIBRARIES) \
	    -lunistring 2>&1) || { echo "$$said"; exit 1; }

$(BUILD)/curl/libcurl.a: packaging/curl | packages
	$(call say,CURL)
	$(Q)CC="$(CC)" AR="$(AR)" LDFLAGS="$(LDFLAGS)" packaging/curl $(@D)

# Generates the script that installs Aurora on other machines. It is appended to the node's program,
# so that they can download it from a node (node/app/installer.h).
$(STATIC)/install: packaging/bundle packaging/install packaging/node.conf \
    $(wildcard packaging/systemd/aurora*) $(BUILD)/linked/aurora-node $(STATIC)/aurora
	$(Q)packaging/bundle $(firstword $(subst -, ,$(shell $(CC) -dumpmachine))) \
	    $(BUILD)/linked/aurora-node $(STATIC)/aurora > $@ && chmod 755 $@
$(STATIC)/aurora-node: $(BUILD)/linked/aurora-node $(STATIC)/aurora $(STATIC)/install
	$(Q)cat $^ > $@ && chmod 755 $@

# Builds the static programs for 64-bit ARM, such as a Raspberry Pi. Clang compiles for any machine,
# and needs only Debian's libraries for it.
ARM     := $(BUILD)-arm64
SYSROOT := $(ARM)/root
.PHONY: static-arm64
static-arm64: $(SYSROOT)/usr
	$(Q)$(MAKE) BUILD=$(ARM) AR=llvm-ar LDFLAGS=-fuse-ld=lld static \
	    CC="clang --target=aarch64-linux-gnu --sysroot=$(abspath $(SYSROOT))"
$(SYSROOT)/usr: | packages
	$(call say,DEBS)
	$(Q)packaging/sysroot arm64 $(@D)
