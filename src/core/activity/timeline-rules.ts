// Only a topology that is being viewed needs these, so they are loaded on demand.
export { sentinelTimelineEvent } from './sentinel-events';
export { SentinelSubscriptions } from './sentinel-subscriptions';
export { troublesOver } from './troubles';
