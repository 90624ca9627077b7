import type { ServerUrl } from '../../core/model/addresses/server-url';
import type { Log } from '../../core/model/log';
import type { PeerReport } from '../../core/model/poll-results/peer-reports';
import type { Login } from '../../core/model/secrets';
import type { SentinelHello } from '../../core/redis/sentinel-events';

/** Paths of PEM files, and the name to expect in certificates if it is not that of the host. */
export interface AddressTlsOptions {
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly sni?: string | undefined;
}

/** The servers to watch, as the user entered them. The editor stores this, so it holds no secret. */
export interface WatchedAddressEntry extends ServerUrl, AddressTlsOptions {
  /** The announced addresses, as `host:port`, that may be sent the passwords. The seeds always may. */
  readonly allowed: readonly string[] | 'all';
  /** The servers that were last found from the seeds, as `host:port`. They are dialed if no seed answers. */
  readonly known?: readonly string[];
}

export interface AddressEntryWithLogins {
  readonly entry: WatchedAddressEntry;
  /** Tried in this order: sentinels may have another login than data nodes. */
  readonly logins: readonly Login[];
}

export interface AddressPollerOptions {
  readonly log: Log;
  readonly now: () => number;
  /** Called after each answer of a server. */
  readonly onPollResult: () => void;
}

export const helloToPeerReport = ({ host, port, id }: SentinelHello): PeerReport => ({
  ip: host,
  port,
  id,
  role: 'sentinel',
  isUp: true,
});
