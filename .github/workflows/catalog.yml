# Runs each cure of docs/client-libraries.md with its real framework or client.
name: Catalog

on:
  schedule:
    - cron: "43 4 * * 0"
  pull_request:
    paths:
      - src/drills/programs/advice/**
      - test/engine/drills/programs/catalog/**
  push:
    branches: [main]
    paths:
      - src/drills/programs/advice/**
      - test/engine/drills/programs/catalog/**
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  catalog:
    runs-on: ubuntu-latest
    timeout-minutes: 140
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - uses: ./.github/actions/prepare
      # The built-in engine, and the installation of clients, need root.
      - run: sudo env "PATH=$PATH" CI=true npm run test:all -- --strict engine --on built-in programs/catalog/
        timeout-minutes: 120
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-catalog
          path: test-results
