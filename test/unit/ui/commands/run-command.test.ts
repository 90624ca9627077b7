import { beforeEach, expect, test, vi } from 'vitest';
import { Failure } from '../../../../src/core/model/failure';
import { silentLog } from '../../../../src/core/model/log';
import { text } from '../../../../src/core/model/text';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { ResumableFailure, runCommandReportingErrors } from '../../../../src/ui/core/run-command';
import { executed, notices } from '../../../fixtures/offline/fake-vscode';

beforeEach(() => {
  notices.length = 0;
  executed.length = 0;
});

test.each([
  ['t', 't'],
  [undefined, 'file:///shop.redis-topology.json'],
])(
  'the buttons of a failure act on its subject (%s), or else on the command’s argument',
  async (about, on) => {
    const context: Partial<CommandContext> = {
      log: silentLog,
      contextForEngineOf: () => context as CommandContext,
    };
    const args = ['file:///shop.redis-topology.json'];
    await runCommandReportingErrors(
      context as CommandContext,
      'redisTopologyLab.upFromFile',
      args,
      async () => {
        throw new Failure(text('It exists'), {
          remedies: ['finishTopology', 'removeTopology'],
          ...(about !== undefined && { remedyTargetId: about }),
        });
      },
    );
    expect(notices[0]?.buttons).toEqual(['Finish Creating', 'Remove Topology…']);
    notices[0]?.press('Finish Creating');
    await vi.waitFor(() => expect(executed).toEqual([['redisTopologyLab.finishTopology', on]]));
  },
);

test('other ports are offered only by a command that can continue with them', async () => {
  const context: Partial<CommandContext> = {
    log: silentLog,
    contextForEngineOf: () => context as CommandContext,
  };
  const failure = new Failure(text('The port is taken'), { remedies: ['choosePorts', 'retry'] });
  const chosen = vi.fn(async () => {});
  for (const error of [failure, new ResumableFailure(failure, { choosePorts: chosen })])
    await runCommandReportingErrors(
      context as CommandContext,
      'redisTopologyLab.start',
      ['t/n0'],
      async () => {
        throw error;
      },
    );
  expect(notices.map(({ buttons }) => buttons)).toEqual([['Try Again'], ['Choose Other Ports', 'Try Again']]);
  notices[1]?.press('Choose Other Ports');
  await vi.waitFor(() => expect(chosen).toHaveBeenCalled());
});
