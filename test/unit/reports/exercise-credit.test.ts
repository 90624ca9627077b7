import fc from 'fast-check';
import { expect, test } from 'vitest';
import { byStep, solutionOf } from '../../../src/app/reports/exercise-steps';
import { type ConsoleEntry, warning } from '../../../src/domain/console/entry';
import { layoutOf } from '../../../src/domain/model/exercise/layout';
import { STEPS } from '../../../src/domain/model/exercise/progress';
import type { Shape } from '../../../src/domain/model/spec';
import { text } from '../../../src/domain/model/text';
import { withSentinels } from '../console/surroundings';

/** Each line is the open step, the node and the command. One that ends in ! was followed by a warning. */
function solution(shape: Shape, ...lines: string[]): string[][] {
  const entries = lines.map((one, at): ConsoleEntry => {
    const [, step, node = '', line = '', mark] = /^(\d) (\w+) (.*?)(!?)$/.exec(one) ?? [];
    const note = mark ? warning(text('Despite the OK')) : undefined;
    return {
      id: `${at}`,
      revision: 0,
      at,
      by: 'user',
      step: Number(step),
      node,
      line,
      state: 'done',
      reply: ['OK'],
      note,
    };
  });
  return byStep(entries, STEPS[shape], layoutOf(withSentinels())).map((step) =>
    solutionOf(step, true).map(({ node, line }) => `${node} ${line}`),
  );
}

const FOLLOW = 'replicaof 10.0.0.2 6379';

test('a link that came up later solves its step, and a write that was discarded solves none', () => {
  expect(
    solution(
      'replication',
      `0 n0 ${FOLLOW}!`,
      `0 n1 ${FOLLOW}!`,
      '0 n0 replicaof no one',
      '1 n2 set mine 1',
      `1 n2 ${FOLLOW}`,
      '2 n0 set a 1',
    ),
  ).toEqual([[`n1 ${FOLLOW}`, 'n0 replicaof no one'], [`n2 ${FOLLOW}`], ['n0 set a 1']]);
});

test('two links that come up at once solve one step each, and an early write solves the last', () => {
  expect(
    solution('replication', `0 n0 ${FOLLOW}!`, `0 n1 ${FOLLOW}!`, `0 n2 ${FOLLOW}!`, '0 n0 replicaof no one'),
  ).toEqual([[`n1 ${FOLLOW}`, 'n0 replicaof no one'], [`n2 ${FOLLOW}`], []]);
  expect(solution('replication', '0 n0 set a 1', `0 n1 ${FOLLOW}`, `0 n2 ${FOLLOW}`)).toEqual([
    [`n1 ${FOLLOW}`],
    [`n2 ${FOLLOW}`],
    ['n0 set a 1'],
  ]);
});

test('slots that are assigned early belong to their own step, unless they are given up before it', () => {
  expect(
    solution(
      'cluster',
      '0 n0 cluster addslotsrange 0 9',
      '0 n0 cluster delslots 9',
      '0 n1 cluster addslots 9',
      '0 n1 cluster flushslots',
      '0 n0 cluster meet a 1',
    ),
  ).toEqual([
    ['n1 cluster addslots 9', 'n1 cluster flushslots', 'n0 cluster meet a 1'],
    [],
    ['n0 cluster addslotsrange 0 9', 'n0 cluster delslots 9'],
    [],
  ]);
});

test('a command with a warning is part of the solution if that was built on it', () => {
  expect(
    solution(
      'cluster',
      '2 n0 cluster addslots 0 5460!',
      '2 n1 cluster addslots 7!',
      '2 n1 cluster delslots 7',
    )[2],
  ).toEqual(['n0 cluster addslots 0 5460', 'n1 cluster delslots 7']);
  const monitor = 'sentinel monitor mymaster 10.0.0.2 6379 4';
  expect(
    solution('sentinel', `1 n3 ${monitor}!`, `1 n4 ${monitor}!`, '1 n4 sentinel remove mymaster')[1],
  ).toEqual([`n3 ${monitor}`, 'n4 sentinel remove mymaster']);
});

/** Three servers. A node that follows a master has its keys. */
class Servers {
  readonly #sources = new Map<number, number>();
  readonly #wrote = new Set<number>();

  /** @returns whether the console would be content */
  run(node: number, line: string): boolean {
    const port = /^replicaof \S+ (\d+)$/.exec(line)?.[1];
    if (line.startsWith('set')) this.#wrote.add(node);
    else if (port) this.#sources.set(node, Number(port) - 6379);
    else this.#sources.delete(node);
    for (const one of this.#linked) this.#wrote.delete(one);
    return !port || this.#linked.includes(node);
  }

  isMaster = (node: number): boolean => node < 3 && !this.#sources.has(node);

  get #linked(): number[] {
    return [...this.#sources].filter(([, source]) => this.isMaster(source)).map(([node]) => node);
  }

  /** The number of steps in whose state they are. */
  get done(): number {
    return this.#linked.length + (this.#linked.length === 2 && this.#wrote.size > 0 ? 1 : 0);
  }
}

test('the solution of any attempt at replication solves a fresh exercise', () => {
  // Number 7 is no node.
  const follow = (node: number): string => `replicaof 10.0.0.${node + 2} ${6379 + node}`;
  const command = fc.tuple(
    fc.nat(2),
    fc.constantFrom(...[0, 1, 2, 7].map(follow), 'replicaof no one', 'set a 1'),
  );
  fc.assert(
    fc.property(fc.array(command, { maxLength: 12 }), fc.nat(2), (muddle, master) => {
      const ending = [
        [master, 'replicaof no one'] as const,
        ...[1, 2].map((i) => [(master + i) % 3, follow(master)] as const),
        [master, 'set b 1'] as const,
      ];
      const servers = new Servers();
      const typed: string[] = [];
      let done = 0;
      for (const [node, line] of [...muddle, ...ending]) {
        if (done === 3 || (line.startsWith('set') && !servers.isMaster(node))) continue;
        typed.push(`${done} n${node} ${line}${servers.run(node, line) ? '' : '!'}`);
        done = Math.max(done, servers.done);
      }
      const fresh = new Servers();
      for (const line of solution('replication', ...typed).flat()) fresh.run(Number(line[1]), line.slice(3));
      expect(fresh.done, typed.join('\n')).toBe(3);
    }),
    { numRuns: 1000 },
  );
});
