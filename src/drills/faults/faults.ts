import type { Fault } from '../../core/model/observed/drill-report';
import { text } from '../../core/model/text';
import type { FaultKind, FaultWords } from './fault-kind';
import { cutOff, flaky, freeze, machine, partition } from './network-faults';
import { busy, slow } from './script-faults';
import { kill, restart } from './stopping-faults';
import { cannotSave, full } from './write-faults';

/** For a drill that only runs the user's script. */
const none: FaultKind = {
  words: {
    name: text('No fault, only the script'),
    like: text('Like planned maintenance: nothing happens but what the script does.'),
    ask: () => text('Run the script while test clients write?'),
    begin: () => text('Starting the script'),
    done: () => text('A script was run'),
  },
  meaning: 'nothing is broken.',
  briefMs: 0,
  recovery: () => ({
    kind: 'unneeded',
    expect: text('The drill does not undo what the script does.'),
  }),
  shows: async () => true,
};

export const FAULT_KINDS: Readonly<Record<Fault, FaultKind>> = {
  kill,
  freeze,
  cutOff,
  partition,
  restart,
  full,
  busy,
  slow,
  cannotSave,
  flaky,
  machine,
  none,
};

export const disconnects = (fault: Fault): boolean => FAULT_KINDS[fault].disconnects ?? false;

export const silences = (fault: Fault): boolean => FAULT_KINDS[fault].silences ?? false;

/** Describes what a drill really does: a node that shares its network is paused instead of disconnected. */
export function faultWords(drill: { readonly fault: Fault; readonly pausesInstead?: boolean }): FaultWords {
  const { words, wordsIfPaused = words } = FAULT_KINDS[drill.fault];
  return drill.pausesInstead ? wordsIfPaused : words;
}
