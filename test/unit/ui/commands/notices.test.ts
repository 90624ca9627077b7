import { beforeEach, expect, test, vi } from 'vitest';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import { silentLog } from '../../../../src/core/model/log';
import { text } from '../../../../src/core/model/text';
import type { CommandContext, CommandHandler } from '../../../../src/ui/core/command-context';
import { runCommandReportingErrors } from '../../../../src/ui/core/run-command';
import { notices } from '../../../fixtures/offline/fake-vscode';

beforeEach(() => {
  notices.length = 0;
});

const ADDED = text('Added to {1}: {0}', 't-7006', 't');
const shown = () => notices.map(({ message }) => message);

function run(command: CommandHandler) {
  const context = {
    log: silentLog,
    contextForEngineOf: () => context,
  } as unknown as CommandContext;
  return runCommandReportingErrors(context, 'redisTopologyLab.addShard', ['t'], command);
}

test('all that a command tells is one notification, with each button once', async () => {
  const open = { title: 'Open', run: vi.fn() };
  await run(async (context) => {
    context.notify(ADDED, { buttons: [open] });
    context
      .contextForEngineOf('t')
      .notify(text('Keys were evicted.'), { severity: 'warning', buttons: [open] });
    context.notify(text('Done.'));
    expect(shown()).toEqual([]);
  });
  expect(shown()).toEqual(['Added to t: t-7006. Keys were evicted. Done.']);
  expect(notices[0]?.buttons).toEqual(['Open']);
  notices[0]?.press('Open');
  await vi.waitFor(() => expect(open.run).toHaveBeenCalled());
});

test.each([
  [new Failure(text('It broke')), /^Keys were evicted\. It broke/],
  [new Cancelled(), /^Keys were evicted\.$/],
])('a warning is not lost if the command then ends with %s', async (error, expected) => {
  const command: CommandHandler = async ({ notify }) => {
    notify(text('Keys were evicted.'), { severity: 'warning' });
    throw error;
  };
  await run(command);
  expect(shown()).toEqual([expect.stringMatching(expected)]);
});

test('what is told after the command has ended is shown at once', async () => {
  const contexts: CommandContext[] = [];
  await run(async (context) => void contexts.push(context));
  contexts[0]?.notify(ADDED);
  expect(shown()).toEqual(['Added to t: t-7006']);
});
