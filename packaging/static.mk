# SPDX-License-Identifier: Apache-2.0
# static.mk - the part of the Makefile that builds programs for any Linux, from Debian's libraries

STATIC := $(BUILD)/static
static: $(patsubst %,$(STATIC)/%,aurora aurora-node aurora-sim install NOTICE)

# Our libraries, and those that they need. See static_curl.c for the others that libcurl refers to.
STATIC_LIBRARIES = $(LIBRARIES) -lunistring \
    $(shell $(QUERY) --static --libs libcrypto libnghttp2 libbrotlidec libzstd zlib)
CURL_ABSENT = $(shell nm -u "$$($(CC) -print-file-name=libcurl.a)" 2>/dev/null | \
    grep -Eo ' (gss|GSS|ldap|ber|RTMP|libssh2|nghttp3|ngtcp2|psl)_\w+' | \
    grep -Evx ' libssh2_(init|exit)' | sort -u)
$(STATIC)/aurora: private MORE = -Wl,--wrap=curl_easy_init \
    $(CURL_ABSENT:%=-Wl,--defsym=%=static_curl_absent)

# A node that can only check its configuration, and has less than half the size. The Debian packages
# run it before they are unpacked (debian/refuse-upgrade).
CHECKER := $(BUILD)/linked/checker
$(CHECKER): private MORE = -Wl,--gc-sections,--wrap=daemon_run,--defsym=__wrap_daemon_run=abort

# The linker always warns that glibc may load libraries for name lookups, which packaging/static.c
# prevents, so show its output only if linking fails.
LINKED := $(STATIC)/aurora $(BUILD)/linked/aurora-node $(STATIC)/aurora-sim $(CHECKER)
$(STATIC)/aurora: $(BUILD)/tools/main.o $(call archives,$(USES_tools)) \
    $(BUILD)/packaging/static_curl.o
$(BUILD)/linked/aurora-node $(CHECKER): $(BUILD)/node/main.o $(call archives,$(USES_node))
$(STATIC)/aurora-sim: $(BUILD)/sim/main.o $(call archives,$(USES_sim))
$(LINKED): $(BUILD)/version.o $(BUILD)/packaging/static.o
	$(call say,LINK)
	$(Q)mkdir -p $(@D)
	$(Q)said=$$($(LINKING) -static-pie -s -o $@ $^ $(STATIC_LIBRARIES) $(MORE) 2>&1) || \
	    { echo "$$said"; exit 1; }

# Every program embeds this file, because programs are copied without their folder.
$(STATIC)/NOTICE: packaging/notices packaging/linked NOTICE LICENSE $(BUILD)/flags \
    $(wildcard /var/lib/dpkg/status)
	$(call say,TEXT)
	$(Q)mkdir -p $(@D)
	$(Q)packaging/linked $(DEFAULT_CC) $(STATIC_LIBRARIES) > $(BUILD)/static-packages
	$(Q)packaging/notices $$(cat $(BUILD)/static-packages) > $@.new && mv $@.new $@
$(BUILD)/packaging/static.o: $(STATIC)/NOTICE
$(BUILD)/packaging/static.o: private DEFINES += -DAURORA_NOTICE='"$(STATIC)/NOTICE"'

# Generates the script that installs Aurora on other machines. It is appended to the node's program,
# so that they can download it from a node (node/daemon/app/installer.h).
$(STATIC)/install: packaging/bundle packaging/install packaging/uninstall version.h \
    packaging/node.conf packaging/preflight $(SCRIPTS) \
    $(wildcard monitoring/*-alerts.yml packaging/public/*) \
    $(wildcard packaging/systemd/aurora*) $(BUILD)/linked/aurora-node $(STATIC)/aurora
	$(Q)packaging/bundle $(firstword $(subst -, ,$(shell $(CC) -dumpmachine))) \
	    $(BUILD)/linked/aurora-node $(STATIC)/aurora $(STATIC)/NOTICE $(SCRIPTS) > $@.new
	$(Q)chmod 755 $@.new && mv $@.new $@
$(STATIC)/aurora-node: $(BUILD)/linked/aurora-node $(STATIC)/aurora $(STATIC)/install
	$(Q)cat $^ > $@ && chmod 755 $@

# Builds the static programs for 64-bit ARM, such as a Raspberry Pi. Clang compiles for any machine,
# and needs only Debian's libraries for it. They have the same names as this machine's, but the
# header paths that pkg-config gives would be wrong. The installer picks up the copy in $(STATIC),
# so that one invitation serves both processors.
ARM     := $(BUILD)-arm64
SYSROOT := $(ARM)/root
.PHONY: static-arm64
static-arm64: $(SYSROOT)/usr static
	$(Q)$(MAKE) BUILD=$(ARM) AR=llvm-ar-22 LDFLAGS=-fuse-ld=lld INSTALL_PACKAGES=no static \
	    CC="$(CLANG) --target=aarch64-linux-gnu --sysroot=$(SYSROOT)" \
	    LIBRARY_CFLAGS="$(filter -D%,$(LIBRARY_CFLAGS))"
	$(Q)cp $(ARM)/static/aurora-node $(STATIC)/aurora-node-aarch64
# Clang's configuration may name a GCC that is not Debian's, whose libgcc has no package.
$(SYSROOT)/usr: packaging/sysroot | packages
	$(call say,DEBS)
	$(Q)packaging/sysroot arm64 $(@D) \
	    $$(packaging/linked '$(CLANG) --no-default-config' -lgcc $(STATIC_LIBRARIES)) && touch $@
