import { ownSlots } from '../../core/model/cluster-facts';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { sentinelNodes, sentinelViewsOf } from '../../core/model/topology';
import { hostArgIndex } from '../console/addresses';
import {
  type ClusterToolCall,
  describeLineDataLoss,
  nodesOfCall,
  parseClusterToolLine,
  whyClusterToolCannotRun,
} from '../console/cluster-tool-command';
import { findCommand } from '../console/command-list';
import { maskLine } from '../console/hide-passwords';
import { isCommand } from '../console/typed-command';
import type { MatchedPaste } from './paste-context';
import { mayBeNoCommand, type PastedCommand } from './pasted-command';
import { matchesArity } from './split-comment';

export const commandHasPassword = ({ line }: PastedCommand): boolean =>
  maskLine(line, new Set()).secrets.length > 0;

/** The console does not ask before these, since whoever types one has named the key. A tutorial's key may be the user's too. */
const DELETING_COMMAND_PATTERN =
  /^(?:del(?:ex)?|unlink|\w*getdel|hdel|[lsz]rem\w*|[lx]trim|x\w*del\w*|\w+\.(?:del|forget|clear))$/i;

/** Says why a pasted command is not ticked at first. It must be asked in the order of the text. */
export class PasteCautions {
  /** Whether a command above has assigned slots. */
  #hasSlots = false;
  readonly #nodesWithSlots = new Set<NodeSnapshot | undefined>();
  #isClusterCreated = false;
  /** Whether a `--cluster create` above has more servers than there are nodes. */
  #isClusterMissing = false;
  /** Whether a master is monitored after the SENTINEL MONITOR and REMOVE commands above, by node and master name. */
  readonly #monitors = new Map<string, boolean>();

  #previous: PastedCommand | undefined;

  constructor(private readonly paste: MatchedPaste) {}

  noteMissingCluster(): void {
    this.#isClusterMissing = true;
  }

  cautionFor(
    command: PastedCommand,
    node: NodeSnapshot | undefined,
    target: NodeSnapshot | undefined,
  ): Text | undefined {
    const { args } = command;
    const call = parseClusterToolLine(args);
    const previous = this.#previous;
    this.#previous = command;
    // A list of a command's forms begins with the one that has placeholders.
    const isInSyntaxList =
      previous &&
      previous.visit === command.visit &&
      /^(?:replicaof|slaveof) (?!no )\S+ \D/i.test(previous.line);
    if (isInSyntaxList && isCommand(args, 'REPLICAOF NO', 'SLAVEOF NO'))
      return text('may only show the syntax');
    if (isCommand(args, 'CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE')) {
      this.#hasSlots = true;
      this.#nodesWithSlots.add(node);
    }
    return (
      (mayBeNoCommand(command) ? undefined : this.#explainWrongShape(args)) ??
      describeDoubt(command) ??
      this.#explainWrongArity(command) ??
      this.#explainHarm(call?.action === 'call' ? call.operands : args, args, node) ??
      (call?.action === 'create' ? undefined : this.#explainMissingCluster(args)) ??
      (call ? this.#explainClusterToolCall(call) : node && this.#explainNoEffect(args, node, target))
    );
  }

  #explainWrongArity({ args, expectsError }: PastedCommand): Text | undefined {
    const listedCommand = findCommand(this.paste.list, args);
    return listedCommand && !matchesArity(listedCommand, args) && !expectsError
      ? text('has the wrong number of arguments')
      : undefined;
  }

  #explainWrongShape(args: readonly string[]): Text | undefined {
    const isCluster = this.paste.topology.shape === 'cluster';
    if (isCommand(args, 'SENTINEL') && sentinelNodes(this.paste.topology).length === 0)
      return text('this topology has no sentinels');
    if (isCommand(args, 'REPLICAOF', 'SLAVEOF') && isCluster) return text('this topology is a cluster');
    return isCommand(args, 'CLUSTER') && !isCluster ? text('this topology is not a cluster') : undefined;
  }

  /** @param sentArgs the command that reaches the servers */
  #explainHarm(
    sentArgs: readonly string[],
    args: readonly string[],
    node: NodeSnapshot | undefined,
  ): Text | undefined {
    const { topology, commands } = this.paste;
    if (this.#hasSlots && isCommand(sentArgs, 'CLUSTER FLUSHSLOTS', 'CLUSTER RESET'))
      return text('would take away the slots that were assigned above');
    if (
      DELETING_COMMAND_PATTERN.test(sentArgs[0] ?? '') ||
      (node && describeLineDataLoss({ args, node, topology }))
    )
      return text('can delete data');

    if (commands.length > 1 && isCommand(sentArgs, 'SHUTDOWN', 'CLUSTER FORGET'))
      return text('takes a node out of service: run it by itself');
    return undefined;
  }

  #explainMissingCluster(args: readonly string[]): Text | undefined {
    const { shape, nodes } = this.paste.topology;
    if (!this.#isClusterMissing || shape !== 'cluster' || isCommand(args, 'CLUSTER')) return undefined;
    const hasSlots = this.#hasSlots || nodes.some((node) => ownSlots(node).length > 0);
    return hasSlots ? undefined : text('needs the cluster above, for which this topology has too few nodes');
  }

  #explainClusterToolCall(call: ClusterToolCall): Text | undefined {
    const why = whyClusterToolCannotRun(call, this.paste.topology);
    if (why || call.action !== 'create') return why;
    const nodes = nodesOfCall(call, this.paste.topology);
    if (
      this.#isClusterCreated ||
      nodes.some((node) => node && (ownSlots(node).length > 0 || this.#nodesWithSlots.has(node)))
    )
      return text('these nodes are already in a cluster');
    this.#isClusterCreated = this.#hasSlots = nodes.every(Boolean);
    return undefined;
  }

  #explainNoEffect(
    args: readonly string[],
    node: NodeSnapshot,
    target: NodeSnapshot | undefined,
  ): Text | undefined {
    if (node === target && isCommand(args, 'REPLICAOF', 'SLAVEOF', 'CLUSTER REPLICATE'))
      return text('{0} would replicate itself: choose another node', node.name);
    if (node === target && isCommand(args, 'CLUSTER MEET')) return text('that is the node’s own address');
    if (
      this.#isClusterCreated &&
      isCommand(args, 'CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE', 'CLUSTER REPLICATE')
    )
      return text('these nodes are already in a cluster');
    if (isCommand(args, 'CLUSTER REPLICATE') && this.#nodesWithSlots.has(node))
      return text('{0} gets slots above, so it cannot become a replica', node.name);
    const [, , name = ''] = args;
    const key = `${node.name} ${name}`;
    const isMonitored =
      this.#monitors.get(key) ?? sentinelViewsOf(node).some(({ masterName }) => masterName === name);
    if (isCommand(args, 'SENTINEL SET', 'SENTINEL REMOVE') && !isMonitored)
      return text('{0} does not monitor {1} yet', node.name, name);
    if (!isCommand(args, 'SENTINEL MONITOR', 'SENTINEL REMOVE')) return undefined;
    const isMonitor = isCommand(args, 'SENTINEL MONITOR');
    this.#monitors.set(key, isMonitor);
    // Tutorials print the same sentinel.conf once for each sentinel.
    return isMonitor && isMonitored ? text('{0} already monitors {1}', node.name, name) : undefined;
  }
}

/** Describes what the text itself leaves unclear about a command. */
function describeDoubt(command: PastedCommand): Text | undefined {
  const { line, args, doubt, form, database } = command;
  if (doubt === 'comment') return text('may be a comment');
  if (doubt === 'prose') return text('may be a sentence');
  if (doubt === 'reply') return text('may be a reply');
  if (doubt === 'unlisted') return text('the server does not list this command');
  if (doubt === 'sample') return text('may only show the syntax');
  if (doubt === 'unchecked') return text('may not be a command: no node has listed its commands');
  if (doubt === 'shell') return text('may be for a shell');

  if (doubt === 'quotes') return text('PowerShell and cmd read this line differently');
  if (Number.isNaN(database)) return text('its database is not known');
  const port = args[(hostArgIndex(args) ?? args.length) + 1];
  const isNumberMissing =
    (port !== undefined && !/^(?:\d+|one)$/i.test(port)) ||
    (isCommand(args, 'SENTINEL MONITOR') && !/^\d+$/.test(args[5] ?? ''));
  const isPlaceholder = (word: string): boolean =>
    /^<\p{L}[\p{L}\w-]*>$/u.test(word) || (form === 'config' && word.includes('$'));
  // Our master's name has replaced these placeholders in the command's arguments.
  const isSyntax = /^sentinel (?:\S+ <\w+ |failover <)|^info \[/i.test(line);
  if (isNumberMissing || isSyntax || args.some(isPlaceholder)) return text('has a placeholder');
  if (/^(?:sentinel )?config set \S*announce-/i.test(args.join(' ')))
    return text('is for the author’s network');
  if (isCommand(args, 'AUTH')) return text('the console logs in by itself');
  return isCommand(args, 'CONFIG SET', 'SENTINEL', 'HELLO') && commandHasPassword(command)
    ? text('uses the password from the pasted text')
    : undefined;
}
