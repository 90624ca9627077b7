import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import {
  GLIDE_LIBRARY,
  IOREDIS_LIBRARY,
  NODE_REDIS_LIBRARY,
  PHPREDIS_LIBRARY,
  REDIS_PY_LIBRARY,
  STACK_EXCHANGE_LIBRARY,
} from '../../../topologies/connection-code/libraries/client-libraries';
import type {
  ClientCatalogEntry,
  ClientLibrary,
} from '../../../topologies/connection-code/libraries/client-library';
import { GO_REDIS_LIBRARY } from '../../../topologies/connection-code/libraries/go-library';
import {
  JEDIS_LIBRARY,
  LETTUCE_LIBRARY,
  REDISSON_LIBRARY,
} from '../../../topologies/connection-code/libraries/java-libraries';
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
  GLIDE_LIBRARY,
  GO_REDIS_LIBRARY,
  IOREDIS_LIBRARY,
  JEDIS_LIBRARY,
  LETTUCE_LIBRARY,
  NODE_REDIS_LIBRARY,
  PHPREDIS_LIBRARY,
  REDIS_PY_LIBRARY,
  REDISSON_LIBRARY,
  STACK_EXCHANGE_LIBRARY,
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
  program: ClientProgramImpact,
  commands: readonly string[],
): boolean {
  const { name, command = '', library } = program;
  if (!libNamePattern.test(library)) return false;
  return (
    !extraPatterns ||
    extraPatterns.name?.test(name || command) === true ||
    commands.some((one) => extraPatterns.command?.test(one))
  );
}

export function recognizeClientStack(program: ClientProgramImpact): RecognizedClientStack {
  const {
    name,
    work: commands = [],
    clients = [],
    missingWork: missingCommands = [],
    lostCommands = [],
    waited: stalledWorkloads = [],
  } = program;
  const lostCommandLabels = lostCommands.map(({ command }) => command);
  const allCommands = [
    ...commands,
    ...clients.flatMap((client) => client.work),
    ...missingCommands,
    ...lostCommandLabels,
  ];
  const stuckCommands = stalledWorkloads.flatMap((one) => (one.on === 'oldMaster' && one.work) || []);
  // The process may have another client of the same library, of which the framework knows nothing.
  const relevantCommands = stuckCommands.length > 0 ? stuckCommands : allCommands;
  const matchesAmbiguously = ({ possibleMatchPatterns: ambiguousMatch }: ClientFramework): boolean =>
    ambiguousMatch !== undefined && matchesCatalogEntry(ambiguousMatch, program, relevantCommands);
  const isConfirmedByUniqueCommand = ({ uniqueCommand }: ClientFramework): boolean =>
    !uniqueCommand ||
    relevantCommands.length === 0 ||
    [...allCommands, ...stuckCommands].some((one) => uniqueCommand.test(one));
  const [framework, ...otherMatches] = CLIENT_FRAMEWORKS.filter(
    (one) =>
      (matchesCatalogEntry(one, program, relevantCommands) && isConfirmedByUniqueCommand(one)) ||
      (one.title === program.builtWith && matchesAmbiguously(one)),
  );
  const library =
    CLIENT_LIBRARIES.find((one) => matchesCatalogEntry(one, program, allCommands)) ??
    framework?.clientLibrary ??
    (program.library === '' && bullQueueOf(name) ? IOREDIS_LIBRARY : undefined);
  const lookalikes = framework
    ? otherMatches.filter(({ extraPatterns }) => extraPatterns === framework.extraPatterns)
    : CLIENT_FRAMEWORKS.filter(
        (one) => matchesAmbiguously(one) || matchesCatalogEntry(one, program, relevantCommands),
      );
  return { library, framework, lookalikeFrameworks: lookalikes };
}

/** The title of the framework or else the library of a program, if it has only one. */
export function clientStackTitleOf(program: ClientProgramImpact): string | undefined {
  const { framework, library } = recognizeClientStack(program);
  if (framework) return framework.title;
  return library?.extraPatterns || (program.clients?.length ?? 0) > 1 ? undefined : library?.title;
}
