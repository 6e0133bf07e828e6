import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { trust, vector } from './vectors.ts';

const PACKAGE = join(import.meta.dirname, '..');
const read = (file: string) => readFileSync(join(PACKAGE, file), 'utf8');

function run(cwd: string, command: string, ...words: string[]): string {
  // The variables of `npm test --prefix` would direct npm to this package.
  const { npm_config_prefix: _, npm_config_local_prefix: __, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync(command, words, { cwd, env, encoding: 'utf8' });
  assert.equal(status, 0, stdout + stderr);
  return stdout.trim();
}

test("the package and its lock file have the project's version", () => {
  const version = /<revision>(.*)<\/revision>/.exec(read('../../pom.xml'))?.[1];
  const versions = ['package.json', 'package-lock.json'].map((file) => JSON.parse(read(file)).version);
  assert.deepEqual(versions, [version, version], `Run: npm version --no-git-tag-version ${version}`);
});

test('the lock file has a digest for each library, and no download address', () => {
  const libraries = Object.entries<object>(JSON.parse(read('package-lock.json')).packages).filter(([path]) => path);
  assert(libraries.length > 0);
  for (const [path, library] of libraries) {
    assert('integrity' in library && !('resolved' in library), path);
  }
});

test('a new project installs the packed package, and uses it with types', () => {
  using project = mkdtempDisposableSync(join(tmpdir(), 'pbft-project-'));
  const write = (file: string, text: string) => writeFileSync(join(project.path, file), text);
  const archive = run(PACKAGE, 'npm', 'pack', '--silent', '--pack-destination', project.path);
  write('package.json', '{"type":"module"}');
  run(project.path, 'npm', 'install', '--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund', archive);
  assert(existsSync(join(project.path, 'node_modules/@pbft/client/target/LICENSE')));

  const { answer, service, request, resultHex } = vector('receipt-correct');
  write(
    'main.ts',
    `import { Gateway, Verifier } from '@pbft/client';
    const verifier = new Verifier(${JSON.stringify(trust('era-0'))});
    const question = ${JSON.stringify({ service, request })};
    const verified = await verifier.verify(${JSON.stringify(JSON.stringify(answer))}, { ...question, maxAgeMillis: Infinity });
    console.log(verified.bytes.toHex());

    export async function onlyCompiled(gateway: Gateway): Promise<bigint> {
      // @ts-expect-error The maximum age is missing.
      await verifier.verify('', question);
      // @ts-expect-error The position is missing.
      gateway.events('bank', {});
      return (await gateway.call<bigint>('bank', {})).result;
    }`,
  );
  run(
    project.path,
    join(PACKAGE, 'node_modules/.bin/tsc'),
    '--strict',
    '--module',
    'nodenext',
    '--lib',
    'esnext,dom',
    'main.ts',
  );
  assert.equal(run(project.path, 'node', 'main.js'), resultHex);
});
