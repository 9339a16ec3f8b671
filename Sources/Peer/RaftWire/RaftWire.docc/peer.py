"""A peer that takes part in the elections of a raftd cluster without keys. It keeps no log.

usage: python3 peer.py ID    (in the directory of cluster.json)
"""

import json
import random
import socket
import sys
import time
from pathlib import Path
from typing import Any

Fields = dict[str, Any]

HEARTBEAT_SECONDS = 0.1
# This is longer than the timeout of raftd, so that you can watch this peer vote.
ELECTION_TIMEOUT_SECONDS = (1.0, 2.0)
# raftd accepts a peer that agrees with it on these fields, so this peer repeats what it receives.
COPIED_FIELDS = ("configuration", "layout", "history", "membersTerm", "membersNumber")
EMPTY_LOG = {"lastLogIndex": 0, "lastLogTerm": 0}


class Peer:
    """The election rules of Figure 2 in the Raft paper."""

    def __init__(self, own_id: int, file: Fields) -> None:
        self.id = own_id
        self.others: dict[int, tuple[str, int]] = {}
        for peer in file["peers"]:
            host, port = peer["address"].split(":")
            self.others[peer["id"]] = (host, int(port))
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(self.others.pop(own_id))
        # This peer saves neither its term nor its vote, so each start must count as a new disk.
        self.header: Fields = {"disk": random.randrange(1, 2**53)}
        self.envelope: Fields = {"v": 1, "cluster": file["cluster"], "from": own_id}
        self.follow(term=0)
        self.reset_timer()

    def follow(self, term: int) -> None:
        """Enters a new term as a follower."""
        self.term = term
        self.role = "follower"
        self.leader: int | None = None
        self.voted_for: int | None = None
        self.votes: set[int] = set()

    def reset_timer(self) -> None:
        self.deadline = time.monotonic() + random.uniform(*ELECTION_TIMEOUT_SECONDS)

    def send(self, address: tuple[str, int], fields: Fields) -> None:
        self.socket.sendto(json.dumps(self.envelope | fields, separators=(",", ":")).encode(), address)

    def broadcast(self, rpc: str, args: Fields) -> None:
        for peer, address in self.others.items():
            self.send(address, {"to": peer, "seq": self.term, **self.header, "rpc": rpc, "args": args})

    def handle_timeout(self) -> None:
        """Sends a leader's heartbeats, or else starts an election."""
        if self.role == "leader":
            self.deadline = time.monotonic() + HEARTBEAT_SECONDS
            self.broadcast("AppendEntries", {"term": self.term, "leaderId": self.id, "prevLogIndex": 0,
                                             "prevLogTerm": 0, "entries": [], "leaderCommit": 0})
            return
        self.follow(self.term + 1)
        self.role, self.voted_for, self.votes = "candidate", self.id, {self.id}
        self.reset_timer()
        self.broadcast("RequestVote", {"term": self.term, "candidateId": self.id, **EMPTY_LOG})

    def request_vote(self, args: Fields) -> Fields:
        if args.get("preVote"):
            return {"term": self.term, "voteGranted": args["term"] > self.term and self.role != "leader", "preVote": True}
        is_granted = args["term"] == self.term and self.voted_for in (None, args["candidateId"])
        if is_granted and self.voted_for is None:
            self.voted_for = args["candidateId"]
            self.reset_timer()
            print(f"votes for peer {self.voted_for} in term {self.term}", flush=True)
        return {"term": self.term, "voteGranted": is_granted}

    def append_entries(self, args: Fields) -> Fields:
        if args["term"] < self.term:
            return {"term": self.term, "success": False}
        if args["entries"] or args["prevLogIndex"] > 0:
            sys.exit("the leader has log entries, which this peer cannot keep; run ./run-cluster.sh reset")
        self.role, self.leader = "follower", args["leaderId"]
        self.reset_timer()
        return {"term": self.term, "success": True, "matchIndex": 0}

    def probe(self, _args: Fields) -> Fields:
        """Shows that this peer is alive. A follower asks that before it accepts a new disk."""
        return {"term": self.term, "isLeader": self.role == "leader", "empty": False, **EMPTY_LOG}

    def count_vote(self, voter: int, reply: Fields) -> None:
        if self.role != "candidate" or reply["term"] != self.term or not reply["voteGranted"]:
            return
        self.votes.add(voter)
        if 2 * len(self.votes) > len(self.others) + 1:
            self.role, self.leader, self.deadline = "leader", self.id, 0
            print(f"leads term {self.term}", flush=True)

    def state(self) -> Fields:
        """Returns the reply to GetState, which raftctl sends."""
        return {"id": self.id, "role": self.role, "term": self.term, "isLeader": self.role == "leader",
                "leader": self.leader, "votedFor": self.voted_for, "commitIndex": 0, **EMPTY_LOG, **self.header}

    def handle(self, datagram: Fields, source: tuple[str, int]) -> None:
        rpc, body = datagram["rpc"], datagram.get("args", datagram.get("reply"))
        self.header |= {name: datagram[name] for name in COPIED_FIELDS if name in datagram}
        if rpc == "GetState":
            self.send(source, {"seq": datagram["seq"], "rpc": rpc, "reply": self.state()})
        handlers = {"RequestVote": self.request_vote, "AppendEntries": self.append_entries, "Probe": self.probe}
        if rpc not in handlers:
            return
        # A pre-vote only asks about a term, and must not raise it.
        if body["term"] > self.term and not body.get("preVote"):
            self.follow(body["term"])
            self.reset_timer()
        if "args" in datagram:
            reply = handlers[rpc](body)
            self.send(source, {"to": datagram["from"], "seq": datagram["seq"], **self.header, "rpc": rpc, "reply": reply})
        elif rpc == "RequestVote":
            self.count_vote(datagram["from"], body)

    def run(self) -> None:
        while True:
            if time.monotonic() >= self.deadline:
                self.handle_timeout()
            self.socket.settimeout(max(self.deadline - time.monotonic(), 0.001))
            try:
                data, source = self.socket.recvfrom(1200)
            except socket.timeout:  # Before Python 3.10, this is no TimeoutError.
                continue
            self.handle(json.loads(data), source)


if __name__ == "__main__":
    Peer(int(sys.argv[1]), json.loads(Path("cluster.json").read_text())).run()
