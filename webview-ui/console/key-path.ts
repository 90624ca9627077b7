import type { NodeSnapshot } from '../../src/core/model/snapshot';
import type { KeyRoute, KeyRouteStop } from '../../src/learn/console/entry';
import { t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';

function keyStatusLabel(status: KeyRouteStop['seen']): string {
  switch (status) {
    case 'redirected':
      return t('redirected');
    case 'stored':
      return t('has the key');
    case 'copied':
      return t('has a copy');
    case 'absent':
      return t('has no such key');
    case 'behind':
      return t('has not caught up');
    case 'unknown':
      return t('could not be queried');
  }
}

/** The position of each stop on the key's path. Replicas share a position, since they do not wait for each other. */
function stopPositions({ stops }: KeyRoute): number[] {
  const redirectionCount = stops.filter(({ seen }) => seen === 'redirected').length;
  return stops.map((_, i) => Math.min(i, redirectionCount + 1) + 1);
}

/**
 * "user:1 · slot 10778 → a-7002 has the key → a-7003 has a copy". Redirections are left out, as the reply shows them.
 */
export function describeKeyPath(path: KeyRoute): string {
  const stops = path.stops
    .filter(({ seen }) => seen !== 'redirected')
    .map(({ node, seen }, i) => `${i > 1 ? ',' : ' →'} ${node} ${keyStatusLabel(seen)}`);
  return [path.key, path.slot === undefined ? '' : ` · ${t('slot {0}', path.slot)}`, ...stops].join('');
}

/** The badge on a node that the key of the last command has passed. */
export function keyPathBadge(
  { name, pollResult }: NodeSnapshot,
  { consoleModel: model, consoleNode }: RenderContext,
): VNode | undefined {
  const path = consoleNode && pollResult.kind === 'data' ? model.latestEntry?.path : undefined;
  const index = path?.stops.findLastIndex(({ node }) => node === name) ?? -1;
  const stop = path?.stops[index];
  if (!path || !stop) return undefined;
  const position = `${stopPositions(path)[index]}`;
  return el(
    'span',
    {
      key: model.latestEntry?.id ?? '',
      class: `key-mark ${stop.seen}`,
      title: describeKeyPath(path),
      css: { '--position': position },
    },
    el('b', {}, position),
    keyStatusLabel(stop.seen),
  );
}
