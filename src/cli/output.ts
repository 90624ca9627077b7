import { aligned } from '../app/reports/document';
import { errorMessage, Failure, type FailureAction, failureSentence } from '../domain/failure';
import { type Log, maskedLog } from '../domain/log';
import { maskSecrets } from '../domain/mask';
import { shellWord, terminalText } from '../domain/quoting';
import { render, type Text, type Translate } from '../domain/text';

interface OutputOptions {
  /** Whether results are printed as JSON. */
  readonly json: boolean;
  /** Whether the log is printed, too. */
  readonly verbose: boolean;
}

/** Prints results on standard output, and everything else on standard error. */
export class Output {
  readonly #options: OutputOptions;
  /** Progress is for people who wait, and one line that is written over. */
  readonly #isWatched = process.stderr.isTTY === true && !process.env.CI;
  #hasProgress = false;

  constructor(options: OutputOptions) {
    this.#options = options;
    // The terminal may have been closed. The command still has to clean up.
    process.stderr.on('error', () => {});
    process.stdout.on('error', ({ code }: NodeJS.ErrnoException) => {
      // Whoever reads may have read enough, as `head` does. Otherwise, a result is lost, for example on a full disk.
      if (code !== 'EPIPE')
        process.once('exit', () => {
          process.exitCode ||= 1;
        });
    });
  }

  /** Prints a command's result: as JSON if asked for, otherwise as text. */
  result(data: unknown, lines: string | readonly string[]): void {
    this.clear();
    const words = this.#options.json ? JSON.stringify(data, null, 2) : [lines].flat().join('\n');
    if (words !== '') process.stdout.write(`${terminalText(words)}\n`);
  }

  step(what: Text): void {
    if (this.#options.verbose) this.note(say(what));
    if (this.#options.verbose || !this.#isWatched) return;
    const line = terminalText(say(what)).slice(0, (process.stderr.columns || 80) - 1);
    process.stderr.write(`\r\x1b[K${line}`);
    this.#hasProgress = true;
  }

  /** Removes the line of progress. */
  clear(): void {
    if (this.#hasProgress) process.stderr.write('\r\x1b[K');
    this.#hasProgress = false;
  }

  note(line: string): void {
    this.clear();
    process.stderr.write(`${terminalText(line)}\n`);
  }

  /** @param topology what the command is about, for the commands that help */
  failure(error: unknown, topology: string | undefined): void {
    if (this.#options.json) this.result({ error: plainFailure(error) }, '');
    else this.note(failureLines(error, topology).join('\n'));
  }

  readonly log: Log = maskedLog({
    trace() {},
    debug: (message) => this.#tell(message),
    info: (message) => this.#tell(message),
    warn: (message) => this.#tell(message),
    error: (message) => this.#tell(message),
  });

  #tell(message: string): void {
    if (this.#options.verbose) this.note(message);
  }
}

/** Lines with aligned columns. */
export const table = (head: readonly string[], rows: readonly (readonly string[])[]): string[] =>
  aligned([head.map((name) => name.toUpperCase()), ...rows]);

/** Names of the editor's commands in texts for users, and what they are called here. */
const COMMANDS: Readonly<Record<string, string>> = {
  'Add Replica…': '“add replica”',
  'Convert to Sentinel…': '“add sentinels”',
  'Failover…': '“failover”',
  'Remove Node…': '“remove-node”',
  'Repair…': '“repair”',
  '“Copy Password”': '“redis-topology-lab env”',
  '“Export CA Certificate…”': '“redis-topology-lab env”',
};

/** Sentences that make sense in the editor only, and what takes their place. */
const SENTENCES: Readonly<Record<string, string>> = {
  'Copy Connection Code… gives code that maps the addresses.':
    'Clients that map addresses find a map in REDIS_NAT_MAP.',
  'This requires Redis 7.0 or later. Copy Connection Code… gives code that maps the addresses.':
    'This requires Redis 7.0 or later. Clients that map addresses find a map in REDIS_NAT_MAP.',
  'The certificate authority is renewed too. Clients that trust its old certificate need the new one from {0} on: use Export CA Certificate….':
    'The certificate authority is renewed too. Clients that trust its old certificate need the new one from {0} on: “env” writes it to REDIS_CA_FILE.',
  'When the engine responds again, remove it in the tree, where it is shown as incomplete.':
    'When the engine responds again, remove what is left with “down”.',
  'Start or unpause it from its context menu, or reconnect its container to its network.':
    'Start or unpause its container, or reconnect it to its network.',
  'This was started {0} ago in this window. Try again when it has finished.':
    'This was started {0} ago by this process. Try again when it has finished.',
  'Select which master of {0} to fail over':
    'it has several masters: name the one to fail over, or a replica',
  'Set redisTopologyLab.container.publishOn to 0.0.0.0 and create the topology again. Everyone who can reach that machine can then connect, so require a password.':
    'Create the topology with --publish-on 0.0.0.0 (publishOn in test code). Everyone who can reach that machine can then connect, so require a password.',
  'Turn on TLS under More options. Machines with a public address: {0}':
    'Use --tls. Machines with a public address: {0}',
  'See the log for details.': 'Run it again with --verbose for details.',
};

/** Puts texts that were written for the editor into words that are true on a command line. */
export const inCommands: Translate = (template) =>
  SENTENCES[template] ??
  Object.entries(COMMANDS).reduce((words, [name, command]) => words.replaceAll(name, command), template);

/** Renders a text for the command line. */
export const say = (what: Text): string => render(what, inCommands);

function plainFailure(error: unknown) {
  if (!(error instanceof Failure)) return { what: errorMessage(error) };
  return { what: say(error.what), why: error.why, next: error.next && say(error.next) };
}

/** What failed and why, what to do next, and the commands or options that help. */
export function failureLines(error: unknown, topology: string | undefined): string[] {
  // Anything but a Failure is a defect: whoever reports it needs to know where it arose.
  if (!(error instanceof Failure)) return [maskSecrets(String(error instanceof Error ? error.stack : error))];
  const name = shellWord(topology ?? 'NAME');
  return [
    failureSentence(error, inCommands),
    ...error.remedies.flatMap((action) => REMEDIES[action]?.(name) ?? []),
  ];
}

/** What stands here in the place of the editor's buttons. The topology's name is quoted for a shell. */
const REMEDIES: Readonly<Partial<Record<FailureAction, (topology: string) => string>>> = {
  chooseContext: () =>
    'Choose another engine with --engine: a Docker context, an address, or “built-in”, which needs no Docker.',
  chooseImage: () => 'Choose another image with --image.',
  choosePorts: () => 'Choose another first port with --port.',
  finishTopology: (name) => `To finish it: redis-topology-lab up ${name}`,
  removeTopology: (name) => `To remove it: redis-topology-lab down ${name}`,
  openDashboard: (name) => `To see its state: redis-topology-lab status ${name}`,
  enterPassword: () => 'Enter the password in the editor, which stores it.',
};
