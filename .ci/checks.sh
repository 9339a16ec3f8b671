# shellcheck shell=bash
# The commands of .ci/steps that do not fit on one line there.
#
# .ci/run sets `tier` to quick, plain or all, `step` to the name of the running step, and `state` to a directory for
# temporary files.
# shellcheck disable=SC2154

# Runs a Python script, whose lines appear as it prints them. It resets SIGINT, because a background job ignores that
# signal, and the tests of Ctrl-C need it.
py() { env --default-signal=INT python3 -u "$@"; }

# The sources ---------------------------------------------------------------------------------------

# Lints the Python files.
python_lint() { PATH=$PATH:$PWD/.build/ruff/bin ruff check --no-cache --config .ci/ruff.toml; }

# Lints the JavaScript files, except for those that are older than the lint. Add no path to that list.
javascript_lint() {
    local files
    mapfile -t files < <(git ls-files --cached --others --exclude-standard -- '*.js' \
        ':!Sources/Programs/CRaftPage' ':!Tests/System/Page/scripted.js')
    # A node that is not Debian's would not find the modules of Debian's eslint.
    NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs \
        eslint --format unix --no-eslintrc --no-ignore --config .ci/eslintrc.js "${files[@]}"
}

# Fails if a file that matches `$2` imports a module of the pattern `$1`; paths that match `$3` may.
refuse_import() {
    local modules=$1 where=$2 except=${3:-^$} found
    found=$(git ls-files --cached --others --exclude-standard -- "$where" | grep '\.swift$' | grep -vE "$except" | xargs -r grep -nE \
        "^[[:space:]]*(@[A-Za-z()]+ +)*((public|package|internal|fileprivate|private) +)?import +(struct +|func +|enum +)?($modules)([. ]|$)" || true)
    [[ -z $found ]] || fail "$(printf 'not to be imported here:\n%s' "$found")"
}

# The compiler checks imports between targets, but not those of the toolchain's modules.
imports() {
    refuse_import '[A-Za-z_]+' Sources/Raft
    refuse_import '[A-QS-Za-z_][A-Za-z_]*|Raft([A-RU-Z][A-Za-z]*|S[a-z][A-Za-z]*)?' Sources/Peer/RaftAuthentication # All but RaftSHAInstructions and RaftText.
    refuse_import 'Glibc|Musl|CRaftSystem|Dispatch|Synchronization' Sources '^Sources/Support/Raft(POSIX|Address)/'
    refuse_import 'Foundation[A-Za-z]*|XCTest' Sources
    # The thread sanitizer crashes now and then on an empty value that generic code passes on.
    if git grep -n SystemRandomNumberGenerator -- 'Sources/*.swift'; then fail "use SystemGenerator"; fi
    # It also reports a race whenever a thread has had to wait for a Mutex.
    local module
    for module in ${threaded//,/ }; do
        if git grep -nE '\bMutex[<(]' -- "Tests/*/${module}Tests/*"; then fail "use Locked"; fi
    done
    # The floor plan: a folder imports only Support and the folders above it. raftsim is the front of Proof.
    refuse_import "$(modules_of Peer Service Programs Proof)" Sources/Support
    refuse_import "$(modules_of Service Programs Proof)" Sources/Peer
    refuse_import "$(modules_of Programs Proof)" Sources/Service
    refuse_import "$(modules_of Proof)" Sources/Programs '^Sources/Programs/raftsim/'
}

# Fails if a module starts a thread that the sanitizer never sees. RaftHost runs in the tests of RaftPeer and
# RaftDaemon, and RaftControl in raftctl.
threads() {
    local module
    for module in $(git grep --untracked -lE '\b(SystemThread|WorkerThread|BackgroundJobs)\b|pthread_create' \
        -- 'Sources/*.swift' | cut -d/ -f3 | sort -u); do
        [[ ,$threaded,RaftHost,RaftControl, == *,$module,* ]] ||
            fail "$module starts a thread: add it to \"threaded\" in .ci/checks.sh"
    done
}

# A pattern for the modules in these folders of Sources.
modules_of() { (cd Sources && find "$@" -mindepth 1 -maxdepth 1 -printf '%f\n' | paste -sd '|'); }

# A reader that stops early can kill its writer, and with `pipefail` the script. No linter finds that.
shell_lint() {
    local all standalone found
    mapfile -t all < <(git ls-files --cached --others --exclude-standard -- "*.sh" .ci/run .ci/check-test-list)
    # The parts of run-cluster.sh share its variables, so they are checked together with it.
    mapfile -t standalone < <(printf '%s\n' "${all[@]}" | grep -v ^Sources/Programs/run-cluster/)
    shellcheck --external-sources --check-sourced "${standalone[@]}"
    found=$(grep -nE '\| *(head|grep -[[:alpha:]]*[qm])\b' "${all[@]}" || true)
    [[ -z $found ]] || fail "$(printf 'a pipe whose reader stops early:\n%s' "$found")"
}

# Each release has a version of its own, which the changelog explains.
version() {
    local version released
    version=$(sed -nE 's/.*static let version = "(.*)"/\1/p' Sources/Support/RaftCommandLine/ProgramSyntax.swift)
    released=$(git rev-parse --quiet --verify "refs/tags/v$version^{commit}" || true)
    [[ -z $released || $released == "$(git rev-parse HEAD)" ]] ||
        fail "version $version is released: choose the next one in ProgramSyntax.swift and .packaging/changelog"
    grep -qF "raft ($version) " .packaging/changelog || fail "version $version is not in .packaging/changelog"
}

# Fails if a test script, or a module with planted bugs, has no line in the table, or if a list of modules is stale.
complete_table() {
    local file module
    for file in $(git grep --untracked -l '^#!' -- 'Tests/*.py'); do
        grep -qF "$file" .ci/steps .ci/checks.sh || fail "$file has no line in .ci/steps"
    done
    for file in Tests/Proof/Mutants/*.txt; do
        module=$(basename -- "$file" .txt)
        grep -q "^bugs-$module " .ci/steps || fail "the step bugs-$module has no line in .ci/steps"
    done
    for module in ${units//|/ } ${simulations//|/ }; do
        compgen -G "Tests/*/${module}Tests" >/dev/null || fail ".ci/checks.sh names ${module}Tests, which is not in Tests"
    done
}

# The builds ----------------------------------------------------------------------------------------

# The compiler is a tenth quicker with this allocator. The tests keep that of the system. Status 127 comes from the
# dynamic loader, not from the compiler, so the build is then finished without the allocator.
build() {
    local allocator=libtcmalloc_minimal.so.4
    has "$allocator" || allocator=
    LD_PRELOAD=$allocator swift build "$@" || { (($? == 127)) && swift build "$@"; }
}

# Package.swift has the other flags for a quick debug build.
build_flags=(-debug-info-format none)

graphs=$PWD/.build-docc/graphs
strict=(--scratch-path .build-docc --explicit-target-dependency-import-check error
    "${build_flags[@]}" -Xswiftc -warnings-as-errors
    -Xswiftc -emit-symbol-graph -Xswiftc -emit-symbol-graph-dir -Xswiftc "$graphs"
    -Xswiftc -symbol-graph-minimum-access-level -Xswiftc package)

tested=.build-docc/debug

# Builds all programs and tests, with optimization and assertions, and with the symbol graphs for the documentation.
strict_build() {
    mkdir -p "$graphs"
    RAFT_LONG_TESTS=1 RAFT_OPTIMIZE=1 build --build-tests "${strict[@]}"
    RAFT_LONG_TESTS=1 RAFT_OPTIMIZE=1 swift test "${strict[@]}" list --skip-build | .ci/check-test-list
}

released=.build/release

# The build that users get. The optimizer can crash on code that a debug build accepts.
release_build() {
    printf 'Building all programs with optimization; the first time takes five to ten minutes on two cores.\n'
    build -c release --static-swift-stdlib -debug-info-format none
    # Not every build system creates this link.
    ln -sfnr "$(swift build -c release --show-bin-path)" "$released"
    if grep -lF '12_RegexParser' "$released"/{raftd,raftctl}; then fail "regular expressions are linked: see TextSearch.swift"; fi
    # Releases are built with the glibc of Debian 12. A later one renames functions such as strtol.
    if [[ $(getconf GNU_LIBC_VERSION) == 'glibc 2.36' ]] &&
        objdump -T "$released"/{raftd,raftctl,raftsim} | grep -E 'GLIBC_2\.3[56]|GLIBCXX_3\.4\.30'; then
        fail "RHEL 9 lacks these symbols: see CRaftOldGlibc"
    fi
}

# Chooses the build whose programs go into the packages, and serve the steps that need `programs`.
use_programs() { ln -sfnr "$1" .build/programs; }

# Converts every catalogue; a broken link fails.
documentation() {
    local catalogue module docc
    docc=$(dirname -- "$(readlink -f -- "$(command -v swift)")")/docc
    [[ -x $docc ]] || docc=$(command -v docc) || fail "docc is needed; it comes with Swift"
    mkdir -p .build-docc/pages .build-docc/catalogues
    for catalogue in Sources/*.docc Sources/*/*.docc Sources/*/*/*.docc; do
        module=$(basename -- "$catalogue" .docc)
        mkdir -p "$graphs/$module"
        # The manual has no symbols.
        cp "$graphs/$module".symbols.json "$graphs/$module"@*.symbols.json "$graphs/$module/" 2>/dev/null || true
        printf '%s\n' "$module"
        python3 Tests/System/Kit/catalogue.py "$catalogue" ".build-docc/catalogues/$module.docc"
        "$docc" convert ".build-docc/catalogues/$module.docc" --additional-symbol-graph-dir "$graphs/$module" \
            --fallback-display-name "$module" --fallback-bundle-identifier "$module" \
            --warnings-as-errors --output-path ".build-docc/pages/$module"
    done
}

# Makes the archive and the Debian package, and installs the archive.
packages() {
    local place
    place=$(mktemp -d)
    ./run-cluster.sh package --from .build/programs "$place/raft.tar.gz"
    tar -xzf "$place/raft.tar.gz" -C "$place"
    # The installer's advice about the next steps would mislead, because this installation is only a trial.
    "$place/raft/install.sh" install --prefix "$place/prefix" >/dev/null
    "$place/prefix/bin/raftd" --version
    "$place/raft/install.sh" uninstall --prefix "$place/prefix" >/dev/null
    [[ -z $(find "$place/prefix" -type f) ]] || fail "uninstall leaves files in $place/prefix"
    rm -r "$place"
    ./run-cluster.sh package --from .build/programs .build/raft.deb
}

package_lint() {
    ./run-cluster.sh package --from "$released" "$state/raft.deb"
    lintian --fail-on error "$state/raft.deb"
}

# The Swift tests -----------------------------------------------------------------------------------

# Runs a command that starts Swift tests, and fails unless it has run some tests.
run_tests() {
    "$@" 2>&1 | tee "$state/$step.output"
    grep -qE 'Test run with [1-9][0-9]* tests? .*passed' "$state/$step.output" || fail "no tests were run"
}

# Runs the line `$1` of the README on the strict build, with further arguments for `swift test`.
readme_command() {
    grep -qxF "$1" README.md || fail "the README does not have the command $1"
    RAFT_OPTIMIZE=1 run_tests bash -c "$1 \"\$@\"" bash "${strict[@]}" "${@:2}"
}

# The tests of these modules read no clock, so they may run whenever a processor is idle. They would keep the tests with
# a clock from their threads, the simulations for minutes. .github/workflows/release.yml uses `clockless` too.
units='RaftElection|RaftLeadership|RaftLog|RaftText|RaftJSON|RaftCommandLine|RaftHTTP|RaftMembers|RaftWire|RaftServer|RaftGuard'
units+='|RaftStore|RaftService|RaftStoreHTTP|RaftStoreClient|RaftVerdict'
simulations='RaftSimulation|RaftExploration|Members'
clockless="^($units|$simulations)Tests\."

# Starts the test program directly. `swift test` locks the build for as long as it runs, so the steps that use the build
# would wait for each other.
test_program() { run_tests "$tested/raftPackageTests.xctest" --testing-library swift-testing "$@"; }

# Runs the chosen tests, but those that are marked .long only in the full tier. The quick tier must work without root,
# so a test that lacks a program or a right is then only noted for the report.
swift_tests() {
    case $tier in
    all) RAFT_LONG_TESTS=1 test_program "$@" ;;
    plain) RAFT_LONG_TESTS=0 test_program "$@" | grep -avF 'skipped: "takes long;' ;;
    quick)
        RAFT_LONG_TESTS=0 test_program "$@" | grep -avE 'skipped: "(takes long;|needs )'
        sed -nE 's/.*skipped: "(needs .*)"$/\1/p' "$state/$step.output" >>"$state/left-out"
        ;;
    esac
}

long_clock_tests() { readme_command 'RAFT_LONG_TESTS=1 swift test' --skip-build --skip "$clockless"; }

# Checks that tests are skipped, and do not fail, if root has only the capabilities of a default Docker container.
# The step clock-tests runs the same tests with all rights.
unprivileged_tests() {
    local capabilities=-all,+audit_write,+chown,+dac_override,+fowner,+fsetid,+kill,+mknod,+net_bind_service
    capabilities+=,+net_raw,+setfcap,+setgid,+setpcap,+setuid,+sys_chroot
    RAFT_LONG_TESTS=1 RAFT_OPTIMIZE=1 run_tests setpriv --bounding-set "$capabilities" --inh-caps -all \
        swift test "${strict[@]}" --skip-build --filter '^RaftResourcesTests|SetupCommandTests|[Ff]ullDisk' |
        grep -avF 'needs the right to'
    grep -qF 'needs the right to' "$state/$step.output" || fail "no test has noticed that it lacks a right"
}

# Runs the README's plain command. It skips the long tests, and must end by saying so and by giving the failover time.
core_tests() {
    RAFT_LONG_TESTS=0 readme_command 'swift test' | grep -vF 'takes long; RAFT_LONG_TESTS=1 runs it'
    local ending
    ending=$(tail -n 10 "$state/$step.output")
    [[ $ending == *'This was a selection'* ]] || fail "the output does not end by saying that this is a selection"
    [[ $ending == *' failovers after kill -9: the slowest took '* ]] || fail "the output does not end with the failovers"
}

sanitized=(--sanitize=thread --scratch-path .build-tsan "${build_flags[@]}")

# These modules have threads or signal handlers, as `threads` checks. raftctl starts threads only for --all, one for
# each cluster. So the program itself runs on five clusters, and the tests of RaftControl are left out.
threaded=RaftPOSIX,RaftPeer,RaftDaemon,RaftResources,raftctl

sanitized_build() { RAFT_ONLY=$threaded build --build-tests "${sanitized[@]}"; }

sanitized_tests() {
    RAFT_LONG_TESTS=1 RAFT_ONLY=$threaded TSAN_OPTIONS=atexit_sleep_ms=0 \
        run_tests swift test "${sanitized[@]}" --skip-build --disable-xctest --no-parallel --skip ^RaftResourcesTests
}

# The only threads of RaftResources are those that watch containers. They read the clock in every round, which would
# hide their races without .ci/once.c.
sanitized_containers() {
    gcc -O2 -Wall -Werror -shared -fPIC -o "$state/once.so" .ci/once.c
    run_tests env LD_PRELOAD="$state/once.so" RAFT_LONG_TESTS=1 TSAN_OPTIONS=atexit_sleep_ms=0 \
        .build-tsan/debug/raftPackageTests.xctest --testing-library swift-testing --no-parallel \
        --filter ContainerWatchTests
}

# The script ignores some exit statuses, so the sanitizer writes its reports to files.
sanitized_raftctl() {
    local status=0
    TSAN_OPTIONS=atexit_sleep_ms=0:log_path=$state/race \
        py Tests/System/Operating/several.py "$released/raftd" .build-tsan/debug/raftctl || status=$?
    if cat "$state"/race.* 2>/dev/null; then fail "the sanitizer has a report about raftctl"; fi
    return "$status"
}

# Tries every planted bug of a module. With RAFT_DEBUG, only the files that a bug changes are compiled again.
planted_bugs() { RAFT_DEBUG=1 py Tests/Proof/Mutants/run.py "$1"; }

# The simulator and the explorer --------------------------------------------------------------------

# Checks that a seed has one history, even in two processes.
determinism() {
    local seed
    for seed in 7 8; do
        .build/programs/raftsim --seed "$seed" --trace --details >"$state/first.trace"
        .build/programs/raftsim --seed "$seed" --trace --details >"$state/second.trace"
        [[ -s $state/first.trace ]] || fail "the simulator told nothing"
        cmp "$state/first.trace" "$state/second.trace"
    done
}

# Checks that no fault breaks a promise, with the raftsim in the directory `$1`. Each range of seeds is shifted by `$2`,
# and has `$3` percent of the length below.
simulation() {
    local programs=$1 shift=$2 percent=$3 from to line arguments first count
    while read -r from to line; do
        read -ra arguments <<<"$line"
        # Longer ranges lie further apart, so that they do not overlap.
        first=$((shift + from * ((percent + 99) / 100)))
        count=$((((to - from) * percent + 99) / 100))
        arguments=(--seeds "$first..<$((first + count))" "${arguments[@]}" --jobs 2)
        printf 'raftsim %s\n' "${arguments[*]@Q}"
        "$programs/raftsim" "${arguments[@]}" </dev/null
    done <<END
0   40  --peers all --fixed
100 200 --peers all
286 300 --peers all --defects --verdict
570 584 --peers all --defects --verdict --resources
300 350 --peers 3 --pace 16 --clients 0 --burst 64 --with transfer
350 385 --peers all --standby
385 435 --peers all --changes 10
435 455 --peers all --verdict
455 465 --peers all --verdict --standby
465 495 --peers all --resources
495 530 --peers all --hiccups
530 570 --peers all --links
600 630 --peers all --combined
END
}

# Simulates seeds that no earlier run has tried, ten times as many as a release has to pass.
fresh_seeds() {
    local first=${RAFT_FIRST_SEED:-$((EPOCHSECONDS * 10000))} factor=${RAFT_SEED_FACTOR:-10}
    [[ $first:$factor =~ ^[1-9][0-9]*:[1-9][0-9]*$ ]] || fail "RAFT_FIRST_SEED and RAFT_SEED_FACTOR are positive numbers"
    printf 'To repeat this run: RAFT_FIRST_SEED=%d RAFT_SEED_FACTOR=%d .ci/run fresh-seeds\n' "$first" "$factor"
    simulation "$released" "$first" $((factor * 100))
}

# The numbers of distinct states of a peer and of a cluster of two.
distinct() {
    "$released/raftsim" explore --peers 2 --terms 1 "$@" | sed -nE 's/^peer states.* of which//p; /^states/p'
}

# Checks that the explorer hides no state by giving related times a common value.
compare_time_abstractions() {
    local common thorough
    common=$(distinct "$@")
    thorough=$(distinct "$@" --thorough)
    [[ $common == *states* && $common == "$thorough" ]] ||
        fail "$(printf 'with a date in common:\n%s\nwith all dates:\n%s' "$common" "$thorough")"
}

# Checks that no order of events breaks a promise. RaftExplorationTests has further searches.
explorations() {
    local raftsim=$released/raftsim
    "$raftsim" explore --peers 3 --terms 1 --wipes 1
    "$raftsim" explore --peers 2 --terms 2 --crashes 1 --entries 1
    "$raftsim" explore --peers 2 --terms 1 --crashes 1 --entries 2 --snapshots
    "$raftsim" explore --peers 2 --terms 2 --transfers
    "$raftsim" explore --peers 2 --terms 2 --probing
    "$raftsim" explore --peers 3 --terms 1 --releases
    compare_time_abstractions --probing
    compare_time_abstractions --wipes 1
    compare_time_abstractions --entries 1
}

# What the tests leave behind -----------------------------------------------------------------------

# The process ids of the peers that were built in this directory.
daemons() {
    local process program
    for process in /proc/[0-9]*; do
        program=$(readlink -- "$process/exe" 2>/dev/null) || continue
        if [[ ${program% (deleted)} == "$PWD"/.build*/raftd ]]; then basename -- "$process"; fi
    done | sort
}

leftovers() {
    local left failed
    left=$(comm -13 "$state/daemons" <(daemons))
    if [[ -z $left ]]; then return; fi
    printf 'These raftd are left:\n'
    xargs ps -o pid,ppid,etime,args -p <<<"$left"
    failed=$(find "$state" -name '*.failed' -exec basename --suffix .failed -- {} + | paste -sd ' ')
    if [[ -n $failed ]]; then printf 'A step that has failed may have left them, so begin with: %s\n' "$failed"; fi
    return 1
}
