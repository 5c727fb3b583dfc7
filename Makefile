# `make help` lists the targets; docs/handbook.md describes them.

SWIFT ?= swift
PREFIX ?= /usr/local
SEEDS ?= 5000
ROUNDS ?= 5
# Symbols for debuggers are a tenth of the compiling; `make build SYMBOLS=dwarf` has them.
SYMBOLS ?= none
# The backtracer can hang on a crash and hold the pipe for minutes.
export SWIFT_BACKTRACE = enable=no

INSTALL_BUILD = .build/install
PROGRAM = $(INSTALL_BUILD)/pgbastion
VERSION = $(shell sed -n 's/.*static let version = "\(.*\)"/\1/p' Sources/Operations/Catalogue/BuildInformation.swift)
# A second package of one version needs a greater one, such as 1.1.0+2.
PACKAGE_VERSION ?= $(VERSION)
AS_ROOT = $(shell [ "$$(id -u)" = 0 ] || echo sudo --preserve-env env PATH=$$PATH)

# The compiler asks for much memory in small pieces: with large pages and no returning of them it takes an eighth less time.
COMPILE = env GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864:glibc.malloc.trim_threshold=1073741824 $(SWIFT) build
DEBUG_BUILD = $(COMPILE) -debug-info-format $(SYMBOLS)
# The program and its tests are linked out of the same objects.
RELEASE_BUILD = $(COMPILE) -c release --scratch-path $(INSTALL_BUILD) -Xswiftc -Xfrontend -Xswiftc -function-sections -Xswiftc -use-ld=lld

INSTALL = packaging/install-packages.sh
BUILD_PACKAGES = libpq-dev libssl-dev libsqlite3-dev libyaml-dev libarchive-dev pkg-config zlib1g-dev binutils
TEST_PACKAGES = debhelper xz-utils postgresql postgresql-contrib pgbackrest spin gcc e2fsprogs jq curl procps iproute2 iputils-ping tcpdump \
	util-linux openssl zsh fish groff-base prometheus chromium python3 python3-venv python3-pytest openssh-server openssh-client \
	netcat-openbsd iptables lintian systemd-container barman barman-cli rclone age rsync shellcheck python3-psycopg python3-asyncpg \
	locales sudo patroni python3-etcd etcd-server haproxy
LONG_TEST_PACKAGES = pgbouncer nodejs default-jdk-headless libpostgresql-jdbc-java libhikaricp-java libslf4j-java xfsprogs debootstrap buildah \
	vde-switch vde-wirefilter

# Debian's Python, which user postgres can read. K selects tests by name, as `pytest -k` does.
PYTEST = $(AS_ROOT) env OLD_PROGRAM=$(abspath $(OLD_PROGRAM)) LAB_PATRONI=$(abspath $(PATRONI:%=.build/patroni-%)) \
	/usr/bin/python3 -B -m pytest -q Tests $(if $(K),-k '$(K)') $(if $(JOBS),--jobs $(JOBS))
LONG_TESTS = -m "not short and not source" --resume
BUILD_TESTS = chrt --idle 0 $(MAKE) --no-print-directory tests

.PHONY: help demo check check-times test test-source test-long test-pending simulate mutations model fuzz lint format docs build program \
	tests deb tarball install clean setup lab-package bench bench-report bench-backup bench-cli

help:
	@sed -n 's/^\([a-z%-]*\):.*## /make \1\t/p' Makefile | expand -t 20

demo: ## a three-node cluster on this machine, with a failover
	@$(INSTALL) $(BUILD_PACKAGES) postgresql
	PGBASTION_DEMO=1 $(DEBUG_BUILD) --scratch-path .build/demo --product pgbastion
	.build/demo/debug/pgbastion sandbox demo

CHECK_BUILD = .build/check
CHECK = env SWIFT="$(SWIFT)" python3 -B Tests/check.py --build "$(DEBUG_BUILD)" --scratch-path $(CHECK_BUILD)
check: ## the quick loop: lint and tests of what differs from BASE (default: the upstream branch); TESTS="GuardTests" selects others
	@$(INSTALL) $(BUILD_PACKAGES) python3-venv
	@$(CHECK) --base '$(BASE)' --filter '$(K)' $(TESTS)

check-times: ## how long `make check` takes after a one-line change in each module: MODULES="Guard Host"
	@$(INSTALL) $(BUILD_PACKAGES) python3-venv
	@$(CHECK) --base HEAD --times $(MODULES)

# The checks of the source use the core that is idle while one module waits for another.
test: setup $(PATRONI:%=.build/patroni-%) ## what CI runs: the checks of the source beside the build, then every test that is marked short
	@$(MAKE) --no-print-directory --assume-old=setup --jobs 2 test-source program
	@$(MAKE) --no-print-directory --assume-old=program lab-package
	$(PYTEST) -m short --build "$(BUILD_TESTS)"

test-source: setup ## the checks that need no build
	SWIFT="$(SWIFT)" /usr/bin/python3 -B -m pytest -q Tests -m source

test-long: setup program lab-package $(PATRONI:%=.build/patroni-%) ## all other tests, except those that have passed with the same inputs
	@$(INSTALL) $(LONG_TEST_PACKAGES)
	$(PYTEST) $(LONG_TESTS) --build "$(BUILD_TESTS)"
	$(if $(K),,Tests/Recovery/runbook_table.py)

test-pending: setup ## list what `make test-long` would run, with the last durations
	@$(PYTEST) $(LONG_TESTS) --list

test-%: setup program lab-package $(PATRONI:%=.build/patroni-%) ## the tests with a marker of Tests/pytest.ini: make test-recovery K=membership
	@$(INSTALL) $(LONG_TEST_PACKAGES)
	$(PYTEST) -m $(subst -,_,$*) --build "$(BUILD_TESTS)"
	$(if $(filter runbooks,$*),Tests/Recovery/runbook_table.py)

# Only the core is compiled. With the static standard library the simulator takes a third less time.
simulate: ## whole clusters in memory under faults: SEEDS=5000, SITES=1 for only seeds with sites, or SEED=n for one
	@$(INSTALL) $(BUILD_PACKAGES)
	$(COMPILE) -c release --scratch-path .build/simulate --static-swift-stdlib --product pgbastion-simulate
	$(if $(SEED),.build/simulate/release/pgbastion-simulate $(SEED),\
		Tests/simulate.sh .build/simulate/release/pgbastion-simulate $(SEEDS) $(if $(SITES),8 10))

mutations: ## deliberate safety bugs, each of which the simulator must catch: FILTER=regex, RECORD=1
	SWIFT="$(SWIFT)" Tests/Mutations/mutations.py --seeds $(SEEDS) $(if $(RECORD),--record) '$(FILTER)'

model: ## check the model of the protocol with spin
	@$(INSTALL) spin gcc libc6-dev
	Tests/Model/check.sh

fuzz: build ## damaged input for the parsers: FUZZ_ROUNDS=200000
	PGBASTION_FUZZ_ROUNDS=$(or $(FUZZ_ROUNDS),200000) $(SWIFT) test --skip-build --filter Fuzz

lint: ## swift format, ruff, mypy and shellcheck on new files; `make format` formats Swift
	SWIFT="$(SWIFT)" Tests/Lint/lint.py

format:
	$(SWIFT) format --in-place --recursive --parallel Package.swift Sources Tests

docs: ## regenerate the reference, schemas and completions
	$(DEBUG_BUILD) --product pgbastion
	packaging/reference.sh .build/debug/pgbastion

build: ## debug build, tests included
	$(DEBUG_BUILD) --build-tests

# It is linked twice: beside the static standard library the toolchain has no module `Testing`. The symbols go into a file of their own,
# which debuggers find beside the program, and `addr2line -e` reads for a crash report.
program: ## release build of what is installed and tested: .build/install/pgbastion
	@$(INSTALL) $(BUILD_PACKAGES)
	$(RELEASE_BUILD) --product pgbastion
	@packaging/link.sh $(SWIFT)c $(INSTALL_BUILD)
	@packaging/stamp.sh $(INSTALL_BUILD)/pgbastion.linked $(PROGRAM)

# `--build-tests` would also compile the plugins of other packages, and their modules that nothing imports.
tests:
	$(RELEASE_BUILD) --product pgbastionPackageTests

deb: program ## the Debian packages pgbastion and pgbastion-dbgsym, in .build/packages; `make tarball` for other systems
	@$(INSTALL) debhelper xz-utils
	@packaging/deb.sh $(INSTALL_BUILD) $(PACKAGE_VERSION) .build/packages

tarball: program
	@packaging/tarball.sh $(INSTALL_BUILD) $(VERSION) .build/packages

# BUILT=yes installs the program that is there.
install: $(if $(BUILT),,program) ## install into PREFIX=/usr/local, with unit, user, manual and completions
	packaging/install-files.sh $(INSTALL_BUILD) "$(PREFIX)" "$(DESTDIR)"

setup: ## install the Debian packages that `make test` needs
	@$(INSTALL) $(BUILD_PACKAGES) $(TEST_PACKAGES)

# The package that the lab installs: fast instead of small.
lab-package: program
	@rm -rf .build/lab-package
	@LEVEL=0 packaging/deb.sh $(INSTALL_BUILD) $(PACKAGE_VERSION) .build/lab-package >/dev/null

# Another version than Debian's, whose dependencies it uses.
.build/patroni-%:
	/usr/bin/python3 -m venv --clear .build/pip
	.build/pip/bin/pip install --quiet --disable-pip-version-check --no-deps --target $@ patroni==$*

bench: setup program ## outages as a client sees them; Benchmarks/README.md has the other benchmarks
	$(PROGRAM) sandbox measure --rounds $(ROUNDS)

bench-report: ROUNDS = 3
bench-report: setup program $(filter tests,$(SECTIONS:archive=tests)) ## beside the rivals; writes docs/performance.md
	$(if $(filter consensus growth,$(SECTIONS)),$(RELEASE_BUILD) --product pgbastion-raftstep)
	sh Benchmarks/report/install.sh
	$(AS_ROOT) env PYTHONPATH=$(CURDIR)/Tests python3 Benchmarks/report $(SECTIONS) $(if $(QUICK),--quick) --rounds $(ROUNDS) $(OPTIONS)

bench-backup: setup program tests
	bash Benchmarks/backup.sh $(PROGRAM)
	PGBASTION_BENCHMARK_BYTES=$${PGBASTION_BENCHMARK_BYTES:-16777216} \
		$(INSTALL_BUILD)/release/pgbastionPackageTests.xctest --testing-library swift-testing --filter '^BackupArchiveTests\.BackupBenchmark'

bench-cli: setup program
	bash Benchmarks/cli.sh $(PROGRAM)

clean: ## remove what was built
	rm -rf .build
