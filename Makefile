# Sand Store. 'make help' lists what there is to make.
SHELL := /bin/bash
.DEFAULT_GOAL := help
export JAVA_HOME := $(shell bin/find-jdk 2>/dev/null)
MVN := mvn -B -ntp
SOURCES := $(shell find . \( -path ./.git -o -name target \) -prune -o \( -path '*/src/main/*' -o -name pom.xml -o -path './profiles/*.conf' \) -print 2>/dev/null)

# The cluster and the registry of the k8s targets; see docs/operations/kubernetes.md. The profile is a name in profiles/, or a
# file: PROFILE=../mine.conf; see docs/guides/custom-profile.md.
KUBE_CONTEXT ?= minikube-laptop
PROFILE ?= raft
# Unless it is given, the flows take the deployed profile or the environment's default.
ifeq ($(origin PROFILE),file)
k8s-%: PROFILE :=
endif
export KUBE_CONTEXT PROFILE REGISTRY_URL ENDPOINT ETCD_IMAGE ALLOW_LOCAL_CLUSTER ALLOW_DOWNTIME DOCKER_BUILD_FLAGS POD TAIL FOLLOW COMPOSE_PORT TAKE_OVER S3 S3_KEYS INSECURE PULL_SECRET

# $(call boolean,NAME,TARGETS) is 1 or empty, and stops make on any other value. A variable is checked only for the
# targets that use it, because other tools may use the same name in the environment.
yes_words := 1 y Y yes Yes YES true True TRUE on On ON
no_words := 0 n N no No NO false False FALSE off Off OFF
not_boolean = $(error $(1) must be 1, yes, true or on, or 0, no, false or off, not '$($(1))')
parse_boolean = $(if $(word 2,$($(1)))$(filter-out $(yes_words) $(no_words),$($(1))),$(call not_boolean,$(1)),$(if $(filter $(yes_words),$($(1))),1))
boolean = $(if $(filter $(2),$(MAKECMDGOALS)),$(call parse_boolean,$(1)))
flow_targets := k8s-% compose-% parity e2e% $(if $(filter k8s,$(WHERE)),experiment)
override WIPE := $(call boolean,WIPE,down compose-down)
override S3 := $(call boolean,S3,up $(flow_targets))
override INSECURE := $(call boolean,INSECURE,up chaos $(flow_targets))
override SMALL := $(call boolean,SMALL,test-long)
override FULL := $(call boolean,FULL,release-check)
override QUICK := $(call boolean,QUICK,benchmarks)
override HTTPS := $(call boolean,HTTPS,up)
override ATTACH_IMMUTABLE := $(call boolean,ATTACH_IMMUTABLE,up)
override NO_SIGN_REQUEST := $(call boolean,NO_SIGN_REQUEST,up)
override ALLOW_LOCAL_CLUSTER := $(call boolean,ALLOW_LOCAL_CLUSTER,%)
override ALLOW_DOWNTIME := $(call boolean,ALLOW_DOWNTIME,%)
override FOLLOW := $(if $(and $(strip $(FOLLOW)),$(filter k8s-logs,$(MAKECMDGOALS))),$(or $(call parse_boolean,FOLLOW),0),1)

# Other tools export NODES and DISKS, so only the command line counts.
ifeq ($(origin NODES),environment)
NODES :=
endif
ifeq ($(origin DISKS),environment)
DISKS :=
endif

# Many shells have a NAMESPACE for other tools. Taken or ignored, it could wipe a store that was not meant.
ifeq ($(origin NAMESPACE),environment)
ifneq ($(filter k8s-% parity e2e% $(if $(filter k8s,$(WHERE)),experiment),$(MAKECMDGOALS)),)
$(error NAMESPACE is set in the environment; say on the command line which one you mean: make $(MAKECMDGOALS) NAMESPACE=$(NAMESPACE))
endif
endif

.PHONY: help demo man models chaos soak compare experiment programs up status down check test build jars format clean sim lint no-stale-outputs jdk tools k8s-build k8s-destroy k8s-deploy k8s-update \
	k8s-generate k8s-rollback k8s-scale k8s-certs k8s-logs k8s-logs-crash k8s-status k8s-smoke compose-up compose-smoke compose-down parity e2e e2e-environments

help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | awk -F ':[^#]*## ' '{ printf "%-17s %s\n", $$1, $$2 }'

demo: build ## start three nodes, copy files in and out, kill the primary, then clean up: PROFILE=raft
	@bin/sandstore demo --profile '$(PROFILE)'

up: build ## start a local cluster: NODES=5 grows or shrinks it; VOTERS=3 or 5; PROFILE=raft or a .conf file; S3=1 adds a gateway; HTTPS=1 encrypts it and the dashboards; INSECURE=1 disables TLS; HEAP=2GiB; DISKS=4 or ssd=data,hdd; for the gateway: ATTACH=NAME=s3://BUCKET, ATTACH_TTL=3600, ATTACH_IMMUTABLE=1, NO_SIGN_REQUEST=1, BUCKET_MODE=700
	@bin/sandstore cluster up --profile '$(PROFILE)' $(if $(S3),--s3) $(if $(HTTPS),--https) $(if $(INSECURE),--insecure) $(if $(HEAP),--heap '$(HEAP)') \
	  $(if $(DISKS),--disks '$(DISKS)') $(if $(NODES),--nodes '$(NODES)') $(if $(VOTERS),--voters '$(VOTERS)') \
	  $(foreach bucket,$(ATTACH),--attach '$(bucket)') $(if $(ATTACH_TTL),--attach-ttl '$(ATTACH_TTL)') $(if $(BUCKET_MODE),--bucket-mode '$(BUCKET_MODE)') \
	  $(if $(ATTACH_IMMUTABLE),--attach-immutable) $(if $(NO_SIGN_REQUEST),--no-sign-request)

status: build ## show the status of the local cluster
	@SANDSTORECONFIG=off SANDSTORE_CONTEXT= bin/sandstore status

down: build ## stop the local cluster; WIPE=1 also deletes its data
	@bin/sandstore cluster down $(if $(WIPE),--wipe)

man: build ## generate man pages in target/man
	@$(JAVA_HOME)/bin/java -cp 'tools/generators/target/classes:tools/cli/target/lib/*' io.sandstore.cli.ManPages target/man
	@echo "read one: man -l target/man/man1/sandstore-put.1"

.PHONY: dist install-client install-sdk
# Some shells set ARCH for other tools, so only the command line counts.
dist: man ## build target/dist/sandstore-VERSION-OS-ARCH.tar.gz, which has its own Java runtime; ARCH=arm64 or amd64 builds for Linux, in Docker
	@deploy/dist/$(if $(and $(ARCH),$(filter command,$(origin ARCH))),build-in-docker.sh '$(ARCH)',build.sh)

# $(call install,MAVEN_ARGUMENTS)
install = mkdir -p target && $(MVN) -Dmaven.test.skip=true $(1) $(MAVEN_FLAGS) install > target/install.log 2>&1 || { grep ERROR target/install.log | head -40; echo "the build failed; full log: target/install.log"; exit 1; }
POM_VERSION = $$(sed -n 's|^  <version>\(.*\)</version>$$|\1|p' pom.xml)

install-client: | jdk tools ## install the Java client with sources and Javadoc into the local Maven repository
	@$(call install,-Ppublish -pl clients/client -am)
	@echo "installed io.sandstore:sandstore-client:$(POM_VERSION)"

# Only these modules get sources and Javadoc: that of the generated protocol classes takes longer than the build.
SDK_MODULES := core/base,core/replication,testing/sim
install-sdk: | jdk tools ## install the component interfaces and their check, with sources and Javadoc, into the local Maven repository
	@$(call install,-Dsdk -Dmdep.skip -pl testing/sim -am)
	@$(call install,-Dsdk -Dmdep.skip -Dmaven.main.skip -Ppublish -pl $(SDK_MODULES))
	@echo "installed io.sandstore:sandstore-replication:$(POM_VERSION) and, for tests, sandstore-sim"

.PHONY: reference record-surface
GENERATE = $(JAVA_HOME)/bin/java --enable-native-access=ALL-UNNAMED -Dsandstore.log=ERROR -cp 'tools/generators/target/classes:tools/cli/target/lib/*'
reference: build ## regenerate the command, configuration and metrics pages in docs/reference
	@$(GENERATE) io.sandstore.cli.Reference .

record-surface: build ## at a release: record the commands, flags, JSON fields, settings and metrics that later releases must keep
	@$(GENERATE) io.sandstore.cli.Surface .

# A commit that changes no source runs no Maven, but --version prints it.
RECORD_COMMIT = if head=$$(git --git-dir=.git rev-parse --short=8 HEAD 2>/dev/null); then echo "$$head" > tools/cli/target/lib/commit; fi
build: tools/cli/target/lib/.built ## compile and package the jars that bin/sandstore runs
	@$(RECORD_COMMIT)

# Prints a line for each module that Maven starts. The shell reads line by line; awk and sed may buffer.
PROGRESS = { module='Building Sand Store: (.*) [0-9][^ ]* +.([0-9]+/[0-9]+).$$'; while read -r line; do \
  [[ ! $$line =~ $$module ]] || printf '  %5s %s\n' "$${BASH_REMATCH[2]}" "$${BASH_REMATCH[1]}"; done; }

# $(call package,MAVEN_ARGUMENTS). The stamp has the time of the start, so a file that is saved meanwhile is built next time.
define package
@command -v npm > /dev/null || { echo "Node.js 26 is missing: brew install node, or get it from nodejs.org" >&2; exit 1; }
@echo "building; the first time takes about two minutes, plus the downloads (log: target/build.log)"
@tools/remove-stale-outputs.sh
@mkdir -p target && touch target/.building
@set -o pipefail; $(MVN) --threads 2 -Dmaven.test.skip=true $(1) package 2>&1 | tee target/build.log | $(PROGRESS) || { grep -E 'ERROR|^.WARNING. .*java' target/build.log | head -40; echo "the build failed; all of it: target/build.log"; exit 1; }
@deploy/docker/jars.sh
@mv target/.building tools/cli/target/.jars
endef

tools/cli/target/lib/.built: $(SOURCES) | jdk tools
	$(call package)
	@echo "  recording the caches that make commands and nodes start faster"
	@tools/create-aot-caches.sh 0
	@touch $@

# Only what bin/sandstore and the image run, and no AOT caches: the image records its own.
jars: tools/cli/target/.jars
	@$(RECORD_COMMIT)

JAR_MODULES := tools/cli,tools/generators
.PHONY: missing-jars
tools/cli/target/.jars: $(SOURCES) deploy/docker/jars.sh $(if $(wildcard target/image),,missing-jars) | jdk tools
	$(call package,-pl $(JAR_MODULES) -am)

.PHONY: train
train: build ## add method profiles to the AOT caches, as in the image and the tarball; lasts until the next build
	@tools/create-aot-caches.sh 3

lint: build ## check the format of the Java sources, and run Error Prone and NullAway; SINCE=HEAD runs them on changed files only
	@testing/lint.sh $(if $(SINCE),'$(SINCE)')

check: no-stale-outputs lint ## 'make lint', and 'make test' without the tests tagged slow
	@testing/gate.sh -q -Dtest.excluded=long,slow
	@echo "Not run: the tests tagged slow (make test) and the long suites (make test-long)."

# A test that is named runs even if it is in a long suite, unless it would wipe a Kubernetes cluster.
NAMED_TESTS = -Dtest='$(TEST)' -Dsurefire.failIfNoSpecifiedTests=false -Dtest.excluded=kubernetes,kubernetes-drill,environments,install

test: | jdk tools no-stale-outputs ## the Java tests of the gate, or some tests: MODULE=raft TEST=LogStoreTest, TEST='LogStoreTest#aTorn*'
	@bin/test-names '$(MODULE)' '$(TEST)'
	testing/gate.sh $(if $(MODULE),-pl :sandstore-$(MODULE) -am) $(if $(TEST),$(NAMED_TESTS))

.PHONY: test-python
test-python: build ## lint, type-check and test the Python package; needs micromamba or PYTHON=..., and the ports of 'make up'
	@testing/python.sh

.PHONY: test-long release-check
# Each suite has its own default profile.
LONG = $(if $(filter file,$(origin PROFILE)),env -u PROFILE) testing/long.sh

test-long: | jdk tools ## the long suites: all, SUITE=mutation,soak for some, SUITE=list for their names; SMALL=1 runs them at the sizes of the release check
	@$(LONG) $(if $(SMALL),--small) $(SUITE)

release-check: | jdk tools ## run all long suites on this commit, except those that already passed on it, and print one table; FULL=1 runs them at their full sizes
	@$(LONG) --release $(if $(FULL),,--small) $(SUITE)

# A JVM that tracks all threads keeps those of every simulated process that was killed, and all they hold.
SIMULATE = $(JAVA_HOME)/bin/java --add-opens java.base/java.lang=ALL-UNNAMED --enable-native-access=ALL-UNNAMED -Xmx800m -XX:+UseSerialGC -Djdk.trackAllThreads=false -cp 'testing/sim/target/classes:core/crash/target/classes:tools/cli/target/lib/*:extensions/*'
sim: build ## run deterministic simulations: SEED=42 (first seed), SEEDS=50 (count), STEPS=2000, PROFILE=raft
	@$(SIMULATE) io.sandstore.sim.Replay $(or $(SEED),1) $(or $(STEPS),2000) $(or $(SEEDS),1) '$(PROFILE)'

.PHONY: check-component
check-component: build ## check the medium, codec and policies that a profile file names: PROFILE=mine.conf, SEED=1 (first seed), SEEDS=4 (count)
	@$(SIMULATE) -XX:TieredStopAtLevel=1 -Dsandstore.log=OFF io.sandstore.sim.ComponentCheck '$(PROFILE)' '$(or $(SEED),1)' '$(or $(SEEDS),4)'

.PHONY: fuzz
fuzz: | jdk tools ## fuzz the parsers with Jazzer: DURATION=10m each, FUZZERS=Form,Raft.log or list; INPUTS=1000000 runs the mutant tests instead
ifdef INPUTS
	$(MVN) verify -pl testing/sim -am -Dtest='*MutantsTest' -Dsurefire.failIfNoSpecifiedTests=false -Dfuzz.inputs=$(INPUTS)
else
	@DURATION='$(DURATION)' testing/fuzz.sh '$(FUZZERS)'
endif

models: ## model-check the protocol models and their mutations; needs spin and gcc
	@bin/check-models

chaos: build ## inject faults into three nodes under load and check linearizability: MINUTES=3, PROFILE=raft, INSECURE=1; needs root
	@bin/chaos --profile '$(PROFILE)' --minutes $(or $(MINUTES),3) $(if $(FAULTS),--faults $(FAULTS)) $(if $(INSECURE),--insecure) $(if $(SEED),--seed $(SEED))

.PHONY: mixed
mixed: build ## check random combinations of features, clients, users and faults against a model: MINUTES=2, SEED=42 (first seed), SEEDS=1 (count); needs root
	@bin/mixed --minutes $(or $(MINUTES),2) $(if $(SEED),--seed $(SEED)) $(if $(SEEDS),--seeds $(SEEDS))

.PHONY: desk
desk: build ## run SQLite, LMDB, git, rsync and h5py on mounts through sleep, outages and kills: MINUTES=1, PROFILE=raft, SEED=42; needs root
	@bin/mixed --desk --profile '$(PROFILE)' --minutes $(or $(MINUTES),1) $(if $(SEED),--seed $(SEED))

soak: build ## run a steady load on three 512 MiB nodes and check for resource leaks: MINUTES=100, PROFILE=raft
	@bin/soak --profile '$(PROFILE)' --minutes $(or $(MINUTES),100) $(if $(SEED),--seed $(SEED))

.PHONY: programs-on-mount exercise
programs-on-mount: | jdk tools ## test git, rsync, SQLite, PostgreSQL and Maven on a mount; needs root
	$(MVN) verify -pl testing/integration -am -Dtest=ProgramsOnMountTest -Dsurefire.failIfNoSpecifiedTests=false -Dtest.excluded=none

exercise: | jdk tools ## run random file operations on a mount, also while killing its process: OPERATIONS=1000000; needs root
	$(MVN) verify -pl testing/integration -am -Dtest='MountTest#bytesAre*,MountKeeperTest#bytesAre*' \
	  -Dsurefire.failIfNoSpecifiedTests=false -Dexercise.operations=$(or $(OPERATIONS),1000000) -Dexercise.seconds=86400 -Dexercise.pause=10000

.PHONY: hadoop
hadoop: | jdk tools ## run Hadoop's S3A contract tests against the S3 gateway
	$(MVN) verify -Phadoop -pl testing/compare/hadoop -am -Dtest=S3aContractTest -Dsurefire.failIfNoSpecifiedTests=false -Dtest.excluded=none

COMPARE_WORKLOADS = $(if $(filter s3%,$(WORKLOADS)),s3,mounts) $(if $(filter-out all s3,$(WORKLOADS)),--workloads '$(WORKLOADS)') $(if $(SCALE),--scale '$(SCALE)')

compare: build ## benchmark against etcd and HDFS in alternating runs: ROUNDS=3, PEERS=glusterfs,cephfs, PROFILE=raft,flash, COMPARE_FLAGS=--help; WORKLOADS=all SCALE=1 compares the mount with SeaweedFS, WORKLOADS=s3 the gateway with SeaweedFS and MinIO
	@$(MVN) -q -Pcompare -pl testing/compare -am -DskipTests package > target/build.log 2>&1 || { tail -30 target/build.log; exit 1; }
	@bin/compare $(if $(WORKLOADS),$(COMPARE_WORKLOADS) --profile,--profiles) '$(PROFILE)' $(if $(ROUNDS),--rounds $(ROUNDS)) $(if $(PEERS),--peers $(PEERS)) $(COMPARE_FLAGS)

.PHONY: benchmarks
benchmarks: | jdk tools ## run the benchmarks and generate docs/benchmarks.md; resumes, needs root: ONLY=mount,s3 or list, QUICK=1 only checks that they work
	@testing/benchmarks/run.sh $(if $(QUICK),--quick) '$(ONLY)'

# Maven may replace jars, which invalidates the AOT caches.
testing/compare/target/.built: tools/cli/target/lib/.built
	@$(MVN) -q -Pcompare -pl testing/compare -am -Dmaven.test.skip=true package > target/build.log 2>&1 || { tail -30 target/build.log; exit 1; }
	@tools/create-aot-caches.sh 0
	@touch $@

programs: build ## benchmark Lucene, git, sftp, zip and javac on a cluster and on a local directory: ROUNDS=3, DOCUMENTS=20000, ONLY=Lucene
	@$(MVN) -q -Pprograms -pl testing/compare/programs -am -DskipTests package > target/build.log 2>&1 || { tail -30 target/build.log; exit 1; }
	@bin/programs --profile '$(PROFILE)' $(if $(ROUNDS),--rounds $(ROUNDS)) $(if $(DOCUMENTS),--documents $(DOCUMENTS)) $(if $(ONLY),--only '$(ONLY)')

experiment: build ## benchmark profiles on local file systems and write a report: PROFILES=raft,flash SUBSTRATES=ext4,xfs, VERSIONS=HEAD, ROUNDS=3, SWEEP=replicas=1,2,3, WORKLOAD=training,checkpoint,model-load,kvcache, RESUME=ID; WHERE=k8s LOAD=pod with REGISTRY_URL=...
	@bin/experiment run $(if $(RESUME),--resume $(RESUME),--profiles '$(or $(PROFILES),raft)' --substrates '$(or $(SUBSTRATES),plain)' $(if $(WORKLOAD),--workloads '$(WORKLOAD)')) \
	  $(if $(ROUNDS),--rounds $(ROUNDS)) $(if $(WHERE),--where $(WHERE)) $(if $(LOAD),--load '$(LOAD)') \
	  $(if $(VERSIONS),--versions '$(subst ','\'',$(VERSIONS))') $(if $(SWEEP),--sweep '$(subst ','\'',$(SWEEP))') $(EXPERIMENT_FLAGS)

format: | jdk tools ## format all sources
	@$(MVN) -q spotless:apply

clean: ## delete all build output
	@$(MVN) -q clean

# Without a JDK, Maven or npm, Docker compiles and the image writes the manifests. A profile file needs the jars.
CAN_BUILD = $(and $(JAVA_HOME),$(shell command -v mvn),$(shell command -v npm))
k8s-build: $(if $(CAN_BUILD)$(filter %.conf,$(PROFILE)),jars) ## build a profile's image, push it and write manifests/ for 'kubectl apply': REGISTRY_URL=..., PROFILE=raft (default: raft and large)
	@$(if $^,JARS=prebuilt RENDER_IN_IMAGE=,JARS=compiled RENDER_IN_IMAGE=1) deploy/flows/build.sh

k8s-generate: build ## regenerate the manifests in deploy/ from the Helm chart; needs Helm
	@deploy/generate.sh

k8s-destroy: ## remove Sand Store from the cluster of KUBE_CONTEXT, including its data and any experiment substrate
	@deploy/flows/destroy.sh

k8s-deploy: build ## destroy any existing deployment and its data, deploy the pushed image and verify it: ENVIRONMENT=laptop|edge|cloud, NAMESPACE=default; S3=1 adds gateways; DISKS=ssd=data,hdd=STORAGE_CLASS:500 adds claims
	@deploy/flows/deploy.sh

k8s-update: jars ## build, push and roll out code and configuration under load, one pod at a time; DISKS=... adds disks and keeps the data
	@JARS=prebuilt deploy/flows/update.sh

k8s-rollback: ## roll back to the image and configuration from before the last update
	@deploy/flows/rollback.sh

k8s-scale: jars ## grow the running cluster, or drain nodes and shrink it: NODES=5, VOTERS=3 or 5
	@deploy/flows/scale.sh

k8s-certs: jars ## fetch the client certificates, or manage them: DO=rotate, DO='create --client ann --role user', DO='revoke ann'
	@deploy/flows/certs.sh

k8s-logs: ## show the logs of all pods in one stream
	@deploy/flows/logs.sh

k8s-logs-crash: ## show the log of a pod's crashed container: POD=sandstore-0
	@deploy/flows/logs-crash.sh

k8s-status: jars ## show the profile, commit, members, primary, term, lag, disk usage, pods and volume claims
	@deploy/flows/status.sh

k8s-smoke: jars ## run the smoke test from outside Kubernetes, through the NodePort
	@deploy/flows/smoke.sh

compose-up: build ## run the pushed image locally with Docker Compose: REGISTRY_URL=..., PROFILE=raft
	@deploy/flows/compose-up.sh

compose-smoke: build ## run the smoke test through the port that Compose publishes
	@deploy/flows/compose-smoke.sh

compose-down: build ## stop the Compose cluster; WIPE=1 also deletes its data
	@WIPE=$(WIPE) deploy/flows/compose-down.sh

parity: build ## benchmark Kubernetes against Docker Compose in alternating runs; deletes the data of both
	@deploy/flows/parity.sh

ON_CLUSTER := $(MVN) verify -pl deploy -am -Dsurefire.failIfNoSpecifiedTests=false -Dtest.groups=kubernetes,environments -Dtest.excluded=none

e2e: build ## test all flows and failure cases on the cluster of KUBE_CONTEXT; deletes its Sand Store data; needs REGISTRY_URL
	$(ON_CLUSTER) -Dtest=KubernetesTest

e2e-environments: build ## test every profile and environment on the cluster of KUBE_CONTEXT, two namespaces at a time; needs REGISTRY_URL
	$(ON_CLUSTER) -Dtest='$(or $(TEST),EnvironmentsOnKubernetesTest)'

no-stale-outputs:
	@tools/remove-stale-outputs.sh

jdk:
	@bin/find-jdk > /dev/null

tools:
	@command -v mvn > /dev/null || { echo "Maven 3.10 is missing: brew install maven, or get it from maven.apache.org" >&2; exit 1; }
