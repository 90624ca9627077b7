/** Collects the commands of a tutorial, and what their output says about them. */

import { type ToolCall, toolCallIn, toolWords } from '../console/cluster-tool-command';
import { joinWords } from '../console/command-line';
import { type Alias, addressIn, type Fact, factIn } from './aliases';
import type { Interruption } from './interruptions';
import { masterShownBy, REPLY, roleShownBy, TOOL_ERROR } from './line-patterns';
import type { PastedCommand } from './pasted-command';
import { withAnswer } from './read-tool';

/** Whose output the next line may be. */
type Output =
  /** `isAdjacent`: no empty line has come since the command. `hasProse`: a sentence has. */
  | {
      readonly kind: 'reply';
      readonly command: PastedCommand;
      readonly lines: string[];
      isAdjacent: boolean;
      hasProse?: true;
    }
  /** Of `docker inspect`, until the container's address was seen. */
  | { readonly kind: 'address'; readonly container: Alias }
  /** Of the `reshard` at that position among the commands. */
  | { readonly kind: 'questions'; call: ToolCall; readonly at: number };

/** A sentinel names its master within so many lines of a reply. */
const FIRST_LINES = 12;

export class Transcript {
  readonly commands: PastedCommand[] = [];
  readonly facts: Fact[] = [];
  readonly interruptions: Interruption[] = [];
  #output: Output | undefined;

  /** Whether nothing but output has come since a command behind a prompt. */
  get isInReply(): boolean {
    const output = this.#output;
    return output?.kind === 'reply' && !output.hasProse && output.command.hasPrompt === true;
  }

  /** @param call what the command is, if it calls `redis-cli --cluster` */
  add(command: PastedCommand, call?: ToolCall): void {
    const at = this.commands.push(command) - 1;
    if (command.doubt === 'reply') return;
    this.#output =
      call?.action === 'reshard'
        ? { kind: 'questions', call, at }
        : { kind: 'reply', command, lines: [], isAdjacent: true };
  }

  /** What follows is not Redis's. @param container the one that is being inspected */
  noteProgram(container?: Alias): void {
    this.#output = container ? { kind: 'address', container } : undefined;
  }

  noteInterruptions(found: readonly Omit<Interruption, 'before'>[]): void {
    for (const one of found) this.interruptions.push({ ...one, before: this.commands.length });
  }

  noteGap(): void {
    if (this.#output?.kind === 'reply') this.#output.isAdjacent = false;
  }

  noteProse(): void {
    if (this.#output?.kind === 'reply') this.#output.hasProse = true;
  }

  /** For the output that can be recognized wherever it stands. */
  noteLine(line: string): void {
    const fact = factIn(line);
    if (fact) this.facts.push(fact);
    const output = this.#output;
    if (output?.kind === 'questions') {
      output.call = withAnswer(output.call, line);
      const command = this.commands[output.at];
      const words = toolWords(output.call);
      if (command) this.commands[output.at] = { ...command, words, line: joinWords(words) };
    }
    const last = this.commands.at(-1);
    if (last && TOOL_ERROR.test(line) && toolCallIn(last.words)) last.expectsError = true;
  }

  /** Takes note of what a line of output says. @returns whether it is a reply */
  takeReply(line: string): boolean {
    const output = this.#output;
    const aliases = addressIn(line);
    if (output?.kind === 'address' && aliases.length > 0) {
      this.facts.push({ subject: output.container, aliases });
      this.#output = undefined;
    }
    if (output?.kind !== 'reply') return REPLY.test(line);
    const { command, lines, isAdjacent, hasProse } = output;
    if (lines.length < FIRST_LINES) {
      lines.push(line);
      command.shownMaster ??= masterShownBy(lines, command.words);
    }
    if ((isAdjacent || !hasProse) && line.startsWith('(error)')) command.expectsError = true;
    const role = roleShownBy(line, command.words);
    if (role) command.shownRole ??= role;
    const count = /^connected_slaves:(\d+)/.exec(line)?.[1];
    if (count) command.shownReplicas ??= Number(count);
    // A reply can look like a command: TYPE replies “set”.
    return REPLY.test(line) || (isAdjacent && command.form === 'prompt' && /^[!-~]+$/.test(line));
  }
}
