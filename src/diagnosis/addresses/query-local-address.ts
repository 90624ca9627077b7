import type { ServerLocalAddress } from '../../core/model/addresses/addresses';
import { parseServerAddress, type ServerAddress } from '../../core/model/addresses/server-url';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeConnection } from '../../core/redis/connection';

const addressField = (reply: unknown, name: string): ServerAddress | undefined =>
  parseServerAddress(new RegExp(` ${name}=(\\S+)`).exec(String(reply))?.[1] ?? '');

/** A port forward arrives here. Other loopback addresses tell servers on one machine apart. */
const isPortForwardTarget = ({ host }: ServerAddress): boolean => host === '127.0.0.1' || host === '::1';

/**
 * Returns whether we reach a server directly at its local address, and otherwise what that address is. Before 6.2, or
 * if CLIENT is forbidden, only its port can be compared.
 * @param isLinkedReplica whether it is a replica that is connected to its master. That link shows its address even
 * through a port forward
 * @throws NoRouteError, NoReplyError
 */
export async function queryServerLocalAddress(
  connection: NodeConnection,
  dialedAddress: ServerAddress,
  isLinkedReplica: boolean,
): Promise<ServerLocalAddress> {
  const [info, clientInfo, masterLink] = await connection.runAllSettled([
    ['INFO', 'server'],
    ['CLIENT', 'INFO'],
    ...(isLinkedReplica ? [['CLIENT', 'LIST', 'TYPE', 'master']] : []),
  ]);
  const localAddress = addressField(clientInfo, 'laddr');
  const port = localAddress?.port ?? (Number(parseInfo(String(info)).get('tcp_port')) || dialedAddress.port);
  const isSameSocket =
    !localAddress ||
    (localAddress.host === connection.remoteAddress &&
      (!isPortForwardTarget(localAddress) ||
        addressField(clientInfo, 'addr')?.port === connection.localPort));
  const host = [localAddress, addressField(masterLink, 'laddr')].find(
    (address) => address && !isPortForwardTarget(address),
  )?.host;
  return { isDirect: isSameSocket && port === dialedAddress.port, host, port };
}
