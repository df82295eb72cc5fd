# What is not `go build ./...` and `go test ./...`.

SIM ?= go run ./cmd/sim
VERSION ?= $(shell deploy/version 2>/dev/null || echo devel)
BUSYBOX ?= $(shell command -v busybox)

.PHONY: help
help: ## show this
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 16

.PHONY: ci
ci: ## all that must hold, as CI runs it
	.ci/run

.PHONY: test-long
test-long: ## the tests that go test ./... leaves out: real clusters under faults, the web interface and the report in a browser
	LONG=1 go test -timeout 30m $$(git grep -l 'longtest\.Only' -- '*_test.go' ':!cmd/internal/lab/sandbox' | xargs -n1 dirname | sort -u | sed 's|^|./|')

.PHONY: sandbox
sandbox: ## build and compile the agent as the sandbox runs it, and print where it is; the first run does so too
	go run ./cmd/internal/lab/sandbox/guest/build

.PHONY: proto
proto: ## generate the code of proto/orrery.proto
	go tool -modfile=tools.mod buf lint
	go tool -modfile=tools.mod buf generate

.PHONY: golden
golden: ## rewrite all expected outputs under testdata; read the diff
	go test . ./cmd/internal/api ./cmd/internal/config ./cmd/internal/httpapi ./cmd/internal/notify ./cmd/internal/observe ./cmd/internal/rehearse ./cmd/internal/web ./cmd/orrery ./cmd/sim ./netsim ./sim ./sim/scenario ./store -update

.PHONY: zoneinfo
zoneinfo: ## the newest time zones, of Debian's package tzdata, for zoneinfo.zip; the tests show which due times they move
	rm -rf out/zones && mkdir -p out/zones
	cd out/zones && apt-get update -qq && apt-get download tzdata && dpkg-deb -x tzdata_*.deb .
	zic -b slim -d out/zones/compiled out/zones/usr/share/zoneinfo/tzdata.zi
	cp out/zones/usr/share/zoneinfo/tzdata.zi out/zones/compiled
	go run ./cmd/internal/zones/pack out/zones/compiled zoneinfo.zip

.PHONY: readme
readme: ## put the run that one gets into docs/simulator.md
	SIM="$(SIM)" .ci/readme

.PHONY: pictures
pictures: ## draw the pages of the web interface with a browser: all into out/pictures, those of README.md into docs/pictures
	rm -rf out/pictures && mkdir -p out/pictures
	go test ./cmd/internal/web -count=1 -run TestPictures -pictures $(CURDIR)/out/pictures
	for page in now job execution; do \
		cp out/pictures/$$page-1200-light.png docs/pictures/ui-$$page.png && cp out/pictures/$$page-390-dark.png docs/pictures/ui-$$page-phone.png || exit 1; \
	done

.PHONY: bench
bench: ## the benchmarks of docs/benchmarks.md
	go test -run '^$$' -bench . -benchmem ./...

.PHONY: fuzz
fuzz: ## each fuzz target for a minute
	@for package in $$(go list ./...); do \
		for target in $$(go test -list '^Fuzz' $$package | grep '^Fuzz'); do \
			go test -run '^$$' -fuzz "^$$target$$" -fuzztime 60s $$package || exit 1; \
		done; \
	done

.PHONY: sim-smoke
sim-smoke: ## seeds 1 to 5 of the smoke set, and each rule that is broken on purpose
	$(SIM) run scenarios/ --set smoke --seeds 1..5
	$(SIM) run scenarios/must-fail scenarios/bugs

.PHONY: sim-faults
sim-faults: ## seeds 1 to 20 of the faults set
	$(SIM) run scenarios/ --set faults --seeds 1..20

.PHONY: sim-sandbox
sim-sandbox: ## two hundred swarms and all fault scenarios with the agent itself, and its own tests; an hour or more
	LONG=1 go test ./cmd/internal/lab/sandbox/...
	$(SIM) run scenarios/ --set faults --engine sandbox
	$(SIM) run scenarios/must-fail scenarios/bugs --engine sandbox --seeds 1..3
	$(SIM) explore scenarios/swarm --engine sandbox --seeds 200 --out out/failures

.PHONY: sim-soak
sim-soak: ## a night: crowds, three days, and twenty thousand swarms
	$(SIM) run scenarios/thundering-herd scenarios/many-members scenarios/long-haul
	$(SIM) explore scenarios/swarm --seeds 20000

.PHONY: campaign
FOR ?= 1h
campaign: ## new seeds on all cores for FOR=1h, on from where the last call stopped: out/campaign.json, and out/campaign.html to read
	go build -trimpath -ldflags '-X main.version=$(VERSION)' -o out/sim ./cmd/sim
	out/sim campaign out/campaign.json --for $(FOR)

.PHONY: mutants
mutants: ## break each rule on purpose; the table of docs/dev/mutants.md
	$(SIM) mutants --format markdown --into docs/dev/mutants.md

.PHONY: mutants-sandbox
mutants-sandbox: ## the same in the sandbox, for the second table of docs/dev/mutants.md; a quarter of an hour
	$(SIM) mutants --engine sandbox --for 3m --format markdown --into docs/dev/mutants.md

.PHONY: mutation-test
PACKAGES ?= ./cmd/internal/cluster/... ./cmd/internal/disk ./cmd/internal/executor/... ./cmd/internal/host ./cmd/internal/observe
mutation-test: ## make a hundred small mistakes in PACKAGES and tell which no test notices; see docs/dev/contributing.md
	go run ./cmd/internal/lab/mutation -n 100 $(PACKAGES)

.PHONY: install-test
install-test: ## go install and sim/simtest from a git address, as people without a checkout do it
	.ci/install

.PHONY: packages
packages: ## all that a release consists of, into out/packages: deb, rpm, apk, tar.gz, components, checksums
	deploy/packages/build

.PHONY: packages-test
packages-test: ## the packages for this platform: installed, upgraded, removed and purged under systemd
	.ci/packages

.PHONY: manifests
manifests: ## render deploy/kubernetes and check it: each object by its type, what names another one, and the first commands
	go run -modfile=deploy/tools.mod cmd/internal/manifests/check.go | .ci/kubernetes

.PHONY: image
image: ## the container image orrery, from this tree; with a shell where the host has a static busybox
	rm -rf out/image && mkdir -p out/image/bin out/image/etc/ssl/certs out/image/data out/image/tmp && chmod 1777 out/image/tmp
	CGO_ENABLED=0 go build -trimpath -ldflags '-s -w -X main.version=$(VERSION)' -o out/image/bin/orrery ./cmd/orrery
	cp /etc/ssl/certs/ca-certificates.crt out/image/etc/ssl/certs/
	printf 'root:x:0:0::/:/bin/sh\norrery:x:65532:65532::/data:/bin/sh\n' >out/image/etc/passwd
	printf 'root:x:0:\norrery:x:65532:\n' >out/image/etc/group
	@if [ -x "$(BUSYBOX)" ] && "$(BUSYBOX)" | head -1 | grep -q BusyBox; then \
		cp "$(BUSYBOX)" out/image/bin/busybox; \
		for name in $$("$(BUSYBOX)" --list); do [ $$name = busybox ] || ln -sf busybox out/image/bin/$$name; done; \
	else echo "no static busybox (apt-get install busybox-static): the image has no /bin/sh"; fi
	docker build -q -t orrery:$(subst +,-,$(VERSION)) -t orrery:latest .

.PHONY: unit-test
unit-test: ## orrery.service under systemd in a container, with the jobs that people have
	.ci/unit-test

.PHONY: compose-test
compose-test: image ## five members in containers: a leader stopped and taken back, a job on one member, all of it on all servers
	.ci/compose-test

FORMER ?= 1879a41
.PHONY: upgrade-test
upgrade-test: ## upgrade a cluster of a former release server by server, while jobs run; FORMER=COMMIT says which
	rm -rf out/former && mkdir -p out/former && git archive $(FORMER) | tar -x -C out/former
	cd out/former && go build -o ../orrery-$(FORMER) ./cmd/orrery
	LIVE_FORMER=$(CURDIR)/out/orrery-$(FORMER) go test ./cmd/internal/lab/live/livetest -run TestUpgradeOfAFormerRelease -v
