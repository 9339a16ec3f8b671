# shellcheck shell=bash
# Messages, and the small functions that all parts of run-cluster.sh use.

bold='' dim='' green='' red='' reset=''
if [[ -t 1 && -t 2 && -z ${NO_COLOR:-} && ${TERM:-dumb} != dumb ]]; then
    bold=$'\e[1m' dim=$'\e[2m' green=$'\e[32m' red=$'\e[31m' reset=$'\e[0m'
fi

print_line() { printf '%s\n' "$*"; }

# Prints the remaining arguments as an error message, and exits with the status `$1`.
fail() {
    local status=$1
    shift
    printf '%s%s: %s%s\n' "$red" "${0##*/}" "$*" "$reset" >&2
    exit "$status"
}

# Prints an error about the command line, and exits with status 64.
usage_error() {
    # Make carriage returns visible. A calling script with Windows line endings adds one to its
    # arguments.
    local reason=${*//$'\r'/\\r}
    printf '%s%s: %s%s\n' "$red" "${0##*/}" "${reason//[[:cntrl:]]/?}" "$reset" >&2
    printf 'For help, run: %s help\n' "$script" >&2
    exit 64
}

# Prints a path as the user would type it: relative if possible, and quoted if necessary.
display_path() { printf '%q' "$(realpath --no-symlinks --relative-base="$PWD" -- "$1")"; }

# Prints the arguments with commas between them.
comma_separated() {
    local text
    printf -v text '%s, ' "$@"
    print_line "${text%, }"
}

# Succeeds if `$1` is one of the other arguments.
is_one_of() {
    local candidate
    for candidate in "${@:2}"; do
        if [[ $candidate == "$1" ]]; then return 0; fi
    done
    return 1
}

# Repeats a command until it succeeds. `$1` is the number of seconds after which to give up.
retry_for() {
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        ((SECONDS <= deadline)) || return 1
        sleep 0.01
    done
}
