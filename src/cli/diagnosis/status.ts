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
import { nextStartToJson } from '../../compose/projects/next-start-json';
import { CLIENT_ORIGINS, type ClientOrigin } from '../../core/model/observed/client-access';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { diagnoseForClients } from '../../diagnosis/findings/diagnose';
import { describeGaps } from '../../diagnosis/findings/inputs';
import { buildDiagnosisReport } from '../../diagnosis/reports/diagnostics-report';
import { translateForCli } from '../core/advice';
import { exampleArgsOf, parseCommandLineParts } from '../core/arguments/typed-line';
import { runCliCommandOnTopology, topologyCommandHandler, withUrlOptions } from '../core/find-topology';
import { type CliInvocation, READ_ONLY_TRAITS } from '../core/invocation';
import { addReadingCommand } from '../core/options';
import { statusLines } from './status-lines';

export function addCommands(program: Command): void {
  withUrlOptions(
    addReadingCommand(
      program,
      'status shop',
      'show nodes and findings; the exit code is 1 if something is wrong',
    ).addOption(
      new Option(
        '--client <place>',
        'where your program runs, for the cure: this machine, a container beside the servers, or another machine (default: the first that fails)',
      ).choices(CLIENT_ORIGINS),
    ),
  ).action((name: string | undefined, _, command: Command) =>
    runCliCommandOnTopology(command, name, runStatus, READ_ONLY_TRAITS),
  );

  withUrlOptions(
    addReadingCommand(
      program,
      'diagnose shop',
      'print all that is known about a topology as Markdown, without secrets',
    ),
  ).action(topologyCommandHandler(runDiagnose, READ_ONLY_TRAITS));
}

/** @returns whether the topology is healthy */
async function runStatus(
  { command, app, out, operation, options, login }: CliInvocation,
  { id }: TopologySnapshot,
  topologyArg: string | undefined,
): Promise<boolean> {
  const [diagnosis, allLosses] = await Promise.all([
    diagnoseForClients(app, id, operation.signal),
    app.activity.findLosses(id),
  ]);
  const losses = allLosses.filter(({ loss }) => loss === 'new');
  const { topology, findings, health, gaps = [], conditions = [], access } = diagnosis;
  const notChecked = describeGaps(gaps);
  const nextStart = await nextStartOf(app, { topology, findings });
  // The next command finds locked servers under the name that they had before the login.
  const name = (login && topologyArg) ?? topology.name;
  const typedArgs = exampleArgsOf(command, parseCommandLineParts(command));
  const { client } = command.opts<{ client?: ClientOrigin }>();
  const hasLogin = login !== undefined;
  out.result(
    {
      ...plainTopology(topology, topology.engine, health, translateForCli),
      findings: findings.map((finding) => plainFinding(finding, topology.nodes, translateForCli)),
      losses: losses.map((entry) => plainLoss(entry, translateForCli)),
      notChecked: plainGaps(gaps, translateForCli),
      failoverConditions: plainConditions(conditions, translateForCli),
      clientAccess: access && plainAccess(access, translateForCli),
      nextStart: nextStart && nextStartToJson(nextStart, translateForCli),
    },
    statusLines(
      { ...diagnosis, name, losses, conditions, client, notChecked, nextStart, hasLogin, typedArgs },
      !options.verbose,
    ),
  );
  return health.level === 'ok';
}

async function runDiagnose({ app, out, operation }: CliInvocation, { id }: TopologySnapshot): Promise<void> {
  const report = buildDiagnosisReport(
    app,
    await diagnoseForClients(app, id, operation.signal),
    translateForCli,
  );
  out.result({ report }, report.trimEnd());
}
