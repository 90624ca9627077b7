/** The programs whose effects are known, each with the options that are. */
import { baseName, containerPath, type FileState } from '../container';
import { type Content, charsOf, contentOf, joined, lengthOf } from '../content';
import { type Traced, untraced, type Word } from '../traced';
import { unlistedSyntax, wouldFail } from '../unknown';
import { isKnown, isOneValue, unknownText, unknownValue } from '../unknown-text';
import { type Options, optionsOf } from './options';
import { envsubst } from './printing';
import { type Call, type Handler, printing } from './run';
import { sed } from './sed';
import { outcomeOf } from './state';

function optionsIn({ name, args, span }: Call, plain: string, valued = ''): Options {
  const options = optionsOf(args, plain, valued);
  if (!options) throw unlistedSyntax(name, span);
  return options;
}

const inputOf = ({ context }: Call): Content => context.input ?? contentOf(unknownText());

/** A line with a value that only the running container knows. */
export const answer = (): Traced => unknownValue().concat(untraced('\n'));

const cat: Handler = (call) => {
  const { state, context, run, span } = call;
  const { operands } = optionsIn(call, '');
  if (operands.length === 0) return { ok: run.print(state, context.output, inputOf(call)) };
  const paths = operands.map((word) => run.path(state, word));
  if (paths.some((path) => path === context.output)) throw unlistedSyntax('cat', span);
  const isUnseen = paths.some((path) => run.file(state, path).kind === 'unseen');
  // As in `$(cat /run/secrets/password)`.
  if (isUnseen && operands.length === 1 && context.output?.startsWith('value:'))
    return printing(call, answer(), undefined);
  let content: Content = [];
  for (const word of operands) {
    content = joined(content, run.read(state, word));
    run.budget.spend(content.length + (content.at(-1)?.text.length ?? 0));
  }
  return outcomeOf(run.print(state, context.output, content), isUnseen ? undefined : true);
};

const tee: Handler = (call) => {
  const { context, run } = call;
  const { flags, operands } = optionsIn(call, 'a');
  const [word] = operands;
  if (!word || operands.length > 1) throw unlistedSyntax('tee', call.span);
  const path = run.path(call.state, word);
  const kind = run.kindOf(call.state, path);
  if (kind === 'folder') throw wouldFail(call.span);
  const old = flags === '' || kind === 'absent' ? [] : run.read(call.state, word);
  const opened = run.write(call, path, { kind: 'text', content: old });
  return { ok: run.print(run.print(opened, path, inputOf(call)), context.output, inputOf(call)) };
};

/** `cp` and `mv`, for one file. */
const copy: Handler = (call) => {
  const { name, state, run, span } = call;
  const { flags, operands } = optionsIn(call, name === 'cp' ? 'fnp' : 'f');
  const [from, to] = operands;
  if (!from || !to || operands.length > 2) throw unlistedSyntax(name, span);
  const source = run.path(state, from);
  const target = targetOf(source, to, call);
  const content = run.read(state, from);
  const isSeen = run.file(state, source).kind === 'text';
  const old = flags.includes('n') ? run.file(state, target).kind : run.kindOf(state, target);
  if (source === target || old === 'folder') throw wouldFail(span);
  // Versions of cp disagree on whether that is a failure.
  if (flags.includes('n') && old !== 'absent')
    return outcomeOf(old === 'text' ? state : run.write(call, target, { kind: 'unseen' }), undefined);
  const file: FileState = isSeen ? { kind: 'text', content } : { kind: 'unseen' };
  const copied = run.write(call, target, file, name === 'mv' ? 'replace' : undefined);
  const after =
    name === 'mv' ? run.write({ ...call, state: copied }, source, { kind: 'absent' }, 'replace') : copied;
  if (!isSeen && name === 'mv') throw unlistedSyntax(name, span);
  return outcomeOf(after, isSeen || undefined);
};

function targetOf(source: string, to: Word, { name, state, run, span }: Call): string {
  const path = run.path(state, to);
  const isNamedAsFolder = to.value.endsWith('/') || path === state.folder;
  const isNamedAsFile = !isNamedAsFolder && /\.(?:conf|acl|tmp|sh)$/.test(path) && !state.files.has(path);
  const kind = isNamedAsFile ? 'text' : run.kindOf(state, path);
  if (kind === 'folder' || (isNamedAsFolder && kind === 'unseen'))
    return containerPath(path, baseName(source));
  if (isNamedAsFolder || (kind === 'unseen' && !state.files.has(path))) throw unlistedSyntax(name, span);
  return path;
}

const rm: Handler = (call) => {
  const { flags, operands } = optionsIn(call, 'f');
  let { state } = call;
  for (const word of operands) {
    const path = call.run.path(state, word);
    if (call.run.kindOf(state, path) === 'folder') throw wouldFail(call.span);
    state = call.run.write({ ...call, state }, path, { kind: 'absent' }, 'replace');
  }
  return outcomeOf(state, flags !== '' || undefined);
};

const touch: Handler = (call) => {
  let { state } = call;
  for (const word of optionsIn(call, '').operands) {
    const path = call.run.path(state, word);
    if (call.run.kindOf(state, path) === 'absent')
      state = call.run.write({ ...call, state }, path, { kind: 'text', content: [] });
  }
  return outcomeOf(state, undefined);
};

const mkdir: Handler = (call) => {
  const { run } = call;
  const { flags, operands } = optionsIn(call, 'p', 'm');
  let { state } = call;
  for (const word of operands) {
    const parts = run.path(state, word).split('/');
    run.budget.spend(parts.length * word.value.length);
    for (let length = flags.includes('p') ? 2 : parts.length; length <= parts.length; length++) {
      const path = parts.slice(0, length).join('/');
      const kind = run.kindOf(state, path);
      if (kind === 'text') throw wouldFail(call.span);
      if (kind === 'absent') state = run.write({ ...call, state }, path, { kind: 'folder' });
      else if (length === parts.length) state = run.withFile(state, path, { kind: 'folder' });
    }
  }
  return outcomeOf(state, undefined);
};

/** A program that changes no file, prints nothing, and may fail. */
const silent =
  (plain: string): Handler =>
  (call) => {
    optionsIn(call, plain);
    return outcomeOf(call.state, undefined);
  };

/** A program that changes no file with any option, and tells something about the container or its network. */
const asking: Handler = (call) => printing(call, answer(), undefined);

/** The same, but what it prints may be anything. */
const listing: Handler = (call) => printing(call, unknownText(), undefined);

const only =
  (isListed: (args: readonly string[]) => boolean, handler: Handler): Handler =>
  (call) => {
    if (!isListed(call.args.map(({ value }) => value))) throw unlistedSyntax(call.name, call.span);
    return handler(call);
  };

/**
 * A program that changes no file, and prints a part of its input. A part of one value is one value.
 * @param operands how many it has if it reads its standard input
 */
const filter =
  (plain: string, valued: string, operands: number): Handler =>
  (call) => {
    const options = optionsOf(call.args, plain, valued);
    const input = inputOf(call);
    call.run.budget.spend(input.length === 1 ? lengthOf(input) : 1);
    const isValue = input.length === 1 && isOneValue(charsOf(input).filter(({ char }) => char !== '\n'));
    if (call.name === 'grep' && options?.flags.includes('q')) return outcomeOf(call.state, undefined);
    const isPart = isValue && options?.operands.length === operands && call.args.every(isKnown);
    return printing(call, isPart ? answer() : unknownText(), undefined);
  };

/** Any other program of awk may write files. */
const PRINTS_FIELD = /^(?:\/[\w .:^]*\/|NR==\d+|END)?\{print\$(?:\d+|NF)(?:;exit)?;?\}$/;

const awk = only(
  (args) => {
    const [program = '', ...files] = args.slice(args[0] === '-F' ? 2 : args[0]?.startsWith('-F') ? 1 : 0);
    return PRINTS_FIELD.test(program.replaceAll(' ', '')) && files.every((file) => !file.startsWith('-'));
  },
  filter('', 'F', 1),
);

export const PROGRAMS: ReadonlyMap<string, Handler> = new Map<string, Handler>([
  ['cat', cat],
  ['tee', tee],
  ['cp', copy],
  ['mv', copy],
  ['rm', rm],
  ['touch', touch],
  ['mkdir', mkdir],
  ['sed', sed],
  ['envsubst', envsubst],
  ['chmod', silent('Rf')],
  ['chown', silent('Rfh')],
  ['chgrp', silent('Rfh')],
  ['sleep', silent('')],
  [
    'yes',
    only(
      (args) => args.join() === 'yes',
      (call) => printing(call, untraced('yes\n').concat(unknownText()), undefined),
    ),
  ],
  ['getent', asking],
  ['nslookup', asking],
  ['dig', asking],
  ['ping', asking],
  ['id', asking],
  ['whoami', asking],
  ['nproc', asking],
  ['hostname', only((args) => args.every((one) => /^-[fiIs]$/.test(one)), asking)],
  [
    'nc',
    only(
      (args) => args.some((one) => /^-[vn]?z[vn]?$/.test(one)) && !args.some((one) => /^-\w*[ceo]/.test(one)),
      listing,
    ),
  ],
  ['date', listing],
  ['expr', only((args) => args.length === 3 && /^[-+]$/.test(args[1] ?? ''), asking)],
  ['ls', listing],
  ['seq', listing],
  ['sysctl', listing],
  ['grep', filter('EFioqsvw', 'm', 1)],
  ['head', filter('0123456789', 'cn', 0)],
  ['tail', filter('0123456789', 'cn', 0)],
  ['cut', filter('', 'cdf', 0)],
  ['tr', filter('d', '', 1)],
  ['wc', filter('clw', '', 0)],
  ['awk', awk],
]);
