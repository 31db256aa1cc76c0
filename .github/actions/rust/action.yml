name: Install Rust
description: Installs the minimum Rust version of Cargo.toml, with rustfmt and clippy, and restores compiled dependencies
inputs:
  cache:
    description: The name of the cache, which jobs with the same build share. Without one, nothing is cached.
    default: ""
  save:
    description: Whether this job may write the cache
    default: "true"
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
        rustup toolchain install "$version" --profile minimal --component clippy,rustfmt --no-self-update
        rustup default "$version"
    - if: inputs.cache != ''
      uses: Swatinem/rust-cache@v2
      with:
        shared-key: ${{ inputs.cache }}
        save-if: ${{ inputs.save == 'true' && github.ref == 'refs/heads/main' }}
