# shellcheck shell=bash
# Selects the parts that a change concerns.

# Every change can break these.
ALWAYS=(fmt core clippy repository)

# Paths, and the further parts that they concern. The first row with a matching pattern counts, and a
# path without a row concerns all parts.
CONCERNS='
doudou-rt/cluster/src/protocol/* doudou-rt/cluster/src/simulator/*: simulator runtime processes
doudou-rt/cluster/src/*: runtime processes apps doc timed
doudou-rt/db/src/* doudou-rt/jobs/src/* tests/fixtures/tables/*: orm orm-sqlx releases migrations distributed runtime contract processes apps command doc timed
doudou-rt/src/grpc/* doudou-build/src/proto/* tests/grpc/*: grpc runtime command doc
doudou-rt/src/* doudou-rt/context/src/*: runtime contract processes distributed orm apps tokens grpc command typescript clients schemathesis defaults doc timed
doudou-rt/registries/src/*: runtime apps packages doc
doudou-rt/tests/*: runtime timed
doudou-ddl/connect/src/* doudou-ddl/schema/src/* doudou-ddl/src/*: migrations releases lower-case growth orm orm-sqlx distributed contract processes command doc timed
doudou-build/src/emit/typescript/*: typescript
doudou-build/src/*: editor contract processes distributed packages command growth typescript documents clients schemathesis import grpc apps doc
doudou-build/cli/src/production/* tests/tools/deploy/*: command deploy
doudou-build/cli/src/* doudou-build/cli/tests/*: command runtime typescript deploy import
tests/apps/upgrade/*: upgrade
tests/tools/upgrade/*: upgrade released-manual
tests/stored/*: stored
tests/migrations/*: migrations releases lower-case
tests/orm/* tests/distributed/*: orm orm-sqlx distributed timed
tests/http/* example-svc/*: contract processes command typescript documents clients schemathesis import doc timed
tests/apps/*: apps tokens typescript runtime timed
tests/projects/*: packages growth
tests/tools/editor/*: editor
tests/tools/site/* book.toml: site
tests/core/* ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md RELEASING.md:
docs/* README*.md: doc site apps tokens command packages typescript deploy grpc migrations orm distributed runtime contract processes
.github/*: workflows
'

# parts_of PATH: prints the further parts that a path concerns.
parts_of() {
    local row parts pattern patterns
    while IFS=: read -r row parts; do
        read -ra patterns <<<"$row"
        for pattern in "${patterns[@]}"; do
            # shellcheck disable=SC2053 # it is a pattern
            [[ $1 != $pattern ]] || { echo "$parts" && return; }
        done
    done <<<"$CONCERNS"
    echo "${PARTS[*]}"
}

# changed_parts REVISION: prints the parts for all paths that have changed since a commit,
# or since the branch left it, including uncommitted and untracked ones.
changed_parts() {
    local commit paths path
    if ! commit=$(git rev-parse --quiet --verify --end-of-options "$1^{commit}"); then
        echo "error: git knows no commit \`$1\`" >&2
        return 2
    fi
    # A moved file concerns both of its places.
    paths=$(git -c core.quotePath=false diff --merge-base --name-only --no-renames "$commit" -- &&
        git -c core.quotePath=false ls-files --others --exclude-standard) || return
    [[ -n $paths ]] || return 0
    echo "${ALWAYS[*]}"
    while IFS= read -r path; do
        parts_of "$path"
        # Every change of the product can break the previous release's programs, or its data.
        [[ $path != doudou-* ]] || echo upgrade released-manual stored
    done <<<"$paths"
}
