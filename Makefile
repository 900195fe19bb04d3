# `make help` lists the targets.
#
# Recipes run in a container that has all tools, but on a Debian machine with Rust and Go, which has them or can install them.
TOOLS := $(shell grep -qx ID=debian /etc/os-release && command -v cargo >/dev/null && command -v go)
SHELL := $(if $(TOOLS),/bin/bash,e2e/testbed/toolbox)
.SHELLFLAGS := -euo pipefail -c
.ONESHELL:
.DEFAULT_GOAL := help
# These need nothing but Docker.
help down clean: SHELL := /bin/bash
# This needs nothing but Rust.
quick: SHELL := $(if $(shell command -v cargo),/bin/bash,$(SHELL))
.PHONY: help up cloud down quick check test soak release bench-apps bench-failover bench-scale chaos dist docs clean

TESTBED := e2e/testbed
CACHE := $(or $(MESOSCLOUD_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/mesoscloud)
IS_ON_PATH := $(findstring :$(CACHE)/bin:,:$(PATH):)
# `kubectl mesos`, and what the testbed made because the machine had none: kubectl, kind, docker.
export PATH := $(CACHE)/bin:$(PATH)
KUBECTL := kubectl --context kind-mesoscloud
SAMPLE := manifests/kind.yaml

help: ## Show this help
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 16

up: ## Create the kind cluster, the operator and a sample cloud, if missing
	@$(TESTBED)/up
	$(MAKE) --no-print-directory cloud
	echo "Mesos      http://127.0.0.1:5050"
	echo "Marathon   http://127.0.0.1:8080"
	echo "ZooKeeper  127.0.0.1:2181"
	[[ $$(kubectl config current-context) == kind-mesoscloud ]] ||
		echo "kubectl    kubectl config use-context kind-mesoscloud   (your current context is unchanged)"
	echo "all of it took $$SECONDS s; what to type next:"
	[[ -n "$(IS_ON_PATH)" || /usr/local/bin/kubectl-mesos -ef $(CACHE)/bin/kubectl-mesos ]] ||
		echo "  export PATH=\$$PATH:$(CACHE)/bin   # for kubectl mesos"
	echo "  kubectl mesos status --context kind-mesoscloud -n mesoscloud"
	echo "  kubectl mesos ui --context kind-mesoscloud -n mesoscloud"
	echo "  kubectl apply --context kind-mesoscloud -f manifests/app.yaml"
	echo "  kubectl wait --context kind-mesoscloud -n mesoscloud --for=condition=Ready marathonapp/hello --timeout=3m"
	echo "  curl http://hello.localhost:8880"

cloud: ## Create the sample cloud on the existing cluster
	@$(TESTBED)/cloud $(SAMPLE)

down: ## Delete the cluster, and stop everything that `make up` started
	@$(TESTBED)/down

quick: ## Run rustfmt, Clippy, the unit tests and the repository checks; needs only Rust
	@$(TESTBED)/quick

check: ## Run every part of `make test` that needs no cluster
	@$(TESTBED)/test lint unit simulation integration apiserver oldest-apiserver marathon

test: ## Run all lints and tests, as CI does; PART=… selects parts (see CONTRIBUTING.md)
	@$(TESTBED)/test $(PART)

soak: ## Run the slow tests, which takes hours and empties the testbed's Docker; PART=… selects parts
	@$(TESTBED)/soak $(PART)

# Like `up`, but with release builds.
release:
	@$(TESTBED)/up tests release
	$(MAKE) --no-print-directory cloud

bench-apps: up ## Measure the proxy for apps: failed requests, speed and memory; takes 15 minutes
	@$(TESTBED)/bench-apps

bench-failover: release ## Measure how long requests wait when a leader dies; takes 45 minutes
	@cargo run --release --bin bench-failover

bench-scale: ## Measure the operator's resource use with a thousand clouds; needs no cluster
	@$(TESTBED)/scale

chaos: up ## Inject random faults for ten minutes; CHAOS_SECONDS and CHAOS_SEED set the duration and the seed
	CHAOS_SECONDS=$${CHAOS_SECONDS:-600} cargo test --workspace --test e2e -- chaos:: --nocapture

dist: ## Build a release in dist/: make dist IMAGE=registry.example/mesoscloud-operator:0.2.0
	@packaging/dist "$(IMAGE)" "$(VERSION)" "$(HOMEPAGE)"

docs: ## Regenerate the CRDs, docs/spec.md and the operator's manifests
	UPDATE_GENERATED=1 cargo test --workspace --test generated
	charts/render

clean: down ## Run `down`, and delete everything that cargo and the testbed have built
	@if command -v cargo >/dev/null; then cargo clean; else rm -rf target; fi
	$(TESTBED)/clean
