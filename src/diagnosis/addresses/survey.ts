import type { PeerReport } from '../../core/model/answers/peer-reports';
import type { Log } from '../../core/model/log';
import type { HeardSentinel } from '../../core/redis/hear-sentinels';

export interface SurveyOptions {
  readonly log: Log;
  readonly now: () => number;
  /** Called after each answer. */
  readonly onAnswer: () => void;
}

export const greetingOf = ({ host, port, id }: HeardSentinel): PeerReport => ({
  ip: host,
  port,
  id,
  role: 'sentinel',
  isUp: true,
});
