import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  authoritativeMaster,
  dataNodes,
  isNodeAtAddress,
  mastersOf,
  nodeNameAt,
  observedRole,
  sentinelNodes,
  sentinelViewsOf,
} from '../../core/model/topology';
import { mastersWithOnlyReplicatedKeys } from './copied-keys';
import { EXERCISE_MASTER_NAME } from './exercise-steps';
import { EXERCISE_SENTINEL_SETTINGS, SHORT_DOWN_AFTER_RANGE_MS } from './nodes';
import {
  chainGoalChecks,
  checkAllNodesRespond,
  checkNodesRespond,
  type GoalCheck,
  mistakeShortcoming,
  shortcomingForNodes,
  unfinishedShortcoming,
} from './shortcoming';

const viewOfExerciseMaster = (node: NodeSnapshot): SentinelView | undefined =>
  sentinelViewsOf(node).find(({ masterName }) => masterName === EXERCISE_MASTER_NAME);

/** The sentinels that do not monitor the right name, or whose view of it fails the test. */
const sentinelsWhoseViewFails = (
  snapshot: TopologySnapshot,
  passes: (view: SentinelView) => boolean,
): NodeSnapshot[] =>
  sentinelNodes(snapshot).filter((node) => {
    const view = viewOfExerciseMaster(node);
    return !view || !passes(view);
  });

const checkSentinelsRespond: GoalCheck = (snapshot) => checkNodesRespond(sentinelNodes(snapshot));

export const checkAllSentinelsMonitor: GoalCheck = (snapshot) =>
  shortcomingForNodes(
    sentinelsWhoseViewFails(snapshot, () => true),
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
  if (master && !isNodeAtAddress(master, masterIp, masterPort))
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

export function monitorsExerciseMasterCorrectly(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const view = viewOfExerciseMaster(node);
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
    sentinelsWhoseViewFails(
      snapshot,
      ({ otherSentinels, replicas, ckquorumReply: quorumVerdict }) =>
        quorumVerdict.startsWith('OK') &&
        otherSentinels.length >= sentinelNodes(snapshot).length - 1 &&
        replicas.length >= dataNodes(snapshot).length - 1,
    ),
    (names) => text('Wait about ten seconds for {0} to find all other nodes.', names),
  );

export const checkMasterIsMonitored: GoalCheck = chainGoalChecks(
  checkViewsAreRight,
  checkAllSentinelsMonitor,
  checkSentinelsKnowAllNodes,
);

export const hasShortDownAfter = ({ downAfterMs }: SentinelView): boolean =>
  downAfterMs >= SHORT_DOWN_AFTER_RANGE_MS.min && downAfterMs <= SHORT_DOWN_AFTER_RANGE_MS.max;

const checkTimeoutsNotTooShort: GoalCheck = (snapshot) =>
  shortcomingForNodes(
    sentinelsWhoseViewFails(snapshot, ({ downAfterMs }) => downAfterMs >= SHORT_DOWN_AFTER_RANGE_MS.min),
    (names) =>
      text(
        'The timeout on {0} is so short that a healthy master may count as down. The unit is milliseconds, so use 5000.',
        names,
      ),
    mistakeShortcoming,
  );

const checkAllDownAftersShortened: GoalCheck = (snapshot) =>
  shortcomingForNodes(sentinelsWhoseViewFails(snapshot, hasShortDownAfter), (names) =>
    text('The timeout is still above 10 seconds on {0}. Each sentinel has its own setting.', names),
  );

/** The settings stay right while the master is down. */
export const checkDownAfterIsShort: GoalCheck = chainGoalChecks(
  checkSentinelsRespond,
  checkAllSentinelsMonitor,
  checkTimeoutsNotTooShort,
  checkAllDownAftersShortened,
);

/**
 * The master that is gone, before or after the sentinels have replaced it. After the switch they list it as a replica, and
 * learn its run id only when it is back.
 */
export const findFailedMaster = (snapshot: TopologySnapshot): NodeSnapshot | undefined =>
  dataNodes(snapshot).find(
    (node) =>
      !observedRole(node) &&
      node.pollResult.kind !== 'pending' &&
      snapshot.nodes
        .flatMap(sentinelViewsOf)
        .some(
          ({ masterIp, masterPort, configEpoch, replicas }) =>
            isNodeAtAddress(node, masterIp, masterPort) ||
            (configEpoch > 0 &&
              replicas.some(({ ip, port, runId }) => !runId && isNodeAtAddress(node, ip, port))),
        ),
  );

const createPointsToMasterTest = (snapshot: TopologySnapshot): ((view: SentinelView) => boolean) => {
  const master = authoritativeMaster(snapshot);
  return ({ masterIp, masterPort }) => master !== undefined && isNodeAtAddress(master, masterIp, masterPort);
};

const masterStillRunsShortcoming: GoalCheck = (snapshot) =>
  unfinishedShortcoming(
    text(
      'The master, {0}, is still running. Stop it, and leave it stopped until it has been replaced.',
      (authoritativeMaster(snapshot) ?? mastersOf(snapshot)[0])?.name ?? EXERCISE_MASTER_NAME,
    ),
  );

/** Only a failover raises the epoch, so one that happened while no window was open counts too. */
export const checkMasterIsReplaced: GoalCheck = chainGoalChecks(
  checkSentinelsRespond,
  checkAllSentinelsMonitor,
  (snapshot) => {
    const oldMaster = findFailedMaster(snapshot);
    if (!oldMaster) return chainGoalChecks(checkAllNodesRespond, masterStillRunsShortcoming)(snapshot);
    const pointsToNewMaster = createPointsToMasterTest(snapshot);
    if (
      sentinelsWhoseViewFails(snapshot, (view) => view.configEpoch > 0 && pointsToNewMaster(view)).length ===
      0
    )
      return [];
    const replicas = dataNodes(snapshot).filter((node) => node !== oldMaster);
    if (!replicas.some(observedRole)) return checkNodesRespond(replicas);
    return unfinishedShortcoming(
      text(
        '{0} is down. Wait for the sentinels to replace it; after a tied vote, they try again.',
        oldMaster.name,
      ),
    );
  },
);

/** Here the sentinels do the work, so nothing that is still missing is a mistake. */
export const checkSentinelsAgree: GoalCheck = (snapshot) =>
  mastersOf(snapshot).length === 1 &&
  sentinelsWhoseViewFails(snapshot, createPointsToMasterTest(snapshot)).length === 0
    ? []
    : unfinishedShortcoming(
        text(
          'Some nodes do not have the roles that the sentinels gave them. Wait for the sentinels to reconfigure them.',
        ),
      );

export const checkNewMasterHasNewKey: GoalCheck = (snapshot) =>
  shortcomingForNodes(mastersWithOnlyReplicatedKeys(snapshot), (names) =>
    text('The new master, {0}, has no new key. Write one with a name that you have not used.', names),
  );
