import { strict as assert } from 'node:assert';
import {
  CancellationTokenSource,
  LanguageModelTextPart,
  type LanguageModelToolInvocationPrepareOptions,
  lm,
  type PreparedToolInvocation,
} from 'vscode';
import { drillTool, failOverTool, repairTool, reshardTool } from '../../src/api/changing-tools';
import type { AssistantTool } from '../../src/api/core/tool';
import { createTool, removeTool } from '../../src/api/topologies/lifecycle-tools';
import { claimedSlotsOf } from '../../src/core/model/cluster-facts';
import { countSlots } from '../../src/core/model/slot-ranges';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { observedRole } from '../../src/core/model/topology';
import type { TestApi } from '../../src/extension';
import { lazyLanguageModelTool } from '../../src/ui/assistant-tools';
import { eventually } from './eventually';
import { activated, extensionUnderTest } from './extension';
import { Topologies } from './topologies';

/** Calls a tool as an assistant does. A question that it asks is agreed to: tests show no dialog. */
async function call(name: string, input: object = {}): Promise<string> {
  const options = { input, toolInvocationToken: undefined };
  const { content } = await lm.invokeTool(`redisTopology_${name}`, options);
  return content.map((part) => (part instanceof LanguageModelTextPart ? part.value : '')).join('');
}

describe('the assistant’s tools', function () {
  this.timeout(90_000);
  let api: TestApi;
  let mine: Topologies;

  /** What a person is asked, as plain text. */
  async function question(tool: AssistantTool, input: object) {
    const prepared = (await lazyLanguageModelTool(api.context, async () => tool).prepareInvocation?.(
      { input } as LanguageModelToolInvocationPrepareOptions<object>,
      new CancellationTokenSource().token,
    )) as PreparedToolInvocation;
    const { title = '', message = '' } = prepared.confirmationMessages ?? {};
    // Without the backslashes that make Markdown of what servers say plain text.
    return { title, message: (typeof message === 'string' ? message : message.value).replaceAll('\\', '') };
  }
  const nodes = (id: string): readonly NodeSnapshot[] => api.monitor.store.get(id)?.nodes ?? [];
  const masters = (id: string) => nodes(id).filter((n) => observedRole(n) === 'master');

  before(async () => {
    api = await activated();
    mine = new Topologies(api, 25_700);
  });
  after(() => mine.removeAll());

  it('are those of the manifest, and each that changes something asks first', async () => {
    const { contributes } = extensionUnderTest().packageJSON as {
      contributes: { languageModelTools: { name: string }[] };
    };
    const ours = lm.tools.map((tool) => tool.name).filter((name) => name.startsWith('redisTopology_'));
    assert.deepEqual(ours.sort(), contributes.languageModelTools.map(({ name }) => name).sort());
    for (const tool of [createTool, drillTool, failOverTool, reshardTool, repairTool, removeTool])
      assert.equal(typeof tool.confirm, 'function');
  });

  it('create, list, read and remove', async () => {
    const name = mine.name('assist');
    const wish = { shape: 'replication', name, image: 'redis:8.0', replicas: 1, firstPort: 25_800 };
    const guarded = { ...wish, auth: 'users', appRights: 'readOnly', tls: true } as const;
    const asked = await question(createTool, guarded);
    assert.match(asked.title, new RegExp(name));
    assert.match(asked.message, /Creates 2 containers: 1 master, 1 replica\./);
    assert.match(asked.message, /redis:8\.0\nports 25800–25801\nusers; app: read only\n/);
    assert.match(asked.message, /\nTLS required\n/);
    const said = await call('create', guarded);
    assert.match(said, new RegExp(`^${name} is ready: ${name}-\\d+ on 127.0.0.1:\\d+, `));
    assert.match(said, /log in as the user app\. .* TLS connections only/);
    const { id = '' } = api.monitor.store.topologies.find((one) => one.name === name) ?? {};
    const { userPasswords: users } = await api.monitor.credentials.secretsOf(id);
    assert.ok(users);
    for (const secret of Object.values(users)) assert.ok(!`${said}${asked.message}`.includes(secret));
    const rows = JSON.parse(await call('list')) as { name: string; id: string; health: string }[];
    const row = rows.find((one) => one.name === name);
    assert.match(row?.health ?? '', /1 of 1 replicas in sync/);
    assert.match(await call('read', { topology: name }), /## Nodes[\s\S]+master/);
    assert.match((await question(removeTool, { topology: name })).message, /cannot be undone/);
    assert.match(await call('remove', { topology: row?.id ?? '' }), /was removed/);
    assert.equal(api.monitor.store.get(row?.id ?? ''), undefined);
  });

  it('reject an invalid shape or an unknown topology with the reason', async () => {
    await assert.rejects(call('create', { shape: 'ring', name: 'x', image: 'redis:8.0' }), /shape/);
    await assert.rejects(call('read', { topology: 'nobody' }), /no topology nobody.*known:/s);
  });

  it('fail over, and move slots @long', async () => {
    const id = await mine.make('cluster', 'assist');
    await api.monitor.queryNodes(id);
    const replica = nodes(id).find((n) => observedRole(n) === 'replica');
    const [first, , last] = masters(id);
    assert.ok(replica && first && last);
    await assert.rejects(call('failOver', { topology: id, node: 'somebody' }), /no node somebody/);
    const asked = await question(failOverTool, { topology: id, node: replica.name });
    assert.match(asked.message, /CLUSTER FAILOVER/);
    assert.match(asked.message, /No acknowledged write is lost/);
    assert.match(await call('failOver', { topology: id, node: replica.name }), /is now master/);
    assert.ok(masters(id).some((n) => n.id === replica.id));
    assert.ok(api.context.activity.latestEntries(id, 20).some((e) => /is now master/.test(e.what.key)));

    const taker = masters(id).find((n) => n.id !== replica.id);
    assert.ok(taker);
    const wish = { topology: id, how: 'move', to: taker.name, from: [replica.name], slots: 400 } as const;
    const plan = await question(reshardTool, wish);
    assert.match(plan.message, new RegExp(`400 slots from ${replica.name} to ${taker.name}: \\d+–\\d+`));
    assert.match(await call('reshard', wish), /Moved 400 slots with 0 keys/);
    const slots = (node: NodeSnapshot) =>
      countSlots(claimedSlotsOf(nodes(id).find((n) => n.id === node.id) ?? node));
    await eventually('the taker has them', () => slots(taker) >= 5461 + 399);
    assert.match(await call('reshard', { topology: id, how: 'rebalance' }), /Moved \d+ slots with 0 keys/);
    assert.match(await call('reshard', { topology: id, how: 'rebalance' }), /^Nothing was moved/);
    await assert.rejects(call('reshard', { topology: id, how: 'move' }), /“to” is missing/);
  });

  it('run a failure drill, and report its impact on clients @long', async () => {
    const id = await mine.make('replication', 'assist');
    const wish = { topology: id, fault: 'restart' } as const;
    const asked = await question(drillTool, wish);
    assert.match(asked.message, /Clients should only have to wait until \S+ has restarted/);
    assert.match(asked.message, /Restarting \S+\n/);
    const report = await call('drill', wish);
    assert.match(
      report,
      /was restarted: clients could not write for .+, and no acknowledged write was lost\./,
    );
    assert.match(report, /## Impact on clients/);
    await assert.rejects(call('drill', { topology: id, fault: 'flood' }), /not one of kill, freeze/);
  });

  it('repair a finding with the commands that the confirmation showed @long', async () => {
    const id = await mine.make('replication', 'assist');
    const replica = nodes(id).find((n) => n.intendedRole === 'replica');
    assert.ok(replica);
    await (await api.monitor.connectionTo(replica.id)).run(['CONFIG', 'SET', 'replica-read-only', 'no']);
    const read = await call('read', { topology: id });
    const finding = /`(writable-replica[^`]*)`: /.exec(read)?.[1] ?? '';
    assert.ok(finding, read);
    const wish = { topology: id, finding };
    const { title, message } = await question(repairTool, wish);
    assert.match(`${title} ${message}`, new RegExp(replica.name));
    assert.match(message, /CONFIG SET replica-read-only yes/);
    assert.match(await call('repair', wish), /^Repaired/);
    await assert.rejects(call('repair', wish), /no longer exists/);
    assert.doesNotMatch(await call('read', { topology: id }), /writable-replica/);
  });
});
