/** Finds out which settings a real server takes, by what it says about configurations that it refuses. */
import { execFileSync } from 'node:child_process';
import { OPEN_ENDED_VALUE_COUNT, type SettingSyntax } from '../../src/core/model/config/known-settings';

/** The versions that the table of settings is made from. */
export const PROBED_IMAGES = [
  'redis:6.2',
  'redis:7.0',
  'redis:8.0',
  'redis:8.6',
  'redis:8.8',
  'valkey/valkey:8.1',
  'valkey/valkey:9.1',
];

/** Runs a script in a throwaway container without a network, where $SERVER and $CLI are the image's programs. */
export function inImage(image: string, script: string, input: string): Buffer {
  const product = image.includes('valkey') ? 'valkey' : 'redis';
  const programs = `SERVER=${product}-server CLI=${product}-cli; cd /tmp`;
  const args = ['run', '--rm', '-i', '--network', 'none', '--entrypoint', 'sh', image];
  return execFileSync('docker', [...args, '-c', `${programs}; ${script}`], { input, maxBuffer: 2 ** 28 });
}

const START = '$SERVER --save "" >/dev/null & until $CLI ping >/dev/null 2>&1; do sleep 0.05; done';

const wordsIn = (text: string): string[] => [...new Set(text.match(/(?<=\0)[a-z][a-z\d_-]{2,}(?=\0)/g))];

/** No command lists these. The linker may have merged them with the end of another string, so they are tried anyway. */
const SHORT_NAMES = [
  'include',
  'user',
  'loadmodule',
  'rename-command',
  'replicaof',
  'slaveof',
  'dir',
  'save',
];

/** What CONFIG GET knows, also the hidden settings, and the words near the parsers' errors in the program. */
function candidates(image: string): string[] {
  const program = inImage(image, `${START}; cat /proc/$!/exe`, '').toString('latin1');
  const questions = ['*', ...wordsIn(program)].map((word) => `CONFIG GET ${word}\n`).join('');
  const replies = String(inImage(image, `${START}; $CLI --csv`, questions)).split('\n');
  const listed = replies.flatMap((line) =>
    [...line.matchAll(/"([^"]*)","[^"]*"/g)].map(([, name = '']) => name),
  );
  const near = (error: string): string[] => {
    const at = program.indexOf(error);
    return wordsIn(program.slice(at - 6000, at + 6000));
  };
  // A sentinel writes its statements into its file, so the program has them as patterns.
  const written = program.match(/(?<=sentinel )[a-z-]+/g) ?? [];
  const statements = [...written, ...near('Unrecognized sentinel configuration statement')];
  return [
    ...listed,
    ...SHORT_NAMES,
    ...near('Bad directive or wrong number'),
    ...statements.map((one) => `sentinel ${one}`),
  ];
}

/** Why the server refuses each line; empty if it gets as far as the last line, at which it always stops. */
function refusals(image: string, lines: readonly string[]): string[] {
  const script = `while read -r line; do
    case $line in
      sentinel*) mode=--sentinel; printf 'sentinel monitor m 127.0.0.1 1 1\\n%s\\nsentinel last-line\\n' "$line" ;;
      *) mode=; printf '%s\\nport last-line\\n' "$line" ;;
    esac >probe.conf
    $SERVER probe.conf $mode 2>&1 </dev/null; echo '=== end'
  done`;
  const outputs = String(inImage(image, script, `${lines.join('\n')}\n`)).split('=== end\n');
  return lines.map((_, i) => {
    const said = outputs[i]?.trim() ?? '';
    return said.includes('last-line') ? '' : (said.split('\n').at(-1) ?? '');
  });
}

const UNKNOWN = 'no-such-setting';
const WRONG_COUNT = /wrong number of arguments$|^Unrecognized sentinel/;

const lineOf = (name: string, count: number): string =>
  [name, ...Array.from({ length: count }, (_, i) => (i === 0 && name.includes(' ') ? 'm' : 'x'))].join(' ');

function formOf(said: readonly string[]): SettingSyntax {
  const counts = said.flatMap((why, count) => (WRONG_COUNT.test(why) ? [] : count));
  const why = counts.join() === '1' ? (said[1] ?? '') : '';
  const words = /yes'? or '?no/.test(why)
    ? ['no', 'yes']
    : /one of the following: (.*)/.exec(why)?.[1]?.split(', ');
  const isNumber = /parsed into an integer|must be a memory/.test(why);
  return { valueCounts: counts, ...(words && { allowedWords: words.sort() }), ...(isNumber && { isNumber }) };
}

export function probeSettings(image: string, names: readonly string[]): Map<string, SettingSyntax> {
  const said = new Map([UNKNOWN, `sentinel ${UNKNOWN}`, ...names].map((name) => [name, [] as string[]]));
  const ask = (some: readonly string[], counts: readonly number[]): void => {
    const pairs = some.flatMap((name) => counts.map((count) => [name, count] as const));
    const replies = refusals(
      image,
      pairs.map(([name, count]) => lineOf(name, count)),
    );
    for (const [i, [name]] of pairs.entries()) said.get(name)?.push(replies[i] ?? '');
  };
  ask([...said.keys()], [0, 1, 2]);
  const takesOne = (name: string): boolean => formOf(said.get(name) ?? []).valueCounts.join() === '1';
  ask(
    [...said.keys()].filter((name) => !takesOne(name)),
    Array.from({ length: OPEN_ENDED_VALUE_COUNT - 2 }, (_, i) => i + 3),
  );
  // Redis 8 leaves unknown names to modules, so its silence proves nothing.
  const isKnown = (name: string): boolean =>
    said.get(name)?.join() !== said.get(name.includes(' ') ? `sentinel ${UNKNOWN}` : UNKNOWN)?.join();
  const forms = new Map(names.filter(isKnown).map((name) => [name, formOf(said.get(name) ?? [])]));
  const numbers = [...forms].filter(([, { isNumber }]) => isNumber);
  const tooLow = refusals(
    image,
    numbers.map(([name]) => `${name} -9000000000000000000`),
  );
  for (const [i, [name, form]] of numbers.entries()) {
    const [, ...range] = /between (-?\d+) and (\d+) inclusive/.exec(tooLow[i] ?? '') ?? [];
    if (range.length > 0)
      forms.set(name, { ...form, range: range.map((end) => Math.min(Number(end), Number.MAX_SAFE_INTEGER)) });
  }
  return forms;
}

export const settingsOf = (image: string): Map<string, SettingSyntax> =>
  probeSettings(
    image,
    [...new Set(candidates(image))].filter((name) => name !== 'sentinel'),
  );

/** What any of the versions takes. */
export function unite(forms: readonly SettingSyntax[]): SettingSyntax {
  const words =
    forms.every((one) => one.allowedWords) &&
    [...new Set(forms.flatMap((one) => one.allowedWords ?? []))].sort();
  const ends = forms.flatMap(({ range = [] }) => range);
  return {
    ...(forms.every(({ range }) => range) && { range: [Math.min(...ends), Math.max(...ends)] }),
    valueCounts: [...new Set(forms.flatMap(({ valueCounts: counts }) => counts))].sort(),
    ...(words && { allowedWords: words }),
    ...(forms.every(({ isNumber }) => isNumber) && { isNumber: true }),
  };
}
