import type { Fault } from '../../core/model/observed/drill-report';
import { busy } from './busy';
import { cannotSave } from './cannot-save';
import { cutOff } from './cut-off';
import type { FaultKind, FaultWords } from './fault-kind';
import { flaky } from './flaky';
import { freeze } from './freeze';
import { full } from './full';
import { kill } from './kill';
import { machine } from './machine';
import { none } from './none';
import { partition } from './partition';
import { restart } from './restart';
import { slow } from './slow';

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
