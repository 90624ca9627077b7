// A run stops where the text needs the user, and goes on with the roles that the nodes have then.
import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { parsePastedText } from '../../../../src/learn/paste/read-paste';
import { PasteController } from '../../../../webview-ui/console/paste-controller';
import { master, observed, replica, sentinel } from '../../../fixtures/offline/observed';
import { HANDOUT } from '../../../lab/handout';
import { LIST, withSentinels } from '../console/surroundings';
import { plan, rows } from './pasted';

/** Three data nodes that one sentinel monitors. */
function ledBy(leader: number, down?: number): TopologySnapshot {
  const idle = withSentinels();
  const at = (i: number) => ({ ip: `10.0.0.${i + 2}`, port: 6379 + i, flags: ['slave'] });
  const replicas = [0, 1, 2].filter((i) => i !== leader).map(at);
  const view = {
    masterName: 'mymaster',
    masterIp: at(leader).ip,
    masterPort: at(leader).port,
    configEpoch: leader,
    replicas,
  };
  const data = [0, 1, 2].map((i) =>
    i === down
      ? observed(i, { kind: 'notRunning', since: 1 }, { port: 6379 + i, container: { state: 'exited' } })
      : observed(i, i === leader ? master() : replica(leader), {
          port: 6379 + i,
          intendedRole: i === 0 ? 'master' : 'replica',
        }),
  );
  return {
    ...idle,
    nodes: [...data, { ...requireTopologyExists(idle.nodes[3]), pollResult: sentinel(view as never) }],
  };
}

function paste(text: string, topology: TopologySnapshot) {
  const now = { topology, rememberedNodeNames: {} };
  const sent: string[] = [];
  const pasting = new PasteController({
    pasteContext: () => ({ ...now, consoleNode: requireTopologyExists(now.topology.nodes[0]), list: LIST }),
    modeByNodeName: () => ({}),
    send: async ({ node, line }) => {
      sent.push(`${node.name}> ${line}`);
      return 'done';
    },
    cancel: () => {},
    rememberNodeAliases: (names) => Object.assign(now, { rememberedNodeNames: names }),
    onChange: () => {},
  });
  pasting.addForReview(text);
  const run = async () => {
    await pasting.runTickedCommands();
    return sent.splice(0);
  };
  const due = (next = now.topology) => {
    now.topology = next;
    return `${pasting.reachedPause?.action} ${pasting.reachedPause?.node?.name}: ${pasting.reachedPause?.state}`;
  };
  return { pasting, run, due };
}

const COURSE = [HANDOUT.replicas, HANDOUT.failover, HANDOUT.writeAgain].join('\n');

test.each([
  [1, 2],
  [2, 1],
])('the handout pauses twice, and writes to n%i if that is promoted', async (promoted, other) => {
  const { pasting, run, due } = paste(COURSE, ledBy(0));
  expect(await run()).toHaveLength(3);
  expect([due(), due(ledBy(0, 0)), due(ledBy(promoted, 0))]).toEqual([
    'stop n0: open',
    'stop n0: settling',
    'stop n0: done',
  ]);
  pasting.continueAfterPause();
  expect(await run()).toEqual([`n${promoted}> info replication`, `n${other}> info replication`]);
  expect([due(), due(ledBy(promoted))]).toEqual(['start n0: open', 'start n0: done']);
  pasting.continueAfterPause();
  expect(await run()).toEqual([
    'n0> info replication',
    `n${promoted}> set test2 test2`,
    'n0> keys *',
    `n${other}> keys *`,
  ]);
  expect(pasting.state).toBe('none');
});

test('without the failover, the write for the new master is not sent', async () => {
  const { pasting, run } = paste(COURSE, ledBy(0));
  const sent: string[] = [];
  for (let skips = 0; skips < 2; skips++) {
    sent.push(...(await run()));
    pasting.continueAfterPause();
  }
  sent.push(...(await run()));
  expect(sent.join()).not.toContain('set test2');
  expect(pasting.reachedPause).toMatchObject({
    isRoleMismatch: true,
    line: 'SENTINEL FAILOVER mymaster',
    node: { name: 'n3' },
  });
});

test('after a failover, a write for the old master can go to the present one', async () => {
  const text = 'Write on the master:\n127.0.0.1:6379> set a 1\nOK\n127.0.0.1:6380> get a\n"1"';
  const { pasting, run } = paste(text, ledBy(1));
  expect(await run()).toEqual([]);
  expect(pasting.reachedPause).toMatchObject({
    line: 'SENTINEL FAILOVER mymaster',
    alternativeMatch: { master: { name: 'n1' } },
  });
  pasting.assignCurrentMaster(requireTopologyExists(pasting.reachedPause?.alternativeMatch));
  expect(await run()).toEqual(['n1> set a 1', 'n0> get a']);
});

test('what is left at a pause keeps its pauses and questions when it is pasted again', async () => {
  const { pasting, run } = paste(COURSE, ledBy(0));
  await run();
  const again = paste(pasting.unsentText, ledBy(0));
  expect([await again.run(), again.due()]).toEqual([[], 'stop n0: open']);
  again.due(ledBy(2, 0));
  again.pasting.continueAfterPause();
  const leaveQuestions = () => {
    const asked = again.pasting.review?.commands.filter(({ node }) => !node) ?? [];
    for (const { id } of asked) again.pasting.pastedText.setTicked(id, false);
    return asked.length;
  };
  expect([leaveQuestions(), await again.run(), again.due()]).toEqual([2, [], 'start n0: open']);
  again.due(ledBy(2));
  again.pasting.continueAfterPause();
  expect(leaveQuestions()).toBe(1);
  expect(await again.run()).toEqual(['n2> set test2 test2', 'n0> keys *', 'n1> keys *']);
});

test('a sentinel’s log says which replica the author’s promoted', async () => {
  const text =
    'redis-cli -p 6379 debug segfault\n+switch-master m 127.0.0.1 6379 127.0.0.1 6380\nredis-cli -p 6380 set a 1';
  const { pasting, run, due } = paste(text, ledBy(0));
  await run();
  due(ledBy(2, 0));
  pasting.continueAfterPause();
  expect(await run()).toEqual(['n2> set a 1']);
});

const ASK = '$ redis-cli -p 26379 sentinel get-master-addr-by-name mymaster';

test.each([
  `${ASK}\n1) "127.0.0.1"\n2) "7102"`,
  `${ASK}\n127.0.0.1\n7102`,
  `${ASK}\n1) "127.0.0.1"\n2) "7100"\n${ASK}\n1) "127.0.0.1"\n2) "7102"`,
  '$ redis-cli -p 26379 sentinel master mymaster\n1) "name"\n2) "mymaster"\n3) "ip"\n4) "127.0.0.1"\n5) "port"\n6) "7102"\n7) "runid"',
  '$ redis-cli -p 26379 info sentinel\n# Sentinel\nsentinel_masters:1\nmaster0:name=mymaster,status=ok,address=127.0.0.1:7102,slaves=2',
])(
  'a sentinel’s reply in %j identifies the author’s new master, whichever replica is promoted here',
  async (reply) => {
    expect(await afterShutdown(`${reply}\n$ redis-cli -p 7102 dbsize\n$ redis-cli -p 7101 dbsize`)).toEqual([
      ['n1> dbsize', 'n2> dbsize'],
      ['n2> dbsize', 'n1> dbsize'],
    ]);
  },
);

test('a write identifies the author’s new master, unless the text expects it to fail', async () => {
  const text = '$ redis-cli -p 7101 set k v\n(error) ERR no\n$ redis-cli -p 7102 set k w';
  expect(await afterShutdown(text)).toEqual([
    ['n2> set k v', 'n1> set k w'],
    ['n1> set k v', 'n2> set k w'],
  ]);
});

/** What the data nodes get of the text after the shutdown, if n1 is promoted, and if n2 is. */
function afterShutdown(text: string): Promise<string[][]> {
  const links = [7101, 7102].map((port) => `$ redis-cli -p ${port} replicaof 127.0.0.1 7100`);
  return Promise.all(
    [1, 2].map(async (promoted) => {
      const { pasting, run, due } = paste(
        [...links, '$ redis-cli -p 7100 shutdown', text].join('\n'),
        ledBy(0),
      );
      await run();
      due(ledBy(promoted, 0));
      pasting.continueAfterPause();
      return (await run()).filter((line) => !line.startsWith('n3'));
    }),
  );
}

const LINK = '127.0.0.1:6380> replicaof 127.0.0.1 6379';

test.each([
  ['docker compose stop -t 1 redis-master', 'stop', 'n0'],
  ['docker restart redis-slave-2', 'restart', 'n2'],
  ['redis-cli -p 6379 debug sleep 30', 'pause', 'n0'],
  ['Now kill the master:\nkill -9 4711', 'stop', 'n0'],
  ['停止主节点，再查看6380', 'stop', 'n0'],
  ['把6380关闭', 'stop', 'n1'],
  ['kill -9 4711', 'stop', undefined],
  ['Stop one replica of the master', 'stop', undefined],
])('%j offers to %s %s', (line, action, name) => {
  const { nextPause: pause } = plan(`${LINK}\n${line}`, ledBy(0));
  expect([pause?.action, pause?.node?.name]).toEqual([action, name]);
});

test.each([
  `systemctl stop redis\n${LINK}`,
  'port 6380\nreplicaof 127.0.0.1 6379\nsystemctl restart redis',
  'port 6380\nreplicaof 127.0.0.1 6379\nsystemctl stop redis\nsystemctl start redis',
  `${LINK}\n如果关闭主节点，就不能写入`,
  `${LINK}\nsystemctl stop firewalld`,
])('%j needs no pause', (text) => expect(parsePastedText(text, LIST).lifecycleSteps).toEqual([]));

test('a reply of a replica pauses the run at a master, and REPLICAOF is offered', () => {
  const { nextPause: pause } = plan(`${LINK}\n127.0.0.1:6381> info\nrole:slave`, withSentinels());
  expect(pause).toMatchObject({ nextCommandIndex: 1, node: { name: 'n2' }, line: 'REPLICAOF 10.0.0.2 6379' });
});

test('a switchover leaves two masters, unless the old one follows the new', () => {
  const masters = (text: string) => plan(text, withSentinels()).masters.map(({ name }) => name);
  const promoted = `${LINK}\n127.0.0.1:6380> replicaof no one`;
  expect(masters(LINK)).toEqual(['n0']);
  expect(masters(promoted)).toEqual(['n0', 'n1']);
  expect(masters(`${promoted}\n127.0.0.1:6379> replicaof 127.0.0.1 6380`)).toEqual(['n1']);
});

test('a master’s reply that counts more replicas pauses the run, and skipping leaves that command out', async () => {
  const text = '127.0.0.1:6379> info\nrole:master\nconnected_slaves:1\n127.0.0.1:6380> ping';
  const { pasting, run, due } = paste(text, withSentinels());
  expect([await run(), due()]).toEqual([[], 'type n1: open']);
  pasting.continueAfterPause();
  expect(await run()).toEqual(['n1> ping']);
});

test('a container name that answers with both roles names no server', () => {
  const ask = 'docker exec -it redis-1 redis-cli\n127.0.0.1:6379> info\nrole:';
  const text = `${ask}slave\n${ask}master\ndocker stop redis-1`;
  expect(rows(text, ledBy(0))).toEqual(['n1> info', 'n2> info', 'n0> info']);
  expect(plan(text, ledBy(0)).nextPause).toMatchObject({ action: 'stop', node: undefined });
});

test('what is left at a pause has no command that was only a comment, and no password of a quoted sentence', async () => {
  const text = `${LINK}\ndocker stop n0\n# redis-cli -p 6380 incr n\nUse the server redis://me:s3cret@db now:\nget a`;
  const { pasting, run } = paste(text, ledBy(0));
  await run();
  expect(pasting.unsentText).toContain('get a');
  expect(pasting.unsentText).not.toMatch(/incr n|s3cret/);
});
