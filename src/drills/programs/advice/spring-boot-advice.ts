// Spring Boot creates the Lettuce client itself, so its users cannot add Lettuce's lines.

import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import { text } from '../../../core/model/text';
import { LETTUCE_LIBRARY } from '../../../topologies/connection-code/libraries/java-libraries';
import {
  SPRING_WATCHDOG_BEAN_CODE,
  springMasterWatchdogBean,
  springPropertiesForLettuceCode,
  springWatchdogBean,
} from '../../../topologies/connection-code/libraries/spring-boot-settings';
import type { ClientFramework, FrameworkSetting } from './framework';
import { clientTracksMaster } from './waiting-advice';

/** No property moves a subscription: Spring Data calls connectPubSub, whatever the ReadFrom is. */
const SUBSCRIPTION_WATCHDOG_BEAN = springWatchdogBean(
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

const ADD_BEAN_INSTRUCTION = text('Add this bean, which reopens all connections, pooled ones too.');

/** @param lines for Lettuce. The timeout is always among them: without it, Lettuce waits 60 s for a frozen node */
const applicationPropertiesSetting = (...lines: string[]): FrameworkSetting => ({
  // Older versions silently ignore read-from.
  instruction: lines.includes(LETTUCE_LIBRARY.leaveOldMasterCode.sentinel)
    ? text('Set this in application.properties. Before Boot 3.5, or in your own factory, call readFrom.')
    : text('Set this in application.properties, or in your own factory bean.'),
  snippet: (waitSeconds) =>
    [...lines, LETTUCE_LIBRARY.blockingCommands.timeout(Math.max(1, waitSeconds))]
      .flatMap(springPropertiesForLettuceCode)
      .join('\n'),
});

const createSendsCommandTest =
  (command: RegExp) =>
  ({ work: commandLabels = [], clients = [] }: ClientProgramImpact): boolean =>
    [...commandLabels, ...clients.flatMap((client) => client.work)].some((one) => command.test(one));

const sendsSubscribe = createSendsCommandTest(/^P?SUBSCRIBE/);

/** Listeners and indexed sessions connect while the application starts, and an error then ends it. */
const STARTUP_TIMEOUT_CAVEAT: FrameworkSetting = {
  instruction: text('The timeout also limits connecting: raise it if a busy JVM then fails to start.'),
  isNeeded: sendsSubscribe,
};

const RESUBSCRIBE_SETTING: FrameworkSetting = {
  instruction: text('Add this bean, which subscribes again. Messages sent until then are lost.'),
  snippet: () => SUBSCRIPTION_WATCHDOG_BEAN,
};

/** In a cluster, chance decides whether a subscription is on the node that fails. */
const hasUnaffectedSubscription = (program: ClientProgramImpact): boolean =>
  sendsSubscribe(program) &&
  program.waited?.some(({ kind, on }) => kind === 'subscription' && on === 'oldMaster') === false;

/** Spring sends CONFIG SET only when it starts, and a replica does not inherit the setting. */
const KEYSPACE_EVENTS_SETTING: FrameworkSetting = {
  instruction: text('The bean does not turn on key events: set notify-keyspace-events on every server.'),
  isNeeded: createSendsCommandTest(/^P?SUBSCRIBE (?:__key|spring:session)/),
};

const STREAM_LISTENER_SETTING: FrameworkSetting = {
  instruction: text(
    'Register each stream listener with a StreamReadRequest that has this, or an error ends it.',
  ),
  snippet: () => '.cancelOnError(error -> false)',
  isNeeded: createSendsCommandTest(/^XREAD/),
};

const settingsToLeaveOldMaster = (topologyShape: 'sentinel' | 'cluster'): FrameworkSetting[] => [
  {
    ...applicationPropertiesSetting(LETTUCE_LIBRARY.leaveOldMasterCode[topologyShape]),
    isNeeded: (program, shape) => !clientTracksMaster(program, shape),
  },
  { ...applicationPropertiesSetting(), isNeeded: clientTracksMaster },
  STARTUP_TIMEOUT_CAVEAT,
  STREAM_LISTENER_SETTING,
];

const settingsToFollowMaster = (topologyShape: 'sentinel' | 'cluster'): FrameworkSetting[] => [
  applicationPropertiesSetting(
    LETTUCE_LIBRARY.followMasterCode[topologyShape],
    LETTUCE_LIBRARY.leaveOldMasterCode[topologyShape],
  ),
  STARTUP_TIMEOUT_CAVEAT,
  { ...RESUBSCRIBE_SETTING, isNeeded: sendsSubscribe },
  KEYSPACE_EVENTS_SETTING,
  STREAM_LISTENER_SETTING,
];

export const SPRING_BOOT: ClientFramework = {
  title: 'Spring Boot',
  libNamePattern: /^lettuce\(.*spring/i,
  // Version 3 never names itself, and version 4 does not under Sentinel.
  possibleMatchPatterns: { libNamePattern: /^lettuce/i },
  tested: {
    version: '3.5 and 4.2',
    failuresWithTestedCode: [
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
  clientLibrary: LETTUCE_LIBRARY,
  settingsByFailure: {
    silentEndpoint: [
      applicationPropertiesSetting(),
      STARTUP_TIMEOUT_CAVEAT,
      { instruction: ADD_BEAN_INSTRUCTION, snippet: () => springMasterWatchdogBean('redis.ping();') },
      STREAM_LISTENER_SETTING,
    ],
    subscription: [RESUBSCRIBE_SETTING, KEYSPACE_EVENTS_SETTING],
    readOnly: [
      { instruction: ADD_BEAN_INSTRUCTION, snippet: () => SPRING_WATCHDOG_BEAN_CODE },
      KEYSPACE_EVENTS_SETTING,
      STREAM_LISTENER_SETTING,
    ],
    silentSentinel: settingsToLeaveOldMaster('sentinel'),
    silentCluster: [
      ...settingsToLeaveOldMaster('cluster'),
      { ...RESUBSCRIBE_SETTING, isNeeded: hasUnaffectedSubscription },
    ],
    fixedSentinel: settingsToFollowMaster('sentinel'),
    fixedCluster: settingsToFollowMaster('cluster'),
    stopped: [STREAM_LISTENER_SETTING],
  },
};
