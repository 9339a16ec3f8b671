/* Entries while peer 3 takes the place of peer 2, with paused leaders. */

#ifndef TERMS
#define TERMS 2
#endif
#ifndef ENTRIES
#define ENTRIES TERMS /* The last term whose leader appends an entry. */
#endif
#define PEERS 4
#define RECORDS 3
#define FIRST (ONLY(0) | ONLY(1) | ONLY(2))
#define SECOND (ONLY(0) | ONLY(1) | ONLY(3))
#define IS_WISHED(set) (set == SECOND)
#define store(p) confirm(p)

#include "cluster.h"

active [LINKS] proctype link() {
end:
    do
    :: take_record(FROM, TO, true)
    :: replicate(FROM, TO)
    od
}

active [PEERS] proctype peer() {
end:
    do
    :: elect(SELF)
    :: rewrite(SELF)
    :: begin(SELF)
    :: finish(SELF)
    :: append(SELF, ENTRIES)
    :: commit(SELF)
    :: serve_twice(SELF)
    od
}

active proctype goals() {
end:
    do
    :: CONTROL
    :: GOAL(LEADS(3) && !IS_JOINT(3) && COUNT(committed) == ENTRIES,
        "the new member leads, and all entries are committed")
    :: GOAL(LEADS(0) && HAS(log[0], 1) && NUMBER(0) == 1 && LEADS(1) && log[1] != log[0] && record[1].old == SECOND,
        "a paused leader has missed the whole change, and its successor has another log")
    od
}
