// Loaded once there is a topology to examine, so that it does not slow down the activation. One import() for all of it keeps
// the bundler from splitting it into many small files.
export { doubtfulSlots } from '../domain/diagnosis/findings/cluster/cluster-views';
export { openSlotsRule } from '../domain/diagnosis/findings/cluster/open-slots';
export { ALL_RULES, evaluateNow, evaluateRules } from '../domain/diagnosis/findings/evaluate-rules';
export { describeGaps, gapsIn } from '../domain/diagnosis/findings/inputs';
export { failoverConditions } from '../domain/diagnosis/findings/outlook/failover-conditions';
export { asCommands } from '../domain/diagnosis/findings/repairs/repair-commands';
export { settleTimeMs } from '../domain/diagnosis/findings/settling';
export { AddressSurvey } from './addresses/address-survey';
export { accessAfter, walkAsClient } from './client-walk';
export { gatherEvidence } from './collect-evidence';
export { PodSurvey } from './kubernetes/pod-survey';
export * from './timeline-rules';
