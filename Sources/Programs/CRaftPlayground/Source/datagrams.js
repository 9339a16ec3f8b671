/* The sentences about one datagram, for a click on its arrow and for the steps of a replay. */

/** Why a datagram is lost, under the server's names for the reasons. */
const LOSS_WORDS = {
  senderCutOff: (sender) => `It is lost, because peer ${sender} is cut off.`,
  receiverCutOff: (_, receiver) => `It is lost, because peer ${receiver} is cut off.`,
  receiverDown: (_, receiver) => `It is lost, because peer ${receiver} is down.`,
  split: () => "It is lost, because the network is split.",
  tie: () => "The playground drops it, to arrange the tie.",
};

function explainDatagram(recording, datagram) {
  const { text, rule } = explainContent(recording, datagram);
  const repeats = datagram.copies > 1 ? `The arrow stands for ${datagram.copies} such datagrams.` : "";
  return { text: [text, describeDelivery(recording, datagram), repeats].filter(Boolean).join(" "), rule };
}

/** Returns what is unusual about a datagram's way, or an empty string. */
function describeDelivery(recording, { at, from, to, loss, wasHeld }) {
  const { peers } = recording;
  if (loss) return LOSS_WORDS[loss](peers[from], peers[to]);
  if (wasHeld) return "The playground has held it back, to arrange the tie.";
  const isFrozen = recording.state(to, recording.indexAt(at)).fault === "freeze";
  return isFrozen ? `It stays unread while peer ${peers[to]} is frozen.` : "";
}

function explainContent(recording, datagram) {
  const { args, reply, rpc } = datagram.says;
  const sender = `Peer ${recording.peers[datagram.from]}`;
  const receiver = `peer ${recording.peers[datagram.to]}`;
  switch (datagram.kind) {
    case "vote": return explanation(`${sender} asks ${receiver} for its vote in term ${args.term}.`, "campaign");
    case "voteReply": return explainVoteReply(recording, datagram, sender, receiver);
    case "preVote":
      return explanation(`${sender} asks ${receiver} with a pre-vote whether it could win term ${args.term}, without `
        + "raising its own term yet.", "preVote");
    case "preVoteReply": {
      if (datagram.oldLog) return explain(oldLogFacts(recording, datagram));
      const verb = reply.voteGranted ? "would" : "would not";
      return explanation(`${sender} replies that it ${verb} vote for ${receiver}.`, "preVote");
    }
    case "heartbeat":
      return explanation(`${sender}, the leader of term ${args.term}, sends ${receiver} a heartbeat: an AppendEntries `
        + "without entries.", "heartbeat");
    case "append": return explainAppend(datagram, sender, receiver);
    case "heartbeatReply": return explainAppendReply(datagram, sender, receiver);
    case "transfer": {
      const origin = args.leaderDead ? `The guard of the dead ${sender.toLowerCase()}` : sender;
      return explanation(`${origin} sends TimeoutNow, which tells ${receiver} to start an election at `
        + "once.", "timeoutNow");
    }
    default:
      return explanation(`${sender} sends ${receiver} ${reply ? "its reply to " : ""}a ${rpc} message.`, "extension");
  }
}

function explainAppend({ entries, says: { args } }, sender, receiver) {
  const [first] = entries;
  const opening = `${sender}, the leader of term ${args.term}, sends ${receiver}`;
  if (entries.length > 1) {
    return explanation(`${opening} entries ${first.index} to ${entries.at(-1).index}.`, "replicate");
  }
  if (first.isEmpty && first.term === args.term) {
    return explanation(`${opening} entry ${first.index}, which is empty. A new leader needs an entry of its own term `
      + "before it can commit earlier ones.", "ownEntry");
  }
  const content = first.write ? `, which is ${entryName(first)}` : "";
  return explanation(`${opening} entry ${first.index}${content}.`, "replicate");
}

function explainAppendReply({ request, says: { reply } }, sender, receiver) {
  if (reply.success && request?.entries.length) {
    return explanation(`${sender} tells ${receiver} that it has saved its log up to entry `
      + `${request.entries.at(-1).index}.`, "append");
  }
  if (reply.success) {
    return explanation(`${sender} accepts ${receiver} as the leader of term ${reply.term}, and resets its election `
      + "timer.", "respond");
  }
  if (request && termOf(request) < reply.term) {
    return explanation(`${sender} rejects an AppendEntries from ${receiver}, because it is already in term `
      + `${reply.term}.`, "staleTerm");
  }
  if (reply.conflictIndex !== undefined) {
    return explanation(`${sender} rejects an AppendEntries from ${receiver}, because its log does not have the entry `
      + "that should come before.", "consistency");
  }
  return explanation(`${sender} replies to ${receiver} without confirming its AppendEntries.`, "respond");
}

function explainVoteReply(recording, datagram, sender, receiver) {
  const { at, from, to, request, oldLog, says: { reply } } = datagram;
  if (reply.voteGranted) {
    return explanation(`${sender} grants ${receiver} its vote for term ${reply.term}: it has voted for nobody else, `
      + "and the candidate’s log is up to date.", "grant");
  }
  const refusal = `${sender} refuses its vote to ${receiver}`;
  if (request && termOf(request) < reply.term) {
    return explanation(`${refusal}, because it is already in term ${reply.term}.`, "staleVote");
  }
  const { term, vote } = recording.state(from, recording.indexAt(at));
  if (request && termOf(request) === term && vote !== null && vote !== recording.peers[to]) {
    return explanation(`${refusal}, because it has already voted for peer ${vote} in term ${term}.`, "grant");
  }
  return oldLog ? explain(oldLogFacts(recording, datagram)) : explanation(`${refusal}. The reply does not say why.`);
}
