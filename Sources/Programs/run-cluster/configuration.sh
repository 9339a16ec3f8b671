# shellcheck shell=bash
# Applies cluster.json, and keeps the cluster's files in the directory .run, next to run-cluster.sh:
#
#   ID.log, ID.pid, data/  the log, the process id and the data directory of each peer
#   all.log                the peers' own log lines, in the order in which they were written
#   cluster-N.json         cluster.json as it was last applied, with exactly N peers
#   running.json           a link to the cluster-N.json of the running cluster
#   cluster.json           the link that the peers read; its path also identifies their processes
#   cut                    the two sides of the network, while it is cut
#   settings               everything else that is needed to restart a peer
#
# Only the commands start, demo, restart and resize read the checkout's cluster.json, so the other
# commands can still reach the peers after a bad edit. raftctl also uses the files in .run to find
# the cluster (see DevelopmentCluster.swift).

# The ids of the cluster's peers and, for each id, its port and its addresses in /proc/net/udp.
ids=()
declare -A ports=() sockets=()

# Sets `file_checksum` from cluster.json.
read_checksum() {
    local file=$checkout/cluster.json
    [[ -e $file ]] || fail 78 "$(display_path "$file") is missing; git can restore it"
    [[ -f $file && -r $file ]] || fail 78 "$(display_path "$file") cannot be read"
    file_checksum=$(cksum <"$file")
}

# Sets `key_file`, `ids`, `ports`, `sockets` and `size` from a hidden command of raftctl.
load_peers() {
    local id port addresses
    ask_raftctl "$@"
    ids=()
    {
        IFS= read -r key_file
        while read -r id port addresses; do
            ids+=("$id")
            ports[$id]=$port
            sockets[$id]=$addresses
        done
    } <<<"$answer"
    printf -v key_file '%b' "$key_file"
    size=${#ids[@]}
}

load_running_peers() { load_peers peers --config .run/running.json; }

# Saves cluster.json with `$1` peers, or with its own if `$1` is empty. The peers read the result at
# their next start or SIGHUP.
apply_cluster_file() {
    ask_raftctl apply --config cluster.json ${1:+--size "$1"}
    ln -sfn "${answer% *}" "$run_dir/running.json"
    ln -sfn "${answer#* }" "$run_dir/cluster.json"
    applied_checksum=$file_checksum
    load_running_peers
    update_cut
}

save_settings() {
    printf '%s\0' "$bin" "$data" "$applied_checksum" "$service_directory" "${service[@]}" \
        >"$run_dir/settings"
}

# Loads the settings of the cluster that was started and has not been stopped, and sets `ids` to its
# members. Exits if there is no such cluster. This needs neither raftctl nor cluster.json.
load_cluster() {
    local settings
    if [[ ! -r $run_dir/running.json || ! -r $run_dir/settings ]]; then
        [[ -n $(running_ids) ]] || fail 1 "no cluster is running; $script starts one"
        require_own_peers
        fail 1 "peers are running, but their files in $(display_path "$run_dir") are gone; $script stop stops them"
    fi
    mapfile -d '' -t settings <"$run_dir/settings"
    bin=${bin:-${settings[0]}}
    # The checkout may have been moved or copied since its peers died.
    data=$run_dir/data/${settings[1]##*/}
    applied_checksum=${settings[2]}
    service_directory=${settings[3]}
    service=("${settings[@]:4}")
    { read -ra ids <"$data/members"; } 2>/dev/null || true
}

record_members() {
    mkdir -p "$data"
    print_line "${ids[*]}" >"$data/members"
}

# Applies an edited cluster.json before the peers with the given ids restart. The others reload it,
# so that all have the same configuration. Exits if they would need more than a reload.
apply_edits() {
    local id staying=() flags=()
    read_checksum
    [[ $file_checksum != "$applied_checksum" ]] || return 0
    for id in $(running_ids); do
        if ! is_one_of "$id" "$@"; then staying+=("$id"); fi
    done
    if ((${#staying[@]} == 0)); then flags=(--restarts-all); fi
    load_peers plan --config cluster.json "${flags[@]}"
    apply_cluster_file "$size"
    save_settings
    if ((${#staying[@]} > 0)); then
        reload_peers
        print_line "The peers reload the edited $(display_path "$checkout/cluster.json")."
    fi
}

# Creates .run, and exits unless this user may write to the files that `find` lists for the arguments.
require_own_files() {
    local file
    mkdir -p "$run_dir" || fail 73 "$run_dir cannot be created"
    file=$(find -H "$@" ! -type l ! -writable -print -quit 2>/dev/null || true)
    [[ -z $file ]] ||
        fail 77 "cannot write to $(display_path "$file"), which belongs to $(stat -c %U "$file"); use sudo," \
            "or take the files over with: sudo chown -R $(id -un) $(display_path "$run_dir")"
}

# Takes the lock that keeps two runs of this script from changing the cluster at once. Exits if the
# other run does not release it within 3 s.
lock() {
    require_own_peers
    require_own_files "$run_dir" "$run_dir"/{lock,*.pid,*.frozen} -maxdepth 0
    exec 9>>"$run_dir/lock"
    flock -w 3 9 || fail 75 "$(<"$run_dir/lock") is still running; wait for it, or interrupt it"
    printf '%s %s (process %d)\n' "$script" "$command" $$ >"$run_dir/lock"
}
