// Runs before each file of engine tests. Several files share an engine, and every monitor lists all of its containers
// after each event. So that this work does not grow with the square of the workers, a monitor does not hear of the
// containers that other workers make with `Fixture` or `ByHand`. It still lists them, and hears of everything else.
import { TopologyLister } from '../../src/core/monitor/listing/listing';
import { isOwnName } from './run-record';

const TEST_NAME = /^t-(repl|sent|clus|found)-[0-9a-f]{6}/;

/** Files that share their modules run this again. */
const DONE = Symbol.for('own-events');

if (!(DONE in TopologyLister.prototype)) {
  const { onEngineEvent } = TopologyLister.prototype;
  /** Events of networks name a container only by its id. */
  const foreign = new Set<string>();
  Object.assign(TopologyLister.prototype, { [DONE]: true });
  TopologyLister.prototype.onEngineEvent = function (this: TopologyLister, event) {
    const name = TEST_NAME.exec(event.containerName)?.[0];
    if (name !== undefined && !isOwnName(name)) foreign.add(event.containerId);
    if (!foreign.has(event.containerId)) onEngineEvent.call(this, event);
  };
}
