/* Elections while one disk is replaced. Promise: at most one peer leads in a term.
 *
 * Peers 0 to IDS - 1 are the members. The last peer is a new disk under the id of the last member,
 * whose old disk runs on. Record 1 has the old disk, record 2 is joint, and record 3 has the new disk.
 * Each vote is a step of its own, and a candidate counts votes by id. There is no log. */

#ifndef IDS
#define IDS 3
#endif
#ifndef TERMS
#define TERMS 2
#endif
#define PEERS (IDS + 1)

#define EQUAL_VERSIONS 1 /* Rule: A peer votes only for a candidate with its own version. */
#define VOTE_BY_DISK 2   /* Rule: A peer repeats a vote only under the version under which it cast the vote. */
#define REPLY_VERSION 4  /* Rule: A candidate counts only votes that were cast under its own version. */
#define END_CAMPAIGN 8   /* Rule: A record from another peer ends a campaign. */
#define USED_TERM 16     /* Rule: A peer votes only in terms above that of its record. */

#include "common.h"

#define OLD_DISK (IDS - 1)
#define NEW_DISK IDS
#define ID(p) (p == NEW_DISK -> OLD_DISK : p)
#define KEPT (ONLY(OLD_DISK) - 1)
#define NOBODY PEERS

mtype = { follower, candidate, leader };
mtype role[PEERS] = follower;
byte term[PEERS];
byte version[PEERS] = VERSION(0, 1);
byte vote[PEERS] = NOBODY; /* The id for which the peer has voted in its term. */
byte cast[PEERS];          /* The version under which it did. */
byte backers[PEERS];       /* The ids that voted for a candidate, or that saved the record of a leader. */
byte led;                  /* The terms that had a leader. */

#define NUMBER(p) NUMBER_OF(version[p])
/* Whether the record of p has the disk q. */
#define COUNTS(p, q) (q != (NUMBER(p) == 1 -> NEW_DISK : OLD_DISK))
/* The replaced disk is silent in the old half of the joint record, so only the kept disks decide. */
#define HAS_QUORUM(p) (COUNT(backers[p] & (NUMBER(p) == 2 -> KEPT : ALL)) > IDS / 2)

inline step_down(p) { role[p] = follower; backers[p] = 0 }

inline enter(p, t) {
    if
    :: t > term[p] -> term[p] = t; vote[p] = NOBODY; cast[p] = 0; step_down(p)
    :: else
    fi
}

#define IS_FREE(v, c) (term[v] < term[c] || term[v] == term[c] && vote[v] == NOBODY)
#define VOTED_FOR(v, c) (term[v] == term[c] && vote[v] == ID(c))
#define MAY_REPEAT(v) (OFF(VOTE_BY_DISK) || cast[v] == version[v])
#define MAY_VOTE(v, c) \
    ((OFF(EQUAL_VERSIONS) || version[v] == version[c]) \
        && (OFF(USED_TERM) || term[c] > TERM_OF(version[v])) \
        && (IS_FREE(v, c) || VOTED_FOR(v, c) && MAY_REPEAT(v)))
#define AWAITS(c, v) (role[c] == candidate && COUNTS(c, v) && !HAS(backers[c], ID(v)))

active [LINKS] proctype link() {
end:
    do
    :: d_step { /* The candidate may use the vote at any later time, which covers a late or lost reply. */
        AWAITS(FROM, TO) && MAY_VOTE(TO, FROM) ->
        enter(TO, term[FROM]);
        vote[TO] = ID(FROM);
        cast[TO] = version[TO];
        backers[FROM] = backers[FROM] | ONLY(ID(TO));
        printf("%d votes for %d in term %d\n", TO, FROM, term[TO])
    }
    :: d_step { /* A reply goes to an id, so the other disk can get a copy. */
        AWAITS(TO, FROM) && VOTED_FOR(FROM, TO) && (OFF(REPLY_VERSION) || cast[FROM] == version[TO]) ->
        backers[TO] = backers[TO] | ONLY(ID(FROM));
        printf("%d counts the vote of %d\n", TO, FROM)
    }
    :: d_step {
        version[FROM] > version[TO] ->
        if
        :: OFF(END_CAMPAIGN) && role[TO] == candidate
        :: else -> step_down(TO)
        fi;
        version[TO] = version[FROM];
        enter(TO, TERM_OF(version[TO]));
        printf("%d takes record %d of term %d\n", TO, NUMBER(TO), TERM_OF(version[TO]))
    }
    :: d_step {
        role[TO] == leader && NUMBER(TO) < 3 && version[FROM] == version[TO] && term[FROM] == term[TO] &&
            TERM_OF(version[TO]) == term[TO] && COUNTS(TO, FROM) && !HAS(backers[TO], ID(FROM)) ->
        backers[TO] = backers[TO] | ONLY(ID(FROM));
        printf("%d confirms the record of %d\n", FROM, TO)
    }
    od
}

active [PEERS] proctype peer() {
end:
    do
    :: d_step {
        role[SELF] != leader && term[SELF] < TERMS && COUNTS(SELF, SELF) ->
        term[SELF]++;
        role[SELF] = candidate;
        vote[SELF] = ID(SELF);
        cast[SELF] = version[SELF];
        backers[SELF] = ONLY(ID(SELF));
        printf("%d stands in term %d\n", SELF, term[SELF])
    }
    :: d_step {
        role[SELF] == candidate && HAS_QUORUM(SELF) ->
        printf("%d leads term %d\n", SELF, term[SELF]);
        assert(!HAS(led, term[SELF]));
        led = led | ONLY(term[SELF]);
        role[SELF] = leader;
        backers[SELF] = 0
    }
    :: d_step {
        role[SELF] == leader && SELF != OLD_DISK && TERM_OF(version[SELF]) < term[SELF] ->
        version[SELF] = VERSION(term[SELF], NUMBER(SELF));
        backers[SELF] = ONLY(ID(SELF));
        printf("%d rewrites record %d\n", SELF, NUMBER(SELF))
    }
    :: d_step {
        role[SELF] == leader && NUMBER(SELF) < 3 && HAS_QUORUM(SELF) ->
        version[SELF]++;
        backers[SELF] = ONLY(ID(SELF));
        printf("%d writes record %d\n", SELF, NUMBER(SELF))
    }
    od
}

active proctype goals() {
end:
    do
    :: CONTROL
    :: GOAL(NUMBER(NEW_DISK) == 3, "the new disk has the last record")
#if TERMS > 1
    :: GOAL(role[NEW_DISK] == leader && NUMBER(NEW_DISK) == 3, "the new disk leads the last record")
    :: GOAL(role[OLD_DISK] == leader && role[NEW_DISK] == candidate, "the new disk stands against the old one")
#endif
    od
}
