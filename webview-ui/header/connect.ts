import { findPublishedAddress } from '../../src/core/model/addresses/addresses';
import { knownMasterName } from '../../src/core/model/health/node-health';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { authoritativeMaster } from '../../src/core/model/topology';
import { summarizeClientAccess } from '../../src/diagnosis/client-access/client-access';
import { localize, t } from '../l10n';
import { el, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { copyButton } from '../widgets/copy';
import { statusIcon } from '../widgets/status-icon';

/** Under sentinels, clients are not given the master's address, which the next failover breaks. */
function clientEntryNodes({ snapshot, structure }: RenderContext): readonly (NodeSnapshot | undefined)[] {
  if (snapshot.shape === 'sentinel') return structure.sentinels;
  return [
    snapshot.shape === 'cluster'
      ? structure.shards.find((s) => s.master)?.master
      : authoritativeMaster(snapshot),
  ];
}

function connectCaption({ snapshot, clientAccess: access }: RenderContext): VNodeChild[] {
  const summary = access && summarizeClientAccess(access);
  if (summary?.isBlocked) return [statusIcon('warning'), localize(summary.line)];
  if (snapshot.shape !== 'sentinel') return [t('Connect to')];
  const masterName = knownMasterName(snapshot);
  return [masterName ? t('Connect to the sentinels of “{0}”', masterName) : t('Connect to the sentinels')];
}

/** The cell with the addresses that a client needs to connect. */
export function connectionAddressCell(context: RenderContext): VNodeChild {
  const { snapshot, pageActions } = context;
  const publishedPorts = clientEntryNodes(context).flatMap(
    (node) => findPublishedAddress(snapshot.engineId, node?.container) ?? [],
  );
  const [firstPort] = publishedPorts;
  if (!firstPort) return undefined;
  const addresses = publishedPorts.map(({ address }) => address).join(',');
  const isRange =
    publishedPorts.length > 1 &&
    publishedPorts.every(({ host, port }, i) => host === firstPort.host && port === firstPort.port + i);
  const title = firstPort.onlyOnMachine
    ? `${addresses} ${t('(reachable only from {0})', firstPort.onlyOnMachine)}`
    : addresses;
  return el(
    'div',
    { key: 'connect', class: 'cell last' },
    el('dt', {}, ...connectCaption(context)),
    el(
      'dd',
      {},
      el(
        'span',
        { class: 'mono', title },
        isRange ? `${firstPort.address}–${publishedPorts.at(-1)?.port}` : addresses,
      ),
      copyButton('address', t('Copy Address'), () => addresses, pageActions.redraw, true),
    ),
  );
}
