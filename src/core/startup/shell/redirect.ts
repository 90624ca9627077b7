import { toTracedFileContent } from '../content';
import { sourceSpanOf, type TracedWord } from '../traced';
import { commandWouldFailError, unsupportedSyntaxError } from '../unknown';
import { unknownTextPlaceholder } from '../unknown-text';
import { WordExpander } from './expand';
import type { ShellContext, ShellSimulation } from './shell-simulation';
import type { ShellState } from './state';
import type { ShellRedirection } from './syntax';

/** Writing to these paths changes nothing that a server reads. */
const DISCARD_PATHS = /^\/(?:dev\/null|proc\/1\/fd\/[12])$/;

/** Opens the files of a command's redirections, which happens before the command runs. @throws UnknownStart */
export function applyRedirections(
  redirections: readonly ShellRedirection[],
  startState: ShellState,
  outerContext: ShellContext,
  simulation: ShellSimulation,
): { readonly state: ShellState; readonly context: ShellContext } {
  let state = startState;
  let context = outerContext;
  let inputPath: string | undefined;
  for (const { descriptor, operator, target } of redirections) {
    const span = sourceSpanOf(target.source);
    const expander = new WordExpander(state, context, simulation);
    const hereDocument = operator === '<<' ? expander.expandValue(target.parts) : undefined;
    const words = hereDocument || operator === '>&' ? [] : expander.expandFields(target);
    // Whether an assignment in here lasts depends on the shell.
    if (expander.state !== state || words.length > 1) throw unsupportedSyntaxError(operator, span);
    const stream = descriptor === 1 ? 'stdoutPath' : 'stderrPath';
    const [word] = words;
    if (hereDocument) context = { ...context, stdin: toTracedFileContent(hereDocument) };
    else if (operator === '>&') {
      if (target.literalText !== '1' && target.literalText !== '2')
        throw unsupportedSyntaxError(operator, span);
      context = {
        ...context,
        [stream]: target.literalText === '1' ? context.stdoutPath : context.stderrPath,
      };
    } else if (!word) throw commandWouldFailError(span);
    else if (operator === '<') {
      inputPath = simulation.resolvePath(state, word);
      context = { ...context, stdin: simulation.readFile(state, word) };
    } else {
      const path = simulation.resolvePath(state, word);
      if (path === '/dev/stdout' || path === '/dev/stderr') {
        // Opening them again would empty a file to which they lead.
        if ((path === '/dev/stdout' ? context.stdoutPath : context.stderrPath) !== undefined)
          throw unsupportedSyntaxError(path, span);
        context = { ...context, [stream]: undefined };
      } else if (DISCARD_PATHS.test(path)) context = { ...context, [stream]: undefined };
      else {
        state = openForWriting(word, operator === '>>', state, context, simulation);
        context = { ...context, [stream]: path, pathsOpenForWriting: [...context.pathsOpenForWriting, path] };
      }
    }
  }
  if (inputPath !== undefined && context.pathsOpenForWriting.includes(inputPath))
    throw unsupportedSyntaxError('<', undefined);
  // Error messages are not known.
  if (context.stderrPath !== undefined)
    state = simulation.appendOutput(state, context.stderrPath, toTracedFileContent(unknownTextPlaceholder()));
  return { state, context };
}

function openForWriting(
  word: TracedWord,
  appends: boolean,
  state: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellState {
  const path = simulation.resolvePath(state, word);
  const existingKind = simulation.entryKindAt(state, path);
  if (existingKind === 'folder' || word.value.endsWith('/')) throw commandWouldFailError(word.spanWithQuotes);
  const call = { name: '>', args: [], state, context, span: word.spanWithQuotes, simulation };
  if (!appends || existingKind === 'absent')
    return simulation.writeFile(call, path, { kind: 'text', content: [] });
  return simulation.writeFile(call, path, { kind: 'text', content: simulation.readFile(state, word) });
}
