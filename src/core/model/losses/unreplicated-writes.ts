/** The writes that a master has, and that other nodes lack. They are read from its replication backlog. */

import type { UnreplicatedWritesSummary } from '../backup';
import type { ByteString } from '../slots/key-names';
import type { CommandArgs } from '../slots/key-positions';

/** A write as it was replicated, which is its effect: a script appears as the commands that it ran. */
export interface ReplicatedWrite {
  /** The replication offset of its last byte. */
  readonly offset: number;
  /** Undefined if the server uses several, and the part of the stream that was read does not say which. */
  readonly database: number | undefined;
  /** In capitals. */
  readonly command: string;
  readonly keys: readonly ByteString[];
}

export interface UnreplicatedWrites extends UnreplicatedWritesSummary {
  /** In order, from the lowest offset that has a count. */
  readonly writes: readonly ReplicatedWrite[];
}

export const summarizeUnreplicatedWrites = ({
  end,
  after,
  overflowedBacklog,
}: UnreplicatedWrites): UnreplicatedWritesSummary => ({
  end,
  after,
  overflowedBacklog,
});

/** How many writes a node lacks; undefined if the backlog does not tell. */
export const countUnreplicatedWrites = (
  summary: UnreplicatedWritesSummary | undefined,
  nodeId: string,
): number | undefined => summary?.after.find(({ node }) => node === nodeId)?.count;

/** The commands that a master replicates besides writes. */
const NON_WRITE_COMMANDS: ReadonlySet<string> = new Set(
  'CLUSTER EXEC MULTI PING PUBLISH REPLCONF SCRIPT SELECT SPUBLISH'.split(' '),
);

export const isReplicatedWrite = ({ name }: CommandArgs): boolean => !NON_WRITE_COMMANDS.has(name);

/** A server replicates the expiry of a key in exactly this form, which a client can send too. */
export const looksLikeKeyExpiry = ({ argCount: length, argAt }: CommandArgs): boolean =>
  length === 2 && (argAt(0) === 'DEL' || argAt(0) === 'UNLINK');

/** When the key of a replicated command expires, in ms since 1970; undefined if the command sets no such time. */
export function expiryTimeIn({ name, argCount: length, argAt }: CommandArgs): number | undefined {
  if (name === 'PEXPIREAT' || name === 'RESTORE') return Number(argAt(2)) || undefined;
  if (name !== 'SET') return undefined;
  // Redis 6.2 replicates the time that is left, which counts as passed.
  for (let i = 3; i < length - 1; i++) if (/^PX(AT)?$/i.test(argAt(i))) return Number(argAt(i + 1));
  return undefined;
}
