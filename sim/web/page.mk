# SPDX-License-Identifier: Apache-2.0
# page.mk - the part of the Makefile that builds the page /sim with its simulator

# The page /sim: a single file that works without a node.
all: $(BUILD)/sim.html
$(BUILD)/sim.html: $(filter-out %.c %.h %.mk,$(wildcard sim/web/*)) $(wildcard clients/web/pages/*) \
    node/daemon/app/join.sh version.h | packages
	$(call say,PAGE)
	$(Q)mkdir -p $(@D) && sim/web/join.sh > $@.new && mv $@.new $@

# The page's simulator, as WebAssembly. It is committed, so that a build needs no second compiler.
# `make simulator` builds it again, and a test compares its results with the native simulator's.

PAGE      := $(BUILD)/page
PAGE_C    := $(patsubst %,crypto/%.c,hash hex key seal sign sign_frame) \
    $(patsubst %,base/%.c,buffer cells digits duration input mem prng refs table text timers utf8) \
    $(filter-out gossip/known/%,$(wildcard gossip/*.c gossip/*/*.c)) \
    $(wildcard $(patsubst %,sim/%/*.c,checks cluster host later web world)) \
    $(filter-out $(patsubst %,sim/base/%.c,output pool progress),$(wildcard sim/base/*.c))
PAGE_O    := $(PAGE_C:%.c=$(PAGE)/%.obj)
# Debian 12 has its C library under the target's old name.
PAGE_CC   := $(CLANG) --target=wasm32-wasi -Wno-deprecated -std=c23 -Oz -MMD -MP
# The core includes sys/queue.h, which WASI lacks. It contains only macros, so the system's copy
# works.
QUEUE_H   := $(wildcard /usr/include/sys/queue.h /usr/include/*/sys/queue.h)

# The libsodium algorithms that crypto/ uses, in their portable versions; see sodium.c.
SODIUM    := $(PAGE)/sodium
SODIUM_IN := $(SODIUM)/src/libsodium
SODIUM_O  := $(patsubst %,$(SODIUM)/%.obj,\
    crypto_aead/chacha20poly1305/sodium/aead_chacha20poly1305 \
    crypto_aead/xchacha20poly1305/sodium/aead_xchacha20poly1305 \
    crypto_core/ed25519/ref10/ed25519_ref10 crypto_core/hchacha20/core_hchacha20 \
    crypto_generichash/blake2b/ref/blake2b-compress-ref \
    crypto_generichash/blake2b/ref/blake2b-ref \
    crypto_generichash/blake2b/ref/generichash_blake2b crypto_generichash/crypto_generichash \
    crypto_hash/sha512/cp/hash_sha512_cp crypto_onetimeauth/crypto_onetimeauth \
    crypto_onetimeauth/poly1305/onetimeauth_poly1305 \
    crypto_onetimeauth/poly1305/donna/poly1305_donna crypto_shorthash/crypto_shorthash \
    crypto_shorthash/siphash24/shorthash_siphash24 \
    crypto_shorthash/siphash24/ref/shorthash_siphash24_ref crypto_sign/crypto_sign \
    crypto_sign/ed25519/ref10/keypair crypto_sign/ed25519/ref10/open \
    crypto_sign/ed25519/ref10/sign crypto_sign/ed25519/sign_ed25519 \
    crypto_stream/chacha20/ref/chacha20_ref crypto_stream/chacha20/stream_chacha20 \
    crypto_stream/xchacha20/stream_xchacha20 crypto_verify/sodium/verify)

$(PAGE)/include/ready: sim/web/sodium.sh | packages
	$(call say,SODIUM)
	$(Q)mkdir -p $(PAGE)/include/sys && sim/web/sodium.sh $(SODIUM)
	$(Q)sed 's/@VERSION@/page/; s/@SODIUM_LIBRARY_VERSION_M.*@/0/; s/@SODIUM_LIBRARY_MIN.*@//' \
	    $(SODIUM_IN)/include/sodium/version.h.in > $(SODIUM_IN)/include/sodium/version.h
	$(Q)ln -sfn /usr/include/msgpack /usr/include/msgpack.h $(PAGE)/include
	$(Q)cp $(QUEUE_H) $(PAGE)/include/sys && touch $(PAGE)/include/sys/cdefs.h $@

$(SODIUM_O): $(SODIUM)/%.obj: $(PAGE)/include/ready
	$(call say,WASM)
	$(Q)mkdir -p $(@D) && $(PAGE_CC) -w -I$(SODIUM_IN)/include/sodium -I$(SODIUM_IN)/include \
	    -DCONFIGURED=1 -DNATIVE_LITTLE_ENDIAN -DHAVE_TI_MODE -c -o $@ $(SODIUM_IN)/$*.c
$(PAGE_O): $(PAGE)/%.obj: %.c $(PAGE)/include/ready
	$(call say,WASM)
	$(Q)mkdir -p $(@D) && $(PAGE_CC) -Werror -I. -isystem $(PAGE)/include \
	    -isystem $(SODIUM_IN)/include -D_POSIX_C_SOURCE=200809L -ffp-contract=off -c -o $@ $<
$(PAGE)/simulator.wasm: $(PAGE_O) $(SODIUM_O)
	$(call say,WASM)
	$(Q)$(PAGE_CC) -mexec-model=reactor -o $@ $^ -lm \
	    -Wl,--gc-sections,--strip-all,-z,stack-size=1048576
simulator: $(PAGE)/simulator.wasm
	install -m 644 $< sim/web
.PHONY: simulator
