/** Reads and sets the variables of a shell. */
import { type Span, type Traced, textOf, unknownText, unknownValue } from '../traced';
import { unlistedSyntax } from '../unknown';
import type { Run } from './run';
import type { State, Variable } from './state';

/** The engine or a shell gives these a value if nobody else does. */
const PRESET = /^(?:HOSTNAME|HOME|PATH|TERM|SHELL|HOSTTYPE|OSTYPE|MACHTYPE)$/;

/** Some shell keeps these up to date itself, or changes its behavior by them. */
const SPECIAL =
  /^(?:_|BASH\w*|CDPATH|DIRSTACK|ENV|EPOCH\w+|E?UID|FUNCNAME|GLOBIGNORE|GROUPS|HISTCMD|IFS|LINENO|(?:OLD)?PWD|OPT(?:IND|ERR)|PIPESTATUS|POSIXLY_CORRECT|PPID|PS\d|S?RANDOM|SECONDS|SHELLOPTS|SHLVL)$/;

/** Undefined if it is not set. */
export function variableIn(state: State, name: string, { container }: Run): Traced | undefined {
  if (/^(?:E?UID|PPID|S?RANDOM|SECONDS|PWD)$/.test(name)) return unknownValue();
  if (SPECIAL.test(name) && name !== 'ENV') return unknownText();
  const variable = state.variables.get(name);
  const { image } = container;
  // Bitnami's entry point exports its own defaults, and the contents of the files that variables name.
  const isBitnamis =
    image?.family === 'bitnami' && /^(?:REDIS_|VALKEY_|BITNAMI_|ALLOW_EMPTY_PASSWORD$)/.test(name);
  const isFromOutside = variable?.value === container.environment.get(name);
  const isOverridden = textOf(variable?.value ?? []) === '' || container.environment.has(`${name}_FILE`);
  if (isBitnamis && isFromOutside && isOverridden) return unknownValue();
  return variable?.value ?? (PRESET.test(name) ? unknownValue() : undefined);
}

/** @param change undefined to unset it @throws Unknown */
export function withVariable(
  state: State,
  name: string,
  change: Partial<Variable> | undefined,
  { budget }: Run,
  span: Span | undefined,
): State {
  const isSpecial =
    (SPECIAL.test(name) && name !== 'ENV') || name === 'PATH' || (!change && PRESET.test(name));
  if (isSpecial) throw unlistedSyntax(name, span);
  budget.spend(state.variables.size + 1);
  const variables = new Map(state.variables);
  const old = variables.get(name) ?? { value: undefined, isExported: PRESET.test(name) };
  if (change) variables.set(name, { ...old, ...change });
  else variables.delete(name);
  return { ...state, variables };
}
