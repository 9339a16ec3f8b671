/* The rules that the page's sentences cite. */

/** The rules, each with its source. The figures are those of the Raft paper (Ongaro and Ousterhout, 2014). */
const PLAYGROUND_RULES = {
  randomTimeouts: "Raft paper, §5.2: random timeouts “ensure that split votes are rare”.",
  electionSafety: "Figure 3, Election Safety: “at most one leader can be elected in a given term”.",
  heartbeat: "Figure 2, Leaders: send heartbeats to each server, and “repeat during idle periods to prevent election "
    + "timeouts”.",
  timeout: "Figure 2, Followers: “If election timeout elapses without receiving AppendEntries RPC from current leader "
    + "or granting vote to candidate: convert to candidate”.",
  campaign: "Figure 2, Candidates: increment currentTerm, vote for self, and “send RequestVote RPCs to all other "
    + "servers”.",
  grant: "Figure 2, RequestVote: grant the vote “if votedFor is null or candidateId, and candidate’s log is at least "
    + "as up-to-date as receiver’s log”.",
  majority: "Figure 2, Candidates: “If votes received from majority of servers: become leader”.",
  higherTerm: "Figure 2, All Servers: “If RPC request or response contains term T > currentTerm: set currentTerm = T, "
    + "convert to follower”.",
  respond: "Figure 2, Followers: “Respond to RPCs from candidates and leaders”.",
  staleTerm: "Figure 2, AppendEntries: “Reply false if term < currentTerm”.",
  staleVote: "Figure 2, RequestVote: “Reply false if term < currentTerm”.",
  consistency: "Figure 2, AppendEntries: “Reply false if log doesn’t contain an entry at prevLogIndex whose term "
    + "matches prevLogTerm”.",
  persistent: "Figure 2, State: currentTerm, votedFor and the log are “updated on stable storage before responding "
    + "to RPCs”.",
  replicate: "Figure 2, Leaders: send the log entries that a follower lacks with AppendEntries.",
  command: "Figure 2, Leaders: “If command received from client: append entry to local log, respond after entry "
    + "applied to state machine”.",
  append: "Figure 2, AppendEntries: “Append any new entries not already in the log”.",
  commit: "Figure 2, Leaders: an entry of the leader’s own term is committed once “a majority of matchIndex[i] ≥ N”, "
    + "where N is its index.",
  ownEntry: "Figure 2, Leaders: commit entry N only if “log[N].term == currentTerm”. §8 adds the empty entry.",
  conflict: "Figure 2, AppendEntries: “If an existing entry conflicts with a new one (same index but different "
    + "terms), delete the existing entry and all that follow it”.",
  upToDate: "Figure 2, RequestVote: grant the vote only if the “candidate’s log is at least as up-to-date as "
    + "receiver’s log”.",
  splitVote: "Figure 2, Candidates: “If election timeout elapses: start new election”. The timeouts are random, so "
    + "that a tie is unlikely to repeat (§5.2). Unlike in the paper, a candidate that has lost waits only briefly, "
    + "and of two peers that try again together, one withdraws.",
  noMajority: "Figure 2, Candidates: only “votes received from majority of servers” make a leader. The pre-vote is an "
    + "addition (Raft dissertation, §9.6).",
  preVote: "Not in Figure 2: the pre-vote is an addition (Raft dissertation, §9.6).",
  lease: "Not in Figure 2: the lease is the right to act as the only leader for a limited time. It ends before the "
    + "next one can begin.",
  stepDown: "Not in Figure 2: a leader without a majority steps down (Raft dissertation, §6.2).",
  timeoutNow: "Not in Figure 2: TimeoutNow skips the election timeout (Raft dissertation, §3.10). The vote is the "
    + "usual one.",
  extension: "Not in Figure 2: raftd adds this message to the paper’s two.",
};

/** Returns a sentence for the viewer, together with the words of the rule behind it. */
function explanation(text, rule) { return { text, rule: PLAYGROUND_RULES[rule] }; }
