// The code that `run` needs only for a drill, an endpoint or a check. One import() for all of it keeps the bundler from
// splitting it into many small files.
export { canForwarderTakeMasterPort } from '../../drills/cluster-check/check-forwarder';
export { isPublishedOnlyOnLoopback, openNodeForwarders } from '../../drills/programs/forward-nodes';
export { assertValidEndpointOptions, openMasterEndpoint } from '../../drills/programs/master-endpoint';
export { runWithClusterCheck } from './run-check';
export { runWithDrill } from './run-drill';
