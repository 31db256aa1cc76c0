#!/usr/bin/env bash
# write.sh RELEASE [PROGRAM...]: writes the sets that sets/RELEASE lacks. README.md has the variables.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
release=${1:?the version of the release}
shift
[ $# -gt 0 ] || set -- desk forum invoices library shop
bin=$(cd "${PROGRAMS:-$here/../../target/debug}" && pwd)
sets=$here/sets/$release
# A plan for SQLite holds the path of its file.
work=/tmp/doudou-set
mkdir "$work"
trap 'rm -rf "$work"' EXIT
export GDD_ENV=prod GDD_LOG_LEVEL=warn

# mysql_tool TOOL ARGUMENT...: runs a client of MySQL or MariaDB on $server.
mysql_tool() {
    local user password host port
    IFS='/:@' read -r _ _ _ user password host port <<<"$server"
    MYSQL_PWD=$password "$1" --no-defaults --default-character-set=utf8mb4 \
        -h"$host" -P"${port%/}" -u"$user" "${@:2}"
}

# run_sql [DATABASE]: runs the statements on stdin, by default outside of the set's database.
run_sql() {
    case $database in
    sqlite) sqlite3 -bail stored.db ;;
    postgres) psql -X -q -v ON_ERROR_STOP=1 "$server${1:-postgres}" ;;
    mariadb | mysql) mysql_tool "$database" "$@" ;;
    esac
}

# Prints the database without owners, so that any account can load it.
dump() {
    case $database in
    sqlite) sqlite3 stored.db .dump ;;
    postgres) pg_dump --no-owner --no-privileges "$DATABASE_URL" | grep -Ev '^(--|\\(un)?restrict )' | cat -s ;;
    mariadb) mysql_tool mariadb-dump --skip-comments --hex-blob --routines doudou_set ;;
    mysql) mysql_tool mysqldump --skip-comments --hex-blob --routines --set-gtid-purged=OFF doudou_set ;;
    esac | sed -E '/sandbox mode/d; s#/\*!50017 DEFINER=[^*]*\*/ ##'
}

# library_package STRUCTS LINE: makes this folder a package with these structs and this metadata.
library_package() {
    mkdir -p src
    cp "$here/programs/library/$1.rs" src/domain.rs
    printf '[package]\nname = "library"\n\n[package.metadata.doudou]\n%s\n' "$2" >Cargo.toml
}

write_library() {
    local narrow=${NARROW-wide-columns = false} wide=${WIDE-}
    ddl() { "$bin/doudou-ddl" --domain src/domain.rs "$@"; }
    library_package before "$narrow"
    ddl sync
    run_sql doudou_set <"$here/programs/library/rows.sql"
    ddl protect
    library_package after "$narrow"
    ddl plan --out "out/library.$database.narrow.plan"
    library_package after "$wide"
    ddl plan --out "out/library.$database.wide.plan"
}

write_program() {
    case $program in
    desk)
        "$bin/examples/write" desk >"out/desk.$database.json"
        cp "$here/programs/desk/proto/desk/v1/desk.proto" out
        ;;
    forum)
        # SQLite has no time zone.
        [ "$database" = sqlite ] || local -x DB_TIME_ZONE=Asia/Shanghai
        "$bin/examples/write" forum
        ;;
    library) write_library ;;
    shop) "$bin/examples/write" shop >out/shop.jwt ;;
    *) DB_SYNC=apply "$bin/examples/write" "$program" ;;
    esac
}

mkdir -p "$sets"
for program in "$@"; do
    for database in sqlite postgres mariadb mysql; do
        name=$program.$database
        [ ! -e "$sets/$name.sql" ] && [ "$name" != invoices.postgres ] || continue
        echo "writing $release/$name"
        mkdir -p "$work/$name/out"
        cd "$work/$name"

        if [ "$database" = sqlite ]; then
            export DATABASE_URL='sqlite://stored.db?mode=rwc'
        else
            variable=${database^^}_URL
            server=${!variable}
            run_sql <<<'CREATE DATABASE doudou_set'
            export DATABASE_URL=${server}doudou_set
        fi
        write_program
        dump >"out/$name.sql"
        [ "$database" = sqlite ] || run_sql <<<'DROP DATABASE doudou_set'

        for file in out/*; do
            [ -e "$sets/${file#out/}" ] || cp "$file" "$sets"
        done
    done
done
