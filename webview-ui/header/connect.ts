import { publishedAt } from '../../src/core/model/addresses/addresses';
import { monitoredMasterName } from '../../src/core/model/health/node-health';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { authoritativeMaster } from '../../src/core/model/topology';
import { findLocationToWarnAbout } from '../../src/diagnosis/client-access/client-access';
import { t } from '../l10n';
import { type Child, el } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { copyButton } from '../widgets/copy';
import { statusIcon } from '../widgets/marks';

/** Under sentinels, clients are not given the master's address, which the next failover breaks. */
function entryNodes({ snapshot, structure }: PageScene): readonly (NodeSnapshot | undefined)[] {
  if (snapshot.shape === 'sentinel') return structure.sentinels;
  return [
    snapshot.shape === 'cluster'
      ? structure.shards.find((s) => s.master)?.master
      : authoritativeMaster(snapshot),
  ];
}

function caption({ snapshot, access }: PageScene): Child[] {
  const blockedLocation = findLocationToWarnAbout(access);
  if (blockedLocation)
    return [
      statusIcon('warning'),
      blockedLocation === 'host'
        ? t('Plain clients cannot connect')
        : t('Clients in containers cannot connect'),
    ];
  return [
    snapshot.shape === 'sentinel'
      ? t('Connect to the sentinels of “{0}”', monitoredMasterName(snapshot))
      : t('Connect to'),
  ];
}

/** The cell with the addresses that a client needs to connect. */
export function connectCell(scene: PageScene): Child {
  const { snapshot, pageActions } = scene;
  const publishedPorts = entryNodes(scene).flatMap(
    (node) => publishedAt(snapshot.engine, node?.container) ?? [],
  );
  const [first] = publishedPorts;
  if (!first) return undefined;
  const addresses = publishedPorts.map(({ address }) => address).join(',');
  const isRange =
    publishedPorts.length > 1 &&
    publishedPorts.every(({ host, port }, i) => host === first.host && port === first.port + i);
  const title = first.onlyOn ? `${addresses} ${t('(reachable only from {0})', first.onlyOn)}` : addresses;
  return el(
    'div',
    { key: 'connect', class: 'cell last' },
    el('dt', {}, ...caption(scene)),
    el(
      'dd',
      {},
      el(
        'span',
        { class: 'mono', title },
        isRange ? `${first.address}–${publishedPorts.at(-1)?.port}` : addresses,
      ),
      copyButton('address', t('Copy Address'), () => addresses, pageActions.redraw, true),
    ),
  );
}
