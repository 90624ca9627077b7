import { once } from 'node:events';
import type { Application } from '../../core/application';
import {
  Cancelled,
  describeWithCause,
  errorMessage,
  Failure,
  throwIfCancelled,
} from '../../core/model/failure';
import { hidesFindings } from '../../core/model/manual-mode';
import { SECRET_MASK } from '../../core/model/mask';
import type { OperationContext } from '../../core/model/operation-context';
import { keySlotOfBytes } from '../../core/model/slots/key-slot';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import type { ServerTarget } from '../../core/redis/dial';
import { ConnectionLostError } from '../../core/redis/reply';
import { findNodeActionConsequences } from '../../topologies/node-actions/node-consequences';
import { runOperation } from '../../topologies/run-operation';
import { type ConsoleRedirection, parseConsoleRedirection } from '../console/addresses';
import {
  type ClusterToolCall,
  describeConsoleLineDataLoss,
  isReadOnlyClusterAction,
  nodesAtCallAddresses,
  parseClusterToolLine,
  whyClusterToolCannotRun,
} from '../console/cluster-tool-command';
import { CommandInspector } from '../console/command-inspector';
import { type EnteredCommand, splitCommandLine } from '../console/command-line';
import { findServerCommandInfo, type ServerCommandInfo } from '../console/command-list';
import { ConsoleConnection } from '../console/console-connection';
import {
  type ConsoleEntry,
  type ConsoleNote,
  infoNote,
  type KeyRouteStop,
  warningNote,
} from '../console/entry';
import { explainCommandError } from '../console/explain-error';
import { type MaskedCommandLine, maskPasswordsInLine, maskPasswordsInReply } from '../console/hide-passwords';
import { commandMayWrite, needsTopologyLock, whyNeedsTerminal } from '../console/precautions';
import { formatReplyLikeRedisCli } from '../console/print-reply';
import { explainSuccessfulReply, isKeyListingInCluster } from '../console/reply-note';
import type { ParsedReply } from '../console/reply-reader';
import { ConsoleStream, isStreamingCommand, STREAM_LIMITS } from '../console/stream';
import { type ConsoleTranscript, transcriptOf } from '../console/transcript';
import { decodeUtf8, matchesCommandName } from '../console/typed-command';
import { recordEvidenceForExerciseReport } from '../exercises/runner/exercise-evidence';
import { runClusterTool } from './cluster-tool';

/** Asks the user. @throws Cancelled if the answer is no */
export type ConfirmCommand = (question: Text, remarks: readonly Text[]) => Promise<void>;

/** Nodes that disagree about a slot would otherwise send a command back and forth. */
const MAX_REDIRECTIONS = 5;

/** How often the growing output of redis-cli is shown. */
const OUTPUT_UPDATE_INTERVAL_MS = 300;

/** A command that is being sent. */
interface CommandAttempt extends EnteredCommand {
  readonly command: readonly Uint8Array[];
  readonly maskedLine: MaskedCommandLine;
  readonly signal: AbortSignal;
  readonly redirections: (ConsoleRedirection & { readonly from: NodeSnapshot })[];
  /** Pasted commands follow each other without a pause, so each waits until its effect is known. */
  readonly isPasted: boolean;
  /** Once this is set, a server may have executed the command. */
  isSent: boolean;
  whyNotRedirected?: Text;
}

/** A topology's console: runs one command at a time on each node, and writes its result to the transcript. */
export class ConsoleSession {
  readonly #app: Application;
  readonly #topologyId: string;
  readonly #confirm: ConfirmCommand;
  readonly #transcript: ConsoleTranscript;
  readonly #inspector: CommandInspector;
  /** By node name. */
  readonly #connections = new Map<string, ConsoleConnection>();
  /** For redirected commands, by the names of both nodes. The other node's own connection may be blocked. */
  readonly #redirectConnections = new Map<string, ConsoleConnection>();
  readonly #passwords = new Set<string>();
  /** By node id. */
  readonly #runningCommands = new Map<string, AbortController>();
  /** By entry id. */
  readonly #streams = new Map<string, AbortController>();
  /** Resolves when the commands that lock the topology have ended. */
  #lockingCommandsDone: Promise<unknown> = Promise.resolve();
  #unsentInput = '';
  #areWritesConfirmed = false;
  #isClosed = false;

  constructor(app: Application, topologyId: string, confirm: ConfirmCommand) {
    this.#app = app;
    this.#topologyId = topologyId;
    this.#confirm = confirm;
    this.#transcript = transcriptOf(app.monitor, topologyId);
    this.#inspector = new CommandInspector(app.monitor);
  }

  /** @throws Failure */
  listCommands(nodeId: string): Promise<readonly ServerCommandInfo[]> {
    return this.#inspector.listCommands(this.#findNode(nodeId).node);
  }

  /**
   * Sends the earlier entries again: VS Code discards the page of a dashboard that is out of sight.
   * @returns what was in that page's input, without passwords
   * @throws Failure
   */
  async resendEntriesAndGetInput(): Promise<string> {
    // The input is read first: while the entries load, the new page may replace it with its own.
    const unsentInput = this.#unsentInput;
    await this.#transcript.emitAllEntries();
    return unsentInput
      .split('\n')
      .map((line) => maskPasswordsInLine(line, this.#passwords).line)
      .join('\n');
  }

  saveUnsentInput(lines: string): void {
    this.#unsentInput = lines;
  }

  /**
   * Runs a line, and resolves with its entry once there is a reply. A follow-up or a stream may change the entry later.
   * @throws Failure if the node is gone, its login cannot be read, or another command is running on it
   */
  async run(nodeId: string, line: string, { isPasted = false } = {}): Promise<ConsoleEntry> {
    if (this.#runningCommands.has(nodeId)) throw new Failure(text('Another command is still running.'));
    const controller = new AbortController();
    this.#runningCommands.set(nodeId, controller);
    try {
      return await this.#run(nodeId, line, isPasted, controller);
    } finally {
      this.#runningCommands.delete(nodeId);
      // A connection may have been opening when the console was closed.
      if (this.#isClosed) this.close();
      else
        this.#transcript.setPromptSuffixes(
          Object.fromEntries([...this.#connections].map(([name, { sessionState: state }]) => [name, state])),
        );
    }
  }

  cancel(nodeId: string): void {
    this.#runningCommands.get(nodeId)?.abort();
  }

  stopStream(entryId: string): void {
    this.#streams.get(entryId)?.abort();
  }

  close(): void {
    this.#isClosed = true;
    for (const one of [...this.#runningCommands.values(), ...this.#streams.values()]) one.abort();
    this.#inspector.close();
    for (const connection of [...this.#connections.values(), ...this.#redirectConnections.values()])
      connection.close();
    this.#transcript.setPromptSuffixes({});
  }

  async #run(
    nodeId: string,
    line: string,
    isPasted: boolean,
    controller: AbortController,
  ): Promise<ConsoleEntry> {
    const { signal } = controller;
    const { monitor } = this.#app;
    const command = splitCommandLine(line) ?? [];
    const args = command.map(decodeUtf8);
    // What a command would destroy, and the step that it belongs to, may depend on the command before it.
    const { topology: lastSnapshot } = this.#findNode(nodeId);
    if (
      lastSnapshot.exercise ||
      needsTopologyLock(args) ||
      parseClusterToolLine(args) ||
      matchesCommandName(args, 'SHUTDOWN', 'DEBUG', 'CONFIG SET') ||
      isKeyListingInCluster({ args, topology: lastSnapshot })
    )
      await monitor.queryNodes(this.#topologyId);
    await recordEvidenceForExerciseReport(monitor, this.#topologyId);
    if (isPasted) await this.#inspector.waitForGossip({ args, ...this.#findNode(nodeId) }, signal);
    const { node, topology } = this.#findNode(nodeId);
    const login = await monitor.targetTo(nodeId)?.readLogin?.();
    if (login) this.#passwords.add(login.password);
    const maskedLine = maskPasswordsInLine(line, this.#passwords);
    const { promptSuffix } = this.#connectionTo(node);
    const exerciseStepIndex = topology.exercise?.done;
    const entry = this.#transcript.add({
      by: 'user',
      step: exerciseStepIndex,
      node: node.name,
      mode: promptSuffix,
      line: maskedLine.line,
      state: 'running',
      reply: [],
    });
    const attempt: CommandAttempt = {
      args,
      node,
      topology,
      command,
      maskedLine,
      signal,
      redirections: [],
      isPasted,
      isSent: false,
    };
    const notSentNote = findReasonNotToSend(attempt);
    if (notSentNote) return this.#transcript.update(entry, { state: 'failed', note: notSentNote });
    try {
      await this.#confirmIfRisky(attempt);
      const call = parseClusterToolLine(args);
      if (call) return await this.#runClusterTool(entry, attempt, call);
      if (isStreamingCommand(args)) return await this.#startStream(entry, attempt, controller);
      const needsLock = this.#connectionTo(node).commandsExecutedBy(args).some(needsTopologyLock);
      const isReadOnlyOnTemporaryTopology =
        topology.temporaryState !== undefined &&
        !commandMayWrite(args, await this.#inspector.listCommands(node));
      const response = await this.#runAsOperation(
        attempt,
        { takesLock: needsLock, leavesNoUserChanges: isReadOnlyOnTemporaryTopology },
        (operation) => this.#sendFollowingRedirections(attempt, operation),
      );
      return await this.#showReply(entry, attempt, response);
    } catch (error) {
      return this.#transcript.update(entry, entryChangeForError(attempt, error));
    }
  }

  async #runClusterTool(
    initialEntry: ConsoleEntry,
    attempt: CommandAttempt,
    call: ClusterToolCall,
  ): Promise<ConsoleEntry> {
    const { node, topology } = attempt;
    this.#requireTarget(node);
    const needsLock =
      call.subcommand === 'call' ? needsTopologyLock(call.operands) : !isReadOnlyClusterAction(call);
    const effects = { takesLock: needsLock, leavesNoUserChanges: isReadOnlyClusterAction(call) };
    let entry = initialEntry;
    let output: Partial<ConsoleEntry> = {};
    let lastUpdateAt = 0;
    const onOutput = (reply: readonly string[], isTruncated: boolean): void => {
      output = { reply, isCut: isTruncated };
      if (Date.now() - lastUpdateAt < OUTPUT_UPDATE_INTERVAL_MS) return;
      lastUpdateAt = Date.now();
      entry = this.#transcript.update(entry, output);
    };
    try {
      const exitCode = await this.#runAsOperation(attempt, effects, async (operation) => {
        await operation.assertLockHeld?.();
        attempt.isSent = true;
        const toolRun = {
          call,
          node,
          topology,
          passwords: this.#passwords,
          signal: operation.signal,
          onOutput,
        };
        return runClusterTool(this.#app.monitor, toolRun);
      });
      await this.#app.monitor.queryNodes(this.#topologyId);
      const note =
        exitCode === 0 ? undefined : warningNote(text('redis-cli exited with code {0}.', exitCode));
      return this.#transcript.update(entry, { ...output, state: exitCode === 0 ? 'done' : 'failed', note });
    } catch (error) {
      if (!(error instanceof Cancelled && attempt.isSent))
        return this.#transcript.update(entry, { ...entryChangeForError(attempt, error), ...output });
      const note = warningNote(
        text('Canceled. redis-cli may have done a part of its work, and left a slot open.'),
      );
      return this.#transcript.update(entry, { ...output, state: 'failed', note });
    }
  }

  #runAsOperation<T>(
    { topology, signal }: CommandAttempt,
    effects: { readonly takesLock: boolean; readonly leavesNoUserChanges: boolean },
    action: (operation: OperationContext) => Promise<T>,
  ): Promise<T> {
    const options = {
      progressTitle: text('A command in the console'),
      isAllowedDuringPartition: true,
      ...effects,
    };
    const run = () => runOperation(this.#app, topology, options, { signal, reportStep: () => {} }, action);
    return effects.takesLock ? this.#queueForLock(run, signal) : run();
  }

  /** A command on another node may still hold the lock, which would refuse this one. */
  #queueForLock<T>(send: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const previousCommands = this.#lockingCommandsDone;
    const previousCommandsEnded = signal.aborted
      ? Promise.resolve()
      : Promise.race([previousCommands, once(signal, 'abort')]);
    const result = previousCommandsEnded.then(() => {
      throwIfCancelled(signal);
      return send();
    });
    // The results are dropped, because they would keep every earlier reply in memory.
    this.#lockingCommandsDone = Promise.allSettled([previousCommands, result]).then(() => undefined);
    return result;
  }

  async #confirmIfRisky(attempt: CommandAttempt): Promise<void> {
    const { args, node, topology, maskedLine } = attempt;
    const dataLossWarning = describeConsoleLineDataLoss(attempt);
    const call = parseClusterToolLine(args);
    const stopConsequences = matchesCommandName(call?.operands ?? args, 'SHUTDOWN')
      ? await findNodeActionConsequences(this.#app.monitor, 'stop', call ? dataNodes(topology) : [node])
      : undefined;
    const isFirstWrite =
      topology.origin !== 'created' &&
      !this.#areWritesConfirmed &&
      !(call && isReadOnlyClusterAction(call)) &&
      commandMayWrite(args, await this.#inspector.listCommands(node));
    const remarks = [...(dataLossWarning ? [dataLossWarning] : []), ...(stopConsequences?.warnings ?? [])];
    if (isFirstWrite)
      remarks.push(
        text(
          '{0} was created elsewhere. If you confirm, later writes from this console are allowed too.',
          topology.name,
        ),
      );
    if (remarks.length === 0) return;
    const shortLine = maskedLine.line.length > 60 ? `${maskedLine.line.slice(0, 60)}…` : maskedLine.line;
    await this.#confirm(text('Run “{0}” on {1}?', shortLine, node.name), remarks);
    this.#areWritesConfirmed ||= isFirstWrite;
  }

  /** A stream has its own connection, so that the node still takes commands, such as the PUBLISH to try it with. */
  async #startStream(
    entry: ConsoleEntry,
    attempt: CommandAttempt,
    stopController: AbortController,
  ): Promise<ConsoleEntry> {
    const { node, args, signal } = attempt;
    if (this.#streams.size >= STREAM_LIMITS.atOnce)
      throw new Failure(
        text('{0} commands are already listening for messages. Stop one of them first', this.#streams.size),
      );
    const connection = new ConsoleConnection();
    try {
      if (!(await connection.openWithSessionOf(this.#connectionTo(node), this.#requireTarget(node), signal)))
        throw new Failure(text('{0} no longer accepts the login that you entered with AUTH', node.name));
      const pollerAddresses = matchesCommandName(args, 'MONITOR')
        ? await this.#inspector.listPollerAddresses(node)
        : [];
      throwIfCancelled(signal);
      this.#streams.set(entry.id, stopController);
      signal.addEventListener('abort', () => this.#streams.delete(entry.id));
      attempt.isSent = true;
      const source = { ...attempt, connection, pollerAddresses, passwords: this.#passwords };
      const entryOrRefusal = await new ConsoleStream(source, this.#transcript, entry).start(stopController);
      return 'id' in entryOrRefusal ? entryOrRefusal : await this.#showReply(entry, attempt, entryOrRefusal);
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** Follows redirections as `redis-cli -c` does, but only to the topology's own nodes. */
  async #sendFollowingRedirections(
    attempt: CommandAttempt,
    { assertLockHeld }: OperationContext,
  ): Promise<ParsedReply> {
    const { command, args, topology, redirections, signal } = attempt;
    const originalConnection = this.#connectionTo(attempt.node);
    await originalConnection.open(this.#requireTarget(attempt.node));
    for (let { node } = attempt, connection = originalConnection; ;) {
      if (redirections.at(-1)?.kind === 'ASK') await connection.send([Buffer.from('ASKING')], signal);
      await assertLockHeld?.();
      throwIfCancelled(signal);
      attempt.isSent = true;
      const response = await connection.send(command, signal);
      const redirection =
        response.reply.kind === 'error'
          ? parseConsoleRedirection(response.reply.value, node, topology)
          : undefined;
      if (!redirection?.to || redirections.length === MAX_REDIRECTIONS) return response;
      if (originalConnection.isInTransaction || matchesCommandName(args, 'WATCH', 'EXEC')) {
        attempt.whyNotRedirected = text(
          'The redirection was not followed, because a transaction must stay on one node.',
        );
        return response;
      }
      attempt.isSent = false;
      redirections.push({ ...redirection, from: node });
      node = redirection.to;
      const redirectKey = `${attempt.node.name} ${node.name}`;
      connection = getOrCreate(this.#redirectConnections, redirectKey, () => new ConsoleConnection());
      if (await connection.openWithSessionOf(originalConnection, this.#requireTarget(node), signal)) continue;
      redirections.pop();
      attempt.whyNotRedirected = text('{0} does not accept the login that you typed here.', node.name);
      return response;
    }
  }

  async #showReply(
    initialEntry: ConsoleEntry,
    attempt: CommandAttempt,
    response: ParsedReply,
  ): Promise<ConsoleEntry> {
    const { args, maskedLine, redirections, command } = attempt;
    const reply = maskPasswordsInReply(response.reply, maskedLine, this.#passwords);
    const node = redirections.at(-1)?.to ?? attempt.node;
    const lines = [...redirections.map(redirectionLine), ...formatReplyLikeRedisCli(reply, args)];
    const isQueued = this.#connectionTo(attempt.node).promptSuffix.endsWith('(TX)');
    const state = reply.kind === 'error' ? 'failed' : isQueued ? 'done' : 'checking';
    const entry = this.#transcript.update(initialEntry, { state, reply: lines, isCut: response.isTruncated });
    if (state === 'done') return entry;
    const keys = await this.#inspector.findKeys(node, command);
    const commandList = await this.#inspector.listCommands(node);
    if (reply.kind === 'error') {
      const unmaskedKeys = keys.map(decodeUtf8).filter((key) => maskedLine.args.includes(key));
      const { topology, whyNotRedirected } = attempt;
      const dataNode =
        node.intendedRole === 'sentinel'
          ? topology.nodes.find(({ pollResult }) => pollResult.kind === 'data')
          : undefined;
      const note = explainCommandError({
        ...maskedLine,
        node,
        topology,
        error: reply.value,
        keys: unmaskedKeys,
        commandList,
        dataNodeCommandList: dataNode && (await this.#inspector.listCommands(dataNode)),
      });
      return this.#transcript.update(entry, {
        note:
          note && whyNotRedirected ? { ...note, what: text('{0} {1}', whyNotRedirected, note.what) } : note,
      });
    }
    const [key] = keys;
    const note = explainSuccessfulReply({ ...attempt, ...maskedLine }, lines) ?? askRedirectionNote(attempt);
    if (key) {
      // Only a write has a path to the replicas to show. It is awaited, because the next command may change the key.
      const path = findServerCommandInfo(commandList, args)?.isReadOnly
        ? undefined
        : await this.#traceKeyPath(attempt, node, key);
      return this.#transcript.update(entry, { state: 'done', note, path });
    }
    const entryWithEffect = this.#inspector
      .waitForEffect(attempt)
      .catch((error: unknown) => warningNote(text('The effect was not checked: {0}', describeCause(error))))
      .then((effect) => this.#transcript.update(entry, { state: 'done', note: effect ?? note }));
    if (!attempt.isPasted || attempt.signal.aborted) return entry;
    return Promise.race([entryWithEffect, once(attempt.signal, 'abort').then(() => entry)]);
  }

  async #traceKeyPath(
    { topology, redirections, maskedLine, node: originalNode }: CommandAttempt,
    node: NodeSnapshot,
    key: Buffer,
  ): Promise<ConsoleEntry['path']> {
    const name = maskedLine.args.includes(decodeUtf8(key)) ? decodeUtf8(key) : SECRET_MASK;
    return {
      key: name.length > 40 ? `${name.slice(0, 40)}…` : name,
      slot: topology.shape === 'cluster' ? keySlotOfBytes(key) : undefined,
      stops: [
        ...redirections.map(({ from }): KeyRouteStop => ({ node: from.name, seen: 'redirected' })),
        ...(await this.#inspector.traceKeyToReplicas(
          topology,
          node,
          this.#connectionTo(originalNode).database,
          key,
        )),
      ],
    };
  }

  #findNode(nodeId: string): Omit<EnteredCommand, 'args'> {
    const match = this.#app.monitor.store.findNode(nodeId);
    if (match?.topology.id !== this.#topologyId) throw new Failure(text('This node no longer exists.'));
    return match;
  }

  #requireTarget({ id, name, container }: NodeSnapshot): ServerTarget {
    const target = this.#app.monitor.targetTo(id);
    if (container?.state === 'paused') throw new Failure(text('{0} is paused', name));
    if (!target || container?.state !== 'running') throw new Failure(text('{0} is not running', name));
    return target;
  }

  #connectionTo({ name }: NodeSnapshot): ConsoleConnection {
    return getOrCreate(this.#connections, name, () => new ConsoleConnection());
  }
}

function findReasonNotToSend({ args, topology }: CommandAttempt): ConsoleNote | undefined {
  if (args.length === 0)
    return warningNote(text('Not sent: a quote must be closed, and followed by a space.'));
  if (args.some((word) => word.includes(SECRET_MASK)))
    return {
      ...warningNote(text('Not sent: type the password in place of {0}.', SECRET_MASK)),
      needsPassword: topology.spec !== undefined && topology.spec.auth !== 'none',
    };
  if (/^[ps]?unsubscribe$/i.test(args[0] ?? ''))
    return infoNote(
      text('Not sent: each subscription has its own connection. To end a subscription, click Stop below it.'),
    );
  const call = parseClusterToolLine(args);
  if (call) {
    const unknownAddress = call.addresses[nodesAtCallAddresses(call, topology).indexOf(undefined)];
    const whyNotRunnable =
      whyClusterToolCannotRun(call, topology) ??
      (unknownAddress && text('no node of this topology has the address {0}', unknownAddress));
    return whyNotRunnable ? warningNote(text('Not sent: {0}', whyNotRunnable)) : undefined;
  }
  const why = whyNeedsTerminal(args);
  return why && { ...infoNote(why), needsTerminal: true };
}

const redirectionLine = ({ slot, address }: ConsoleRedirection): string =>
  `-> Redirected to slot [${slot}] located at ${address}`;

/** The reply itself tells of a MOVED, but not that a redirection was only for this once. */
function askRedirectionNote({ redirections, topology }: CommandAttempt): ConsoleNote | undefined {
  const last = redirections.at(-1);
  return last?.to && last.kind === 'ASK' && !hidesFindings(topology)
    ? infoNote(
        text('ASK: slot {0} is moving to {1}, so the command was sent there.', last.slot, last.to.name),
      )
    : undefined;
}

function entryChangeForError(
  { args, node, isSent, redirections }: CommandAttempt,
  error: unknown,
): Partial<ConsoleEntry> {
  if (isSent && error instanceof ConnectionLostError && matchesCommandName(args, 'SHUTDOWN')) {
    const message = text('{0} closed the connection, as a server does when it shuts down.', node.name);
    return { state: 'done', note: infoNote(message) };
  }
  const why = isSent ? whyUnanswered(error) : whyUnsent(error);
  return { state: 'failed', reply: redirections.map(redirectionLine), note: warningNote(why) };
}

const whyUnsent = (error: unknown): Text =>
  error instanceof Cancelled ? text('Canceled, and not sent.') : text('Not sent: {0}', describeCause(error));

const whyUnanswered = (error: unknown): Text =>
  error instanceof Cancelled
    ? text(
        'Canceled by closing the connection. The command may still take effect, unless it was only blocked and waiting.',
      )
    : text('No reply arrived, so the command may or may not have taken effect: {0}', describeCause(error));

const describeCause = (error: unknown): Text | string =>
  error instanceof Failure ? describeWithCause(error) : errorMessage(error);
