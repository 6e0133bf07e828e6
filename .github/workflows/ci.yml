name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check the version of a release
        if: github.ref_type == 'tag'
        run: .ci/check-version "$GITHUB_REF_NAME"
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # Chromium's sandbox needs user namespaces, which Ubuntu denies to the runner's Chromium because it has no AppArmor profile.
      - name: Permit the sandbox of the browser tests
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - name: Use the wrapper's Maven
        run: ./mvnw -v | sed -n 's#^Maven home: \(.*\)#\1/bin#p' >> "$GITHUB_PATH"
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-reports
          path: |
            **/target/surefire-reports
            **/target/failsafe-reports

  # The README's first command on other platforms. Without JAVA_HOME, the launcher has to find the JDK itself.
  demo:
    name: Demo on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        include:
          - os: macos-15
            java-directory: /usr/bin
          - os: ubuntu-24.04-arm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - name: Use the wrapper's Maven
        run: ./mvnw -v | sed -n 's#^Maven home: \(.*\)#\1/bin#p' >> "$GITHUB_PATH"
      - name: Run the demo
        env:
          JAVA_DIRECTORY: ${{ matrix.java-directory }}
        run: env -u JAVA_HOME PATH="${JAVA_DIRECTORY:+$JAVA_DIRECTORY:}$PATH" ./pbft demo
