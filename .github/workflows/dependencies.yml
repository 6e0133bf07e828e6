# Submits the resolved libraries, so that Dependabot's alerts also cover transitive ones and versions from a BOM.
name: Dependencies

on:
  push:
    branches: [main]

permissions:
  contents: write

jobs:
  submit:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - uses: advanced-security/maven-dependency-submission-action@v6.0.1
