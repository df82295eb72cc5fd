# Tasks other than `go build ./...` and `go test ./...`.

SIM ?= go run ./cmd/sim
GOTEST ?= go test
VERSION ?= $(shell deploy/version)
BUSYBOX ?= $(shell command -v busybox)

# $(call packages_with,REGEXP) lists the packages that have a test file with a matching line.
packages_with = $(sort $(dir $(shell grep -rlE --include='*_test.go' --exclude-dir=out --exclude-dir=testdata '$(1)' .)))
# $(call packages_of,SUFFIX) lists the packages that have a test with that suffix.
packages_of = $(call packages_with,^func Test.*$(1)\b)
# $(call named,SUFFIX) selects the tests with that suffix, or those that match RUN unless another target runs them.
suffixes = _heavy _long _alone _soak _kubernetes
named = -run '$(or $(value RUN),$(1)$$)' -skip '($(subst $() ,|,$(filter-out $(1),$(suffixes))))$$'

.PHONY: help
help: ## list the targets
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 16

.PHONY: ci
ci: ## run the checks for every change; .ci/run help lists its stages, and those for a release
	.ci/run

.PHONY: test
test: ## run go test ./... in every module
	$(foreach module,. $(wildcard cmd/orrery-executor-*),$(GOTEST) -C $(module) -count=1 ./... &&) true

.PHONY: test-heavy
test-heavy: ## run the tests named *_heavy, which only compute, for seconds each
	$(GOTEST) -count=1 -timeout 1h $(call named,_heavy) $(call packages_of,_heavy)

# $(call journeys,N) lists the Nth column of .ci/journeys.
journeys = $(sort $(shell awk '/^[^\#]/ { print $$$1 }' .ci/journeys))

.PHONY: test-journeys
test-journeys: ## run the long tests that .ci/journeys lists, as CI does for every change
	LONG=1 $(GOTEST) -count=1 -run '^($(subst $() ,|,$(call journeys,2)))$$' $(patsubst %,./%/,$(call journeys,1))

long_packages = $(call packages_of,_long)
sandbox_packages = $(filter ./cmd/internal/lab/sandbox/%,$(long_packages))

.PHONY: test-long
test-long: ## run the tests named *_long side by side: real clusters, browsers and brokers; RUN=regexp selects some
	LONG=1 $(GOTEST) -count=1 -timeout 20m $(call named,_long) $(filter-out $(sandbox_packages),$(long_packages))

.PHONY: test-alone
test-alone: ## run the tests named *_alone, which measure time or need idle processors, one package at a time
	LONG=1 $(GOTEST) -count=1 -p 1 $(call named,_alone) $(call packages_of,_alone)

.PHONY: test-soak
test-soak: ## run the tests named *_soak: long searches and large loads
	LONG=1 $(GOTEST) -count=1 -timeout 20m $(call named,_soak) $(call packages_of,_soak)

.PHONY: test-sandbox
test-sandbox: ## run the sandbox's tests named *_long, which only compute
	LONG=1 $(GOTEST) -count=1 -timeout 1h $(call named,_long) $(sandbox_packages)

KUBE ?= $(CURDIR)/out/kube
kube_module = cmd/internal/lab/kubetest/testdata/kube
kube_version = $(shell awk '$$1 == "k8s.io/kubernetes" { print $$2 }' $(kube_module)/go.mod)

# Each package starts a cluster of its own, so they run one at a time. Their tests mostly wait.
.PHONY: test-kubernetes
test-kubernetes: kube ## run the tests named *_kubernetes on a real node; needs root, cgroup v1, containerd and etcd
	LONG=1 KUBE=$(KUBE) $(GOTEST) -count=1 -p 1 -parallel 4 -timeout 30m $(call named,_kubernetes) $(call packages_of,_kubernetes)

.PHONY: kubelab
kubelab: kube ## keep the Kubernetes of those tests running, to try things by hand
	KUBE=$(KUBE) go run ./cmd/internal/lab/kubetest/kubelab

.PHONY: kube
kube: $(KUBE) out/helm

# Optimizing them would take longer than the tests. Each appears whole or not at all, since two lanes of CI may build it.
$(CURDIR)/out/kube: $(wildcard $(kube_module)/*)
	CGO_ENABLED=0 GOFLAGS= go build -C $(kube_module) -buildvcs=false -gcflags='all=-N -l -dwarf=false' -gcflags=std= \
		-ldflags='-s -w -X k8s.io/component-base/version.gitVersion=$(kube_version)' -o $@.$$$$ . && mv $@.$$$$ $@

out/helm: deploy/tools.mod
	go build -modfile=deploy/tools.mod -gcflags='k8s.io/...=-N -l -dwarf=false' -o $@.$$$$ helm.sh/helm/v4/cmd/helm && mv $@.$$$$ $@

.PHONY: test-seeds
test-seeds: ## run the random tests with a new seed, or with SEED=N
	RAPID_SEED=$(or $(SEED),$(strip $(shell od -An -N4 -tu4 /dev/urandom))) go test -count=1 -run . $(call packages_with,internal/fixedseed"$$)

.PHONY: sandbox
sandbox: ## build the agent for the sandbox and print its path; otherwise the first run builds it
	go run ./cmd/internal/lab/sandbox/guest/build

.PHONY: proto
PROTO_OUT ?= .
proto: ## generate Go code from proto/orrery.proto
	go tool -modfile=.ci/tools.mod buf lint --config .ci/buf.yaml
	go tool -modfile=.ci/tools.mod buf generate --config .ci/buf.yaml --template .ci/buf.gen.yaml --output $(PROTO_OUT)

.PHONY: format format-scripts
format: format-scripts ## format the Go code, and the scripts for the browser; needs clang-format-19
	.ci/files '*.go' | xargs gofmt -w

# Each major version of clang-format breaks lines differently.
CLANG_FORMAT_MODE ?= -i
format-scripts:
	.ci/files '*.js' | xargs clang-format-19 --style=file:.ci/clang-format.yaml $(CLANG_FORMAT_MODE)

.PHONY: golden
golden: ## regenerate all golden files; review the diff
	go test ./cmd/internal/api -run TestClientTypes_golden -update
	go test $(call packages_with,flag.Bool."update") -run '_golden$$' -update

.PHONY: zoneinfo
zoneinfo: ## update zoneinfo.zip from Debian's tzdata; the tests show which due times change
	rm -rf out/zones && mkdir -p out/zones
	cd out/zones && apt-get update -qq && apt-get download tzdata && dpkg-deb -x tzdata_*.deb .
	zic -b slim -d out/zones/compiled out/zones/usr/share/zoneinfo/tzdata.zi
	cp out/zones/usr/share/zoneinfo/tzdata.zi out/zones/compiled
	go run ./cmd/internal/machine/zones/pack out/zones/compiled internal/schedule/zoneinfo.zip

.PHONY: pictures
pictures: ## take screenshots of the web interface: all into out/pictures, those of the docs into docs/pictures
	rm -rf out/pictures && mkdir -p out/pictures
	LONG=1 go test -tags pictures ./cmd/internal/web -count=1 -run 'TestPictures|TestDemo_long' -pictures $(CURDIR)/out/pictures
	cp out/pictures/chain.png docs/pictures
	for page in now job execution; do \
		cp out/pictures/$$page-390-dark.png docs/pictures/ui-$$page-phone.png || exit 1; \
	done

.PHONY: bench
bench: ## run all Go benchmarks; .ci/benchmarks takes the figures of docs/benchmarks.md
	go test -run '^$$' -bench . -benchmem ./...

.PHONY: fuzz
fuzz: ## run each fuzz target for a minute
	@for package in $$(go list ./...); do \
		for target in $$(go test -list '^Fuzz' $$package | grep '^Fuzz'); do \
			go test -run '^$$' -fuzz "^$$target$$" -fuzztime 60s $$package || exit 1; \
		done; \
	done

.PHONY: sim-smoke
sim-smoke: ## simulate the smoke set with seeds 1 to 6, and the must-fail and bug scenarios
	$(SIM) run scenarios/ --set smoke --seeds 1..6
	$(SIM) run scenarios/must-fail scenarios/bugs

.PHONY: sim-faults
sim-faults: ## simulate the faults set with seeds 1 to 20
	$(SIM) run scenarios/ --set faults --seeds 1..20

.PHONY: sim-budgets
sim-budgets: ## simulate each fault of docs/reference/faults.md with seeds 1 to 50
	$(SIM) run scenarios/budgets --seeds 1..50

.PHONY: sim-sandbox
sim-sandbox: ## run the sandbox's tests, all fault scenarios and 200 swarms with the production agent (an hour or more)
	LONG=1 go test -timeout 30m ./cmd/internal/lab/sandbox/...
	$(SIM) run scenarios/ --set faults --engine sandbox
	$(SIM) run scenarios/must-fail scenarios/bugs --engine sandbox --seeds 1..3
	$(SIM) explore scenarios/swarm-restarts --engine sandbox --seeds 200 --out out/failures

.PHONY: sim-soak
sim-soak: ## simulate the large and long scenarios and 20,000 swarms (overnight)
	$(SIM) run scenarios/thundering-herd scenarios/many-members scenarios/long-haul
	$(SIM) explore scenarios/swarm --seeds 15000
	$(SIM) explore scenarios/swarm-restarts --seeds 5000

.PHONY: campaign
FOR ?= 1h
CAMPAIGN ?= out/campaign
campaign: ## try new seeds: one for the random tests, then the simulator's on all cores, or JOBS, from the seed FROM=1, for FOR=1h, resuming out/campaign.json; the report is out/campaign.html
	go build -trimpath -ldflags '-X main.version=$(VERSION)' -o out/sim ./cmd/sim
	$(MAKE) test-seeds; tests=$$?; out/sim campaign $(CAMPAIGN).json --for $(FOR) $(if $(JOBS),--jobs $(JOBS)) $(if $(FROM),--from $(FROM)) && exit $$tests

.PHONY: campaign-page
campaign-page: ## run a campaign of this commit alone for FOR=1h, and write docs/campaign.html, even if a promise breaks
	page=out/campaign-$(VERSION)/campaign; $(MAKE) campaign CAMPAIGN=$$page; code=$$?; cp $$page.html docs/campaign.html && exit $$code

.PHONY: mutants
mutants: ## break each protocol rule in turn and update the table in docs/dev/mutants.md
	$(SIM) mutants --format markdown --into docs/dev/mutants.md

.PHONY: mutants-sandbox
mutants-sandbox: ## the same in the sandbox, for the second table (15 minutes)
	$(SIM) mutants --engine sandbox --for 3m --format markdown --into docs/dev/mutants.md

.PHONY: install-test
install-test: ## test go install and sim/simtest without a checkout
	.ci/install

.PHONY: packages
packages: ## build a release into out/packages: deb, rpm, apk, tar.gz, SBOMs, checksums
	deploy/packages/build

.PHONY: packages-test
packages-test: ## install, upgrade, remove and purge this platform's packages under systemd
	.ci/packages

.PHONY: manifests
# Kubernetes' types are most of the build, and need no optimization here.
manifests: ## validate deploy/kubernetes and the chart, check that they are equal, and print them
	go run -modfile=deploy/tools.mod -gcflags='k8s.io/...=-N -l -dwarf=false' cmd/internal/lab/manifests/*.go

.PHONY: image
image: ## build the container image orrery; it has a shell if the host has a static busybox
	rm -rf out/image && mkdir -p out/image/bin out/image/etc/ssl/certs out/image/data out/image/tmp && chmod 1777 out/image/tmp
	CGO_ENABLED=0 go build -trimpath -ldflags '-s -w -X main.version=$(VERSION)' -o out/image/bin/orrery ./cmd/orrery
	cp /etc/ssl/certs/ca-certificates.crt out/image/etc/ssl/certs/
	printf 'root:x:0:0::/:/bin/sh\norrery:x:65532:65532::/data:/bin/sh\n' >out/image/etc/passwd
	printf 'root:x:0:\norrery:x:65532:\n' >out/image/etc/group
	@if [ -x "$(BUSYBOX)" ] && "$(BUSYBOX)" | head -1 | grep -q BusyBox; then \
		cp "$(BUSYBOX)" out/image/bin/busybox; \
		for name in $$("$(BUSYBOX)" --list); do [ $$name = busybox ] || ln -sf busybox out/image/bin/$$name; done; \
	else echo "no static busybox (apt-get install busybox-static): the image has no /bin/sh"; fi
	docker build -q -t orrery:$(subst +,-,$(VERSION)) -t orrery:$(firstword $(subst +, ,$(VERSION))) -t orrery:latest .

.PHONY: unit-test
unit-test: ## test orrery.service with typical jobs, under systemd in a container
	.ci/unit-test

.PHONY: compose-test
compose-test: image ## test the cluster of docker-compose.yml: replication, placement and leader failover
	.ci/compose-test

# The latest release, whose clusters this one must take over.
FORMER ?= d0433822
.PHONY: upgrade-test
upgrade-test: out/orrery-$(FORMER) ## run the tests named *_upgrade: real servers of the latest release are upgraded while jobs run
	LIVE_FORMER=$(CURDIR)/$< $(GOTEST) -count=1 -run '_upgrade$$' $(call packages_of,_upgrade)

# Both lanes of .ci/run may build one at the same time, so it appears whole or not at all.
out/orrery-%:
	mkdir -p out && work=$$(mktemp -d out/former-XXXXXX) && trap 'rm -rf $$work' EXIT && \
		git archive $* | tar -x -C $$work && go build -C $$work -buildvcs=false -o orrery ./cmd/orrery && mv $$work/orrery $@
