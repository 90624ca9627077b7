import { currentStep, MASTER_NAME } from '../../core/model/exercise-steps';
import { isCommand } from '../../core/model/parse/typed-command';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { viewsOf } from '../../core/model/topology';
import type { PastedCommand } from './pasted-command';

/** The name under which our sentinels know a master of the text. `monitored`: it is the one in SENTINEL MONITOR. */
export type MasterNames = (theirs: string, monitored: boolean) => string;

export function masterNames(commands: readonly PastedCommand[], topology: TopologySnapshot): MasterNames {
  const monitors = commands
    .filter(({ words }) => isCommand(words, 'SENTINEL MONITOR'))
    .map(({ words: [, , name = '', host, port = ''] }) => ({
      name,
      address: /^\d+$/.test(port) && `${host} ${port}`,
    }));
  const real = monitors.filter(({ address }) => address);
  const main = real.find(({ name }) => name === MASTER_NAME) ?? real[0];
  // An exercise prescribes the name of one master.
  const renamed = new Set(
    monitors.flatMap(({ name, address }) =>
      currentStep(topology) && (!address || address === main?.address) ? name : [],
    ),
  );
  const ours = (name: string): string => (renamed.has(name) ? MASTER_NAME : name);
  const [only, another] = new Set([
    ...topology.nodes.flatMap(viewsOf).map(({ masterName }) => masterName),
    ...monitors.map(({ name }) => ours(name)),
  ]);
  return (theirs, monitored) => (monitored || another || !only ? ours(theirs) : only);
}
