/**
 * In a cluster for clients on the host, nodes announce 127.0.0.1. Inside a node's container, that is the container
 * itself, so redis-cli cannot follow a redirection there, and the search module before 8.10 cannot reach the other
 * masters. The relay makes the announced addresses true: it listens on the other nodes' ports at the container's
 * 127.0.0.1, and passes connections on over the container's network, so that a disconnect cuts them too.
 */

import { serverSupports } from '../images/server-capabilities';
import type { ServerVersion } from '../images/server-version';
import { DATA_CONF_PATH, DATA_DIR } from './node-paths';

/**
 * Perl, because the official Debian images have no other program that can listen; it needs only `perl-base`. The command
 * returns once the ports are open, and the relay stays for as long as the container runs. It reads the nodes from
 * nodes.conf once a second. A socket with an abstract name keeps a second relay from starting. Nodes at loopback
 * addresses, as on the built-in engine, share 127.0.0.1 anyway, and their ports must stay free for them.
 */
const RELAY_SCRIPT = String.raw`use strict; use Errno; use Fcntl; use POSIX 'setsid';
use Socket qw(:DEFAULT IPPROTO_TCP TCP_NODELAY);
socket(my $lock, AF_UNIX, SOCK_STREAM, 0) or die "socket: $!\n";
bind($lock, pack_sockaddr_un("\0loopback-relay")) or $!{EADDRINUSE} ? exit : die "bind: $!\n";
my (%address, %listener, %end);
sub tcp { socket(my $s, AF_INET, SOCK_STREAM, 0) or return; prepared($s) }
sub prepared { my ($s) = @_; fcntl($s, F_SETFL, O_NONBLOCK); setsockopt($s, IPPROTO_TCP, TCP_NODELAY, 1); $s }
sub follow_nodes {
  open(my $nodes, '<', '${DATA_DIR}/nodes.conf') or return;
  while (<$nodes>) {
    my ($ip, $port, $more, $flags) = /^\w+ ([\d.]+):(\d+)@(\S+) (\S+)/ or next;
    next if $flags =~ /myself/ or $ip =~ /^127\./;
    $port = $1 if $more =~ /tls-port=([1-9]\d*)/;
    $address{$port} = pack_sockaddr_in($port, inet_aton($ip));
    next if $listener{$port};
    my $s = tcp() or next;
    setsockopt($s, SOL_SOCKET, SO_REUSEADDR, 1);
    $listener{$port} = $s if bind($s, pack_sockaddr_in($port, INADDR_LOOPBACK)) and listen($s, SOMAXCONN);
  }
}
sub hang_up { my ($fd) = @_; close $_->{socket} for delete @end{$fd, $end{$fd}{other}} }
follow_nodes();
exit if fork // die "fork: $!\n";
setsid(); $0 = 'loopback-relay'; $SIG{PIPE} = 'IGNORE';
open STDIN, '<', '/dev/null'; open STDOUT, '>', '/dev/null'; open STDERR, '>', '/dev/null';
for (my $followed = time; ; ) {
  my ($read, $write) = ('', '');
  vec($read, fileno $_, 1) = 1 for values %listener;
  length $end{$_}{unsent} ? vec($write, $_, 1) : vec($read, $end{$_}{other}, 1) = 1 for keys %end;
  next if select($read, $write, undef, 1) < 0;
  if (time != $followed) { follow_nodes(); $followed = time }
  for my $fd (keys %end) {
    my $to = $end{$fd} or next;
    my $count;
    if (vec($write, $fd, 1)) {
      $count = syswrite($to->{socket}, $to->{unsent});
      substr($to->{unsent}, 0, $count // 0, '');
    } elsif (vec($read, $to->{other}, 1)) {
      $count = sysread($end{$to->{other}}{socket}, $to->{unsent}, 65536);
    } else { next }
    hang_up($fd) unless $count or !defined $count && $!{EAGAIN};
  }
  for my $port (grep { vec($read, fileno $listener{$_}, 1) } keys %listener) {
    accept(my $near, $listener{$port}) or next;
    my $far = tcp() or next;
    connect($far, $address{$port}) or $!{EINPROGRESS} or next;
    $end{fileno $near} = { socket => prepared($near), other => fileno $far, unsent => '' };
    $end{fileno $far} = { socket => $far, other => fileno $near, unsent => '' };
  }
}`;

/** The locale of the image may not be installed, which Perl warns about. */
const RUN_RELAY_SHELL = 'command -v perl >/dev/null && LC_ALL=C perl -e "$0"';

/** Starts the relay in a node's container unless it runs already. Exits with 0 if it runs then. */
export const START_LOOPBACK_RELAY_COMMAND: readonly string[] = ['sh', '-c', RUN_RELAY_SHELL, RELAY_SCRIPT];

/** An entry point that starts the relay on cluster nodes, and then runs the given one. */
export const entryPointWithLoopbackRelay = (entryPoint: readonly string[]): string[] => [
  'sh',
  '-c',
  `grep -qs '^cluster-enabled yes' ${DATA_CONF_PATH} && ${RUN_RELAY_SHELL}; exec "$@"`,
  RELAY_SCRIPT,
  ...entryPoint,
];

/** The command that a relaying entry point runs in the end; any other command as it is. */
export const withoutLoopbackRelay = (command: readonly string[]): string[] =>
  command.slice(command.indexOf(RELAY_SCRIPT) + 1);

/** Whether the search module that comes with a server connects to the endpoints that nodes announce to clients. */
export const bundledSearchNeedsRelay = (server: ServerVersion): boolean =>
  serverSupports(server, 'bundledSearch') && !serverSupports(server, 'searchIgnoresClientEndpoints');

/**
 * Like {@link bundledSearchNeedsRelay}, by the version of the module `search`: 80213 is 8.2.13. Older modules search
 * only their own node.
 */
export const searchVersionNeedsRelay = (version: number): boolean => version >= 80_000 && version < 80_900;
