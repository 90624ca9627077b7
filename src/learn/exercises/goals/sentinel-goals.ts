import { MASTER_NAME } from '../../../core/model/exercise-steps';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import {
  dataNodes,
  isAt,
  mastersOf,
  nameAt,
  observedRole,
  rightfulMaster,
  sentinelNodes,
  viewsOf,
} from '../../../core/model/topology';
import { withoutOwnKey } from './copied-keys';
import { SENTINEL_SETTINGS, SHORT_DOWN_AFTER_MS } from './nodes';
import { allRespond, type Check, inTurn, mistake, notYet, ofNodes, responding } from './shortcoming';

const viewOf = (node: NodeSnapshot): SentinelView | undefined =>
  viewsOf(node).find(({ masterName }) => masterName === MASTER_NAME);

/** The sentinels that do not monitor the right name, or whose view of it fails the test. */
const failing = (snapshot: TopologySnapshot, passes: (view: SentinelView) => boolean): NodeSnapshot[] =>
  sentinelNodes(snapshot).filter((node) => {
    const view = viewOf(node);
    return !view || !passes(view);
  });

const sentinelsRespond: Check = (snapshot) => responding(sentinelNodes(snapshot));

export const allMonitor: Check = (snapshot) =>
  ofNodes(
    failing(snapshot, () => true),
    (names) => text('Tell {0} to monitor the master under the name {1}.', names, MASTER_NAME),
  );

function wrongView({ name }: NodeSnapshot, view: SentinelView, snapshot: TopologySnapshot): Text | undefined {
  const { masterName, masterIp, masterPort, quorum } = view;
  const master = rightfulMaster(snapshot);
  if (masterName !== MASTER_NAME)
    return text(
      '{0} uses the name “{1}” instead of {2}. Undo that with SENTINEL REMOVE.',
      name,
      masterName,
      MASTER_NAME,
    );
  if (master && !isAt(master, masterIp, masterPort))
    return text(
      '{0} monitors {1}, but the master is {2}. Undo that with SENTINEL REMOVE, and monitor the master.',
      name,
      nameAt(snapshot, masterIp, masterPort),
      master.name,
    );
  if (quorum === SENTINEL_SETTINGS.quorum) return undefined;
  return text(
    '{0} has a quorum of {1} instead of 2. Run SENTINEL SET {2} quorum 2 on it.',
    name,
    quorum,
    MASTER_NAME,
  );
}

/** Whether a sentinel monitors a master as the exercise asks. */
export function monitorsRightly(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const view = viewOf(node);
  return view !== undefined && Boolean(view.masterRunId) && !wrongView(node, view, snapshot);
}

const viewsAreRight: Check = (snapshot) =>
  sentinelNodes(snapshot).flatMap((node) =>
    viewsOf(node)
      .flatMap((view) => wrongView(node, view, snapshot) ?? [])
      .flatMap((what) => mistake(what, [node])),
  );

const knowAllNodes: Check = (snapshot) =>
  ofNodes(
    failing(
      snapshot,
      ({ otherSentinels, replicas, quorumVerdict }) =>
        quorumVerdict.startsWith('OK') &&
        otherSentinels.length >= sentinelNodes(snapshot).length - 1 &&
        replicas.length >= dataNodes(snapshot).length - 1,
    ),
    (names) => text('Wait about ten seconds for {0} to find all other nodes.', names),
  );

export const masterIsMonitored: Check = inTurn(viewsAreRight, allMonitor, knowAllNodes);

export const isShort = ({ downAfterMs }: SentinelView): boolean =>
  downAfterMs >= SHORT_DOWN_AFTER_MS.min && downAfterMs <= SHORT_DOWN_AFTER_MS.max;

const notHasty: Check = (snapshot) =>
  ofNodes(
    failing(snapshot, ({ downAfterMs }) => downAfterMs >= SHORT_DOWN_AFTER_MS.min),
    (names) =>
      text(
        'The timeout on {0} is so short that a healthy master may count as down. The unit is milliseconds, so use 5000.',
        names,
      ),
    mistake,
  );

const allShort: Check = (snapshot) =>
  ofNodes(failing(snapshot, isShort), (names) =>
    text('The timeout is still above 10 seconds on {0}. Each sentinel has its own setting.', names),
  );

/** The settings stay right while the master is down. */
export const timeoutsAreShort: Check = inTurn(sentinelsRespond, allMonitor, notHasty, allShort);

/**
 * The master that is gone, before or after the sentinels have replaced it. After the switch they list it as a replica, and
 * learn its run id only when it is back.
 */
export const failedMaster = (snapshot: TopologySnapshot): NodeSnapshot | undefined =>
  dataNodes(snapshot).find(
    (node) =>
      !observedRole(node) &&
      node.answer.kind !== 'pending' &&
      snapshot.nodes
        .flatMap(viewsOf)
        .some(
          ({ masterIp, masterPort, configEpoch, replicas }) =>
            isAt(node, masterIp, masterPort) ||
            (configEpoch > 0 && replicas.some(({ ip, port, runId }) => !runId && isAt(node, ip, port))),
        ),
  );

const namesMaster = (snapshot: TopologySnapshot): ((view: SentinelView) => boolean) => {
  const master = rightfulMaster(snapshot);
  return ({ masterIp, masterPort }) => master !== undefined && isAt(master, masterIp, masterPort);
};

const stillRuns: Check = (snapshot) =>
  notYet(
    text(
      'The master, {0}, is still running. Stop it, and leave it stopped until it has been replaced.',
      (rightfulMaster(snapshot) ?? mastersOf(snapshot)[0])?.name ?? MASTER_NAME,
    ),
  );

/** Only a failover raises the epoch, so one that happened while no window was open counts too. */
export const masterIsReplaced: Check = inTurn(sentinelsRespond, allMonitor, (snapshot) => {
  const failed = failedMaster(snapshot);
  if (!failed) return inTurn(allRespond, stillRuns)(snapshot);
  const isMaster = namesMaster(snapshot);
  if (failing(snapshot, (view) => view.configEpoch > 0 && isMaster(view)).length === 0) return [];
  const replicas = dataNodes(snapshot).filter((node) => node !== failed);
  if (!replicas.some(observedRole)) return responding(replicas);
  return notYet(
    text(
      '{0} is down. Wait for the sentinels to replace it; after a tied vote, they try again.',
      failed.name,
    ),
  );
});

/** Here the sentinels do the work, so nothing that is still missing is a mistake. */
export const sentinelsAgree: Check = (snapshot) =>
  mastersOf(snapshot).length === 1 && failing(snapshot, namesMaster(snapshot)).length === 0
    ? []
    : notYet(
        text(
          'Some nodes do not have the roles that the sentinels gave them. Wait for the sentinels to reconfigure them.',
        ),
      );

export const hasNewKey: Check = (snapshot) =>
  ofNodes(withoutOwnKey(snapshot), (names) =>
    text('The new master, {0}, has no new key. Write one with a name that you have not used.', names),
  );
