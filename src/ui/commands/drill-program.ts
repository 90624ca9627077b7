import { window, workspace } from 'vscode';
import { accessForPrograms } from '../../app/access';
import { shellCommandLabel } from '../../app/child-program';
import { drillProgram, type ProgramToDrill } from '../../app/drill-program';
import { forwardNodes, isOnlyPublishedHere } from '../../app/forward-nodes';
import { proposeDrill } from '../../app/proposals/drill';
import { parseRequestUrl } from '../../app/request-load';
import { selectNode } from '../../app/select-node';
import { assertPossible } from '../../domain/conditions';
import { connectionHint } from '../../domain/drill/connection-hint';
import { Failure } from '../../domain/failure';
import { text } from '../../domain/text';
import { MAX_ENTRIES } from '../../domain/timeline/timeline';
import type { Command } from '../command-context';
import { localize, t } from '../localize';
import { chooseProgram, rememberedPrograms, rememberProgram } from './choose-program';
import { confirm, runWithProgress } from './confirm';
import { chooseFault } from './drill';
import { chooseOldConnections, openedEndpoint } from './endpoint';
import { pickTopology } from './pick';
import { ProgramTerminal } from './program-terminal';

/**
 * Starts a program of the user's, breaks the master that it uses, stops it, and opens the report. The second argument may
 * be the time of an earlier drill, which is then repeated.
 */
export const drillProgramCommand: Command = async (from, args) => {
  if (!workspace.isTrusted)
    throw new Failure(text('Programs are not started in Restricted Mode'), {
      next: text('Trust this workspace if you know who wrote its files.'),
      remedies: ['manageTrust'],
    });
  const which = text('Select a topology for the failure drill');
  const { context, topology: chosen } = await pickTopology(from, args, which, 'switchable');
  const { monitor, timeline, workspaceState, storageFolder } = context;
  const { id } = chosen;
  assertPossible(chosen, 'drill');
  const access = await accessForPrograms(monitor, id, storageFolder);

  const isRepeated = ({ at }: { readonly at: number }): boolean => at === args[1];
  const earlier = timeline
    .latest(id, MAX_ENTRIES)
    .flatMap(({ drill }) => drill ?? [])
    .find(isRepeated);
  const known = rememberedPrograms(workspaceState).find(({ drills }) => drills.some(isRepeated));
  const program = known ?? (await chooseProgram(workspaceState));
  await rememberProgram(workspaceState, program);
  const topology = await monitor.query(id);
  const fault = earlier?.fault ?? (await chooseFault(selectNode(topology), topology));
  const opened = openedEndpoint(id);
  const repeatedMode = known?.drills.find(isRepeated)?.oldConnections;
  const oldConnections = opened && (repeatedMode ?? (await chooseOldConnections()));

  const victimName = topology.shape === 'cluster' ? text('the master that your program uses') : undefined;
  const proposal = await proposeDrill(context, topology, { fault, victimName });
  const runs = [
    text(
      'First, “{0}” is started in the folder {1}. It is stopped after the drill.',
      program.line,
      program.folder,
    ),
    ...(opened ? [text('The program’s environment variables point to the endpoint.')] : []),
  ];
  await confirm({ ...proposal, remarks: [...runs, ...proposal.remarks] }, t('Start'));
  context.openDashboard(id);

  const command = shellCommandLabel(program.line);
  const terminal = new ProgramTerminal(command);
  const { at } = await runWithProgress(
    context,
    t('Failure drill on {0}', topology.name),
    async (operation, report) => {
      const work = { ...operation, signal: AbortSignal.any([operation.signal, terminal.closed]) };
      const forwarded =
        !opened && isOnlyPublishedHere(context, id)
          ? await forwardNodes(context, { id, access }, command, work)
          : undefined;
      const { variables } = opened ?? forwarded ?? access;
      const toDrill: ProgramToDrill = {
        command,
        start: () => terminal.start(program, variables),
        hint: async () => connectionHint(command, variables),
        // Without a button, VS Code shows one line, which ends before the address.
        warn: (what) => void window.showWarningMessage(localize(what), t('Close')),
        front: opened ? { endpoint: opened.endpoint, ...(oldConnections && { oldConnections }) } : forwarded,
        url: parseRequestUrl(program.url ?? ''),
        urlAdvice: text(
          'Your program has to connect with REDIS_URL and related variables, or with copied connection code. If it is a web server, enter a URL that makes it use Redis.',
        ),
      };
      try {
        return await drillProgram(context, await monitor.query(id), toDrill, { fault }, work, report);
      } finally {
        await forwarded?.forwarders.close();
      }
    },
  );
  await rememberProgram(workspaceState, program, { at, oldConnections });
  terminal.hide();
  context.openDashboard(id, { drill: at });
};
