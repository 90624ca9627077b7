import { type Command, Option } from 'commander';
import { nextStartOf } from '../../app/compose/next-start';
import { plainNextStart } from '../../app/compose/plain-next-start';
import { diagnoseForClients } from '../../app/findings/diagnose';
import { reportOf } from '../../app/findings/report-of';
import {
  plainAccess,
  plainConditions,
  plainFinding,
  plainGaps,
  plainTopology,
} from '../../app/plain-topology';
import { describeGaps } from '../../domain/diagnosis/findings/inputs';
import { CLIENT_PLACES, type ClientPlace } from '../../domain/model/observed/client-access';
import type { TopologySnapshot } from '../../domain/model/snapshot';
import { inCommands } from '../advice';
import { lineOf, partsOf } from '../arguments/typed-line';
import { type Invocation, READS } from '../invocation';
import { statusLines } from '../lines/status-lines';
import { readingCommand } from '../options';
import { performOn, withUrl } from '../topologies';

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
  ).action((name: string | undefined, _, command: Command) =>
    performOn(
      command,
      name,
      (invocation, topology, wanted) => status(command, invocation, topology, wanted),
      READS,
    ),
  );

  withUrl(
    readingCommand(
      program,
      'diagnose shop',
      'print all that is known about a topology as Markdown, without secrets',
    ),
  ).action((name: string | undefined, _, command: Command) => performOn(command, name, diagnose, READS));
}

/** @returns whether the topology is healthy */
async function status(
  command: Command,
  { app, out, operation, options, login }: Invocation,
  { id }: TopologySnapshot,
  wanted: string | undefined,
): Promise<boolean> {
  const {
    topology,
    findings,
    health,
    gaps = [],
    conditions = [],
    access,
  } = await diagnoseForClients(app, id, operation.signal);
  const notChecked = describeGaps(gaps);
  const next = await nextStartOf(app, { topology, findings });
  // The next command finds locked servers under the name that they had before the login.
  const name = (login && wanted) ?? topology.name;
  const typed = lineOf(command, partsOf(command));
  out.result(
    {
      ...plainTopology(topology, topology.engine, health, inCommands),
      findings: findings.map((finding) => plainFinding(finding, topology.nodes, inCommands)),
      notChecked: plainGaps(gaps, inCommands),
      failoverConditions: plainConditions(conditions, inCommands),
      clientAccess: access && plainAccess(access, inCommands),
      nextStart: next && plainNextStart(next, inCommands),
    },
    statusLines(
      {
        topology,
        name,
        health,
        findings,
        conditions,
        access,
        client: command.opts<{ client?: ClientPlace }>().client,
        notChecked,
        next,
        hasLogin: login !== undefined,
        typed,
      },
      !options.verbose,
    ),
  );
  return health.level === 'ok';
}

async function diagnose({ app, out, operation }: Invocation, { id }: TopologySnapshot): Promise<void> {
  const report = reportOf(app, await diagnoseForClients(app, id, operation.signal), inCommands);
  out.result({ report }, report.trimEnd());
}
