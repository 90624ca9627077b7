import { expect, test } from 'vitest';
import { createPrintedUrlReader } from '../../../../src/drills/drill/with-programs/printed-url';

function urlsIn(...pieces: string[]): string[] {
  const found: string[] = [];
  const read = createPrintedUrlReader(({ href }) => found.push(href));
  for (const piece of pieces) read(piece);
  return found;
}

test.each([
  ['Listening on http://localhost:3000/', 'http://localhost:3000/'],
  ['  Local:   \x1b[36mhttp://localhost:\x1b[1m5173\x1b[22m/\x1b[39m', 'http://localhost:5173/'],
  ['Uvicorn running on http://0.0.0.0:8000 (Press CTRL+C to quit)', 'http://localhost:8000/'],
  ['Now listening on: http://[::]:5000', 'http://localhost:5000/'],
  ['Server (http://127.0.0.1:8000/api).', 'http://127.0.0.1:8000/api'],
  ['{"msg":"at http://[::1]:3000"}', 'http://[::1]:3000/'],
  ['服务已启动：http://localhost:3000/，按 Ctrl+C 退出', 'http://localhost:3000/'],
  ['See https://example.com/ or http://localhost:1/', 'http://localhost:1/'],
])('the local URL is found in %j', (line, url) => {
  expect(urlsIn(`${line}\r\n`)).toEqual([url]);
});

test.each([
  'http://localhost.example.com/',
  'http://127.0.0.1.example.com/',
  'http://localhost@example.com/',
  'http://user:secret@localhost/',
  'redis://localhost:6379',
])('%s is not offered', (line) => {
  expect(urlsIn(`${line}\n`)).toEqual([]);
});

test('a URL that arrives in pieces is not cut short', () => {
  expect(urlsIn('on http://localhost:30', '00/\n')).toEqual(['http://localhost:3000/']);
});
