import { ownSlots } from '../../core/model/cluster-facts';
import { isCommand } from '../../core/model/parse/typed-command';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { sentinelNodes, viewsOf } from '../../core/model/topology';
import { addressAt } from '../console/addresses';
import {
  lossByLine,
  nodesOfCall,
  type ToolCall,
  toolCallIn,
  whyNoTool,
} from '../console/cluster-tool-command';
import { findCommand } from '../console/command-list';
import { maskLine } from '../console/hide-passwords';
import type { MatchedPaste } from './paste-setting';
import { mayBeNoCommand, type PastedCommand } from './pasted-command';
import { fits } from './split-comment';

export const hasPassword = ({ line }: PastedCommand): boolean => maskLine(line, new Set()).hidden.length > 0;

/** The console does not ask before these, since whoever types one has named the key. A tutorial's key may be the user's too. */
const DELETES =
  /^(?:del(?:ex)?|unlink|\w*getdel|hdel|[lsz]rem\w*|[lx]trim|x\w*del\w*|\w+\.(?:del|forget|clear))$/i;

/** Says why a pasted command is not ticked at first. It must be asked in the order of the text. */
export class Cautions {
  /** Whether a command above has assigned slots. */
  #hasSlots = false;
  readonly #withSlots = new Set<NodeSnapshot | undefined>();
  #isCreated = false;
  /** Whether a `--cluster create` above has more servers than there are nodes. */
  #isClusterMissing = false;
  /** What SENTINEL MONITOR and REMOVE above have done, by node and name of the master. */
  readonly #monitors = new Map<string, boolean>();

  #previous: PastedCommand | undefined;

  constructor(private readonly paste: MatchedPaste) {}

  noteMissingCluster(): void {
    this.#isClusterMissing = true;
  }

  about(
    command: PastedCommand,
    node: NodeSnapshot | undefined,
    target: NodeSnapshot | undefined,
  ): Text | undefined {
    const { words } = command;
    const call = toolCallIn(words);
    const previous = this.#previous;
    this.#previous = command;
    // A list of a command's forms begins with the one that has placeholders.
    const isInList =
      previous &&
      previous.visit === command.visit &&
      /^(?:replicaof|slaveof) (?!no )\S+ \D/i.test(previous.line);
    if (isInList && isCommand(words, 'REPLICAOF NO', 'SLAVEOF NO')) return text('may only show the syntax');
    if (isCommand(words, 'CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE')) {
      this.#hasSlots = true;
      this.#withSlots.add(node);
    }
    return (
      (mayBeNoCommand(command) ? undefined : this.#wrongShape(words)) ??
      doubtAbout(command) ??
      this.#wrongArity(command) ??
      this.#harm(call?.action === 'call' ? call.operands : words, words, node) ??
      (call?.action === 'create' ? undefined : this.#withoutCluster(words)) ??
      (call ? this.#ofTool(call) : node && this.#inVain(words, node, target))
    );
  }

  #wrongArity({ words, expectsError }: PastedCommand): Text | undefined {
    const listed = findCommand(this.paste.list, words);
    return listed && !fits(listed, words) && !expectsError
      ? text('has the wrong number of arguments')
      : undefined;
  }

  #wrongShape(words: readonly string[]): Text | undefined {
    const isCluster = this.paste.topology.shape === 'cluster';
    if (isCommand(words, 'SENTINEL') && sentinelNodes(this.paste.topology).length === 0)
      return text('this topology has no sentinels');
    if (isCommand(words, 'REPLICAOF', 'SLAVEOF') && isCluster) return text('this topology is a cluster');
    return isCommand(words, 'CLUSTER') && !isCluster ? text('this topology is not a cluster') : undefined;
  }

  /** @param sent what reaches the servers */
  #harm(sent: readonly string[], words: readonly string[], node: NodeSnapshot | undefined): Text | undefined {
    const { topology, commands } = this.paste;
    if (this.#hasSlots && isCommand(sent, 'CLUSTER FLUSHSLOTS', 'CLUSTER RESET'))
      return text('would take away the slots that were assigned above');
    if (DELETES.test(sent[0] ?? '') || (node && lossByLine({ words, node, topology })))
      return text('can delete data');

    if (commands.length > 1 && isCommand(sent, 'SHUTDOWN', 'CLUSTER FORGET'))
      return text('takes a node out of service: run it by itself');
    return undefined;
  }

  #withoutCluster(words: readonly string[]): Text | undefined {
    const { shape, nodes } = this.paste.topology;
    if (!this.#isClusterMissing || shape !== 'cluster' || isCommand(words, 'CLUSTER')) return undefined;
    const hasSlots = this.#hasSlots || nodes.some((node) => ownSlots(node).length > 0);
    return hasSlots ? undefined : text('needs the cluster above, for which this topology has too few nodes');
  }

  #ofTool(call: ToolCall): Text | undefined {
    const why = whyNoTool(call, this.paste.topology);
    if (why || call.action !== 'create') return why;
    const nodes = nodesOfCall(call, this.paste.topology);
    if (
      this.#isCreated ||
      nodes.some((node) => node && (ownSlots(node).length > 0 || this.#withSlots.has(node)))
    )
      return text('these nodes are already in a cluster');
    this.#isCreated = this.#hasSlots = nodes.every(Boolean);
    return undefined;
  }

  #inVain(words: readonly string[], node: NodeSnapshot, target: NodeSnapshot | undefined): Text | undefined {
    if (node === target && isCommand(words, 'REPLICAOF', 'SLAVEOF', 'CLUSTER REPLICATE'))
      return text('{0} would replicate itself: choose another node', node.name);
    if (node === target && isCommand(words, 'CLUSTER MEET')) return text('that is the node’s own address');
    if (this.#isCreated && isCommand(words, 'CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE', 'CLUSTER REPLICATE'))
      return text('these nodes are already in a cluster');
    if (isCommand(words, 'CLUSTER REPLICATE') && this.#withSlots.has(node))
      return text('{0} gets slots above, so it cannot become a replica', node.name);
    const [, , name = ''] = words;
    const key = `${node.name} ${name}`;
    const isMonitored =
      this.#monitors.get(key) ?? viewsOf(node).some(({ masterName }) => masterName === name);
    if (isCommand(words, 'SENTINEL SET', 'SENTINEL REMOVE') && !isMonitored)
      return text('{0} does not monitor {1} yet', node.name, name);
    if (!isCommand(words, 'SENTINEL MONITOR', 'SENTINEL REMOVE')) return undefined;
    const isMonitor = isCommand(words, 'SENTINEL MONITOR');
    this.#monitors.set(key, isMonitor);
    // Tutorials print the same sentinel.conf once for each sentinel.
    return isMonitor && isMonitored ? text('{0} already monitors {1}', node.name, name) : undefined;
  }
}

/** What the text itself leaves open. */
function doubtAbout(command: PastedCommand): Text | undefined {
  const { line, words, doubt, form, database } = command;
  if (doubt === 'comment') return text('may be a comment');
  if (doubt === 'prose') return text('may be a sentence');
  if (doubt === 'reply') return text('may be a reply');
  if (doubt === 'unlisted') return text('the server does not list this command');
  if (doubt === 'sample') return text('may only show the syntax');
  if (doubt === 'unchecked') return text('may not be a command: no node has listed its commands');
  if (doubt === 'shell') return text('may be for a shell');

  if (doubt === 'quotes') return text('PowerShell and cmd read this line differently');
  if (Number.isNaN(database)) return text('its database is not known');
  const port = words[(addressAt(words) ?? words.length) + 1];
  const isNumberMissing =
    (port !== undefined && !/^(?:\d+|one)$/i.test(port)) ||
    (isCommand(words, 'SENTINEL MONITOR') && !/^\d+$/.test(words[5] ?? ''));
  const isPlaceholder = (word: string): boolean =>
    /^<\p{L}[\p{L}\w-]*>$/u.test(word) || (form === 'config' && word.includes('$'));
  // Our master's name has replaced these in `words`.
  const isSyntax = /^sentinel (?:\S+ <\w+ |failover <)|^info \[/i.test(line);
  if (isNumberMissing || isSyntax || words.some(isPlaceholder)) return text('has a placeholder');
  if (/^(?:sentinel )?config set \S*announce-/i.test(words.join(' ')))
    return text('is for the author’s network');
  if (isCommand(words, 'AUTH')) return text('the console logs in by itself');
  return isCommand(words, 'CONFIG SET', 'SENTINEL', 'HELLO') && hasPassword(command)
    ? text('uses the password from the pasted text')
    : undefined;
}
