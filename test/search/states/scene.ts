import type { Spec } from '../../../src/core/model/spec';
import { pickOne } from '../../lab/random';
import type { StateClient } from './client';
import type { CommandLine } from './command-line';
import type { StatePlan } from './plan-state';
import type { Server, Servers } from './servers';

/** What damages and actions work with. */
export interface Scene {
  readonly plan: StatePlan;
  readonly spec: Spec;
  readonly servers: Servers;
  readonly client: StateClient;
  readonly lab: CommandLine;
  /** The nodes of the shards that were damaged. */
  readonly damaged: Set<Server>;
  readonly say: (line: string) => void;
}

/** A planned damage or action does not fit the topology as it is by then. */
export class NotPossible extends Error {}

/** @throws NotPossible if there is none */
export function oneOf<T>(among: readonly T[], random: () => number, what: string): T {
  const found = pickOne(among, random());
  if (found === undefined) throw new NotPossible(`there is no ${what}`);
  return found;
}

/** Mostly a node of a damaged shard: the others are as in a healthy topology. @throws NotPossible */
export function nearDamage(
  { damaged }: Scene,
  among: readonly Server[],
  random: () => number,
  what: string,
): Server {
  const near = among.filter((server) => damaged.has(server));
  return oneOf(random() < 0.75 && near.length > 0 ? near : among, random, what);
}
