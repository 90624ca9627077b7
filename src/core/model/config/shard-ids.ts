const SHARD_ID = /\bshard-id=[0-9a-f]{40}/;

/**
 * Gives each replica in a nodes.conf the shard id of its master. They differ for a moment after a replica has joined, and a
 * server that dies just then refuses to start again: "corrupted cluster config file". Newer servers make this correction
 * themselves (valkey-io/valkey#2174, redis/redis#13468).
 */
export function withMastersShardIds(nodesConf: string): string {
  const nodes = nodesConf.split('\n').map((line) => {
    const [id, , , master] = line.split(' ');
    return { line, id, master };
  });
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const corrected = nodes.map((node) => {
    // During a failover, a replica's master may be listed as a replica itself.
    const chain = new Set([node]);
    for (const member of chain) chain.add(byId.get(member.master) ?? member);
    const [shardId] = SHARD_ID.exec([...chain].at(-1)?.line ?? '') ?? [];
    return shardId ? node.line.replace(SHARD_ID, shardId) : node.line;
  });
  return corrected.join('\n');
}
