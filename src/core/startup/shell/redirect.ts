/** Opens the files of a command's redirections, which happens before the command runs. */
import { contentOf } from '../content';
import { spanOf, unknownText, type Word } from '../traced';
import { unlistedSyntax, wouldFail } from '../unknown';
import { Expander } from './expand';
import type { Context, Run } from './run';
import type { State } from './state';
import type { Redirection } from './syntax';

/** Writing to these changes nothing that a server reads. */
const NOWHERE = /^\/(?:dev\/null|proc\/1\/fd\/[12])$/;

/** @throws Unknown */
export function redirected(
  redirections: readonly Redirection[],
  start: State,
  outer: Context,
  run: Run,
): { readonly state: State; readonly context: Context } {
  let state = start;
  let context = outer;
  let inputPath: string | undefined;
  for (const { descriptor, operator, target } of redirections) {
    const span = spanOf(target.source);
    const expander = new Expander(state, context, run);
    const document = operator === '<<' ? expander.value(target.parts) : undefined;
    const words = document || operator === '>&' ? [] : expander.fields(target);
    // Whether an assignment in here lasts depends on the shell.
    if (expander.state !== state || words.length > 1) throw unlistedSyntax(operator, span);
    const stream = descriptor === 1 ? 'output' : 'errors';
    const [word] = words;
    if (document) context = { ...context, input: contentOf(document) };
    else if (operator === '>&') {
      if (target.plain !== '1' && target.plain !== '2') throw unlistedSyntax(operator, span);
      context = { ...context, [stream]: target.plain === '1' ? context.output : context.errors };
    } else if (!word) throw wouldFail(span);
    else if (operator === '<') {
      inputPath = run.path(state, word);
      context = { ...context, input: run.read(state, word) };
    } else {
      const path = run.path(state, word);
      if (path === '/dev/stdout' || path === '/dev/stderr') {
        // Opening them again would empty a file to which they lead.
        if ((path === '/dev/stdout' ? context.output : context.errors) !== undefined)
          throw unlistedSyntax(path, span);
        context = { ...context, [stream]: undefined };
      } else if (NOWHERE.test(path)) context = { ...context, [stream]: undefined };
      else {
        state = opened(word, operator === '>>', state, context, run);
        context = { ...context, [stream]: path, open: [...context.open, path] };
      }
    }
  }
  if (inputPath !== undefined && context.open.includes(inputPath)) throw unlistedSyntax('<', undefined);
  // Error messages are not known.
  if (context.errors !== undefined) state = run.print(state, context.errors, contentOf(unknownText()));
  return { state, context };
}

function opened(word: Word, appends: boolean, state: State, context: Context, run: Run): State {
  const path = run.path(state, word);
  const old = run.kindOf(state, path);
  if (old === 'folder' || word.value.endsWith('/')) throw wouldFail(word.outer);
  const call = { name: '>', args: [], state, context, span: word.outer, run };
  if (!appends || old === 'absent') return run.write(call, path, { kind: 'text', content: [] });
  return run.write(call, path, { kind: 'text', content: run.read(state, word) });
}
