# shellcheck shell=bash
# The parts of the suite. The function `part_NAME` runs the part NAME.

# A run without named parts begins with these, which compile the workspace.
FIRST=(fmt core clippy)
# These compile projects in one target folder, so they run one after another, beside the rest.
PROJECTS=(command editor packages typescript deploy upgrade released-manual defaults)
COMPILING=(readme "${PROJECTS[@]}")
# The rest is a queue. The longest parts come first, so that no core is idle at the end.
# `doc` needs the target folder before the projects lock it, and `migrations` once they are built.
# The tests of timeouts and overload come after those, because the compilers would starve them.
# `site` waits for the API pages of `doc`, so it must come later.
QUEUED=(doc orm releases simulator migrations lower-case growth distributed processes runtime contract stored orm-sqlx import
    apps schemathesis clients tokens grpc documents site repository deny workflows)
# This one runs last, when the machine is idle.
ALONE=timed
PARTS=("${FIRST[@]}" "${PROJECTS[@]}" "${QUEUED[@]}" "$ALONE")

SIMULATOR=(--profile simulation --package doudou-cluster --locked --lib)

# Prints the programs that a part needs from system packages.
programs_of() {
    local build='cc protoc' basic='curl git ip kill openssl python3 script sqlite3 unshare'
    local servers="$build $basic faketime"
    ! selects mariadb || servers+=' mariadb-install-db'
    ! selects postgres || servers+=' pg_createcluster pgbouncer'
    case $1 in
    fmt | workflows) ;;
    core | defaults | deny | simulator) echo cc ;;
    clippy | contract | doc) echo "$build" ;;
    documents) echo python3 ;;
    site) echo "$build chromium python3" ;;
    growth | soak-growth) echo "$build valgrind" ;;
    clients | editor | http | import | readme | repository | schemathesis) echo "$build $basic" ;;
    grpc | packages) echo "$build $basic nginx" ;;
    runtime) echo "$build $basic etcd" ;;
    lower-case | migrations) echo "$servers pt-online-schema-change" ;;
    mysql-* | orm | orm-sqlx | random-sample | releases | stored) echo "$servers" ;;
    postgres-sample) echo "$servers pg_createcluster" ;;
    upgrade) echo "$build $basic mariadb-install-db pg_createcluster" ;;
    released-manual) echo "$servers redis-server" ;;
    timed) echo "$servers wrk" ;;
    command) echo "$servers nginx" ;;
    apps) echo "$servers chromium nginx redis-server" ;;
    distributed | tokens | typescript) echo "$servers chromium nginx" ;;
    processes) echo "$servers chromium etcd nginx wrk" ;;
    deploy) ((EUID != 0)) || echo "$build $basic buildah busybox etcd mariadb-install-db" ;;
    soak-benches) echo "$build c++ mariadb_config pkg-config" ;;
    soak-clusters) echo "$servers galera pgpool rsync" ;;
    soak-failover) echo "$servers etcd galera patroni rsync" ;;
    soak-windows-*) echo "$servers mariadb-install-db wine x86_64-w64-mingw32-gcc" ;;
    soak-zones) echo "$servers javac mvn" ;;
    soak-*) echo "$servers chromium etcd nats-server nginx pt-online-schema-change wrk" ;;
    esac
}

# download PART: fetches what a part needs besides system packages.
download() {
    case $1 in
    apps | command | distributed | lower-case | migrations | mysql-* | orm | orm-sqlx | processes | random-sample | released-manual | releases | stored | timed | tokens | soak-*)
        install_servers
        ;;&
    command) install_command_tools ;;
    editor) install_editor ;;
    upgrade) DOUDOU_DATABASES=mysql install_servers ;;
    # Some tests build packages of their own, without the network.
    packages | readme | repository | typescript) cargo fetch --locked ;;&
    documents | typescript) install_tools validate ;;
    clients | import | schemathesis) install_tools "$1" ;;
    grpc) install_grpc_tools ;;
    runtime) PATH=$consul/bin:$PATH type consul &>/dev/null || conda_install "$consul" "consul=$CONSUL" ;;
    tokens)
        install_tools provider
        install_tools mcp
        ;;
    # The part reports a skip if that fails.
    deploy) ((EUID != 0)) || install_kubernetes || true ;;
    esac
}

# lint ARGUMENT...: runs cargo, and fails if the compiler warns. `-D warnings` would also keep the
# tests from being built.
lint() {
    local log=$scratch/lints-$BASHPID
    cargo "$@" --color "$colour" 2>&1 | tee "$log"
    if grep -qE 'generated [0-9]+ warning' "$log"; then
        echo "error: warnings are not allowed" >&2
        return 1
    fi
}

# skip PART REASON
skip() {
    echo "skipped, because $2"
    printf '%s\t%s\n' "$1" "$2" >>"$DOUDOU_SKIPS"
}

part_fmt() { cargo fmt --all --check -- --color "$colour"; }

part_core() { cargo test "${CLIPPY[@]}" --no-fail-fast; }

part_clippy() {
    lint test "${CLIPPY[@]}" --no-run
    [[ -z $built ]] || export DOUDOU_PROGRAMS=$built RUSTC_WRAPPER=$PWD/tests/suite/lint-only
    lint build "${WORKSPACE[@]}" --all-targets --keep-going
}

# Some code exists only without the optional features.
part_defaults() {
    lint check --package doudou-rt "${CLIPPY[@]}"
    RUSTDOCFLAGS="-D warnings" cargo doc --package doudou-rt --no-deps "${CLIPPY[@]}"
}

# A new test program runs here, unless another part names it.
part_runtime() {
    PATH=$consul/bin:$PATH run_tests_except 'command conduit contract distributed grpc guide guides limits migrations orm processes projects stored'
}

part_contract() { run_tests 'contract limits'; }

# on_servers 'PROGRAM...' [ARGUMENT...]: runs programs that start database servers.
on_servers() {
    # shellcheck disable=SC2046 # a list of words
    run_tests "$@" $(unselected_tests)
}

part_processes() {
    # Check that the installed browser can open a page.
    tests/tools/browser/open "data:text/html,<title>ready</title>" | grep -F '"title": "ready"'
    on_servers processes
}

part_apps() { on_servers 'guides conduit guide'; }

part_stored() { on_servers stored; }

# The modules of the program `migrations` that use the ORM.
RELEASES=(conversions:: releases::)

part_migrations() { on_servers migrations "${RELEASES[@]/#/--skip=}"; }

part_releases() { DOUDOU_PRODUCTION=1 on_servers migrations "${RELEASES[@]}"; }

# Both of these parts again, on a MySQL that ignores the letter case of table names, as on Windows.
part_lower-case() {
    if selects mysql; then
        DOUDOU_LOWER_CASE=1 DOUDOU_DATABASES=mysql on_servers migrations --skip={conversions::,sqlite::,on_sqlite}
    else
        skip lower-case 'DOUDOU_DATABASES omits MySql'
    fi
}

part_orm() {
    # shellcheck disable=SC2046 # a list of words
    DOUDOU_PRODUCTION=1 on_servers orm $(tests_of_core quick | sed -n '/::sqlite::/p')
}

part_distributed() { DOUDOU_PRODUCTION=1 on_servers distributed; }

# on_sqlx PROGRAM [ARGUMENT...]: runs tests without the pipeline. Those that it skips don't connect to
# PostgreSQL.
on_sqlx() {
    DB_PIPELINE=false DOUDOU_DATABASES=postgres on_servers "$@" --skip={sqlite::,on_sqlite}
}

# The modules that depend most on the driver. `tests/run --soak sqlx` runs all.
part_orm-sqlx() {
    if selects postgres; then
        on_sqlx orm basics:: cancellation:: faults:: kept:: lent:: running:: sessions:: triggers::
    else
        skip orm-sqlx 'DOUDOU_DATABASES omits Postgres'
    fi
}

# The tests that a stall of the machine would fail. `run_tests` leaves them out elsewhere.
part_timed() {
    run_programs 'distributed guides orm processes runtime' --test-threads=1 "$TIMED"
}

part_command() {
    local status=0
    # These compile both shared builds. Other tests would keep polling their services meanwhile.
    run_tests command database:: || status=$?
    PATH=$traefik/bin:$PATH run_tests command --skip database:: && return "$status"
}

part_editor() {
    local library=lib/rustlib/src/rust/library
    build_binaries
    [[ -d $(rustc --print sysroot)/$library ]] || export RUST_SRC_PATH=$rust_source/$library
    PATH=$analyzer/bin:$PATH python3 -B tests/tools/editor/check.py "$target"
}

part_packages() { run_tests projects packages::; }

part_growth() { run_tests projects growth::; }

part_repository() { run_tests projects --skip={growth::,packages::}; }

part_clients() {
    build_binaries
    "$tools/clients/venv/bin/python" tests/tools/clients/check.py "$target/debug/kitchen-sink"
}

part_grpc() {
    run_tests grpc
    PATH=$grpcurl/bin:$tools/mcp/venv/bin:$PATH \
        "$tools/grpc/venv/bin/python" -B tests/tools/grpc/check.py "$target/debug/rpc-sink"
}

part_schemathesis() {
    local program services=()
    shopt -s nullglob
    build_binaries
    services+=("$target/debug/example-svc")
    # The programs of one file are services of golden cases; those in folders are for other tests.
    for program in tests/http/src/bin/*.rs; do
        program=$(basename "$program" .rs)
        services+=("$target/debug/$program")
    done
    "$tools/schemathesis/venv/bin/python" tests/tools/schemathesis/check.py "${services[@]}"
}

part_tokens() { on_servers guides --ignored --skip kubernetes::; }

part_import() {
    build_binaries
    "$tools/import/venv/bin/python" -B tests/tools/import/check.py <"$scratch/artifacts"
}

part_typescript() {
    run_tests 'command contract processes' --ignored senders:: typescript:: web:: gateway:: desk::
}

part_deploy() {
    local reason
    # The programs live in namespaces of their own, which end them and keep them off the network.
    local private=(unshare --net --mount --pid --fork --kill-child --mount-proc)
    if ! "${private[@]}" ip link add name bridge0 type bridge 2>/dev/null; then
        reason='it needs root, iproute2 and the right to create namespaces'
    elif ! install_kubernetes; then
        reason="Kubernetes or Compose can't be installed"
    else
        cargo fetch --locked
        build_binaries
        PATH=$kubernetes/bin:$PATH:/usr/sbin TMPDIR=$scratch \
            "${private[@]}" python3 -B tests/tools/deploy/check.py "$target"
        return
    fi
    skip deploy "$reason"
}

part_upgrade() {
    build_binaries
    python3 -B tests/tools/upgrade/check.py "$target"
}

part_released-manual() {
    build_binaries
    python3 -B tests/tools/upgrade/manual.py "$target"
}

part_doc() {
    DOUDOU_API_PAGES=$scratch/api RUSTDOC=$PWD/tests/tools/rustdoc \
        cargo test "${WORKSPACE[@]}" --doc --no-fail-fast
}

part_documents() {
    local documents
    shopt -s nullglob
    documents=(tests/http/cases/*/openapi{,-3.1}.json)
    if ((${#documents[@]} == 0)); then
        echo "error: no document matches tests/http/cases/*/openapi{,-3.1}.json: nothing was checked" >&2
        return 1
    fi
    "$tools/validate/venv/bin/python" tests/tools/validate/check.py "${documents[@]}"
}

part_site() {
    PATH=$mdbook/bin:$PATH
    if command -v mdbook >/dev/null || conda_install "$mdbook" "mdbook=$MDBOOK"; then
        if is_selected doc; then await_part doc >/dev/null; else part_doc; fi
        mdbook build --dest-dir "$target/book"
        python3 -B tests/tools/site/api.py "$target/book" "$scratch/api"
        python3 -B tests/tools/site/check.py "$target/book"
        python3 -B tests/tools/site/searchbox.py "$target/book"
    else
        skip site 'it needs mdbook or micromamba'
    fi
}

part_simulator() {
    simulate --skip soak
}

# simulate [FILTER...]: runs the cluster simulator, optimised and without tokio.
simulate() {
    cargo test "${SIMULATOR[@]}" -- --ignored --nocapture "$@"
}

part_deny() {
    install_deny
    # It asks for every platform's dependencies and may not download them itself.
    cargo fetch --locked
    "$deny/bin/cargo-deny" --offline check licenses bans sources
}

part_workflows() {
    PATH=$actionlint/bin:$PATH
    if command -v actionlint >/dev/null || conda_install "$actionlint" "actionlint=$ACTIONLINT" shellcheck; then
        actionlint .github/workflows/*.yml
    else
        skip workflows 'it needs actionlint or micromamba'
    fi
}
