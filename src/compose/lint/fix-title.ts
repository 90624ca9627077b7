import { type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/group-by';
import type { Change } from '../change';
import { shown } from '../describe-change';
import { stepsFor } from '../edit/apply-changes';
import { inFlow } from '../edit/yaml-edit';
import type { Setup } from '../setup';

/** Names the change of a fix that matters most. An address and its subnet only serve the setting that uses them. */
export function fixTitle(changes: readonly Change[], setup: Setup): Text {
  const isFixedAddress = (one: Change) => one.kind === 'key' && one.path.at(-1) === 'ipv4_address';
  const main = changes.find((one) => one.kind !== 'key') ?? changes.find(isFixedAddress) ?? changes[0];
  const steps = main ? stepsFor(main, setup) : [];
  const step = steps.find((one) => one.kind === 'variable' && /_HOST$/.test(one.name)) ?? steps[0] ?? main;
  if (!step) return text('Fix this problem');
  const addressed = groupBy(changes.filter(isFixedAddress), ({ service }) => service.name).map(
    ([one]) => one.service.name,
  );
  return addressed.length > 0 && !isFixedAddress(step)
    ? text('{0}, and give {1} a fixed address', titleOf(step), addressed.join(', '))
    : titleOf(step);
}

function titleOf(change: Change): Text {
  switch (change.kind) {
    case 'setting':
      return change.values
        ? text('Set “{0}”', [change.name, ...change.values.map((one) => shown(one) || '""')].join(' '))
        : text('Remove “{0}”', change.name);
    case 'variable':
      return change.value === undefined
        ? text('Remove “{0}”', change.name)
        : text('Set “{0}”', `${change.name}=${shown(change.value)}`);
    case 'key':
      if (change.path[0] === 'services') return text('Add the service {0}', change.path[1] ?? '');
      if (change.replacesStart) return text('Replace the command of {0}', change.service.name);
      return text('Set “{0}”', `${change.path.join('.')}: ${inFlow(change.value)}`);
    case 'item':
      return text('Add “{0}” to {1}', change.value, change.key);
    case 'localPort':
      return text('Publish port {0} on 127.0.0.1 only', change.port.target);
    case 'argument':
      return change.replaces
        ? text('Change “{0}” to “{1}”', change.replaces, change.value)
        : text('Add “{0}”', change.value);
    case 'image':
      return text('Change “{0}” to “{1}”', change.service.image, change.value);
    case 'copyFile':
      return text('Run the sentinel on a copy of its file');
    case 'rewrite':
      return text('Fix {0}: {1}', change.service.name, change.said);
  }
}
