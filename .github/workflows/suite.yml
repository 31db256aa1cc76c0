name: Suite
on:
  workflow_call:
    inputs:
      gate:
        description: Run the gate instead of the full suite
        type: boolean
        default: false
      changed:
        description: Run only the parts that the last commit concerns
        type: boolean
        default: false
      soak:
        description: A part of `tests/run --soak` to run instead of the suite
        type: string
        default: ""
      exact-features:
        description: Build each generated project with only its own features
        type: boolean
        default: false
      update:
        description: Run `cargo update` first
        type: boolean
        default: false
permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # The suite installs Debian's packages, and some tests create network namespaces.
    container:
      image: rust:bookworm
      options: --privileged --init --shm-size 6g
    steps:
      - uses: actions/checkout@v5
        with:
          # The parts `upgrade` and `released-manual` need the previous release. A pull request is
          # checked out as a merge, whose first parent is the base.
          fetch-depth: 0
      - uses: ./.github/actions/rust
        with:
          cache: ${{ inputs.gate && 'gate' || 'suite' }}
          save: ${{ !inputs.soak && !inputs.update && !inputs.exact-features }}
      - uses: actions/cache@v4
        with:
          path: ~/.cache/doudou
          key: tools-${{ hashFiles('tests/suite/downloads.sh') }}-${{ inputs.soak != '' }}-${{ inputs.gate }}
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: inputs.soak == '' && !inputs.gate
        uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - if: inputs.update
        run: cargo update
      - if: inputs.gate
        run: .ci/run
      - if: ${{ !inputs.gate }}
        run: tests/run ${PART:+--soak "$PART"} ${BASE:+--changed "$BASE"}
        env:
          BASE: ${{ inputs.changed && 'HEAD^' || '' }}
          PART: ${{ inputs.soak }}
          DOUDOU_EXACT_FEATURES: ${{ inputs.exact-features && '1' || '' }}
