import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import {
  GLIDE,
  IOREDIS,
  NODE_REDIS,
  PHPREDIS,
  REDIS_PY,
  STACK_EXCHANGE,
} from '../../../topologies/connection-code/libraries/client-libraries';
import type {
  CatalogEntry,
  ClientLibrary,
} from '../../../topologies/connection-code/libraries/client-library';
import { GO_REDIS } from '../../../topologies/connection-code/libraries/go-library';
import { JEDIS, LETTUCE, REDISSON } from '../../../topologies/connection-code/libraries/java-libraries';
import { bullQueueOf } from '../bullmq';
import type { Framework } from './framework';
import {
  BULLMQ,
  CELERY,
  DJANGO,
  DJANGO_REDIS,
  EXPRESS_SESSION,
  PHP_SESSIONS,
  RQ,
  SIDEKIQ,
  SOCKET_IO,
} from './frameworks';
import { SPRING_BOOT } from './spring-boot-advice';

// Reports, docs/client-libraries.md and the tests in test/engine/drills/programs/catalog all come from these two lists.

export const FRAMEWORKS: readonly Framework[] = [
  BULLMQ,
  CELERY,
  DJANGO,
  DJANGO_REDIS,
  EXPRESS_SESSION,
  PHP_SESSIONS,
  RQ,
  SIDEKIQ,
  SOCKET_IO,
  SPRING_BOOT,
];

/** The known client libraries. The generated connection code uses their options too. */
export const CLIENT_LIBRARIES: readonly ClientLibrary[] = [
  GLIDE,
  GO_REDIS,
  IOREDIS,
  JEDIS,
  LETTUCE,
  NODE_REDIS,
  PHPREDIS,
  REDIS_PY,
  REDISSON,
  STACK_EXCHANGE,
];

/** What a program is built with. Old servers and many libraries do not tell, and its advice is then general. */
export interface Recognized {
  readonly library: ClientLibrary | undefined;
  readonly framework: Framework | undefined;
  /** Frameworks that it may be instead, because their traffic looks the same. */
  readonly lookalikes: readonly Framework[];
}

function fits(
  { reportsAs, signs }: Pick<CatalogEntry, 'reportsAs' | 'signs'>,
  program: ProgramImpact,
  work: readonly string[],
): boolean {
  const { name, command = '', library } = program;
  if (!reportsAs.test(library)) return false;
  return !signs || signs.name?.test(name || command) === true || work.some((one) => signs.command?.test(one));
}

export function recognize(program: ProgramImpact): Recognized {
  const { name, work = [], clients = [], missingWork = [], lostCommands = [], waited = [] } = program;
  const lost = lostCommands.map(({ command }) => command);
  const all = [...work, ...clients.flatMap((client) => client.work), ...missingWork, ...lost];
  const stuck = waited.flatMap((one) => (one.on === 'oldMaster' && one.work) || []);
  // The process may have another client of the same library, of which the framework knows nothing.
  const own = stuck.length > 0 ? stuck : all;
  const mayBe = ({ maybe }: Framework): boolean => maybe !== undefined && fits(maybe, program, own);
  const isProven = ({ proof }: Framework): boolean =>
    !proof || own.length === 0 || [...all, ...stuck].some((one) => proof.test(one));
  const [framework, ...alike] = FRAMEWORKS.filter(
    (one) => (fits(one, program, own) && isProven(one)) || (one.title === program.builtWith && mayBe(one)),
  );
  const library =
    CLIENT_LIBRARIES.find((one) => fits(one, program, all)) ??
    framework?.client ??
    (program.library === '' && bullQueueOf(name) ? IOREDIS : undefined);
  const lookalikes = framework
    ? alike.filter(({ signs }) => signs === framework.signs)
    : FRAMEWORKS.filter((one) => mayBe(one) || fits(one, program, own));
  return { library, framework, lookalikes };
}

/** The title of the framework or else the library of a program, if it has only one. */
export function builtWith(program: ProgramImpact): string | undefined {
  const { framework, library } = recognize(program);
  if (framework) return framework.title;
  return library?.signs || (program.clients?.length ?? 0) > 1 ? undefined : library?.title;
}
