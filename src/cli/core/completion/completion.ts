import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, type Command, Option } from 'commander';
import { silentLog } from '../../../core/model/log';
import { stripControlChars } from '../../../core/model/quoting';
import { observedRole } from '../../../core/model/topology';
import { relistAllEngines } from '../../../core/sessions/lookup';
import { listTopologies } from '../../../topologies/find-topologies';
import { createApplication } from '../application';
import { completionCandidates, type ListTopologyNames } from './candidates';
import { COMPLETION_SCRIPTS, type CompletionShell } from './scripts';

/** How long to look for topologies that were created elsewhere. The shell is frozen meanwhile. */
const DISCOVERY_TIMEOUT_MS = 2000;

const SETUP_HELP = `
Add one line to your shell's profile:
  bash        eval "$(redis-topology-lab completion bash)"
  zsh         eval "$(redis-topology-lab completion zsh)"
  PowerShell  redis-topology-lab completion powershell | Out-String | iex`;

export function addCommands(program: Command): void {
  program
    .command('completion')
    .description('print the script that completes commands, options, topologies and nodes with Tab')
    .addArgument(new Argument('[shell]', 'your shell').choices(Object.keys(COMPLETION_SCRIPTS)))
    .addOption(new Option('--candidates', 'complete the line on standard input').hideHelp())
    .addHelpText('after', SETUP_HELP)
    .action(
      async (shell: CompletionShell | undefined, { candidates }: { candidates?: true }, command: Command) => {
        if (candidates) return printCandidates(program);
        if (shell) process.stdout.write(`${COMPLETION_SCRIPTS[shell]}\n`);
        else command.error(`error: missing required argument 'shell'${SETUP_HELP}`);
      },
    );
}

async function printCandidates(program: Command): Promise<void> {
  // PowerShell ends what it pipes with a line break, and may begin it with a byte order mark.
  const line = (await readText(process.stdin)).replace(/^\uFEFF|\r?\n$/g, '');
  const words = await completionCandidates(program, line, listTopologyNames);
  process.stdout.write(words.map((word) => `${stripControlChars(word)}\n`).join(''));
}

/** The scripts hide the error of an engine that is down. */
const listTopologyNames: ListTopologyNames = async (engine, needsMasters) => {
  const app = createApplication({ engine, discoversTopologies: true, startsBuiltInEngine: false }, silentLog);
  try {
    await app.monitor.relistTopologies();
    await Promise.race([
      needsMasters ? listTopologies(app) : relistAllEngines(app.engineSessions),
      sleep(DISCOVERY_TIMEOUT_MS),
    ]);
    return app.engineSessions.topologies.map(({ topology: { name, nodes } }) => ({
      name,
      nodes: nodes.map((node) => ({
        name: node.name,
        role: node.intendedRole === 'sentinel' ? node.intendedRole : observedRole(node),
      })),
    }));
  } finally {
    await app.close();
  }
};
