import { shortNameList } from '../node-names';
import type { MissingTopologyParts } from '../snapshot';
import { networkHolderName } from '../spec';
import { joinTexts, type Text, text } from '../text';

/** Describes the removed containers and network of a topology, in one sentence. */
export function describeMissingParts(
  name: string,
  { nodes, isNetworkMissing: network, isNetworkHolderMissing: holder }: MissingTopologyParts,
): Text {
  const containers = [
    ...nodes.map(({ leftoverVolume: remains }) => ({ name: remains.containerName })),
    ...(holder ? [{ name: networkHolderName(name) }] : []),
  ];
  const containersText =
    containers.length === 1
      ? text('The container {0} was removed', shortNameList(containers))
      : text('{0} containers were removed: {1}', containers.length, shortNameList(containers));
  const networkText = text('The network {0} was removed', name);
  if (containers.length === 0) return networkText;
  return (network && joinTexts([networkText, containersText], '. ')) || containersText;
}
