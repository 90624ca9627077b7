import type { StopPositionRecord } from '../model/copies/stop-record';
import {
  guardForFields,
  isNumber,
  isString,
  listOf,
  objectWith,
  oneOf,
  optional,
} from '../model/util/guards';
import { isRecord } from '../model/util/json';

const isReplicationPosition = objectWith({ replicationId: isString, offset: isNumber });

/** Anyone can write labels. The records of 1.7.0 have neither `files` nor `keys`. */
export const isStopPositionRecord = objectWith<StopPositionRecord & { kind: string }>({
  kind: oneOf(['position']),
  node: isString,
  ...guardForFields(listOf(isReplicationPosition), 'reaches', 'endsAt'),
  links: listOf(objectWith({ from: isReplicationPosition, to: isReplicationPosition })),
  parts: listOf(isRecord),
  files: optional(listOf(isRecord)),
  keys: (keys) => isNumber(keys ?? 0),
  killedAt: optional(isReplicationPosition),
});
