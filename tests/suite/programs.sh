# shellcheck shell=bash
# Builds the test programs, and runs them without cargo.
#
# While a test compiles a project, every cargo command waits for the target folder's lock. So cargo
# is asked only once, in advance, how to start each program.

# Clippy is a whole compiler, so one build serves the lints and the tests.
CLIPPY=(--config 'build.rustc-workspace-wrapper="clippy-driver"' --locked)
# Any other selection of packages would change the features, and compile the crates again.
WORKSPACE=(--workspace "${CLIPPY[@]}")
# Tests then take the workspace's programs as they are. Built alone, they would have other features.
export DOUDOU_WORKSPACE_BUILT=1

# Builds the programs that tests and tools start, and keeps cargo's list of artifacts.
build_binaries() {
    [[ ! -e $scratch/artifacts ]] || return 0
    # With an example, the dependencies get the features that they have in tests.
    cargo build "${WORKSPACE[@]}" --quiet --bins --example caller --message-format json-render-diagnostics >"$scratch/building"
    mv "$scratch/building" "$scratch/artifacts"
}

# record FOLDER OPTION...: builds test programs, and writes a script for each to $scratch/FOLDER.
record() {
    mkdir -p "$scratch/$1"
    DOUDOU_RECORDS=$scratch/$1 cargo test --config "target.'cfg(all())'.runner = ['tests/suite/record']" "${@:2}"
}

record_all() {
    [[ ! -e $scratch/core ]] || return 0
    build_binaries
    record programs "${WORKSPACE[@]}" --tests
    record core "${CLIPPY[@]}" --tests
}

# run_tests 'PROGRAM...' [ARGUMENT...]: runs test programs with these arguments for their harness.
run_tests() {
    local program status=0
    build_binaries
    for program in $1; do
        compgen -G "$scratch/programs/$program-*" >/dev/null || record programs "${WORKSPACE[@]}" --test "$program"
        echo "Running $program ${*:2}"
        bash "$scratch/programs/$program"-* "${@:2}" || status=$?
    done
    return "$status"
}

# run_tests_except 'PROGRAM...': runs all other programs, unless `cargo test` runs the same file.
run_tests_except() {
    local script file status=0
    record_all
    for script in "$scratch"/programs/*; do
        file=${script##*/}
        if [[ " $1 " != *" ${file%-*} "* && ! -e $scratch/core/$file ]]; then
            echo "Running ${file%-*}"
            bash "$script" || status=$?
        fi
    done
    return "$status"
}
