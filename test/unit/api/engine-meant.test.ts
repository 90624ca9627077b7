import { expect, test } from 'vitest';
import { contextForToolInput } from '../../../src/ui/assistant-tools';
import type { CommandContext } from '../../../src/ui/core/command-context';
import { sessionsWith } from '../../fixtures/offline/unreachable-sessions';

test('a tool works on the engine that its input names, and refuses one that is not shown', async () => {
  const sessions = sessionsWith('a');
  const at = (id: unknown) => ({ is: id });
  const context = { engineSessions: sessions, contextForEngineOf: at } as unknown as CommandContext;
  expect(await contextForToolInput(context, { name: 'x', engine: 'a' })).toEqual({ is: 'engine:a' });
  expect(await contextForToolInput(context, { name: 'x' })).toBe(context);
  await expect(contextForToolInput(context, { engine: 'z' })).rejects.toThrow(
    'The engine z is not one of the known Docker engines',
  );
  // Where it is cannot be found out while no engine can be asked.
  await expect(contextForToolInput(context, { topology: 't' })).rejects.toThrow('no engine');
  sessions.dispose();
});
