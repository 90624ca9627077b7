import type { OwnAddress } from '../../model/addresses/addresses';
import { type Place, parsePlace } from '../../model/addresses/server-url';
import { parseInfo } from '../../model/parse/info';
import type { NodeConnection } from '../connection';

const field = (reply: unknown, name: string): Place | undefined =>
  parsePlace(new RegExp(` ${name}=(\\S+)`).exec(String(reply))?.[1] ?? '');

/** A port forward arrives here. Other loopback addresses tell servers on one machine apart. */
const isTunnelEnd = ({ host }: Place): boolean => host === '127.0.0.1' || host === '::1';

/**
 * Whether we reach a server at its own address, and otherwise what that address is. Before 6.2, or if CLIENT is
 * forbidden, only its port can be compared.
 * @param isLinked whether it is a replica that is connected to its master. That link shows its address even through a
 *   port forward
 * @throws NoRoute, NoReply
 */
export async function askOwnAddress(
  connection: NodeConnection,
  dialed: Place,
  isLinked: boolean,
): Promise<OwnAddress> {
  const [info, ours, link] = await connection.batch([
    ['INFO', 'server'],
    ['CLIENT', 'INFO'],
    ...(isLinked ? [['CLIENT', 'LIST', 'TYPE', 'master']] : []),
  ]);
  const end = field(ours, 'laddr');
  const port = end?.port ?? (Number(parseInfo(String(info)).get('tcp_port')) || dialed.port);
  const isSameSocket =
    !end ||
    (end.host === connection.remoteAddress &&
      (!isTunnelEnd(end) || field(ours, 'addr')?.port === connection.localPort));
  const host = [end, field(link, 'laddr')].find((place) => place && !isTunnelEnd(place))?.host;
  return { isDirect: isSameSocket && port === dialed.port, host, port };
}
