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

# Prints the given files as they grow, until the script has ended. Unless the user has named a
# `peer`, it also prints the log of each peer that a resize adds.
tail_logs() {
    local file followed=("$@")
    tail -q -n +1 -F --pid=$$ "$@" &
    while [[ -z $peer ]] && sleep 0.2 && kill -0 $$; do
        for file in "$run_dir"/[0-9]*.log; do
            if is_one_of "$file" "${followed[@]}"; then continue; fi
            followed+=("$file")
            tail -n +1 -F --pid=$$ "$file" &
        done
    done
    wait
}

# Prints what `merge_logs` prints, and then each new line until the script has ended. So that no line
# is lost in between, tail begins at the start of each file, and the printed lines are skipped.
merge_and_follow_logs() {
    local line
    local -A copies=()
    while IFS= read -r line; do
        print_line "$line"
        copies[:$line]+=x
    done < <(merge_logs "$@")
    tail_logs "$@" | while IFS= read -r line; do
        if [[ -n ${copies[:$line]:-} ]]; then
            copies[:$line]=${copies[:$line]%x}
        else
            print_line "$line"
        fi
    done
}

# Replaces this script with a tail of the merged logs. Unlike a loop of bash, tail ends as soon as
# nobody reads its output, which a pipe into head relies on.
follow_logs() {
    local merged
    merged=$(mktemp)
    exec 8>"$merged"
    exec <"$merged"
    rm "$merged"
    merge_and_follow_logs "$@" >&8 2>/dev/null &
    exec tail -n +1 -f -s 0.05 8>&-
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
        follow_logs "${files[@]}"
    else
        merge_logs "${files[@]}"
    fi
}
