import { expect, test } from 'vitest';
import { COMMAND_NAMES } from '../../../src/cli/core/help';
import { commandAndDescendants } from '../../../src/cli/core/options';
import { createCliProgram } from '../../../src/cli/program';

/** What the parser prints in a terminal of 80 columns. */
async function answerTo(line: string): Promise<string> {
  const program = await createCliProgram();
  let printed = '';
  const write = (words: string) => (printed += words);
  for (const command of commandAndDescendants(program))
    command.configureOutput({
      writeOut: write,
      writeErr: write,
      getOutHelpWidth: () => 80,
    });
  await expect(program.parseAsync(line.split(' '), { from: 'user' })).rejects.toThrow();
  return printed;
}

test('the help begins with three examples, lists every command once, and fits 80 columns', async () => {
  const help = await answerTo('--help');
  const { commands } = await createCliProgram();
  expect(COMMAND_NAMES.toSorted()).toEqual([...commands.map((one) => one.name()), 'help'].sort());
  expect(help.match(/(?<=^ {2})[a-z][\w-]*/gm)?.sort()).toEqual(COMMAND_NAMES.toSorted());
  expect(help.slice(0, help.indexOf('\n  up ')).match(/\$ redis-topology-lab /g)).toHaveLength(3);
  expect(help.split('\n').filter(({ length }) => length > 80)).toEqual([]);
});

test('every option of “run” is under a heading for its task, and each fault has one name', async () => {
  const help = await answerTo('run --help');
  expect(/^Options:\n(.*?)\n\n/ms.exec(help)?.[1]).toMatch(/^ +-h, --help.*$/);
  expect([help.includes('"disconnect"'), help.includes('cutOff')]).toEqual([true, false]);
});

test.each([
  ['create shop', /\nTo create a topology: redis-topology-lab up /],
  ['rm shop', /'rm'\nTo remove a topology with its data: redis-topology-lab down /],
  ['add shop master', /A new master is a shard: redis-topology-lab add shop shard/],
  [
    'drill shop --fault crash',
    /choices are kill, freeze, disconnect, partition, restart, maxmemory, busy, slow, save-error, flaky, machine\./,
  ],
  ['restore shop', /missing required argument 'backup'\nFor example: redis-topology-lab restore /],
])('the mistaken command “%s” gets a suggestion that works', async (line, answer) => {
  expect(await answerTo(line)).toMatch(answer);
});

test.each([
  ['status mine --verbos', 'status mine --verbose'],
  ['status --format yaml mine', 'status mine'],
  ['status mine other', 'status mine'],
  ['status --pass s3cret mine', 'status mine'],
  ['stop mine a --pass s3cret', 'stop mine a'],
  ['stop mine a --dry', 'stop mine a --dry-run'],
  ['reshard mine --to a --slots abc', 'reshard mine --to a --slots 1000'],
  ['reshard mine --slots=5 --to', 'reshard mine --slots 5 --to MASTER'],
  ['drill mine --fault freez', 'drill mine --fault freeze'],
  ['logs mine -n x', 'logs mine -n 1'],
  ['add mine', 'add mine replica'],
  ['add mine master', 'add mine shard'],
  ['restore mine --yes', 'restore mine BACKUP'],
  ['remove-node mine a --strategy x --way 1', 'remove-node mine a --strategy x'],
  ['down mine --keep-date', 'down mine --keep-data'],
  ['rm mine', 'down mine'],
  ['failover', 'failover shop'],
  ['exercise test', 'exercise test quorum.redis-exercise.json'],
  ['exercise test mine.json --imag redis:8', 'exercise test mine.json --image redis:8'],
  ['exercise test mine.json --jso', 'exercise test mine.json --json'],
])('the error for “%s” ends with “%s”', async (line, corrected) => {
  expect(/redis-topology-lab (.*)\n$/.exec(await answerTo(line))?.[1]).toBe(corrected);
});
