// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a shell
// Whatever a script or a configuration says, reading it throws nothing, and ends within a fixed number of steps.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { analyzeContainerStart } from '../../../../src/core/startup/analyze-container-start';
import { guessServerCommandsInScript, guessServerFromCommand } from '../../../../src/core/startup/guess';
import { SCRIPT_LIMITS, StepBudget } from '../../../../src/core/startup/unknown';
import { containerWith } from './container';
import { ENVIRONMENT, FILES, generateScript } from './generate-script';

function read(command: readonly string[], files: Record<string, string> = {}) {
  const budget = new StepBudget();
  const start = analyzeContainerStart(containerWith(command, ENVIRONMENT, { ...FILES, ...files }), budget);
  return { start, steps: budget.steps, why: start.kind === 'script' ? render(start.why) : start.kind };
}

const numRuns = Number(process.env.LAB_FUZZ_RUNS ?? 300);

const textOf = (pieces: readonly string[]) =>
  fc
    .array(fc.oneof({ weight: 9, arbitrary: fc.constantFrom(...pieces) }, fc.string({ maxLength: 3 })), {
      size: 'medium',
    })
    .map((some) => some.join(''));

const SHELL = [
  ...' \n\t;&|<>(){}[]"\'`\\$#*=!-'.split(''),
  ...'$( ${ $(( <<E :- := A $A "$@" ;; && r.conf 中 \0 \r \ud83d constructor __proto__'.split(' '),
  ...'if,then,fi,for A in,do,done,while,case,in,esac,f(),echo,sed,cp,sh -c,exec,redis-server'
    .split(',')
    .map((word) => `${word} `),
];

test('any text is read as a script', async () => {
  const damaged = fc
    .tuple(fc.nat(), fc.nat(), fc.nat(8), fc.constantFrom('', ...SHELL))
    .map(([seed, place, length, piece]) => {
      const { script } = generateScript(seed);
      const at = place % script.length;
      return script.slice(0, at) + piece + script.slice(at + length);
    });
  await fc.assert(
    fc.property(fc.oneof(textOf(SHELL), damaged), fc.constantFrom('sh', 'bash'), (script, shell) => {
      const container = containerWith([shell, '-c', script]);
      guessServerFromCommand(container);
      guessServerCommandsInScript(script, container);
      expect(read([shell, '-c', script]).steps).toBeLessThan(2 * SCRIPT_LIMITS.steps);
    }),
    { numRuns },
  );
});

test('any text is read as a configuration, in steps that are proportional to its length', async () => {
  const pieces = [...' \n\r\t"\'\\#-'.split(''), '\\x4', '\\xe4', 'port ', 'dir ', 'sentinel ', 'save', '--'];
  await fc.assert(
    fc.property(textOf(pieces), fc.array(textOf(pieces), { maxLength: 3 }), (content, args) => {
      expect(read(['redis-server', 'r.conf', ...args], { 'r.conf': content }).steps).toBeLessThan(
        content.length + 10,
      );
    }),
    { numRuns },
  );
});

test.each([
  ['assignments', 'A="x${HOST}y"\n'],
  ['waiting loops', 'until redis-cli ping; do sleep 1; done\n'],
  ['conditions that are unknown', 'if redis-cli ping; then A=1; else A=2; fi\n'],
])('twice as many %s take twice as many steps', (_, line) => {
  const [some, twice] = [200, 400].map((count) => read(['sh', '-c', `${line.repeat(count)}redis-server`]));
  expect(twice?.why).toBe('server');
  expect(twice?.steps).toBeLessThan(2.1 * (some?.steps ?? 0));
});

test('an unclosed quote before many variables is a syntax error at once', () => {
  const script = `redis-server "${'${VAR}'.repeat(5000)}`;
  expect(read(['sh', '-c', script])).toMatchObject({ why: expect.stringContaining('syntax error') });
  expect(guessServerFromCommand(containerWith(['sh', '-c', script]))?.command).toHaveLength(1);
});

test.each<[string, string, Record<string, string>?]>([
  ['a variable that doubles', `A=x; ${'A=$A$A; '.repeat(60)}`],
  ['a variable that is copied over and over', 'sh copy.sh', { 'copy.sh': `A=x; ${'A=$A; '.repeat(9000)}` }],
  ['arguments that double', `set -- a; ${'set -- "$@" "$@"; '.repeat(60)}`],
  ['a file that doubles', `echo a > a; ${'cat a a > b; cat b b > a; '.repeat(30)}`],
  ['a line that doubles', `printf a > a; ${'cat a a > b; cat b b > a; '.repeat(30)}`],
  ['replacements that double', `echo a > a; ${'sed -i s/a/aaaaaaaa/g a; '.repeat(30)}`],
  ['loops in loops', `${'for A in 1 2 3 4 5 6 7 8 9; do '.repeat(12)} :; ${'done; '.repeat(12)}`],
  ['unknown loops in loops', `${'while redis-cli ping; do A=$A.; '.repeat(25)} ${'done; '.repeat(25)}`],
  ['a function that calls itself', 'f() { f; f; }; f'],
  ['a script that calls itself', 'sh self.sh', { 'self.sh': '. ./self.sh; sh self.sh' }],
  ['substitutions in each other', '$('.repeat(20_000)],
  ['defaults in each other', '${A:-'.repeat(10_000)],
  ['blocks in each other', '{ '.repeat(20_000)],
  ['a long script', ':\n'.repeat(SCRIPT_LIMITS.script)],
  [
    'files that include each other',
    'exec redis-server c.conf',
    { 'c.conf': 'include c.conf\ninclude c.conf\n' },
  ],
  ['a huge configuration', 'exec redis-server c.conf', { 'c.conf': `port ${'1'.repeat(1_000_000)}` }],
])('%s is refused', (_, script, files) => {
  const { why, steps } = read(['sh', '-c', `${script}\nredis-server`], files);
  expect(why).toBe('its scripts or files are too large, or nested too deeply');
  expect(steps).toBeLessThan(4 * SCRIPT_LIMITS.steps);
});

test('a configuration as large as the sample costs a step for each comment, and its lines are split once', () => {
  const files = { 'big.conf': `${`# ${'comment '.repeat(6)}\n`.repeat(2200)}port 7000\n` };
  const [first, again] = [1, 2].map(() => read(['redis-server', 'big.conf'], files));
  expect(first?.steps).toBeLessThan(2300);
  const [directive, same] = [first, again].map(
    (one) => one?.start.kind === 'server' && one.start.directives[0],
  );
  expect(directive).toMatchObject({ words: [{ value: 'port' }, { value: '7000' }] });
  expect(same).toBe(directive);
});
