import { type Memento, Uri, workspace } from 'vscode';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { isRecord, parseJson } from '../../core/model/util/json';
import { programsWithDrills } from '../../core/stored/workspace';
import { isSafeNpmScriptName } from '../../drills/programs/child-program';
import type { OldConnectionsMode } from '../../drills/programs/old-connections';
import { defaultDialogFolder } from '../core/dialogs/chosen-files';
import { assertWorkspaceTrusted } from '../core/dialogs/confirm';
import { type PromptChoice, type PromptStep, runPromptSteps, validationError } from '../core/dialogs/prompt';
import { t } from '../core/localize';
import { hasRemoteFolder, RUNS_LOCALLY_MESSAGE } from '../core/remote-window';

/** How to run a program of the user's. */
export interface ChosenProgram {
  /** The command line, for the system's shell. */
  readonly line: string;
  /** The path of the folder to run it in. */
  readonly folder: string;
  /** The URL at which the program gets requests, if it is a web server. */
  readonly url?: string | undefined;
}

interface RememberedProgram extends ChosenProgram {
  /** Its latest drills, each identified by the time its fault began. */
  readonly drills: readonly {
    readonly at: number;
    readonly oldConnections?: OldConnectionsMode | undefined;
  }[];
}

/** The key in the workspace's storage. Commands are kept only there: reports are shared with everyone who uses the engine. */
const PROGRAMS_KEY = 'drill.programs';

const MAX_PROGRAMS = 5;

/** The activity keeps the same number of drills. */
const MAX_DRILLS = 20;

/** The programs of earlier drills, the most recent first. */
export const readRememberedPrograms = (workspaceState: Memento): readonly RememberedProgram[] =>
  programsWithDrills(workspaceState.get<readonly RememberedProgram[]>(PROGRAMS_KEY));

const isSameProgram = (a: ChosenProgram, b: ChosenProgram): boolean =>
  a.line === b.line && a.folder === b.folder && a.url === b.url;

export async function rememberProgram(
  workspaceState: Memento,
  { line, folder, url }: ChosenProgram,
  drill: RememberedProgram['drills'][number],
): Promise<void> {
  const program = { line, folder, url };
  const remembered = readRememberedPrograms(workspaceState);
  const drills = [drill, ...(remembered.find((one) => isSameProgram(one, program))?.drills ?? [])].slice(
    0,
    MAX_DRILLS,
  );
  const others = remembered.filter((one) => !isSameProgram(one, program));
  await workspaceState.update(PROGRAMS_KEY, [{ ...program, drills }, ...others].slice(0, MAX_PROGRAMS));
}

/** Forgets a program that no longer works. */
export async function forgetProgram(workspaceState: Memento, program: ChosenProgram): Promise<void> {
  const others = readRememberedPrograms(workspaceState).filter((one) => !isSameProgram(one, program));
  await workspaceState.update(PROGRAMS_KEY, others);
}

/** @throws Failure in Restricted Mode */
export const assertMayStartPrograms = (): void =>
  assertWorkspaceTrusted(text('Programs are not started in Restricted Mode'));

const localFolders = (): Uri[] =>
  (workspace.workspaceFolders?.map(({ uri }) => uri) ?? [defaultDialogFolder()]).filter(
    ({ scheme }) => scheme === 'file',
  );

/** The latest program that worked, or else a script of the workspace that keeps running. */
export async function findDefaultDrillProgram(workspaceState: Memento): Promise<ChosenProgram | undefined> {
  if (!workspace.isTrusted) return undefined;
  const [latest] = readRememberedPrograms(workspaceState);
  if (latest) return latest;
  // Without a workspace, a script in the home folder is nothing that the user is working on.
  const scripts = workspace.workspaceFolders ? await findWorkspaceScripts(localFolders()) : [];
  return scripts.find(({ keepsRunning }) => keepsRunning)?.program;
}

interface ProgramAnswer {
  readonly program: ChosenProgram | undefined;
}

export const testClientsOnlyItem = (): PromptChoice<'none'> => ({
  value: 'none',
  label: t('Test clients only'),
  detail: t('Starts no program of yours. Those that are already connected are observed too.'),
});

/** Offers the commands of earlier drills and the workspace's scripts, another command, or none. It throws Failure. */
export function chooseProgramStep(workspaceState: Memento): PromptStep<ProgramAnswer> {
  return async (prompt, current) => {
    const folders = localFolders();
    const toChoice = (value: ChosenProgram, note: string | undefined): PromptChoice<ChosenProgram> => ({
      value,
      label: value.line,
      description: [note ?? [], folders.length > 1 ? value.folder : []].flat().join(' · '),
    });
    const remembered = readRememberedPrograms(workspaceState);
    const isNew = ({ program }: WorkspaceScript): boolean =>
      !remembered.some(({ line, folder }) => line === program.line && folder === program.folder);
    const items = findWorkspaceScripts(folders).then(
      (scripts): PromptChoice<ChosenProgram | 'other' | 'none'>[] => [
        ...remembered.map((one) => toChoice(one, one.url)),
        ...scripts.filter(isNew).map(({ program, scriptBody }) => toChoice(program, scriptBody)),
        {
          value: 'other',
          label: t('Enter a Command…'),
          alwaysShow: true,
          ...(hasRemoteFolder() && {
            detail: t('For the programs of this window, install Topology Lab on the remote side.'),
          }),
        },
        testClientsOnlyItem(),
      ],
    );
    for (;;) {
      const chosen = await prompt.pick({
        placeholder: t('Select the command that starts your program'),
        items,
      });
      if (chosen === undefined) return undefined;
      if (chosen === 'none') return { program: undefined };
      assertMayStartPrograms();
      const program =
        chosen === 'other' ? await askForProgram(prompt.title, folders, current.program) : chosen;
      if (program) return { program };
    }
  };
}

/** Scripts that usually keep running. Others, such as `dev:reset`, must not be started by a mere Enter. */
const LONG_RUNNING_SCRIPTS = ['start', 'dev', 'start:dev', 'serve', 'worker'];

interface WorkspaceScript {
  readonly program: ChosenProgram;
  readonly scriptBody?: string;
  readonly keepsRunning: boolean;
}

/** The scripts of all folders. Those that keep running come first. */
const findWorkspaceScripts = async (folders: readonly Uri[]): Promise<WorkspaceScript[]> =>
  (await Promise.all(folders.map(findFolderScripts)))
    .flat()
    .sort((a, b) => Number(b.keepsRunning) - Number(a.keepsRunning));

async function findFolderScripts(uri: Uri): Promise<WorkspaceScript[]> {
  // Most folders have no such files. A command can still be typed.
  const readFileText = (name: string): Promise<string | undefined> =>
    Promise.resolve(workspace.fs.readFile(Uri.joinPath(uri, name))).then(
      (bytes) => new TextDecoder().decode(bytes),
      () => undefined,
    );
  const folder = uri.fsPath;
  const manifest = parseJson(await readFileText('package.json'));
  const scripts = isRecord(manifest) && isRecord(manifest.scripts) ? manifest.scripts : {};
  const names = new Set([...LONG_RUNNING_SCRIPTS.filter((name) => name in scripts), ...Object.keys(scripts)]);
  const packageScripts = [...names].filter(isSafeNpmScriptName).map((name) => ({
    program: { line: name === 'start' ? 'npm start' : `npm run ${name}`, folder },
    scriptBody: String(scripts[name]),
    keepsRunning: LONG_RUNNING_SCRIPTS.includes(name),
  }));
  // This is what npm starts in the absence of a script.
  const hasServerJs = !('start' in scripts) && (await readFileText('server.js')) !== undefined;
  return [
    ...packageScripts,
    ...(hasServerJs ? [{ program: { line: 'node server.js', folder }, keepsRunning: true }] : []),
  ];
}

/** @returns undefined if the user goes back @throws Failure */
function askForProgram(
  title: string,
  folders: readonly Uri[],
  currentProgram: ChosenProgram | undefined,
): Promise<ChosenProgram | undefined> {
  const [first, ...otherFolders] = folders;
  if (!first)
    throw new Failure(
      text('The files of this workspace are not on the machine on which this extension runs'),
      {
        next: hasRemoteFolder()
          ? RUNS_LOCALLY_MESSAGE
          : text('Start your program yourself, and then run a failure drill.'),
      },
    );
  const commandLineStep: PromptStep<ChosenProgram> = async (prompt, program) => {
    const line = await prompt.inputText({
      prompt: t(
        'Your program gets REDIS_URL and related environment variables. It has to keep using the topology until it is stopped.',
      ),
      placeholder: t('Command that starts your program'),
      value: program.line,
      validate: (input) =>
        input.trim() ? undefined : validationError(text('Enter a command, such as node server.js.')),
    });
    return line === undefined ? undefined : { ...program, line: line.trim() };
  };
  const folderStep: PromptStep<ChosenProgram> = async (prompt, program) => {
    const folder = await prompt.pick({
      placeholder: t('Select the folder to run your program in'),
      items: folders.map(({ fsPath }) => ({ value: fsPath, label: fsPath })),
      isActive: (value) => value === currentProgram?.folder,
    });
    return folder === undefined ? undefined : { ...program, folder };
  };
  const steps = otherFolders.length > 0 ? [commandLineStep, folderStep] : [commandLineStep];
  return runPromptSteps({ title, isNested: true }, steps, {
    line: currentProgram?.line ?? '',
    folder: first.fsPath,
  });
}
