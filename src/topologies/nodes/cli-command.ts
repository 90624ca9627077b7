import { serverHostInsideContainer } from '../../core/model/addresses/addresses';
import { USERS_FILE } from '../../core/model/config/acl';
import { CA_CERTIFICATE_PATH, DATA_DIR } from '../../core/model/config/node-paths';
import { SENTINEL_ADMIN_USER } from '../../core/model/secrets';
import type { NodeSnapshot } from '../../core/model/snapshot';

/**
 * Runs in a container with the node's volume. The password goes from the node's files, which only the server and root can read,
 * into the client's environment: it never appears on a command line or leaves the container. If the topology has users,
 * the client logs in as the administrator, as it does on a sentinel with a password.
 * CONFIG REWRITE writes every byte beyond ASCII as a hex escape.
 */
const CLI_SCRIPT = String.raw`
user= tls=
unquote() {
  case $1 in \"*\") ;; *) printf %s "$1"; return ;; esac
  printf '%s\n' "$1" | sed 's/^"//; s/"$//' | LC_ALL=C grep -oE '\\x..|\\.|[^\\]+' | while IFS= read -r part; do
    case $part in
      \\x??) printf "\\$(printf %o "0$(printf %s "$part" | cut -c2-)")" ;;
      \\t) printf '\t' ;;
      \\\\) printf '\\' ;;
      \\\") printf '"' ;;
      *) printf %s "$part" ;;
    esac
  done
}
setting() { unquote "$(sed -n "s/^$1 //p" "$2" 2>/dev/null | tail -n 1)"; }
export REDISCLI_AUTH="$(sed -n 's/^admin //p' ${DATA_DIR}/${USERS_FILE} 2>/dev/null)"
if [ -n "$REDISCLI_AUTH" ]; then user='--user admin'
elif [ "$(setting 'sentinel sentinel-user' "$2")" = ${SENTINEL_ADMIN_USER} ]; then
  user='--user ${SENTINEL_ADMIN_USER}' REDISCLI_AUTH="$(setting 'sentinel sentinel-pass' "$2")"
else REDISCLI_AUTH="$(setting requirepass "$2")"; fi
[ -n "$REDISCLI_AUTH" ] || unset REDISCLI_AUTH
[ ! -e ${DATA_DIR}/${CA_CERTIFICATE_PATH} ] || tls='--tls --cacert ${DATA_DIR}/${CA_CERTIFICATE_PATH}'
for cli in redis-cli valkey-cli; do
  if command -v "$cli" >/dev/null; then port="$1"; shift 2; exec "$cli" $user $tls -p "$port" "$@"; fi
done
echo "This image contains neither redis-cli nor valkey-cli."
exit 127
`;

/**
 * The command that opens redis-cli in a node's container, connected to the node; in a cluster it follows redirections.
 */
export function interactiveRedisCliCommand(
  { port, intendedRole: intended, container }: NodeSnapshot,
  isCluster: boolean,
): string[] {
  const file = intended === 'sentinel' ? 'sentinel.conf' : 'redis.conf';
  const ip = serverHostInsideContainer(port, container);
  const options = [...(ip ? ['-h', ip] : []), ...(isCluster ? ['-c'] : [])];
  return ['sh', '-c', CLI_SCRIPT, 'redis-cli', String(port), `${DATA_DIR}/${file}`, ...options];
}
