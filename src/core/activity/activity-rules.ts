// Only a topology that is being viewed or examined needs these, so they are loaded on demand.

export { resolvedIncidents } from './incidents';
export { LossRecorder } from './loss-recorder';
export { sentinelActivityEvent } from './sentinel-events';
export { SentinelSubscriptions } from './sentinel-subscriptions';
