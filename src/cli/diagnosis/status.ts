import { type Command, Option } from 'commander';
import { toPublicDataLoss } from '../../api/core/public-data-loss';
import {
  toPublicCheckGaps,
  toPublicClientAccess,
  toPublicFailoverConditions,
  toPublicFinding,
  toPublicTopology,
} from '../../api/core/public-topology';
import { predictNextStart } from '../../compose/projects/next-start';
import { nextStartToJson } from '../../compose/projects/next-start-json';
import { CLIENT_ORIGINS, type ClientOrigin } from '../../core/model/observed/client-access';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { diagnoseWithClientAccess } from '../../diagnosis/findings/diagnose';
import { describeUncheckedInputs } from '../../diagnosis/findings/inputs';
import { buildDiagnosisReport } from '../../diagnosis/reports/diagnostics-report';
import { translateForCli } from '../core/advice';
import { exampleArgsOf, parseCommandLineParts } from '../core/arguments/typed-line';
import { createTopologyCommandAction, runCliCommandOnTopology, withUrlOptions } from '../core/find-topology';
import { type CliInvocation, READ_ONLY_RUN_OPTIONS } from '../core/invocation';
import { addReadOnlyTopologyCommand } from '../core/options';
import { statusLines } from './status-lines';

export function addCommands(program: Command): void {
  withUrlOptions(
    addReadOnlyTopologyCommand(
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
    runCliCommandOnTopology(command, name, runStatus, READ_ONLY_RUN_OPTIONS),
  );

  withUrlOptions(
    addReadOnlyTopologyCommand(
      program,
      'diagnose shop',
      'print all that is known about a topology as Markdown, without secrets',
    ),
  ).action(createTopologyCommandAction(runDiagnose, READ_ONLY_RUN_OPTIONS));
}

/** @returns whether the topology is healthy */
async function runStatus(
  { command, app, out, operation, options, login }: CliInvocation,
  { id }: TopologySnapshot,
  topologyArg: string | undefined,
): Promise<boolean> {
  const [diagnosis, allLosses] = await Promise.all([
    diagnoseWithClientAccess(app, id, operation.signal),
    app.activity.findLosses(id),
  ]);
  const undismissedLosses = allLosses.filter(({ loss }) => loss === 'new');
  const {
    topology,
    findings,
    health,
    uncheckedInputs = [],
    failoverConditions: conditions = [],
    clientAccess: access,
  } = diagnosis;
  const notChecked = describeUncheckedInputs(uncheckedInputs);
  const nextStart = await predictNextStart(app, { topology, findings });
  // The next command finds locked servers under the name that they had before the login.
  const topologyName = (login && topologyArg) ?? topology.name;
  const enteredArgs = exampleArgsOf(command, parseCommandLineParts(command));
  const { client } = command.opts<{ client?: ClientOrigin }>();
  const hasLogin = login !== undefined;
  out.printResult(
    {
      ...toPublicTopology(topology, topology.engineId, health, translateForCli),
      findings: findings.map((finding) => toPublicFinding(finding, topology.nodes, translateForCli)),
      losses: undismissedLosses.map((entry) => toPublicDataLoss(entry, translateForCli)),
      notChecked: toPublicCheckGaps(uncheckedInputs, translateForCli),
      failoverConditions: toPublicFailoverConditions(conditions, translateForCli),
      clientAccess: access && toPublicClientAccess(access, translateForCli),
      nextStart: nextStart && nextStartToJson(nextStart, translateForCli),
    },
    statusLines(
      {
        ...diagnosis,
        name: topologyName,
        losses: undismissedLosses,
        failoverConditions: conditions,
        clientOrigin: client,
        notChecked,
        nextStart,
        hasLogin,
        enteredArgs,
      },
      !options.verbose,
    ),
  );
  return health.level === 'ok';
}

async function runDiagnose({ app, out, operation }: CliInvocation, { id }: TopologySnapshot): Promise<void> {
  const report = buildDiagnosisReport(
    app,
    await diagnoseWithClientAccess(app, id, operation.signal),
    translateForCli,
  );
  out.printResult({ report }, report.trimEnd());
}
