# The tags that users pull move to new releases without any change here. Raise DEFAULT_IMAGE once a newer one passes.
name: Official images

on:
  schedule:
    - cron: "17 4 * * 1,4"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  core:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        image:
          - redis:8.8
          - redis:8
          - redis:8-alpine
          - redis:latest
          - redis:alpine
          - valkey/valkey:9
          - valkey/valkey:9-alpine
          - valkey/valkey-bundle:9
    env:
      LAB_IMAGE: ${{ matrix.image }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - uses: ./.github/actions/prepare
      - run: npm test -- engine --on docker --strict
      - name: Test the main job, from the installed package
        if: ${{ !cancelled() }}
        run: npm run test:release -- engine engine/cli/machines/main-job.test.ts --on docker --strict
      - name: Test the modules that the image loads
        if: ${{ !cancelled() && startsWith(matrix.image, 'redis:') }}
        env:
          LAB_MODULES_IMAGE: ${{ matrix.image }}
        run: npm run test:all -- engine engine/topologies/modules/ --on docker --strict
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-${{ strategy.job-index }}
          path: test-results
