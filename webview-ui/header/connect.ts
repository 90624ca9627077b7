import { publishedAt } from '../../src/core/model/addresses/addresses';
import { monitoredName } from '../../src/core/model/health/node-health';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { rightfulMaster } from '../../src/core/model/topology';
import { alarmingPlace } from '../../src/diagnosis/client-access/client-access';
import { t } from '../l10n';
import { type Child, el } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { copyButton } from '../widgets/copy';
import { statusIcon } from '../widgets/marks';

/** Under sentinels, clients are not given the master's address, which the next failover breaks. */
function entryNodes({ snapshot, structure }: Scene): readonly (NodeSnapshot | undefined)[] {
  if (snapshot.shape === 'sentinel') return structure.sentinels;
  return [
    snapshot.shape === 'cluster' ? structure.shards.find((s) => s.master)?.master : rightfulMaster(snapshot),
  ];
}

function caption({ snapshot, access }: Scene): Child[] {
  const shutOut = alarmingPlace(access);
  if (shutOut)
    return [
      statusIcon('warning'),
      shutOut === 'host' ? t('Plain clients cannot connect') : t('Clients in containers cannot connect'),
    ];
  return [
    snapshot.shape === 'sentinel'
      ? t('Connect to the sentinels of “{0}”', monitoredName(snapshot))
      : t('Connect to'),
  ];
}

/** What a client needs to connect. */
export function connectCell(scene: Scene): Child {
  const { snapshot, act } = scene;
  const places = entryNodes(scene).flatMap((node) => publishedAt(snapshot.engine, node?.container) ?? []);
  const [first] = places;
  if (!first) return undefined;
  const addresses = places.map(({ address }) => address).join(',');
  const isRange =
    places.length > 1 && places.every(({ host, port }, i) => host === first.host && port === first.port + i);
  const title = first.onlyOn ? `${addresses} ${t('(reachable only from {0})', first.onlyOn)}` : addresses;
  return el(
    'div',
    { key: 'connect', class: 'cell last' },
    el('dt', {}, ...caption(scene)),
    el(
      'dd',
      {},
      el('span', { class: 'mono', title }, isRange ? `${first.address}–${places.at(-1)?.port}` : addresses),
      copyButton('address', t('Copy Address'), () => addresses, act.redraw, true),
    ),
  );
}
