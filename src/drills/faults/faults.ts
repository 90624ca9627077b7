import type { Fault } from '../../core/model/observed/drill-report';
import { text } from '../../core/model/text';
import type { FaultDefinition, FaultTexts } from './fault-kind';
import { cutOffFault, flakyFault, freezeFault, freezeMachineFault, partitionFault } from './network-faults';
import { busyFault, slowFault } from './script-faults';
import { killFault, restartFault } from './stopping-faults';
import { cannotSaveFault, fullMemoryFault } from './write-faults';

/** For a drill that only runs the user's script. */
const noFault: FaultDefinition = {
  texts: {
    name: text('No fault, only the script'),
    analogy: text('Like planned maintenance: nothing happens but what the script does.'),
    confirmationQuestion: () => text('Run the script while test clients write?'),
    describeBeginStep: () => text('Starting the script'),
    describeInPastTense: () => text('A script was run'),
  },
  assistantDescription: 'nothing is broken.',
  durationMs: 0,
  expectedRecovery: () => ({
    kind: 'unneeded',
    expect: text('The drill does not undo what the script does.'),
  }),
  checkEffect: async () => true,
};

export const FAULT_DEFINITIONS: Readonly<Record<Fault, FaultDefinition>> = {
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
  machine: freezeMachineFault,
  none: noFault,
};

export const faultDisconnectsNode = (fault: Fault): boolean =>
  FAULT_DEFINITIONS[fault].disconnectsNode ?? false;

export const faultSilencesNode = (fault: Fault): boolean => FAULT_DEFINITIONS[fault].silences ?? false;

/** Describes what a drill really does: a node that shares its network is paused instead of disconnected. */
export function faultTextsOf(drill: { readonly fault: Fault; readonly pausesInstead?: boolean }): FaultTexts {
  const { texts: words, textsIfPaused = words } = FAULT_DEFINITIONS[drill.fault];
  return drill.pausesInstead ? textsIfPaused : words;
}
