import { homedir } from 'node:os';
import { posix } from 'node:path';
import { expect, test, vi } from 'vitest';
import { Uri, window } from 'vscode';
import { Cancelled } from '../../../../src/core/model/failure';
import { render } from '../../../../src/core/model/text';
import { parseSpecFromFile } from '../../../../src/topologies/topology-file/topology-file';
import { saveAsFileCommand } from '../../../../src/ui/topologies/topology-file-commands';
import { filesElsewhere, proposed } from '../../../fixtures/offline/fake-vscode';
import { contextWith } from './context';

test('without a folder in the editor, a file is proposed in the user’s own', async () => {
  proposed.length = 0;
  await expect(saveAsFileCommand(contextWith(), ['t'])).rejects.toBeInstanceOf(Cancelled);
  expect(proposed).toEqual([posix.join(homedir(), 't.redis-topology.json')]);
});

test('a topology whose last replica was removed is saved as a file that can recreate it', async () => {
  const uri = Uri.file('/work/t.redis-topology.json').with({ scheme: 'vscode-vfs' });
  vi.mocked(window.showSaveDialog).mockResolvedValueOnce(uri);
  const notify = vi.fn();
  await saveAsFileCommand(Object.assign(contextWith(), { notify }), ['t']);
  // These servers cannot be asked.
  expect(render(notify.mock.calls[0]?.[0])).toContain(
    'Settings that were changed on the servers of t are not included',
  );
  const content = filesElsewhere.get(`${uri}`) ?? '';
  expect(parseSpecFromFile(content, uri.path)).toMatchObject({ shape: 'replication', replicas: 0 });
});
