/** Plans that change the quorum, the timeouts or the password with which sentinels monitor a master. */

import { serverLacks } from '../../core/model/images/server-capabilities';
import { majorityOf } from '../../core/model/sizes';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import { isFailoverBeforePromotion, sentinelResetCommand } from '../../topologies/failover/sentinel-reset';
import {
  createRepairPlan,
  type RepairOf,
  type RepairPlan,
  type RepairPlanResult,
  refuseRepair,
} from './repair-plan';
import { type ConfigValues, PASSWORD_PLACEHOLDER, type RepairStep } from './repair-step';
import {
  findLatestSentinelView,
  refuseForUnresponsiveSentinels,
  respondingSentinels,
  sentinelSetCommands,
  sentinelViewOf,
} from './sentinels';

type SentinelSettingRepair = RepairOf<'setQuorum' | 'setSentinelTimes' | 'setSentinelPassword'>;

/** A sentinel reports a changed setting immediately, and we poll every second. */
const SETTING_TIMEOUT_MS = 10_000;

/** Before Redis 7.0, a sentinel logs in with a new password only when it connects again, which a reset makes it do. */
const needsResetForPassword = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'sentinel' && serverLacks(pollResult.server, 'sentinelReconnectsOnNewPassword');

/** Changes settings of a monitored master on each sentinel. */
export function planSentinelSettings(
  repair: SentinelSettingRepair,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const sentinels = respondingSentinels(snapshot, repair.sentinels);
  const sentinelNotMonitoring = sentinels.find((sentinel) => !sentinelViewOf(sentinel, repair.masterName));
  if (sentinelNotMonitoring)
    return refuseRepair(text('{0} does not monitor {1}', sentinelNotMonitoring.name, repair.masterName));
  if (sentinels.length === 0) return refuseForUnresponsiveSentinels(snapshot, repair.sentinels);
  const steps = sentinels.map(
    (sentinel): RepairStep => ({
      kind: 'command',
      what: text('{0} is set', sentinel.name),
      node: toNodeRef(sentinel),
      commands: [
        ...sentinelSetCommands(repair.masterName, sentinelOptionsFor(repair, sentinel)),
        ...(repair.kind === 'setSentinelPassword' && needsResetForPassword(sentinel)
          ? [sentinelResetCommand(repair.masterName)]
          : []),
      ],
      // Once a replica may have been promoted, a reset would leave two masters.
      whyMustNotRun: (latest) => {
        const state = findLatestSentinelView(latest, sentinel, repair.masterName)?.failoverState;
        return needsResetForPassword(sentinel) && state !== undefined && !isFailoverBeforePromotion(state)
          ? text('{0} is already failing over', sentinel.name)
          : undefined;
      },
      until: {
        what: text('{0} has the new settings', sentinel.name),
        timeoutMs: SETTING_TIMEOUT_MS,
        describeUnmet: (latest) => {
          const view = findLatestSentinelView(latest, sentinel, repair.masterName);
          return view && isSettingApplied(repair, view) ? undefined : `${sentinel.name}: not yet`;
        },
      },
    }),
  );
  const repairPlan = createRepairPlan(repair, steps);
  return repair.kind === 'setQuorum' ? requireChoiceForLowerQuorum(repair, repairPlan, snapshot) : repairPlan;
}

/**
 * A lower quorum hides that sentinels are missing, and lets each of those that are cut off start a failover. In a
 * topology that was created here we know them all, and the quorum that the user wanted.
 */
function requireChoiceForLowerQuorum(
  { quorum, masterName, sentinels }: RepairOf<'setQuorum'>,
  repairPlan: RepairPlan,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const currentQuorum = Math.max(
    ...respondingSentinels(snapshot, sentinels).map(
      (sentinel) => sentinelViewOf(sentinel, masterName)?.quorum ?? 0,
    ),
  );
  const { spec, nodes } = snapshot;
  const majority = majorityOf(nodes.filter(({ intendedRole: intended }) => intended === 'sentinel').length);
  const isSafeQuorum = spec?.shape === 'sentinel' && (quorum === spec.quorum || quorum >= majority);
  if (quorum >= currentQuorum || isSafeQuorum) return repairPlan;
  return {
    kind: 'choose',
    question: text(
      'With a lower quorum, fewer sentinels are needed to declare the master down. Adding sentinels is safer.',
    ),
    strategies: [
      {
        name: 'lower-quorum',
        label: text('Lower the quorum from {0} to {1}', currentQuorum, quorum),
        plan: repairPlan,
      },
    ],
  };
}

function sentinelOptionsFor(repair: SentinelSettingRepair, sentinel: NodeSnapshot): ConfigValues {
  switch (repair.kind) {
    case 'setQuorum':
      return { quorum: String(repair.quorum) };
    case 'setSentinelTimes':
      return {
        'down-after-milliseconds': String(repair.downAfterMs),
        'failover-timeout': String(repair.failoverTimeoutMs),
      };
    case 'setSentinelPassword':
      // The password belongs to the default user, so a configured user name must be removed.
      return {
        ...(hasAuthUser(sentinel, repair.masterName) && { 'auth-user': '' }),
        'auth-pass': PASSWORD_PLACEHOLDER,
      };
  }
}

const hasAuthUser = ({ evidence }: NodeSnapshot, masterName: string): boolean =>
  evidence?.sentinelConfigFile?.logins.some(({ name, user }) => name === masterName && user !== undefined) ??
  false;

function isSettingApplied(repair: SentinelSettingRepair, view: SentinelView): boolean {
  switch (repair.kind) {
    case 'setQuorum':
      return view.quorum === repair.quorum;
    case 'setSentinelTimes':
      return view.downAfterMs === repair.downAfterMs;
    case 'setSentinelPassword':
      // Sentinels never reveal the password. It is right if the sentinel no longer considers the master down.
      return view.flags.join() === 'master';
  }
}
