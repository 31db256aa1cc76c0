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
# The test programs that this run builds. Empty means all.
built=''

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
    local program options=()
    [[ ! -e $scratch/core ]] || return 0
    for program in $built; do
        options+=(--test "$program")
    done
    build_binaries
    record programs "${WORKSPACE[@]}" "${options[@]:---tests}"
    record core "${CLIPPY[@]}" --tests
}

# tests_of_core PROGRAM: prints options that skip the tests which the part `core` runs in a program.
tests_of_core() {
    if is_selected core && compgen -G "$scratch/core/$1-*" >/dev/null; then
        bash "$scratch/core/$1"-* --list | sed -n 's/^\(.*\): test$/--skip=\1/p'
    fi
}

# The names of the tests that need an idle machine begin with `timed_`.
TIMED=::timed_

# run_tests 'PROGRAM...' [ARGUMENT...]: like `run_programs`, but without those tests.
run_tests() { run_programs "$@" --skip="$TIMED"; }

# run_programs 'PROGRAM...' [ARGUMENT...]: runs test programs with these arguments for their harness.
run_programs() {
    local program status=0
    build_binaries
    for program in $1; do
        compgen -G "$scratch/programs/$program-*" >/dev/null || record programs "${WORKSPACE[@]}" --test "$program"
        echo "Running $program ${*:2}"
        bash "$scratch/programs/$program"-* "${@:2}" || status=$?
    done
    return "$status"
}

# run_tests_except 'PROGRAM...': runs all other programs, unless `cargo test` runs the same file. If
# that builds a program with fewer features, only the further tests run.
run_tests_except() {
    local script file repeated status=0
    record_all
    for script in "$scratch"/programs/*; do
        file=${script##*/}
        if [[ " $1 " != *" ${file%-*} "* && ! -e $scratch/core/$file ]]; then
            echo "Running ${file%-*}"
            mapfile -t repeated < <(tests_of_core "${file%-*}")
            bash "$script" ${repeated[0]:+--exact} "${repeated[@]:---skip=$TIMED}" || status=$?
        fi
    done
    return "$status"
}
