# SPDX-License-Identifier: Apache-2.0
# Aurora. `make help` lists the targets; V=1 shows the commands that run.

# Use all processors, unless the caller chooses. Before version 4.4, $(MAKEFLAGS) does not show -j,
# but -j on the command line wins anyway, and the shell still sees the environment's.
JOBS_GIVEN := $(filter -j% --jobs%,$(MAKEFLAGS) $(shell echo "$$MAKEFLAGS $$GNUMAKEFLAGS"))
MAKEFLAGS += --no-print-directory $(if $(JOBS_GIVEN:%=x)$(MAKELEVEL:0=),,-j$(shell nproc))
BUILD   ?= build
PREFIX  ?= /usr/local
SECONDS ?= 60
SEED    ?= 1

# The caller's settings. Each build records them, and `make install` uses those that it is not given
# itself. Otherwise `sudo make install` would compile everything again, with the defaults.
SETTINGS := CC CFLAGS CPPFLAGS LDFLAGS LDLIBS WERROR HTTP_PARSER PKG_CONFIG PKG_CONFIG_PATH \
    ESBUILD
ifeq ($(MAKECMDGOALS),install)
$(foreach s,$(SETTINGS),$(if $(filter default undefined,$(origin $(s))),\
    $(if $(wildcard $(BUILD)/settings/$(s)),$(eval $(s) := $$(file <$(BUILD)/settings/$(s))))))
endif
# The whole path, because `sudo make install` has another PATH.
ESBUILD := $(or $(ESBUILD),$(shell command -v esbuild),esbuild)
DEFAULT_CC := $(shell .ci/packages --compiler)
ifeq ($(origin CC),default)
CC := $(DEFAULT_CC)
endif
# For fuzzers, WebAssembly and other processors.
CLANG := clang-22
# Quotes a text for the shell.
quoted = '$(subst ','\'',$(1))'
# Before version 4.4, $(shell) does not see variables that were set on make's command line.
WITH_SETTINGS = $(foreach s,$(SETTINGS),$(if $($(s)),$(s)=$(call quoted,$($(s)))))
include libraries.mk

WARNINGS := -Wall -Wextra -Wconversion -Wshadow -Wstrict-prototypes -Wmissing-prototypes \
    $(if $(filter-out 0,$(WERROR)),-Werror)
# _FORTIFY_SOURCE needs optimisation, and must not be defined twice.
OWN_FORTIFY := $(findstring _FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS))$(filter -O0,$(CFLAGS))
HARDEN   := $(if $(OWN_FORTIFY),,-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2) -fstack-protector-strong
OPTIMISE := -O2 -g
LINK     := -Wl,-z,relro,-z,now -Wl,--as-needed
# Set by the targets asan, ubsan, sanitize and fuzz, which use separate build directories.
ifdef SANITIZE
HARDEN   :=
OPTIMISE := -O1 -g1 -fno-omit-frame-pointer -fsanitize=$(SANITIZE) -fno-sanitize-recover=all
endif
# The portable core may use only POSIX. All other code may also use Linux and GNU extensions.
PORTABLE := base/% crypto/% gossip/% addons/jobs/scheduler/% sim/%
DEFINES = $(if $(filter $(PORTABLE),$<),-D_POSIX_C_SOURCE=200809L,-D_GNU_SOURCE)
# The simulator must give identical results with all compilers. So forbid fused multiply-add, which
# rounds once instead of twice and which only some compilers use.
EXACT   = $(if $(filter base/% gossip/% sim/%,$<),-ffp-contract=off)
# -ffile-prefix-map removes the path of the source directory from the programs, so that builds are
# reproducible.
COMPILE = $(CC) -std=c23 -I. -ffile-prefix-map=$(call quoted,$(CURDIR))=. $(OPTIMISE) $(HARDEN) \
    $(WARNINGS) $(LIBRARY_CFLAGS) $(CPPFLAGS) $(CFLAGS)
# Linking gets CFLAGS too, because options such as -flto and --coverage concern both steps.
LINKING = $(CC) $(OPTIMISE) $(CFLAGS) $(LINK) $(LDFLAGS)
Q   := $(if $(V),,@)
say = $(if $(V),,@printf '  %-6s %s\n' $(1) $(patsubst $(BUILD)/%,%,$@))

# Each area is compiled into one static library, including its subfolders, but without main.c. So
# the daemon and the simulator run exactly the same code from gossip/.
AREAS   := base http crypto gossip jobs sim node tools
# An area is the folder of that name, and the parts of add-ons that belong to the same programs. One
# library for all add-ons would not work, as the node and the command use some of the same names.
PARTS_http  := http
PARTS_jobs  := scheduler
PARTS_node  := node
PARTS_tools := client proxy commands
folders  = $(1) $(PARTS_$(1):%=addons/*/%)
below    = $(foreach f,$(1),$(wildcard $(f)/$(2) $(f)/*/$(2) $(f)/*/*/$(2)))
objects  = $(patsubst %.c,$(BUILD)/%.o,$(1))
sources  = $(filter-out $(1)/main.c,$(call below,$(call folders,$(1)),*.c))
archives = $(foreach a,$(1),$(if $(call sources,$(a)),$(BUILD)/libaurora-$(a).a))

# The static libraries to link into each area's programs and tests.
USES_base   := crypto base
USES_http   := http crypto base
USES_crypto := crypto base
USES_gossip := sim gossip crypto base
USES_jobs   := jobs gossip crypto base
USES_sim    := sim jobs gossip crypto base
USES_scenario := sim jobs gossip crypto base
USES_node   := node jobs gossip http crypto base
USES_tools  := tools gossip http crypto base
USES_fuzz   := node jobs sim tools gossip http crypto base
# Helpers from another folder's tests.
LENT_fuzz   := tests/node/http_stage.c tests/node/frames.c tests/node/fixed_uptime.c
LENT_node   := tests/gossip/samples.c tests/gossip/cast.c tests/gossip/lone.c
LENT_gossip := tests/scenario/scene.c
LENT_sim    := tests/scenario/scene.c

PROGRAM_node  := aurora-node
PROGRAM_tools := aurora
PROGRAM_sim   := aurora-sim
PROGRAMS := $(foreach a,node tools sim,$(if $(wildcard $(a)/main.c),$(BUILD)/$(PROGRAM_$(a))))
SCRIPTS  := $(patsubst tools/%,$(BUILD)/%,$(wildcard tools/aurora-*))

all: $(PROGRAMS) $(SCRIPTS) $(call archives,$(AREAS))

$(SCRIPTS): $(BUILD)/%: tools/% | packages
	$(Q)install -D $< $@

define area_rules
$(BUILD)/libaurora-$(1).a: $(call objects,$(call sources,$(1)))
ifdef PROGRAM_$(1)
$(BUILD)/$(PROGRAM_$(1)): $(BUILD)/$(1)/main.o $(BUILD)/version.o $(call archives,$(USES_$(1)))
	$$(call say,LINK)
	$$(Q)$$(LINKING) -o $$@ $$^ $$(LIBRARIES)
endif
endef
$(foreach a,$(AREAS),$(eval $(call area_rules,$(a))))

$(BUILD)/%.a:
	$(call say,AR)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

$(BUILD)/%.o: %.c $(BUILD)/flags | packages
	$(call say,CC)
	$(Q)mkdir -p $(@D) && $(COMPILE) $(EXACT) $(DEFINES) -MMD -MP -c -o $@ $<

# The commit shown by --version, with "-dirty" if tracked files have been modified. Empty outside a
# git checkout; --git-dir keeps git from searching parent directories for one. --no-optional-locks
# prevents conflicts with other git commands.
GIT := git --git-dir=.git --no-optional-locks
$(BUILD)/version.o: private DEFINES += -DAURORA_COMMIT='"$(shell cat $(BUILD)/commit 2>/dev/null)"'
$(BUILD)/version.o: $(BUILD)/commit
$(BUILD)/commit: FORCE | packages
	@mkdir -p $(@D); id=$$($(GIT) rev-parse --short=7 HEAD 2>/dev/null) && \
	    { $(GIT) diff --quiet HEAD || id=$$id-dirty; }; \
	    echo "$$id" | cmp -s - $@ || echo "$$id" > $@

# Files that are embedded in the node, as URL=FILE. The generated source contains an ETag for each,
# so it changes whenever one of them does, which triggers a rebuild.
SERVED  := $(wildcard $(addprefix clients/web/,\
    aurora_wasm_client.js ice.js *.d.ts pages/*.css pages/*.svg))
BUNDLED := aurora aurora_room pages/try
BUNDLES := $(BUNDLED:%=$(BUILD)/%.bundle.js)
EMBED   := $(foreach f,$(SERVED),/$(f)=$(f)) /sim=$(BUILD)/sim.html /=$(BUILD)/console.html \
    $(foreach f,$(BUNDLED),/clients/web/$(f).js=$(BUILD)/$(f).bundle.js)
WEB_SOURCES := $(wildcard clients/web/src/*.* clients/web/src/*/*.*)
$(BUILD)/libaurora-node.a: $(BUILD)/node/pages_data.o
$(BUILD)/node/pages_data.o: $(BUILD)/node/pages_data.c $(BUILD)/flags | packages
	$(call say,CC)
	$(Q)$(COMPILE) $(DEFINES) -c -o $@ $<
$(BUILD)/console.html: $(wildcard clients/web/console/* clients/web/pages/*) \
    node/daemon/app/join.sh | packages
	$(call say,PAGE)
	$(Q)mkdir -p $(@D) && node/daemon/app/join.sh clients/web/console/console.html > $@.new && \
	    mv $@.new $@
$(BUNDLES): $(BUILD)/%.bundle.js: $(wildcard clients/web/*.js clients/web/*/*.js) $(WEB_SOURCES) \
    node/daemon/app/bundle.sh NOTICE | packages
	$(call say,BUNDLE)
	$(Q)mkdir -p $(@D) && node/daemon/app/bundle.sh $(call quoted,$(ESBUILD)) \
	    $(or $(wildcard clients/web/bundles/$*.js),clients/web/$*.js) $@
$(BUILD)/node/pages_data.c: $(SERVED) $(BUNDLES) $(BUILD)/sim.html $(BUILD)/console.html FORCE
	@mkdir -p $(@D); node/daemon/app/embed.sh $(@D)/packed $(EMBED) > $@.new && \
	    { cmp -s $@.new $@ && rm $@.new || mv $@.new $@; }

# The npm package with the web client. Its files are only copied, not compiled.
PACKAGE   := $(patsubst clients/%,$(BUILD)/%,\
    $(filter-out %/bundles %/console %/pages %/src,$(wildcard clients/web/*)) $(WEB_SOURCES))
all: web
# npm would also pack the modules that an earlier build has left under their old names.
web: $(PACKAGE)
	@rm -f $(filter-out $(PACKAGE),$(wildcard $(addprefix $(BUILD)/web/,*.js src/*.js src/*/*.js)))
$(PACKAGE): $(BUILD)/web/%: clients/web/% | packages
	$(Q)mkdir -p $(@D) && cp $< $@

include sim/web/page.mk # has the goal `simulator`, for the page /sim

# Rebuild everything if the compiler or its flags change.
# man/ is created here, so that it does not belong to root after `sudo make install`.
FLAGS = $(call quoted,$(COMPILE) $(LINKING) $(LIBRARIES))
$(BUILD)/flags: FORCE | packages
	@mkdir -p $(@D)/settings $(@D)/man; printf '%s\n' $(FLAGS) | cmp -s - $@ || { \
	    $(foreach s,$(SETTINGS),printf %s $(call quoted,$($(s))) > $(@D)/settings/$(s);) \
	    printf '%s\n' $(FLAGS) > $@; }
FORCE:

# tests/ has the same folders as the source. All test_x.c of an area are linked into one program,
# tests/test_<area>, together with the helpers: the other sources directly in the area's folders and
# in tests/support. Each fuzzer is a program of its own, whose main function libFuzzer provides.
tested   = $(addprefix tests/,$(call folders,$(1)))
named    = $(call below,$(call tested,$(1)),$(2)_*.c)
besides  = $(filter-out $(call named,$(1),$(2)),\
    $(wildcard $(addsuffix /*.c,$(call tested,$(1)) tests/support) $(LENT_$(1))))
helpers  = $(call objects,$(call besides,$(1),$(2))) $(call archives,$(USES_$(1)))
UNIT     := $(AREAS:%=$(BUILD)/tests/test_%)
SCENARIO := $(BUILD)/tests/test_scenario
FUZZERS  := $(patsubst %.c,$(BUILD)/%,$(call named,fuzz,fuzz))
CASES    := $(call objects,$(foreach a,$(AREAS) scenario,$(call named,$(a),test)))
$(foreach a,$(AREAS) scenario,$(eval \
    $(BUILD)/tests/test_$(a): $(call objects,$(call named,$(a),test)) $(call helpers,$(a),test)))
$(FUZZERS): %: %.o $(call helpers,fuzz,fuzz)
$(UNIT) $(SCENARIO): private MORE = $(CRITERION)
$(FUZZERS): private MORE = -fsanitize=fuzzer
$(UNIT) $(SCENARIO) $(FUZZERS):
	$(call say,LINK)
	$(Q)$(LINKING) -o $@ $^ $(LIBRARIES) $(MORE) $(LDNS)
$(BUILD)/tests/%.o: private DEFINES += $(TEST_CFLAGS)
# Optimising the tests themselves takes longer than it saves: four times as long with sanitizers.
$(CASES): private OPTIMISE += -O0
$(CASES): private HARDEN :=
# Fuzzers need to know the coverage of the product only. Recording it makes test helpers slow.
ifneq ($(findstring fuzzer,$(SANITIZE)),)
$(BUILD)/tests/%.o: private OPTIMISE += -fno-sanitize=fuzzer-no-link
$(FUZZERS:=.o): private OPTIMISE += -fsanitize=fuzzer-no-link
endif
# Checking Criterion's macros for undefined behaviour would make compiling take half as long again.
$(CASES): private OPTIMISE += -fno-sanitize=undefined
IN_BUILD := AURORA_BUILD=$(call quoted,$(abspath $(BUILD)))
RUN       = $(IN_BUILD) tests/run

# Between them, `test`, `test-all` and `release-check` run every test (tests/README.md).
# With TESTED_BUILD, the integration tests of `test` run the programs of another build.
test: IN_BUILD := AURORA_BUILD=$(call quoted,$(abspath $(or $(TESTED_BUILD),$(BUILD))))
test: all $(UNIT) $(SCENARIO)
	$(Q)$(RUN) --only quick tests/integration $(SCENARIO) $(UNIT)
# The programs that may have extended tests. Compiling the others would take a minute.
EXTENDED := $(foreach a,scenario $(AREAS),\
    $(if $(shell grep -l _extended /dev/null $(call named,$(a),test)),$(BUILD)/tests/test_$(a)))
test-all: build-extended $(EXTENDED)
	$(Q)$(RUN) --only extended $(if $(RETRY),--retry) tests/integration $(EXTENDED)
# Criterion itself leaks memory if tests with time limits run at once, which sanitizers report.
# The largest program then runs as two halves, so that it does not end long after the others.
HALVED := $(filter-out %_node,$(UNIT)) $(foreach p,[a-i] [!a-i],'$(BUILD)/tests/test_node::$(p)*')
unit: $(UNIT)
	$(Q)$(RUN) $(if $(SANITIZE),--jobs 1 $(HALVED),$(UNIT))
scenario: $(SCENARIO)
	$(Q)$(RUN) $(SCENARIO)
integration: build-extended
	$(Q)$(RUN) tests/integration
test-agents: all # runs real AI agents' programs, so it is not part of `test-all`
	$(Q)$(IN_BUILD) /usr/bin/python3 -B -m pytest -p no:cacheprovider tests/agents
test-systemd: build-extended # needs root
	$(Q)$(IN_BUILD) AURORA_TEST_BOOTS=50 \
	    /usr/bin/python3 -B -m pytest -p no:cacheprovider -v -k test_systemd \
	    $(addprefix tests/integration/packaging/,test_systemd.py test_debian.py)
test-wasm: all
	$(Q)$(IN_BUILD) tests/rust/wasm
	$(Q)$(IN_BUILD) tests/run tests/rust/wasm_browser.py tests/rust/wasm_calls.py
compatibility: build-extended # needs root
	$(Q)$(IN_BUILD) tests/compatibility/run
release-check: # needs root; STEPS="NAME..."
	$(Q).ci/release $(STEPS)
build-tests: $(UNIT) $(SCENARIO)
build-extended: all static releases $(BUILD)/tests/bench/asker $(BUILD)/bench-pages
# A test would build a missing release itself, but the compiler would then delay the other tests.
releases: packages
	$(Q)$(IN_BUILD) tests/releases/build

asan:     SET = address
ubsan:    SET = undefined
asan ubsan: packages
	$(Q)$(MAKE) BUILD=$(BUILD)-$@ SANITIZE=$(SET) all unit
# `make sanitize` and `make fuzz` share a build directory, to avoid compiling everything twice.
FUZZED := BUILD=$(BUILD)-fuzz CC=$(CLANG) SANITIZE=fuzzer-no-link,address,undefined
# ONLY="AREA..." selects the unit tests of those areas.
SANITIZED := $(if $(ONLY),$(ONLY:%=$(BUILD)-fuzz/tests/test_%),all build-tests)
sanitize: packages
	$(Q)$(MAKE) $(FUZZED) $(SANITIZED) $(if $(ONLY),,unit)
	$(if $(ONLY),$(Q)tests/run --jobs 1 $(SANITIZED))
build-sanitized: packages
	$(Q)$(MAKE) $(FUZZED) $(SANITIZED) fuzz-build
sanitized-programs: packages
	$(Q)$(MAKE) $(FUZZED) all
test-sanitized: sanitized-programs
	$(Q)AURORA_BUILD=$(call quoted,$(abspath $(BUILD)-fuzz)) \
	    tests/run --only quick tests/integration
clang: packages
	$(Q)$(MAKE) BUILD=$(BUILD)-clang CC=$(CLANG) all build-tests
fuzz: packages
	$(Q)$(MAKE) $(FUZZED) fuzz-build
	$(Q)tests/fuzz/run $(SECONDS) $(SEED) $(BUILD)-fuzz/found $(FUZZERS:$(BUILD)/%=$(BUILD)-fuzz/%)
fuzz-build: $(FUZZERS)
cover: packages
	$(Q)$(MAKE) BUILD=$(BUILD)-cover CFLAGS=--coverage LDFLAGS=--coverage unit
	$(Q)gcov -n -r $(patsubst %.c,$(BUILD)-cover/%.o,$(foreach a,$(AREAS),$(call sources,$(a)))) | \
	    awk -F"'" '/^File/ {f=$$2} /^Lines/ && f {printf "%-28s %s\n", f, $$0; f = ""}'
# A node without the add-ons. Its objects are named one by one, so that linking fails if any of them
# needs an add-on.
NO_ADDONS := $(BUILD)/node-without-addons
$(NO_ADDONS): $(call objects,node/main.c version.c node/pages_data.c tests/addons/empty_table.c \
    $(filter-out addons/% %/addon_table.c,$(call sources,node) $(call sources,http))) \
    $(call archives,gossip crypto base)
	$(call say,LINK)
	$(Q)$(LINKING) -o $@ $^ $(LIBRARIES)
test-no-addons: all $(NO_ADDONS) # needs root
	$(Q)tests/addons/run $(BUILD) all
tidy: packages all $(NO_ADDONS)
	$(Q)tests/tidy $(BUILD)
	$(Q)tests/addons/run $(BUILD) quick
lint: packages
	$(Q)CPPFLAGS=$(call quoted,$(LIBRARY_CFLAGS) $(TEST_CFLAGS) $(CPPFLAGS)) tests/lint/run $(BUILD)
	$(Q)tools/manual/javascript.mjs $(BUILD) --check
reference: packages all # updates the generated sections of the manual
	$(Q)tools/reference $(BUILD)
	$(Q)tools/manual/javascript.mjs $(BUILD)
site: packages
	$(Q)PYTHONDONTWRITEBYTECODE=1 mkdocs build --strict --config-file packaging/site/mkdocs.yml \
	    --site-dir $(call quoted,$(abspath $(BUILD)/site))
	@echo 'The search needs a web server: python3 -m http.server -b 127.0.0.1 -d $(BUILD)/site'
format: packages
	$(Q)clang-format -i $$(git ls-files '*.c' '*.h')

run: all
	$(Q)exec env BUILD=$(BUILD) ONCE=$(ONCE) setpriv --pdeathsig TERM tools/demo.sh
sim-mutants: $(BUILD)/aurora-sim $(BUILD)/tests/test_sim
	$(Q)COMPILE=$(call quoted,$(COMPILE) -ffp-contract=off -D_POSIX_C_SOURCE=200809L) \
	    LINKING=$(call quoted,$(LINKING)) LIBRARIES=$(call quoted,$(LIBRARIES)) \
	    tests/mutants/run $(BUILD) $(ONLY)
mutants: packages # ONLY=WORD
	+$(Q)tests/mutants/guards --faults $(BUILD) $(ONLY)
guards: packages # needs root; ONLY=WORD
	+$(Q)CFLAGS=-O0 tests/mutants/guards $(BUILD)-guards $(ONLY)
sim: $(BUILD)/aurora-sim
	$(Q)tests/sim/run $(BUILD)/aurora-sim
sim-explore: $(BUILD)/aurora-sim
	$(Q)tests/sim/run --explore $(BUILD)/aurora-sim
sim-restore: $(BUILD)/aurora-sim
	$(Q)$(BUILD)/aurora-sim run restore --set sample=1e6
sim-grid: all # takes hours; continues where it was interrupted
	$(Q)tests/sim/grid --program $(BUILD)/aurora-sim
sim-determinism: packages
	+$(Q)tests/sim/determinism $(BUILD)
BROWSER := tests/integration/console/browser
screenshots: packages # of a running cluster: `make run`, or NODES="URL..."
	$(Q)mkdir -p $(BUILD)/browser docs/images && cp $(BROWSER)/package*.json $(BUILD)/browser
	$(Q)cd $(BUILD)/browser && npm ci --ignore-scripts --no-audit --no-fund
	$(Q)node $(BROWSER)/screenshots.mjs $(call quoted,$(abspath $(BUILD)/browser)) \
	    $$(command -v chromium) docs/images \
	    $(or $(NODES),$(foreach port,4780 4781 4782,http://127.0.0.1:$(port)))
# Benchmark programs. BENCH_LOADS are load generators, which do not use our libraries. BENCH_CORES
# are linked with the node's libraries.
BENCH_LOADS := $(patsubst %,$(BUILD)/tests/bench/%, \
    asker bare_sender groups handshakes messages visitors watchers)
BENCH_CORES := $(patsubst %,$(BUILD)/tests/bench/%, bare_server homes large_texts write_costs)
$(BENCH_LOADS): %: %.o $(BUILD)/tests/bench/net.o
$(BENCH_CORES): %: %.o $(call archives,$(USES_node))
$(BUILD)/tests/bench/large_texts: $(BUILD)/tests/bench/busy_stage.o $(call objects,$(LENT_fuzz))
$(BUILD)/tests/bench/messages $(BUILD)/tests/bench/bare_server: private MORE = $(WSLAY)
$(BUILD)/bench-pages: $(call objects,$(wildcard tests/bench/pages/*.c))
$(BENCH_LOADS) $(BENCH_CORES) $(BUILD)/bench-pages:
	$(call say,LINK)
	$(Q)$(LINKING) -o $@ $^ $(LIBRARIES) $(MORE)
bench-programs: all $(BENCH_LOADS) $(BENCH_CORES) $(BUILD)/bench-pages
bench-packages: packages # the programs to compare with; without them, the table has fewer rows
	-@$(WITH_SETTINGS) .ci/packages $@
bench: bench-programs bench-packages
	$(Q)BUILD=$(BUILD) tests/bench/run
bench-quick: bench-programs # compares only with Consul, so needs no packages
	$(Q)BUILD=$(BUILD) tests/bench/run quick
bench-public: bench-programs # options: tests/bench/public_options.py
	$(Q)BUILD=$(BUILD) tests/bench/run public
bench-public-%: bench-programs
	$(Q)BUILD=$(BUILD) tests/bench/run public-$*
bench-page: bench-programs bench-packages # measures the tables of the performance page; ONLY=WORD
	$(Q)BUILD=$(BUILD) tests/bench/figures --measure $(ONLY)
bench bench-page bench-relay $(addprefix bench-relay-,files streams calls): static
bench-%: bench-programs bench-packages
	$(Q)BUILD=$(BUILD) tests/bench/run $*
figures: # updates the performance page with the latest measurements; ONLY=WORD
	$(Q)BUILD=$(BUILD) tests/bench/figures $(ONLY)

include packaging/static.mk # has the goals `static` and `static-arm64`
include packaging/install.mk # has the goals `install`, `uninstall` and `man`

# Builds Debian packages in $(BUILD)/deb from the compiled programs. dpkg-buildpackage creates the
# same packages, but compiles everything again.
deb: packages
	$(Q)rm -rf $(BUILD)/deb && mkdir -p $(BUILD)/deb
	$(Q)BUILD=$(BUILD) DEB_RULES_REQUIRES_ROOT=no debian/rules binary > $(BUILD)/deb/log 2>&1 || \
	    { tail -n 40 $(BUILD)/deb/log; exit 1; }
	$(Q)dh_clean
	@ls $(BUILD)/deb/*.deb

packages:
	@$(WITH_SETTINGS) .ci/packages $(MAKECMDGOALS)
# Another BUILD could be any folder, so delete only those that a build has marked with its flags.
clean:
ifeq ($(BUILD),build)
	rm -rf build build-*
else
	@for d in $(call quoted,$(BUILD)) $(call quoted,$(BUILD))-*; do \
	    if [ -f "$$d/flags" ] && [ ! -e "$$d/Makefile" ]; then echo "rm -rf $$d"; rm -rf "$$d"; \
	    elif [ "$$d" = $(call quoted,$(BUILD)) ] && [ -e "$$d" ]; then \
	        echo "not deleting $$d, which is not a separate build directory" >&2; exit 1; fi; done
endif

define HELP
Build and run:
  all (default)   build the programs in $(BUILD)/
  run [ONCE=1]    start a demo cluster of three nodes
  web             build the package for browsers and Node.js in $(BUILD)/web/
  simulator       rebuild the WebAssembly for /sim after a change to the core
  clean           delete the build directories $(BUILD)/ and $(BUILD)-*/

Install and package:
  install         install programs, manual pages and systemd units (uninstall removes them)
  deb             build Debian packages in $(BUILD)/deb/
  static          build static programs and their installer in $(BUILD)/static/
  static-arm64    build them for 64-bit ARM in $(BUILD)-arm64/static/

Test:
  test            run the C tests, the scenarios, and the quick tests with real nodes
  test-all        run most tests that `test` leaves out; needs root and many packages
  unit, scenario, integration    run all tests of that kind
  test-agents     run the tests that use real coding agents
  test-no-addons  run the registry, DNS and health tests on a node without add-ons
  test-sanitized  run the quick tests with real nodes that are built with sanitizers
  test-systemd    install by each method, and boot each 50 times with systemd
  test-wasm       build the Rust client as WebAssembly, and test it in Chromium
  compatibility   test this build with the previous release's clients and examples
  release-check   run the checks that are too slow for .ci/run (STEPS="NAME...")

Check the code and the tests:
  tidy            check the rules for style and structure
  format          format the source code
  lint            run clang-tidy, ESLint and the type checkers
  clang           build with clang
  sanitize        run the unit tests with sanitizers (ONLY="AREA..."; or asan, ubsan)
  fuzz            run each fuzzer (SECONDS=60)
  cover           measure test coverage
  mutants         check that the tests detect bugs injected into the node and the command
  guards          check that the threat model tests fail without their protections

Simulate:
  sim             run randomised simulations with fixed seeds
  sim-explore     run them with new seeds, to look for unknown bugs
  sim-mutants     check that the simulator detects deliberately injected bugs
  sim-determinism check that simulations give the same results with every compiler
  sim-restore     try every way in which three nodes can stop and return
  sim-grid        run the full lifeguard-interval experiment (takes hours; resumable)

Benchmark:
  bench           run all benchmarks; run one with bench-reads, bench-writes, bench-size,
                  bench-joining, bench-spreading, bench-detection, bench-cost, and so on
  bench-quick     compare Aurora with Consul (about two minutes)
  bench-traffic   measure wrong answers during ordinary faults, next to Consul (as root)
  bench-regions   measure nodes on delayed links, next to Serf and the simulator (as root)
  bench-catalogue measure the CPU time that readers of the catalogue cost, next to Consul
  bench-registry  measure the CPU time of each kind of read, with up to 100,000 peers

Benchmark browsers and public sites:
  bench-connect   measure the time to connect two browsers, next to PeerJS (as root)
  bench-networks  measure calls between browsers on six kinds of networks (as root)
  bench-transfers measure large transfers over WebRTC, next to PeerJS
  bench-rooms     measure a room's files and states, next to a bare channel (as root)
  bench-requests  measure requests over WebRTC, next to a bare channel (as root)
  bench-pools     measure the shares, failover and round trip of a pool of workers (as root)
  bench-parts     measure streamed tokens and files, next to room.send() (as root)
  bench-relay     measure files, streams and calls that share a public site's relay (as root)
  bench-trystero  count how often Trystero connects five pages, next to its tracker (as root)
  bench-visitors  measure a public site with up to 100,000 visitors during faults (as root)
  bench-public    measure open pages at a public site, next to PeerServer (as root)

Update the manual:
  site            build the manual as a web site with search in $(BUILD)/site/
  reference       update the generated sections of docs/, such as the list of options
  bench-page      measure and rewrite all tables of the performance page (ONLY=PART)
  figures         write the latest measurements into the performance page
  screenshots     retake docs/images from the cluster that `make run` started

Variables:
  CC CFLAGS CPPFLAGS LDFLAGS LDLIBS PKG_CONFIG ESBUILD DESTDIR PREFIX BUILD=dir V=1
  INSTALL_PACKAGES=ask|yes|no     whether to install missing Debian packages
  HTTP_PARSER=llhttp|http_parser  the default is llhttp if the system has it
  WERROR=1                        treat warnings as errors
endef
help: export HELP_TEXT = $(HELP)
help:
	@printf '%s\n' "$$HELP_TEXT"

.PHONY: all FORCE test test-all release-check unit scenario integration build-tests \
    asan ubsan sanitize clang fuzz test-agents fuzz-build web cover tidy lint format run sim \
    sim-determinism sim-grid sim-mutants build-sanitized test-systemd test-no-addons compatibility \
    guards mutants screenshots reference bench bench-quick bench-page figures bench-programs \
    bench-public bench-packages deb static packages clean help test-sanitized sim-explore \
    build-extended releases sanitized-programs site sim-restore test-wasm
.SECONDARY:
-include $(shell find $(BUILD) -name '*.d' -type f 2>/dev/null)
