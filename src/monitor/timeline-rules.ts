// Only a topology that is being viewed needs these, so they are loaded on demand.
export { sentinelTimelineEvent } from '../domain/diagnosis/timeline/sentinel-events';
export { troublesOver } from '../domain/diagnosis/timeline/troubles';
export { SentinelSubscriptions } from './sentinel-subscriptions';
