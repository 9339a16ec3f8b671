/* What all models share. A model defines PEERS and its rules, each as one bit. */

/* The rules that are switched off, as in -DWITHOUT=REWRITE+JOINT. */
#ifndef WITHOUT
#define WITHOUT 0
#endif
#define OFF(rule) (((WITHOUT) & (rule)) != 0)

/* A set of at most six peers, or of terms, has one bit for each. */
#define ONLY(p) (1 << (p))
#define ALL (ONLY(PEERS) - 1)
#define HAS(set, p) (((set) >> (p)) & 1)
#define IS_SUBSET(a, b) (((a) & ~(b)) == 0)
#define COUNT(s) (HAS(s, 0) + HAS(s, 1) + HAS(s, 2) + HAS(s, 3) + HAS(s, 4) + HAS(s, 5))

/* The version of a record is one number, in which the term weighs more than the count. */
#define VERSION(term, number) ((term) * 16 + (number))
#define TERM_OF(version) ((version) / 16)
#define NUMBER_OF(version) ((version) % 16)

/* One process for each ordered pair of peers takes the steps in which a datagram goes between them.
 * These processes come first. Each peer also has a process for the steps that it takes alone. */
#define LINKS (PEERS * (PEERS - 1))
#define FROM (_pid % PEERS)
#define TO ((FROM + 1 + _pid / PEERS) % PEERS)
#define SELF (_pid % PEERS)

/* A state that a model must reach, or it proves nothing. The verifier lists what it never executed. */
#define GOAL(condition, text) atomic { condition -> printf(text) }
/* A goal that is never reached shows that the list works. */
#define CONTROL GOAL(_pid == 0, "the control")

hidden byte i;
