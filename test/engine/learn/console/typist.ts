import { expect } from 'vitest';
import type { Application } from '../../../../src/core/application';
import { Cancelled, requireTopologyExists } from '../../../../src/core/model/failure';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { type ConsoleEntry, hasEntrySucceeded } from '../../../../src/learn/console/entry';
import { transcriptOf } from '../../../../src/learn/console/transcript';
import { ConsoleSession } from '../../../../src/learn/console-session/session';
import type { NodeNameByAlias } from '../../../../src/learn/paste/match-servers';
import { INITIAL_PASTE_PROGRESS } from '../../../../src/learn/paste/paste-context';
import { pasteLinesToSend } from '../../../../src/learn/paste/paste-steps';
import { planPaste } from '../../../../src/learn/paste/plan-paste';
import { parsePastedText } from '../../../../src/learn/paste/read-paste';

export const PATIENCE = { timeout: 40_000 };

/** Someone at a topology's console. Nodes are given by their position. */
export class Typist {
  readonly session: ConsoleSession;
  readonly questions: string[] = [];
  /** Every revision that a dashboard would have been sent. */
  readonly seen: ConsoleEntry[] = [];
  agrees = false;
  private remembered: NodeNameByAlias = {};

  constructor(
    private readonly app: Application,
    readonly id: string,
  ) {
    this.session = new ConsoleSession(app, id, async (question, remarks) => {
      this.questions.push([question, ...remarks].map((words) => render(words)).join(' '));
      if (!this.agrees) throw new Cancelled();
    });
    transcriptOf(app.monitor, id).onChange(({ entries }) => this.seen.push(...entries));
  }

  get nodes(): readonly NodeSnapshot[] {
    return requireTopologyExists(this.app.monitor.store.get(this.id)).nodes;
  }

  node(index: number): NodeSnapshot {
    return requireTopologyExists(this.nodes[index]);
  }

  address(index: number): string {
    return `${this.node(index).container?.ip} ${this.node(index).port}`;
  }

  /** Waits for the follow-up too. */
  async type(index: number, line: string): Promise<ConsoleEntry & { readonly says: string }> {
    const { id } = await this.session.run(this.node(index).id, line);
    await expect.poll(() => this.entry(id).state, PATIENCE).not.toBe('checking');
    return this.entry(id);
  }

  entry(id: string): ConsoleEntry & { readonly says: string } {
    const entry = requireTopologyExists(this.seen.findLast((one) => one.id === id));
    return { ...entry, says: entry.note ? render(entry.note.what) : '' };
  }

  /** Pastes text and confirms it as proposed. Every command must work. `on` is the position of its node. */
  async paste(text: string, { ticksAll = false } = {}): Promise<(ConsoleEntry & { readonly on: number })[]> {
    const topology = await this.app.monitor.queryNodesOrThrow(this.id);
    const current = requireTopologyExists(
      topology.nodes.find(({ pollResult: answer }) => answer.kind === 'data'),
    );
    const list = await this.session.listCommands(current.id);
    const setting = {
      topology,
      consoleNode: current,
      commandList: list,
      chosenNodeNames: {},
      rememberedNodeNames: this.remembered,
      progress: INITIAL_PASTE_PROGRESS,
    };
    const { commands, nodeNamesToRemember: names } = planPaste(parsePastedText(text, list), setting);
    expect(commands.flatMap(({ whyCannotRun: obstacle }) => obstacle ?? [])).toEqual([]);
    this.remembered = names;
    const ran = [];
    for (const { node, line } of pasteLinesToSend(
      commands.filter(({ reasonToSkip: caution }) => ticksAll || !caution),
      {},
    )) {
      const entry = await this.session.run(node.id, line, { isPasted: true });
      if (!hasEntrySucceeded(entry))
        throw new Error(`${node.name}> ${line}: ${entry.reply} ${this.entry(entry.id).says}`);
      ran.push({ ...entry, on: topology.nodes.indexOf(node) });
    }
    return ran;
  }

  /** Types a wrong line, and then what the console proposes, which must work without a warning. */
  async followAdvice(index: number, line: string, why: string): Promise<void> {
    const { says, note } = await this.type(index, line);
    expect(says, line).toContain(why);
    expect(note?.instead, line).toBeDefined();
    const there = this.nodes.findIndex(({ name }) => name === note?.instead?.node);
    for (const better of note?.instead?.line.split('\n') ?? []) {
      const next = await this.type(there, better);
      expect([next.state, next.note?.tone ?? 'info'], `${better}: ${next.reply} ${next.says}`).toEqual([
        'done',
        'info',
      ]);
    }
  }
}
