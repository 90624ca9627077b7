import type { Log } from '../model/log';
import type { Discoverer } from './discoverer';
import type { Store } from './store';
import type { Viewers } from './viewers';

/** What the parts of an engine's monitor share. */
export interface MonitorContext {
  readonly store: Store;
  readonly log: Log;
  readonly now: () => number;
  readonly viewers: Viewers;
  /** Finds topologies that this extension did not create. */
  readonly discovery: Discoverer;
}
