// Loaded once there is a topology to examine, so that it does not slow down the activation. One import() for all of it keeps
// the bundler from splitting it into many small files.

export * from '../../core/activity/activity-rules';
export { AddressTopologyPoller } from '../addresses/address-survey';
export { clientAccessFromProbe, probeEndpointsAsClient } from '../client-access/probe-as-client';
export { unownedOrOpenSlots } from '../cluster-views';
export { openSlotsRule } from '../findings/cluster/open-slots';
export { ALL_RULES, evaluateRules, evaluateRulesWithoutDelay } from '../findings/evaluate-rules';
export { describeUncheckedInputs, findUncheckedInputs } from '../findings/inputs';
export { evaluateFailoverConditions } from '../findings/outlook/failover-conditions';
export { withRepairAsCommands } from '../findings/repairs/repair-commands';
export { requiredSamplingDurationMs } from '../findings/sampling-duration';
export { NamespacePodPoller } from '../kubernetes/pod-survey';
export { gatherNodeEvidence } from './collect-evidence';
