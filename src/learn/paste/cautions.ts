import { claimedSlotsOf } from '../../core/model/cluster-facts';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { sentinelNodes, sentinelViewsOf } from '../../core/model/topology';
import { hostArgIndex } from '../console/addresses';
import {
  type ClusterToolCall,
  describeConsoleLineDataLoss,
  nodesAtCallAddresses,
  parseClusterToolLine,
  whyClusterToolCannotRun,
} from '../console/cluster-tool-command';
import { findServerCommandInfo } from '../console/command-list';
import { maskPasswordsInLine } from '../console/hide-passwords';
import { matchesCommandName } from '../console/typed-command';
import type { MatchedPaste } from './paste-context';
import { mayNotBeCommand, type PastedCommand } from './pasted-command';
import { matchesArity } from './split-comment';

export const commandHasPassword = ({ line }: PastedCommand): boolean =>
  maskPasswordsInLine(line, new Set()).secrets.length > 0;

/** The console does not ask before these, since whoever types one has named the key. A tutorial's key may be the user's too. */
const DELETING_COMMAND_PATTERN =
  /^(?:del(?:ex)?|unlink|\w*getdel|hdel|[lsz]rem\w*|[lx]trim|x\w*del\w*|\w+\.(?:del|forget|clear))$/i;

/** Says why a pasted command is not ticked at first. It must be asked in the order of the text. */
export class PastedCommandChecker {
  /** Whether a command above has assigned slots. */
  #haveSlotsBeenAssigned = false;
  readonly #nodesWithSlots = new Set<NodeSnapshot | undefined>();
  #isClusterCreated = false;
  /** Whether a `--cluster create` above has more servers than there are nodes. */
  #isClusterCreateTooLarge = false;
  /** Whether a master is monitored after the SENTINEL MONITOR and REMOVE commands above, by node and master name. */
  readonly #isMonitoredByNodeAndName = new Map<string, boolean>();

  #previousCommand: PastedCommand | undefined;

  constructor(private readonly paste: MatchedPaste) {}

  noteClusterCreateTooLarge(): void {
    this.#isClusterCreateTooLarge = true;
  }

  findReasonToSkip(
    command: PastedCommand,
    node: NodeSnapshot | undefined,
    argumentNode: NodeSnapshot | undefined,
  ): Text | undefined {
    const { args } = command;
    const call = parseClusterToolLine(args);
    const previous = this.#previousCommand;
    this.#previousCommand = command;
    // A list of a command's forms begins with the one that has placeholders.
    const isInSyntaxList =
      previous &&
      previous.section === command.section &&
      /^(?:replicaof|slaveof) (?!no )\S+ \D/i.test(previous.line);
    if (isInSyntaxList && matchesCommandName(args, 'REPLICAOF NO', 'SLAVEOF NO'))
      return text('may only show the syntax');
    if (matchesCommandName(args, 'CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE')) {
      this.#haveSlotsBeenAssigned = true;
      this.#nodesWithSlots.add(node);
    }
    return (
      (mayNotBeCommand(command) ? undefined : this.#explainWrongShape(args)) ??
      describeWhyUncertain(command) ??
      this.#explainWrongArity(command) ??
      this.#explainDestructiveCommand(call?.subcommand === 'call' ? call.operands : args, args, node) ??
      (call?.subcommand === 'create' ? undefined : this.#explainMissingCluster(args)) ??
      (call ? this.#explainClusterToolCall(call) : node && this.#explainNoEffect(args, node, argumentNode))
    );
  }

  #explainWrongArity({ args, expectsError }: PastedCommand): Text | undefined {
    const listedCommand = findServerCommandInfo(this.paste.commandList, args);
    return listedCommand && !matchesArity(listedCommand, args) && !expectsError
      ? text('has the wrong number of arguments')
      : undefined;
  }

  #explainWrongShape(args: readonly string[]): Text | undefined {
    const isCluster = this.paste.topology.shape === 'cluster';
    if (matchesCommandName(args, 'SENTINEL') && sentinelNodes(this.paste.topology).length === 0)
      return text('this topology has no sentinels');
    if (matchesCommandName(args, 'REPLICAOF', 'SLAVEOF') && isCluster)
      return text('this topology is a cluster');
    return matchesCommandName(args, 'CLUSTER') && !isCluster
      ? text('this topology is not a cluster')
      : undefined;
  }

  /** @param sentArgs the command that reaches the servers */
  #explainDestructiveCommand(
    sentArgs: readonly string[],
    args: readonly string[],
    node: NodeSnapshot | undefined,
  ): Text | undefined {
    const { topology, commands } = this.paste;
    if (this.#haveSlotsBeenAssigned && matchesCommandName(sentArgs, 'CLUSTER FLUSHSLOTS', 'CLUSTER RESET'))
      return text('would take away the slots that were assigned above');
    if (
      DELETING_COMMAND_PATTERN.test(sentArgs[0] ?? '') ||
      (node && describeConsoleLineDataLoss({ args, node, topology }))
    )
      return text('can delete data');

    if (commands.length > 1 && matchesCommandName(sentArgs, 'SHUTDOWN', 'CLUSTER FORGET'))
      return text('takes a node out of service: run it by itself');
    return undefined;
  }

  #explainMissingCluster(args: readonly string[]): Text | undefined {
    const { shape, nodes } = this.paste.topology;
    if (!this.#isClusterCreateTooLarge || shape !== 'cluster' || matchesCommandName(args, 'CLUSTER'))
      return undefined;
    const hasSlots = this.#haveSlotsBeenAssigned || nodes.some((node) => claimedSlotsOf(node).length > 0);
    return hasSlots ? undefined : text('needs the cluster above, for which this topology has too few nodes');
  }

  #explainClusterToolCall(call: ClusterToolCall): Text | undefined {
    const why = whyClusterToolCannotRun(call, this.paste.topology);
    if (why || call.subcommand !== 'create') return why;
    const nodes = nodesAtCallAddresses(call, this.paste.topology);
    if (
      this.#isClusterCreated ||
      nodes.some((node) => node && (claimedSlotsOf(node).length > 0 || this.#nodesWithSlots.has(node)))
    )
      return text('these nodes are already in a cluster');
    this.#isClusterCreated = this.#haveSlotsBeenAssigned = nodes.every(Boolean);
    return undefined;
  }

  #explainNoEffect(
    args: readonly string[],
    node: NodeSnapshot,
    argumentNode: NodeSnapshot | undefined,
  ): Text | undefined {
    if (node === argumentNode && matchesCommandName(args, 'REPLICAOF', 'SLAVEOF', 'CLUSTER REPLICATE'))
      return text('{0} would replicate itself: choose another node', node.name);
    if (node === argumentNode && matchesCommandName(args, 'CLUSTER MEET'))
      return text('that is the node’s own address');
    if (
      this.#isClusterCreated &&
      matchesCommandName(args, 'CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE', 'CLUSTER REPLICATE')
    )
      return text('these nodes are already in a cluster');
    if (matchesCommandName(args, 'CLUSTER REPLICATE') && this.#nodesWithSlots.has(node))
      return text('{0} gets slots above, so it cannot become a replica', node.name);
    const [, , name = ''] = args;
    const key = `${node.name} ${name}`;
    const isMonitored =
      this.#isMonitoredByNodeAndName.get(key) ??
      sentinelViewsOf(node).some(({ masterName }) => masterName === name);
    if (matchesCommandName(args, 'SENTINEL SET', 'SENTINEL REMOVE') && !isMonitored)
      return text('{0} does not monitor {1} yet', node.name, name);
    if (!matchesCommandName(args, 'SENTINEL MONITOR', 'SENTINEL REMOVE')) return undefined;
    const isMonitor = matchesCommandName(args, 'SENTINEL MONITOR');
    this.#isMonitoredByNodeAndName.set(key, isMonitor);
    // Tutorials print the same sentinel.conf once for each sentinel.
    return isMonitor && isMonitored ? text('{0} already monitors {1}', node.name, name) : undefined;
  }
}

/** Describes what the text itself leaves unclear about a command. */
function describeWhyUncertain(command: PastedCommand): Text | undefined {
  const { line, args, uncertainty, sourceForm, database } = command;
  if (uncertainty === 'comment') return text('may be a comment');
  if (uncertainty === 'prose') return text('may be a sentence');
  if (uncertainty === 'reply') return text('may be a reply');
  if (uncertainty === 'unlisted') return text('the server does not list this command');
  if (uncertainty === 'sample') return text('may only show the syntax');
  if (uncertainty === 'unchecked') return text('may not be a command: no node has listed its commands');
  if (uncertainty === 'shell') return text('may be for a shell');

  if (uncertainty === 'quotes') return text('PowerShell and cmd read this line differently');
  if (Number.isNaN(database)) return text('its database is not known');
  const port = args[(hostArgIndex(args) ?? args.length) + 1];
  const isNumberMissing =
    (port !== undefined && !/^(?:\d+|one)$/i.test(port)) ||
    (matchesCommandName(args, 'SENTINEL MONITOR') && !/^\d+$/.test(args[5] ?? ''));
  const isPlaceholder = (word: string): boolean =>
    /^<\p{L}[\p{L}\w-]*>$/u.test(word) || (sourceForm === 'config' && word.includes('$'));
  // Our master's name has replaced these placeholders in the command's arguments.
  const isSyntaxExample = /^sentinel (?:\S+ <\w+ |failover <)|^info \[/i.test(line);
  if (isNumberMissing || isSyntaxExample || args.some(isPlaceholder)) return text('has a placeholder');
  if (/^(?:sentinel )?config set \S*announce-/i.test(args.join(' ')))
    return text('is for the author’s network');
  if (matchesCommandName(args, 'AUTH')) return text('the console logs in by itself');
  return matchesCommandName(args, 'CONFIG SET', 'SENTINEL', 'HELLO') && commandHasPassword(command)
    ? text('uses the password from the pasted text')
    : undefined;
}
