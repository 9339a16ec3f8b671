"""What the playground's peers themselves say, and whether the facts behind a sentence on the page agree with that.

The kinds of facts are those of sentences.js. Each has a function here, and a kind without one fails the test.
"""

import collections
import json

COMPARED_FIELDS = ("role", "term", "holdsLease", "commitIndex", "lastLogIndex", "lastLogTerm")


class History:
    """What the test has seen since the playground was started."""

    def __init__(self):
        self.leaders = {}
        self.committed_terms = {}
        self.last_states = {}
        self.last_faults = {}
        # For each peer, the highest term that existed when its last fault began.
        self.terms_at_fault = {}
        # For each peer, all terms for which it has asked in a pre-vote, and those for which it did in its last cut.
        self.pre_votes = collections.defaultdict(set)
        self.pre_votes_in_cut = collections.defaultdict(set)

    def add_pre_votes(self, records):
        faults = {}
        for record in records:
            if "peer" in record:
                peer, fault = record["peer"], record["fault"]
                if fault and faults.get(peer, fault) != fault:
                    self.pre_votes_in_cut[peer].clear()
                faults[peer] = fault
            arguments = json.loads(record.get("datagram", "{}")).get("args", {})
            if arguments.get("preVote"):
                self.pre_votes[record["from"]].add(arguments["term"])
                if faults.get(record["from"]) == "cut-off":
                    self.pre_votes_in_cut[record["from"]].add(arguments["term"])

    def add(self, truth):
        for peer, state in truth.states.items():
            self.last_states[peer] = state
            if state["role"] == "leader":
                self.leaders[state["term"]] = peer
            if state["commitIndex"] == state["lastLogIndex"]:
                self.committed_terms[state["lastLogIndex"]] = state["lastLogTerm"]
        for peer, fault in truth.faults.items():
            if self.last_faults.get(peer) != fault:
                self.terms_at_fault[peer] = max(state["term"] for state in self.last_states.values())
        self.last_faults = truth.faults


class Truth:
    """The cluster at one moment."""

    def __init__(self, play, size, history):
        self.size, self.history = size, history
        self.states = {peer: {field: state.get(field) for field in COMPARED_FIELDS}
                       for peer, state in play.own_states().items()}
        # Only the relay knows which links it cuts.
        records = play.recent_records()
        self.time = records[-1]["at"]
        faults = {record["peer"]: record["fault"] for record in records if "peer" in record}
        self.faults = {peer: fault for peer, fault in faults.items() if fault}
        split = next(record["experiments"] for record in reversed(records) if "experiments" in record).get("split")
        self.minority = set(split["minority"]) if split and not split["isHealed"] else set()
        history.add(self)
        history.add_pre_votes(records)

    def __repr__(self):
        return f"states {self.states}, faults {self.faults}, minority {self.minority}"

    def is_same_as(self, other):
        running = {peer for peer in range(1, self.size + 1) if self.faults.get(peer) in (None, "cut-off")}
        return ((self.states, self.faults, self.minority) == (other.states, other.faults, other.minority)
                and set(self.states) == running)

    def group_of(self, peer):
        """The peers that a peer can reach, including itself."""
        return [other for other in self.states if peer not in self.faults and other not in self.faults
                and (peer in self.minority) == (other in self.minority)]

    def reaches_majority(self, peer):
        return len(self.group_of(peer)) > self.size / 2

    def has_majority(self):
        return any(self.reaches_majority(peer) for peer in self.states)

    def leads(self, peer, term=None):
        state = self.states.get(peer)
        return bool(state) and state["role"] == "leader" and term in (None, state["term"])

    def has_working_leader(self):
        latest = max(self.history.leaders, default=0)
        return any(self.leads(peer, latest) and self.reaches_majority(peer) for peer in self.states)

    def has_timed_out_in_cut(self, peer, term):
        """Whether Figure 2, which has no pre-vote, would have made a peer leave this term while it was cut off."""
        return term + 1 in self.history.pre_votes_in_cut[peer]

    def may_hold(self, peer, index, term):
        """Whether a peer's log can have this entry, given its last one. The log of a silent peer is unknown."""
        state = self.states.get(peer)
        return not state or (state["lastLogIndex"] >= index and state["lastLogTerm"] >= term)

    def is_uncommitted(self, write):
        """Whether no peer whose log ends in the write's term has committed its entry."""
        return not write["isConfirmed"] and not any(
            state["lastLogTerm"] == write["term"] and state["commitIndex"] >= write["index"]
            for state in self.states.values())

    def agrees_with_row(self, peer, row):
        state = self.states[peer]
        last = row[-1][:2] if row else (0, 0)
        return last == (state["lastLogIndex"], state["lastLogTerm"]) and all(
            is_committed == (index <= state["commitIndex"]) and index == last[0] - age
            and (not is_committed or self.history.committed_terms.get(index, term) == term)
            for age, (index, term, is_committed) in enumerate(reversed(row)))

    def may_be_uncommitted(self, index, term):
        return self.history.committed_terms.get(index) != term

    def agrees_with_caption(self, peer, text, is_warning):
        """Whether the words below a log are true of its last entry."""
        index, term = self.states[peer]["lastLogIndex"], self.states[peer]["lastLogTerm"]
        if "not committed" in text:
            return is_warning and self.may_be_uncommitted(index, term)
        if "committed" in text:
            return not is_warning and write_committed(self, index, term)
        return is_warning == ("replaced" in text)

    def agrees_with(self, facts):
        return CHECKS[facts["kind"]](self, **facts)


# The cluster as a whole ---------------------------------------------------------------------------------------------

def calm(truth, peer, **_):
    return truth.leads(peer) and truth.reaches_majority(peer)


def no_leader(truth, **_):
    return truth.has_majority() and not truth.has_working_leader()


def nobody_answers(truth, **_):
    return not truth.states


def leader_without_majority(truth, peer, **_):
    return truth.leads(peer) and not truth.has_majority()


def lacks_majority(truth, reachable):
    return not truth.has_majority() and reachable == max(len(truth.group_of(peer)) for peer in truth.states)


def candidate_without_majority(truth, peer, term, reachable, **_):
    state = truth.states.get(peer, {})
    return lacks_majority(truth, reachable) and (state.get("role"), state.get("term")) == ("candidate", term)


def no_majority(truth, reachable, term, isTermShared, **_):
    """The sentence also says that no election begins, so nobody may be a candidate."""
    terms = {state["term"] for state in truth.states.values()}
    return (lacks_majority(truth, reachable) and term == max(terms) and isTermShared == (len(terms) == 1)
            and all(state["role"] == "follower" for state in truth.states.values()))


# Faults -------------------------------------------------------------------------------------------------------------

def follower_fault(truth, peer, fault, **_):
    return truth.faults.get(peer) == fault


def leader_fault(truth, peer, fault, term, **_):
    return (truth.faults.get(peer) == fault and truth.history.leaders.get(term, peer) == peer
            and not truth.has_working_leader())


def restarted(truth, peer, **_):
    return peer not in truth.faults and not truth.leads(peer)


def missed_election(truth, peer, term, newTerm, **_):
    return peer not in truth.faults and term < newTerm == truth.states[peer]["term"]


def missed_no_election(truth, peer, term, **_):
    return (peer not in truth.faults and truth.states[peer]["term"] == term
            and max(state["term"] for state in truth.history.last_states.values()) == term
            and truth.history.terms_at_fault.get(peer, term) == term and not truth.has_timed_out_in_cut(peer, term))


def is_back_in_term(truth, peer, term):
    return peer not in truth.faults and all(truth.states[other]["term"] <= term for other in truth.group_of(peer))


def resumed(truth, peer, term, **_):
    return is_back_in_term(truth, peer, term) and not truth.has_timed_out_in_cut(peer, term)


def kept_term(truth, peer, term, **_):
    return is_back_in_term(truth, peer, term) and term + 1 in truth.history.pre_votes[peer]


# Elections ----------------------------------------------------------------------------------------------------------

def elected(truth, peer, term, cutOffPeer=None, **_):
    return truth.leads(peer, term) and (cutOffPeer is None or truth.faults.get(cutOffPeer) == "cut-off")


def own_entry(truth, peer, index, term, **_):
    return truth.leads(peer, term) and truth.may_hold(peer, index, term)


def old_log(truth, peer, voter, logs, **_):
    candidates, voters = ((logs[role]["term"], logs[role]["index"]) for role in ("candidate", "voter"))
    ends = {id_: (state["lastLogTerm"], state["lastLogIndex"]) for id_, state in truth.states.items()}
    return candidates < voters and ends.get(peer, candidates) == candidates and ends.get(voter, voters) == voters


def stepped_down(truth, peer, term, newTerm=0, **_):
    state = truth.states.get(peer)
    return (bool(state) and state["role"] != "leader" and state["term"] >= max(term, newTerm)
            and truth.history.leaders.get(term, peer) == peer)


def lease_lost(truth, peer, **_):
    return truth.leads(peer) and not truth.states[peer]["holdsLease"] and not truth.reaches_majority(peer)


def arranging_tie(truth, peer, **_):
    return truth.faults.get(peer) == "cut-off"


def tied(truth, term, votes, winner=None, newTerm=None, **_):
    return (term not in truth.history.leaders and votes <= truth.size / 2
            and (winner is None or truth.leads(winner, newTerm)))


def tie_abandoned(truth, **_):
    return truth.has_majority()


# Writes -------------------------------------------------------------------------------------------------------------

def write_sent(_truth, isConfirmed, **_):
    return not isConfirmed


def write_committed(truth, index, term, **_):
    holders = [peer for peer in range(1, truth.size + 1) if truth.may_hold(peer, index, term)]
    return len(holders) > truth.size / 2 and truth.history.committed_terms.get(index, term) == term


def write_lost(truth, **write):
    return truth.is_uncommitted(write) and max(truth.history.leaders) > write["term"]


def write_uncommitted(truth, **write):
    is_superseded = any(state["commitIndex"] >= write["index"] for state in truth.states.values())
    return truth.is_uncommitted(write) and not is_superseded and all(
        truth.may_hold(peer, write["index"], write["term"]) for peer in write["holders"])


def write_replaced(truth, **write):
    return truth.is_uncommitted(write) and all(
        truth.may_hold(peer, write["index"], write["term"] + 1) for peer in write["replacedOn"])


def split_begun(truth, minority, minorityWrite, **_):
    return (set(minority) == truth.minority and len(minority) <= truth.size / 2
            and minorityWrite["receiver"] in minority and truth.is_uncommitted(minorityWrite))


def two_leaders(truth, peer, term, oldLeader, oldTerm, **_):
    return (truth.leads(peer, term) and peer not in truth.minority and oldLeader in truth.minority
            and oldTerm < term and truth.history.leaders.get(oldTerm, oldLeader) == oldLeader)


def split_committed(truth, majorityWrite, **facts):
    return (split_begun(truth, **facts) and majorityWrite["receiver"] not in truth.minority
            and write_committed(truth, **majorityWrite))


CHECKS = {
    "calm": calm, "noLeader": no_leader, "nobodyAnswers": nobody_answers,
    "leaderWithoutMajority": leader_without_majority, "noMajority": no_majority,
    "candidateWithoutMajority": candidate_without_majority,
    "followerFault": follower_fault, "oldLeaderFault": follower_fault,
    "leaderFault": leader_fault, "restarted": restarted, "keptTerm": kept_term,
    "missedElection": missed_election, "missedNoElection": missed_no_election, "resumed": resumed,
    "elected": elected, "gotMajority": elected, "ownEntry": own_entry, "oldLog": old_log,
    "deposed": stepped_down, "gaveUp": stepped_down, "handedOver": stepped_down, "leaseLost": lease_lost,
    "arrangingTie": arranging_tie, "tied": tied, "tieAbandoned": tie_abandoned,
    "writeSent": write_sent, "writeCommitted": write_committed, "writeUncommitted": write_uncommitted,
    "writeLost": write_lost, "writeReplaced": write_replaced,
    "splitBegun": split_begun, "twoLeaders": two_leaders, "splitCommitted": split_committed,
}
