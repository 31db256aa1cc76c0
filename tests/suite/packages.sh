# shellcheck shell=bash
# The Debian packages of the suite, and their installation.

# The packages that provide each program.
declare -A PACKAGES=(
    [buildah]=buildah [busybox]=busybox-static [cc]='gcc libc6-dev' [chromium]=chromium-headless-shell
    [curl]=curl [etcd]=etcd-server [faketime]=faketime [git]=git [ip]=iproute2 [kill]=procps
    [mariadb-install-db]=mariadb-server [nats-server]=nats-server [nginx]=nginx [openssl]=openssl
    [pg_createcluster]=postgresql [pgbouncer]=pgbouncer [protoc]='protobuf-compiler libprotobuf-dev'
    [pt-online-schema-change]=percona-toolkit [python3]='python3 python3-venv' [script]=bsdutils
    [galera]=galera-4 [patroni]='patroni python3-etcd' [pgpool]=pgpool2 [rsync]=rsync
    [redis-server]=redis-server
    [javac]=default-jdk-headless [mvn]=maven [c++]=g++ [mariadb_config]=libmariadb-dev [pkg-config]=pkgconf
    [sqlite3]=sqlite3 [unshare]=util-linux [valgrind]=valgrind [wrk]=wrk
    [wine]='wine wine64' [x86_64-w64-mingw32-gcc]=gcc-mingw-w64-x86-64-win32
)

is_installed() {
    case $1 in
    chromium) type -P chromium-headless-shell || type -P chromium ;;
    galera) [[ -e /usr/lib/galera/libgalera_smm.so ]] ;;
    python3) python3 -c 'import ensurepip, venv' ;;
    *) PATH=$PATH:/usr/sbin type -P "$1" ;;
    esac &>/dev/null
}

# packages FILTER PART...: prints the packages that the parts need, except for the programs for
# which the command FILTER succeeds.
packages() {
    local part program
    for part in "${@:2}"; do
        programs_of "$part"
    done | xargs -rn 1 | sort -u | while read -r program; do
        "$1" "$program" || echo "${PACKAGES[$program]}"
    done | xargs -r
}

# ask_to_install PART...: names the missing packages. On a terminal, it installs them if the user
# agrees, and fails otherwise. Elsewhere, each part installs its own later.
ask_to_install() {
    local missing answer
    missing=$(packages is_installed "$@")
    [[ -n $missing ]] || return 0
    echo "These Debian packages are missing: $missing" >&2
    if ! command -v apt-get >/dev/null; then
        echo "error: there is no apt-get; install their equivalents, or run only \`cargo test\`" >&2
        return 1
    fi
    # With only its input redirected, the command still has a person to ask.
    if [[ -z $assume_yes && (-t 0 || -t 2) ]]; then
        read -rp 'Install them with apt-get? Debian also starts the servers among them. [y/N] ' answer </dev/tty || true
        if [[ ${answer:-} != [yY]* ]]; then
            echo "Nothing was installed. \`cargo test\` needs none of them." >&2
            return 1
        fi
    elif ((EUID == 0)); then
        return
    fi
    # sudo can ask for a password only in the foreground.
    install_packages "$@"
}

# install_packages PART...
install_packages() (
    local missing sudo=()
    missing=$(packages is_installed "$@")
    [[ -n $missing ]] || return 0
    ((EUID == 0)) || sudo=(sudo)
    # shellcheck disable=SC2086 # a list of words
    if ! { "${sudo[@]}" apt-get update -qq && "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get install -y -qq --no-install-recommends $missing >/dev/null; }; then
        echo "error: the installation failed; as root, run: apt-get install $missing" >&2
        return 1
    fi
)
