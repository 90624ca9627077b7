import { toFileContent } from '../content';
import { spanOf, type Word } from '../traced';
import { unsupportedSyntaxError, wouldFailError } from '../unknown';
import { unknownText } from '../unknown-text';
import { Expander } from './expand';
import type { ShellContext, ShellRun } from './run';
import type { ShellState } from './state';
import type { ShellRedirection } from './syntax';

/** Writing to these paths changes nothing that a server reads. */
const DISCARD_PATHS = /^\/(?:dev\/null|proc\/1\/fd\/[12])$/;

/** Opens the files of a command's redirections, which happens before the command runs. @throws UnknownStart */
export function applyRedirections(
  redirections: readonly ShellRedirection[],
  startState: ShellState,
  outerContext: ShellContext,
  run: ShellRun,
): { readonly state: ShellState; readonly context: ShellContext } {
  let state = startState;
  let context = outerContext;
  let inputPath: string | undefined;
  for (const { descriptor, operator, target } of redirections) {
    const span = spanOf(target.source);
    const expander = new Expander(state, context, run);
    const document = operator === '<<' ? expander.expandValue(target.parts) : undefined;
    const words = document || operator === '>&' ? [] : expander.expandFields(target);
    // Whether an assignment in here lasts depends on the shell.
    if (expander.state !== state || words.length > 1) throw unsupportedSyntaxError(operator, span);
    const stream = descriptor === 1 ? 'output' : 'errors';
    const [word] = words;
    if (document) context = { ...context, input: toFileContent(document) };
    else if (operator === '>&') {
      if (target.plainText !== '1' && target.plainText !== '2') throw unsupportedSyntaxError(operator, span);
      context = { ...context, [stream]: target.plainText === '1' ? context.output : context.errors };
    } else if (!word) throw wouldFailError(span);
    else if (operator === '<') {
      inputPath = run.resolvePath(state, word);
      context = { ...context, input: run.readFile(state, word) };
    } else {
      const path = run.resolvePath(state, word);
      if (path === '/dev/stdout' || path === '/dev/stderr') {
        // Opening them again would empty a file to which they lead.
        if ((path === '/dev/stdout' ? context.output : context.errors) !== undefined)
          throw unsupportedSyntaxError(path, span);
        context = { ...context, [stream]: undefined };
      } else if (DISCARD_PATHS.test(path)) context = { ...context, [stream]: undefined };
      else {
        state = openForWriting(word, operator === '>>', state, context, run);
        context = { ...context, [stream]: path, open: [...context.open, path] };
      }
    }
  }
  if (inputPath !== undefined && context.open.includes(inputPath))
    throw unsupportedSyntaxError('<', undefined);
  // Error messages are not known.
  if (context.errors !== undefined) state = run.print(state, context.errors, toFileContent(unknownText()));
  return { state, context };
}

function openForWriting(
  word: Word,
  appends: boolean,
  state: ShellState,
  context: ShellContext,
  run: ShellRun,
): ShellState {
  const path = run.resolvePath(state, word);
  const existingKind = run.kindOf(state, path);
  if (existingKind === 'folder' || word.value.endsWith('/')) throw wouldFailError(word.outerSpan);
  const call = { name: '>', args: [], state, context, span: word.outerSpan, run };
  if (!appends || existingKind === 'absent') return run.writeFile(call, path, { kind: 'text', content: [] });
  return run.writeFile(call, path, { kind: 'text', content: run.readFile(state, word) });
}
