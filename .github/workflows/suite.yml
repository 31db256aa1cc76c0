name: Suite
on:
  workflow_call:
    inputs:
      update:
        description: Run `cargo update` first
        type: boolean
        default: false
permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: echo "parts=$(tests/run --list | jq -Rcn '[inputs]')" >> "$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    name: ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # The suite installs Debian's packages, and some tests create network namespaces.
    container:
      image: rust:bookworm
      options: --privileged --init --shm-size 6g
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/rust
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: matrix.part == 'clients'
        uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - if: inputs.update
        run: cargo update
      - run: tests/run "$PART"
        env:
          PART: ${{ matrix.part }}
