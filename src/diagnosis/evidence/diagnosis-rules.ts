// Loaded once there is a topology to examine, so that it does not slow down the activation. One import() for all of it keeps
// the bundler from splitting it into many small files.

export * from '../../core/activity/activity-rules';
export { AddressSurvey } from '../addresses/address-survey';
export { clientAccessFromWalk, walkAsClient } from '../client-access/client-walk';
export { doubtfulSlots } from '../cluster-views';
export { openSlotsRule } from '../findings/cluster/open-slots';
export { ALL_RULES, evaluateNow, evaluateRules } from '../findings/evaluate-rules';
export { describeGaps, gapsIn } from '../findings/inputs';
export { failoverConditions } from '../findings/outlook/failover-conditions';
export { withRepairAsCommands } from '../findings/repairs/repair-commands';
export { settleTimeMs } from '../findings/settling';
export { PodSurvey } from '../kubernetes/pod-survey';
export { gatherEvidence } from './collect-evidence';
