import { IDENTITY_GUARDS } from '../../../stored/program-reports';
import { type Guard, isNumber, listOf, objectWith, optional, recordOf } from '../../model/util/guards';
import type { ConnectedProgram } from './program-identity';

/** Whether a value read from a message is a list of connected programs. */
export const areConnectedPrograms: Guard = listOf(
  objectWith<ConnectedProgram>({
    ...IDENTITY_GUARDS,
    goneAt: optional(isNumber),
    connections: recordOf(isNumber),
  }),
);
