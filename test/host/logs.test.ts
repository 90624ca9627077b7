import { strict as assert } from 'node:assert';
import { commands, workspace } from 'vscode';
import type { OperationContext } from '../../src/core/model/operation-context';
import { defaultSpec } from '../../src/core/model/spec';
import type { TestApi } from '../../src/extension';
import { createTopology } from '../../src/topologies/create/create-topology';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import { uniqueName } from '../lab/run-record';
import { eventually } from './eventually';
import { activated } from './extension';

const work: OperationContext = { signal: new AbortController().signal, reportStep: () => {} };
const name = uniqueName('logs');

/** What the output channel of a node shows; it is a document to the editor. */
const shown = () => workspace.textDocuments.find((one) => one.languageId === 'log')?.getText() ?? '';

describe("a node's log", function () {
  this.timeout(60_000);
  let api: TestApi;
  let id: string;

  before(async () => {
    api = await activated();
    const spec = { ...defaultSpec('replication', name, 'redis:8.0'), firstPort: 25_579 };
    ({ id } = await createTopology({ monitor: api.monitor, operation: work }, spec, {}));
  });

  after(async () => {
    if (id) await removeTopology({ monitor: api.monitor, operation: work }, id);
    await commands.executeCommand('workbench.action.closePanel');
  });

  it('is followed, over a restart too @long', async () => {
    const node = api.monitor.store.get(id)?.nodes.find((one) => one.intendedRole === 'replica');
    assert.ok(node);
    const says = (what: string, times = 1) =>
      eventually(`the log says ${what}`, () => shown().split(what).length > times, { instead: shown });
    await commands.executeCommand('redisTopologyLab.showLogs', node.id);
    await says('Ready to accept connections');
    await commands.executeCommand('redisTopologyLab.restart', node.id);
    await says('container exited');
    await says('Ready to accept connections', 2);
  });
});
