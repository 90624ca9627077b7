import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { runIdOf } from '../../src/core/model/topology';
import { hasPromptOrShellProgram } from '../../src/learn/paste/line-patterns';
import type { NodeNameByAlias } from '../../src/learn/paste/match-servers';
import { type PasteLineToSend, pasteLinesToSend } from '../../src/learn/paste/paste-steps';
import { type PastePause, type PastePauseState, pastePauseStateOf } from '../../src/learn/paste/pauses';
import { PastedText, type PastedTextContext, type PasteReview } from './pasted-text';
import type { ConsoleLineOutcome } from './queues';

/** The parts of the console that a paste needs. */
export interface PasteHost {
  /** Undefined before the console is drawn. */
  pasteContext(): PastedTextContext | undefined;
  modeByNodeName(): Readonly<Record<string, string>>;
  send(step: PasteLineToSend): Promise<ConsoleLineOutcome>;
  cancel(node: NodeSnapshot): void;
  rememberNodeAliases(names: NodeNameByAlias): void;
  onChange(): void;
}

/** Takes pasted text through the user's review to the nodes. */
export class PasteController {
  /** `paused`: some commands are left, and the log is in front. */
  state: 'none' | 'review' | 'running' | 'paused' = 'none';
  /** The step that is running, and those after it. */
  remainingLines: readonly PasteLineToSend[] = [];
  pastedText = new PastedText('');
  hasStartedRunning = false;
  private isStopping = false;
  /** The commands of this run that were sent. They leave the plan when it ends, so that it is not made anew for each. */
  private readonly sentCommandIds = new Set<string>();
  /** The run id of the pause's node before the user acts on it. */
  private runIdAtPause: string | undefined;

  constructor(private readonly host: PasteHost) {}

  get review(): PasteReview | undefined {
    const pasteContext = this.state === 'none' ? undefined : this.host.pasteContext();
    return pasteContext && this.pastedText.buildReview(pasteContext);
  }

  get canRun(): boolean {
    const { tickedCommands = [], nextPause: pause } = this.review ?? {};
    return (
      (tickedCommands.length > 0 || pause !== undefined) &&
      !tickedCommands.some(({ whyCannotRun: obstacle }) => obstacle)
    );
  }

  /** The pause that the run has reached. */
  get reachedPause(): (PastePause & { readonly state: PastePauseState }) | undefined {
    const { nextPause: pause, tickedCommands = [] } = this.review ?? {};
    const topology = this.host.pasteContext()?.topology;
    if (this.state !== 'paused' || !pause || !topology || tickedCommands.length > 0) return undefined;
    return { ...pause, state: pastePauseStateOf(pause, topology, this.runIdAtPause) };
  }

  /** Fixes the node of a pause. Otherwise, the next master would be offered as soon as this one has stopped. */
  pinPauseNode({ id }: PastePause, node: NodeSnapshot): void {
    this.pastedText.assignNode([id], node.name);
    this.runIdAtPause = runIdOf(node);
    this.host.onChange();
  }

  /**
   * Assigns the current master to a server of the pasted text. A server that had that node gets the first server's
   * node.
   */
  assignCurrentMaster({ server, master }: NonNullable<PastePause['alternativeMatch']>): void {
    const { servers = [] } = this.review ?? {};
    const textServer = servers.find(({ aliases }) => aliases.includes(server));
    const masterServer = servers.find(({ node }) => node?.id === master.id);
    if (masterServer && textServer?.node)
      this.pastedText.assignNode(masterServer.aliases, textServer.node.name);
    this.pastedText.assignNode(textServer?.aliases ?? [server], master.name);
    this.show('review');
  }

  /** Leaves the pause behind. What follows is reviewed again, since its nodes may have changed. */
  continueAfterPause(): void {
    const { reachedPause } = this;
    if (reachedPause) this.pastedText.markPausePassed(reachedPause);
    if (this.review?.commands.length) this.show('review');
    else this.pauseOrFinish();
  }

  /** @param hasMore whether commands are left that the user has not seen with their nodes */
  private pauseOrFinish(hasMore = false): void {
    const { nextPause: pause, tickedCommands = [], nodeNamesToRemember: names = {} } = this.review ?? {};
    this.host.rememberNodeAliases(names);
    if (pause?.node) this.pinPauseNode(pause, pause.node);
    if (pause || hasMore || tickedCommands.length > 0) this.show('paused');
    else this.discard();
  }

  /** The pasted text; once some of it has run, only the commands that have not. */
  get unsentText(): string {
    const { review } = this;
    return this.hasStartedRunning && review
      ? this.pastedText.remainingText(review, this.sentCommandIds)
      : this.pastedText.source;
  }

  /** Whether text is more than one line that can run on the console's node as it is. */
  needsReview(source: string): boolean {
    if (source.trim().includes('\n') || hasPromptOrShellProgram(source)) return true;
    const pasteContext = this.host.pasteContext();
    const { commands = [], nextPause: pause } =
      (pasteContext && new PastedText(source).buildReview(pasteContext)) ?? {};
    return (
      pause !== undefined ||
      commands.some(
        ({ node, line, whyCannotRun: obstacle }) =>
          node !== pasteContext?.consoleNode || line !== source.trim() || obstacle,
      )
    );
  }

  /** Shows text for review, after any that is still there. What an error has left over must not run by surprise. */
  addForReview(source: string): void {
    if (this.state === 'paused' && this.review) this.pastedText.skipRemaining(this.review);
    this.pastedText.source = this.state === 'none' ? source : `${this.pastedText.source}\n\n${source}`;
    this.show('review');
  }

  show(state: 'review' | 'paused'): void {
    this.state = state;
    this.host.onChange();
  }

  /** Runs the ticked commands as they are shown, up to the pause. An error that the tutorial does not have ends the run. */
  async runTickedCommands(): Promise<void> {
    const { review } = this;
    if (this.reachedPause?.state === 'done') return this.continueAfterPause();
    if (this.state !== 'review' || !review) return;
    if (review.commands.length === 0 && !review.nextPause) this.discard();
    if (!this.canRun) return;
    const steps = pasteLinesToSend(review.tickedCommands, this.host.modeByNodeName());
    this.state = 'running';
    this.remainingLines = steps;
    this.hasStartedRunning = true;
    this.isStopping = false;
    this.host.rememberNodeAliases(review.nodeNamesToRemember);
    const doneIds: string[] = [];
    for (const [i, step] of steps.entries()) {
      this.remainingLines = steps.slice(i);
      const { command } = step;
      this.sentCommandIds.add(command.id);
      const outcome = await this.host.send(step);
      // The other steps are SELECTs.
      const isCommandStep = step.line === command.line;
      const isLastStepOfCommand = steps[i + 1]?.command !== command;
      const hasPassed = outcome === 'done' || (outcome === 'failed' && isCommandStep && command.expectsError);
      if (isLastStepOfCommand && hasPassed) doneIds.push(command.id);
      // It may have taken effect, so it is repeated only if the user asks for that.
      else if (isCommandStep && outcome === 'failed') this.pastedText.setTicked(command.id, false);
      if (!hasPassed || this.isStopping) break;
    }
    this.remainingLines = [];
    this.sentCommandIds.clear();
    this.pastedText.markDone(doneIds);
    // The run may have removed the reason why a command was not ticked, but the user has not agreed to that one.
    for (const { id, isChecked, unmatchedAliases } of review.commands)
      if (!isChecked && unmatchedAliases.length === 0) this.pastedText.setTicked(id, false);
    this.pauseOrFinish(review.commandsAfterPause.length > 0);
  }

  stop(): void {
    this.isStopping = true;
    const [step] = this.remainingLines;
    if (step) this.host.cancel(step.node);
  }

  discard(): void {
    const { review } = this;
    // Output such as that of `docker ps` has no commands, but maps servers to nodes for the next paste.
    if (review?.commands.length === 0 && !this.hasStartedRunning)
      this.host.rememberNodeAliases(review.nodeNamesToRemember);
    this.state = 'none';
    this.pastedText = new PastedText('');
    this.hasStartedRunning = false;
    this.host.onChange();
  }
}
