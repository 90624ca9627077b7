import { text } from '../../../core/model/text';
import type { ClientLibrary } from './client-library';

/**
 * A network error does not make a cluster client reload its slots; it does so every 10 s, and from 9.22 every 60 s.
 * The option ClusterStateReloadInterval would not compile before 9.18.
 */
const RELOAD_SLOTS_CODE = `go func() {
    for range time.Tick(2 * time.Second) {
        client.ReloadState(context.Background())
    }
}()`;

/** Channel() sends pings too, but only reconnects if it cannot write them. */
const SUBSCRIPTION_CODE = `for ctx.Err() == nil {
    pubsub := client.Subscribe(ctx, channels...)
    for pinged := false; ctx.Err() == nil; {
        reply, err := pubsub.ReceiveTimeout(ctx, 2*time.Second)
        if err != nil && (pinged || pubsub.Ping(ctx) != nil) {
            break
        }
        pinged = err != nil
        if message, ok := reply.(*redis.Message); ok {
            handle(message)
        }
    }
    pubsub.Close()
    time.Sleep(200 * time.Millisecond)
}`;

const READ_TIMEOUT = 'ReadTimeout: 2 * time.Second';

export const GO_REDIS_LIBRARY = {
  title: 'go-redis',
  libNamePattern: /^go-redis/i,
  tested: {
    version: '9.24',
    failuresWithTestedCode: [
      'blocking',
      'subscription',
      'silentCluster',
      'fixedSentinel',
      'fixedCluster',
      'script',
    ],
    failuresSurvivedByDefault: ['silentEndpoint', 'readOnly', 'silentSentinel'],
  },
  name: 'ClientName',
  timeout: READ_TIMEOUT,
  defaultTimeoutOption: 'ReadTimeout',
  blockingCommands: {
    graceMs: 10_000,
    oneSecondWaitCode: {
      XREAD: 'Block: time.Second',
      XREADGROUP: 'Block: time.Second',
      BLPOP: 'client.BLPop(ctx, time.Second, keys...)',
      BRPOP: 'client.BRPop(ctx, time.Second, keys...)',
    },
  },
  resubscribeAdvice: {
    isForPlainChannels: true,
    how: text('Receive messages like this, instead of with Channel().'),
    line: SUBSCRIPTION_CODE,
  },
  // The client reconnects after READONLY by itself.
  endpointReconnectCode: { timeout: READ_TIMEOUT },
  leaveOldMasterCode: { cluster: RELOAD_SLOTS_CODE },
  placementRemarks: [{ keyword: 'ReloadState', text: text('Add this after creating its client.') }],
  additionalCode: [
    {
      keyword: 'NewClusterClient',
      how: text('It can take a minute to find a new master, so add this after creating it.'),
      line: () => RELOAD_SLOTS_CODE,
    },
  ],
  followMasterCode: {
    sentinel:
      'redis.NewFailoverClient(&redis.FailoverOptions{MasterName: masterName, SentinelAddrs: sentinels})',
    cluster: 'redis.NewClusterClient(&redis.ClusterOptions{Addrs: nodes})',
  },
  runScriptCode: 'redis.NewScript(lua).Run(ctx, client, keys, args...)',
} satisfies ClientLibrary;
