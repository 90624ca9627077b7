import { describe, expect, test } from 'vitest';
import { OFFICIAL_IMAGES } from '../../../../../src/core/model/images/official-images';
import { passwordProblem, randomPassword } from '../../../../../src/core/model/secrets';
import { defaultSpec, type TopologyShape } from '../../../../../src/core/model/spec';
import { render } from '../../../../../src/core/model/text';
import { imageProblem, specProblems } from '../../../../../src/core/model/validate-spec';
import { generatePassword } from '../../../../../src/topologies/create/new-secrets';
import {
  describeSizeRequirements,
  describeTopologySize,
  SUGGESTED_TOPOLOGY_SIZES,
  summarizeSpec,
  topologySizeOf,
  topologySizeWarnings,
  withTopologySize,
} from '../../../../../src/topologies/create/spec-summary';
import { parseWholeNumberInput } from '../../../../../src/ui/core/dialogs/prompt';
import {
  draftWithShape,
  initialWizardDraft,
  specWithNumberField,
  unavailableTopologyNames,
} from '../../../../../src/ui/topologies/wizard/draft';
import {
  imageChoices,
  looksLikeServerImage,
  sortLocalImagesFirst,
} from '../../../../../src/ui/topologies/wizard/name-image';
import { specPortProblem } from '../../../../../src/ui/topologies/wizard/options';

const shapes: TopologyShape[] = ['replication', 'sentinel', 'cluster'];

describe('sizes', () => {
  test.each(shapes)('every usual size of a %s may be created, and the first is the default', (shape) => {
    const spec = defaultSpec(shape, 'orders', 'redis:8.0');
    expect(SUGGESTED_TOPOLOGY_SIZES[shape][0]).toEqual(topologySizeOf(spec));
    for (const size of SUGGESTED_TOPOLOGY_SIZES[shape]) {
      const errors = specProblems(withTopologySize(spec, size), []).filter((p) => p.severity === 'error');
      expect(errors).toEqual([]);
    }
  });

  test('are described in words, with the containers and quorum that they need', () => {
    const spec = defaultSpec('sentinel', 's', 'redis');
    expect(render(describeTopologySize(topologySizeOf(spec)))).toBe('1 master, 2 replicas, 3 sentinels');
    expect(render(describeSizeRequirements(spec))).toBe('6 containers · quorum 2');
    expect(render(describeTopologySize({ shape: 'cluster', masters: 3, replicasPerMaster: 1 }))).toBe(
      '3 masters, 1 replica each',
    );
  });

  test('a cluster without replicas gets a warning', () => {
    const bare = withTopologySize(defaultSpec('cluster', 'c', 'redis'), {
      shape: 'cluster',
      masters: 3,
      replicasPerMaster: 0,
    });
    expect(
      topologySizeWarnings(bare) && render(topologySizeWarnings(bare) ?? { key: '', args: [] }),
    ).toContain('Without replicas');
    expect(topologySizeWarnings(defaultSpec('cluster', 'c', 'redis'))).toBeUndefined();
  });
});

describe('images', () => {
  const offered = (local: string[], wanted?: string) => imageChoices(local, wanted).map(({ image }) => image);

  test('the default and the newest come first, whatever the engine has; then others by product and version', () => {
    expect(offered([])).toEqual(OFFICIAL_IMAGES);
    expect(offered(['redis:7.0', 'valkey/valkey:8.1']).slice(0, 3)).toEqual([
      'redis:8.8',
      'redis:8',
      'valkey/valkey:9',
    ]);
    const redis = [
      'redis:latest',
      'redis:7',
      'redis:8.0.2',
      'redis:8.0-alpine',
      'docker.io/library/redis:6.2',
    ];
    expect(offered(redis).filter((image) => image.startsWith('redis'))).toEqual([
      'redis:8.8',
      'redis:8',
      'redis:8.12',
      'redis:8.10',
      'redis:8.6',
      'redis:8.4',
      'redis:8.2',
      'redis:8.0',
      'redis:8.0-alpine',
      'redis:8.0.2',
      'redis:7',
      'redis:7.4',
      'redis:7.2',
      'redis:7.0',
      'redis:6.2',
      'redis:latest',
    ]);
  });

  test('servers of the user’s own come last, other programs not at all', () => {
    const local = ['team/redis:9', 'node:24', 'localhost:5000/valkey:9.1', 'redis:8.0'];
    expect(offered(local)).toEqual([...OFFICIAL_IMAGES, 'localhost:5000/valkey:9.1', 'team/redis:9']);
  });

  test('what the engine has is marked, and comes first when an image could not be had', () => {
    const choices = imageChoices(['docker.io/library/redis:7.2', 'valkey/valkey:9']);
    const local = choices.filter((choice) => choice.isOnEngine).map(({ image }) => image);
    expect(local).toEqual(['valkey/valkey:9', 'redis:7.2']);
    expect(sortLocalImagesFirst(choices).map(({ image }) => image)).toEqual([
      ...local,
      ...OFFICIAL_IMAGES.filter((image) => !local.includes(image)),
    ]);
  });

  test('the requested image is offered, even if it is not a known server image', () => {
    expect(offered([], 'redis:7.2')).toEqual(OFFICIAL_IMAGES);
    expect(offered([], 'my/cache:1')).toEqual(['my/cache:1', ...OFFICIAL_IMAGES]);
    expect(imageChoices(['my/cache:1'], 'my/cache:1')[0]).toEqual({ image: 'my/cache:1', isOnEngine: true });
  });

  test('images of tools such as RedisInsight or an exporter are not taken for servers', () => {
    for (const image of [
      'redis/redisinsight:2',
      'notredis:lab',
      'oliver006/redis_exporter',
      'rediscommander/redis-commander:1',
    ]) {
      expect(looksLikeServerImage(image)).toBe(false);
    }
    for (const image of [
      'redis',
      'docker.io/library/redis:8.0',
      'redis/redis-stack-server:7.4',
      'localhost:5000/valkey:9.1',
    ]) {
      expect(looksLikeServerImage(image)).toBe(true);
    }
  });

  test.each([
    'redis',
    'redis:8.0',
    'valkey/valkey:9.1-alpine',
    'docker.io/library/redis:8.0',
    'localhost:5000/a__b/c-d.e:Tag_1.2',
    `redis@sha256:${'a'.repeat(64)}`,
    `redis:8@sha256:${'0'.repeat(64)}`,
  ])('%s is an image reference', (image) => expect(imageProblem(image)).toBeUndefined());

  test.each([
    '',
    ' ',
    'Redis',
    'redis:',
    'redis 8',
    ':8.0',
    '-redis',
    'redis/',
    'a//b',
    'redis:8.0:1',
    'x'.repeat(256),
    'redis@8',
    '$(id)',
  ])('“%s” is not an image reference', (image) => expect(imageProblem(image)).toBeDefined());
});

describe('passwords', () => {
  test('are generated as 32 letters and digits, pass validation, and differ', () => {
    const made = Array.from({ length: 200 }, () => generatePassword());
    expect(new Set(made).size).toBe(200);
    for (const password of made) {
      expect(password).toMatch(/^[A-Za-z0-9]{32}$/);
      expect(passwordProblem(password)).toBeUndefined();
    }
    expect(randomPassword((n) => n - 1)).toBe('9'.repeat(32));
  });

  test.each(['with space', 'quo"te', "quo'te", 'back\\slash', 'ümlaut 密码', 'tab\t'])(
    '"%s" is accepted',
    (password) => expect(passwordProblem(password)).toBeUndefined(),
  );

  test.each(['', 'two\nlines', 'nul\0', 'x'.repeat(256)])('%j is refused', (password) =>
    expect(passwordProblem(password)).toBeDefined(),
  );
});

describe('names', () => {
  test('a container or volume such as cache-7000 also makes the name before its port taken', () => {
    const taken = unavailableTopologyNames(
      ['orders', 'bridge'],
      ['redis-6379', 'shop-sentinel-1', 'postgres', 'cache-7000'],
    );
    expect(taken).toEqual(
      expect.arrayContaining(['orders', 'bridge', 'redis', 'shop', 'postgres', 'cache', 'redis-6379']),
    );
    expect(taken).not.toContain('shop-sentinel');
  });

  test('another shape brings its own sizes, but keeps what the user chose', () => {
    const taken = ['demo'];
    const first = initialWizardDraft(taken);
    expect(first.spec.name).toBe('demo-2');
    expect(draftWithShape(first, 'cluster').spec.name).toBe('demo-2');
    const own = {
      spec: {
        ...first.spec,
        name: 'shop',
        image: 'redis:7.0',
        auth: 'password' as const,
        extraConfig: ['hz 20'],
      },
      password: 'x',
    };
    const changed = draftWithShape(own, 'sentinel');
    expect(changed.spec).toMatchObject({ shape: 'sentinel', name: 'shop', image: 'redis:7.0', quorum: 2 });
    expect(changed.spec).toMatchObject({ auth: 'password', extraConfig: ['hz 20'], firstPort: 6379 });
    expect(changed.password).toBe('x');
    expect(draftWithShape(own, 'replication')).toBe(own);
  });
});

describe('numbers and ports', () => {
  test('only whole numbers are numbers', () => {
    expect(parseWholeNumberInput(' 12 ')).toBe(12);
    for (const typed of ['', '-1', '1.5', '1e3', 'x', '9999999999'])
      expect(parseWholeNumberInput(typed)).toBeUndefined();
  });

  test('sentinels keep off the data nodes’ ports', () => {
    const spec = defaultSpec('sentinel', 's', 'redis');
    const problem = (port: number) =>
      specPortProblem(specWithNumberField(spec, 'firstSentinelPort', port), 'firstSentinelPort');
    expect(problem(26379)).toBeUndefined();
    expect(problem(6381)).toBeDefined();
    expect(problem(6377)).toBeDefined();
    expect(problem(6382)).toBeUndefined();
    expect(problem(65_534)).toBeDefined();
    expect(problem(80)).toBeDefined();
  });
});

test('the summary names everything that will be made', () => {
  const spec = {
    ...defaultSpec('sentinel', 'sessions', 'redis:8.0'),
    maxmemoryMb: 64,
    extraConfig: ['hz 20'],
  };
  expect(render(summarizeSpec(spec))).toBe(
    'redis:8.0 · ports 6379–6381, sentinels 26379–26381 · no password · append-only file · 64 MB per node · 1 extra line',
  );
});
