# shellcheck shell=bash
# The command resize.

# Changes the members as the manual describes: writes the new cluster file, reloads the running
# peers, and starts the new ones.
resize() {
    local id members joining=() leaving=()
    prepare_change
    [[ -n $(running_ids) ]] || fail 1 "no peer is running; first run $script restart ${ids[*]}"
    read_checksum
    load_peers plan --config cluster.json --size "$1"
    for id in $(frozen_ids); do
        resume_session "$(pid_of "$id")"
        rm -f "$run_dir/$id.frozen"
        print_line "Thawed peer $id, so that it takes part in the change."
    done
    # Ask the cluster for its members, because an earlier resize may have failed.
    ask_raftctl members --timeout 5s
    read -ra members <<<"$answer"
    require_majority "the present cluster" "${members[@]}"
    require_majority "the new cluster" "${ids[@]}"
    [[ ! -e $cut_file ]] || can_resize_on_side rest || can_resize_on_side cut ||
        fail 1 "neither side of the cut has all the peers that this change needs; first run $script heal"
    await_leader --timeout 5s ||
        fail 1 "only a leader can change the members, and there is none; $script status says why"
    for id in "${ids[@]}"; do
        if ! is_one_of "$id" "${members[@]}" && has_exited "$id"; then joining+=("$id"); fi
    done
    require_free_ports "${joining[@]}"
    apply_cluster_file "$1"
    save_settings
    reload_peers
    start_peers "${joining[@]}"
    run_raftctl members --wait --timeout 15s ||
        fail 1 "the members have not changed yet; fix the above, and run $script resize $size again"
    record_members
    for id in $(running_ids); do
        if ! is_one_of "$id" "${ids[@]}"; then leaving+=("$id"); fi
    done
    stop_peers "${leaving[@]}"
    for id in "${leaving[@]}"; do print_line "Stopped peer $id, which is no longer a member."; done
    update_cut
}

# Succeeds if the side `$1` of the cut has a running majority of the `members` and of the `ids`, and
# all new peers.
can_resize_on_side() {
    local id side cut_off present=0 future=0
    mapfile -t cut_off < <(ids_on_side cut)
    for id in $(printf '%s\n' "${members[@]}" "${ids[@]}" | sort -u); do
        if is_one_of "$id" "${cut_off[@]}"; then side='cut'; else side='rest'; fi
        if ! is_one_of "$id" "${members[@]}"; then
            [[ $side == "$1" ]] || return 1
            future=$((future + 1))
        elif [[ $side == "$1" ]] && ! has_exited "$id"; then
            present=$((present + 1))
            if is_one_of "$id" "${ids[@]}"; then future=$((future + 1)); fi
        fi
    done
    ((2 * present > ${#members[@]} && 2 * future > ${#ids[@]}))
}

# Exits unless a majority of the given peers would run. `$1` says which cluster they form. A peer
# that is not among the `members` counts, because the resize starts it.
require_majority() {
    local id dead=() cluster=$1
    shift
    for id in "$@"; do
        if is_one_of "$id" "${members[@]}" && has_exited "$id"; then dead+=("$id"); fi
    done
    if ((2 * ${#dead[@]} < $#)); then return; fi
    local running=$(($# - ${#dead[@]}))
    # After an edit of the peers in cluster.json, restart accepts only all of them together.
    if [[ $file_checksum != "$applied_checksum" ]]; then dead=("${members[@]}"); fi
    fail 1 "$cluster needs a majority, but only $running of its $# peers would run;" \
        "first run $script restart ${dead[*]}"
}
