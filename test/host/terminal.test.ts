import { strict as assert } from 'node:assert';
import { commands, window } from 'vscode';
import { execInContainer } from '../../src/core/docker/exec/exec';
import { silentLog } from '../../src/core/model/log';
import type { OperationContext } from '../../src/core/model/operation-context';
import { TERMINAL_CLIENT_NAME } from '../../src/core/model/parse/client-list';
import { defaultSpec } from '../../src/core/model/spec';
import { text } from '../../src/core/model/text';
import { requireContainer } from '../../src/core/model/topology';
import { listConnectedPrograms } from '../../src/drills/programs/connected-programs';
import { programDisplayName } from '../../src/drills/programs/program-impact';
import type { TestApi } from '../../src/extension';
import { PASSWORD_PROMPT_MARKER } from '../../src/learn/redis-cli/redis-cli';
import { createTopology } from '../../src/topologies/create/create-topology';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import { RedisCliTerminal } from '../../src/ui/topologies/redis-cli-terminal';
import { eventually } from './eventually';
import { activated } from './extension';

const work: OperationContext = { signal: new AbortController().signal, reportStep: () => {} };

/** As the editor's terminal does when a program that started before its size was set asks where the cursor is. */
function reportCursor(terminal: RedisCliTerminal, data: string): void {
  if (data.includes('\x1b[6n')) terminal.handleInput('\x1b[1;120R');
}

describe('redis-cli in a terminal', function () {
  this.timeout(60_000);
  let api: TestApi;
  let id: string;

  before(async () => {
    api = await activated();
    const plain = defaultSpec('replication', `cli-${Date.now().toString(36)}`, 'redis:8.0');
    const spec = { ...plain, firstPort: 25_479, auth: 'password' as const };
    ({ id } = await createTopology({ monitor: api.monitor, operation: work }, spec, {
      password: 'abcDEF123456',
    }));
  });

  after(async () => {
    if (id) await removeTopology({ monitor: api.monitor, operation: work }, id);
  });

  it('is authenticated, on the right port, as wide as the terminal, and ends with its program', async () => {
    const topology = api.monitor.store.get(id);
    const node = topology?.nodes[0];
    assert.ok(topology && node);
    const terminal = new RedisCliTerminal(await api.monitor.connect(), topology, node, silentLog);
    let shown = '';
    let code: number | undefined | 'open' = 'open';
    terminal.onDidWrite((data) => {
      shown += data;
      reportCursor(terminal, data);
    });
    terminal.onDidClose((with_) => {
      code = with_;
    });
    const says = (what: string | RegExp) =>
      eventually(`the terminal says ${what}`, () => shown.match(what) !== null, { instead: () => shown });
    terminal.open({ columns: 120, rows: 30 });
    await says(`:${node.port}>`);
    assert.ok(!shown.includes('abcDEF123456'));
    terminal.handleInput('ping\r');
    // redis-cli throws away what is typed before it asks for the next command.
    await says(/PONG[\s\S]*> /);
    terminal.setDimensions({ columns: 60, rows: 20 });
    terminal.handleInput('config get port\r');
    await says(new RegExp(`"port"[\\s\\S]*"${node.port}"[\\s\\S]*> `));
    assert.doesNotMatch(shown, /NOAUTH/);
    terminal.handleInput('exit\r');
    await eventually('the terminal closes', () => code === 0, { instead: () => `${code} ${shown}` });
    terminal.close();
  });

  it('opens once for each node, is listed as the user’s terminal, and ends when closed @long', async () => {
    const node = api.monitor.store.get(id)?.nodes[1];
    assert.ok(node);
    const open = (...args: unknown[]) =>
      commands.executeCommand('redisTopologyLab.openCli', node.id, ...args);
    const terminals = () => window.terminals.filter(({ name }) => name === node.name);
    const clients = async () =>
      String(await (await api.monitor.connectionTo(node.id)).run(['CLIENT', 'LIST']));
    await Promise.all([open({ line: 'SUBSCRIBE news' }), open()]);
    await eventually('it has a name', async () => (await clients()).includes(TERMINAL_CLIENT_NAME));
    await eventually(
      'it is listed',
      async () => (await listConnectedPrograms(api.monitor, [node])).length > 0,
    );
    assert.deepEqual((await listConnectedPrograms(api.monitor, [node])).map(programDisplayName), [
      text('your terminal'),
    ]);
    assert.equal(terminals().length, 1);
    // Ctrl+C alone would only take a subscriber back to the prompt.
    terminals()[0]?.sendText('');
    await eventually('it subscribes', async () => (await clients()).includes(' sub=1 '));
    terminals()[0]?.dispose();
    const engine = await api.monitor.connect();
    const running = ['sh', '-c', `grep -lsa 'redis-cli.-p.${node.port}.$' /proc/[0-9]*/cmdline`];
    await eventually(
      'redis-cli ends',
      async () => (await execInContainer(engine, requireContainer(node).id, running)).stdout === '',
    );
    await eventually('its connection is gone', async () => !(await clients()).includes(TERMINAL_CLIENT_NAME));
  });

  it('logs in with a password that is not in its container, and never shows it', async () => {
    const topology = api.monitor.store.get(id);
    const node = topology?.nodes[0];
    assert.ok(topology && node);
    const entrance = { login: { user: 'default', password: 'abcDEF123456' }, tls: undefined };
    const terminal = new RedisCliTerminal(await api.monitor.connect(), topology, node, silentLog, entrance);
    let shown = '';
    terminal.onDidWrite((data) => {
      shown += data;
      reportCursor(terminal, data);
    });
    terminal.open({ columns: 120, rows: 30 });
    // Too early: it would be taken for the password.
    terminal.handleInput('wrong\r');
    const says = (what: string) =>
      eventually(`the terminal says ${what}`, () => shown.includes(what), { instead: () => shown });
    await says(`:${node.port}>`);
    terminal.handleInput('acl whoami\r');
    await says('"default"');
    assert.doesNotMatch(shown, /NOAUTH|WRONGPASS|abcDEF123456/);
    assert.ok(!shown.includes(PASSWORD_PROMPT_MARKER));
    terminal.close();
  });
});
