name: Prepare an Ubuntu runner
description: Installs the programs that the tests cannot install without root, or not from Ubuntu.

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v7
      with:
        go-version: "1.27"
        cache: false
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    - shell: bash
      run: |
        sudo apt-get update
        sudo apt-get install --yes --no-install-recommends redis-tools python3-redis busybox gettext-base
    - name: Offer the runner's Compose as docker-compose, which runs the exported projects
      shell: bash
      run: |
        plugin=$(docker info --format '{{range .ClientInfo.Plugins}}{{if eq .Name "compose"}}{{.Path}}{{end}}{{end}}')
        sudo install "$plugin" /usr/local/bin/docker-compose
