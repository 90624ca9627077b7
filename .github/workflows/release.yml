# .github/RELEASING.md has the checklist, and the settings that publishing needs.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: node scripts/prepare-release.mjs "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" > release-notes.md
      - run: npm run package
      - run: npm run package:npm
      - uses: actions/upload-artifact@v7
        with:
          name: release
          if-no-files-found: error
          path: |
            *.vsix
            *.tgz
            release-notes.md

  test:
    # A wrong tag should fail in a minute, not after the tests.
    needs: build
    uses: ./.github/workflows/test.yml

  attach:
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" ./*.vsix ./*.tgz --repo "$GITHUB_REPOSITORY" --verify-tag --notes-file release-notes.md
        env:
          GH_TOKEN: ${{ github.token }}

  npm:
    needs: attach
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - uses: actions/setup-node@v7
        with:
          # Trusted publishing needs npm 11.5.1 or later, which Node 26 includes.
          node-version: 26
          check-latest: true
          package-manager-cache: false
          registry-url: https://registry.npmjs.org
      - name: Publish the npm package
        env:
          TRUSTED: ${{ vars.NPM_TRUSTED_PUBLISHING }}
        run: |
          if [ "$TRUSTED" = true ]; then
            npm publish ./*.tgz
          else
            echo "::notice::Dry run: the variable NPM_TRUSTED_PUBLISHING is not true."
            npm publish ./*.tgz --dry-run
          fi

  marketplace:
    needs: attach
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci --ignore-scripts
      - uses: actions/download-artifact@v8
        with:
          name: release
      - name: Publish the extension
        env:
          TRUSTED: ${{ vars.MARKETPLACE_TRUSTED_PUBLISHING }}
        run: |
          if [ "$TRUSTED" = true ]; then
            node_modules/.bin/vsce publish --oidc --packagePath ./*.vsix
          else
            echo "::notice::Dry run: the variable MARKETPLACE_TRUSTED_PUBLISHING is not true."
            unzip -l ./*.vsix
          fi

  open-vsx:
    needs: attach
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          package-manager-cache: false
      - name: Publish the extension for Cursor and VSCodium
        env:
          OVSX_PAT: ${{ secrets.OVSX_PAT }}
        run: |
          if [ -n "$OVSX_PAT" ]; then
            npx --yes ovsx@1.5.0 publish ./*.vsix
          else
            echo "::notice::Skipped: the secret OVSX_PAT is not set."
          fi
