# shellcheck shell=bash
# The steps of the gate. It must end within 30 minutes on two cores without a cache, so a test that
# doesn't fit belongs in the full suite. Only `readme` may compile a project.

# The longest steps come first.
GATE=("${FIRST[@]}" readme mysql-orm mysql-sync http mysql-services random-sample postgres-sample repository)

enter_gate() {
    # The step for PostgreSQL selects that itself.
    export DOUDOU_DATABASES=mysql
    # The other test programs are only linted.
    built='conduit contract guide migrations orm projects runtime'
}

# sample PROGRAM FILTER...: runs the matching tests, and fails if a filter matches none.
sample() {
    local filter
    for filter in "${@:2}"; do
        if [[ $(run_tests "$1" --list "$filter") != *': test'* ]]; then
            echo "error: no test of \`$1\` matches \`$filter\`" >&2
            return 1
        fi
    done
    on_servers "$@" --skip=sqlite::
}

part_readme() { DOUDOU_EXACT_FEATURES=1 run_tests projects packages::pages::the_service_of_the_readme; }

part_mysql-orm() { on_servers orm --skip={batches::history,sqlite::,search_scripts::,tenants::service::,unprepared::,zones::}; }

part_mysql-sync() { sample migrations apply:: cases:: cli:: names:: spelling:: edits::{consent,key_names,order,saved,spellings}:: releases::third::; }

part_http() {
    local slow=(etcd:: registries::real:: decompression_bomb schema::deserialisation compat::{no_document,pathological} endless:: fuzzing::)
    run_tests 'contract runtime' "${slow[@]/#/--skip=}"
}

part_mysql-services() { on_servers 'conduit guide'; }

# `mysql-orm` has the random queries.
part_random-sample() { sample migrations properties:: edits::{moves::,routes::random} releases::years::on_mysql; }

part_postgres-sample() {
    export DOUDOU_DATABASES=postgres
    sample orm basics::
    sample migrations postgres::changes::
}
