# With --strict, a test that did not run is a failure. Only tests for another operating system are left out.
# test-results has the output of each tier, screenshots, and the product's debug logs of failed tests.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # As a contributor runs it: without root, so all engine tests are on Docker.
  core:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - uses: ./.github/actions/prepare
      - run: npm test -- --strict
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-core
          path: test-results

  # These runners cannot run Linux containers.
  without-docker:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: npm test -- lint types unit page --strict
        # PowerShell would drop the `--`.
        shell: bash
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-${{ matrix.os }}
          path: test-results

  merge:
    runs-on: ubuntu-latest
    timeout-minutes: 55
    strategy:
      fail-fast: false
      matrix:
        include:
          - tests: lint types unit page
          - tests: host built-in start
          - tests: journey --except journey/desktop.
          - tests: engine --shard 1/3 --except machines/late-ports
          - tests: engine --shard 2/3 --except machines/late-ports
          - tests: engine --shard 3/3 --except machines/late-ports
          # Their Docker comes from Debian unstable, so they guard each change, but block no release.
          - tests: engine journey machines/late-ports journey/desktop.
            optional: ${{ github.ref_type == 'tag' }}
    steps:
      - uses: actions/checkout@v7
        with:
          # Some tests run the code of earlier releases.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Python 3.15 comes from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
      - uses: ./.github/actions/prepare
      # The built-in engine, and the installation of clients, need root.
      - id: tests
        run: sudo env "PATH=$PATH" CI=true npm run test:merge -- --strict ${{ matrix.tests }}
        timeout-minutes: 45
        continue-on-error: ${{ matrix.optional == true }}
      - if: steps.tests.outcome == 'failure'
        run: echo "::warning::Tests failed that block no release (${{ matrix.tests }})."
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-merge-${{ strategy.job-index }}
          path: test-results

  # Every night, on request, and for a release.
  release:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 140
    env:
      NO_OTHER_ENGINES: --except engine-current-docker --except engine-podman
      NO_OPTIONAL_FILES: >-
        --except machines/current --except machines/rootless --except machines/desktop --except machines/late-ports
        --except startup/real-images
    strategy:
      fail-fast: false
      matrix:
        include:
          - tests: unit page
          - tests: host built-in
          - tests: start
          - tests: endurance
          - tests: kubernetes
          - tests: windows
          - tests: journey --shard 1/2
          - tests: journey --shard 2/2
          - tests: engine --shard 1/6 $NO_OTHER_ENGINES $NO_OPTIONAL_FILES
          - tests: engine --shard 2/6 $NO_OTHER_ENGINES $NO_OPTIONAL_FILES
          - tests: engine --shard 3/6 $NO_OTHER_ENGINES $NO_OPTIONAL_FILES
          - tests: engine --shard 4/6 $NO_OTHER_ENGINES $NO_OPTIONAL_FILES
          - tests: engine --shard 5/6 $NO_OTHER_ENGINES $NO_OPTIONAL_FILES
          - tests: engine --shard 6/6 $NO_OTHER_ENGINES $NO_OPTIONAL_FILES
          - tests: engine --on podman
          # These report, but block no release: Debian unstable and Bitnami's legacy images can change or vanish any day.
          - tests: engine --on current-docker
            optional: true
          - tests: engine machines/current machines/rootless machines/desktop machines/late-ports $NO_OTHER_ENGINES
            optional: true
          - tests: engine startup/real-images $NO_OTHER_ENGINES
            optional: true
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Python 3.15, Podman, and Node for Windows and for the oldest VS Code come from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
      - uses: ./.github/actions/prepare
      # The runners have cgroup v2, on which the tests cannot start a Kubernetes of their own.
      - uses: helm/kind-action@v1
        if: matrix.tests == 'kubernetes'
        with:
          cluster_name: test
      - name: Give the cluster the images of the tests
        if: matrix.tests == 'kubernetes'
        # With the containerd image store, `kind load docker-image` also asks for the platforms that were not pulled.
        run: |
          for image in redis:8.0 valkey/valkey:8.1; do
            docker pull "$image"
            docker save --platform linux/amd64 --output "$RUNNER_TEMP/image.tar" "$image"
            kind load image-archive "$RUNNER_TEMP/image.tar" --name test
          done
      - id: tests
        run: sudo env "PATH=$PATH" "LAB_KUBECONFIG=$HOME/.kube/config" CI=true npm run test:release -- --strict ${{ matrix.tests }}
        timeout-minutes: 120
        continue-on-error: ${{ matrix.optional == true }}
      - if: steps.tests.outcome == 'failure'
        run: echo "::warning::Tests failed that block no release (${{ matrix.tests }})."
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-release-${{ strategy.job-index }}
          path: test-results
