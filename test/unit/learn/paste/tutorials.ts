/** Generates tutorials for which it is known which server each command is meant for. */
import * as fc from 'fast-check';

/** How a tutorial's servers differ, and how its author gets to one. */
const LAYOUTS = ['ports', 'addresses', 'machines', 'containers', 'sentences'] as const;

interface Style {
  readonly layout: (typeof LAYOUTS)[number];
  readonly isChinese: boolean;
  readonly shellPrompt: string;
  readonly firstPort: number;
  /** The number in each server's name or address. The first server is the master. */
  readonly numbers: readonly number[];
  /** Whether replicas are connected in their files, where the layout has a way to tell those apart. */
  readonly usesFiles: boolean;
}

/** A stay at one server. */
interface Step {
  readonly server: number;
  /** `call`: the command is an argument of redis-cli. `bare`: it has no prompt. */
  readonly form: 'call' | 'prompt' | 'bare';
  /** Whether the author may leave out how they got there, if the prompt or a sentence shows it. */
  readonly isTerse: boolean;
  readonly showsRole: boolean;
  readonly aside: number;
}

export interface Tutorial {
  readonly text: string;
  /** For each command, its server: 0 is the master. */
  readonly servers: readonly number[];
}

const ASIDES = [
  [],
  [''],
  ['```', '', '```bash'],
  ['That takes a moment.'],
  ['稍等片刻。'],
  ['Every write is copied to the replica'],
  ['数据会自动同步到从节点。'],
  ['# Check the result'],
  ['1:S 01 Jan 2024 10:00:00.000 * Connecting to MASTER 10.1.1.9:6379'],
  ['appendonly yes', 'maxmemory 100mb'],
];

function sentence(server: number, { isChinese }: Style): string {
  if (isChinese) return server === 0 ? '然后在主节点上执行：' : `然后在从节点${server}上执行：`;
  return server === 0 ? 'Now run this on the master:' : `Now run this on replica ${server}:`;
}

/** The line that starts redis-cli for a server, the prompt that it shows, and the server's address for the others. */
function wayTo(server: number, { layout, shellPrompt, firstPort, numbers }: Style) {
  const number = numbers[server] ?? 0;
  const ip = `192.168.7.${10 + number}`;
  const usual = { prompt: '127.0.0.1:6379> ', address: `${ip} 6379` };
  switch (layout) {
    case 'ports': {
      const port = firstPort + server;
      return {
        cli: `${shellPrompt}redis-cli -p ${port}`,
        prompt: `127.0.0.1:${port}> `,
        address: `127.0.0.1 ${port}`,
      };
    }
    case 'addresses':
      return { cli: `${shellPrompt}redis-cli -h ${ip}`, prompt: `${ip}:6379> `, address: usual.address };
    case 'machines': {
      const name = firstPort === 6379 ? `node${number}` : ['', 'oak', 'elm', 'fir'][number];
      return { ...usual, cli: `[root@${name} ~]# redis-cli${number % 2 ? ' -p 6379' : ''}` };
    }
    case 'containers':
      return { ...usual, cli: `${shellPrompt}docker exec -it cache-${number} redis-cli` };
    case 'sentences':
      return { ...usual, cli: `${shellPrompt}redis-cli` };
  }
}

function linesOf(step: Step, command: string, reply: readonly string[], style: Style): string[] {
  const { cli, prompt } = wayTo(step.server, style);
  const before = [...(ASIDES[step.aside] ?? [])];
  if (style.layout === 'sentences') before.push(sentence(step.server, style));
  if (step.form === 'call') return [...before, `${cli} ${command}`, ...reply];
  if (step.form === 'bare') return [...before, cli, command, ...reply];
  const needsCli = !step.isTerse || style.layout === 'machines' || style.layout === 'containers';
  return [...before, ...(needsCli ? [cli] : []), prompt + command, ...reply];
}

function write(style: Style, joins: readonly Step[], steps: readonly Step[]): Tutorial {
  const replicaOf = `replicaof ${wayTo(0, style).address}`;
  const joining = joins.flatMap((step, i) =>
    style.usesFiles && style.layout === 'ports'
      ? [`$ vim ${'ab'[i]}.conf`, `port ${style.firstPort + i + 1}`, 'daemonize yes', replicaOf]
      : linesOf({ ...step, server: i + 1 }, replicaOf, ['OK'], style),
  );
  const working = steps.flatMap((step) => {
    if (!step.showsRole) return linesOf(step, 'get a', ['"1"'], style);
    const role = step.server === 0 ? 'role:master' : 'role:slave';
    return linesOf(step, 'info replication', ['# Replication', role, 'master_repl_offset:14'], style);
  });
  return { text: [...joining, ...working].join('\n'), servers: [1, 2, ...steps.map(({ server }) => server)] };
}

const style: fc.Arbitrary<Style> = fc.record({
  layout: fc.constantFrom(...LAYOUTS),
  isChinese: fc.boolean(),
  shellPrompt: fc.constantFrom('', '$ ', 'me@laptop:~$ ', String.raw`PS C:\> `),
  firstPort: fc.constantFrom(6379, 6380, 7000, 8001),
  numbers: fc.shuffledSubarray([1, 2, 3], { minLength: 3 }),
  usesFiles: fc.boolean(),
});

const step: fc.Arbitrary<Step> = fc.record({
  server: fc.nat(2),
  form: fc.constantFrom('call', 'prompt', 'bare'),
  isTerse: fc.boolean(),
  showsRole: fc.boolean(),
  aside: fc.nat(ASIDES.length - 1),
});

/** A master and two replicas, which are connected first and then visited in any order. */
export const tutorials: fc.Arbitrary<Tutorial> = fc
  .tuple(style, fc.tuple(step, step), fc.array(step, { minLength: 1, maxLength: 6 }))
  .map((parts) => write(...parts));
