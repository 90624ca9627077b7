import { randomBytes } from 'node:crypto';
import { appendFileSync } from 'node:fs';

/** A line in the file that LAB_RUN names: something to remove if the test that created it cannot (leftovers.ts). */
export type RunEntry =
  { readonly name: string } | { readonly undo: readonly [program: string, ...args: string[]] };

function record(entry: RunEntry): void {
  if (process.env.LAB_RUN) appendFileSync(process.env.LAB_RUN, `${JSON.stringify(entry)}\n`);
}

const ownNames = new Set<string>();

/** Whether {@link uniqueName} made a name in this process. */
export const isOwnName = (name: string): boolean => ownNames.has(name);

/**
 * The prefix with a random suffix. Topologies, containers, networks and volumes whose names start with it belong to this
 * run, and the next run removes them if this one is killed.
 */
export function uniqueName(prefix: string): string {
  const name = `${prefix}-${randomBytes(3).toString('hex')}`;
  record({ name });
  ownNames.add(name);
  return name;
}

/** Records a topology whose name a user's own could have too. */
export function recordTopology(id: string): void {
  record({ name: id });
}

/** Records the command that undoes a change to this machine. It must be harmless if the change is undone already. */
export function recordUndo(program: string, ...args: string[]): void {
  record({ undo: [program, ...args] });
}
