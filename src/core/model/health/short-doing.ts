import { type Text, text } from '../text';

/** By the template of an operation that names its topology. */
const SHORT: Readonly<Record<string, Text>> = {
  'Backing up the data of {0}': text('Backing up'),
  'Bringing up {0}': text('Starting'),
  'Changing {0}': text('Changing'),
  'Failover of {0}': text('Failover'),
  'Finishing the migration in {0}': text('Finishing the migration'),
  'Importing data into {0}': text('Importing data'),
  'Moving slots in {0}': text('Moving slots'),
  'Restoring data into {0}': text('Restoring data'),
  'Undoing the migration in {0}': text('Undoing the migration'),
};

/** An operation as it is shown beside the name of its topology, which it need not repeat. */
export function shortDoing(doing: Text, topologyName: string): Text {
  if (doing.key === 'Removing {0}' && doing.args[0] === topologyName) return text('Removing');
  return SHORT[doing.key] ?? doing;
}
