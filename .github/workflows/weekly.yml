name: Newest dependencies
on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  suite:
    uses: ./.github/workflows/suite.yml
    with:
      update: true

  # Shows whether the exact versions of sqlx and garde can be raised, on the newest Rust.
  unpinned:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: rustup update stable && rustup default stable
      - run: sed -Ei '/^(sqlx|garde) =/s/"=/"/' Cargo.toml
      - run: cargo update && cargo test --no-fail-fast

  # New projects start from the committed lock file, so this job doesn't update it.
  advisories:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories
          arguments: --workspace --all-features
