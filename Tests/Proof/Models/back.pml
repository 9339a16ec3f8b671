/* One leader finishes a change and commits under the new members, while another goes back to the old ones.
 *
 * The model begins with a joint record in which peer 0, the leader, takes the place of peer 3. */

#ifndef ENTRIES
#define ENTRIES 1 /* The last term whose leader appends an entry. */
#endif
#define PEERS 4
#define TERMS 3
#define RECORDS 2
#define FIRST (ONLY(1) | ONLY(2) | ONLY(3))
#define FIRST_NEW (ONLY(0) | ONLY(1) | ONLY(2))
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
    :: finish(SELF)
    :: go_back(SELF)
    :: append(SELF, ENTRIES)
    :: commit(SELF)
    :: serve_twice(SELF)
    od
}

active proctype goals() {
end:
    do
    :: CONTROL
    :: GOAL(LEADS(3) && !IS_JOINT(3) && record[0].old == FIRST_NEW && committed != 0,
        "the leaving member leads the old members, although the change was finished")
    :: GOAL(LEADS(0) && term[0] == 3 && !IS_JOINT(0) && committed != 0, "the new members elect a leader")
    od
}
