import { isText, type Text, type TextArg, text } from '../model/text';

/**
 * The texts of the events that are observed of a topology, by the id under which each is stored. Reword freely: stored
 * events show the current wording. An id and the meaning of its arguments never change, so other arguments need a new
 * id.
 */
const EVENT_TEXTS = {
  // Containers
  containerCreated: text('{0}: container created'),
  containerRemoved: text('{0}: container removed'),
  started: text('{0} started'),
  signaled: text('{0} was sent a signal'),
  stopped: text('{0} stopped'),
  outOfMemory: text('{0} ran out of memory'),
  paused: text('{0} paused'),
  unpaused: text('{0} unpaused'),
  disconnected: text('{0} was disconnected from its network'),
  reconnected: text('{0} was reconnected to its network'),
  killedByKernel: text('{0} was killed by the kernel: out of memory (exit code {1})'),
  killed: text('{0} was killed (exit code {1})'),
  terminated: text('{0} was terminated by a signal (exit code {1})'),
  exited: text('{0} exited (exit code {1})'),

  // Several containers
  severalCreated: text('{0} containers created'),
  severalRemoved: text('{0} containers removed'),
  severalStarted: text('{0} nodes started'),
  severalStopped: text('{0} nodes stopped'),
  severalSignaled: text('{0} nodes were sent a signal'),
  severalExited: text('{0} nodes exited'),
  severalPaused: text('{0} nodes paused'),
  severalUnpaused: text('{0} nodes unpaused'),
  severalDisconnected: text('{0} nodes were disconnected from their network'),
  severalReconnected: text('{0} nodes were reconnected to their network'),

  // Servers
  isMaster: text('{0} is master'),
  isMasterInEpoch: text('{0} is master, epoch {1}'),
  isReplica: text('{0} is now a replica'),
  follows: text('{0} follows {1}'),
  linkUp: text('{0} is connected to {1} again'),
  linkDown: text('{0}: the connection to {1} is down'),
  fullSync: text('{0} starts a full synchronization'),
  syncRefused: text('{0} asked to synchronize, and was refused'),
  newReplicationId: text('{0} has a new replication id, so its replicas may need a full sync'),
  silent: text('{0} is not responding'),
  silentBecause: text('{0} is not responding: {1}'),
  loading: text('{0} is loading its data'),
  responds: text('{0} is responding again'),

  // Resynchronizations
  served: text('{0} served resynchronizations: {1} full, {2} partial'),
  partialResync: text('partial resynchronization, {0}'),
  fullResync: text('full resynchronization'),
  fullResyncOf: text('full resynchronization, {0}'),
  fullResyncOfAbout: text('full resynchronization, about {0}'),
  fromBacklog: text(
    '{0} continued from the replica’s offset, and sent only the missed writes from its backlog.',
  ),
  beyondBacklog: text('{0} refused a partial resynchronization: the missed writes were not in its backlog.'),
  backlogSize: text('Its repl-backlog-size is {0}.'),
  otherHistory: text(
    '{0} refused a partial resynchronization: it did not know the replica’s replication id.',
  ),
  diverged: text(
    '{0} refused a partial resynchronization: the replica’s offset was {1} past the point at which their histories split.',
  ),
  aheadOfMaster: text(
    '{0} refused a partial resynchronization: the replica’s offset was greater than its own.',
  ),
  noHistory: text(
    'The replica asked for a full resynchronization: it had no replication id or offset to continue from.',
  ),

  // Clusters
  suspected: text('{0} is not responding (PFAIL)'),
  severalSuspected: text('{0} nodes are not responding (PFAIL)'),
  mastersAgree: text('A majority of the masters agree that {0} is down (FAIL)'),
  afterPfail: text('Each had marked it PFAIL, after cluster-node-timeout without a reply.'),
  elected: text('{0} wins the election with {1} of {2} votes'),
  electedAtRank: text('{0} wins the election with {1} of {2} votes, at rank {3}'),
  tooFewVotes: text('{0} gets only {1} of {2} votes'),
  mastersNeeded: text('It needs {0}: a majority of all masters with slots.'),
  firstRank: text('Rank 0 means that it knew of no replica with a higher offset.'),
  laterRank: text('Replicas are ranked by offset, so it first waited for {0} other replicas.'),
  voterAway: text('{0} is not responding.'),
  voteDenied: text('{0} refused its vote: “{1}”.'),
  asksAgain: text(
    'It may ask again {0} after this attempt began: four times cluster-node-timeout, and at least 4 s.',
  ),
  noCandidacy: text('{0} cannot start an election to replace {1}'),
  logSays: text('Its log says: “{0}”'),
  backInCluster: text('{0} is back in the cluster'),
  severalBack: text('{0} nodes are back in the cluster'),
  clusterDown: text('the cluster is down'),
  clusterUp: text('the cluster is up'),
  clusterUpAgain: text('The cluster is up again'),
  moreSlots: text('{0} serves more slots'),
  slotsMoved: text('{0}: {1} slots ({2})'),

  // Sentinels
  allSentinels: text('All sentinels'),
  converted: text('{0} is reconfigured as a replica'),
  repointed: text('{0} is told to follow the correct master'),
  rebooted: text('{0} was restarted'),
  reset: text('reset all information about {0}'),
  monitored: text('started monitoring {0}'),
  unmonitored: text('stopped monitoring {0}'),
  found: text('found {0}'),
  downAfter: text('{0} is down (SDOWN: no reply for {1} s)'),
  down: text('{0} is down (SDOWN)'),
  tilt: text('is in TILT mode (monitors, but takes no action) because its clock jumped or it ran too slowly'),
  tiltEnded: text('is out of TILT mode'),

  // The steps of a failover by sentinels
  sentinelsAgree: text('Enough sentinels agree that {0} is down (ODOWN: {1}, with a quorum of {2})'),
  failoverRequested: text('requests a failover of {0}'),
  voted: text('voted for {0} to lead the failover (epoch {1})'),
  leads: text('leads the failover'),
  failoverStarts: text('The failover is about to start'),
  choosing: text('A replica is being chosen'),
  chosen: text('{0} is chosen'),
  chosenBehind: text('{0} is chosen: {1} behind the most up-to-date replica'),
  promoting: text('{0} is being promoted'),
  awaitingPromotion: text('Waiting for {0} to become master'),
  replicasTold: text('The other replicas are told to follow the new master'),
  replicaTold: text('{0} is told to follow the new master'),
  replicaFollows: text('{0} follows the new master'),
  masterSaved: text('The sentinel saves the new master in its configuration'),
  failoverComplete: text('The failover is complete'),
  failoverTimedOut: text('The failover ended before all replicas were reconfigured'),
  clientsNotified: text('notified clients that {0} is master'),
  aborts: text('aborted the failover of {0}: {1}'),
  notElected: text('no sentinel got enough votes'),
  noGoodReplica: text('no replica is suitable'),
  promotionTimedOut: text('the chosen replica did not become master in time'),
  masterBack: text('the master is back'),

  // Lost data, its causes, and what limits it
  discarded: text('{0} discarded {1} that it had acknowledged'),
  mayBeDiscarded: text('{0} may have discarded {1} that it had acknowledged'),
  someWrites: text('writes'),
  nothingDiscarded: text('{1} already had all the writes of {0}, so nothing was lost'),
  idleAfterRestart: text('No client wrote to {0} between its restart and its demotion to a replica of {1}'),
  lostBytes: text(
    'That was {0} of the replication stream; the servers no longer know which writes were in it.',
  ),
  backlogOverflowed: text(
    'The writes cannot be listed, because {0} wrote more than its replication backlog holds (repl-backlog-size).',
  ),
  mayLackWrites: text('{1} may have taken over without writes that {0} had acknowledged'),
  keptInBackup: text('{0}; its previous data is in the backup “{1}”'),
  lostInCrash: text('{2} took over without {1} that {0} had acknowledged'),
  mayBeLostInCrash: text('{0} failed while clients were writing; its last writes may not have reached {1}'),
  lostAtRestart: text('{0} restarted without {1} that it had acknowledged'),
  mayBeLostAtRestart: text('{0} may have restarted without writes that it had acknowledged'),
  emptiedUncounted: text('{0} restarted empty, and its replicas discarded any keys that they had'),
  allEmptied: text('All nodes went from {1} keys to 0, because {0} restarted empty'),
  emptied: text('{0} went from {1} keys to 0, because it restarted empty'),
  causeTwoMasters: text(
    '{0} accepted writes while {1} was also master (a split brain). When it became a replica, its data was overwritten with that of {1}.',
  ),
  causeRequest: text(
    'SENTINEL FAILOVER promoted {1} without stopping {0}, which accepted writes until it became a replica.',
  ),
  causeCrash: text(
    'Replication is asynchronous: {0} acknowledged writes without waiting for {1}, which was promoted with what it had received.',
  ),
  causeSplitCrash: text(
    '{0} accepted writes that could not reach {1}, because it was cut off or had been replaced (a split brain). Then it stopped.',
  ),
  causeStale: text(
    '{0} loaded an older snapshot and stayed master, so no replica could keep the later writes.',
  ),
  causeEmpty: text('{0} found no data on disk and stayed master, and replicas copy even an empty master.'),
  limitMinReplicas: text(
    'To limit such losses, set min-replicas-to-write to 1: a master without replicas then refuses writes after min-replicas-max-lag seconds.',
  ),
  limitNodeTimeout: text(
    'A master that is cut off from the majority refuses writes after cluster-node-timeout.',
  ),
  limitPause: text(
    'To shorten that time, set min-replicas-to-write to 1. To prevent the loss, fail over with Topology Lab, which stops writes first.',
  ),
  limitLag: text(
    'To limit such losses, set min-replicas-to-write to 1: min-replicas-max-lag then limits how far replicas may lag. WAIT tells a client whether they have its write.',
  ),
  limitPersistence: text(
    'To prevent this, set appendonly to yes: a master then loads its writes again when it restarts.',
  ),

  // Why sentinels elected and chose as they did
  leadsWith: text('leads the failover, with {0} of {1} votes'),
  onlyVotes: text('it got only {0} of {1} votes'),
  sentinelsNeeded: text('A leader needs {0}: a majority of all sentinels, and at least the quorum of {1}.'),
  noElection: text('SENTINEL FAILOVER needs no agreement and no votes.'),
  triesAgain: text('It may try again {0} after this attempt began: twice failover-timeout.'),
  chosenFor: text('{0} is chosen: {1}'),
  byPriority: text('it has the best priority'),
  byOffset: text('it has the highest offset'),
  byRunId: text('it has the smallest run id'),
  onlyCandidate: text('it is the only candidate'),
  priorities: text('Its replica-priority is {0}, and that of {1} is {2}.'),
  aheadOf: text('It is {0} ahead of {1}, which has the same priority.'),
  tied: text('{0} has the same priority and offset.'),
  orderOfChoice: text('The lowest replica-priority wins, then the highest offset, then the smallest run id.'),
  replicaAway: text('The sentinel cannot reach {0}.'),
  priorityZero: text('{0} has replica-priority 0, so it is never promoted.'),

  // The headline of a failover
  becameMaster: text('{0} became master'),
  newMasterAfter: text('{0} → {1}: a new master after {2}'),
  newMasterAfterAbout: text('{0} → {1}: a new master after about {2}, including {3} to detect the failure'),
  newMasterSince: text('{0} → {1}: a new master {2} after {3}, plus the time to detect the failure'),
  detached: text('{0} was detached from {1}'),
  failedOverWithin: text('{0} → {1}: failed over within {2}'),
  failedOver: text('{0} → {1}: failed over'),
  theMaster: text('the master'),
  failoverAborted: text('Failover of {0} aborted'),
  failoverPending: text('Failover of {0}: no new master yet'),
};

export type ActivityEventId = keyof typeof EVENT_TEXTS;

export const isActivityEventId = (id: unknown): id is ActivityEventId =>
  typeof id === 'string' && Object.hasOwn(EVENT_TEXTS, id);

export const activityEventText = (id: ActivityEventId, ...args: TextArg[]): Text => ({
  ...EVENT_TEXTS[id],
  args,
});

const EVENT_ID_BY_KEY = new Map(
  Object.entries(EVENT_TEXTS).map(([id, { key }]) => [key, id as ActivityEventId]),
);

/** The id of the event that has this text; undefined unless it is the current wording of one. */
export const activityEventIdOf = ({ key }: Text): ActivityEventId | undefined => EVENT_ID_BY_KEY.get(key);

/** Releases up to 1.8 stored no ids. These are their wordings of the events that views tell apart. */
const LEGACY_WORDINGS: Readonly<Partial<Record<ActivityEventId, readonly string[]>>> = {
  mastersAgree: [
    'a majority of the masters agree that {0} is down',
    'a majority of the masters agree that {0} is down (FAIL)',
  ],
  sentinelsAgree: [
    'enough sentinels agree that {0} is down (ODOWN: {1}, with a quorum of {2})',
    'enough sentinels agree that {0} is down ({1}, with a quorum of {2})',
    'agreed: {0} is down',
    'agreed: {0} is down ({1} sentinels, {2} needed)',
  ],
  voted: ['vote for {0}, epoch {1}'],
  replicasTold: [
    'the other replicas are being redirected',
    'the other replicas are told to follow the new master',
  ],
  replicaTold: ['{0} is being redirected', '{0} connects to the new master'],
  replicaFollows: ['{0} follows'],
  masterSaved: [
    'the new master is adopted into the configuration',
    'the sentinel saves the new master in its configuration',
  ],
  failoverStarts: ['the failover is about to start'],
  choosing: ['a replica is being chosen'],
  awaitingPromotion: ['waiting for {0} to become master'],
  failoverComplete: ['the failover is complete'],
  aborts: ['aborts the failover of {0}: {1}'],
};

/** Whether a text, which may have been stored, describes one of these events. */
export const isTextOfAnyEvent = ({ key }: Text, ids: readonly ActivityEventId[]): boolean =>
  ids.some((id) => EVENT_TEXTS[id].key === key || LEGACY_WORDINGS[id]?.includes(key));

/** What a sentinel itself does. These texts lack a subject, and those that several sentinels may share fit a plural too. */
const SENTINEL_ACTIONS: readonly ActivityEventId[] = [
  'reset',
  'monitored',
  'unmonitored',
  'found',
  'tilt',
  'tiltEnded',
  'failoverRequested',
  'voted',
  'leads',
  'leadsWith',
  'clientsNotified',
  'aborts',
];

/** An event with the nodes that report it: they are the subject of what they do, and the source of what they observe. */
export const withReporters = (reporters: TextArg, what: Text): Text =>
  isTextOfAnyEvent(what, SENTINEL_ACTIONS)
    ? text('{0} {1}', reporters, what)
    : text('{0}: {1}', reporters, what);

/** The reverse of {@link withReporters}. Other texts are returned as they are. */
export const withoutReporters = (message: Text): Text =>
  ['{0} {1}', '{0}: {1}'].includes(message.key) && isText(message.args[1]) ? message.args[1] : message;
