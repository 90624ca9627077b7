import { strict as assert } from 'node:assert';
import { commands } from 'vscode';
import { BROKEN, ComposeFiles, closeEditors } from './compose-files';
import { activated, extensionUnderTest } from './extension';

interface Manifest {
  contributes: { commands: { command: string }[] };
}

describe('activation', () => {
  // `npm run bench -- activation` measures its time; test/unit/project/package limits how much it loads.
  it('follows the opening of a Compose file, and touches no engine', async () => {
    const extension = extensionUnderTest();
    assert.equal(extension.isActive, false, 'nothing has asked for it yet');
    const files = new ComposeFiles({ 'compose.yaml': BROKEN });
    await files.open();
    await files.shows('compose.yaml:6 master-address');
    await closeEditors();
    const { monitor } = await activated();
    assert.equal(monitor.store.engineStatus.kind, 'idle');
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
