import { type Memento, Uri, workspace } from 'vscode';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { isRecord, parseJson } from '../../core/model/util/json';
import { readDrilledPrograms } from '../../core/stored/workspace';
import { isScriptName } from '../../drills/programs/child-program';
import type { OldConnections } from '../../drills/programs/old-connections';
import { firstFolder } from '../core/dialogs/chosen-files';
import { assertTrusted } from '../core/dialogs/confirm';
import { t } from '../core/localize';
import { hasRemoteFolder, RUNS_LOCALLY } from '../core/remote-window';
import { askInTurn, type Choice, forbid, type Step } from '../topologies/wizard/prompt';

/** How to run a program of the user's. */
export interface ChosenProgram {
  /** For the system's shell. */
  readonly line: string;
  /** The path of the folder to run it in. */
  readonly folder: string;
  /** Where it gets requests, if it is a web server. */
  readonly url?: string | undefined;
}

interface RememberedProgram extends ChosenProgram {
  /** Its latest drills, each identified by the time its fault began. */
  readonly drills: readonly { readonly at: number; readonly oldConnections?: OldConnections | undefined }[];
}

/** The key in the workspace's storage. Commands are kept only there: reports are shared with everyone who uses the engine. */
const PROGRAMS = 'drill.programs';

const MAX_PROGRAMS = 5;

/** As many as the activity keeps. */
const MAX_DRILLS = 20;

/** The most recent first. */
export const rememberedPrograms = (state: Memento): readonly RememberedProgram[] =>
  readDrilledPrograms(state.get<readonly RememberedProgram[]>(PROGRAMS));

const isSame = (a: ChosenProgram, b: ChosenProgram): boolean =>
  a.line === b.line && a.folder === b.folder && a.url === b.url;

export async function rememberProgram(
  state: Memento,
  { line, folder, url }: ChosenProgram,
  drill: RememberedProgram['drills'][number],
): Promise<void> {
  const program = { line, folder, url };
  const all = rememberedPrograms(state);
  const drills = [drill, ...(all.find((one) => isSame(one, program))?.drills ?? [])].slice(0, MAX_DRILLS);
  const others = all.filter((one) => !isSame(one, program));
  await state.update(PROGRAMS, [{ ...program, drills }, ...others].slice(0, MAX_PROGRAMS));
}

/** For a program that no longer works. */
export async function forgetProgram(state: Memento, program: ChosenProgram): Promise<void> {
  const others = rememberedPrograms(state).filter((one) => !isSame(one, program));
  await state.update(PROGRAMS, others);
}

/** @throws Failure in Restricted Mode */
export const assertMayStart = (): void => assertTrusted(text('Programs are not started in Restricted Mode'));

const localFolders = (): Uri[] =>
  (workspace.workspaceFolders?.map(({ uri }) => uri) ?? [firstFolder()]).filter(
    ({ scheme }) => scheme === 'file',
  );

/** The latest program that worked, or else a script of the workspace that keeps running. */
export async function usualProgram(state: Memento): Promise<ChosenProgram | undefined> {
  if (!workspace.isTrusted) return undefined;
  const [latest] = rememberedPrograms(state);
  if (latest) return latest;
  // Without a workspace, a script in the home folder is nothing that the user is working on.
  const scripts = workspace.workspaceFolders ? await scriptsIn(localFolders()) : [];
  return scripts.find(({ keepsRunning }) => keepsRunning)?.program;
}

interface WithProgram {
  readonly program: ChosenProgram | undefined;
}

export const testClientsOnly = (): Choice<'none'> => ({
  value: 'none',
  label: t('Test clients only'),
  detail: t('Starts no program of yours. Those that are already connected are observed too.'),
});

/** Offers the commands of earlier drills and the workspace's scripts, another command, or none. It throws Failure. */
export function programStep(state: Memento): Step<WithProgram> {
  return async (ask, present) => {
    const folders = localFolders();
    const item = (value: ChosenProgram, about: string | undefined): Choice<ChosenProgram> => ({
      value,
      label: value.line,
      description: [about ?? [], folders.length > 1 ? value.folder : []].flat().join(' · '),
    });
    const remembered = rememberedPrograms(state);
    const isNew = ({ program }: Script): boolean =>
      !remembered.some(({ line, folder }) => line === program.line && folder === program.folder);
    const items = scriptsIn(folders).then((scripts): Choice<ChosenProgram | 'other' | 'none'>[] => [
      ...remembered.map((one) => item(one, one.url)),
      ...scripts.filter(isNew).map(({ program, runs }) => item(program, runs)),
      {
        value: 'other',
        label: t('Enter a Command…'),
        alwaysShow: true,
        ...(hasRemoteFolder() && {
          detail: t('For the programs of this window, install Topology Lab on the remote side.'),
        }),
      },
      testClientsOnly(),
    ]);
    for (;;) {
      const chosen = await ask.pick({ placeholder: t('Select the command that starts your program'), items });
      if (chosen === undefined) return undefined;
      if (chosen === 'none') return { program: undefined };
      assertMayStart();
      const program = chosen === 'other' ? await askForProgram(ask.title, folders, present.program) : chosen;
      if (program) return { program };
    }
  };
}

/** Scripts that usually keep running. Others, such as `dev:reset`, must not be started by a mere Enter. */
const LONG_RUNNING = ['start', 'dev', 'start:dev', 'serve', 'worker'];

interface Script {
  readonly program: ChosenProgram;
  readonly runs?: string;
  readonly keepsRunning: boolean;
}

/** Those that keep running come first. */
const scriptsIn = async (folders: readonly Uri[]): Promise<Script[]> =>
  (await Promise.all(folders.map(scriptsOf)))
    .flat()
    .sort((a, b) => Number(b.keepsRunning) - Number(a.keepsRunning));

async function scriptsOf(uri: Uri): Promise<Script[]> {
  // Most folders have no such files. A command can still be typed.
  const read = (name: string): Promise<string | undefined> =>
    Promise.resolve(workspace.fs.readFile(Uri.joinPath(uri, name))).then(
      (bytes) => new TextDecoder().decode(bytes),
      () => undefined,
    );
  const folder = uri.fsPath;
  const manifest = parseJson(await read('package.json'));
  const scripts = isRecord(manifest) && isRecord(manifest.scripts) ? manifest.scripts : {};
  const names = new Set([...LONG_RUNNING.filter((name) => name in scripts), ...Object.keys(scripts)]);
  const listed = [...names].filter(isScriptName).map((name) => ({
    program: { line: name === 'start' ? 'npm start' : `npm run ${name}`, folder },
    runs: String(scripts[name]),
    keepsRunning: LONG_RUNNING.includes(name),
  }));
  // This is what npm starts in the absence of a script.
  const hasServer = !('start' in scripts) && (await read('server.js')) !== undefined;
  return [
    ...listed,
    ...(hasServer ? [{ program: { line: 'node server.js', folder }, keepsRunning: true }] : []),
  ];
}

/** @returns undefined if the user goes back @throws Failure */
function askForProgram(
  title: string,
  folders: readonly Uri[],
  present: ChosenProgram | undefined,
): Promise<ChosenProgram | undefined> {
  const [first, ...others] = folders;
  if (!first)
    throw new Failure(
      text('The files of this workspace are not on the machine on which this extension runs'),
      {
        next: hasRemoteFolder()
          ? RUNS_LOCALLY
          : text('Start your program yourself, and then run a failure drill.'),
      },
    );
  const lineStep: Step<ChosenProgram> = async (ask, program) => {
    const line = await ask.line({
      prompt: t(
        'Your program gets REDIS_URL and related environment variables. It has to keep using the topology until it is stopped.',
      ),
      placeholder: t('Command that starts your program'),
      value: program.line,
      validate: (given) =>
        given.trim() ? undefined : forbid(text('Enter a command, such as node server.js.')),
    });
    return line === undefined ? undefined : { ...program, line: line.trim() };
  };
  const folderStep: Step<ChosenProgram> = async (ask, program) => {
    const folder = await ask.pick({
      placeholder: t('Select the folder to run your program in'),
      items: folders.map(({ fsPath }) => ({ value: fsPath, label: fsPath })),
      isActive: (value) => value === present?.folder,
    });
    return folder === undefined ? undefined : { ...program, folder };
  };
  const steps = others.length > 0 ? [lineStep, folderStep] : [lineStep];
  return askInTurn({ title, within: true }, steps, { line: present?.line ?? '', folder: first.fsPath });
}
