import { describeMembers } from '../../core/model/health/describe';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containersOf } from '../../diagnosis/discovery/name-members';
import type { Command } from '../core/command-context';
import { pickTopology } from '../core/dialogs/pick';
import { quickPick } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { settings } from '../core/settings';

/** Lets the user say which other servers on the engine belong to a topology that was created elsewhere, or that none do. */
export const belongsTo: Command = async (from, args) => {
  const { context, topology } = await pickTopology(from, args, text('Select a topology'), 'joinable');
  const own = containersOf(topology);
  const { together = [] } = settings.discovery();
  const others = context.monitor.store.topologies.filter(
    ({ id, origin }) => origin === 'discovered' && id !== topology.id,
  );
  const mayBelong = ({ nodes }: TopologySnapshot): boolean =>
    nodes.some(({ container }) => container && topology.doubt?.containers.includes(container.name));
  const likely = others.filter(mayBelong);
  const itemOf = (other: TopologySnapshot) => ({
    label: other.name,
    description: [
      localize(describeMembers(other)),
      ...(mayBelong(other) ? [t('may belong to it')] : []),
    ].join(' · '),
    containers: [...own, ...containersOf(other)],
  });
  const all = {
    label: t('All That May Belong to It'),
    description: joinNames(likely.map(({ name }) => name)),
    containers: [...own, ...likely.flatMap(containersOf)],
  };
  const undo = { label: t('Group Automatically Again'), containers: [] };
  const isListed = together.some((list) => list.some((name) => own.includes(name)));
  const { containers } = await quickPick<{ label: string; description?: string; containers: string[] }>(
    [
      ...(likely.length > 1 ? [all] : []),
      ...[...likely, ...others.filter((other) => !mayBelong(other))].map(itemOf),
      { label: t('Nothing Else'), description: t('it is complete as it is'), containers: own },
      ...(isListed ? [undo] : []),
    ],
    { placeHolder: t('What does {0} belong to? No server is changed.', topology.name) },
  );
  const concerns = (list: readonly string[]): boolean =>
    [...own, ...containers].some((name) => list.includes(name));
  const joined = [...new Set([...together.filter(concerns).flat(), ...containers])];
  await settings.setTogether([
    ...together.filter((list) => !concerns(list)),
    ...(containers.length > 0 ? [joined] : []),
  ]);
};
