/* A record counts before it is saved, and a crash loses it. A peer may also fail to enter its term.
 *
 * Peer 0 gets two more members and loses them again. Either change may go back. There is no log. */

#ifndef TERMS
#define TERMS 2
#endif
#ifndef RECORDS
#define RECORDS 5
#endif
#define PEERS 3
#define FIRST ONLY(0)
#define IS_WISHED(set) (set == ONLY(0) || set == ALL)
#define store(p) if :: OFF((LEADS(p) -> SAVE_OWN : SAVE_FIRST)) -> confirm(p) :: else fi

#include "cluster.h"

Record disk[PEERS];

#define IS_UNSAVED(p) (disk[p].version != record[p].version)

active [LINKS] proctype link() {
end:
    do
    :: take_record(FROM, TO, true)
    :: take_record(FROM, TO, false)
    od
}

active [PEERS] proctype peer() {
end:
    do
    :: elect(SELF)
    :: rewrite(SELF)
    :: begin(SELF)
    :: finish(SELF)
    :: go_back(SELF)
    :: serve_twice(SELF)
    :: d_step {
        IS_UNSAVED(SELF) ->
        printf("%d saves its record\n", SELF);
        copy(disk[SELF], record[SELF]);
        confirm(SELF)
    }
    :: d_step {
        IS_UNSAVED(SELF) ->
        printf("%d crashes\n", SELF);
        copy(record[SELF], disk[SELF]);
        step_down(SELF)
    }
    od
}

active proctype goals() {
end:
    do
    :: CONTROL
    :: GOAL(LEADS(1) && term[1] == 2 && IS_JOINT(1) && NUMBER_OF(disk[1].version) == 1,
        "a peer leads under a record that it has not saved")
    :: GOAL(WRITTEN(1) == 1 && NUMBER(1) == 3 && NUMBER(0) == 2, "a record outlives the crash of its writer")
    :: GOAL(WRITTEN(2) > term[2] && !IS_UNSAVED(2), "a peer has saved a record, but not its term")
    od
}
