import { turnsUsAway, writeRefusal } from '../answers/refusals';
import { isMasterElsewhere, ownSlots, reportsClusterDown, slotsElsewhere } from '../cluster-facts';
import { describeProgress, isBeingWired } from '../exercise-steps';
import { shortNameList } from '../node-names';
import { isOutOfSight } from '../rules/address-place';
import { causesIn, type Finding, repairableFindings } from '../rules/rule';
import { groupAlike, sayOnce } from '../rules/symptoms';
import { countSlots, formatSlots } from '../slot-ranges';
import { lostSlots, slotOwners } from '../slots/slot-owners';
import type { Health, Level, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { isReadOnly } from '../sources';
import { joinTexts, nameList, type Text, text } from '../text';
import {
  dataNodes,
  isAloneByChoice,
  masterOf,
  mastersOf,
  observedRole,
  rootMaster,
  sentinelNodes,
  topologyStructure,
} from '../topology';
import { describeMissing } from './describe-missing';
import {
  containerHealth,
  health,
  isAboutToFollow,
  isBeingChecked,
  isMerelyUnasked,
  isSilent,
  nodeHealth,
  troubles,
  worse,
} from './node-health';
import { describeSplit, hurtsClients, splitHeadline, splitOf } from './sides';

function replicationHealth(snapshot: TopologySnapshot): Health {
  const data = dataNodes(snapshot);
  const masters = data.filter((n) => observedRole(n) === 'master' && !isAboutToFollow(n, snapshot));
  const trouble = troubles(data, snapshot);
  const master = masters[0] ?? data.find((n) => isMasterElsewhere(n, snapshot));
  if (!master) {
    const mayBeUp = data
      .map((n) => masterOf(n, snapshot))
      .some((one) => turnsUsAway(one) || isOutOfSight(one, snapshot));
    const texts = mayBeUp ? trouble.texts : [text('No master is responding'), ...trouble.texts];
    return health('error', joinTexts(texts, '; ') ?? text(''));
  }
  if (masters.length > 1) {
    const names = nameList(masters.map((m) => m.name));
    return health('error', text('{0} nodes claim to be master: {1}', masters.length, names));
  }
  const asked = data.filter((n) => n !== master && !isMerelyUnasked(n, snapshot));
  const replicas = asked.filter(
    (n) =>
      (rootMaster(n, snapshot) ?? masterOf(n, snapshot)) === master && nodeHealth(n, snapshot).level === 'ok',
  );
  const sentence =
    snapshot.nodes.length === 1 && snapshot.origin !== 'created'
      ? text('{0} is a single server: it has no replicas, and cluster mode is off', master.name)
      : asked.length === 0 && data.length > 1
        ? text('{0} is master', master.name)
        : text('{0} is master; {1} of {2} replicas in sync', master.name, replicas.length, asked.length);
  if (trouble.texts.length === 0 && replicas.length < asked.length) return health('warning', sentence);
  return health(trouble.level, joinTexts([sentence, ...trouble.texts], '; '));
}

function sentinelHealth(snapshot: TopologySnapshot): Health {
  const all = sentinelNodes(snapshot);
  const sentinels = all.filter((n) => !isMerelyUnasked(n, snapshot));
  if (sentinels.length === 0 && all.length > 0) return health('ok', text('no sentinel was queried'));
  const well = sentinels.filter((n) => nodeHealth(n, snapshot).level === 'ok');
  // Sentinels in TILT mode may well name the same master.
  const agree = sentinels.some(({ answer }) => answer.kind === 'sentinel' && answer.tilt)
    ? text('{0} of {1} sentinels can act', well.length, sentinels.length)
    : text('{0} of {1} sentinels agree', well.length, sentinels.length);
  if (well.length === sentinels.length) return health('ok', agree);
  const sentence = joinTexts([agree, ...troubles(sentinels, snapshot).texts], '; ');
  return { level: (sentinels.length - well.length) * 2 < all.length ? 'warning' : 'error', sentence };
}

/** Health of the topology as a whole, in one sentence. */
export function topologyHealth(snapshot: TopologySnapshot): Health {
  const { level, sentence } = healthOfAsked(snapshot);
  const unasked = snapshot.nodes.filter((n) => isMerelyUnasked(n, snapshot));
  const [first] = unasked;
  if (!first) return health(level, sentence);
  if (unasked.length === snapshot.nodes.length)
    return health('warning', text('No server could be queried: {0}', nodeHealth(first, snapshot).sentence));
  return health(
    level,
    text('{0} ({1} of {2} nodes not checked)', sentence, unasked.length, snapshot.nodes.length),
  );
}

function healthOfAsked(snapshot: TopologySnapshot): Health {
  const split = splitOf(snapshot);
  if (split) {
    const { texts } = troubles(snapshot.nodes.filter(isSilent), snapshot);
    const level = !isBeingChecked(snapshot) && hurtsClients(split, snapshot) ? 'error' : 'warning';
    return health(level, joinTexts([describeSplit(split), ...texts], '; '));
  }
  const found = healthSoFar(snapshot);
  const progress = describeProgress(snapshot);
  if (progress && (found.level === 'ok' || (isBeingWired(snapshot) && found.level !== 'off')))
    return exerciseHealth(snapshot, progress);
  const rejectsWrites = mastersOf(snapshot).some(
    ({ answer }) => 'server' in answer && writeRefusal(answer.server),
  );
  if (found.level === 'warning' && rejectsWrites) return health('error', found.sentence);
  // An error may be premature: a master that seems to be missing may be the node that has not answered yet.
  return found.level === 'error' && isBeingChecked(snapshot)
    ? health('pending', text('Checking its nodes'))
    : found;
}

/** An unfinished exercise is neither healthy nor broken. Mistakes in it are left to the findings. */
function exerciseHealth(snapshot: TopologySnapshot, progress: Text): Health {
  const { level, texts } = troubles(snapshot.nodes.filter(isSilent), snapshot);
  return health(worse('pending', level), joinTexts([progress, ...texts], '; '));
}

function healthSoFar(snapshot: TopologySnapshot): Health {
  if (snapshot.state === 'creating') return health('pending', text('Being created'));
  const { name, missing, nodes } = snapshot;
  if (missing && (missing.network || missing.holder || !nodes.some((n) => n.container?.state === 'running')))
    return health('error', describeMissing(name, missing));
  if (snapshot.nodes.length === 0) return health('warning', text('Only its network or volumes remain'));
  if (snapshot.state === 'incomplete') return health('warning', text('Its creation was not finished'));
  if (snapshot.state === 'partial') return health('warning', text('Some of its containers are missing'));
  if (snapshot.nodes.every((n) => ['off', 'pending'].includes(containerHealth(n)?.level ?? 'ok'))) {
    const count = snapshot.nodes.length;
    return health(
      'off',
      count === 1 ? text('Its node is stopped') : text('All {0} nodes are stopped', count),
    );
  }
  if (snapshot.nodes.every((n) => n.answer.kind === 'pending'))
    return health('pending', text('Checking its nodes'));
  switch (snapshot.shape) {
    case 'replication':
      return replicationHealth(snapshot);
    case 'sentinel': {
      const data = replicationHealth(snapshot);
      const watch = sentinelHealth(snapshot);
      return health(worse(data.level, watch.level), joinTexts([data.sentence, watch.sentence], '; '));
    }
    case 'cluster':
      return clusterHealth(snapshot);
  }
}

/** Health of a cluster: are all slots served, do the nodes agree, does every master have a replica in sync? */
function clusterHealth(snapshot: TopologySnapshot): Health {
  const lost = lostSlots(snapshot);
  const { disputed } = slotOwners(snapshot);
  const serving = topologyStructure(snapshot).shards.filter((s) => s.master && ownSlots(s.master).length > 0);
  const trouble = troubles(snapshot.nodes, snapshot);
  if (lost.length > 0) {
    const what = text('{0} of 16384 slots are not served: {1}', countSlots(lost), formatSlots(lost));
    return health('error', joinTexts([what, ...trouble.texts], '; '));
  }
  if (disputed.length > 0)
    return health('error', text('Nodes disagree about the owner of slots {0}', formatSlots(disputed)));
  const down = snapshot.nodes.filter(reportsClusterDown);
  if (down.length > 0)
    return health('error', text('{0} reports that the cluster is down', shortNameList(down)));
  const masters = serving.length + snapshot.nodes.filter((n) => slotsElsewhere(n, snapshot)?.length).length;
  const served =
    masters === 1
      ? text('All 16384 slots are served by one master')
      : text('All 16384 slots are served by {0} masters', masters);
  const bare = serving.filter(
    (s) => !s.replicas.some((r) => observedRole(r) === 'replica' && nodeHealth(r, snapshot).level === 'ok'),
  );
  const meantToHave = snapshot.nodes.some((n) => n.intended === 'replica');
  const lacking = bare.filter(
    ({ master, replicas }) =>
      !(master && isAloneByChoice(master, snapshot)) && !replicas.some((r) => isMerelyUnasked(r, snapshot)),
  );
  if (meantToHave && lacking.length > 0) {
    const names = shortNameList(lacking.flatMap((s) => s.master ?? []));
    const what = text('no replica in sync for {0}', names);
    return health('warning', joinTexts([served, what, ...trouble.texts], '; '));
  }
  if (trouble.texts.length > 0) return health(trouble.level, joinTexts([served, ...trouble.texts], '; '));
  const areAllBacked = meantToHave && bare.length === 0 && masters === serving.length;
  return health('ok', areAllBacked ? text('{0}; every master has a replica in sync', served) : served);
}

/** Findings of severity `info` do not affect the health, and symptoms add nothing to their cause. */
export const seriousIn = (findings: readonly Finding[]): Finding[] =>
  causesIn(findings).filter((f) => f.severity !== 'info');

/** Whether we can repair something that is more than a suggestion. */
export const needsRepair = (topology: TopologySnapshot, findings: readonly Finding[]): boolean =>
  !isReadOnly(topology) && repairableFindings(findings).some(({ severity }) => severity !== 'info');

/** The worst of the findings that affect a node's mark. Only a cause makes it an error. */
function markOn(nodeId: string, findings: readonly Finding[]): { level: Level; finding?: Finding } {
  // The health of each node already says what a partition does to it.
  const own = findings.filter(
    ({ rule, severity, nodes }) => severity !== 'info' && rule !== 'partitioned' && nodes.includes(nodeId),
  );
  const error = own.find(({ severity, causedBy }) => severity === 'error' && !causedBy);
  if (error) return { level: 'error', finding: error };
  return own.length > 0 ? { level: 'warning', finding: own[0] } : { level: 'ok' };
}

/** A node's mark, which is the same in every view. */
export const levelWithFindings = (nodeId: string, own: Level, findings: readonly Finding[]): Level =>
  worse(own, markOn(nodeId, findings).level);

/** The same with words: those of the finding, if the node itself seems well. */
export function healthWithFindings(nodeId: string, own: Health, findings: readonly Finding[]): Health {
  const finding = own.level === 'ok' ? markOn(nodeId, findings).finding : undefined;
  const sentence = finding?.brief ?? finding?.what ?? own.sentence;
  return { level: levelWithFindings(nodeId, own.level, findings), sentence };
}

/** Whether a problem is about a node. One that only its peers remember is in what they say, under its address. */
export const isToldIn = (findings: readonly Finding[], { id, name, answer }: NodeSnapshot): boolean =>
  findings.some(
    ({ severity, nodes, evidence }) =>
      severity !== 'info' &&
      (nodes.includes(id) ||
        (answer.kind === 'notAsked' && evidence.some(({ words }) => words.startsWith(`${name} `)))),
  );

/** Health of a topology including its findings, in one sentence: the worst problem, and how many others there are. */
export function diagnosedHealth(snapshot: TopologySnapshot, findings: readonly Finding[]): Health {
  const plain = topologyHealth(snapshot);
  const [worst, ...lesser] = groupAlike(seriousIn(findings), snapshot.nodes);
  if (splitOf(snapshot)) {
    // The snapshot tells the partition better than its finding does, which may be a round behind.
    const others = seriousIn(findings).filter(({ rule }) => rule !== 'partitioned');
    const level = others.some(({ severity }) => severity === 'error') ? 'error' : plain.level;
    return others.length > 0 ? health(level, andMore(plain.sentence, others.length)) : plain;
  }
  if (!worst || isStale(worst[0], plain.level) || snapshot.state !== 'complete') return plain;
  const level = worst[0].severity === 'error' ? 'error' : 'warning';
  // An error that no finding explains yet comes first.
  if (plain.level === 'error' && level !== 'error')
    return health('error', andMore(plain.sentence, lesser.length + 1));
  const untold = snapshot.nodes.filter((node) => !isToldIn(findings, node));
  const said = sayOnce(worst, snapshot.nodes);
  const counted = lesser.length > 0 ? andMore(said, lesser.length) : said;
  // Readers look for what is counted among the findings. No finding names a node that is merely stopped, for example.
  const sentence = joinTexts([counted, ...troubles(untold, snapshot).texts], '; ');
  return health(worse(plain.level, level), sentence);
}

const andMore = (sentence: Text, count: number): Text =>
  text('{0} (and {1} other problems)', sentence, count);

/** Findings outlast a topology that was just stopped by a moment, except those that say why it stopped. */
const isStale = ({ rule }: Finding, level: Level): boolean =>
  level === 'off' && rule !== 'exited' && rule !== 'out-of-memory';

/** {@link diagnosedHealth}, reduced to the worst. */
export function shortDiagnosis(snapshot: TopologySnapshot, findings: readonly Finding[]): Text {
  const split = splitOf(snapshot);
  if (split) return splitHeadline(split);
  const [worst, ...more] = seriousIn(findings);
  const { level, sentence } = topologyHealth(snapshot);
  if (!worst || isStale(worst, level) || (level === 'error' && worst.severity !== 'error')) return sentence;
  return more.length === 0 ? worst.what : andMore(worst.what, more.length);
}
