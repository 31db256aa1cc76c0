name: Manual
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency: pages

jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/rust
        with:
          cache: manual
      - run: sudo apt-get update && sudo apt-get install --yes protobuf-compiler libprotobuf-dev
      - run: cargo install --locked mdbook --version 0.5.2
      - run: mdbook build
      - name: Add the API documentation under /api
        run: |
          cargo doc --locked --no-deps --lib --all-features
          python3 tests/tools/site/api.py target/book target/doc
      - run: python3 tests/tools/site/check.py target/book
      - uses: actions/upload-pages-artifact@v4
        with:
          path: target/book

  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v4
