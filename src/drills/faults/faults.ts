import type { Fault } from '../../core/model/observed/drill-report';
import { text } from '../../core/model/text';
import type { FaultKind, FaultTexts } from './fault-kind';
import { cutOffFault, flakyFault, freezeFault, machineFault, partitionFault } from './network-faults';
import { busyFault, slowFault } from './script-faults';
import { killFault, restartFault } from './stopping-faults';
import { cannotSaveFault, fullMemoryFault } from './write-faults';

/** For a drill that only runs the user's script. */
const noFault: FaultKind = {
  words: {
    name: text('No fault, only the script'),
    analogy: text('Like planned maintenance: nothing happens but what the script does.'),
    question: () => text('Run the script while test clients write?'),
    begin: () => text('Starting the script'),
    done: () => text('A script was run'),
  },
  description: 'nothing is broken.',
  durationMs: 0,
  expectedRecovery: () => ({
    kind: 'unneeded',
    expect: text('The drill does not undo what the script does.'),
  }),
  checkEffect: async () => true,
};

export const FAULT_KINDS: Readonly<Record<Fault, FaultKind>> = {
  kill: killFault,
  freeze: freezeFault,
  cutOff: cutOffFault,
  partition: partitionFault,
  restart: restartFault,
  full: fullMemoryFault,
  busy: busyFault,
  slow: slowFault,
  cannotSave: cannotSaveFault,
  flaky: flakyFault,
  machine: machineFault,
  none: noFault,
};

export const faultDisconnectsNode = (fault: Fault): boolean => FAULT_KINDS[fault].disconnects ?? false;

export const faultSilencesNode = (fault: Fault): boolean => FAULT_KINDS[fault].silences ?? false;

/** Describes what a drill really does: a node that shares its network is paused instead of disconnected. */
export function faultTextsOf(drill: { readonly fault: Fault; readonly pausesInstead?: boolean }): FaultTexts {
  const { words, textsIfPaused = words } = FAULT_KINDS[drill.fault];
  return drill.pausesInstead ? textsIfPaused : words;
}
