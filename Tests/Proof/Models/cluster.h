/* Peers with a record and a short log, for several models. Each model picks its steps.
 *
 * Promises: at most one peer leads in a term; a leader has no quorum after a later one was elected;
 * a leader has every entry that was committed in an earlier term; committed entries never differ.
 *
 * An election is one step; members.pml has the single votes. A leader learns at once what a peer has
 * saved, and may use that at any later time, which covers every delay of the reply.
 *
 * A model defines TERMS, RECORDS (the highest count) and FIRST (the first members).
 * If it begins changes, IS_WISHED(set) says to which members. */

#define EQUAL_VERSIONS 1  /* Rule: A peer votes only for a candidate with its own version. */
#define USED_TERM 2       /* Rule: A peer votes and stands only in terms above that of its record. */
#define ENTER_TERM 4      /* Rule: A peer that takes a record enters its term. */
#define STEP_DOWN 8       /* Rule: A leader that takes a record steps down before it counts anew. */
#define JOINT 16          /* Rule: The members change through a joint record. */
#define REWRITE 32        /* Rule: A leader replaces only a record of its own term. */
#define IN_TERM 64        /* Rule: A peer confirms a record only if it has not left the term of that record. */
#define COMMIT_FIRST 128  /* Rule: A leader begins a change only if a majority has saved its record. */
#define COMMIT_JOINT 256  /* Rule: A leader finishes a change only if both majorities have saved the joint record. */
#define COMMIT_BACK 512   /* Rule: The same, before it goes back to the old members. */
#define CARRY_LOG 1024    /* Rule: To finish a change, these majorities must also have the log. */
#define CARRY_BACK 2048   /* Rule: The same, to go back. */
#define SAVE_FIRST 4096   /* Rule: A follower confirms a record only after it has saved it. */
#define SAVE_OWN 8192     /* Rule: So does the leader. */

#include "common.h"

#ifndef FIRST_NEW
#define FIRST_NEW FIRST
#endif

/* In a settled record, both halves are the same. */
typedef Record { byte version = VERSION(1, 1); byte old = FIRST; byte new = FIRST_NEW };

/* At the start, peer 0 leads term 1, and all peers have saved its record. */
Record record[PEERS];
byte term[PEERS] = 1;
byte voted;                     /* The peers that have voted in their term. */
byte leaders = ONLY(0);
byte led = ONLY(1);             /* The terms that had a leader. */
byte awaited[PEERS];            /* For a leader: the peers that have not confirmed its record. */

/* A leader appends at most one entry, so a log is a set of terms, and the greater one is more up to date. */
byte log[PEERS];
byte committed;
byte behind[PEERS];  /* For a leader: the peers that lack a part of its log. */
byte lacking[PEERS]; /* For a leader: the peers that lack a part of the log as it was when it wrote its record. */

#define LEADS(p) HAS(leaders, p)
#define WRITTEN(p) TERM_OF(record[p].version)
#define NUMBER(p) NUMBER_OF(record[p].version)
#define IS_JOINT(p) (record[p].old != record[p].new)
#define IS_MEMBER(p) HAS(record[p].old | record[p].new, p)
#define IS_MAJORITY(set, half) (2 * size[(set) & half] > size[half])
#define IS_QUORUM(p, set) (IS_MAJORITY(set, record[p].old) && IS_MAJORITY(set, record[p].new))
/* COUNT as a table, which keeps the verifier small. */
hidden byte size[32] = { 0,1,1,2,1,2,2,3,1,2,2,3,2,3,3,4,1,2,2,3,2,3,3,4,2,3,3,4,3,4,4,5 };

inline copy(to, from) { to.version = from.version; to.old = from.old; to.new = from.new }

inline step_down(p) { leaders = leaders & ~ONLY(p); awaited[p] = 0; behind[p] = 0; lacking[p] = 0 }

inline enter(p, t) {
    if
    :: t > term[p] -> term[p] = t; voted = voted & ~ONLY(p); step_down(p)
    :: else
    fi
}

/* Elections */

#define MAY_VOTE(v, c, t) \
    ((term[v] < t || term[v] == t && !HAS(voted, v)) && log[v] <= log[c] \
        && (OFF(EQUAL_VERSIONS) || record[v].version == record[c].version) \
        && (OFF(USED_TERM) || t > WRITTEN(v)))

/* The peers that meet a condition. */
#define THOSE(is, a, b) \
    (is(0, a, b) | is(1, a, b) << 1 | is(2, a, b) << 2 \
        | (PEERS > 3 && is(3 % PEERS, a, b)) << 3 | (PEERS > 4 && is(4 % PEERS, a, b)) << 4)

/* The voters are a smallest quorum: a further voter would only lose steps that it could take. */
#define IS_SPARE(v, c, set) (v != c && HAS(set, v) && IS_QUORUM(c, set & ~ONLY(v)))

/* The choices of a step: a set of peers, and a term. Both are 0 between steps. */
byte chosen, next;

inline elect(c) {
    atomic {
        term[c] < TERMS && IS_MEMBER(c) && IS_QUORUM(c, THOSE(MAY_VOTE, c, TERMS)) ->
        select (next : 2 .. TERMS);
        select (chosen : 1 .. ALL);
        d_step {
            if
            :: next > term[c] && HAS(chosen, c) && IS_QUORUM(c, chosen) &&
                IS_SUBSET(chosen, THOSE(MAY_VOTE, c, next)) && THOSE(IS_SPARE, c, chosen) == 0 -> win(c)
            :: else
            fi;
            chosen = 0;
            next = 0
        }
    }
}

inline win(c) {
    printf("%d leads term %d with the votes of set %d\n", c, next, chosen);
    assert(!HAS(led, next));
    assert(IS_SUBSET(committed & (ONLY(next) - 1), log[c]));
    for (i : 0 .. PEERS - 1) {
        if
        :: HAS(chosen, i) -> enter(i, next)
        :: else
        fi
    }
    voted = voted | chosen;
    leaders = leaders | ONLY(c);
    led = led | ONLY(next);
    awaited[c] = (OFF(REWRITE) -> ALL & ~chosen : ALL);
    behind[c] = (log[c] == 0 -> 0 : ALL & ~ONLY(c));
    lacking[c] = (OFF(REWRITE) -> behind[c] : 0)
}

#define ANSWERS(p, l, t) (term[p] <= t)

inline serve_twice(l) {
    d_step {
        LEADS(l) && led >= ONLY(term[l] + 1) && IS_QUORUM(l, THOSE(ANSWERS, l, term[l])) ->
        printf("%d still has a quorum in term %d\n", l, term[l]);
        assert(false)
    }
}

/* Records */

inline confirm(p) {
    for (i : 0 .. PEERS - 1) {
        if
        :: LEADS(i) && term[i] == WRITTEN(p) && record[i].version == record[p].version &&
            (OFF(IN_TERM) || term[p] <= term[i]) -> awaited[i] = awaited[i] & ~ONLY(p)
        :: else
        fi
    }
    skip
}

/* A model defines `store(p)`, which follows each change of a record in memory. */
inline write(l, number, old_half, new_half) {
    record[l].version = VERSION(term[l], number);
    record[l].old = old_half;
    record[l].new = new_half;
    printf("%d writes record %d of term %d: sets %d and %d\n", l, NUMBER(l), term[l], record[l].old, record[l].new);
    awaited[l] = ALL;
    lacking[l] = behind[l];
    store(l)
}

#define IS_OWN(l) (LEADS(l) && (OFF(REWRITE) || WRITTEN(l) == term[l]))
#define IS_SAVED(l, rule) (OFF(rule) || IS_QUORUM(l, ~awaited[l]))
#define IS_CARRIED(l, rule) (OFF(rule) || IS_QUORUM(l, ~lacking[l]))

inline rewrite(l) {
    d_step { LEADS(l) && !IS_OWN(l) -> write(l, NUMBER(l), record[l].old, record[l].new) }
}

inline begin(l) {
    atomic {
        IS_OWN(l) && !IS_JOINT(l) && NUMBER(l) < RECORDS && IS_SAVED(l, COMMIT_FIRST) && IS_CARRIED(l, CARRY_LOG) ->
        select (chosen : 1 .. ALL);
        d_step {
            if
            :: IS_WISHED(chosen) && chosen != record[l].old && (chosen & record[l].old) != 0 ->
                if
                :: OFF(JOINT) -> write(l, NUMBER(l) + 1, chosen, chosen)
                :: else -> write(l, NUMBER(l) + 1, record[l].old, chosen)
                fi
            :: else
            fi;
            chosen = 0
        }
    }
}

#define MAY_SETTLE(l, half) (IS_OWN(l) && IS_JOINT(l) && NUMBER(l) < RECORDS && HAS(half, l))

inline finish(l) {
    d_step {
        MAY_SETTLE(l, record[l].new) && IS_SAVED(l, COMMIT_JOINT) && IS_CARRIED(l, CARRY_LOG) ->
        write(l, NUMBER(l) + 1, record[l].new, record[l].new)
    }
}

inline go_back(l) {
    d_step {
        MAY_SETTLE(l, record[l].old) && IS_SAVED(l, COMMIT_BACK) && IS_CARRIED(l, CARRY_BACK) ->
        write(l, NUMBER(l) + 1, record[l].old, record[l].old)
    }
}

#define IS_NEWER(from, to) (record[from].version > record[to].version)

/* A peer that cannot save stays in its term. */
inline take_record(from, to, can_save) {
    d_step {
        IS_NEWER(from, to) ->
        copy(record[to], record[from]);
        printf("%d takes record %d of term %d\n", to, NUMBER(to), WRITTEN(to));
        if
        :: OFF(STEP_DOWN) && LEADS(to) && IS_MEMBER(to) -> count(to)
        :: else
        fi;
        step_down(to);
        if
        :: can_save && !OFF(ENTER_TERM) -> enter(to, WRITTEN(to))
        :: else
        fi;
        store(to)
    }
}

/* Entries */

#define IS_PREFIX(a, b) (IS_SUBSET(a, b) && (a == b || ((a ^ b) & -(a ^ b)) > a))

/* Commits the leader's own entry if a quorum has it. */
inline count(l) {
    if
    :: HAS(log[l], term[l]) && IS_QUORUM(l, ~behind[l]) ->
        printf("%d commits the entry of term %d\n", l, term[l]);
        assert(IS_PREFIX(log[l], committed) || IS_PREFIX(committed, log[l]));
        committed = committed | log[l]
    :: else
    fi
}

inline append(l, last_term) {
    d_step {
        LEADS(l) && term[l] <= last_term && !HAS(log[l], term[l]) ->
        printf("%d appends an entry of term %d\n", l, term[l]);
        log[l] = log[l] | ONLY(term[l]);
        behind[l] = ALL & ~ONLY(l)
    }
}

inline commit(l) {
    d_step { LEADS(l) && HAS(log[l] & ~committed, term[l]) && IS_QUORUM(l, ~behind[l]) -> count(l) }
}

/* Entries go to members and learners alike, whatever record they have. */
inline replicate(l, p) {
    d_step {
        LEADS(l) && HAS(behind[l], p) && term[p] <= term[l] ->
        printf("%d gets the log of %d\n", p, l);
        enter(p, term[l]);
        log[p] = log[l];
        behind[l] = behind[l] & ~ONLY(p);
        lacking[l] = lacking[l] & ~ONLY(p)
    }
}
