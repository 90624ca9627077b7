/** Collects the commands of a tutorial, and what their output says about them. */

import {
  type ClusterToolCall,
  parseClusterToolLine,
  toClusterToolArgs,
} from '../console/cluster-tool-command';
import { joinCommandLine } from '../console/command-line';
import {
  containerAddressAliases,
  type PastedServerAlias,
  parseServerAliasGroup,
  type ServerAliasGroup,
} from './aliases';
import type { ServerLifecycleStep } from './lifecycle-steps';
import {
  CLUSTER_TOOL_ERROR_PATTERN,
  masterAliasInSentinelReply,
  REPLY_PATTERN,
  roleInReplyLine,
} from './line-patterns';
import type { PastedCommand } from './pasted-command';
import { withReshardAnswer } from './read-cluster-tool';

/** Whose output the next line may be. */
type ExpectedOutput =
  /** `isDirectlyBelowCommand`: no empty line has come since the command. `hasProse`: a sentence has. */
  | {
      readonly kind: 'reply';
      readonly command: PastedCommand;
      readonly lines: string[];
      isDirectlyBelowCommand: boolean;
      hasProse?: true;
    }
  /** The output of `docker inspect`, until the container's address was seen. */
  | { readonly kind: 'address'; readonly container: PastedServerAlias }
  /** The output of the `reshard` at that position among the commands. */
  | { readonly kind: 'questions'; call: ClusterToolCall; readonly commandIndex: number };

/** A sentinel names its master within so many lines of a reply. */
const MAX_INSPECTED_REPLY_LINES = 12;

export class TutorialCommandCollector {
  readonly commands: PastedCommand[] = [];
  readonly aliasGroups: ServerAliasGroup[] = [];
  readonly lifecycleSteps: ServerLifecycleStep[] = [];
  #expectedOutput: ExpectedOutput | undefined;

  /** Whether nothing but output has come since a command behind a prompt. */
  get isInReply(): boolean {
    const output = this.#expectedOutput;
    return output?.kind === 'reply' && !output.hasProse && output.command.hasPrompt === true;
  }

  /** @param call the parsed call, if the command is `redis-cli --cluster` */
  add(command: PastedCommand, call?: ClusterToolCall): void {
    const index = this.commands.push(command) - 1;
    if (command.uncertainty === 'reply') return;
    this.#expectedOutput =
      call?.subcommand === 'reshard'
        ? { kind: 'questions', call, commandIndex: index }
        : { kind: 'reply', command, lines: [], isDirectlyBelowCommand: true };
  }

  /** Notes that the output that follows is not from Redis. @param container the one that is being inspected */
  noteShellProgram(container?: PastedServerAlias): void {
    this.#expectedOutput = container ? { kind: 'address', container } : undefined;
  }

  addLifecycleSteps(steps: readonly Omit<ServerLifecycleStep, 'nextCommandIndex'>[]): void {
    for (const one of steps) this.lifecycleSteps.push({ ...one, nextCommandIndex: this.commands.length });
  }

  noteBlankLine(): void {
    if (this.#expectedOutput?.kind === 'reply') this.#expectedOutput.isDirectlyBelowCommand = false;
  }

  noteProse(): void {
    if (this.#expectedOutput?.kind === 'reply') this.#expectedOutput.hasProse = true;
  }

  /** For the output that can be recognized wherever it stands. */
  scanForKnownOutput(line: string): void {
    const aliasGroup = parseServerAliasGroup(line);
    if (aliasGroup) this.aliasGroups.push(aliasGroup);
    const output = this.#expectedOutput;
    if (output?.kind === 'questions') {
      output.call = withReshardAnswer(output.call, line);
      const command = this.commands[output.commandIndex];
      const args = toClusterToolArgs(output.call);
      if (command) this.commands[output.commandIndex] = { ...command, args, line: joinCommandLine(args) };
    }
    const lastCommand = this.commands.at(-1);
    if (lastCommand && CLUSTER_TOOL_ERROR_PATTERN.test(line) && parseClusterToolLine(lastCommand.args))
      lastCommand.expectsError = true;
  }

  /** Takes note of what a line of output says. @returns whether it is a reply */
  readPossibleReplyLine(line: string): boolean {
    const output = this.#expectedOutput;
    const aliases = containerAddressAliases(line);
    if (output?.kind === 'address' && aliases.length > 0) {
      this.aliasGroups.push({ primaryAlias: output.container, aliases });
      this.#expectedOutput = undefined;
    }
    if (output?.kind !== 'reply') return REPLY_PATTERN.test(line);
    const { command, lines, isDirectlyBelowCommand, hasProse } = output;
    if (lines.length < MAX_INSPECTED_REPLY_LINES) {
      lines.push(line);
      command.masterInReply ??= masterAliasInSentinelReply(lines, command.args);
    }
    if ((isDirectlyBelowCommand || !hasProse) && line.startsWith('(error)')) command.expectsError = true;
    const role = roleInReplyLine(line, command.args);
    if (role) command.roleInReply ??= role;
    const replicaCount = /^connected_slaves:(\d+)/.exec(line)?.[1];
    if (replicaCount) command.replicaCountInReply ??= Number(replicaCount);
    // A reply can look like a command: TYPE replies “set”.
    return (
      REPLY_PATTERN.test(line) ||
      (isDirectlyBelowCommand && command.sourceForm === 'prompt' && /^[!-~]+$/.test(line))
    );
  }
}
