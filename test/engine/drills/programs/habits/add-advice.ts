// Pastes the code of a report into a program, as its author would.

/** Code that looks like `code` replaces the first match of `at`. In `as`, CODE stands for it, and $& for the match. */
type Place = readonly [code: RegExp, at: string | RegExp, as: string];

const PLACES: Readonly<Record<string, readonly Place[]>> = {
  'program.mjs': [
    [/^\w+: /, 'const ADVISED = {', '$& CODE,'],
    [/^new /, 'new Redis(env.REDIS_URL)', 'CODE'],
    [/^if \(error/, "redis.on('error', (error) => {", '$& CODE'],
  ],
  'program.py': [
    [/^\w+=/, 'ADVISED = dict(', '$&CODE, '],
    [/^Sentinel\(/, 'redis.Redis.from_url(os.environ["REDIS_URL"], **options)', 'CODE'],
  ],
  'program.go': [
    [/^\w+: /, '&redis.UniversalOptions{', '$&CODE, '],
    [/^redis\.New/, /redis\.NewClient\(.*/, 'CODE'],
    [/^client\.BLPop/, 'client.BLPop(ctx, wait, keys...)', 'CODE'],
    [/^go func/, 'client := redis.NewClusterClient(options.Cluster())', '$&\nCODE'],
  ],
};

/** @throws Error for code that has no place in this program, so that no advice goes untested */
export const addAdvice = (file: string, source: string, lines: readonly string[]): string =>
  lines.reduce((before, line) => {
    const [, at, as] = PLACES[file]?.find(([code]) => code.test(line)) ?? [];
    const after = at && as ? before.replace(at, as).replace('CODE', () => line) : before;
    if (after === before) throw new Error(`${file} has no place for this advice; add one to PLACES: ${line}`);
    return after;
  }, source);
