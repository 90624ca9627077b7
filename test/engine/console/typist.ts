import { expect } from 'vitest';
import type { Application } from '../../../src/app/application';
import { ConsoleSession } from '../../../src/app/console/session';
import { type ConsoleEntry, uniteEntries } from '../../../src/domain/console/entry';
import { Cancelled, existing } from '../../../src/domain/failure';
import type { NodeSnapshot } from '../../../src/domain/snapshot';
import { render } from '../../../src/domain/text';
import { transcriptOf } from '../../../src/monitor/transcript';

export const PATIENCE = { timeout: 40_000 };

/** Someone at a topology's console. Nodes are given by their position. */
export class Typist {
  readonly session: ConsoleSession;
  readonly questions: string[] = [];
  /** Every revision that a dashboard would have been sent. */
  readonly seen: ConsoleEntry[] = [];
  agrees = false;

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
    return existing(this.app.monitor.store.get(this.id)).nodes;
  }

  node(index: number): NodeSnapshot {
    return existing(this.nodes[index]);
  }

  address(index: number): string {
    return `${this.node(index).container?.ip} ${this.node(index).port}`;
  }

  /** Waits for the follow-up too. */
  async type(index: number, line: string): Promise<ConsoleEntry & { readonly says: string }> {
    const { id } = await this.session.run(this.node(index).id, line);
    const latest = (): ConsoleEntry => existing(uniteEntries([], this.seen).find((entry) => entry.id === id));
    await expect.poll(() => latest().state, PATIENCE).not.toBe('checking');
    const entry = latest();
    return { ...entry, says: entry.note ? render(entry.note.what) : '' };
  }

  /** Types a wrong line, and then what the console proposes, which must work without a warning. */
  async mend(index: number, line: string, why: string): Promise<void> {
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
