# shellcheck shell=bash
# The long tests, and the full form of those that the suite samples. Split a part before it takes
# half an hour on two cores.

SOAK_PARTS=(benches server simulator growth features layouts sqlx macos manual packaging protocols gateway tokens large-table edits
    edits-{1..4} renames routes tools killed properties repeated conversions-{mariadb,mysql,postgres,sqlite} differential tenants plans topics drivers cancels
    history zones citus clusters failover replicas direct pooler{,-sqlx} router mysql-{8.0,9.6} postgres-{14,18} years-{mariadb,mysql,postgres,sqlite}-{1..4}
    windows-{tests,programs})
# The duration of the tests that run until they are stopped, in seconds.
SOAK=300
# The slowest tests of `edits`, which run in batches.
RANDOM_EDITS=(edits::random_ edits::moves::random_)

# soak PART
soak() {
    local database batch folder
    IFS=- read -r _ database batch <<<"$1"
    case $1 in
    benches)
        for folder in benches fuzz; do
            cargo fmt --manifest-path "tests/$folder/Cargo.toml" --all --check
            lint check --manifest-path "tests/$folder/Cargo.toml" --target-dir "$target" --all-targets "${WORKSPACE[@]}"
        done
        ;;
    server)
        download schemathesis
        DOUDOU_SOAK=$SOAK part_schemathesis
        DOUDOU_SOAK=$SOAK run_tests processes --nocapture soak::
        ;;
    simulator) DOUDOU_SOAK=$SOAK simulate ;;
    growth) DOUDOU_SOAK=1 run_tests projects growth::tables:: ;;
    features)
        for database in mysql postgres sqlite; do
            lint check --package doudou-db --no-default-features --features "$database" "${CLIPPY[@]}"
        done
        (unset DOUDOU_WORKSPACE_BUILT && run_tests processes example::)
        # That has replaced the workspace's programs.
        rm "$scratch/artifacts"
        ;;
    layouts) run_tests projects --ignored ;;
    sqlx) with_orm on_sqlx ;;
    macos) tests/tools/macos ;;
    windows-*)
        tests/tools/windows/setup "$windows"
        python3 -B "tests/tools/windows/${1#windows-}.py" "$windows" "$target/windows"
        ;;
    manual | packaging)
        install_grpc_tools
        run_tests command --ignored "$1::"
        ;;
    protocols) DOUDOU_SOAK=10 run_tests 'contract grpc' no_document encoding:: mirror::values ;;
    gateway)
        install_command_tools
        DOUDOU_ROUNDS=10 PATH=$traefik/bin:$PATH run_tests command nginx_and_traefik
        ;;
    tokens)
        install_kubernetes
        install_tools validate
        install_tools provider
        PATH=$kubernetes/bin:$PATH DOUDOU_SOAK=1 run_tests guides --include-ignored logins:: kubernetes::
        ;;
    edits | killed | properties | repeated)
        DOUDOU_SOAK=500 run_tests migrations "$1::" --skip={releases::,renames::,routes::,tools::} "${RANDOM_EDITS[@]/#/--skip=}"
        ;;
    # A quarter of 500 edits is 13 seeds.
    edits-*) DOUDOU_SEED=$((${1#edits-} * 13 - 13)) DOUDOU_SOAK=125 run_tests migrations "${RANDOM_EDITS[@]}" ;;
    renames | routes | tools) DOUDOU_SOAK=200 run_tests migrations "edits::$1::" ;;
    conversions-*) DOUDOU_SOAK=1 run_tests migrations "conversions::on_$database" ;;
    large-table) DOUDOU_ROWS=5000000 run_tests migrations --nocapture a_killed_copy ;;
    differential) DOUDOU_ROUNDS=1 run_tests orm differential:: ;;
    tenants) DOUDOU_SOAK=200 run_tests orm tenants:: ;;
    plans) DOUDOU_ROWS=1000000 run_tests orm per_parent searches_use ;;
    topics)
        DOUDOU_ROUNDS=10 run_tests distributed proof::topics
        PATH=$PATH:/usr/sbin cargo test --manifest-path tests/benches/topics/Cargo.toml --locked --test relay
        ;;
    history) DOUDOU_ROUNDS=10 run_tests distributed --nocapture proof::history ;;
    zones)
        install_zone_clients
        DOUDOU_ZONE_CLIENTS=$tools/zones run_tests orm --ignored --nocapture zones::drivers::
        ;;
    clusters) run_tests distributed --include-ignored clusters:: ;;
    failover) run_tests distributed --ignored --nocapture --test-threads=1 failover_on_ ;;
    replicas) DOUDOU_PAIRS=10000 run_tests distributed --nocapture --test-threads=1 replicas:: ;;
    citus) run_tests distributed --ignored --test-threads=1 citus ;;
    cancels) DOUDOU_SOAK=1 run_tests orm kept:: ;;
    drivers) run_tests orm --ignored altered_sqlx:: ;;
    pooler-sqlx)
        DB_PIPELINE=false run_tests distributed
        DOUDOU_PRODUCTION=1 with_orm on_sqlx
        ;;
    direct) with_orm run_tests ;;
    pooler) DOUDOU_PRODUCTION=1 DOUDOU_CURRENT_POOLER=1 with_orm run_tests ;;
    router)
        [[ -x $router/bin/mysqlrouter ]] || unpack mysql-router "$router" mysqlrouter
        export DOUDOU_ROUTER=$router/bin/mysqlrouter DOUDOU_DATABASES=mysql
        # With connection sharing, the router garbles a negative id, and refuses several statements
        # in one text.
        on_servers orm --skip={sqlite::,values::mysql::types,a_transaction_that_sqlx_ends_or_leaves_open}
        ;;
    mysql-*)
        [[ -x $cache/$1/bin/mysqld ]] || conda_install "$cache/$1" "mysql-server=$database"
        DOUDOU_MYSQLD=$cache/$1/bin/mysqld run_tests orm batches:: dates:: read_back:: single_statements:: unprepared::
        ;;
    # The skipped tests use MERGE, which came with version 15.
    postgres-14) on_postgres 14 --skip tenants::service:: ;;
    postgres-18) on_postgres 18 --include-ignored --skip altered_sqlx:: ;;
    years-*) DOUDOU_SEED=$((batch * 250 - 249)) DOUDOU_SOAK=250 run_tests migrations "releases::years::on_$database" ;;
    esac
}

# with_orm RUNNER: runs the tests of the parts `orm` and `releases` with that function.
with_orm() {
    local status=0
    "$1" orm || status=$?
    "$1" migrations "${RELEASES[@]}" && return "$status"
}

# on_postgres VERSION [OPTION...]: runs PostgreSQL's tests on another version. The server runs as its
# own user, who may not read the cache.
on_postgres() {
    local home=/var/tmp/doudou-$UID-postgres-$1
    [[ -O $home && -x $home/bin/postgres ]] || conda_install "$home" "postgresql=$1"
    DOUDOU_POSTGRES=$home/bin run_tests 'orm migrations' postgres tenants:: "${@:2}"
}
