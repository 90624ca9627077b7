import { type Text, text } from '../text';
import { groupBy } from '../util/collections';
import { directiveLines, lastDirectiveArgs, parseDirectives } from './directives';
import type { ConfigSetting } from './edit';

/** How a server that was created elsewhere is configured when it starts. Contains secrets. */
export interface ServerStartConfig {
  /** Its configuration file in the container; undefined if it has none. */
  readonly path: string | undefined;
  readonly content: string;
  /** The options of its command, as configuration lines. They override the file. */
  readonly commandLineConfig: string;
  /** False also for a file that is mounted alone, which cannot be replaced. */
  readonly isWritable: boolean;
  /** Whether another node starts with the same file. */
  readonly isSharedWithOtherNode: boolean;
  /** Whether something runs before the server that may write the file. */
  readonly mayBeWrittenByScript: boolean;
}

/** Why a restart would undo a change. `uncertain`: it is written to the file, but that may not be enough. */
export type ConfigSaveObstacle = 'noFile' | 'readOnly' | 'shared' | 'overridden' | 'uncertain';

export interface UnsavedConfigChange {
  readonly node: string;
  readonly obstacle: ConfigSaveObstacle;
}

/** Undefined if a restart keeps these changes once they are written to the file. */
export function findConfigSaveObstacle(
  startConfig: ServerStartConfig,
  changes: readonly ConfigSetting[],
): ConfigSaveObstacle | undefined {
  // A bare --sentinel sets nothing.
  const settingIn = (name: string, lines: string) =>
    lastDirectiveArgs(
      name,
      parseDirectives(lines).filter((words) => words.length > 1),
    )?.join(' ');
  if (changes.some(({ name, value }) => (settingIn(name, startConfig.commandLineConfig) ?? value) !== value))
    return 'overridden';
  const fullConfig = `${startConfig.content}\n${startConfig.commandLineConfig}`;
  const differsFromStartConfig = changes.some(
    ({ name, value }) => (settingIn(name, fullConfig) ?? '') !== value,
  );
  if (startConfig.path === undefined)
    return differsFromStartConfig || startConfig.mayBeWrittenByScript ? 'noFile' : undefined;
  if (differsFromStartConfig && startConfig.isSharedWithOtherNode) return 'shared';
  if (differsFromStartConfig && !startConfig.isWritable) return 'readOnly';
  const mayBeIncluded =
    directiveLines('include', fullConfig).length > 0 && changes.some(({ value }) => value === '');
  return startConfig.mayBeWrittenByScript || mayBeIncluded ? 'uncertain' : undefined;
}

const REMARKS_BY_OBSTACLE: Readonly<Record<ConfigSaveObstacle, Text>> = {
  noFile: text(
    'On {0}, this change lasts only until the next restart, because there is no configuration file.',
  ),
  readOnly: text(
    'On {0}, this change lasts only until the next restart, because the configuration file cannot be written.',
  ),
  shared: text(
    'On {0}, this change lasts only until the next restart, because other nodes use the same configuration file.',
  ),
  overridden: text(
    'On {0}, this change lasts only until the next restart, because the container’s command sets another value.',
  ),
  uncertain: text('On {0}, a start script or an included file may undo this at the next restart.'),
};

/** One sentence for each obstacle. */
export function unsavedConfigRemarks(unsaved: readonly UnsavedConfigChange[]): Text[] {
  return groupBy(unsaved, ({ obstacle }) => obstacle).map((group) => {
    const names = new Set(group.map(({ node }) => node));
    return { ...REMARKS_BY_OBSTACLE[group[0].obstacle], args: [[...names].join(', ')] };
  });
}

export const unsavedPasswordRemark = (names: string): Text =>
  text(
    'On {0}, this change lasts only until the next restart, because the password is not written to a file.',
    names,
  );

/** Whether a remark says that a change could not be saved. A patch for the files makes up for that. */
export const isUnsavedConfigRemark = ({ key }: Text): boolean =>
  [
    unsavedPasswordRemark(''),
    REMARKS_BY_OBSTACLE.noFile,
    REMARKS_BY_OBSTACLE.readOnly,
    REMARKS_BY_OBSTACLE.shared,
    REMARKS_BY_OBSTACLE.overridden,
  ].some((remark) => remark.key === key);

/** Whether a server's error only says that it could not write its file. The command itself has taken effect. */
export const isConfigRewriteError = (message: string): boolean =>
  /^ERR (Rewriting config file|Failed to save config)/.test(message);
