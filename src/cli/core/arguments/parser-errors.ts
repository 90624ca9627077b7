import type { Command } from 'commander';
import { MASK } from '../../../core/model/mask';
import { forExample, sampleOf } from '../options';
import { withoutSecrets } from '../output';
import { wrapNote } from '../wrap-lines';
import { correctedLine } from './corrected-line';
import { commandWords } from './usage-error';

/** Words of other tools, and what ours is called. `shop` stands for the word after them. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  'create|new|init': 'To create a topology: redis-topology-lab up shop --shape sentinel',
  'rm|remove|delete|destroy': 'To remove a topology with its data: redis-topology-lab down shop',
  'list|ps': 'To list the topologies: redis-topology-lab ls',
  'exec|redis-cli|shell': 'To run redis-cli on a node: redis-topology-lab cli shop',
};

const HINTS: readonly (readonly [RegExp, string])[] = [
  ...Object.entries(OTHER_NAMES).map(
    ([names, hint]) => [new RegExp(`unknown command '(${names})'`), hint] as const,
  ),
  [
    /unknown option '(-n|--namespace|--context)\b/,
    'Pods in Kubernetes are only read, by ls, status, diagnose and verify. “status -n NAMESPACE” prints the commands that repair them.',
  ],
];

/** An error of the argument parser, without secrets, with a hint for the usual mistakes, and with a line that works. */
export function explainParserError(message: string, command: Command): string {
  // The clients of other databases take a password as -aPASSWORD, -pPASSWORD or --auth PASSWORD.
  const masked = withoutSecrets(message).replace(
    /(unknown option '-[ap]|option '--(?:auth|request-header) [^']*' argument ').+'/,
    `$1${MASK}'`,
  );
  const name = /^\w[\w.-]*$/.exec(command.args[1] ?? '')?.[0] ?? 'shop';
  const hint = HINTS.find(([mistake]) => mistake.test(message))?.[1].replace(' shop', ` ${name}`);
  return [
    // The parser's guess goes by spelling: it would suggest “run” for “rm”.
    ...(hint ? [masked.replace(/^\(Did you mean.*\n/m, ''), hint] : [masked]),
    ...exampleAfter(message, command),
  ]
    .map((lines) => `${wrapNote(lines.trimEnd())}\n`)
    .join('');
}

function exampleAfter(message: string, command: Command): string[] {
  const sample = sampleOf(command);
  if (sample === undefined) return [];
  const conflicting = /option '(--[\w-]+)[^']*' cannot be used with/.exec(message)?.[1];
  const corrected = correctedLine(command, sample, conflicting);
  const line = corrected ? withoutSecrets(commandWords(corrected)) : sample;
  return /value '(master|primary)' is invalid for argument 'what'/.test(message)
    ? [`A new master is a shard: redis-topology-lab ${line}`]
    : [forExample(line)];
}
