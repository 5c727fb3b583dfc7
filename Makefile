# pgbastion: build, test, install. `make test` on a fresh clone is all a continuous integration needs.

SWIFT ?= swift
PREFIX ?= /usr/local
DESTDIR ?=
FUZZ_ROUNDS ?= 200000
SEEDS ?= 5000
ROUNDS ?= 5
EXAMPLES ?= 20
MINUTES ?= 10
# Major versions of PostgreSQL for `make test-postgres`; `make test` looks at the newest one beside Debian's.
VERSIONS ?= 14 15 16 17 18
UPGRADES ?= 14:18 15:17
MEGABYTES ?= 1024
# Of `make test-slots`; `make test-clients` takes 50 unless SWITCHOVERS is given.
SWITCHOVERS ?= 100
KILLS ?= 30
# Of `make test-recovery`: seeded fault sequences, labs that run at once, and a regular expression for the names of the tests.
SEQUENCES ?= 100
JOBS ?= $(shell echo $$((2 * $$(nproc))))
FILTER ?=
# How often the lab repeats each disturbance.
TIMES ?= 20
# Of `make test-clients`: some of the parts that Tests/Clients/run.py lists.
PARTS ?=
# Set SEED to run one seed of the simulator, of `make chaos`, `make test-clients` or `make test-recovery` again.
SEED ?=
# Of `make runbooks` and `make test-recovery`: the program of release d4b8510, for the upgrade runbooks. It may be packed with xz.
OLD_PROGRAM ?=

# The backtracer can hang on a crash and hold the pipe for minutes.
export SWIFT_BACKTRACE = enable=no

# The compiler asks for much memory in small pieces: with large pages and no returning of them it takes an eighth less time.
COMPILE = env GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864:glibc.malloc.trim_threshold=1073741824 $(SWIFT) build
# Symbols for debuggers are a tenth of the compiling; `make build SYMBOLS=dwarf` has them.
SYMBOLS ?= none
DEBUG_BUILD = $(COMPILE) -debug-info-format $(SYMBOLS)

# To build the program, to package it, and what the tests need besides.
BUILD_PACKAGES = libpq-dev libssl-dev libsqlite3-dev libyaml-dev libarchive-dev pkg-config zlib1g-dev binutils
PACKAGING_PACKAGES = debhelper xz-utils
PACKAGES = $(BUILD_PACKAGES) $(PACKAGING_PACKAGES) postgresql postgresql-contrib pgbackrest spin gcc e2fsprogs \
	jq curl procps iproute2 iputils-ping tcpdump util-linux openssl \
	zsh fish groff-base prometheus chromium python3 python3-venv openssh-server openssh-client netcat-openbsd iptables \
	lintian systemd-container barman barman-cli rclone age rsync shellcheck python3-psycopg python3-asyncpg \
	patroni python3-etcd etcd-server haproxy
# What `make test-clients` needs besides. It unpacks Debian's node-pg into .build/clients.
CLIENT_PACKAGES = pgbouncer nodejs default-jdk-headless libpostgresql-jdbc-java libhikaricp-java libslf4j-java
# What `make test-deb` needs besides: it installs packages on machines of its own.
DEB_PACKAGES = debootstrap buildah
AS_ROOT = $(shell [ "$$(id -u)" = 0 ] || echo sudo)
INSTALL_BUILD = .build/install
# The program that is installed, and that every test runs which runs a program.
PROGRAM = $(INSTALL_BUILD)/pgbastion
VERSION = $(shell sed -n 's/.*static let version = "\(.*\)"/\1/p' Sources/Operations/Catalogue/BuildInformation.swift)
# A second package of one version needs a greater one, such as 1.1.0+2.
PACKAGE_VERSION ?= $(VERSION)
RESULTS = .build/packages
# The program and its tests are linked out of the same objects.
RELEASE_BUILD = $(COMPILE) -c release --scratch-path $(INSTALL_BUILD) -Xswiftc -Xfrontend -Xswiftc -function-sections -Xswiftc -use-ld=lld

.PHONY: help begin setup build program tests demo test lint format docs simulate mutations fuzz bench bench-report bench-backup bench-cli conformance runbooks guide chaos install clean \
	test-program test-parts test-scenarios deb tarball test-deb test-upgrade-from test-postgres test-slots test-clients test-recovery lab-package \
	test-migration test-major-upgrade lab-servers check test-source model test-disturbances

help:
	@echo "make setup      install the Debian packages that are missing"
	@echo "make build      build everything, tests included (debug)"
	@echo "make program    build what \`make install\` installs and what the tests run: $(PROGRAM)"
	@echo "make tests      build the tests of \`make test\`, from the same objects"
	@echo "make check      the quick loop: lint of the changed files, the pure targets' tests, 50 seeds; TESTS=\"GuardTests\" selects others"
	@echo "make test       setup, build, every test"
	@echo "make demo       a three-node cluster on this machine, shown step by step"
	@echo "make lint       swift format, ruff, mypy and shellcheck on new files; make format formats Swift"
	@echo "make docs       regenerate the reference, manual pages and completions"
	@echo "make simulate   whole clusters under faults: SEEDS=5000, or SEED=n for one"
	@echo "make mutations  deliberate safety bugs, each of which the simulator must catch: FILTER=regex, SEEDS=5000, RECORD=1"
	@echo "make model      model-check lease, suspension, pledges and promotion with spin, and find the planted bugs"
	@echo "make fuzz       damaged input, FUZZ_ROUNDS=200000 per test"
	@echo "make bench-report  pgbastion beside Patroni, etcd, HAProxy, PgBouncer and pg_auto_failover; writes docs/performance.md: SECTIONS=\"consensus\", ROUNDS=3"
	@echo "make bench      the benchmarks; make bench-backup: backups beside cp and tar; make bench-cli: the client"
	@echo "make guide      compatibility: every bash block of ../shared/operations-guide.md, if that file exists (as root)"
	@echo "make chaos      random faults on three machines under load, each healed within a minute: MINUTES=10, SEED=n (as root)"
	@echo "make test-recovery  disaster recovery on machines with the package: SEQUENCES=100, SEED=n, FILTER=regex (as root)"
	@echo "make test-disturbances  the primary rides out short disturbances, on machines with the package: TIMES=20, FILTER=regex (as root)"
	@echo "make test-migration  from real Patroni to pgbastion and back, under write load: FILTER=regex, PATRONI=4.1.5 (as root)"
	@echo "make test-postgres  adapter tests and a cluster lifecycle for each PostgreSQL: VERSIONS=\"14 15 16 17 18\""
	@echo "make test-major-upgrade  pg_upgrade of a cluster under load, with rollbacks and kills: UPGRADES=\"14:18 15:17\", MEGABYTES=1024, PARTS=\"kills lab\""
	@echo "make test-slots  logical replication consumers across SWITCHOVERS=100 and KILLS=30, with PostgreSQL 15 and the newest, or VERSIONS=\"16\""
	@echo "make test-clients  five drivers through SWITCHOVERS=50 and daemon restarts, session state, access rules, PgBouncer: PARTS=\"state\", SEED=n"
	@echo "make test-upgrade-from PROGRAM=path  a cluster of an older program is upgraded node by node under load"
	@echo "make runbooks OLD_PROGRAM=path  every runbook: simulated, in a sandbox, then on machines with the package and sshd (as root)"
	@echo "make conformance  schemathesis against the API: EXAMPLES=20 per operation"
	@echo "make deb        the Debian packages pgbastion and pgbastion-dbgsym, in $(RESULTS); make tarball for other systems"
	@echo "make test-deb   the packages, the image and docs/first-hour.md on machines that install them (as root)"
	@echo "make install    release build into PREFIX=/usr/local, with unit, user, manual, man pages and completions"
	@echo "make clean      remove what was built"

# Idempotent, and silent when nothing is missing. Debian would create and start a cluster of its own on port 5432
# when PostgreSQL is installed: it is told not to before that happens. Prometheus, sshd, PgBouncer, Barman, Patroni, etcd and HAProxy are for
# tests only: no service or cron job is left.
setup:
	@missing=""; \
	for package in $(PACKAGES); do \
		dpkg-query -W -f='$${Status}' $$package 2>/dev/null | grep -q 'ok installed' || missing="$$missing $$package"; \
	done; \
	[ -n "$$missing" ] || exit 0; \
	echo "setup: installing$$missing"; \
	if ! grep -qs '^create_main_cluster *= *false' /etc/postgresql-common/createcluster.conf; then \
		$(AS_ROOT) mkdir -p /etc/postgresql-common && \
		echo 'create_main_cluster = false' | $(AS_ROOT) tee -a /etc/postgresql-common/createcluster.conf >/dev/null; \
	fi; \
	$(AS_ROOT) apt-get update -q && \
	$(AS_ROOT) env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
		-o Dpkg::Options::=--force-confold $$missing; \
	status=$$?; \
	case "$$missing " in *" prometheus "*) \
		[ ! -d /run/systemd/system ] || $(AS_ROOT) systemctl disable -q --now prometheus;; \
	esac; \
	case "$$missing " in *" openssh-server "*) \
		[ ! -d /run/systemd/system ] || $(AS_ROOT) systemctl disable -q --now ssh;; \
	esac; \
	case "$$missing " in *" pgbouncer "*) \
		[ ! -d /run/systemd/system ] || $(AS_ROOT) systemctl disable -q --now pgbouncer;; \
	esac; \
	for service in $$missing; do case $$service in patroni|etcd-server|haproxy) \
		[ ! -d /run/systemd/system ] || $(AS_ROOT) systemctl disable -q --now $${service%-server};; \
	esac; done; \
	case "$$missing " in *" barman "*) $(AS_ROOT) rm -f /etc/cron.d/barman;; esac; \
	exit $$status

build:
	$(DEBUG_BUILD) --build-tests

# It is linked twice: beside the static standard library the toolchain has no module `Testing`. The symbols go into a file of their own,
# which debuggers find beside the program, and `addr2line -e` reads for a crash report.
program:
	$(RELEASE_BUILD) --product pgbastion
	@packaging/link.sh $(SWIFT)c $(INSTALL_BUILD)
	@packaging/stamp.sh $(INSTALL_BUILD)/pgbastion.linked $(PROGRAM)

tests:
	$(RELEASE_BUILD) --build-tests

# Tests with sockets, processes and servers measure time: they run one at a time, scenarios in a process of their own.
# Network interfaces and namespaces are made by root only.
ROOT_TESTS = ^(VirtualIP|Guide)Tests\.
IO_TESTS = ^(Secrecy|ProxyServer|BackupArchive|Bastion|RaftIO|HTTPAPI|Operations|PostgresControl|Guard|Telemetry)Tests\.
# `swift test` would wait for the other one that runs.
RUN_TESTS = $(INSTALL_BUILD)/release/pgbastionPackageTests.xctest --testing-library swift-testing
LAB_PACKAGE = .build/lab-package
RUN_RECOVERY = $(AS_ROOT) env PATH="$$PATH" SEQUENCES=$(SEQUENCES) SEED=$(SEED) DISTURBANCE_ROUNDS=$(TIMES) \
	OLD_PROGRAM=$(abspath $(OLD_PROGRAM)) \
	LAB_PATRONI=$(abspath $(PATRONI:%=.build/patroni-%)) Tests/Recovery/run.py --package $(LAB_PACKAGE)/pgbastion_*.deb

# Servers and clusters mostly wait. So the tests are compiled beside the groups that need the program alone, and the scenarios, a third of
# the time, run beside everything else; what only computes gives way.
test test-program test-parts test-scenarios: export PGBASTION_BINARY = $(CURDIR)/$(PROGRAM)
test: begin setup test-source program
	@Tests/beside.sh "chrt --idle 0 $(MAKE) --no-print-directory tests" "$(MAKE) --no-print-directory test-program"
	@Tests/beside.sh "$(MAKE) --no-print-directory test-parts" "$(MAKE) --no-print-directory test-scenarios"
	@Tests/run.sh --end

# What needs no build fails first.
test-source:
	@Tests/run.sh "lint" $(MAKE) --no-print-directory lint
	@SWIFT="$(SWIFT)" Tests/run.sh "the lint script rejects bad files" Tests/Lint/test_lint.py
	@Tests/run.sh "stored and wire formats match the version" Tests/Formats/formats.py
	@Tests/run.sh "the mutation patches apply" Tests/Mutations/mutations.py --check

test-program: lab-package
	@Tests/run.sh "the model of the protocol" nice -n 10 Tests/Model/check.sh
	@Tests/run.sh "a cluster's lifecycle with PostgreSQL 15 and $(lastword $(VERSIONS))" \
		Tests/Postgres/versions.py --short $(PROGRAM) 15 $(lastword $(VERSIONS))
	@SWITCHOVERS=3 KILLS=1 Tests/run.sh "logical replication consumers with PostgreSQL 15 and $(lastword $(VERSIONS))" \
		Tests/Postgres/consumers.py $(PROGRAM) 15 $(lastword $(VERSIONS))
	@Tests/run.sh "a major upgrade from PostgreSQL 15 to $(lastword $(VERSIONS))" \
		Tests/Postgres/major_upgrade.py --short --parts upgrade $(PROGRAM) 15:$(lastword $(VERSIONS))
	@Tests/run.sh "clients: TLS, access rules, moved sessions, a daemon restart, in short" Tests/Clients/run.py --short --seed 1 $(PROGRAM)
	@Tests/run.sh "conformance of the API, in short" bash Tests/Conformance/run.sh $(PROGRAM) 1
	@Tests/run.sh "the Debian package: contents, manual, quoted commands, lintian" bash Tests/Packages/package.sh $(INSTALL_BUILD)
	@Tests/run.sh "random faults on three machines, in short (as root)" \
		$(AS_ROOT) env PATH="$$PATH" PGBASTION_BINARY="$$PGBASTION_BINARY" python3 Tests/Chaos/chaos.py --minutes 2 --seed 1
	@Tests/run.sh "disaster recovery, in short (as root)" $(RUN_RECOVERY) --short --jobs 3

test-parts:
	@Tests/run.sh "unit, story, paper, golden, simulation, fuzz and tidy tests" \
		nice -n 10 $(RUN_TESTS) --skip '^ScenarioTests\.' --skip '$(IO_TESTS)' --skip '$(ROOT_TESTS)'
	@Tests/run.sh "adapters: sockets, files, processes, PostgreSQL" \
		Tests/apart.sh $(RUN_TESTS) --no-parallel --filter '$(IO_TESTS)'
	@Tests/run.sh "the virtual IP and the original operations guide: hosts in namespaces (as root)" \
		$(AS_ROOT) env PATH="$$PATH" SWIFT_BACKTRACE=enable=no PGBASTION_BINARY="$$PGBASTION_BINARY" \
		$(RUN_TESTS) --no-parallel --filter '$(ROOT_TESTS)'

test-scenarios:
	@Tests/run.sh "scenarios: real PostgreSQL, real daemons" $(RUN_TESTS) --no-parallel --filter '^ScenarioTests\.'

begin:
	@Tests/run.sh --begin

# The original operations guide, block by block, with a table at the end: which test ran it, and how it ended.
guide: export PGBASTION_BINARY = $(CURDIR)/$(PROGRAM)
guide: setup program tests
	@Tests/run.sh "the original operations guide" $(AS_ROOT) env PATH="$$PATH" SWIFT_BACKTRACE=enable=no PGBASTION_BINARY="$$PGBASTION_BINARY" \
		$(RUN_TESTS) --no-parallel --filter '^GuideTests\.'

# The seed is printed, and gives the same faults again.
chaos: export PGBASTION_BINARY = $(CURDIR)/$(PROGRAM)
chaos: setup program
	$(AS_ROOT) env PATH="$$PATH" PGBASTION_BINARY="$$PGBASTION_BINARY" \
		python3 Tests/Chaos/chaos.py --minutes $(MINUTES) $(if $(SEED),--seed $(SEED))

# The S3 server of the off-site tests comes from conda-forge.
test-recovery: setup program
	@command -v minio >/dev/null || test -x .build/minio/bin/minio || \
		micromamba create -q -y -p $(CURDIR)/.build/minio --override-channels -c conda-forge minio-server
	@$(MAKE) --no-print-directory lab-package lab-servers
	@Tests/run.sh "disaster recovery" $(RUN_RECOVERY) --jobs $(JOBS) '$(if $(SEED),^sequences,$(FILTER))'

test-disturbances: setup program
	@$(MAKE) --no-print-directory lab-package
	@Tests/run.sh "disturbances" $(RUN_RECOVERY) --jobs 1 '^disturbances\..*$(FILTER)'

# One lab at a time: the tests measure how long commits pause.
test-migration: setup program $(PATRONI:%=.build/patroni-%)
	@$(MAKE) --no-print-directory lab-package
	@Tests/run.sh "migration from Patroni" $(RUN_RECOVERY) '^migration\..*$(FILTER)'
	@for script in $(if $(FILTER),,clients replicas features); do \
		Tests/run.sh "what Patroni users rely on: $$script" Tests/Patroni/$$script.py $(PROGRAM) || exit 1; \
	done

# Another version than Debian's, whose dependencies it uses.
.build/patroni-%:
	/usr/bin/python3 -m venv --clear .build/pip
	.build/pip/bin/pip install --quiet --disable-pip-version-check --no-deps --target $@ patroni==$*

# The package that the lab installs: fast instead of small.
lab-package:
	@rm -rf $(LAB_PACKAGE)
	@LEVEL=0 packaging/deb.sh $(INSTALL_BUILD) $(PACKAGE_VERSION) $(LAB_PACKAGE) >/dev/null

# The other versions of PostgreSQL that Tests/Recovery/test_major_upgrade.py installs: a lab cannot download them.
lab-servers:
	@cd Tests/Postgres && python3 -B -c 'import servers; servers.programs(14); servers.programs(18)'

# A cluster of an older program, PROGRAM (may be packed with xz), becomes one of this program under load.
test-upgrade-from: setup
	$(MAKE) program PROGRAM=$(INSTALL_BUILD)/pgbastion
	Tests/Upgrade/upgrade.py $(PROGRAM) $(CURDIR)/$(INSTALL_BUILD)/pgbastion

# Debian's servers where they are installed, else those of conda-forge, which stay in .build/postgresql.
test-postgres: setup program tests
	@Tests/run.sh "PostgreSQL $(VERSIONS)" Tests/Postgres/versions.py $(PROGRAM) $(VERSIONS)

test-major-upgrade: setup program
ifneq ($(PARTS),lab)
	@$(MAKE) --no-print-directory setup PACKAGES=xfsprogs
	@Tests/run.sh "major upgrades $(UPGRADES)" $(AS_ROOT) env PATH="$$PATH" Tests/Postgres/major_upgrade.py --megabytes $(MEGABYTES) \
		$(if $(PARTS),--parts "$(filter-out lab,$(PARTS))") $(PROGRAM) $(UPGRADES)
endif
ifneq ($(filter lab,$(or $(PARTS),lab)),)
	@$(MAKE) --no-print-directory lab-package lab-servers
	@Tests/run.sh "major upgrades in the lab" $(RUN_RECOVERY) --jobs 2 '^major_upgrade\..*$(FILTER)'
endif

test-slots: export SWITCHOVERS := $(SWITCHOVERS)
test-slots: export KILLS := $(KILLS)
test-slots: setup program
	@Tests/run.sh "logical replication consumers: $(SWITCHOVERS) switchovers, $(KILLS) lost machines" \
		Tests/Postgres/consumers.py $(PROGRAM) $(if $(filter file,$(origin VERSIONS)),15 $(lastword $(VERSIONS)),$(VERSIONS))

test-clients: setup program
	@$(MAKE) --no-print-directory setup PACKAGES="$(CLIENT_PACKAGES)"
	@Tests/run.sh "clients" Tests/Clients/run.py $(if $(filter file,$(origin SWITCHOVERS)),,--switchovers $(SWITCHOVERS)) \
		$(if $(SEED),--seed $(SEED)) $(PROGRAM) $(PARTS)

# Who only wants to see it needs no optimised core; after `make build` it is there.
ifeq ($(wildcard .build/debug/pgbastion),)
DEMO = .build/demo
DEMO_BUILD = PGBASTION_DEMO=1 $(DEBUG_BUILD) --scratch-path $(DEMO)
else
DEMO = .build
DEMO_BUILD = $(DEBUG_BUILD)
endif

demo: PACKAGES = $(BUILD_PACKAGES) postgresql
demo: setup
	$(DEMO_BUILD) --product pgbastion
	$(DEMO)/debug/pgbastion sandbox demo

TESTS ?= ClusterModelTests RaftCoreTests FailoverCoreTests NodeCoreTests DataCoreTests AccessRulesTests TidyTests
CHECK_BUILD = .build/check
check: PACKAGES = $(BUILD_PACKAGES) python3-venv
check: setup
	SWIFT="$(SWIFT)" Tests/Lint/lint.py --changed
	PGBASTION_TARGETS="$(TESTS) Simulate" $(DEBUG_BUILD) --scratch-path $(CHECK_BUILD) --build-tests
	$(CHECK_BUILD)/debug/pgbastionPackageTests.xctest --testing-library swift-testing --verbosity -1
	Tests/simulate.sh $(CHECK_BUILD)/debug/pgbastion-simulate 50

lint:
	SWIFT="$(SWIFT)" Tests/Lint/lint.py

format:
	$(SWIFT) format --in-place --recursive --parallel Package.swift Sources Tests

# The generated reference, manual pages, schemas and completion scripts; a test fails when they are out of date.
docs:
	$(DEBUG_BUILD) --product pgbastion
	rm -rf docs/man docs/reference
	.build/debug/pgbastion docs markdown --out docs/reference
	.build/debug/pgbastion docs schemas --out docs/reference/schemas
	.build/debug/pgbastion docs openapi --out docs/reference
	mkdir -p docs/reference/runbooks
	for runbook in runbooks/*.yaml; do name=$$(basename $$runbook .yaml); \
		.build/debug/pgbastion runbook docs $$name --dir runbooks > docs/reference/runbooks/$$name.md || exit 1; \
	done
	.build/debug/pgbastion docs man --out docs/man
	.build/debug/pgbastion docs configuration --out packaging
	.build/debug/pgbastion completions bash > completions/pgbastion.bash
	.build/debug/pgbastion completions zsh > completions/_pgbastion
	.build/debug/pgbastion completions fish > completions/pgbastion.fish

# Only the core is compiled. With the static standard library the simulator takes a third less time.
simulate: PACKAGES = $(BUILD_PACKAGES)
simulate: setup
	$(COMPILE) -c release --scratch-path .build/simulate --static-swift-stdlib --product pgbastion-simulate
	$(if $(SEED),.build/simulate/release/pgbastion-simulate $(SEED),Tests/simulate.sh .build/simulate/release/pgbastion-simulate $(SEEDS))

mutations:
	SWIFT="$(SWIFT)" Tests/Mutations/mutations.py --seeds $(SEEDS) $(if $(RECORD),--record) '$(FILTER)'

model: PACKAGES = spin gcc libc6-dev
model: setup
	Tests/Model/check.sh

fuzz: build
	PGBASTION_FUZZ_ROUNDS=$(FUZZ_ROUNDS) $(SWIFT) test --skip-build --filter Fuzz

# schemathesis (from PyPI) against the API of a throw-away cluster: EXAMPLES=50 per operation.
conformance: setup program
	bash Tests/Conformance/run.sh $(PROGRAM) $(EXAMPLES)

runbooks: setup program
	$(PROGRAM) runbook lint --dir runbooks --strict
	$(PROGRAM) runbook test runbooks/tests --dir runbooks --coverage --strict
	$(PROGRAM) runbook test runbooks/tests --dir runbooks --on sandbox --report markdown=-
	@$(MAKE) --no-print-directory lab-package
	{ Tests/Postgres/major_upgrade.py --parts runbook $(PROGRAM) 15:$(lastword $(VERSIONS)); \
		$(RUN_RECOVERY) --jobs $(JOBS) '^(runbooks|upgrades)\.|^migration\.page'; } | Tests/Recovery/runbook_table.py

# Outages as a client sees them, against the limits of the product.
bench: setup program
	$(PROGRAM) sandbox measure --rounds $(ROUNDS)

# The rivals come from Debian's packages. SECTIONS="consensus footprint" measures these alone and keeps the other figures; QUICK=1 shows that
# all works.
bench-report: ROUNDS = 3
bench-report: setup program $(if $(SECTIONS),$(filter tests,$(SECTIONS:archive=tests)),tests)
	$(RELEASE_BUILD) --product pgbastion-raftstep
	sh Benchmarks/report/install.sh
	$(AS_ROOT) env PATH="$$PATH" python3 Benchmarks/report $(if $(QUICK),--quick) --rounds $(ROUNDS) $(SECTIONS)

# `pgbastion backup` and `verify` beside cp and tar, small and large states.
bench-backup: setup program tests
	bash Benchmarks/backup.sh $(PROGRAM)
	PGBASTION_BENCHMARK_BYTES=$${PGBASTION_BENCHMARK_BYTES:-1073741824} \
		$(RUN_TESTS) --filter '^BackupArchiveTests\.BackupBenchmark'

# Start of the client, memory of a node at idle and size.
bench-cli: setup program
	bash Benchmarks/cli.sh $(PROGRAM)

# Both take the program that was built, and compile nothing.
deb: PACKAGES = $(BUILD_PACKAGES) $(PACKAGING_PACKAGES)
deb: setup program
	@packaging/deb.sh $(INSTALL_BUILD) $(PACKAGE_VERSION) $(RESULTS)

tarball: program
	@packaging/tarball.sh $(INSTALL_BUILD) $(VERSION) $(RESULTS)

# The packages, the image and the first hour, on machines that install them; .build/debian keeps the Debian that they begin with.
test-deb: setup program
	@$(MAKE) --no-print-directory setup PACKAGES="$(DEB_PACKAGES)"
	$(AS_ROOT) env PATH="$$PATH" Tests/Packages/run.sh $(INSTALL_BUILD) $(VERSION)

# BUILT=yes installs the program that is there.
install: $(if $(BUILT),,program)
	install -d $(DESTDIR)$(PREFIX)/bin/.debug $(DESTDIR)$(PREFIX)/lib/systemd/system $(DESTDIR)$(PREFIX)/lib/sysusers.d
	@if [ -e $(DESTDIR)$(PREFIX)/bin/pgbastion ]; then \
		cp -p $(DESTDIR)$(PREFIX)/bin/pgbastion $(DESTDIR)$(PREFIX)/bin/pgbastion.backup; \
	fi
	install -m 0644 $(PROGRAM).debug $(DESTDIR)$(PREFIX)/bin/.debug/pgbastion.debug
	install -m 0755 $(PROGRAM) $(DESTDIR)$(PREFIX)/bin/pgbastion.new
	mv -f $(DESTDIR)$(PREFIX)/bin/pgbastion.new $(DESTDIR)$(PREFIX)/bin/pgbastion
	for template in packaging/*.service.in; do unit=$(INSTALL_BUILD)/$$(basename $$template .in); \
		sed 's|@PREFIX@|$(PREFIX)|g' $$template > $$unit && install -m 0644 $$unit $(DESTDIR)$(PREFIX)/lib/systemd/system/ || exit 1; \
	done
	install -m 0644 packaging/*.timer $(DESTDIR)$(PREFIX)/lib/systemd/system/
	sed 's|@PREFIX@|$(PREFIX)|g' packaging/pgbastion-backup.sh.in > $(INSTALL_BUILD)/pgbastion-backup.sh
	sed 's|@PREFIX@|$(PREFIX)|g' packaging/pgbastion-backup.cron.in > $(INSTALL_BUILD)/pgbastion-backup.cron
	install -m 0755 $(INSTALL_BUILD)/pgbastion-backup.sh $(DESTDIR)$(PREFIX)/bin/pgbastion-backup.sh
	install -d $(DESTDIR)$(PREFIX)/share/pgbastion
	install -m 0644 $(INSTALL_BUILD)/pgbastion-backup.cron $(DESTDIR)$(PREFIX)/share/pgbastion/pgbastion-backup.cron
	install -m 0644 packaging/needrestart.conf packaging/pgbastion.yaml.example $(DESTDIR)$(PREFIX)/share/pgbastion/
	install -d $(DESTDIR)$(PREFIX)/share/pgbastion/runbooks
	install -m 0644 runbooks/*.yaml $(DESTDIR)$(PREFIX)/share/pgbastion/runbooks/
	packaging/manual.sh $(DESTDIR)$(PREFIX)/share/doc/pgbastion
	install -d $(DESTDIR)$(PREFIX)/share/man/man5 $(DESTDIR)$(PREFIX)/share/man/man7 $(DESTDIR)$(PREFIX)/share/man/man8
	for section in 5 7 8; do \
		install -m 0644 docs/man/*.$$section $(DESTDIR)$(PREFIX)/share/man/man$$section/ || exit 1; \
	done
	install -d $(DESTDIR)$(PREFIX)/share/bash-completion/completions $(DESTDIR)$(PREFIX)/share/zsh/site-functions \
		$(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d
	install -m 0644 completions/pgbastion.bash $(DESTDIR)$(PREFIX)/share/bash-completion/completions/pgbastion
	install -m 0644 completions/_pgbastion $(DESTDIR)$(PREFIX)/share/zsh/site-functions/_pgbastion
	install -m 0644 completions/pgbastion.fish $(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d/pgbastion.fish
	install -m 0644 packaging/pgbastion.sysusers $(DESTDIR)$(PREFIX)/lib/sysusers.d/pgbastion.conf
	@[ -n "$(DESTDIR)" ] || sh packaging/post-install.sh

clean:
	rm -rf .build
