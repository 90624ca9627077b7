import type { Backup } from '../../core/model/backup';

/** What a narrow side bar shows of a label, with room for a number or a port after it. */
const MAX_PREFIX_LENGTH = 16;

/**
 * A backup's name for a narrow list. Proposed names begin with the topology's name and differ only after it, where the
 * list would cut them off, so a long topology name loses its middle.
 */
export function shortBackupName({ name, topology }: Pick<Backup, 'name' | 'topology'>): string {
  const prefix = topology.name;
  if (prefix.length <= MAX_PREFIX_LENGTH || !name.startsWith(prefix)) return name;
  return `${prefix.slice(0, 10)}…${name.slice(prefix.length - 5)}`;
}
