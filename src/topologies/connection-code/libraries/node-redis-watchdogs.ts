// No option makes node-redis 6.3 leave a silent server at every rate of commands. Its socket timeout starts again with
// each command that is sent, its command timeout ends when the command has been sent, and nothing waits for its pings.

/**
 * A cluster client reloads its slots only after a redirect or a broken connection. This asks the masters that owe it no
 * reply, so it needs no timeout, and neither blocking commands nor bursts are affected. They take turns: CLIENT LIST shows
 * only a connection's last command, so constant questions could hide a slow program's work from a drill. Reloading the
 * slots closes the connections to the old master and moves its subscriptions, which destroy() and connect() would drop.
 */
export const NODE_REDIS_CLUSTER_WATCHDOG_CODE = `const asked = new Set();
let turn = 0;
setInterval(async () => {
  const free = client.masters.filter((master) => !asked.has(master));
  const node = free[turn++ % free.length];
  if (!node) return;
  asked.add(node);
  try {
    const peer = await client.nodeClient(node);
    const hasMoved = (await peer.clusterSlots()).some(({ from, master: { host, port } }) =>
      client.slots[from]?.master.address !== host + ':' + port);
    if (hasMoved && client.isOpen) await client._slots.rediscover(peer);
  } catch (error) {
    console.error(error);
  }
  asked.delete(node);
}, 2000).unref();`;

/**
 * The socket timeout ends a silent handshake, during which no commands are sent. The pings keep an idle connection open.
 * @param waitSeconds of the client's longest blocking command, behind which a ping waits
 */
export const nodeRedisPingOptions = (
  waitSeconds: number,
): { readonly client: string; readonly socket: string } => ({
  client: 'pingInterval: 1000',
  socket: `socketTimeout: ${(waitSeconds + 2) * 1000}, reconnectStrategy: 200`,
});

/** Behind an endpoint, there is no other node to ask. This reconnects when a ping of {@link nodeRedisPingOptions} is overdue. */
export const nodeRedisPingWatchdogCode = (waitSeconds: number): string => `const watchdog = setTimeout(() => {
  if (!client.isReady) return;
  client.destroy();
  client.connect().catch(console.error);
}, ${(waitSeconds + 3) * 1000}).unref();
client.on('ready', () => watchdog.refresh()).on('ping-interval', () => watchdog.refresh());`;
