/* Two recoveries of a cluster of four, in which one log is damaged. The dropped members run on, and return.
 *
 * History 0 is the old one. Histories 1 and 2 are recoveries; the second continues either of the others.
 * A recovery may begin at any time, even beside a leader. Promises:
 *
 * - No term has two leaders, in whatever histories. This assumes that the clock outruns the elections.
 * - A regrouping loses no confirmed entry.
 * - Any recovery keeps the confirmed entries of its participants, unless an earlier one has had a leader.
 * - A peer never follows a leader while it has applied an entry that the leader lacks.
 * - The last copy of a confirmed entry is never destroyed. */

#define PEERS 4
#ifndef TERMS
#define TERMS 1
#endif
/* The participants that a recovery may have. The first leader is any peer, so these stand for many. */
#ifndef IS_FILE
#define IS_FILE(h, set) (h == 1 -> (set == 1 || set == 3 || set == 7) : (set == 12 || set == 13))
#endif

#define UNANIMOUS 1       /* Rule: The first election needs the vote of every participant. */
#define FEW_MISSING 2     /* Rule: Peers regroup only if the others are no majority. */
#define WHOLE_LOGS 4      /* Rule: A peer without its whole log counts among those others. */
#define KEPT_PROMISE 8    /* Rule: A regrouping gets no vote from a kept peer that has lost its log since. */
#define TERM_JUMP 16      /* Rule: The term jumps in a recovery that may lose entries. */
#define REGROUP_JUMP 32   /* Rule: It jumps in a regrouping too. */
#define CLOCK_JUMP 64     /* Rule: The jump grows with the time of day. */
#define INDEX_JUMP 128    /* Rule: If entries may be lost, a snapshot replaces every log. */
#define SET_ASIDE 256     /* Rule: A dropped member sets a copy of its log aside before it takes the record. */
#define KEEP_LOG 512      /* Rule: It also keeps the log, until a leader replaces it. */

#include "common.h"

#define NOBODY PEERS
#define OLD_TERMS (ONLY(TERMS + 1) - 1)

typedef Recovery {
    byte parent;
    byte participants; /* Empty until the recovery begins. */
    byte kept;         /* The participants on whose logs a regrouping relies; empty if entries may be lost. */
    byte start;        /* The term of the record. */
    byte leader = NOBODY;
    byte token;        /* The term of the leader. */
    byte base          /* The log with which the leader won. */
};
Recovery recovery[3]; /* By history; the first is unused. */

byte history[PEERS], term[PEERS];
/* A leader appends one entry, so a log is a set, and the greater one is more up to date.
 * The old history has an entry for each term, and each recovery has one above them. */
byte log[PEERS], aside[PEERS];
byte damaged;              /* The peer that lacks a part of its log, as a set. */
bit has_had_damage;
byte leaders, led;         /* The leaders of the old history, and their terms. */
byte holders[PEERS];       /* For such a leader: the peers that have acknowledged its entry. */
byte confirmed;            /* The entries that the old history committed in their own term. */
byte chosen, next;         /* The choices of a step; 0 between steps. */

#define HAS_LED(h) (recovery[h].leader != NOBODY)
#define IS_REGROUPING(h) (recovery[h].kept != 0)
#define DESCENDS(h, from) (h != from && (from == 0 || recovery[h].parent == from))
#define THOSE(is, a) (is(0, a) | is(1, a) << 1 | is(2, a) << 2 | is(3, a) << 3)
#define IS_IN(p, h) (history[p] == h)
#define COPIES(p, set) (HAS(set, p) -> log[p] | aside[p] : 0)
#define COPIES_IN(set) (COPIES(0, set) | COPIES(1, set) | COPIES(2, set) | COPIES(3, set))

inline step_down(p) { leaders = leaders & ~ONLY(p); holders[p] = 0 }

inline enter(p, t) {
    if
    :: t > term[p] -> term[p] = t; step_down(p)
    :: else
    fi
}

inline check() {
    assert(IS_SUBSET(confirmed, COPIES_IN(ALL)));
    for (i : 1 .. 2) {
        assert(!HAS_LED(i) || !IS_REGROUPING(i) || IS_SUBSET(confirmed, recovery[i].base));
        assert(!HAS_LED(i) || recovery[i].token > TERMS || !HAS(led, recovery[i].token))
    }
    assert(!HAS_LED(1) || recovery[1].token != recovery[2].token)
}

/* The old history */

#define VOTES_FOR(v, c) (history[v] == 0 && !HAS(damaged, v) && term[v] <= term[c] && log[v] <= log[c])

inline elect(c) {
    atomic {
        term[c] < TERMS && VOTES_FOR(c, c) && COUNT(THOSE(VOTES_FOR, c)) >= 3 ->
        select (chosen : 7 .. 14);
        d_step {
            if
            :: HAS(chosen, c) && COUNT(chosen) == 3 && IS_SUBSET(chosen, THOSE(VOTES_FOR, c)) ->
                next = term[c] + 1;
                printf("%d leads term %d with the votes of set %d\n", c, next, chosen);
                for (i : 0 .. PEERS - 1) {
                    if
                    :: HAS(chosen, i) -> enter(i, next)
                    :: else
                    fi
                }
                leaders = leaders | ONLY(c);
                led = led | ONLY(next);
                log[c] = log[c] | ONLY(next);
                holders[c] = ONLY(c);
                check()
            :: else
            fi;
            chosen = 0;
            next = 0
        }
    }
}

inline replicate(l, p) {
    d_step {
        HAS(leaders, l) && history[p] == 0 && term[p] <= term[l] && log[p] != log[l] ->
        printf("%d gets the log of %d\n", p, l);
        enter(p, term[l]);
        log[p] = log[l];
        damaged = damaged & ~ONLY(p);
        holders[l] = holders[l] | ONLY(p);
        confirmed = confirmed | (COUNT(holders[l]) >= 3 -> ONLY(term[l]) : 0);
        check()
    }
}

inline damage(p) {
    d_step {
        !has_had_damage && log[p] != 0 && log[p] <= OLD_TERMS ->
        printf("%d loses its log\n", p);
        has_had_damage = true;
        damaged = ONLY(p);
        log[p] = 0;
        aside[p] = 0;
        step_down(p)
    }
}

/* Recoveries */

inline adopt(p, h) {
    printf("%d takes the record of history %d\n", p, h);
    if
    :: !HAS(recovery[h].participants, p) ->
        aside[p] = aside[p] | (OFF(SET_ASIDE) -> 0 : log[p] & OLD_TERMS);
        log[p] = (OFF(KEEP_LOG) -> 0 : log[p])
    :: else
    fi;
    history[p] = h;
    step_down(p);
    enter(p, recovery[h].start)
}

#define NEW (recovery[1].participants == 0 -> 1 : 2)
#define PRESENT COUNT(chosen & (OFF(WHOLE_LOGS) -> ALL : ~damaged))
#define JUMP(h) (OFF((IS_REGROUPING(h) -> REGROUP_JUMP : TERM_JUMP)) -> 0 : (OFF(CLOCK_JUMP) -> 10 : 10 * h))

/* The lowest participant begins. */
inline recover(p, is_lossless) {
    atomic {
        recovery[2].participants == 0 && led != 0 && (!is_lossless || history[p] == 0) ->
        select (chosen : 1 .. ALL);
        d_step {
            if
            :: IS_FILE(NEW, chosen) && (chosen & -chosen) == ONLY(p) && IS_SUBSET(chosen, THOSE(IS_IN, history[p])) &&
                (!is_lossless || (chosen & ~damaged) != 0 && PRESENT >= (OFF(FEW_MISSING) -> 1 : 2)) ->
                next = NEW;
                recovery[next].parent = history[p];
                recovery[next].participants = chosen;
                recovery[next].kept = (is_lossless -> chosen & ~damaged : 0);
                for (i : 0 .. PEERS - 1) {
                    if
                    :: HAS(chosen, i) && term[i] > recovery[next].start -> recovery[next].start = term[i]
                    :: else
                    fi
                }
                recovery[next].start = recovery[next].start + JUMP(next);
                printf("%d begins history %d with set %d; set %d is kept\n", p, next, chosen, recovery[next].kept);
                adopt(p, next)
            :: else
            fi;
            chosen = 0;
            next = 0
        }
    }
}

#define OWN(p) recovery[history[p]]
#define BACKS(v, c) \
    (history[v] == history[c] && HAS(OWN(c).participants, v) && log[v] <= log[c] && \
        (OFF(KEPT_PROMISE) || !HAS(damaged & OWN(c).kept, v)))
#define IS_ELECTED(c) \
    (OFF(UNANIMOUS) -> 2 * COUNT(THOSE(BACKS, c)) > COUNT(OWN(c).participants) : THOSE(BACKS, c) == OWN(c).participants)

inline win(c) {
    d_step {
        history[c] != 0 && !HAS_LED(history[c]) && BACKS(c, c) && IS_ELECTED(c) ->
        printf("%d leads history %d\n", c, history[c]);
        assert(HAS_LED(OWN(c).parent) || IS_SUBSET(confirmed & COPIES_IN(OWN(c).participants), log[c]));
        term[c]++;
        OWN(c).leader = c;
        OWN(c).token = term[c];
        OWN(c).base = log[c];
        log[c] = log[c] | ONLY(TERMS + history[c]);
        damaged = damaged & ~ONLY(c);
        check()
    }
}

inline follow(l, p) {
    d_step {
        OWN(l).leader == l && history[p] == history[l] && log[p] != log[l] ->
        printf("%d gets the log of %d\n", p, l);
        assert(!IS_REGROUPING(history[l]) && !OFF(INDEX_JUMP) || IS_SUBSET(log[p] & confirmed, log[l]));
        enter(p, term[l]);
        log[p] = log[l];
        damaged = damaged & ~ONLY(p);
        check()
    }
}

active [LINKS] proctype link() {
end:
    do
    :: replicate(FROM, TO)
    :: d_step { DESCENDS(history[FROM], history[TO]) && history[FROM] != 0 -> adopt(TO, history[FROM]); check() }
    :: follow(FROM, TO)
    od
}

active [PEERS] proctype peer() {
end:
    do
    :: elect(SELF)
    :: damage(SELF)
    :: recover(SELF, true)
    :: recover(SELF, false)
    :: win(SELF)
    od
}

active proctype goals() {
end:
    do
    :: CONTROL
    :: GOAL(HAS_LED(1) && HAS_LED(2) && IS_REGROUPING(1) && IS_REGROUPING(2) && confirmed != 0,
        "both halves regroup with a confirmed entry")
    :: GOAL(HAS_LED(1) && IS_REGROUPING(1) && recovery[1].kept != recovery[1].participants,
        "peers regroup with one that has lost its log")
    :: GOAL(!IS_SUBSET(confirmed, log[0] | log[1] | log[2] | log[3]),
        "a confirmed entry is only in a log that was set aside")
    :: GOAL(HAS_LED(2) && recovery[2].parent == 1 && !HAS_LED(1) && confirmed != 0,
        "a second recovery follows one that had no leader")
    od
}
