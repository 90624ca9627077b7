// @module-tag release
import { afterAll, expect, test } from 'vitest';
import { cli, succeed } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

test.concurrent.each(['redis:7.0', 'redis:8.0'])(
  'on %s, a repair says that it waits for the minute after CLUSTER FORGET, and then succeeds',
  { timeout: 200_000 },
  async (image) => {
    const { name, nodes } = await fixture.create(
      await fixture.spec('cluster', image, { nodeTimeoutMs: 1000 }),
    );
    const send = async (node: string, ...words: string[]) =>
      (await succeed('cli', name, '--node', node, ...words)).trim();
    const lost = nodes.find(({ intendedRole: intended }) => intended === 'replica')?.name ?? '';
    const id = await send(lost, 'CLUSTER', 'MYID');
    await succeed('pause', name, lost);
    // From 7.2 on, the others may have heard of it already.
    for (const node of nodes.filter((one) => one.name !== lost))
      await cli('cli', name, '--node', node.name, 'CLUSTER', 'FORGET', id);
    await succeed('unpause', name, lost);

    const { code, stdout, stderr } = await cli('repair', name, '--yes');
    expect(stdout + stderr).toContain('a minute after CLUSTER FORGET');
    expect(code, stdout).toBe(0);
    for (const node of nodes) expect(await send(node.name, 'CLUSTER', 'NODES')).toContain(id);
  },
);
