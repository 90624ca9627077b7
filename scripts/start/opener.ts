import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { engines } from '../../package.json';
import { projectDir } from '../../test/lab/paths';
import { run } from '../../test/lab/run';

/**
 * Writes an extension that starts traffic on the sample, which opens its dashboard. VS Code has no option to run a command
 * at startup, and the product itself should not be activated in every window.
 * @returns its folder
 */
export function writeOpener(topologyId: string): string {
  const folder = join(projectDir, '.lab', 'opener');
  const manifest = {
    name: 'sample-opener',
    publisher: 'local',
    version: '0.0.0',
    engines: { vscode: engines.vscode },
    main: 'main.js',
    files: ['main.js'],
    activationEvents: ['onStartupFinished'],
  };
  const program = `const { commands } = require('vscode');
exports.activate = async () => {
  await commands.executeCommand('redisTopologyLab.topologies.focus');
  await commands.executeCommand('redisTopologyLab.startTraffic', ${JSON.stringify(topologyId)});
};
`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(folder, 'main.js'), program);
  return folder;
}

/** VS Code in the browser runs only installed extensions. @returns the path of the VSIX file */
export async function packOpener(folder: string): Promise<string> {
  const file = `${folder}.vsix`;
  const vsce = join(projectDir, 'node_modules', '@vscode', 'vsce', 'vsce');
  const options = ['--no-dependencies', '--allow-missing-repository', '--skip-license', '--out', file];
  await run(process.execPath, [vsce, 'package', ...options], { timeoutMs: 60_000, cwd: folder });
  return file;
}
