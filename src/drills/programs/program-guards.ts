import { type Guard, isNumber, listOf, objectWith, optional, recordOf } from '../../core/model/util/guards';
import { IDENTITY_GUARDS } from '../../core/stored/program-reports';
import type { ConnectedProgram } from './program-identity';

/** Whether a value read from a message is a list of connected programs. */
export const areConnectedPrograms: Guard = listOf(
  objectWith<ConnectedProgram>({
    ...IDENTITY_GUARDS,
    goneAt: optional(isNumber),
    connections: recordOf(isNumber),
  }),
);
