import { expect, test } from 'vitest';
import { parseSpecFromFile } from '../../../../src/topologies/topology-file/topology-file';
import saved from './topology-files-of-1.4.0.json';
import of180 from './topology-files-of-1.8.0.json';

// 1.4.0 and 1.5.0 both wrote exactly these files, and read them as these specs. Never record them again.
test.each(saved)(
  'a $spec.shape file with auth $spec.auth that 1.4.0 or 1.5.0 saved means the same',
  ({ file, spec }) => {
    expect(parseSpecFromFile(file, 'saved.redis-topology.json')).toMatchObject(spec);
  },
);

// 1.8.0 also wrote the files above. Since then, a file without a quorum means the majority. Never record these again.
test.each(of180)(
  'a file with auth $spec.auth and quorum $spec.quorum means the same as in 1.8.0',
  ({ file, spec }) => {
    expect(parseSpecFromFile(file, 'saved.redis-topology.json')).toMatchObject(spec);
  },
);
