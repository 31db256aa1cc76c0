# shellcheck shell=bash
# The variables of the gate and the full suite.

# A CI build is never repeated, so incremental state and many small units would only cost time.
[[ -z ${CI:-} ]] || export CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_{,BUILD_OVERRIDE_}CODEGEN_UNITS=4
# With huge pages, rustc's allocator makes it about a tenth faster.
export MALLOC_CONF=${MALLOC_CONF:-thp:always,metadata_thp:always}
# Many tests mostly wait for other processes, so use more threads than cores.
export RUST_TEST_THREADS=${RUST_TEST_THREADS:-$(($(getconf _NPROCESSORS_ONLN) * 2))}
# The tests' database servers create thousands of tables. That is cheaper in memory, if 4 GiB are free.
if [[ -w /dev/shm ]] && (($(df -Pk /dev/shm | awk 'END { print $4 }') > 4 << 20)); then
    export DOUDOU_SERVER_FILES=${DOUDOU_SERVER_FILES:-/dev/shm}
fi
