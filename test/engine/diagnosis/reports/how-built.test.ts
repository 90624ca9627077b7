import { marked } from 'marked';
import { afterAll, expect, test } from 'vitest';
import { renderMarkdown } from '../../../../src/core/document';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { splitConfigLine } from '../../../../src/core/model/quoting';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { findNodeByName, masterOf } from '../../../../src/core/model/topology';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { explainTopology } from '../../../../src/diagnosis/reports/report';
import { createHeadlessApplication } from '../../../../src/features';
import { createTopology } from '../../../../src/topologies/create/create-topology';
import { failOver } from '../../../../src/topologies/failover/failover';
import { queryTopology } from '../../../../src/topologies/find-topologies';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { waitUntilTopologyVerified } from '../../../../src/topologies/start-stop/bring-up';
import { Fixture, node, pollTopology, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new Fixture();
const app = createHeadlessApplication(fixture.monitor, 'test', '0');
afterAll(async () => {
  await fixture.dispose();
  await app.close();
});

const PASSWORD = 'two "wordz" 4711';
const IN_HEX = Buffer.from(PASSWORD).toString('hex');
const PATIENCE = { timeout: 60_000, interval: 200 };

const explain = async (id: string): Promise<string> =>
  renderMarkdown(await explainTopology(app, id, work()), (words) => render(words));

/** Does what the document says, and nothing else. @param blanks what to type in place of some words */
async function follow(
  markdown: string,
  topology: TopologySnapshot,
  blanks: Map<string, string>,
): Promise<void> {
  const type = async (name: string, line: string): Promise<string> =>
    String(
      await fixture.run(
        findNodeByName(topology, name),
        ...splitConfigLine(line).map((word) => blanks.get(word) ?? word),
      ),
    );
  let names: string[] = [];
  for (const token of marked.lexer(markdown)) {
    names = /^On (.*):/.exec(token.raw)?.[1]?.split(', ') ?? names;
    for (const line of token.type === 'code' ? token.text.trim().split('\n') : [])
      for (const name of names) {
        const reply = await type(name, line);
        if (line === 'CLUSTER MYID') blanks.set(`<id-of-${name}>`, reply);
      }
    const [, command, shown, where] =
      /^Wait until (.*) shows (.*) on (all|these) nodes/.exec(token.raw) ?? [];
    if (command === undefined) continue;
    for (const name of where === 'all' ? topology.nodes.map((n) => n.name) : names)
      await expect.poll(() => type(name, command), PATIENCE).toContain(shown);
  }
}

const layoutOf = (topology: TopologySnapshot): unknown[] =>
  topology.nodes.map((n) => [n.name, masterOf(n, topology)?.name, claimedSlotsOf(n)]);

testRows<[TopologyShape, string, Partial<Spec>]>([
  ['replication', 'redis:7.0', { auth: 'none' }],
  forRelease(['replication', 'valkey/valkey:8.1', { auth: 'password' }]),
  forRelease(['sentinel', 'redis:7.0', { auth: 'none', clients: 'host' }]),
  forRelease(['sentinel', 'redis:8.0', { auth: 'password', masterName: 'mymaster' }]),
  forRelease(['sentinel', 'valkey/valkey:9.1', { auth: 'users', tls: true }]),
  forRelease(['cluster', 'valkey/valkey:9.1', { auth: 'none' }]),
  ['cluster', 'redis:8.6', { auth: 'password' }],
])(
  'the commands turn unconnected nodes into the same healthy topology: %s, %s, %j',
  async (shape, image, changes) => {
    const spec = await fixture.spec(shape, image, changes);
    const password = spec.auth === 'password' ? PASSWORD : undefined;
    const created = await fixture.create(spec, { password });
    await failOver(app, created, node(created, (n) => n.intendedRole === 'replica').id, work());
    const markdown = await explain(created.id);
    const original = fixture.get(created.id);
    expect(markdown.match(/.*See the server’s documentation.*/g)).toBeNull();
    const { userPasswords: users = {} } = await fixture.monitor.credentials.secretsOf(original.id);
    for (const secret of ['wordz', IN_HEX, ...Object.values(users)]) expect(markdown).not.toContain(secret);
    expect(markdown, 'the hash of a password').not.toMatch(/[0-9a-f]{64}/);
    await removeTopologyResources(await fixture.engine(), original.id);
    await fixture.monitor.relistTopologies();

    const { id } = await createTopology(
      { monitor: fixture.monitor, operation: work() },
      spec,
      { password },
      {
        leavesNodesUnconnected: true,
      },
    );
    fixture.adopt(id);
    await pollTopology(fixture.monitor, id);
    const fresh = fixture.get(id);
    expect(layoutOf(fresh)).toEqual(fresh.nodes.map(({ name }) => [name, undefined, []]));
    expect(await explain(id)).toContain('the roles that they were created for');
    // The new network may have other addresses.
    const blanks = new Map(
      original.nodes.map((n) => [n.container?.ip ?? '', findNodeByName(fresh, n.name).container?.ip ?? '']),
    );
    blanks.set(
      '<password>',
      (await fixture.monitor.credentials.secretsOf(id)).userPasswords?.sentinel ?? IN_HEX,
    );
    await follow(markdown, fresh, blanks);

    await waitUntilTopologyVerified({ monitor: fixture.monitor, operation: work() }, id, PATIENCE.timeout);
    await expect
      .poll(async () => (await diagnoseTopology(app, id)).health, PATIENCE)
      .toMatchObject({ level: 'ok' });
    expect(layoutOf(await queryTopology(app, id))).toEqual(layoutOf(original));
    await removeTopologyResources(await fixture.engine(), id);
  },
  240_000,
);

test('a timeout with two masters names the check as failed', { tags: ['release'] }, async () => {
  const topology = await fixture.create(await fixture.spec('replication', 'redis:8.0'));
  await fixture.run(
    node(topology, (n) => n.intendedRole === 'replica'),
    'REPLICAOF',
    'NO',
    'ONE',
  );
  await expect(
    waitUntilTopologyVerified({ monitor: fixture.monitor, operation: work() }, topology.id, 0),
  ).rejects.toThrow('Check failed: Exactly one node is master');
});
