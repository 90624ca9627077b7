// Only a topology that is being viewed or examined needs these, so they are loaded on demand.
export { LossRecorder } from './loss-recorder';
export { sentinelTimelineEvent } from './sentinel-events';
export { SentinelSubscriptions } from './sentinel-subscriptions';
export { troublesOver } from './troubles';
