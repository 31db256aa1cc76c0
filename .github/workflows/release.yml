name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
defaults:
  run:
    shell: bash

jobs:
  build:
    strategy:
      matrix:
        # A fixed image, because a program needs the glibc that it was built with.
        os: [ubuntu-24.04, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/rust
      - name: Check that the tag is the version of the crates
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Build both commands
        run: |
          export DOUDOU_RELEASE_SOURCE="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY#$GITHUB_SHA"
          cargo build --locked --release --package doudou --package doudou-ddl --bins
      - name: Pack them
        run: |
          name=doudou-$GITHUB_REF_NAME-$(rustc --print host-tuple)
          suffix=
          if [[ $RUNNER_OS == Windows ]]; then suffix=.exe; fi
          mkdir "$name"
          cp target/release/{doudou,doudou-ddl}"$suffix" LICENSE-* "$name"
          "$name/doudou" --version
          "$name/doudou-ddl" --version
          tar czf "$name.tar.gz" "$name"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.os }}
          path: "*.tar.gz"

  draft:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: |
          sha256sum -- *.tar.gz > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*.tar.gz SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
