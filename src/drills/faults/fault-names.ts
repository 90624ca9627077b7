import { Failure } from '../../core/model/failure';
import { FAULTS, type Fault } from '../../core/model/observed/drill-report';
import { text } from '../../core/model/text';
import { FAULT_DEFINITIONS } from './faults';

const FAULT_BY_ALIAS: ReadonlyMap<string, Fault> = new Map(
  FAULTS.flatMap((fault) => {
    const { alias } = FAULT_DEFINITIONS[fault];
    return alias ? [[alias, fault]] : [];
  }),
);

export const FAULT_NAMES: readonly string[] = [...FAULTS, ...FAULT_BY_ALIAS.keys()];

/** One name for each fault. */
export const PREFERRED_FAULT_NAMES: readonly string[] = FAULTS.map(
  (fault) => FAULT_DEFINITIONS[fault].alias ?? fault,
);

/** @throws Failure that lists the names */
export function parseFaultName(name: string): Fault {
  const fault = FAULT_BY_ALIAS.get(name) ?? FAULTS.find((one) => one === name);
  if (!fault) throw new Failure(text('“{0}” is not one of {1}', name, PREFERRED_FAULT_NAMES.join(', ')));
  return fault;
}

/** Every fault with its names, for AI assistants. */
export const FAULT_DESCRIPTIONS: string = FAULTS.map((fault) => {
  const { alias, assistantDescription: description } = FAULT_DEFINITIONS[fault];
  return `${alias ? `${alias} (or ${fault})` : fault}${fault === 'kill' ? ' (default)' : ''}: ${description}`;
}).join(' ');
