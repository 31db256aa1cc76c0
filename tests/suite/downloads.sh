# shellcheck shell=bash
# Downloads the tools that are no system packages, into ~/.cache/doudou and target/tools.

ACTIONLINT=1.7
CARGO_DENY=0.19.0
CONNECTOR_J=26.10.0
CONSUL=1.7
GO=1.27
GRPCURL=1.9
KUBERNETES=1.34
MDBOOK=0.5.2
MYSQL=8.4
NODE=26
TRAEFIK=3.7
UV=0.14

cache=${XDG_CACHE_HOME:-$HOME/.cache}/doudou
tools=$target/tools
actionlint=$cache/actionlint-$ACTIONLINT
analyzer=$cache/rust-analyzer
consul=$cache/consul-$CONSUL
deny=$cache/cargo-deny-$CARGO_DENY
grpcurl=$cache/grpcurl-$GRPCURL
kubernetes=$cache/kubernetes-$KUBERNETES
mdbook=$cache/mdbook-$MDBOOK
mysql=$cache/mysql-$MYSQL
node=$cache/node-$NODE
pgbouncer=$cache/pgbouncer
router=$cache/mysql-router
rust_source=$cache/rust-src-$(rustc --version | cut -d' ' -f2)
traefik=$cache/traefik-$TRAEFIK
uv=$cache/uv-$UV
windows=$cache/windows-${rust_source##*-}
export DOUDOU_MYSQLD=${DOUDOU_MYSQLD:-$mysql/bin/mysqld}

install_servers() {
    if selects mysql && [[ ! -x $DOUDOU_MYSQLD ]]; then
        [[ $DOUDOU_MYSQLD != "$mysql/bin/mysqld" ]] || install_mysql || true
        if [[ ! -x $DOUDOU_MYSQLD ]]; then
            echo "error: MySQL is selected, but $DOUDOU_MYSQLD is missing; set DOUDOU_MYSQLD to a" \
                "server program, or select other databases with DOUDOU_DATABASES" >&2
            return 1
        fi
    fi
    # PgBouncer keeps prepared statements from 1.21. Without it, those tests report a skip.
    ! selects postgres || [[ -x $pgbouncer/bin/pgbouncer ]] || unpack pgbouncer "$pgbouncer" pgbouncer || true
    # Some tests build packages of their own, without the network.
    cargo fetch --locked
}

install_command_tools() {
    command -v promtool >/dev/null || unpack_promtool
    # Without Traefik, its test reports a skip.
    [[ -x $traefik/bin/traefik ]] || conda_install "$traefik" "traefik=$TRAEFIK" || true
    cargo fetch --locked
}

# The toolchain's own components are used if it has them. rustup's proxy exists even if it doesn't.
# conda-forge lags behind Rust's releases, and an older source is enough for the editor.
install_editor() {
    PATH=$analyzer/bin:$PATH rust-analyzer --version &>/dev/null || unpack rust-analyzer "$analyzer" rust-analyzer
    [[ -d $(rustc --print sysroot)/lib/rustlib/src || -d $rust_source ]] ||
        conda_install "$rust_source" --no-deps "rust-src<=${rust_source##*-}"
    cargo fetch --locked
}

install_kubernetes() {
    PATH=$kubernetes/bin:$PATH type kube-apiserver kube-controller-manager kubectl docker-compose &>/dev/null ||
        conda_install "$kubernetes" "kubernetes-server=$KUBERNETES" "kubernetes-client=$KUBERNETES" docker-compose
}

# Debian 12 has promtool only in the package of the server, which an installation would start.
unpack_promtool() (
    [[ ! -x $tools/promtool/usr/bin/promtool ]] || return 0
    apt-cache show prometheus &>/dev/null || apt-get update -qq || sudo -n apt-get update -qq || return
    mkdir -p "$tools" && cd "$(mktemp -d "$scratch/apt.XXXXXX")" || return
    apt-get -qq download promtool 2>/dev/null || apt-get -qq download prometheus || return
    dpkg-deb --extract ./*.deb "$tools/promtool"
)

install_mysql() {
    if command -v micromamba >/dev/null && conda_install "$mysql" "mysql-server=$MYSQL"; then
        return
    fi
    # Only Debian's unstable suite has MySQL, in a version of its own.
    unpack mysql-server-core "$mysql" mysqld "--basedir=$mysql/root/usr" --secure-file-priv=NULL
}

# unpack PACKAGE FOLDER SERVER [OPTION...]: unpacks a server of Debian's unstable suite with its
# libraries from the archive that apt already uses, as FOLDER/bin/SERVER. It installs nothing.
unpack() {
    local state archive package loader libraries program folder=$2 server=$3 options=("${@:4}")
    command -v apt-get >/dev/null || return
    state=$(mktemp -d "$scratch/apt.XXXXXX")
    local apt=(apt-get -qq -o "Dir::Etc::SourceList=$state/sources.list" -o Dir::Etc::SourceParts=-
        -o "Dir::State=$state" -o "Dir::State::status=$state/status" -o "Dir::Cache=$state"
        -o Acquire::Languages=none -o "APT::Sandbox::User=$(id -un)")
    # shellcheck disable=SC2016 # apt expands it
    archive=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep '/debian/$' | sed -n 1p) || return
    mkdir -p "$state"/{lists,archives}/partial "$folder"/{bin,root} && touch "$state/status" || return
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive sid main" >"$state/sources.list"
    "${apt[@]}" update && "${apt[@]}" install --download-only --no-install-recommends "$1" || return
    for package in "$state"/archives/*.deb; do
        dpkg-deb --extract "$package" "$folder/root" || return
    done
    loader=$(find "$folder/root" -type f -name 'ld-linux-*' -print -quit)
    program=$(find "$folder/root/usr" -path "*bin/$server" -print -quit)
    libraries=${loader%/*}:$folder/root/usr/lib/mysql/private:$folder/root/usr/lib/mysql-router
    printf '#!/usr/bin/env bash\nexec %q --library-path %q %q "$@" %s\n' "$loader" \
        "$libraries" "$program" "${options[*]@Q}" >"$state/$server"
    bash "$state/$server" --version && install "$state/$server" "$folder/bin"
}

install_deny() {
    [[ ! -x $deny/bin/cargo-deny ]] || return 0
    if command -v micromamba >/dev/null && conda_install "$deny" "cargo-deny=$CARGO_DENY"; then
        return
    fi
    echo "building cargo-deny $CARGO_DENY, once; it takes a minute or two"
    # Unoptimised it is built in a quarter of the time and still checks in two seconds. A target
    # folder of the user's would be locked for the other parts.
    CARGO_PROFILE_DEV_DEBUG=0 env -u CARGO_TARGET_DIR \
        cargo install --quiet cargo-deny --version "$CARGO_DENY" --locked --debug --root "$deny"
}

install_grpc_tools() {
    install_tools mcp
    install_tools grpc
    PATH=$grpcurl/bin:$PATH type grpcurl &>/dev/null || conda_install "$grpcurl" "grpcurl=$GRPCURL" || true
}

# Builds the programs of tests/tools/zones. Debian 12's Go is too old for its driver.
install_zone_clients() {
    local PATH=$PATH:$cache/go-$GO/bin
    command -v go >/dev/null || conda_install "$cache/go-$GO" "go-nocgo=$GO"
    mkdir -p "$tools/zones"
    go build -C tests/tools/zones -buildvcs=false -o "$tools/zones/go"
    mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy \
        "-Dartifact=com.mysql:mysql-connector-j:$CONNECTOR_J" "-DoutputDirectory=$tools/zones"
    javac -d "$tools/zones" tests/tools/zones/Client.java
}

# conda_install FOLDER PACKAGE...
conda_install() {
    micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$@"
}

# pip_install PYTHON OPTION...: uv is several times faster than pip, but doesn't read a mirror from
# pip's configuration.
pip_install() {
    if [[ ! -x $uv/bin/uv ]]; then
        python3 -m venv "$uv"
        "$uv/bin/pip" install --quiet --disable-pip-version-check "uv==$UV.*"
    fi
    "$uv/bin/uv" pip install --system-certs --cache-dir "$uv/cache" --python "$@" ||
        "$uv/bin/pip" --python "$1" install --disable-pip-version-check "${@:2}"
}

# link_node FOLDER: links Node.js and npm into the folder where the tests look for them. They are the
# machine's own, or conda-forge's if those are missing or too old.
link_node() {
    local PATH=$node/bin:$PATH major
    major=$(node --print 'parseInt(process.versions.node)' 2>/dev/null) || major=0
    if ((major < NODE)); then
        conda_install "$node" "nodejs=$NODE"
        # Bash remembers where it found the old one.
        hash -r
    fi
    ln -s "$(type -P node)" "$(type -P npm)" "$1"
}

# install_tools FOLDER: installs the Python and npm packages that a folder of tests/tools
# pins. Reinstalls them when a pin file changes.
install_tools() {
    local source=tests/tools/$1 home=$tools/$1 pins
    local files=()
    [[ ! -f $source/requirements.txt ]] || files+=(requirements.txt)
    [[ ! -f $source/package.json ]] || files+=(package.json package-lock.json .npmrc)
    pins=$(cd "$source" && cat "${files[@]}" | sha256sum)
    if [[ -f $home/pins && $(<"$home/pins") == "$pins" ]]; then
        return
    fi
    rm -rf "$home"
    mkdir -p "$home"
    python3 -m venv --without-pip "$home/venv"
    if [[ -f $source/requirements.txt ]]; then
        pip_install "$home/venv/bin/python" --quiet --no-compile --no-deps --requirement "$source/requirements.txt"
    fi
    if [[ -f $source/package.json ]]; then
        link_node "$home/venv/bin"
        cp "$source"/{package.json,package-lock.json,.npmrc} "$home"
        (cd "$home" && PATH=$home/venv/bin:$PATH npm ci)
    fi
    echo "$pins" >"$home/pins"
}
