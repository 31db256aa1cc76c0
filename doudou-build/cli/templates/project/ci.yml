name: CI
on: [push, pull_request]
permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
@services@    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # `doudou diff` reads an earlier commit
      - name: Install Rust
        run: rustup update stable && rustup default stable
      - name: Test
        run: cargo test --workspace
@database@      - name: Install the doudou command that matches the project's crates
        run: |
          runtime=$(cargo metadata --format-version 1 | jq 'first(.packages[] | select(.name == "doudou-rt"))')
          command=$(dirname "$(echo "$runtime" | jq -r .manifest_path)")/../doudou-build/cli
          if [ -d "$command" ]; then
            cargo install --locked --path "$command" --profile tool
          else
            cargo install --locked doudou --version "$(echo "$runtime" | jq -r .version)" --debug
          fi
      - name: Find changes that break callers
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: |
          if git cat-file -e "$BASE^{commit}" 2> /dev/null; then
            doudou diff --all "$BASE"
          else
            echo "There is no earlier commit to compare with."
          fi
