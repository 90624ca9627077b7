/** In the order of the table's columns. */
export const STATE_NAMES = [
  'healthy',
  'stopped',
  'one node stopped',
  'one node gone with its volume',
  'only volumes left',
  'creation killed early',
  'creation killed late',
  'left for reuse',
  'left by a killed run',
  'restore interrupted',
  'restore running in another process',
  'slots half moved',
  'exercise in progress',
  'created elsewhere',
  'watched by address',
  'partitioned',
] as const;

export type StateName = (typeof STATE_NAMES)[number];

/**
 * - `ok`: it works: the exit code is 0, and the servers show its effect.
 * - `warn`: it works, and names the state.
 * - `noop`: it changes nothing, says so, and exits with 0.
 * - `fail`: it gives a verdict that names the state, and exits with 1.
 * - `no`: it changes nothing, names the state and a command that helps, and exits with 1.
 * - `n/a`: it refuses because it needs a cluster.
 */
export const OUTCOMES = ['ok', 'warn', 'noop', 'fail', 'no', 'n/a'] as const;

export type Outcome = (typeof OUTCOMES)[number];

/** What each command must do in each state. commands.ts has the whole command lines. */
const TABLE = `
                 | healthy stopped 1-stopped 1-gone volumes early late reuse killed interrupted restoring half-moved exercise elsewhere address partitioned
run              | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        ok      ok
up               | ok      ok      ok        ok     ok      ok    ok   ok    ok     warn        no        ok         no       ok        no      no
down             | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          no        ok         ok       no        no      ok
remove-engine    | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        ok      ok
apply            | ok      no      no        ok     no      no    no   ok    ok     ok          no        no         no       no        no      no
ls               | ok      warn    warn      ok     warn    warn  warn warn  ok     warn        ok        warn       warn     ok        ok      warn
status           | ok      fail    fail      ok     fail    fail  fail ok    ok     fail        ok        fail       fail     ok        ok      fail
diagnose         | ok      warn    warn      ok     warn    warn  warn ok    ok     warn        ok        warn       warn     ok        ok      warn
verify           | ok      fail    fail      ok     fail    fail  fail ok    ok     fail        fail      fail       fail     ok        ok      fail
repair           | noop    no      no        noop   ok      ok    ok   noop  noop   fail        noop      ok         noop     noop      no      no
lint             | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        ok      ok
env              | ok      no      ok        ok     no      no    warn ok    ok     warn        ok        ok         ok       ok        no      ok
code             | ok      no      ok        ok     no      no    warn ok    ok     ok          ok        ok         ok       ok        no      ok
cli              | ok      no      ok        ok     no      no    ok   ok    ok     ok          ok        ok         ok       ok        no      ok
logs             | ok      ok      ok        ok     warn    warn  ok   ok    ok     ok          ok        ok         ok       ok        no      ok
start            | noop    ok      ok        noop   ok      ok    warn noop  noop   noop        noop      noop       noop     noop      no      no
stop             | ok      noop    ok        ok     noop    noop  ok   ok    ok     ok          no        ok         ok       ok        no      no
restart          | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          no        ok         ok       ok        no      no
restart --wait   | ok      ok      ok        ok     ok      ok    no   ok    ok     ok          no        ok         no       ok        no      no
kill             | ok      noop    ok        ok     no      no    ok   ok    ok     ok          ok        ok         ok       ok        no      ok
pause            | ok      no      ok        ok     no      no    ok   ok    ok     ok          ok        ok         ok       ok        no      no
unpause          | noop    noop    noop      noop   noop    noop  noop noop  noop   noop        noop      noop       noop     noop      no      noop
unpause --wait   | noop    no      noop      noop   no      no    no   noop  noop   noop        no        noop       no       noop      no      no
partition        | ok      no      no        ok     no      no    no   ok    ok     ok          no        no         warn     no        no      no
heal             | noop    noop    noop      noop   noop    noop  noop noop  noop   noop        noop      noop       noop     noop      no      ok
lost-writes      | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        no      ok
failover         | ok      no      ok        ok     no      no    no   ok    ok     ok          no        no         no       ok        no      no
reshard          | ok      no      ok        ok     no      no    no   ok    ok     ok          no        no         no       n/a       no      no
rebalance        | noop    no      noop      noop   no      no    no   noop  noop   noop        noop      no         no       n/a       no      no
add              | ok      no      no        ok     no      no    no   ok    ok     ok          no        no         no       no        no      no
remove-node      | ok      no      ok        ok     no      no    no   ok    ok     ok          no        no         no       no        no      no
traffic          | ok      no      ok        ok     no      no    no   ok    ok     ok          no        ok         no       ok        no      ok
drill            | ok      no      warn      ok     no      no    warn ok    ok     ok          no        no         warn     ok        no      no
backup           | ok      no      ok        ok     no      no    no   ok    ok     warn        no        ok         no       ok        no      no
backups          | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        ok      ok
diff             | ok      no      ok        ok     no      no    no   ok    ok     ok          no        no         no       ok        no      no
restore          | ok      no      ok        ok     no      no    no   ok    ok     ok          no        no         no       ok        no      no
import           | ok      no      ok        ok     no      no    no   ok    ok     ok          no        no         no       ok        no      no
export-backup    | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        ok      ok
remove-backup    | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        ok      ok
export           | ok      no      no        ok     no      no    warn ok    ok     ok          ok        ok         warn     ok        no      no
export --format  | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        no      ok
explain          | ok      ok      ok        ok     warn    warn  warn ok    ok     ok          ok        ok         ok       ok        no      warn
report           | ok      fail    fail      ok     fail    fail  fail ok    ok     fail        fail      fail       fail     ok        no      fail
exercise test    | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        ok      ok
completion       | ok      ok      ok        ok     ok      ok    ok   ok    ok     ok          ok        ok         ok       ok        ok      ok
mcp              | ok      warn    warn      ok     warn    warn  warn ok    ok     warn        ok        warn       warn     ok        ok      warn
`;

/**
 * The commands whose cells guard every change: one for each outcome of a state. The other cells run before a release. An
 * `ok` is the way out of the state where there is one.
 */
export const MERGE_CELLS: Readonly<Record<StateName, readonly string[]>> = {
  healthy: ['failover', 'repair'],
  stopped: ['start', 'backup', 'ls', 'status', 'stop'],
  'one node stopped': ['backup', 'add', 'diagnose', 'verify', 'unpause'],
  'one node gone with its volume': ['export', 'repair'],
  'only volumes left': ['up', 'env', 'explain', 'status', 'stop'],
  'creation killed early': ['repair', 'cli', 'logs', 'verify', 'stop'],
  'creation killed late': ['up', 'backup', 'env', 'report', 'unpause'],
  'left for reuse': ['stop', 'ls', 'start'],
  'left by a killed run': ['run', 'repair'],
  'restore interrupted': ['restore', 'backup', 'status', 'start'],
  'restore running in another process': ['status', 'down', 'repair', 'verify'],
  'slots half moved': ['repair', 'remove-node', 'mcp', 'verify', 'start'],
  'exercise in progress': ['cli', 'apply', 'export', 'status', 'repair'],
  'created elsewhere': ['traffic', 'down', 'repair', 'reshard'],
  'watched by address': ['status', 'stop'],
  partitioned: ['heal', 'stop', 'ls', 'status', 'unpause'],
};

/** The outcomes of each command, in the order of {@link STATE_NAMES}. */
export const OUTCOMES_OF: ReadonlyMap<string, readonly Outcome[]> = new Map(
  TABLE.trim()
    .split('\n')
    .slice(1)
    .map((line) => line.split('|').map((part) => part.trim()))
    .map(([command = '', cells = '']) => [command, cells.split(/ +/) as Outcome[]]),
);
