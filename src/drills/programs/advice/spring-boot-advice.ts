// Spring Boot creates the Lettuce client itself, so its users cannot add Lettuce's lines.

import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import { text } from '../../../core/model/text';
import {
  LETTUCE,
  masterWatchdog,
  SPRING_WATCHDOG,
  springProperties,
  watchdog,
} from '../../../topologies/connection-code/libraries/java-libraries';
import type { CureStep, Framework } from './framework';
import { tracksMaster } from './waiting-advice';

/** No property moves a subscription: Spring Data calls connectPubSub, whatever the ReadFrom is. */
const SUBSCRIPTION_WATCHDOG = watchdog(
  'redisSubscriptionWatchdog',
  `for (var socket : sockets) {
                if (socket.pipeline().get(io.lettuce.core.pubsub.PubSubCommandHandler.class) == null) continue;
                var ping = new io.lettuce.core.protocol.AsyncCommand<>(new io.lettuce.core.protocol.Command<>(
                    io.lettuce.core.protocol.CommandType.PING,
                    new io.lettuce.core.output.StatusOutput<>(io.lettuce.core.codec.StringCodec.UTF8)));
                socket.writeAndFlush(ping);
                if (!ping.await(3, java.util.concurrent.TimeUnit.SECONDS)) socket.close();
            }`,
);

const ADD_BEAN = text('Add this bean, which reopens all connections, pooled ones too.');

/** @param lines for Lettuce. The timeout is always among them: without it, Lettuce waits 60 s for a frozen node */
const properties = (...lines: string[]): CureStep => ({
  // Older versions ignore read-from without a word.
  how: lines.includes(LETTUCE.leave.sentinel)
    ? text('Set this in application.properties. Before Boot 3.5, or in your own factory, call readFrom.')
    : text('Set this in application.properties, or in your own factory bean.'),
  line: (wait) =>
    [...lines, LETTUCE.blocking.timeout(Math.max(1, wait))].flatMap(springProperties).join('\n'),
});

const sends =
  (command: RegExp) =>
  ({ work = [], clients = [] }: ProgramImpact): boolean =>
    [...work, ...clients.flatMap((client) => client.work)].some((one) => command.test(one));

const subscribes = sends(/^P?SUBSCRIBE/);

/** Listeners and indexed sessions connect while the application starts, and an error then ends it. */
const MIND_THE_START: CureStep = {
  how: text('The timeout also limits connecting: raise it if a busy JVM then fails to start.'),
  isNeeded: subscribes,
};

const SUBSCRIBE_AGAIN: CureStep = {
  how: text('Add this bean, which subscribes again. Messages sent until then are lost.'),
  line: () => SUBSCRIPTION_WATCHDOG,
};

/** In a cluster, chance decides whether a subscription is on the node that fails. */
const hasSparedSubscription = (program: ProgramImpact): boolean =>
  subscribes(program) &&
  program.waited?.some(({ kind, on }) => kind === 'subscription' && on === 'oldMaster') === false;

/** Spring sends CONFIG SET only when it starts, and a replica does not inherit the setting. */
const KEEP_KEY_EVENTS: CureStep = {
  how: text('The bean does not turn on key events: set notify-keyspace-events on every server.'),
  isNeeded: sends(/^P?SUBSCRIBE (?:__key|spring:session)/),
};

const KEEP_LISTENING: CureStep = {
  how: text('Register each stream listener with a StreamReadRequest that has this, or an error ends it.'),
  line: () => '.cancelOnError(error -> false)',
  isNeeded: sends(/^XREAD/),
};

const stepsToLeave = (way: 'sentinel' | 'cluster'): CureStep[] => [
  { ...properties(LETTUCE.leave[way]), isNeeded: (program, shape) => !tracksMaster(program, shape) },
  { ...properties(), isNeeded: tracksMaster },
  MIND_THE_START,
  KEEP_LISTENING,
];

const stepsToFollow = (way: 'sentinel' | 'cluster'): CureStep[] => [
  properties(LETTUCE.follow[way], LETTUCE.leave[way]),
  MIND_THE_START,
  { ...SUBSCRIBE_AGAIN, isNeeded: subscribes },
  KEEP_KEY_EVENTS,
  KEEP_LISTENING,
];

export const SPRING_BOOT: Framework = {
  title: 'Spring Boot',
  reportsAs: /^lettuce\(.*spring/i,
  // Version 3 never names itself, and version 4 does not under Sentinel.
  maybe: { reportsAs: /^lettuce/i },
  tested: {
    version: '3.5 and 4.2',
    cures: [
      'silentEndpoint',
      'subscription',
      'readOnly',
      'silentSentinel',
      'silentCluster',
      'fixedSentinel',
      'fixedCluster',
      'stopped',
    ],
  },
  client: LETTUCE,
  cures: {
    silentEndpoint: [
      properties(),
      MIND_THE_START,
      { how: ADD_BEAN, line: () => masterWatchdog('redis.ping();') },
      KEEP_LISTENING,
    ],
    subscription: [SUBSCRIBE_AGAIN, KEEP_KEY_EVENTS],
    readOnly: [{ how: ADD_BEAN, line: () => SPRING_WATCHDOG }, KEEP_KEY_EVENTS, KEEP_LISTENING],
    silentSentinel: stepsToLeave('sentinel'),
    silentCluster: [...stepsToLeave('cluster'), { ...SUBSCRIBE_AGAIN, isNeeded: hasSparedSubscription }],
    fixedSentinel: stepsToFollow('sentinel'),
    fixedCluster: stepsToFollow('cluster'),
    stopped: [KEEP_LISTENING],
  },
};
