# shellcheck shell=bash
# Finds raftd and raftctl, and builds them if they are missing or out of date.

# Exits unless all of the given programs are installed.
require_programs() {
    local program missing=()
    for program in "$@"; do command -v "$program" >/dev/null || missing+=("$program"); done
    ((${#missing[@]} == 0)) || fail 69 "install these missing programs first: ${missing[*]}"
}

# Succeeds if the directory `$1` has the programs, and no source file is newer than the file `$2`.
# Without `$2`, the sources are compared with each program. The documentation and the parts of this
# script are ignored, because the programs are not linked again when they change.
is_built() {
    local bin=$1 stamp=${2:-} program since newer
    for program in "${programs[@]}"; do
        since=${stamp:-$bin/$program}
        [[ -x $bin/$program && -e $since ]] || return 1
        newer=$(find "$checkout/Package.swift" "$checkout/Sources" -name '*.docc' -prune -o \
            -type f ! -name '*.md' ! -name '*.sh' -newer "$since" -print -quit)
        [[ -z $newer ]] || return 1
    done
}

# Copies its input without a remark that the compiler makes for every module. A filter that reads
# lines would hide the progress, whose line ends only when it is erased.
hide_remarks() {
    local character held='' remark='remark: Incremental'
    while IFS= read -rN 1 character; do
        held+=$character
        if [[ $held == "$remark" ]]; then read -r && held=''; fi
        if [[ $remark != "$held"* ]]; then printf %s "$held" && held=''; fi
    done
}

# Builds the targets `$1`, and shows the progress and the errors.
#
# SwiftPM gives the compiler another flag if standard output is a terminal. So script(1) lends it
# one, or the user's next `swift test` would compile every module again.
compile() {
    local -x RAFT_ONLY=$1
    local build=(swift build --package-path "$checkout")
    if [[ ! -t 1 ]]; then
        "${build[@]}" | hide_remarks >&2
    elif SHELL=$BASH script -qec true /dev/null </dev/null &>/dev/null; then
        # script turns Ctrl-C into SIGTERM, but SwiftPM ends its compilers only after SIGINT. Under
        # swiftly, SwiftPM is a child of `swift`, and may have its own process group. So the signal goes
        # to the terminal's foreground group (field 8 of stat), as that of a real Ctrl-C does.
        # shellcheck disable=SC2016 # The shell under script expands these variables.
        local interrupt='trap "" INT; read -ra stat </proc/$$/stat; kill -INT -- "-${stat[7]}"; wait'
        SHELL=$BASH COLUMNS=${COLUMNS:-80} script -qefc "trap ${interrupt@Q} TERM; ${build[*]@Q} & wait \$!" \
            /dev/null </dev/null 2>/dev/null | hide_remarks
    else
        "${build[@]}"
    fi
}

# Sets `bin` to a directory with up-to-date programs. If there is none, builds the programs in debug
# mode, which compiles faster.
build() {
    local targets output names='raftd and raftctl' stamp=$run_dir/built
    if [[ $command == play ]]; then
        names='the playground'
        # A plain build leaves raftplay out, so its timestamp says nothing about raftplay.
        stamp=$run_dir/built-playground
    fi
    bin=$checkout/.build/release
    if is_built "$bin"; then return; fi
    bin=$checkout/.build/debug
    if is_built "$bin" "$stamp"; then return; fi
    command -v swift >/dev/null ||
        fail 69 "needs Swift 6.3 or later to build raftd: https://www.swift.org/install"
    require_own_files "$run_dir" -maxdepth 0
    if [[ -x $bin/raftd ]]; then
        print_line "${dim}Building $names, if anything has changed.$reset" >&2
    else
        print_line "${dim}Building $names; the first time takes a minute or two.$reset" >&2
    fi
    # Create the timestamp file before the build, so that an edit during the build counts as newer.
    touch "$run_dir/building.$$"
    trap 'rm -f "$run_dir/building.$$"; echo >&2; exit 130' INT
    targets=$(IFS=, && print_line "${programs[*]}")
    if ! compile "$targets"; then
        rm "$run_dir/building.$$"
        fail 70 "$names could not be built; see above"
    fi
    # The README relies on the link .build/debug, which not every build system creates.
    output=$(RAFT_ONLY=$targets swift build --package-path "$checkout" --show-bin-path 2>/dev/null) || true
    if [[ -d $output && ! $output -ef $bin ]]; then ln -sfnr "$output" "$bin"; fi
    mv "$run_dir/building.$$" "$stamp"
}

# Builds only if raftctl is missing, so that `status` does not start a rebuild after an edit.
require_raftctl() { [[ -x $bin/raftctl ]] || build; }
