import type titles from '../../package.nls.json';

type CommandIdOf<Key> = Key extends `command.${infer Name}` ? `redisTopologyLab.${Name}` : never;

/** Every command in the manifest. Taken from the keys of their titles, because the values in JSON have no literal types. */
export type CommandId = CommandIdOf<keyof typeof titles>;

/** VS Code's own command for viewing and changing whether the workspace is trusted. */
export const MANAGE_TRUST_COMMAND = 'workbench.trust.manage';

/** VS Code's own command that opens the Problems view. */
export const SHOW_PROBLEMS_COMMAND = 'workbench.actions.view.problems';
