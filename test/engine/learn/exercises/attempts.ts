import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { clusterPeersOf } from '../../../../src/core/model/cluster-facts';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { intersectSlots } from '../../../../src/core/model/slot-ranges';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import {
  BUILT_IN_EXERCISE_STEPS,
  type BuiltInExerciseStepId,
} from '../../../../src/core/stored/built-in-steps';
import { joinCommandLine } from '../../../../src/learn/console/command-line';
import { hasEntrySucceeded } from '../../../../src/learn/console/entry';
import { planExerciseStep } from '../../../../src/learn/console/exercise-step';
import { currentBuiltInStep } from '../../../../src/learn/goals/exercise-steps';
import {
  findStepShortcomings,
  isLastStepAwaitingDiagnosis,
  isStepGoalMet,
} from '../../../../src/learn/goals/progress';
import { checkAllSentinelsMonitor } from '../../../../src/learn/goals/sentinel-goals';
import { pickOne, randomNumbers } from '../../../lab/random';
import { MISTAKES, type Pick } from './mistakes';
import { Student } from './student';

const STEP_MS = 180_000;

/** What the console says of a right command if the servers are slow. */
const UNDECIDED = /the cause is not known yet|The effect was not checked/;

const STOP = /^\d (stop|shutdown)$/i;

const onNodes = (moves: readonly string[], kind: RegExp): number =>
  new Set(moves.filter((move) => kind.test(move)).map((move) => move[0])).size;

const masterOf = ({ now }: Student): number => now.nodes.findIndex((node) => observedRole(node) === 'master');

const hasWritten = (moves: readonly string[], master: number): boolean =>
  moves.some((move) => move.toLowerCase().startsWith(`${master} set `));

/** The least that a student must have done for each tick, whatever the servers show. */
const DEEDS: Readonly<Record<BuiltInExerciseStepId, (moves: readonly string[], master: number) => boolean>> =
  {
    firstReplica: (moves) => onNodes(moves, /of #/i) >= 1,
    secondReplica: (moves) => onNodes(moves, /of #/i) >= 2,
    write: hasWritten,
    replicas: (moves) => onNodes(moves, /of #/i) >= 2,
    monitor: (moves) => onNodes(moves, /monitor mymaster #/i) === 3,
    timeouts: (moves) => onNodes(moves, /down-after-milliseconds \d{4}\b/) === 3,
    failover: (moves) => moves.some((move) => STOP.test(move)),
    rejoin: (moves) => moves.findLastIndex((move) => move.endsWith(' start')) > lastStop(moves),
    writeAgain: (moves, master) => hasWritten(moves.slice(lastStop(moves)), master),
    meet: (moves) => moves.filter((move) => /meet #/i.test(move)).length >= 5,
    pair: (moves) => onNodes(moves, /replicate @/i) >= 3,
    slots: (moves) => onNodes(moves, /addslots/i) >= 3,
    spread: (moves) => moves.filter((move) => /^\d set /i.test(move)).length >= 3,
  };

const lastStop = (moves: readonly string[]): number => moves.findLastIndex((move) => STOP.test(move));

/** Mixes mistakes with the commands that Show Commands lists, and checks what it is told on the way. */
class Attempt {
  /** The listed commands that were typed since the last mistake. Their effect may take a while. */
  private readonly typed = new Set<string>();
  private checked = 0;

  constructor(
    private readonly me: Student,
    private readonly pick: Pick,
  ) {}

  async run(): Promise<void> {
    const { me, pick } = this;
    const { shape } = me.now;
    for (const [i, step] of BUILT_IN_EXERCISE_STEPS[shape].entries()) {
      for (let left = shape === 'sentinel' ? 2 : 3; left > 0 && me.done === i; left--) {
        await this.makeMistake();
        if (pick([true, false])) await this.followHint(step);
        if (pick([true, false, false, false])) await me.reload();
      }
      const end = Date.now() + STEP_MS;
      while (me.done === i) {
        if (!(await this.followHint(step))) await sleep(250);
        const missing = findStepShortcomings(step, me.now).map(({ message: what }) => render(what));
        expect(Date.now(), `${step} is not ticked: ${missing.join(' ')}`).toBeLessThan(end);
      }
      await this.checkTicks();
    }
  }

  private async makeMistake(): Promise<void> {
    const { me, pick } = this;
    await this.checkTicks();
    let moves: string[] = [];
    while (moves.length === 0) moves = pick(MISTAKES[me.now.shape])(me.now, pick);
    this.typed.clear();
    const followsAdvice = pick([true, true, false]);
    for (const move of moves) {
      // The report ends with the last tick, so nothing is undone while that is on its way.
      if (isLastStepAwaitingDiagnosis(me.now) || !currentBuiltInStep(me.now)) return;
      const before = this.explanations();
      const entry = await me.make(move);
      await this.checkTicks();
      const after = this.explanations();
      if (before.length === 0) expect(after.slice(1), `${move} is explained once`).toEqual([]);
      const instead = entry?.note?.instead;
      if (!instead || !followsAdvice || move !== moves.at(-1)) continue;
      const [done, wasMonitored] = [me.done, isStepGoalMet('monitor', me.now) && me.now.shape === 'sentinel'];
      for (const line of instead.line.split('\n')) await this.follow(me.moveOf(instead.node, line));
      await this.checkTicks();
      if (wasMonitored)
        expect(checkAllSentinelsMonitor(me.now), `${instead.line} undoes no step`).toEqual([]);
      // One explanation hides the next, and a tick brings those of the next step.
      if (before.length === 0 && me.done === done)
        expect(after, `the step does not object to ${instead.line}`).toEqual(
          expect.arrayContaining(this.explanations()),
        );
    }
  }

  private explanations(): string[] {
    const step = currentBuiltInStep(this.me.now);
    const found = step ? findStepShortcomings(step, this.me.now) : [];
    return found.filter(({ isMistake }) => isMistake).map(({ message: what }) => render(what));
  }

  /** @returns whether there was one */
  private async followHint(step: BuiltInExerciseStepId): Promise<boolean> {
    const { me } = this;
    await this.checkTicks();
    if (currentBuiltInStep(me.now) !== step) return false;
    const hint = planExerciseStep(step, me.now)
      .map((one) => me.moveOf(one.node.name, one.kind === 'start' ? 'start' : joinCommandLine(one.command)))
      .find((move) => !this.typed.has(move));
    if (!hint) return false;
    // Only the servers and the stored progress may decide whether the keys that are there already count.
    if (/^\d SET /.test(hint) && me.diary.at(-1) !== '(reload)' && me.now.shape !== 'cluster')
      await me.reload();
    else {
      this.typed.add(hint);
      await this.follow(hint);
    }
    return true;
  }

  private async follow(move: string): Promise<void> {
    const entry = await this.me.make(move);
    this.me.diary.push(`${this.me.diary.pop()} (as suggested)`);
    if (entry && !UNDECIDED.test(entry.says))
      expect(hasEntrySucceeded(entry), `the suggestion ${move} is a mistake: ${entry.says}`).toBe(true);
  }

  private async checkTicks(): Promise<void> {
    const { me } = this;
    const now = await me.look();
    const ticked = me.done + (isLastStepAwaitingDiagnosis(now) ? 1 : 0);
    for (const step of BUILT_IN_EXERCISE_STEPS[now.shape].slice(this.checked, ticked))
      expect(DEEDS[step](me.accepted, masterOf(me)), `${step} was done before its tick`).toBe(true);
    this.checked = me.done;
  }
}

/** A node that has heard of only some of the slots in a DELSLOTSRANGE forgets none, so a student would name just those. */
async function forgetKnownSlots(you: Student, refused: string): Promise<void> {
  const index = Number(refused[0]);
  const named = [...refused.matchAll(/ (\d+) (\d+)/g)].map(
    ([, first, last]) => [Number(first), Number(last)] as const,
  );
  const node = requireTopologyExists((await you.look()).nodes[index]);
  const known = clusterPeersOf(node).flatMap(({ slots }) => intersectSlots(slots, named));
  if (known.length === 0) return;
  expect((await you.make(`${index} CLUSTER DELSLOTSRANGE ${known.flat().join(' ')}`))?.reply).toEqual(['OK']);
}

/** Each step's commands must be accepted, and tick it. @param master the node that was the master in the end */
async function replay(you: Student, solution: readonly string[][], master: number): Promise<void> {
  const steps = BUILT_IN_EXERCISE_STEPS[you.now.shape];
  let swapped: readonly number[] = [];
  const mapped = (move: string): string =>
    move.replace(/(?<=^|#)\d/g, (i) => `${swapped[1 - swapped.indexOf(Number(i))] ?? i}`);
  for (const [i, moves] of solution.entries()) {
    for (const move of moves.map(mapped)) {
      if (STOP.test(move) && steps[i] === 'failover')
        await you.see('the sentinels are ready', (now) => isStepGoalMet('monitor', now));
      // News takes a while to reach all nodes of a cluster, and a student would try again.
      const isAwaited = (reply: string): boolean =>
        /Unknown node|only replicate a|CLUSTERDOWN|busy/.test(reply);
      let entry = await you.make(move);
      for (const end = Date.now() + 60_000; isAwaited(`${entry?.reply}`) && Date.now() < end;) {
        you.diary.pop();
        await sleep(500);
        entry = await you.make(move);
      }
      // A refused write is shown as a proof, and a node need not forget slots of which it has never heard.
      if (entry?.state === 'failed') expect(`${entry.reply}`, move).toMatch(/READONLY|already unassigned/);
      if (entry?.state === 'failed' && /DELSLOTSRANGE/.test(move)) await forgetKnownSlots(you, move);
    }
    await you.reach(i + 1);
    // The sentinels may choose the other replica.
    if (steps[i] === 'failover') swapped = [master, masterOf(you)];
  }
}

/** `ATTEMPT_SEEDS=4,5` tries others. */
export function testAttempts(shape: TopologyShape, quick: number, forRelease: readonly number[]): void {
  const chosen = process.env.ATTEMPT_SEEDS?.split(',').map(Number);
  for (const seed of chosen ?? [quick, ...forRelease])
    test(`the report of attempt ${seed} at the ${shape} exercise is a true record`, {
      tags: chosen || seed === quick ? [] : ['release'],
      timeout: 900_000,
    }, async () => {
      const random = randomNumbers(seed);
      const [me, you] = [await Student.begin(shape), await Student.begin(shape)];
      let solution: string[][] = [];
      try {
        await new Attempt(me, (among) => requireTopologyExists(pickOne(among, random()))).run();
        solution = await me.solution();
        await replay(you, solution, masterOf(me));
      } catch (cause) {
        const story = [
          'Attempt:',
          ...me.diary,
          'Solution:',
          ...solution.map(String),
          'Replay:',
          ...you.diary,
        ];
        throw new Error([String(cause), ...story].join('\n'), { cause });
      }
    });
}
