import type { PeerReport } from '../../core/model/answers/peer-reports';
import type { Log } from '../../core/model/log';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import type { HeardSentinel } from '../../core/redis/hear-sentinels';

export interface SurveyOptions {
  readonly log: Log;
  readonly now: () => number;
  /** Called after each answer. */
  readonly onAnswer: () => void;
}

/** Our way to one server. */
export interface Route {
  readonly target: Target;
  readonly connection: NodeConnection;
  /** Whether it leads to several servers. */
  readonly isShared?: boolean | undefined;
}

/** Servers that are only read: those around an address, or the pods of a namespace. */
export interface Survey {
  /** The ids of its topologies are this one, or begin with it and an @. It has neither that nor a slash. */
  readonly id: string;
  readonly name: string;
  readonly routes: readonly Route[];
  /** Asks every server. Never rejects. */
  ask(): Promise<void>;
  /** As of the latest answers. */
  topologies(): TopologySnapshot[];
  routeTo(nodeName: string): Route | undefined;
  dispose(): void;
}

export const greetingOf = ({ host, port, id }: HeardSentinel): PeerReport => ({
  ip: host,
  port,
  id,
  role: 'sentinel',
  isUp: true,
});
