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
  ClientCatalogEntry,
  ClientLibrary,
} from '../../../topologies/connection-code/libraries/client-library';
import { GO_REDIS } from '../../../topologies/connection-code/libraries/go-library';
import { JEDIS, LETTUCE, REDISSON } from '../../../topologies/connection-code/libraries/java-libraries';
import { bullQueueOf } from '../bullmq';
import type { ClientFramework } from './framework';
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

export const CLIENT_FRAMEWORKS: readonly ClientFramework[] = [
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

/**
 * The library and framework of a program. Old servers and many libraries do not report them, and the advice is then
 * general.
 */
export interface RecognizedClientStack {
  readonly library: ClientLibrary | undefined;
  readonly framework: ClientFramework | undefined;
  /** Frameworks that the program may use instead, because their traffic looks the same. */
  readonly lookalikeFrameworks: readonly ClientFramework[];
}

function matchesCatalogEntry(
  { libNamePattern, extraPatterns }: Pick<ClientCatalogEntry, 'libNamePattern' | 'extraPatterns'>,
  program: ProgramImpact,
  work: readonly string[],
): boolean {
  const { name, command = '', library } = program;
  if (!libNamePattern.test(library)) return false;
  return (
    !extraPatterns ||
    extraPatterns.name?.test(name || command) === true ||
    work.some((one) => extraPatterns.command?.test(one))
  );
}

export function recognizeClientStack(program: ProgramImpact): RecognizedClientStack {
  const { name, work = [], clients = [], missingWork = [], lostCommands = [], waited = [] } = program;
  const lostWork = lostCommands.map(({ command }) => command);
  const allWork = [...work, ...clients.flatMap((client) => client.work), ...missingWork, ...lostWork];
  const stuckWork = waited.flatMap((one) => (one.on === 'oldMaster' && one.work) || []);
  // The process may have another client of the same library, of which the framework knows nothing.
  const relevantWork = stuckWork.length > 0 ? stuckWork : allWork;
  const matchesAmbiguously = ({ ambiguousMatch }: ClientFramework): boolean =>
    ambiguousMatch !== undefined && matchesCatalogEntry(ambiguousMatch, program, relevantWork);
  const isConfirmedByUniqueCommand = ({ uniqueCommand }: ClientFramework): boolean =>
    !uniqueCommand ||
    relevantWork.length === 0 ||
    [...allWork, ...stuckWork].some((one) => uniqueCommand.test(one));
  const [framework, ...otherMatches] = CLIENT_FRAMEWORKS.filter(
    (one) =>
      (matchesCatalogEntry(one, program, relevantWork) && isConfirmedByUniqueCommand(one)) ||
      (one.title === program.builtWith && matchesAmbiguously(one)),
  );
  const library =
    CLIENT_LIBRARIES.find((one) => matchesCatalogEntry(one, program, allWork)) ??
    framework?.client ??
    (program.library === '' && bullQueueOf(name) ? IOREDIS : undefined);
  const lookalikes = framework
    ? otherMatches.filter(({ extraPatterns }) => extraPatterns === framework.extraPatterns)
    : CLIENT_FRAMEWORKS.filter(
        (one) => matchesAmbiguously(one) || matchesCatalogEntry(one, program, relevantWork),
      );
  return { library, framework, lookalikeFrameworks: lookalikes };
}

/** The title of the framework or else the library of a program, if it has only one. */
export function clientStackTitleOf(program: ProgramImpact): string | undefined {
  const { framework, library } = recognizeClientStack(program);
  if (framework) return framework.title;
  return library?.extraPatterns || (program.clients?.length ?? 0) > 1 ? undefined : library?.title;
}
