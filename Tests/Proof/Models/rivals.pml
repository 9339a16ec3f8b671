/* Leaders of different terms change the members in different ways, or go back from a joint record.
 *
 * Any leader may wish for any members, whatever the files say. There is no log. */

#ifndef PEERS
#define PEERS 3
#endif
#ifndef TERMS
#define TERMS 3
#endif
#ifndef RECORDS
#define RECORDS 5
#endif
#define FIRST (ONLY(0) | ONLY(1) | ONLY(2))
#define IS_WISHED(set) true
#define store(p) confirm(p)

#include "cluster.h"

active [LINKS] proctype link() {
end:
    do
    :: take_record(FROM, TO, true)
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
    od
}

active proctype goals() {
end:
    do
    :: CONTROL
    :: GOAL(IS_JOINT(0) && IS_JOINT(1) && NUMBER(0) == NUMBER(1) && (record[0].new & record[1].new) == 0,
        "two rival changes have no new member in common")
    :: GOAL(NUMBER(0) == 3 && record[0].old != FIRST && NUMBER(1) == 3 && record[1].old == FIRST,
        "one leader has finished a change, and another has gone back")
    :: GOAL(LEADS(2) && term[2] == TERMS && NUMBER(2) == RECORDS, "the last leader has the last record")
    od
}
