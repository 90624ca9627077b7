import { window } from 'vscode';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, text } from '../../core/model/text';
import { proposeDrill } from '../../drills/drill/drill';
import { type ProgramToDrill, runDrillWithProgram } from '../../drills/drill/drill-program';
import { describeWhereToConnect } from '../../drills/drill/with-programs/connection-hint';
import { parseRequestUrl } from '../../drills/drill/with-programs/request-load';
import { programLabelOfShellLine } from '../../drills/programs/child-program';
import { isPublishedOnlyOnLoopback, openNodeForwarders } from '../../drills/programs/forward-nodes';
import { openMasterEndpoint } from '../../drills/programs/master-endpoint';
import { prepareProgramConnectionSettings } from '../../topologies/connection-code/program-access';
import type { CommandContext } from '../core/command-context';
import { confirmInDialog, runWithProgressAndLossPrompt } from '../core/dialogs/confirm';
import { localize, t } from '../core/localize';
import { assertMayStartPrograms, type ChosenProgram, forgetProgram, rememberProgram } from './choose-program';
import {
  type DrillChoice,
  guessProgramStartProblem,
  isVictimUndecided,
  type ProgramStartProblem,
  sentinelConnectionAdvice,
} from './drill-choice';
import { findOpenEndpoint } from './endpoint';
import { askToRequestPrintedUrl } from './offer-url';
import { ProgramTerminal } from './program-terminal';

/** The latest attempts of this window whose programs did not get to work, by topology id. They are never stored. */
const failedChoices = new Map<string, DrillChoice>();

/** The answers of the previous attempt if its program did not get to work, without a URL that did not help. */
export const lastFailedDrillChoice = (topologyId: string): DrillChoice | undefined =>
  failedChoices.get(topologyId);

/**
 * Starts a program of the user's, breaks a master, and stops the program.
 * @returns when the fault began
 * @throws Failure, Cancelled
 */
export async function runDrillWithUserProgram(
  context: CommandContext,
  topology: TopologySnapshot,
  choice: DrillChoice & { readonly program: ChosenProgram },
  mustConfirm: boolean,
): Promise<number> {
  assertMayStartPrograms();
  const { monitor, workspaceState, storageFolder } = context;
  const { id } = topology;
  const { fault, victimId: victim } = choice;
  let { program } = choice;
  const access = await prepareProgramConnectionSettings(monitor, id, storageFolder);
  const oldConnections = choice.connectionMode === 'endpoint' ? choice.oldConnections : undefined;

  const victimName = isVictimUndecided(topology, choice)
    ? text('the master that your program uses')
    : undefined;
  const proposal = await proposeDrill(context, topology, { node: victim, fault, victimName });
  const startRemark = text(
    'First, “{0}” is started in the folder {1}. It is stopped after the drill.',
    program.line,
    program.folder,
  );
  if (mustConfirm)
    await confirmInDialog({ ...proposal, remarks: [startRemark, ...proposal.remarks] }, t('Start'));
  context.openDashboard(id);

  const title = t('Failure drill on {0}', topology.name);
  const commandLabel = programLabelOfShellLine(program.line);
  const terminal = new ProgramTerminal(commandLabel);
  const failedUrl = failedChoices.get(id)?.startProblem?.failedUrl;
  failedChoices.delete(id);
  let startProblem: ProgramStartProblem | undefined;
  const rethrowWithAdvice = async (error: unknown): Promise<never> => {
    if (!startProblem || !(error instanceof Failure)) throw error;
    await forgetProgram(workspaceState, program);
    const url = startProblem.suspectedField === 'url' ? undefined : program.url;
    failedChoices.set(id, { ...choice, program: { ...program, url }, startProblem });
    const { what, why } = error;
    const advice = [sentinelConnectionAdvice(topology.shape, choice), error.next].filter(
      (one) => one !== undefined,
    );
    const next = joinTexts(advice, ' ');
    throw new Failure(what, { why, next, remedies: ['retry', 'showLog'], cause: error });
  };
  const { at } = await runWithProgressAndLossPrompt(context, title, async (operation, report) => {
    const cancelableOperation = {
      ...operation,
      signal: AbortSignal.any([operation.signal, terminal.closedSignal]),
    };
    const sharedEndpoint = oldConnections && findOpenEndpoint(id);
    // If we open an endpoint just for this program, every connection to it counts as the program's, as in the CLI.
    const dedicatedEndpoint =
      oldConnections && !sharedEndpoint
        ? await openMasterEndpoint(
            context,
            { id, connectionSettings: access },
            { program: commandLabel },
            cancelableOperation,
          )
        : undefined;
    const usedEndpoint = sharedEndpoint ?? dedicatedEndpoint;
    const forwardedNodes =
      !usedEndpoint && isPublishedOnlyOnLoopback(context, id)
        ? await openNodeForwarders(
            context,
            { id, connectionSettings: access },
            commandLabel,
            cancelableOperation,
          )
        : undefined;
    const variables = usedEndpoint?.envVariables ?? (forwardedNodes ?? access).variables;
    const programToDrill: ProgramToDrill = {
      command: commandLabel,
      start: () => terminal.start(program, variables),
      getConnectionHint: async () => describeWhereToConnect(commandLabel, variables),
      // Without a button, VS Code shows one line, which ends before the address.
      warn: (message) => void window.showWarningMessage(localize(message), t('Close')),
      proxy: usedEndpoint
        ? { endpoint: usedEndpoint.endpoint, ...(oldConnections && { oldConnectionsMode: oldConnections }) }
        : forwardedNodes,
      url: parseRequestUrl(program.url ?? ''),
      async offerUrl(signal) {
        const url = await askToRequestPrintedUrl(
          { title, command: commandLabel, printedUrl: terminal.printedUrl, failedUrl },
          signal,
        );
        if (url) program = { ...program, url: url.href };
        return url;
      },
      onUnusable(isIdle) {
        startProblem = guessProgramStartProblem(topology.shape, { ...choice, program }, isIdle);
      },
      urlAdvice: text(
        'Your program has to connect with REDIS_URL and related variables, or with copied connection code. If it is a web server, enter a URL that makes it use Redis.',
      ),
    };
    try {
      return await runDrillWithProgram(
        context,
        await monitor.queryNodesOrThrow(id),
        programToDrill,
        { fault, victim },
        cancelableOperation,
        report,
      );
    } finally {
      await dedicatedEndpoint?.endpoint.close();
      await forwardedNodes?.forwarders.close();
    }
  }).catch(rethrowWithAdvice);
  await rememberProgram(workspaceState, program, { at, oldConnections });
  terminal.hide();
  return at;
}
