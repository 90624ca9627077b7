import { beforeEach, expect, test, vi } from 'vitest';
import { copyConnectionCodeCommand, copyPasswordCommand } from '../../../../src/ui/topologies/access';
import { choices, env, executed, notices } from '../../../fixtures/offline/fake-vscode';
import { contextWith } from './context';

beforeEach(() => {
  notices.length = 0;
  executed.length = 0;
  choices.length = 0;
});

test.each([
  ['ioredis', 'It reads REDIS_PASSWORD from the environment.'],
  ['URL', 'The code does not contain the password.'],
])('the password of copied code (%s) is one click away', async (client, note) => {
  const context = contextWith('users', { app: 'secret-of-app', admin: 'secret-of-admin' });
  choices.push(client, 'On this machine');
  await copyConnectionCodeCommand(context, ['t']);
  expect(await env.clipboard.readText()).not.toContain('secret');
  const [notice] = notices;
  expect(notice?.message).toContain(note);
  notice?.press('Copy Password');
  await vi.waitFor(() => expect(executed).toEqual([['redisTopologyLab.copyPassword', 't', 'app']]));
  await copyPasswordCommand(context, ['t', 'app']);
  expect(await env.clipboard.readText()).toBe('secret-of-app');
});

test('where there is no password none is offered', async () => {
  choices.push('URL', 'On this machine');
  await copyConnectionCodeCommand(contextWith(), ['t']);
  expect(notices.map(({ message, buttons }) => [message, buttons])).toEqual([
    ['Copied code for URL.', ['Open in Editor']],
  ]);
});
