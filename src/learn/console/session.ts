import { once } from 'node:events';
import type { Application } from '../../core/application';
import { hidesFindings } from '../../core/model/exercise-steps';
import { Cancelled, errorMessage, Failure, throwIfCancelled, withCause } from '../../core/model/failure';
import { MASK } from '../../core/model/mask';
import type { OperationContext } from '../../core/model/operation-context';
import { decode, isCommand } from '../../core/model/parse/typed-command';
import { keySlotOfBytes } from '../../core/model/slots/key-slot';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { ConsoleConnection } from '../../core/redis/console-connection';
import type { Target } from '../../core/redis/dial';
import { ConnectionLost } from '../../core/redis/reply';
import type { ReadReply } from '../../core/redis/reply-reader';
import { runOperation } from '../../topologies/run-operation';
import { consequencesOf } from '../../topologies/start-stop/node-consequences';
import { collectEvidence } from '../exercises/exercise-evidence';
import { type Transcript, transcriptOf } from '../exercises/transcript';
import { type Redirection, redirectionIn } from './addresses';
import { runClusterTool } from './cluster-tool';
import {
  lossByLine,
  nodesOfCall,
  onlyReads,
  type ToolCall,
  toolCallIn,
  whyNoTool,
} from './cluster-tool-command';
import { splitLine, type Typed } from './command-line';
import { findCommand, type ListedCommand } from './command-list';
import { type ConsoleEntry, info, type KeyStop, type Note, warning } from './entry';
import { explainError } from './explain-error';
import { type MaskedLine, maskLine, maskReply } from './hide-passwords';
import { Observer } from './observer';
import { mayWrite, needsLock, whyTerminal } from './precautions';
import { printReply } from './print-reply';
import { coversOneNode, noteOnReply } from './reply-note';
import { ConsoleStream, isStream, STREAM_LIMITS } from './stream';

/** Asks the user. @throws Cancelled if the answer is no */
export type Confirm = (question: Text, remarks: readonly Text[]) => Promise<void>;

/** Nodes that disagree about a slot would otherwise send a command back and forth. */
const MAX_REDIRECTIONS = 5;

/** How often the growing output of redis-cli is shown, ms. */
const OUTPUT_MS = 300;

/** One command on its way. */
interface Attempt extends Typed {
  readonly command: readonly Uint8Array[];
  readonly masked: MaskedLine;
  readonly signal: AbortSignal;
  readonly redirections: (Redirection & { readonly from: NodeSnapshot })[];
  /** Pasted commands follow each other without a pause, so each waits until its effect is known. */
  readonly isPasted: boolean;
  /** From now on, a server may have executed it. */
  isSent: boolean;
  /** Why the last redirection was not followed. */
  unfollowed?: Text;
}

/** A topology's console: runs one command at a time on each node, and writes what came of it to the transcript. */
export class ConsoleSession {
  readonly #app: Application;
  readonly #id: string;
  readonly #confirm: Confirm;
  readonly #transcript: Transcript;
  readonly #observer: Observer;
  /** By node name. */
  readonly #connections = new Map<string, ConsoleConnection>();
  /** For redirected commands, by the names of both nodes. The other node's own connection may be blocked. */
  readonly #detours = new Map<string, ConsoleConnection>();
  readonly #passwords = new Set<string>();
  /** By node id. */
  readonly #running = new Map<string, AbortController>();
  /** By entry id. */
  readonly #streams = new Map<string, AbortController>();
  /** Resolves when the commands that lock the topology have ended. */
  #locking: Promise<unknown> = Promise.resolve();
  #unsent = '';
  #mayWrite = false;
  #isClosed = false;

  constructor(app: Application, topologyId: string, confirm: Confirm) {
    this.#app = app;
    this.#id = topologyId;
    this.#confirm = confirm;
    this.#transcript = transcriptOf(app.monitor, topologyId);
    this.#observer = new Observer(app.monitor);
  }

  /** @throws Failure */
  commands(nodeId: string): Promise<readonly ListedCommand[]> {
    return this.#observer.commands(this.#find(nodeId).node);
  }

  /**
   * Sends the earlier entries again: VS Code discards the page of a dashboard that is out of sight.
   * @returns what was in that page's input, without passwords
   * @throws Failure
   */
  async replay(): Promise<string> {
    // Read it first: while the entries load, the new page may replace it with its own input.
    const unsent = this.#unsent;
    await this.#transcript.replay();
    return unsent
      .split('\n')
      .map((line) => maskLine(line, this.#passwords).line)
      .join('\n');
  }

  keepUnsent(lines: string): void {
    this.#unsent = lines;
  }

  /**
   * Runs a line, and resolves with its entry once there is a reply. A follow-up or a stream may change the entry later.
   * @throws Failure if the node is gone, its login cannot be read, or another command is running on it
   */
  async run(nodeId: string, line: string, { isPasted = false } = {}): Promise<ConsoleEntry> {
    if (this.#running.has(nodeId)) throw new Failure(text('Another command is still running.'));
    const running = new AbortController();
    this.#running.set(nodeId, running);
    try {
      return await this.#run(nodeId, line, isPasted, running);
    } finally {
      this.#running.delete(nodeId);
      // A connection may have been opening when the console was closed.
      if (this.#isClosed) this.close();
      else
        this.#transcript.setModes(
          Object.fromEntries([...this.#connections].map(([name, { state }]) => [name, state])),
        );
    }
  }

  cancel(nodeId: string): void {
    this.#running.get(nodeId)?.abort();
  }

  stopStream(entryId: string): void {
    this.#streams.get(entryId)?.abort();
  }

  close(): void {
    this.#isClosed = true;
    for (const one of [...this.#running.values(), ...this.#streams.values()]) one.abort();
    this.#observer.close();
    for (const connection of [...this.#connections.values(), ...this.#detours.values()]) connection.close();
    this.#transcript.setModes({});
  }

  async #run(
    nodeId: string,
    line: string,
    isPasted: boolean,
    running: AbortController,
  ): Promise<ConsoleEntry> {
    const { signal } = running;
    const { monitor } = this.#app;
    const command = splitLine(line) ?? [];
    const words = command.map(decode);
    // What a command would destroy, and the step that it belongs to, may depend on the command before it.
    const { topology: polled } = this.#find(nodeId);
    if (
      polled.exercise ||
      needsLock(words) ||
      toolCallIn(words) ||
      isCommand(words, 'SHUTDOWN', 'DEBUG', 'CONFIG SET') ||
      coversOneNode({ words, topology: polled })
    )
      await monitor.askAll(this.#id);
    await collectEvidence(monitor, this.#id);
    if (isPasted) await this.#observer.awaitGossip({ words, ...this.#find(nodeId) }, signal);
    const { node, topology } = this.#find(nodeId);
    const login = await monitor.targetTo(nodeId)?.login?.();
    if (login) this.#passwords.add(login.password);
    const masked = maskLine(line, this.#passwords);
    const { mode } = this.#connection(node);
    const step = topology.exercise?.done;
    const entry = this.#transcript.add({
      by: 'user',
      step,
      node: node.name,
      mode,
      line: masked.line,
      state: 'running',
      reply: [],
    });
    const attempt: Attempt = {
      words,
      node,
      topology,
      command,
      masked,
      signal,
      redirections: [],
      isPasted,
      isSent: false,
    };
    const refusal = refusalOf(attempt);
    if (refusal) return this.#transcript.update(entry, { state: 'failed', note: refusal });
    try {
      await this.#askFirst(attempt);
      const call = toolCallIn(words);
      if (call) return await this.#runTool(entry, attempt, call);
      if (isStream(words)) return await this.#stream(entry, attempt, running);
      const exclusive = this.#connection(node).executedBy(words).some(needsLock);
      const leavesNothing =
        topology.temporary !== undefined && !mayWrite(words, await this.#observer.commands(node));
      const read = await this.#operate(attempt, { exclusive, leavesNothing }, (own) =>
        this.#send(attempt, own),
      );
      return await this.#show(entry, attempt, read);
    } catch (error) {
      return this.#transcript.update(entry, withoutReply(attempt, error));
    }
  }

  async #runTool(begun: ConsoleEntry, attempt: Attempt, call: ToolCall): Promise<ConsoleEntry> {
    const { node, topology } = attempt;
    this.#target(node);
    const exclusive = call.action === 'call' ? needsLock(call.operands) : !onlyReads(call);
    const effects = { exclusive, leavesNothing: onlyReads(call) };
    let entry = begun;
    let output: Partial<ConsoleEntry> = {};
    let shownAt = 0;
    const onOutput = (reply: readonly string[], isCut: boolean): void => {
      output = { reply, isCut };
      if (Date.now() - shownAt < OUTPUT_MS) return;
      shownAt = Date.now();
      entry = this.#transcript.update(entry, output);
    };
    try {
      const code = await this.#operate(attempt, effects, async (own) => {
        await own.proveLock?.();
        attempt.isSent = true;
        const run = { call, node, topology, passwords: this.#passwords, signal: own.signal, onOutput };
        return runClusterTool(this.#app.monitor, run);
      });
      await this.#app.monitor.askAll(this.#id);
      const note = code === 0 ? undefined : warning(text('redis-cli exited with code {0}.', code));
      return this.#transcript.update(entry, { ...output, state: code === 0 ? 'done' : 'failed', note });
    } catch (error) {
      if (!(error instanceof Cancelled && attempt.isSent))
        return this.#transcript.update(entry, { ...withoutReply(attempt, error), ...output });
      const note = warning(
        text('Canceled. redis-cli may have done a part of its work, and left a slot open.'),
      );
      return this.#transcript.update(entry, { ...output, state: 'failed', note });
    }
  }

  #operate<T>(
    { topology, signal }: Attempt,
    effects: { readonly exclusive: boolean; readonly leavesNothing: boolean },
    act: (operation: OperationContext) => Promise<T>,
  ): Promise<T> {
    const shown = { doing: text('A command in the console'), duringPartition: true, ...effects };
    const run = () => runOperation(this.#app, topology, shown, { signal, step: () => {} }, act);
    return effects.exclusive ? this.#inTurn(run, signal) : run();
  }

  /** A command on another node may still hold the lock, which would refuse this one. */
  #inTurn<T>(send: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const earlier = this.#locking;
    const turn = signal.aborted ? Promise.resolve() : Promise.race([earlier, once(signal, 'abort')]);
    const sent = turn.then(() => {
      throwIfCancelled(signal);
      return send();
    });
    // Without its results, which would keep every earlier reply in memory.
    this.#locking = Promise.allSettled([earlier, sent]).then(() => undefined);
    return sent;
  }

  async #askFirst(attempt: Attempt): Promise<void> {
    const { words, node, topology, masked } = attempt;
    const loss = lossByLine(attempt);
    const call = toolCallIn(words);
    const stopping = isCommand(call?.operands ?? words, 'SHUTDOWN')
      ? await consequencesOf(this.#app.monitor, 'stop', call ? dataNodes(topology) : [node])
      : undefined;
    const isFirstWrite =
      topology.origin !== 'created' &&
      !this.#mayWrite &&
      !(call && onlyReads(call)) &&
      mayWrite(words, await this.#observer.commands(node));
    const remarks = [...(loss ? [loss] : []), ...(stopping?.warnings ?? [])];
    if (isFirstWrite)
      remarks.push(
        text(
          '{0} was created elsewhere. If you confirm, later writes from this console are allowed too.',
          topology.name,
        ),
      );
    if (remarks.length === 0) return;
    const shown = masked.line.length > 60 ? `${masked.line.slice(0, 60)}…` : masked.line;
    await this.#confirm(text('Run “{0}” on {1}?', shown, node.name), remarks);
    this.#mayWrite ||= isFirstWrite;
  }

  /** A stream has its own connection, so that the node still takes commands, such as the PUBLISH to try it with. */
  async #stream(entry: ConsoleEntry, attempt: Attempt, stop: AbortController): Promise<ConsoleEntry> {
    const { node, words, signal } = attempt;
    if (this.#streams.size >= STREAM_LIMITS.atOnce)
      throw new Failure(
        text('{0} commands are already listening for messages. Stop one of them first', this.#streams.size),
      );
    const connection = new ConsoleConnection();
    try {
      if (!(await connection.openLike(this.#connection(node), this.#target(node), signal)))
        throw new Failure(text('{0} no longer accepts the login that you entered with AUTH', node.name));
      const pollers = isCommand(words, 'MONITOR') ? await this.#observer.pollers(node) : [];
      throwIfCancelled(signal);
      this.#streams.set(entry.id, stop);
      signal.addEventListener('abort', () => this.#streams.delete(entry.id));
      attempt.isSent = true;
      const source = { ...attempt, connection, pollers, passwords: this.#passwords };
      const begun = await new ConsoleStream(source, this.#transcript, entry).start(stop);
      return 'id' in begun ? begun : await this.#show(entry, attempt, begun);
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** Follows redirections as `redis-cli -c` does, but only to the topology's own nodes. */
  async #send(attempt: Attempt, { proveLock }: OperationContext): Promise<ReadReply> {
    const { command, words, topology, redirections, signal } = attempt;
    const own = this.#connection(attempt.node);
    await own.open(this.#target(attempt.node));
    for (let { node } = attempt, connection = own; ;) {
      if (redirections.at(-1)?.kind === 'ASK') await connection.send([Buffer.from('ASKING')], signal);
      await proveLock?.();
      throwIfCancelled(signal);
      attempt.isSent = true;
      const read = await connection.send(command, signal);
      const moved = read.reply.kind === 'error' ? redirectionIn(read.reply.value, node, topology) : undefined;
      if (!moved?.to || redirections.length === MAX_REDIRECTIONS) return read;
      if (own.isInTransaction || isCommand(words, 'WATCH', 'EXEC')) {
        attempt.unfollowed = text(
          'The redirection was not followed, because a transaction must stay on one node.',
        );
        return read;
      }
      attempt.isSent = false;
      redirections.push({ ...moved, from: node });
      node = moved.to;
      const detour = `${attempt.node.name} ${node.name}`;
      connection = getOrCreate(this.#detours, detour, () => new ConsoleConnection());
      if (await connection.openLike(own, this.#target(node), signal)) continue;
      redirections.pop();
      attempt.unfollowed = text('{0} does not accept the login that you typed here.', node.name);
      return read;
    }
  }

  async #show(begun: ConsoleEntry, attempt: Attempt, read: ReadReply): Promise<ConsoleEntry> {
    const { words, masked, redirections, command } = attempt;
    const reply = maskReply(read.reply, masked, this.#passwords);
    const node = redirections.at(-1)?.to ?? attempt.node;
    const lines = [...redirections.map(redirectionLine), ...printReply(reply, words)];
    const isQueued = this.#connection(attempt.node).mode.endsWith('(TX)');
    const state = reply.kind === 'error' ? 'failed' : isQueued ? 'done' : 'checking';
    const entry = this.#transcript.update(begun, { state, reply: lines, isCut: read.isCut });
    if (state === 'done') return entry;
    const keys = await this.#observer.keys(node, command);
    const list = await this.#observer.commands(node);
    if (reply.kind === 'error') {
      const shownKeys = keys.map(decode).filter((key) => masked.words.includes(key));
      const { topology, unfollowed } = attempt;
      const dataNode =
        node.intended === 'sentinel'
          ? topology.nodes.find(({ answer }) => answer.kind === 'data')
          : undefined;
      const note = explainError({
        ...masked,
        node,
        topology,
        error: reply.value,
        keys: shownKeys,
        list,
        dataCommands: dataNode && (await this.#observer.commands(dataNode)),
      });
      return this.#transcript.update(entry, {
        note: note && unfollowed ? { ...note, what: text('{0} {1}', unfollowed, note.what) } : note,
      });
    }
    const [key] = keys;
    const note = noteOnReply({ ...attempt, ...masked }, lines) ?? redirectionNote(attempt);
    if (key) {
      // Only a write has a path to the replicas to show. It is awaited, because the next command may change the key.
      const path = findCommand(list, words)?.isReadOnly ? undefined : await this.#pathOf(attempt, node, key);
      return this.#transcript.update(entry, { state: 'done', note, path });
    }
    const checked = this.#observer
      .effect(attempt)
      .catch((error: unknown) => warning(text('The effect was not checked: {0}', causeOf(error))))
      .then((effect) => this.#transcript.update(entry, { state: 'done', note: effect ?? note }));
    if (!attempt.isPasted || attempt.signal.aborted) return entry;
    return Promise.race([checked, once(attempt.signal, 'abort').then(() => entry)]);
  }

  async #pathOf(
    { topology, redirections, masked, node: typedOn }: Attempt,
    node: NodeSnapshot,
    key: Buffer,
  ): Promise<ConsoleEntry['path']> {
    const name = masked.words.includes(decode(key)) ? decode(key) : MASK;
    return {
      key: name.length > 40 ? `${name.slice(0, 40)}…` : name,
      slot: topology.shape === 'cluster' ? keySlotOfBytes(key) : undefined,
      stops: [
        ...redirections.map(({ from }): KeyStop => ({ node: from.name, seen: 'redirected' })),
        ...(await this.#observer.locate(topology, node, this.#connection(typedOn).database, key)),
      ],
    };
  }

  #find(nodeId: string): Omit<Typed, 'words'> {
    const found = this.#app.monitor.store.findNode(nodeId);
    if (found?.topology.id !== this.#id) throw new Failure(text('This node no longer exists.'));
    return found;
  }

  #target({ id, name, container }: NodeSnapshot): Target {
    const target = this.#app.monitor.targetTo(id);
    if (!target || container?.state !== 'running') throw new Failure(text('{0} is not running', name));
    return target;
  }

  #connection({ name }: NodeSnapshot): ConsoleConnection {
    return getOrCreate(this.#connections, name, () => new ConsoleConnection());
  }
}

function refusalOf({ words, topology }: Attempt): Note | undefined {
  if (words.length === 0) return warning(text('Not sent: a quote must be closed, and followed by a space.'));
  if (words.some((word) => word.includes(MASK)))
    return {
      ...warning(text('Not sent: type the password in place of {0}.', MASK)),
      needsPassword: topology.spec !== undefined && topology.spec.auth !== 'none',
    };
  if (/^[ps]?unsubscribe$/i.test(words[0] ?? ''))
    return info(
      text('Not sent: each subscription has its own connection. To end a subscription, click Stop below it.'),
    );
  const call = toolCallIn(words);
  if (call) {
    const stranger = call.addresses[nodesOfCall(call, topology).indexOf(undefined)];
    const obstacle =
      whyNoTool(call, topology) ??
      (stranger && text('no node of this topology has the address {0}', stranger));
    return obstacle ? warning(text('Not sent: {0}', obstacle)) : undefined;
  }
  const why = whyTerminal(words);
  return why && { ...info(why), needsTerminal: true };
}

const redirectionLine = ({ slot, address }: Redirection): string =>
  `-> Redirected to slot [${slot}] located at ${address}`;

/** The reply itself tells of a MOVED, but not that a redirection was only for this once. */
function redirectionNote({ redirections, topology }: Attempt): Note | undefined {
  const last = redirections.at(-1);
  return last?.to && last.kind === 'ASK' && !hidesFindings(topology)
    ? info(text('ASK: slot {0} is moving to {1}, so the command was sent there.', last.slot, last.to.name))
    : undefined;
}

function withoutReply({ words, node, isSent, redirections }: Attempt, error: unknown): Partial<ConsoleEntry> {
  if (isSent && error instanceof ConnectionLost && isCommand(words, 'SHUTDOWN')) {
    const what = text('{0} closed the connection, as a server does when it shuts down.', node.name);
    return { state: 'done', note: info(what) };
  }
  const why = isSent ? whyUnanswered(error) : whyUnsent(error);
  return { state: 'failed', reply: redirections.map(redirectionLine), note: warning(why) };
}

const whyUnsent = (error: unknown): Text =>
  error instanceof Cancelled ? text('Canceled, and not sent.') : text('Not sent: {0}', causeOf(error));

const whyUnanswered = (error: unknown): Text =>
  error instanceof Cancelled
    ? text(
        'Canceled by closing the connection. The command may still take effect, unless it was only blocked and waiting.',
      )
    : text('No reply arrived, so the command may or may not have taken effect: {0}', causeOf(error));

const causeOf = (error: unknown): Text | string =>
  error instanceof Failure ? withCause(error) : errorMessage(error);
