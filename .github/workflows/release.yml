# Makes a release of each tag such as v0.7.0: a Debian package and an archive of the programs for x86-64 and for arm64,
# with the script that makes them on any machine, and an archive of the lessons. Nothing is built unless the tagged
# commit passes the full tier of CI.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml
    with:
      tier: all

  build:
    needs: test
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # The programs need the glibc of the machine that they were built on, or a newer one.
    container:
      image: swift:6.3-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      - name: Test on this architecture too
        env:
          RAFT_LONG_TESTS: 1
          RAFT_OPTIMIZE: 1
        shell: bash
        # As in .ci/run, the tests that only compute run apart from those with a clock.
        run: |
          source .ci/checks.sh
          swift test --skip "$clockless"
          swift test --skip-build --filter "$clockless"
          swift test list --skip-build | .ci/check-test-list
      - run: ./run-cluster.sh package
      - name: Check that the tag is the version of the programs
        run: test -e "raft_${GITHUB_REF_NAME#v}_$(dpkg --print-architecture).deb"
      - run: ./run-cluster.sh package --from "$(swift build -c release --show-bin-path)" "raft-${GITHUB_REF_NAME#v}-linux-$(uname -m).tar.gz"
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.runner }}
          path: raft[-_]*
          if-no-files-found: error

  release:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          path: files
          merge-multiple: true
      - name: Write the lessons as web pages that open offline
        run: |
          mkdir programs
          tar -xzf files/raft-*-linux-x86_64.tar.gz -C programs --strip-components 1
          programs/raftsim --stories raft-lessons
          zip -qr "files/raft-${GITHUB_REF_NAME#v}-lessons.zip" raft-lessons
      - name: Publish the files, with the newest part of the changelog
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          (cd files && sha256sum -- * >SHA256SUMS)
          sed '1,2d; /^ -- /,$d' .packaging/changelog >notes
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes files/*
