import type { Member } from './shard';

/** A node, its master, that node's master and so on, as far as they are among `members`. */
export function chainOf(member: Member, members: readonly Member[]): Member[] {
  const chain: Member[] = [];
  for (let next: Member | undefined = member; next && !chain.includes(next); ) {
    chain.push(next);
    const follows: string | undefined = next.follows;
    next = members.find(({ id }) => id === follows);
  }
  return chain;
}

/** The master whose data reaches a node through `members`, or the node itself if it is a master. */
export function rootOf(member: Member, members: readonly Member[]): Member | undefined {
  const last = chainOf(member, members).at(-1);
  return last?.follows === undefined ? last : undefined;
}
