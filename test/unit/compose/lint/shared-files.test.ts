import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { compose, found, linterOf, server } from './project';

const three = (options: (name: string) => string, volume = (_: string): string => 'data:/data'): string =>
  compose(
    Object.fromEntries(
      ['a', 'b', 'c'].map((name) => [
        name,
        [
          `volumes: [${volume(name)}]`,
          server(`${options(name)} ${name === 'a' ? '' : '--replicaof a 6379'}`),
        ],
      ]),
    ),
    'volumes: {data: {}}',
  );

test.each([
  ['--appendonly yes', 'append-only file'],
  ['--appendonly no', 'snapshot file'],
])('three servers with %s on one volume share their %s', (options, file) => {
  const { problems } = linterOf(three(() => options)).result;
  expect(problems.map(({ severity, message: what }) => `${severity} ${render(what)}`)).toEqual([
    expect.stringContaining(`warning a, b, c would share one ${file}`),
  ]);
});

test('the containers of a scaled service share their file', () => {
  const copy = [
    'deploy: {replicas: 2}',
    'volumes: [./b:/data]',
    server('--appendonly yes --replicaof a 6379'),
  ];
  expect(found(compose({ a: '', copy }))).toContain('warning shared-data copy');
});

test.each([
  three((name) => `--appendonly yes --appendfilename ${name}.aof`),
  three((name) => `--appendonly yes --appenddirname ${name}`),
  three((name) => `--dbfilename ${name}.rdb`),
  three(
    () => '--appendonly yes',
    (name) => `./${name}:/data`,
  ),
  three(
    () => '--appendonly yes',
    (name) => `{type: volume, source: data, target: /data, volume: {subpath: ${name}}}`,
  ),
])('files of their own are left alone: %#', (project) => {
  expect(found(project)).toEqual([]);
});
