import { describeShapeAndRoleCounts } from '../../core/model/health/describe';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { identifyingContainersOf } from '../../diagnosis/discovery/explicit-groups';
import type { CommandHandler } from '../core/command-context';
import { pickTopology } from '../core/dialogs/pick';
import { quickPick } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { settings } from '../core/settings';

/** Lets the user say which other servers on the engine belong to a topology that was created elsewhere, or that none do. */
export const groupDiscoveredServersCommand: CommandHandler = async (baseContext, args) => {
  const { context, topology } = await pickTopology(baseContext, args, text('Select a topology'), 'joinable');
  const topologyContainers = identifyingContainersOf(topology);
  const { containerGroups: together = [] } = settings.discovery();
  const otherTopologies = context.monitor.store.topologies.filter(
    ({ id, origin }) => origin === 'discovered' && id !== topology.id,
  );
  const mayBelongToTopology = ({ nodes }: TopologySnapshot): boolean =>
    nodes.some(
      ({ container }) =>
        container && topology.groupingUncertainty?.candidateContainerNames.includes(container.name),
    );
  const likelyTopologies = otherTopologies.filter(mayBelongToTopology);
  const itemOf = (candidate: TopologySnapshot) => ({
    label: candidate.name,
    description: [
      localize(describeShapeAndRoleCounts(candidate)),
      ...(mayBelongToTopology(candidate) ? [t('may belong to it')] : []),
    ].join(' · '),
    containers: [...topologyContainers, ...identifyingContainersOf(candidate)],
  });
  const allItem = {
    label: t('All That May Belong to It'),
    description: joinNames(likelyTopologies.map(({ name }) => name)),
    containers: [...topologyContainers, ...likelyTopologies.flatMap(identifyingContainersOf)],
  };
  const undoItem = { label: t('Group Automatically Again'), containers: [] };
  const isManuallyGrouped = together.some((list) => list.some((name) => topologyContainers.includes(name)));
  const { containers } = await quickPick<{ label: string; description?: string; containers: string[] }>(
    [
      ...(likelyTopologies.length > 1 ? [allItem] : []),
      ...[...likelyTopologies, ...otherTopologies.filter((other) => !mayBelongToTopology(other))].map(itemOf),
      { label: t('Nothing Else'), description: t('it is complete as it is'), containers: topologyContainers },
      ...(isManuallyGrouped ? [undoItem] : []),
    ],
    { placeHolder: t('What does {0} belong to? No server is changed.', topology.name) },
  );
  const overlaps = (list: readonly string[]): boolean =>
    [...topologyContainers, ...containers].some((name) => list.includes(name));
  const mergedGroup = [...new Set([...together.filter(overlaps).flat(), ...containers])];
  await settings.setContainerGroups([
    ...together.filter((list) => !overlaps(list)),
    ...(containers.length > 0 ? [mergedGroup] : []),
  ]);
};
