import { window } from 'vscode';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, text } from '../../core/model/text';
import { proposeDrill } from '../../drills/drill/drill';
import { connectionHint } from '../../drills/drill/with-programs/connection-hint';
import { drillProgram, type ProgramToDrill } from '../../drills/drill/with-programs/drill-program';
import { parseRequestUrl } from '../../drills/drill/with-programs/request-load';
import { shellCommandLabel } from '../../drills/programs/child-program';
import { forwardNodes, isOnlyPublishedHere } from '../../drills/programs/forward-nodes';
import { openEndpoint } from '../../drills/programs/master-endpoint';
import { accessForPrograms } from '../../topologies/connection-code/program-access';
import type { CommandContext } from '../core/command-context';
import { confirm, runWithProgress } from '../core/dialogs/confirm';
import { localize, t } from '../core/localize';
import { assertMayStart, type ChosenProgram, forgetProgram, rememberProgram } from './choose-program';
import { connectionAdvice, type DrillChoice, isVictimOpen, type Setback, setbackOf } from './drill-choice';
import { openedEndpoint } from './endpoint';
import { offerUrl } from './offer-url';
import { ProgramTerminal } from './program-terminal';

/** The latest attempts of this window whose programs did not get to work, by topology id. They are never stored. */
const failed = new Map<string, DrillChoice>();

/** The answers of the previous attempt if its program did not get to work, without a URL that did not help. */
export const failedChoice = (topologyId: string): DrillChoice | undefined => failed.get(topologyId);

/**
 * Starts a program of the user's, breaks a master, and stops the program.
 * @returns when the fault began
 * @throws Failure, Cancelled
 */
export async function drillUserProgram(
  context: CommandContext,
  topology: TopologySnapshot,
  choice: DrillChoice & { readonly program: ChosenProgram },
  mustConfirm: boolean,
): Promise<number> {
  assertMayStart();
  const { monitor, workspaceState, storageFolder } = context;
  const { id } = topology;
  const { fault, victim } = choice;
  let { program } = choice;
  const access = await accessForPrograms(monitor, id, storageFolder);
  const oldConnections = choice.connection === 'endpoint' ? choice.oldConnections : undefined;

  const victimName = isVictimOpen(topology, choice) ? text('the master that your program uses') : undefined;
  const proposal = await proposeDrill(context, topology, { node: victim, fault, victimName });
  const runs = text(
    'First, “{0}” is started in the folder {1}. It is stopped after the drill.',
    program.line,
    program.folder,
  );
  if (mustConfirm) await confirm({ ...proposal, remarks: [runs, ...proposal.remarks] }, t('Start'));
  context.openDashboard(id);

  const title = t('Failure drill on {0}', topology.name);
  const command = shellCommandLabel(program.line);
  const terminal = new ProgramTerminal(command);
  const failedUrl = failed.get(id)?.setback?.url;
  failed.delete(id);
  let setback: Setback | undefined;
  const explain = async (error: unknown): Promise<never> => {
    if (!setback || !(error instanceof Failure)) throw error;
    await forgetProgram(workspaceState, program);
    const url = setback.field === 'url' ? undefined : program.url;
    failed.set(id, { ...choice, program: { ...program, url }, setback });
    const { what, why } = error;
    const advice = [connectionAdvice(topology.shape, choice), error.next].filter((one) => one !== undefined);
    const next = joinTexts(advice, ' ');
    throw new Failure(what, { why, next, remedies: ['retry', 'showLog'], cause: error });
  };
  const { at } = await runWithProgress(context, title, async (operation, report) => {
    const work = { ...operation, signal: AbortSignal.any([operation.signal, terminal.closed]) };
    const shared = oldConnections && openedEndpoint(id);
    // If we open an endpoint just for this program, every connection to it counts as the program's, as in the CLI.
    const own =
      oldConnections && !shared
        ? await openEndpoint(context, { id, access }, { program: command }, work)
        : undefined;
    const opened = shared ?? own;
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
      async offerUrl(until) {
        const url = await offerUrl({ title, command, printed: terminal.printedUrl, failedUrl }, until);
        if (url) program = { ...program, url: url.href };
        return url;
      },
      noteUnusable(isIdle) {
        setback = setbackOf(topology.shape, { ...choice, program }, isIdle);
      },
      urlAdvice: text(
        'Your program has to connect with REDIS_URL and related variables, or with copied connection code. If it is a web server, enter a URL that makes it use Redis.',
      ),
    };
    try {
      return await drillProgram(context, await monitor.query(id), toDrill, { fault, victim }, work, report);
    } finally {
      await own?.endpoint.close();
      await forwarded?.forwarders.close();
    }
  }).catch(explain);
  await rememberProgram(workspaceState, program, { at, oldConnections });
  terminal.hide();
  return at;
}
