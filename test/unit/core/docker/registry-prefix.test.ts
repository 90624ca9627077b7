import { expect, test } from 'vitest';
import { dockerHubNameOf, parseRegistryPrefix } from '../../../../src/core/docker/images/registry-prefix';

test.each([
  ['mirror.example.com', 'mirror.example.com'],
  [' https://Mirror.example.com/ ', 'mirror.example.com'],
  ['registry:5000/hub/cache', 'registry:5000/hub/cache'],
  ['localhost', 'localhost'],
  ['mirror', undefined],
  ['me:pw@mirror.example.com', undefined],
  ['mirror.example.com/redis:8', undefined],
  ['a.example.com b.example.com', undefined],
])('the prefix %j is read as %s', (given, prefix) => expect(parseRegistryPrefix(given)).toBe(prefix));

test.each([
  ['redis:8', 'redis:8'],
  ['docker.io/library/redis:8', 'redis:8'],
  ['valkey/valkey:9', 'valkey/valkey:9'],
  ['registry.example.com/redis:8', undefined],
  ['localhost/redis:8', undefined],
])('%s is %s on Docker Hub', (image, name) => expect(dockerHubNameOf(image)).toBe(name));
