// What diagnostics load once there is a topology to examine, so that it does not slow down the activation.
export { doubtfulSlots } from '../domain/findings/cluster-views';
export { ALL_RULES, evaluateNow, evaluateRules } from '../domain/findings/evaluate-rules';
export { describeGaps, gapsIn } from '../domain/findings/inputs';
export { openSlotsRule } from '../domain/findings/open-slots';
export { settleTimeMs } from '../domain/findings/settling';
export { asCommands } from '../domain/repair-commands';
export { gatherEvidence } from './collect-evidence';
