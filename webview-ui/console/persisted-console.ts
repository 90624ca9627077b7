import { isRecord } from '../../src/core/model/util/json';
import type { NodeNameByAlias } from '../../src/learn/paste/match-servers';

/** What VS Code keeps of the console when the page is reloaded. It contains no commands. */
export interface PersistedConsole {
  /** px; undefined until the user has dragged it. */
  readonly height?: number | undefined;
  /** The ids of the entries that the user has cleared away. */
  readonly cleared?: readonly string[];
  /** The nodes that the servers of pasted tutorials stood for. */
  readonly names?: NodeNameByAlias;
}

export function readPersistedConsole(value: unknown): PersistedConsole | undefined {
  if (!isRecord(value)) return undefined;
  const { height, cleared, names } = value;
  const nameEntries = Object.entries(isRecord(names) ? names : {});
  return {
    height: typeof height === 'number' ? height : undefined,
    cleared: Array.isArray(cleared) ? cleared.map(String) : [],
    names: Object.fromEntries(nameEntries.map(([alias, name]) => [alias, String(name)])),
  };
}
