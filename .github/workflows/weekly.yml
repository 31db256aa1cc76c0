name: Weekly
on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
      # Citus needs a cluster that the suite can't install.
      - id: list
        run: echo "parts=$(tests/run --soak --except citus --list | jq -Rcn '[inputs]')" >> "$GITHUB_OUTPUT"

  # The part `benches` compiles the benchmarks and the fuzz targets.
  soak:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    uses: ./.github/workflows/suite.yml
    with:
      soak: ${{ matrix.part }}

  exact-features:
    uses: ./.github/workflows/suite.yml
    with:
      exact-features: true

  newest-dependencies:
    uses: ./.github/workflows/suite.yml
    with:
      update: true

  newest-rust:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: rustup update stable && rustup default stable
      - run: cargo update
      - uses: Swatinem/rust-cache@v2
      - run: cargo test --no-fail-fast

  # New projects start from the committed lock file, so this job doesn't update it.
  advisories:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories
          arguments: --workspace --all-features
