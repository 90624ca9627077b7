import { expect, test } from 'vitest';
import { parsePastedText } from '../../../../src/learn/paste/read-paste';
import { LIST } from '../console/surroundings';
import { rows } from './pasted';

test('a master that is named in words is matched', () => {
  expect(rows('redis-cli -p 6380\nslaveof 主节点地址 6379')).toEqual(['n1> slaveof 10.0.0.2 6379']);
});

test('a port in words is a placeholder', () => {
  expect(rows('slaveof 主库地址 主库端口')).toEqual(['n2> slaveof 主库地址 主库端口 (has a placeholder)']);
});

test('a master in several words is pointed out', () => {
  expect(parsePastedText('replicaof your first machine 6379', LIST).skippedLines).toMatchObject([
    { affectsTopology: true },
  ]);
});

test('a variable of the shell that has one value stands for it', () => {
  expect(rows('$ port=6380\n$ redis-cli -p $port role')).toEqual(['n1> role']);
});

test.each(['port=6381', 'port=$((port + 1))', 'for port in 1 2; do :; done'])(
  'a shell variable is not substituted after %j',
  (line) => {
    expect(rows(`port=6380\n${line}\nredis-cli -p $port role`)).toEqual([]);
  },
);
