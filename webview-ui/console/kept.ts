import { isRecord } from '../../src/core/model/util/json';
import type { NodeNames } from '../../src/learn/paste/match-servers';

/** What VS Code keeps of the console when the page is reloaded. It contains no commands. */
export interface KeptConsole {
  /** px; undefined until the user has dragged it. */
  readonly height?: number | undefined;
  /** The ids of the entries that the user has cleared away. */
  readonly cleared?: readonly string[];
  /** The nodes that the servers of pasted tutorials stood for. */
  readonly names?: NodeNames;
}

export function readKeptConsole(kept: unknown): KeptConsole | undefined {
  if (!isRecord(kept)) return undefined;
  const { height, cleared, names } = kept;
  const named = Object.entries(isRecord(names) ? names : {});
  return {
    height: typeof height === 'number' ? height : undefined,
    cleared: Array.isArray(cleared) ? cleared.map(String) : [],
    names: Object.fromEntries(named.map(([alias, name]) => [alias, String(name)])),
  };
}
