import type { Log } from '../model/log';
import type { ServerDiscoverer } from './discoverer';
import type { TopologyStore } from './store';
import type { TopologyViewers } from './viewers';

/** What the parts of an engine's monitor share. */
export interface MonitorContext {
  readonly store: TopologyStore;
  readonly log: Log;
  readonly now: () => number;
  readonly viewers: TopologyViewers;
  /** Finds topologies that this extension did not create. */
  readonly discovery: ServerDiscoverer;
}
