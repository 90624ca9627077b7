// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a shell
// Writes start scripts at random. Every path in them is a fixed, relative name, so they touch only their own folder.
import { pickOne, randomNumbers } from '../../../lab/random';

export interface Generated {
  readonly shell: 'sh' | 'bash';
  readonly script: string;
  /** Whether it is given as a file, and not with `-c`. */
  readonly isFile: boolean;
  readonly args: readonly string[];
  /** Whether it has a form that is not on the reader's list, or on which shells disagree. */
  readonly isOdd: boolean;
}

export const ENVIRONMENT: Readonly<Record<string, string>> = {
  HOST: 'master',
  PW: 's3cret',
  EMPTY: '',
  TWO: 'a  b',
  FLAGS: '--maxmemory 1mb',
  ROLE: 'replica',
  STAR: '*.conf',
  SLASH: 'a\\nb',
};

export const FILES: Readonly<Record<string, string>> = {
  'a.conf':
    '# requirepass foobared\nport 6379\n\nreplicaof MASTER_HOST 6379\nmasterauth $PW\ndbfilename ${A}.rdb\n',
  'b.conf': 'maxmemory 2mb\nport 7000',
  secret: 'hidden\n',
  'vars.sh': 'A=sourced\nexport B=also\n[ -n "$C" ] && return 1\nC=late\n',
  'child.sh': '#!/bin/sh\necho "appendfilename x$A$B$1" >> r.conf\nA=child\n[ -z "$2" ]\n',
};

/** A choice that is made anew each time. */
type Form = string | (() => string);

class Generator {
  readonly #random: () => number;
  readonly shell: 'sh' | 'bash';
  readonly #oddness: number;
  isOdd = false;
  #depth = 0;
  #isInLoop = false;

  constructor(seed: number) {
    this.#random = randomNumbers(Math.imul(seed, 2_654_435_761));
    this.shell = this.chance(0.3) ? 'bash' : 'sh';
    this.#oddness = this.chance(0.5) ? 0 : 0.12;
  }

  chance(probability: number): boolean {
    return this.#random() < probability;
  }

  pick(...forms: Form[]): string {
    const form = pickOne(forms, this.#random()) ?? '';
    return typeof form === 'string' ? form : form();
  }

  /** @param ofBash listed only under bash */
  choose(listed: Form[], ofBash: Form[], odd: Form[]): string {
    const isBash = this.shell === 'bash';
    if (!this.chance(this.#oddness)) return this.pick(...listed, ...(isBash ? ofBash : []));
    this.isOdd = true;
    return this.pick(...odd, ...(isBash ? [] : ofBash));
  }

  name = (): string => this.pick('A', 'B', 'C');

  variable = (): string => this.pick(this.name, this.name, 'HOST', 'PW', 'EMPTY', 'UNSET', '1', '2');

  file = (): string => this.pick('r.conf', 'r.conf', 'r.conf', 'a.conf', 'b.conf', 't.conf');

  source = (): string => this.pick('a.conf', 'b.conf', 'r.conf');

  /** A part of a word that is also valid in double quotes. */
  piece = (): string =>
    this.choose(
      [
        'x',
        '7001',
        () => `$${this.variable()}`,
        () => `\${${this.variable()}}`,
        () => `\${${this.variable()}${this.pick(':-', '-', ':+', '+')}${this.pick('d', '$HOST', '"q"', '')}}`,
        () => `\${${this.name()}${this.pick(':=', '=')}v}`,
        () => this.pick('$(cat secret)', '`cat secret`', '$(echo $A)', '$(printf %s "$PW")', '$#', '\\$A'),
        () =>
          this.pick('$(getent hosts m)', "$(getent hosts m | awk '{print $1}')", '$((1 + 2))', '${HOST%r}'),
      ],
      [],
      [
        ...[
          '$TWO',
          '$FLAGS',
          '$STAR',
          '$SLASH',
          '$*',
          '$@',
          '\\n',
          '\\\\',
          '\\t',
          '\\c',
          '$?',
          '#',
          '$',
          '%s',
        ],
        ...['${HOST/m/n}', '${HOST:1}', '${#PW}', '$((A=3))', '${UNSET:?}', "${UNSET:-'q'}", '${UNSET:-a b}'],
        ...[
          '{a,b}',
          '~',
          '*',
          '?.conf',
          '[ab].conf',
          '$(cat b.conf)',
          '$(head -1 b.conf)',
          '$(false; echo y)',
        ],
        ...[
          '$(A=in; echo $A)',
          '$(echo "port 5" >> r.conf)',
          '${A:+--port "$A"}',
          '$(exit 1)',
          '\\\n',
          '$IFS',
        ],
      ],
    );

  word = (): string =>
    this.choose(
      [
        () => `w${this.piece()}`,
        () => `"w${this.piece()}"`,
        () => `"${this.piece()}"z`,
        () => `'$A'${this.piece()}`,
        () => `"${this.piece()}${this.piece()}."`,
        'plain',
      ],
      [],
      [this.piece, () => `"${this.piece()}"`, '""', "$'a\\tb'", '"a b"', 'a\\ b', '"$@"', '-n', '-e', '--'],
    );

  directive = (): string => this.pick('requirepass', 'masterauth', 'port', 'dbfilename');

  redirect = (): string => `${this.pick('>>', '>>', '>>', '>')} ${this.file()}`;

  printer = (): string =>
    this.choose(
      [
        () => `echo ${this.directive()} ${this.word()}`,
        () => `echo "${this.directive()} v${this.piece()}"`,
        () => `printf '%s\\n' "${this.directive()} v${this.piece()}" 'hz 5'`,
        () => `printf '${this.directive()} %s\\n' ${this.word()} ${this.pick('', this.word)}`,
        () => `{ echo -n "${this.directive()} "; echo ${this.word()}; }`,
        () => `cat ${this.pick('a.conf', 'b.conf')}${this.pick('', ' b.conf', ' | cat')}`,
        () => `sed ${this.sedScript()} ${this.pick('a.conf', '< b.conf')}`,
        () => `envsubst ${this.pick('', "'$PW'", "'${A} $B'")} < a.conf`,
      ],
      [() => `echo -e "hz 1\\n${this.directive()} v${this.piece()}"`],
      [
        () => `echo "hz 1\\n${this.directive()} x"`,
        () => `echo ${this.word()} ${this.word()}`,
        () => `printf "${this.directive()} ${this.piece()}\\n"`,
        () =>
          `printf '${this.pick('port %d', 'port %5s', 'port %b', 'port 1%%', 'port \\061')}\\n' ${this.word()}`,
        () => `cat ${this.source()}`,
        ...[
          "grep -v '^#' a.conf",
          'head -n 2 a.conf',
          'tr a b < b.conf',
          'sort b.conf',
          'cat missing',
          'echo -n -n port 1',
        ],
        ...[
          'sed -n 2p a.conf',
          'cat *.conf',
          'cat - b.conf < a.conf',
          '{ cat; cat; } < b.conf',
          'echo port 1 >&2',
        ],
      ],
    );

  sedScript = (): string =>
    this.choose(
      [
        () => `"s/MASTER_HOST/h${this.piece()}/${this.pick('', 'g')}"`,
        () => `-e "s|\\$PW|p${this.piece()}|g" -e 's/6379/6380/'`,
        () => this.pick("'s/^port .*/port 1/'", "'s/6379$/1/'", "'s/# requirepass foobared/requirepass x/'"),
        () =>
          this.pick("'/^port/d'", "'s/7.0/8/;s/0/1/g'", "'s/${A}/n/'", "'\\|^master|d'", "'s/[.]rdb/.db/'"),
      ],
      [],
      [
        ...[
          "'s/[0-9]*$/1/'",
          "'s/port/& 1/'",
          "'s/\\(port\\) 6/\\1 7/'",
          "-E 's/6+/7/'",
          "'s/PORT/hz/I'",
          "'2d'",
        ],
        ...["'$a hz 3'", "'s/o/0/2'", "'s/port/hz 1\\nport/'", "'s/x/y/w t.conf'", "'s/$/1/'", "'s/a$b/c/'"],
        () => `"s/${this.piece()}/${this.piece()}/"`,
      ],
    );

  condition = (): string =>
    this.choose(
      [
        () => `[ ${this.pick('-n', '-z', '! -z')} "$${this.variable()}" ]`,
        () =>
          `[ "$${this.pick('ROLE', this.variable)}" ${this.pick('=', '!=')} ${this.pick('replica', 'master', this.word)} ]`,
        () => `${this.pick('test', '! test', 'test !')} ${this.pick('-f', '-e', '-s', '-d')} ${this.file()}`,
        () =>
          this.pick('true', 'false', '[ $# -gt 0 ]', '[ 2 -le 1 ]', 'redis-cli -h m ping > /dev/null 2>&1'),
      ],
      [
        () =>
          `[[ $${this.variable()} ${this.pick('==', '!=')} ${this.pick('m*', '"m*"', 'master', '*3*')} ]]`,
        '[ a == a ]',
        '[[ -z $A ]]',
      ],
      [
        () => `[ ${this.pick('-n', '-z', '!')} $${this.variable()} ]`,
        () => `[ $${this.variable()} = ${this.word()} ]`,
        ...[
          '[ -n "$A" -a -n "$B" ]',
          'grep -q port r.conf',
          '[ $TWO = a ]',
          '[ a -eq 1 ]',
          '[ a',
          '[[ -n $A && -n $B ]]',
        ],
        this.statement,
      ],
    );

  block = (): string => (this.chance(0.6) ? this.statement() : `${this.statement()}\n${this.statement()}`);

  loop(header: string): string {
    const wasInLoop = this.#isInLoop;
    this.#isInLoop = true;
    const body = this.block();
    this.#isInLoop = wasInLoop;
    return `${header}; do\n${body}\ndone`;
  }

  compound = (): string =>
    this.pick(
      () => `if ${this.condition()}\nthen ${this.block()}\nfi`,
      () =>
        `if ${this.condition()}\nthen ${this.block()}\nelif ${this.condition()}\nthen ${this.block()}\nelse ${this.block()}\nfi`,
      () => `${this.condition()} ${this.pick('&&', '||')} ${this.simple()}`,
      () => `${this.simple()} && ${this.condition()} || ${this.simple()}`,
      () =>
        `case "$${this.pick('ROLE', this.variable)}" in\n master|m*) ${this.block()}\n;;\n "") ${this.simple()};;\n *ica) ${this.block()}\nesac`,
      () => `( ${this.block()}\n)`,
      () => `{ ${this.printer()}; ${this.simple()}; } ${this.redirect()}`,
      () =>
        this.loop(`for ${this.name()} in ${this.pick('1 2', '$TWO', '"$@"', '$EMPTY', '$(getent hosts m)')}`),
      () =>
        `until redis-cli -h m ping | grep -q PONG; do ${this.pick('sleep 0', 'echo waiting', this.simple)}; done`,
      () =>
        `f${this.#depth}() {\n${this.block()}\n}\nf${this.#depth} ${this.pick('', this.word)}${this.pick('', ' || true')}`,
      () =>
        `cat ${this.redirect()} <<${this.pick('EOF', "'EOF'", '-EOF')}\n\t${this.directive()} v${this.piece()}\nhz 7\nEOF`,
    );

  simple = (): string =>
    this.choose(
      [
        () => `${this.name()}=${this.word()}`,
        () => `${this.name()}=${this.word()}`,
        () =>
          this.pick(`export ${this.name()}=${this.word()}`, `export ${this.name()}`, `unset ${this.name()}`),
        () => `${this.printer()} ${this.redirect()}`,
        () => `${this.printer()} ${this.redirect()}`,
        () => `${this.printer()} | tee ${this.pick('', '-a')} ${this.pick('r.conf', 't.conf')} > /dev/null`,
        () => `sed -i ${this.sedScript()} ${this.pick('r.conf', 'r.conf', 'a.conf r.conf')}`,
        () =>
          `cp ${this.pick('', '-f', '-n')} ${this.pick('a.conf', 'b.conf')} ${this.pick('r.conf', 't.conf')}`,
        () => this.pick(`set -- ${this.word()} "$@"`, 'set -e', 'set +e', 'set -ex', `: ${this.word()}`),
        () =>
          this.pick(
            '. ./vars.sh',
            `${this.pick('', 'A=pre ', 'env B=env ')}${this.pick('sh ', './')}child.sh ${this.word()}`,
          ),
        () =>
          this.pick(
            'chmod 644 r.conf',
            'mkdir -p d/e',
            'touch t.conf',
            'rm -f t.conf',
            'echo starting',
            'sleep 0',
          ),
        () => (this.#isInLoop ? this.pick('break', 'continue') : 'true'),
      ],
      [
        () => `${this.name()}+=${this.word()}`,
        'source ./vars.sh',
        'set -o pipefail',
        'echo port 1 &> t.conf',
      ],
      [
        ...[
          'eval "A=evaluated"',
          'IFS=a',
          'set -f',
          'set -u',
          'set -a',
          'shift',
          'exit 0',
          'exit 1',
          'false',
          'return',
        ],
        ...[
          'read A < secret',
          'read A B < b.conf',
          'echo x | read A',
          'local A=1',
          'readonly A',
          'A=1 :',
          'A=(1 2)',
        ],
        ...[
          'cat r.conf > r.conf',
          'cat r.conf | cat > r.conf',
          'mv b.conf r.conf',
          'rm r.conf',
          'ln -sf b.conf r.conf',
        ],
        ...[
          "sed -i 's/port/hz/' *.conf",
          "sed -i.bak 's/6/7/' r.conf",
          'exec > t.conf',
          "trap 'A=1' EXIT",
          '> r.conf',
        ],
        ...[
          'mkdir -p d && cp b.conf d && cd d',
          'cp missing r.conf',
          'echo hz 1 > no/such',
          'echo hz 2 2> r.conf',
        ],
        ...[
          'export A=$TWO',
          'export A=1 B=$A',
          'A=1 B=$A',
          'A=2 echo $A',
          'alias echo=:',
          'echo hz 3 >> r.conf\r',
        ],
        ...[
          'printf -v A x',
          'echo hz 4 > t.conf > r.conf',
          'cat <<< "hz 5" >> r.conf',
          'A=$(false)',
          'false | true',
        ],
        ...[
          'set a b',
          'sh -c \'echo "hz 1$A$0" >> r.conf\' 2',
          'sh -ec "false; echo hz 9 >> r.conf"',
          '! true',
          'echo "',
        ],
        () => `${this.server()}`,
      ],
    );

  statement = (): string => {
    this.#depth++;
    const statement = this.#depth <= 2 && this.chance(0.35) ? this.compound() : this.simple();
    this.#depth--;
    return statement;
  };

  server(): string {
    const option = () =>
      this.pick(
        `--${this.directive()} ${this.word()}`,
        `--replicaof ${this.word()} 6379`,
        '$FLAGS',
        '${A:+--hz "$A"}',
        '--bind a "$@"',
        '',
      );
    const before = this.pick('exec ', 'exec ', '', 'exec env A=1 ', 'A=own ');
    return `${before}redis-server ${this.pick('r.conf', 'r.conf', 'r.conf', '')} ${option()} ${option()}`;
  }
}

export function generateScript(seed: number): Generated {
  const generator = new Generator(seed);
  const lines = [generator.pick('cp a.conf r.conf', 'echo "hz 10" > r.conf', 'set -e\ncat a.conf > r.conf')];
  do lines.push(generator.statement());
  while (lines.length < 8 && generator.chance(0.7));
  lines.push(
    generator.pick(
      () => generator.server(),
      () => generator.server(),
      () => `${generator.server()}\necho stopped`,
      () => `if ${generator.condition()}\nthen ${generator.server()}\nelse ${generator.server()}\nfi`,
    ),
  );
  return {
    shell: generator.shell,
    script: lines.join('\n'),
    isFile: generator.chance(0.5),
    args: generator.chance(0.5) ? [] : ['one', 'two words'],
    isOdd: generator.isOdd,
  };
}
