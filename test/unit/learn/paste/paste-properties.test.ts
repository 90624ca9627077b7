// What pasting promises, on generated tutorials.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { withSentinels } from '../console/surroundings';
import { plan } from './pasted';
import { type Tutorial, tutorials } from './tutorials';

const RUNS = { numRuns: 150 };

const topology = withSentinels();

/** Each command's server in the text, with the node that is proposed for it. */
function proposals({ text, servers }: Tutorial): { server: number; node: string | undefined }[] {
  const { commands } = plan(text, topology);
  expect(commands).toHaveLength(servers.length);
  return servers.map((server, i) => {
    const names = commands[i]?.nodes.map(({ name }) => name) ?? [];
    if (names.length < 2) return { server, node: names[0] };
    // Only a replica's reply leads to several nodes, which are then all the replicas.
    expect([server > 0, names]).toEqual([true, ['n1', 'n2']]);
    return { server, node: undefined };
  });
}

test('every command goes to the server that the text meant, or is asked about', async () => {
  await fc.assert(
    fc.property(tutorials, (tutorial) => {
      const all = proposals(tutorial);
      // The replicas are alike, so each is the node that its REPLICAOF goes to.
      const meant = [
        plan(tutorial.text, topology).commands[0]?.argumentNode?.name,
        all[0]?.node,
        all[1]?.node,
      ];
      expect(new Set(meant)).toEqual(new Set(['n0', 'n1', 'n2']));
      expect(meant[0]).toBe('n0');
      for (const { server, node } of all) expect([meant[server], undefined]).toContain(node);
    }),
    RUNS,
  );
});

test('two servers never become one node, wherever the paste begins', async () => {
  await fc.assert(
    fc.property(tutorials, fc.nat(2), ({ text, servers }, skipped) => {
      const lines = text.split('\n');
      const joins = lines.flatMap((line, i) => (line.includes('replicaof') ? i + 1 : []));
      const rest = lines.slice([0, ...joins][skipped]).join('\n');
      // Without any sign of another server, the commands are for the console's node.
      const { commands, mentionedServers } = plan(rest, topology);
      fc.pre(mentionedServers.length > 0);
      const byNode = new Map<string, number | undefined>();
      for (const { id, node, remark, reasonToSkip: caution } of commands) {
        if (!node || caution || remark?.key === 'the text does not say which replica') continue;
        const server = servers[Number.parseInt(id, 10) + skipped];
        expect(byNode.get(node.name) ?? server).toBe(server);
        byNode.set(node.name, server);
      }
    }),
    RUNS,
  );
});

test('correcting one match leaves every other as it was, or asks about it', async () => {
  await fc.assert(
    fc.property(tutorials, fc.nat(), fc.constantFrom('n0', 'n1', 'n2'), ({ text }, pick, name) => {
      const before = plan(text, topology).servers;
      const corrected = pick % before.length;
      const chosen = Object.fromEntries(before[corrected]?.aliases.map((alias) => [alias, name]) ?? []);
      for (const [i, { node }] of plan(text, topology, { chosenNodeNames: chosen }).servers.entries()) {
        const old = before[i]?.node?.name;
        if (i === corrected) expect(node?.name).toBe(name);
        else expect(old === name ? [old, undefined] : [old]).toContain(node?.name);
      }
    }),
    RUNS,
  );
});

test('nine of ten tutorials that name their servers need no question', async () => {
  const sample = await fc.sample(
    tutorials.filter(({ text }) => !/Now run|然后在/.test(text)),
    { numRuns: 200, seed: 1 },
  );
  const asked = sample.filter((tutorial) => proposals(tutorial).some(({ node }) => !node));
  expect(asked.length).toBeLessThanOrEqual(20);
});
