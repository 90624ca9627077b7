// @module-tag linux
// @module-tag weekly
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildJavaProgram } from '../../../../fixtures/java-programs';
import { IN_TRANSACTION, sentinels, testEntry } from './test-entry';

/** A report has code for both Lettuce and Spring Boot, unless Spring names itself. */
const FOR_SPRING = /^(?:spring\.|import org\.springframework|\.cancelOnError)/;

testEntry('Lettuce', {
  file: 'Lettuce.java',
  variants: [IN_TRANSACTION],
  command: (source) => buildJavaProgram('Lettuce', source),
  takes: new RegExp(`^(?!${FOR_SPRING.source})`),
});

const BOOT_3 = {
  title: 'in version 3',
  command: (source: string) => buildJavaProgram('Spring Boot 3', source),
};

const SESSIONS = readFileSync(join(__dirname, 'programs', 'SpringSessions.java'), 'utf8');

const withSessions = (boot: 'Spring Boot' | 'Spring Boot 3') => ({
  title: `in ${boot} with a pool, a listener and sessions`,
  argument: 'sessions',
  command: (source: string) => buildJavaProgram(`${boot} with a pool and sessions`, source + SESSIONS),
});

const frozen = (...options: string[]) => ({
  topology: [...sentinels(2000), '--spring', ...options],
  fault: ['--drill', 'freeze'],
});

testEntry('Spring Boot', {
  file: 'SpringBoot.java',
  command: (source) => buildJavaProgram('Spring Boot', source),
  takes: FOR_SPRING,
  // Behind an endpoint, the cure for commands would move the subscription too.
  situations: { subscription: frozen() },
  variants: [
    { ...BOOT_3, failure: 'silentEndpoint' },
    { ...BOOT_3, failure: 'silentSentinel' },
    { title: 'with a stream listener', failure: 'silentEndpoint', argument: 'stream' },
    { ...withSessions('Spring Boot 3'), failure: 'silentEndpoint', situation: frozen('--endpoint') },
    { ...withSessions('Spring Boot'), failure: 'readOnly' },
    { ...withSessions('Spring Boot 3'), failure: 'silentSentinel', situation: frozen() },
    { ...withSessions('Spring Boot'), failure: 'silentCluster' },
    { ...withSessions('Spring Boot'), failure: 'fixedSentinel' },
    { ...withSessions('Spring Boot'), failure: 'fixedCluster' },
    { ...withSessions('Spring Boot 3'), failure: 'stopped' },
  ],
});
