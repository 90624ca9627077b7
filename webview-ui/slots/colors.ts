import type { ObservedPartition } from '../../src/core/model/health/sides';
import type { Shard } from '../../src/core/model/topology';

/** Colors of slot owners. None is green, yellow or red, which indicate a state. */
export const SHARD_COLORS = [
  'var(--o0)',
  'var(--o1)',
  'var(--o2)',
  'var(--o3)',
  'var(--o4)',
  'var(--o5)',
] as const;

/** The class that sets `--o` to a shard's color. A shard keeps its color when its master changes. */
export const shardColorClass = (shardIndex: number): string => `o${shardIndex % SHARD_COLORS.length}`;

/** The number of each shard's color. The two halves of a shard with two masters share one, so that the later shards keep theirs. */
export function shardColorIndexes(
  shards: readonly Shard[],
  partition: ObservedPartition | undefined,
): number[] {
  const rivalsOf = (shard: Shard): object =>
    partition?.rivalMasters.find(({ masters }) => masters.some(({ id }) => id === shard.master?.id)) ?? shard;
  const groups = shards.map(rivalsOf);
  const distinct = [...new Set(groups)];
  return groups.map((group) => distinct.indexOf(group));
}

export interface CanvasPalette {
  readonly shardColor: (shard: number) => string;
  readonly text: string;
  readonly dimText: string;
  readonly background: string;
  readonly error: string;
  readonly warning: string;
  readonly fontFamily: string;
  /** In high contrast themes, outlines replace colors. */
  readonly outline: string | undefined;
}

/** The theme's colors for a canvas, which cannot use CSS variables. */
export function readCanvasPalette(element: Element): CanvasPalette {
  const style = getComputedStyle(element);
  const read = (name: string) => style.getPropertyValue(name).trim() || 'currentColor';
  const outline = style.getPropertyValue('--vscode-contrastBorder').trim() || undefined;
  return {
    shardColor: (shard) => read(`--${shardColorClass(shard)}`),
    text: read('--fg'),
    dimText: read('--dim'),
    background: read('--bg'),
    error: read('--err'),
    warning: read('--warn'),
    fontFamily: style.fontFamily,
    outline,
  };
}

let revision = 0;
/** Increases when the theme changes, so that canvases are drawn again. */
export const themeRevision = (): number => revision;

export function onThemeChange(render: () => void): void {
  new MutationObserver(() => {
    revision++;
    render();
  }).observe(document.body, { attributeFilter: ['class'] });
}
