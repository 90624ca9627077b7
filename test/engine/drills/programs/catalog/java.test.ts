// @module-tag linux
// @module-tag weekly
import { buildJavaProgram } from '../../../../fixtures/java-programs';
import { IN_TRANSACTION, testEntry } from './test-entry';

testEntry('Jedis', {
  file: 'Jedis.java',
  command: (source) => buildJavaProgram('Jedis', source),
  variants: [IN_TRANSACTION],
});

testEntry('Redisson', { file: 'Redisson.java', command: (source) => buildJavaProgram('Redisson', source) });
