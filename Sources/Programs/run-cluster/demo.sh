# shellcheck shell=bash
# The commands demo and play.

# The process that serves the web page for `demo --page`.
page_pid=''

# Runs round `$1` of the demo. Does `$2`, which is kill, freeze or cut, to the leader at a random
# moment between two heartbeats. Then reports the election, and brings the old leader back.
fail_over() {
    local old pid cause gap
    local -A actions=([kill]='kill -9' [freeze]='freeze (kill -STOP)' [cut]='cut off')
    sleep "0.$((RANDOM % 900 + 100))"
    # The viewer may have moved the leadership since the last round.
    await_agreement
    old=$leader
    pid=$(pid_of "$old") || fail 1 "peer $old has exited unexpectedly; see $script logs"
    print_line "${bold}$1.$reset ${actions[$2]} peer $old, the leader of term $term (process $pid)"
    case $2 in
    kill) kill -KILL "$pid" ;;
    freeze) kill -STOP "$pid" ;;
    cut) save_cut "$old" ;;
    esac
    await_leader --timeout 15s --term-after "$term" --not "$old" ||
        fail 1 "no new leader after 15 s; see $script logs"
    ask_raftctl election
    { read -r leader term && read -r cause && read -r gap; } <<<"$answer"
    print_line "   $cause"
    print_line "   no leader for $green$gap$reset, then the others agree: peer $leader leads term $term"
    await_service
    if ((${#service[@]} > 0)); then print_line "   peer $leader has started the service$service_status_text"; fi
    case $2 in
    kill) start_peers "$old" ;;
    freeze) kill -CONT "$pid" ;;
    cut) rm "$cut_file" ;;
    esac
    await_agreement
    if [[ $leader == "$old" ]]; then
        print_line "   peer $old is back and leads again"
    else
        print_line "   peer $old is back and follows peer $leader"
    fi
}

# Serves the live page until the script exits, and prints its URL.
serve_page() {
    local url
    exec 8< <(exec "$bin/raftctl" run-cluster page --config "$run_dir/running.json" \
        --listen 127.0.0.1:0 </dev/null 9>&-)
    page_pid=$!
    read -r -t 10 -u 8 url || fail 1 "the page cannot be served"
    print_line "${bold}Open $url$reset and watch."
}

# Waits for Enter on a terminal, and otherwise for one second.
await_viewer() {
    if [[ -t 0 ]]; then
        read -rp "Press Enter to $1. "
    else
        sleep 1
    fi
}

demo() {
    local round=0 fault
    start_cluster "$1"
    print_line "Peer $leader leads term $term of a cluster of $size."
    if is_one_of --page "${options[@]}"; then
        serve_page
        await_viewer "kill the leader"
    fi
    for fault in kill kill kill freeze cut; do
        round=$((round + 1))
        if [[ -n $page_pid ]] && ((round > 1)); then sleep 3; fi
        fail_over "$round" "$fault"
    done
    print_line "${bold}Killed three leaders and froze one, then cut one off; each time, the others elected a new one.$reset"
    ask_raftctl other-failover --config .run/running.json
    print_line "$answer"
    if [[ -n $page_pid ]]; then await_viewer "stop"; fi
}

# Replaces this script with raftplay, which starts its own peers and stops them when it ends.
play() {
    programs+=(raftplay)
    build
    exec "$bin/raftplay" --peers "${1:-5}" --lessons "$checkout/lessons" "${options[@]}"
}
