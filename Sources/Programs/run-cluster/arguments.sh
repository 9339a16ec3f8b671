# shellcheck shell=bash
# Reads the command line, and runs the command that it names.

usage() {
    cat <<EOF
usage: $script [start] [N] [-- COMMAND...]
           start the peers of cluster.json, or N peers (3 to 5), and run
           COMMAND on the leader only
       $script status, state   who leads, as each peer sees it
       $script kill ID...      kill -9 peers
       $script freeze ID...    suspend peers, as if they hung (SIGSTOP)
       $script thaw ID...      let frozen peers continue
       $script cut ID...       lose all datagrams between these peers
           and the others, until heal or the next cut
       $script heal            end the cut
       $script restart ID...   stop peers if they run, and start them
       $script resize N        change the number of peers (3 to 5)
       $script pid ID          print the process id of a peer
       $script logs [-f] [ID]  print the logs; -f follows them
       $script stop            stop all peers, and keep their data
       $script reset           stop all peers, and delete their data: terms,
           drains, pauses and the store
       $script demo [--page] [N] [-- COMMAND...]
           kill three leaders, freeze a fourth and cut off a fifth, and show
           how each one is replaced; --page shows it in a browser as well
       $script play [N] [--port PORT] [--listen ADDRESS]
           start another N peers (default 5) that you can break in a browser,
           and watch their votes and logs (default 127.0.0.1, port 7080)
       $script install [--prefix DIR]
           build a release, and install programs, manual pages, completions and
           systemd units (default /usr/local)
       $script uninstall [--prefix DIR]
           remove what install has put there
       $script package [FILE]
           make a Debian package, or an archive if FILE ends in .tar.gz or
           this machine has no dpkg

ID is the id of a peer, or the word "leader" or "follower".
restart and resize also apply your edits of cluster.json.
EOF
}

# Sets `command`, `options`, `operands` and `service`. Options may appear anywhere before "--".
parse_arguments() {
    command=''
    options=()
    operands=()
    while (($# > 0)); do
        case $1 in
        --)
            [[ -n ${2:-} ]] || usage_error "a command must follow --"
            service=("${@:2}")
            break
            ;;
        --prefix | --from)
            options+=("${@:1:2}")
            shift $(($# > 1))
            ;;
        --port | --listen)
            [[ ${2:-} == [!-]* ]] || usage_error "$1 needs a value"
            options+=("$1=$2")
            shift
            ;;
        [0-9]* | -[0-9]*) operands+=("$1") ;;
        -*) options+=("$1") ;;
        *) if [[ -z $command ]]; then command=$1; else operands+=("$1"); fi ;;
        esac
        shift
    done
    command=${command:-start}
}

# Exits if the user gave an option that is not among the arguments of this function, or gave a
# service to a command that does not start one.
allow_options() {
    local option
    for option in "${options[@]}"; do
        [[ $option != --port=* && $option != --listen=* ]] || option=${option%%=*}
        is_one_of "$option" "$@" || usage_error "$command has no option $option"
    done
    if ((${#service[@]} > 0)) && ! is_one_of "$command" start demo; then
        usage_error "only start and demo take a command after --"
    fi
}

expect_optional_size() {
    [[ $operand =~ ^(-?[0-9]|$) && ${#operands[@]} -le 1 ]] ||
        usage_error "$command takes one number; write -- before a command"
    [[ $operand =~ ^[3-5]?$ ]] || usage_error "N is from 3 to 5, not $operand"
}

expect_id() {
    [[ ${operands[*]} =~ ^([0-9]+|leader|follower)$ ]] ||
        usage_error "$command takes the id of a peer, or the word \"leader\" or \"follower\""
}

expect_ids() {
    [[ "${operands[*]} " =~ ^(([0-9]+|leader|follower) )+$ ]] ||
        usage_error "$command takes the ids of peers, or the word \"leader\" or \"follower\""
}

expect_no_operand() {
    ((${#operands[@]} == 0)) || usage_error "$command takes no argument, but got \"$operand\""
}

main() {
    parse_arguments "$@"
    operand=${operands[0]:-}
    if is_one_of "$command" install uninstall package; then
        # The installer checks its own options.
        allow_options "${options[@]}"
        require_programs awk find grep sed
        RAFT_COMMAND=$script exec "$BASH" "$checkout/.packaging/install.sh" "$command" "${operands[@]}" "${options[@]}"
    fi
    if is_one_of -h "${options[@]}" || is_one_of --help "${options[@]}"; then command=help; fi
    [[ $command == help ]] || require_programs awk find flock grep sed setsid
    case $command in
    start)
        expect_optional_size
        allow_options
        start "$operand"
        ;;
    demo)
        expect_optional_size
        allow_options --page
        demo "$operand"
        ;;
    play)
        allow_options --port --listen
        [[ ${operands[*]} =~ ^[3-5]?$ ]] || usage_error "play takes a number from 3 to 5"
        play "$operand"
        ;;
    status | state | heal | stop | reset)
        expect_no_operand
        allow_options
        case $command in
        heal) heal ;;
        stop) stop ;;
        reset) reset_cluster ;;
        *) status ;;
        esac
        ;;
    kill | freeze | thaw | cut | restart)
        allow_options
        expect_ids
        case $command in
        kill) kill_peers "${operands[@]}" ;;
        cut) cut_network "${operands[@]}" ;;
        *) "$command" "${operands[@]}" ;;
        esac
        ;;
    pid)
        allow_options
        expect_id
        require_running_peer "$operand"
        print_line "$pid"
        ;;
    resize)
        allow_options
        [[ ${operands[*]} =~ ^[3-5]$ ]] || usage_error "resize takes a number from 3 to 5"
        resize "$operand"
        ;;
    logs)
        allow_options -f
        if ((${#operands[@]} > 0)); then expect_id; fi
        logs "$operand"
        ;;
    help) usage ;;
    *)
        if [[ ${1:-} == [0-9]* ]]; then usage_error "start takes one number; write -- before a command"; fi
        usage_error "there is no command $command"
        ;;
    esac
}
