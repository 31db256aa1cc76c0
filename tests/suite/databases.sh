# shellcheck shell=bash
# The databases that the caller selects. tests/support/src/selection.rs reads the same variable.

# selects DATABASE
selects() {
    local list=${DOUDOU_DATABASES:-mariadb,mysql,postgres}
    list=${list// /}
    [[ ,${list,,}, == *,$1,* ]]
}

check_databases() {
    local list=${DOUDOU_DATABASES:-sqlite} name=' *(mariadb|mysql|postgres|sqlite) *'
    if [[ ! ${list,,} =~ ^$name(,$name)*$ ]]; then
        echo "error: DOUDOU_DATABASES must list mysql, mariadb, postgres or sqlite with commas: $list" >&2
        return 2
    fi
}

# Prints the options that leave out the tests of the other databases. Those would pass without
# testing anything.
unselected_tests() {
    selects postgres || echo --skip=postgres
    selects mysql || selects mariadb || echo --skip=mysql:: --skip=on_mysql --skip=on_mariadb
}
