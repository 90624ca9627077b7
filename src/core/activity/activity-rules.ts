// Only a topology that is being viewed or examined needs these, so they are loaded on demand.
export { LossRecorder } from './loss-recorder';
export { sentinelActivityEvent } from './sentinel-events';
export { SentinelSubscriptions } from './sentinel-subscriptions';
export { resolvedIncidents } from './troubles';
