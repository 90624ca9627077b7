import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  authoritativeMaster,
  dataNodes,
  isNodeAt,
  mastersOf,
  nodeNameAt,
  observedRole,
  sentinelNodes,
  sentinelViewsOf,
} from '../../core/model/topology';
import { mastersWithoutOwnKey } from './copied-keys';
import { EXERCISE_MASTER_NAME } from './exercise-steps';
import { EXERCISE_SENTINEL_SETTINGS, SHORT_DOWN_AFTER_RANGE_MS } from './nodes';
import {
  checkAllRespond,
  checkNodesRespond,
  firstFailing,
  type GoalCheck,
  mistakeShortcoming,
  notYetShortcoming,
  shortcomingForNodes,
} from './shortcoming';

const exerciseViewOf = (node: NodeSnapshot): SentinelView | undefined =>
  sentinelViewsOf(node).find(({ masterName }) => masterName === EXERCISE_MASTER_NAME);

/** The sentinels that do not monitor the right name, or whose view of it fails the test. */
const sentinelsFailing = (
  snapshot: TopologySnapshot,
  passes: (view: SentinelView) => boolean,
): NodeSnapshot[] =>
  sentinelNodes(snapshot).filter((node) => {
    const view = exerciseViewOf(node);
    return !view || !passes(view);
  });

const checkSentinelsRespond: GoalCheck = (snapshot) => checkNodesRespond(sentinelNodes(snapshot));

export const checkAllMonitor: GoalCheck = (snapshot) =>
  shortcomingForNodes(
    sentinelsFailing(snapshot, () => true),
    (names) => text('Tell {0} to monitor the master under the name {1}.', names, EXERCISE_MASTER_NAME),
  );

function explainWrongView(
  { name }: NodeSnapshot,
  view: SentinelView,
  snapshot: TopologySnapshot,
): Text | undefined {
  const { masterName, masterIp, masterPort, quorum } = view;
  const master = authoritativeMaster(snapshot);
  if (masterName !== EXERCISE_MASTER_NAME)
    return text(
      '{0} uses the name “{1}” instead of {2}. Undo that with SENTINEL REMOVE.',
      name,
      masterName,
      EXERCISE_MASTER_NAME,
    );
  if (master && !isNodeAt(master, masterIp, masterPort))
    return text(
      '{0} monitors {1}, but the master is {2}. Undo that with SENTINEL REMOVE, and monitor the master.',
      name,
      nodeNameAt(snapshot, masterIp, masterPort),
      master.name,
    );
  if (quorum === EXERCISE_SENTINEL_SETTINGS.quorum) return undefined;
  return text(
    '{0} has a quorum of {1} instead of 2. Run SENTINEL SET {2} quorum 2 on it.',
    name,
    quorum,
    EXERCISE_MASTER_NAME,
  );
}

export function monitorsAsExerciseAsks(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const view = exerciseViewOf(node);
  return view !== undefined && Boolean(view.masterRunId) && !explainWrongView(node, view, snapshot);
}

const checkViewsAreRight: GoalCheck = (snapshot) =>
  sentinelNodes(snapshot).flatMap((node) =>
    sentinelViewsOf(node)
      .flatMap((view) => explainWrongView(node, view, snapshot) ?? [])
      .flatMap((message) => mistakeShortcoming(message, [node])),
  );

const checkSentinelsKnowAllNodes: GoalCheck = (snapshot) =>
  shortcomingForNodes(
    sentinelsFailing(
      snapshot,
      ({ otherSentinels, replicas, quorumVerdict }) =>
        quorumVerdict.startsWith('OK') &&
        otherSentinels.length >= sentinelNodes(snapshot).length - 1 &&
        replicas.length >= dataNodes(snapshot).length - 1,
    ),
    (names) => text('Wait about ten seconds for {0} to find all other nodes.', names),
  );

export const checkMasterIsMonitored: GoalCheck = firstFailing(
  checkViewsAreRight,
  checkAllMonitor,
  checkSentinelsKnowAllNodes,
);

export const hasShortDownAfter = ({ downAfterMs }: SentinelView): boolean =>
  downAfterMs >= SHORT_DOWN_AFTER_RANGE_MS.min && downAfterMs <= SHORT_DOWN_AFTER_RANGE_MS.max;

const checkTimeoutsNotTooShort: GoalCheck = (snapshot) =>
  shortcomingForNodes(
    sentinelsFailing(snapshot, ({ downAfterMs }) => downAfterMs >= SHORT_DOWN_AFTER_RANGE_MS.min),
    (names) =>
      text(
        'The timeout on {0} is so short that a healthy master may count as down. The unit is milliseconds, so use 5000.',
        names,
      ),
    mistakeShortcoming,
  );

const checkAllShortened: GoalCheck = (snapshot) =>
  shortcomingForNodes(sentinelsFailing(snapshot, hasShortDownAfter), (names) =>
    text('The timeout is still above 10 seconds on {0}. Each sentinel has its own setting.', names),
  );

/** The settings stay right while the master is down. */
export const checkTimeoutsAreShort: GoalCheck = firstFailing(
  checkSentinelsRespond,
  checkAllMonitor,
  checkTimeoutsNotTooShort,
  checkAllShortened,
);

/**
 * The master that is gone, before or after the sentinels have replaced it. After the switch they list it as a replica, and
 * learn its run id only when it is back.
 */
export const findFailedMaster = (snapshot: TopologySnapshot): NodeSnapshot | undefined =>
  dataNodes(snapshot).find(
    (node) =>
      !observedRole(node) &&
      node.answer.kind !== 'pending' &&
      snapshot.nodes
        .flatMap(sentinelViewsOf)
        .some(
          ({ masterIp, masterPort, configEpoch, replicas }) =>
            isNodeAt(node, masterIp, masterPort) ||
            (configEpoch > 0 && replicas.some(({ ip, port, runId }) => !runId && isNodeAt(node, ip, port))),
        ),
  );

const pointsToMaster = (snapshot: TopologySnapshot): ((view: SentinelView) => boolean) => {
  const master = authoritativeMaster(snapshot);
  return ({ masterIp, masterPort }) => master !== undefined && isNodeAt(master, masterIp, masterPort);
};

const masterStillRunsShortcoming: GoalCheck = (snapshot) =>
  notYetShortcoming(
    text(
      'The master, {0}, is still running. Stop it, and leave it stopped until it has been replaced.',
      (authoritativeMaster(snapshot) ?? mastersOf(snapshot)[0])?.name ?? EXERCISE_MASTER_NAME,
    ),
  );

/** Only a failover raises the epoch, so one that happened while no window was open counts too. */
export const checkMasterIsReplaced: GoalCheck = firstFailing(
  checkSentinelsRespond,
  checkAllMonitor,
  (snapshot) => {
    const oldMaster = findFailedMaster(snapshot);
    if (!oldMaster) return firstFailing(checkAllRespond, masterStillRunsShortcoming)(snapshot);
    const hasNewMaster = pointsToMaster(snapshot);
    if (sentinelsFailing(snapshot, (view) => view.configEpoch > 0 && hasNewMaster(view)).length === 0)
      return [];
    const replicas = dataNodes(snapshot).filter((node) => node !== oldMaster);
    if (!replicas.some(observedRole)) return checkNodesRespond(replicas);
    return notYetShortcoming(
      text(
        '{0} is down. Wait for the sentinels to replace it; after a tied vote, they try again.',
        oldMaster.name,
      ),
    );
  },
);

/** Here the sentinels do the work, so nothing that is still missing is a mistake. */
export const checkSentinelsAgree: GoalCheck = (snapshot) =>
  mastersOf(snapshot).length === 1 && sentinelsFailing(snapshot, pointsToMaster(snapshot)).length === 0
    ? []
    : notYetShortcoming(
        text(
          'Some nodes do not have the roles that the sentinels gave them. Wait for the sentinels to reconfigure them.',
        ),
      );

export const checkHasNewKey: GoalCheck = (snapshot) =>
  shortcomingForNodes(mastersWithoutOwnKey(snapshot), (names) =>
    text('The new master, {0}, has no new key. Write one with a name that you have not used.', names),
  );
