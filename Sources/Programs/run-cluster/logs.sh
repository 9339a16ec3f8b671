# shellcheck shell=bash
# The command logs.

# Prints the given log files in chronological order. Within a millisecond, the order is that of
# all.log, where each cause is above its effect. Neither key ever decreases within a file, so each
# file keeps its order, and a line of the service stays after the line that precedes it.
merge_logs() {
    ALL_LOG=$run_dir/all.log awk '
        BEGIN { while ((getline line <ENVIRON["ALL_LOG"]) > 0) positions[line, ++copies[line]] = ++count }
        FNR == 1 { time = ""; position = 0 }
        /^[0-9-]+T[0-9:.]+Z [a-z]+ peer [0-9]+: / {
            if ($1 > time) time = $1
            found = positions[$0, ++seen[$0]]
            if (found > position) position = found
        }
        { print time "\t" position "\t" $0 }' "$@" | sort -s -t $'\t' -k 1,1 -k 2,2n | cut -f 3-
}

logs() {
    local files=("$run_dir"/[0-9]*.log) peer=$1
    [[ -r $run_dir || ! -e $run_dir ]] || require_own_files "$run_dir"
    ((${#files[@]} > 0)) || fail 1 "no cluster has been started yet; $script starts one"
    if [[ $peer == leader || $peer == follower ]]; then require_running_peer "$peer"; fi
    if [[ -n $peer ]]; then
        files=("$run_dir/$peer.log")
        [[ -e ${files[0]} ]] || usage_error "there is no log of a peer $peer"
    fi
    if is_one_of -f "${options[@]}"; then
        exec tail -q -n +1 -F "${files[@]}" 2>/dev/null
    fi
    merge_logs "${files[@]}"
}
