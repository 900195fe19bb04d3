# Runs the parts of `make test` as parallel jobs. actionlint checks this workflow, but it has not run on GitHub.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    name: ${{ matrix.part }} ${{ matrix.kubernetes }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {part: lint}
          - {part: unit simulation}
          - {part: integration marathon}
          - {part: oldest-apiserver}
          - {part: apiserver, kubernetes: "1.35"}
          # On kind, with the oldest and the newest Kubernetes.
          - {part: e2e, kubernetes: "1.30"}
          - {part: e2e, kubernetes: "1.35"}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      # A runner has about 14 GB of free disk, and a cluster with its builds needs 15.
      - run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - run: make test
        env:
          PART: ${{ matrix.part }}
          MESOSCLOUD_KUBERNETES: ${{ matrix.kubernetes }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ strategy.job-index }}
          path: |
            target/e2e
            ~/.cache/mesoscloud/logs
