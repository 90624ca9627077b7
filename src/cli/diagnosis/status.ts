import { type Command, Option } from 'commander';
import { plainLoss } from '../../api/core/plain-loss';
import {
  plainAccess,
  plainConditions,
  plainFinding,
  plainGaps,
  plainTopology,
} from '../../api/core/plain-topology';
import { nextStartOf } from '../../compose/projects/next-start';
import { plainNextStart } from '../../compose/projects/plain-next-start';
import { CLIENT_PLACES, type ClientPlace } from '../../core/model/observed/client-access';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { diagnoseForClients } from '../../diagnosis/findings/diagnose';
import { describeGaps } from '../../diagnosis/findings/inputs';
import { reportOf } from '../../diagnosis/reports/diagnostics-report';
import { inCommands } from '../core/advice';
import { lineOf, partsOf } from '../core/arguments/typed-line';
import { onTopology, performOn, withUrl } from '../core/find-topology';
import { type Invocation, READS } from '../core/invocation';
import { readingCommand } from '../core/options';
import { statusLines } from './status-lines';

export function addCommands(program: Command): void {
  withUrl(
    readingCommand(
      program,
      'status shop',
      'show nodes and findings; the exit code is 1 if something is wrong',
    ).addOption(
      new Option(
        '--client <place>',
        'where your program runs, for the cure: this machine, a container beside the servers, or another machine (default: the first that fails)',
      ).choices(CLIENT_PLACES),
    ),
  ).action((name: string | undefined, _, command: Command) => performOn(command, name, status, READS));

  withUrl(
    readingCommand(
      program,
      'diagnose shop',
      'print all that is known about a topology as Markdown, without secrets',
    ),
  ).action(onTopology(diagnose, READS));
}

/** @returns whether the topology is healthy */
async function status(
  { command, app, out, operation, options, login }: Invocation,
  { id }: TopologySnapshot,
  wanted: string | undefined,
): Promise<boolean> {
  const [diagnosis, allLosses] = await Promise.all([
    diagnoseForClients(app, id, operation.signal),
    app.timeline.findLosses(id),
  ]);
  const losses = allLosses.filter(({ loss }) => loss === 'new');
  const { topology, findings, health, gaps = [], conditions = [], access } = diagnosis;
  const notChecked = describeGaps(gaps);
  const next = await nextStartOf(app, { topology, findings });
  // The next command finds locked servers under the name that they had before the login.
  const name = (login && wanted) ?? topology.name;
  const typed = lineOf(command, partsOf(command));
  const { client } = command.opts<{ client?: ClientPlace }>();
  const hasLogin = login !== undefined;
  out.result(
    {
      ...plainTopology(topology, topology.engine, health, inCommands),
      findings: findings.map((finding) => plainFinding(finding, topology.nodes, inCommands)),
      losses: losses.map((entry) => plainLoss(entry, inCommands)),
      notChecked: plainGaps(gaps, inCommands),
      failoverConditions: plainConditions(conditions, inCommands),
      clientAccess: access && plainAccess(access, inCommands),
      nextStart: next && plainNextStart(next, inCommands),
    },
    statusLines(
      { ...diagnosis, name, losses, conditions, client, notChecked, next, hasLogin, typed },
      !options.verbose,
    ),
  );
  return health.level === 'ok';
}

async function diagnose({ app, out, operation }: Invocation, { id }: TopologySnapshot): Promise<void> {
  const report = reportOf(app, await diagnoseForClients(app, id, operation.signal), inCommands);
  out.result({ report }, report.trimEnd());
}
