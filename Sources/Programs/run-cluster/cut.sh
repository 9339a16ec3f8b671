# shellcheck shell=bash
# The commands cut and heal. The peers drop the datagrams themselves, as the file .run/cut tells them
# (see NetworkCut.swift), so this needs neither root nor a firewall.

cut_file=$run_dir/cut

cut_network() {
    local name id side=() reconnected=()
    lock
    load_cluster
    require_raftctl
    require_peers_that_obey_a_cut
    for name in "$@"; do
        require_peer "$name"
        is_one_of "$peer" "${side[@]}" || side+=("$peer")
    done
    ((${#side[@]} < size)) || usage_error "cut separates the named peers from the others, so leave at least one out"
    for id in $(ids_on_side cut); do
        is_one_of "$id" "${side[@]}" || reconnected+=("$id")
    done
    save_cut "${side[@]}"
    describe_cut
    if ((${#reconnected[@]} > 0)); then
        print_line "$(peers_are "${reconnected[@]}") connected again, because this cut replaces the last one."
    fi
}

heal() {
    lock
    if [[ ! -e $cut_file ]]; then
        print_line "Nothing is cut."
        return
    fi
    rm "$cut_file"
    print_line "Healed the network."
}

# Loads the peers, and exits if one of them would go on hearing the other side. A dead peer is fine,
# because it obeys the cut when it restarts.
require_peers_that_obey_a_cut() {
    local id pid alive
    mapfile -t alive < <(running_ids)
    for id in "${alive[@]}"; do
        if pid=$(pid_of "$id") && ! grep -qsxzF -- "$cut_file" "/proc/$pid/cmdline"; then
            fail 1 "peer $id was started without support for a cut; first run $script restart ${alive[*]}"
        fi
    done
    load_running_peers
    for id in "${alive[@]}"; do
        is_one_of "$id" "${ids[@]}" || fail 1 "peer $id is leaving the cluster; $script resize $size completes that"
    done
    for id in "${ids[@]}"; do
        if has_exited "$id" && ! retry_for 1 is_port_free "$id"; then
            fail 1 "this script has not started the process at port ${ports[$id]}, so it cannot cut the network of" \
                "peer $id; stop that process, and run $script restart $id"
        fi
    done
}

# Cuts the given peers off from the other `ids`. A peer that is leaving the cluster keeps its line for
# as long as it runs. The file is replaced in one step, because the peers read it all the time.
save_cut() {
    local id side addresses
    ask_raftctl addresses --config .run/running.json
    {
        while read -r id addresses; do
            if is_one_of "$id" "$@"; then side='cut'; else side='rest'; fi
            print_line "$id $side $addresses"
        done <<<"$answer"
        for id in $(running_ids); do
            is_one_of "$id" "${ids[@]}" || sed -n "/^$id /p" "$cut_file"
        done
    } >"$cut_file.new"
    mv "$cut_file.new" "$cut_file"
}

# Prints the ids on the side `$1`, which is "cut" or "rest".
ids_on_side() {
    if [[ -e $cut_file ]]; then awk -v side="$1" '$2 == side { print $1 }' "$cut_file"; fi
}

# Adapts the cut to the present peers and their addresses. A new peer belongs to the rest.
update_cut() {
    local side
    [[ -e $cut_file ]] || return 0
    mapfile -t side < <(ids_on_side cut)
    save_cut "${side[@]}"
    if [[ -z $(ids_on_side cut) || -z $(ids_on_side rest) ]]; then
        rm "$cut_file"
        print_line "The cut has ended, because one of its sides has left the cluster."
    fi
}

# Prints who is cut off, if anybody is.
describe_cut() {
    local side
    mapfile -t side < <(ids_on_side cut)
    ((${#side[@]} > 0)) || return 0
    print_line "$(peers_are "${side[@]}") cut off from the others; $script heal ends that."
}

# Prints the beginning of a sentence about the given peers, such as "Peer 1 is".
peers_are() {
    if (($# == 1)); then print_line "Peer $1 is"; else print_line "Peers $(comma_separated "$@") are"; fi
}
