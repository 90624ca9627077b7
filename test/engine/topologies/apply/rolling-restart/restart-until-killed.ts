import { NodeConnection } from '../../../../../src/core/redis/connection';
import { rollingRestart } from '../../../../../src/topologies/apply/rolling-restart/rolling-restart';
import { Fixture, work } from '../../../../fixtures/fixture';

/**
 * A rolling restart that kills its own process. Arguments: the topology's id, the change as JSON, and patterns. It dies
 * once they have matched in order, each a step, or a request to the engine or a server that is about to be sent.
 */
async function main(): Promise<void> {
  const [, , id = '', change = '', ...patterns] = process.argv;
  const reach = (point: string): void => {
    if (new RegExp(patterns[0] ?? '').test(point)) patterns.shift();
    if (patterns.length === 0) process.kill(process.pid, 'SIGKILL');
  };
  const { monitor } = new Fixture();
  const { modem } = (await monitor.connect()).docker;
  const dial = modem.dial.bind(modem);
  modem.dial = (call, done) => {
    reach(`${call.method} ${call.path}`);
    return dial(call, done);
  };
  const { runAllSettled: batch } = NodeConnection.prototype;
  NodeConnection.prototype.runAllSettled = function (commands, timeoutMs) {
    reach(commands.flat().join(' '));
    return batch.call(this, commands, timeoutMs);
  };
  await rollingRestart({ monitor, operation: work(reach) }, id, JSON.parse(change));
  monitor.dispose();
}

void main();
