import { strict as assert } from 'node:assert';
import { commands } from 'vscode';
import { activated, extensionUnderTest } from './extension';

interface Manifest {
  contributes: { commands: { command: string }[] };
}

describe('activation', () => {
  // `npm run bench -- activation` measures its time; test/unit/package limits how much it loads.
  it('touches no engine', async () => {
    const extension = extensionUnderTest();
    assert.equal(extension.isActive, false, 'nothing has asked for it yet');
    const { monitor } = await activated();
    assert.equal(monitor.store.engine.kind, 'idle');
  });

  it('registers exactly the commands of the manifest', async () => {
    await activated();
    const { contributes } = extensionUnderTest().packageJSON as Manifest;
    const own = (await commands.getCommands(true)).filter(
      // The editor itself adds commands for every view, named after it.
      (id) => id.startsWith('redisTopologyLab.') && !id.startsWith('redisTopologyLab.topologies.'),
    );
    assert.deepEqual(own.sort(), contributes.commands.map(({ command }) => command).sort());
  });
});
