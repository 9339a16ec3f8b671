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
    await_leader --timeout 5s ||
        fail 1 "only a leader can change the members, and there is none; $script status says why"
    # Ask the cluster for its members, because an earlier resize may have failed.
    ask_raftctl members
    read -ra members <<<"$answer"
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
}
